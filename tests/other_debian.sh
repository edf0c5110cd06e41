#!/usr/bin/env bash
# Builds what ships, and builds and runs the unit tests, in another Debian than this machine's: with its
# compiler and its libraries. Unoptimised: `./check machines` has the build that takes three times as long.
#   tests/other_debian.sh                     in Debian 13
#   tests/other_debian.sh --resume            only the tests that have not passed there yet
#   tests/other_debian.sh --build             only the build
#   tests/other_debian.sh SUITE COMMAND...    this command there, at the top of the tree
# As root. The system is made once, below ~/.cache/lockstep, and its build is build/SUITE.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
. tests/support/prepare.sh

resume=() is_build_only=false
if [ "${1:-}" = --resume ]; then
    resume=(--resume)
    shift
elif [ "${1:-}" = --build ]; then
    is_build_only=true
    shift
fi
suite=${1:-trixie}
shift || true
cache=${XDG_CACHE_HOME:-$HOME/.cache}
root=$cache/lockstep/$suite
packages=(build run pacemaker unit) # groups of them

# Where this machine's packages come from.
mirror() {
    apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep -v security | head -n 1
}

# In a process space of its own, so that nothing stays mounted there if it is interrupted.
make_root() {
    [ ! -d "$root" ] || return 0
    prepare_packages test
    say "making a Debian $suite"
    rm -rf "$root.new"
    unshare --pid --fork --kill-child --mount-proc \
        mmdebstrap --quiet --mode=root --variant=apt --dpkgopt=force-unsafe-io \
        --dpkgopt='path-exclude=/usr/share/locale/*' --include=mount \
        "$suite" "$root.new" "deb $(mirror) $suite main"
    # shellcheck disable=SC2016 # it is for the shell there
    root=$root.new run_there bash -ec '. tests/support/prepare.sh; prepare_packages "$@"' \
        there "${packages[@]}"
    mv "$root.new" "$root"
}

# The tree has the same place there, so that the compiler's cache knows it; its builds are apart.
run_there() {
    mkdir -p "build/$suite" "$cache/ccache"
    # shellcheck disable=SC2016 # it is for the shell that has the mounts
    unshare --mount --pid --fork --kill-child --propagation private bash -c '
        set -e
        root=$1 suite=$2 cache=$3 tree=$PWD
        shift 3
        mount --bind "$root" "$root" # a file system of its own, as pivot_root wants it
        mount -t proc proc "$root/proc"
        mount --rbind /sys "$root/sys"
        mount --rbind /dev "$root/dev"
        mount -t tmpfs tmpfs "$root/run"
        mkdir "$root/run/lock"
        mount -t tmpfs tmpfs "$root/tmp"
        mkdir -p "$root$tree" "$root/root/.cache/ccache"
        mount --bind "$tree" "$root$tree"
        mount --bind "$tree/build/$suite" "$root$tree/build"
        mount --bind "$cache/ccache" "$root/root/.cache/ccache"
        cd "$root"
        pivot_root . .
        umount --lazy .
        cd "$tree"
        env -i HOME=/root LC_ALL=C.UTF-8 TERM="${TERM:-dumb}" PATH=/usr/sbin:/usr/bin:/sbin:/bin \
            PYTHONPATH="$tree/tests" "$@" || exit
        exit 0 # this shell stays: as the first process it buries those that nobody waits for' \
        other "$root" "$suite" "$cache" "$@"
}

build() {
    run_there bash -ec '
        . tests/support/prepare.sh
        prepare_packages "$@"
        prepare_build unoptimised tested_alone
        prepare_stage unoptimised' there "${packages[@]}"
}

run_tests() {
    run_there python3 -B tests/run_tests.py unit build/unoptimised 6 '^unit$' --without '^(alone|needs_linters)$' \
        "${resume[@]}"
}

# Another clone of the tree may begin at the same time.
mkdir -p "$cache/lockstep"
exec 9>"$root.lock"
flock 9
make_root 9>&-
exec 9>&-

if [ $# -gt 0 ]; then
    run_there "$@"
    exit
fi
build
"$is_build_only" || run_tests
