#!/usr/bin/env bash
# toolchain.sh DIR TOOL...: makes sure that the PATH, with DIR/bin in front, has each TOOL (gcc, cmake, python) in the version that this
# project needs. `./dev` runs it at every call, so it is silent and quick when they are there.
# A tool that is missing or too old is installed from conda-forge into a folder of its own below DIR. Its programs appear in DIR/bin only
# when that folder is whole, so the next call repeats an installation that was interrupted.
set -euo pipefail
gcc_version=16 cmake_version=4.4
seconds=900 # for one installation

fail() {
  printf 'toolchain: %s\n' "$*" >&2
  exit 1
}

usage() {
  echo 'usage: toolchain.sh DIR TOOL...     (TOOL: gcc, cmake or python)' >&2
  exit 2
}

# describe TOOL: sets its title, the version that is needed, its programs, and what their --version prints.
describe() {
  case $1 in
    gcc) title=GCC wanted=$gcc_version programs=(c++ cc g++ gcc) pattern='\) ([0-9]+\.[0-9.]+).*Free Software Foundation' ;;
    cmake) title=CMake wanted=$cmake_version programs=(cmake ctest) pattern='version ([0-9]+\.[0-9.]+)' ;;
    python)
      wanted=$(<"$(dirname -- "${BASH_SOURCE[0]}")/../../.python-version")
      title=Python programs=("python$wanted") pattern='^Python ([0-9]+\.[0-9.]+)'
      ;;
    *) usage ;;
  esac
}

at_least() { # VERSION OLDEST, by major and minor number
  local -a have need
  IFS=. read -ra have <<<"$1"
  IFS=. read -ra need <<<"$2"
  ((have[0] > need[0] || (have[0] == need[0] && have[1] >= ${need[1]:-0})))
}

# Whether the PATH has the described tool. If not, `found` says what it has instead.
present() {
  local program printed
  hash -r
  for program in "${programs[@]}"; do
    if ! hash "$program" 2>/dev/null; then
      found="the PATH has no $program"
    elif ! printed=$(LC_ALL=C "$program" --version 2>/dev/null </dev/null); then # such as a shim of pyenv for another version
      found="$(command -v "$program") does not run"
    elif [[ ! $printed =~ $pattern ]]; then
      found="$(command -v "$program") is ${printed%%$'\n'*}"
    elif ! at_least "${BASH_REMATCH[1]}" "$wanted"; then
      found="$(command -v "$program") is version ${BASH_REMATCH[1]}"
    else
      continue
    fi
    return 1
  done
}

# create ARGUMENT...: the environment $prefix. Its downloads are not shared, so a half-written one cannot spoil the next attempt.
create() {
  local status=0
  rm -rf "$prefix" "$prefix.downloads"
  CONDA_PKGS_DIRS=$prefix.downloads timeout --foreground --kill-after=10 "$seconds" \
    "$installer" create --yes --quiet --prefix "$prefix" --override-channels -c conda-forge "$@" >"$prefix.log" 2>&1 </dev/null || status=$?
  rm -rf "$prefix.downloads"
  ((status)) || return 0
  rm -rf "$prefix"
  ((status != 124)) || fail "conda-forge did not deliver $title $wanted in $seconds seconds. Check the network and try again."
  tail -n 5 "$prefix.log" >&2
  fail "$installer could not install $title $wanted from conda-forge (all of it: $prefix.log). Try again, or put $title $wanted on the PATH."
}

install_gcc() {
  local platform multiarch driver libraries program name
  case $(uname -m) in
    x86_64) platform=linux-64 ;;
    aarch64) platform=linux-aarch64 ;;
    *) fail "GCC $wanted can be fetched only for amd64 and arm64, not for $(uname -m). Put it on the PATH." ;;
  esac
  multiarch=$(uname -m)-linux-gnu driver=$prefix/bin/$(uname -m)-conda-linux-gnu
  # Without the dependencies: they are a glibc, a zlib and a zstd, which the linker would prefer to Debian's.
  create --no-deps {gcc_impl,gxx_impl,libgcc-devel,libstdcxx-devel}"_$platform=$wanted" {libgcc,libstdcxx,libgomp,libsanitizer}"=$wanted" \
    {binutils_impl,ld_impl}"_$platform"
  libraries=$("$driver-gcc" -print-libgcc-file-name) || fail "the GCC that was installed into $prefix does not run. Try again, or put GCC $wanted on the PATH."
  libraries=${libraries%/*}

  # These specs replace those of conda-forge, which give every program an RPATH. `multilib` adds Debian's folders of the architecture.
  # The archives of libstdc++ and libgcc refer only weakly to the functions of threads, so a static program must ask for them.
  rm -f "$libraries/specs"
  {
    "$driver-gcc" -dumpspecs
    printf '*multilib:\n.:../lib:%s ;\n\n*lib:\n+ %%{static|static-pie:' "$multiarch"
    printf ' -u pthread_%s' create join detach once key_{create,delete} {get,set}specific mutex_{lock,unlock} cond_{wait,signal,broadcast,destroy} \
      rwlock_{rdlock,wrlock,unlock} sigmask
    printf ' -u sched_yield -u __cxa_thread_atexit_impl}\n\n'
  } >"$prefix/specs.new"
  mv "$prefix/specs.new" "$libraries/specs"
  # Debian's shared libstdc++ is too old for what this compiler makes. g++ hides -static-libstdc++ from the specs, so a wrapper decides.
  printf '*link:\n+ -rpath %s/lib\n\n' "${prefix// /\\ }" >"$prefix/rpath.specs"
  for program in "${programs[@]}"; do
    [[ $program == *++ ]] && name=g++ || name=gcc
    cat >"$prefix/bin/$program.wrapper" <<END
#!/bin/bash
driver=$(printf %q "$driver-$name") specs=$(printf %q "$prefix/rpath.specs")
for word; do
  case \$word in -static | -static-pie | -static-libstdc++) exec "\$driver" --sysroot=/ "\$@" ;; esac
done
exec "\$driver" --sysroot=/ -specs="\$specs" "\$@"
END
    chmod +x "$prefix/bin/$program.wrapper"
  done
  for program in gcc-ar gcc-nm gcc-ranlib gcov; do ln -sf "$driver-$program" "$dir/bin/$program"; done
  for program in "${programs[@]}"; do ln -sf "$prefix/bin/$program.wrapper" "$dir/bin/$program"; done
}

provide() { # TOOL
  local installer prefix lock program
  describe "$1"
  ! present || return 0
  installer=$(command -v micromamba || command -v mamba || command -v conda) ||
    fail "$title $wanted is needed, but $found. Put $title $wanted first on the PATH, or install micromamba, with which ./dev fetches it from conda-forge."
  prefix=$dir/$1-$wanted
  mkdir -p "$dir/bin"
  exec {lock}>"$dir/$1.lock"
  if ! flock --nonblock "$lock"; then
    echo "==> waiting for another ./dev that installs $title $wanted" >&2
    flock --timeout $((seconds + 60)) "$lock" || fail "another process still holds $dir/$1.lock. Try again when it has ended."
  fi
  if ! present; then
    echo "==> installing $title $wanted from conda-forge into $prefix, because $found" >&2
    for program in "${programs[@]}"; do rm -f "$dir/bin/$program"; done
    if [[ $1 == gcc ]]; then
      install_gcc
    else
      create "$1=$wanted"
      for program in "${programs[@]}"; do ln -sf "$prefix/bin/$program" "$dir/bin/$program"; done
    fi
    present || fail "$title $wanted was installed into $prefix, but $found. Put $title $wanted on the PATH."
  fi
  exec {lock}>&-
}

(($# >= 2)) || usage
trap 'exit 130' INT TERM HUP # micromamba ends with status 0 when it is interrupted
dir=$1
[[ $dir == /* ]] || dir=$PWD/$dir
PATH=$dir/bin:$PATH
for tool in "${@:2}"; do provide "$tool"; done
