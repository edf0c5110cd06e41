#!/usr/bin/env bash
# Builds the C++ unit tests and simulations for arm64, and runs them under qemu-user with pages of 16 KiB. Simulated runs must
# have the same digests as those of build/check. As root; Debian's arm64 libraries are unpacked below ~/.cache/lockstep.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
. tests/support/prepare.sh

root=${XDG_CACHE_HOME:-$HOME/.cache}/lockstep/arm64
emulator=(qemu-aarch64-static -L "$root" -p 16384)

if [ ! -d "$root" ]; then
    rm -rf "$root.new"
    # shellcheck disable=SC2086 # a list of words
    libraries=$(printf '%s\n' $build_packages libstdc++-12-dev | grep -e '-dev$' | paste -sd ,)
    mmdebstrap --quiet --variant=extract --architectures=arm64 --include="$libraries" bookworm "$root.new" \
        "deb $(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep -v security | head -n 1) bookworm main"
    find "$root.new" -type l -lname '/*' -printf '%l %p\n' | while read -r target link; do ln -sfnr "$root.new$target" "$link"; done
    mv "$root.new" "$root"
fi

PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig:$root/usr/share/pkgconfig \
    cmake --preset check -B build/arm64 -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_SYSROOT="$root" \
    -DCMAKE_{C,CXX}_COMPILER_TARGET=aarch64-linux-gnu -DCMAKE_FIND_ROOT_PATH_MODE_{LIBRARY,INCLUDE,PACKAGE}=ONLY \
    -DCMAKE_{SHARED,MODULE}_LINKER_FLAGS=-fuse-ld=lld \
    -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER -DCMAKE_CROSSCOMPILING_EMULATOR="$(IFS=';'; echo "${emulator[*]}")" >/dev/null
cmake --build build/arm64 | progress arm64

for kind in '' --cluster --mesh '--mesh --cluster' --distant; do
    # shellcheck disable=SC2086 # no word, or two
    diff <(build/check/tests/simulation/simulate --digest --seed 1 --count 5 $kind | grep digest) \
        <("${emulator[@]}" build/arm64/tests/simulation/simulate --digest --seed 1 --count 5 $kind | grep digest)
done

# A test that is a script starts programs, which the kernel cannot run without the emulator.
names=$(ctest --test-dir build/arm64 --show-only=json-v1 | python3 -c 'import json, sys
print("|".join(each["name"] for each in json.load(sys.stdin)["tests"] if "qemu" in each.get("command", [""])[0]))')
python3 -B tests/run_tests.py arm64 build/arm64 "$(nproc)" '^(unit|simulation)$' --without '^(slow|seeds|native)$' --names "^($names)\$"
