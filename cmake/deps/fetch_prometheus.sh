#!/usr/bin/env bash
# fetch_prometheus.sh FOLDER: unpacks Debian's source package of prometheus-cpp there. `./dev setup` runs it.
# Debian has prometheus-cpp as a shared library only; CMake compiles it into our static programs. apt fetches and verifies the source
# by the machine's own entries for packages, with lists of its own: /etc/apt stays as it is, and nobody needs to be root.
set -euo pipefail
to=$1 list='' parts='' apt=$(mktemp -d)
trap 'rm -rf "$apt"' EXIT
chmod 755 "$apt"  # apt downloads as a user of its own
cd "$apt"
mkdir parts lists cache
eval "$(apt-config shell list Dir::Etc::sourcelist/f parts Dir::Etc::sourceparts/d)"
for file in "$list" "$parts"/*.list "$parts"/*.sources; do
  [[ -f $file ]] || continue
  case "$file" in
    *.sources) sed -E 's/^Types:.*/Types: deb-src/I' "$file" >"parts/${file##*/}" ;;
    *) sed -nE 's/^[[:space:]]*deb[[:space:]]/deb-src /p' "$file" >"parts/${file##*/}" ;;
  esac
done
cat >apt.conf <<END
Dir::Etc::sourcelist "/dev/null";
Dir::Etc::sourceparts "$apt/parts";
Dir::State::lists "$apt/lists";
Dir::Cache "$apt/cache";
Acquire::Retries "3";
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
END
for try in 1 2 3; do
  apt-get -q -c apt.conf update || true  # an entry without source packages fails it, but not for the others
  apt-get -q -c apt.conf source prometheus-cpp && break
  ((try < 3))
  sleep 5
done
rm -rf "$to.new"
mkdir -p "${to%/*}"
mv prometheus-cpp-*/ "$to.new"
mv "$to.new" "$to"
