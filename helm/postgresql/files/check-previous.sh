#!/bin/sh
# Runs in the new image, and tries what copy-previous.sh has made. A pod that fails here stops the rolling update, and has not touched its data.
# Arguments: the copy, the new programs' directory, the data directory.
set -eu
copy=$1 bin=$2 data=$3
refuse() { echo "upgrade.from: $*" >&2; exit 1; }
read -r old <"$copy/major"
same="Choose an image.tag of the same system release as upgrade.from, such as 18-bookworm for 15-bookworm"

# As the shim searches.
if [ ! -x "$bin/postgres" ]; then
  for dir in /usr/libexec/postgresql* /usr/pgsql-*/bin /usr/lib/postgresql/*/bin "$(command -v pg_controldata | sed 's/\/[^/]*$//')"; do
    [ ! -x "$dir/postgres" ] || bin=$dir
  done
fi
[ -x "$bin/pg_upgrade" ] || refuse "the new image has no pg_upgrade in $bin: correct image.binDir, or choose an image that has it"
new=$("$bin/postgres" -V | sed 's/^[^)]*) \([0-9]*\).*/\1/')
[ "$old" -lt "${new:-0}" ] || refuse "that image has PostgreSQL $old, and $bin of the new one has ${new:-none}: set image.tag to a later major version, or remove upgrade.from"
if [ -s "$data/PG_VERSION" ]; then
  read -r have <"$data/PG_VERSION"
  [ "$have" = "$old" ] || [ "$have" = "$new" ] ||
    refuse "that image has PostgreSQL $old, but this member's data are of $have: name the image of $have. If only this member is so old, delete its volume claim and its pod"
fi

for program in "$copy"/bin/*; do
  said=$("$program" -V 2>&1) || refuse "${program##*/} of PostgreSQL $old does not run in the new image: $said. $same"
done
while read -r setting; do
  said=$("$copy/bin/postgres" -C port -D "$copy" -c config_file=/dev/null -c "$setting" 2>&1) ||
    refuse "in the new image, PostgreSQL $old no longer accepts $setting: $said. Choose images that keep their locales in /usr/lib/locale and their time zones in /usr/share/zoneinfo"
done <"$copy/settings"
if [ -e "$copy/shared" ]; then
  while read -r file; do
    [ -e "$file" ] || refuse "an extension of PostgreSQL $old needs $file with its files, and the new image lacks it. $same, with the same extensions"
  done <"$copy/shared"
fi
echo "PostgreSQL $old runs in the image of $new"
