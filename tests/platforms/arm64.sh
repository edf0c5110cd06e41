#!/usr/bin/env bash
# Builds the C++ unit tests and simulations for arm64, and runs them under qemu-user with pages of 16 KiB. Simulated runs must
# have the same digests as those of build/check. The tests that need more of the kernel than qemu-user emulates run on Debian's
# arm64 kernel, with pages of 4 KiB. As root; Debian's arm64 packages are unpacked below ~/.cache/lockstep.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
. tests/support/prepare.sh

root=${XDG_CACHE_HOME:-$HOME/.cache}/lockstep/arm64-system
emulator=(qemu-aarch64-static -L "$root" -p 16384)
# qemu-user turns vfork() into fork(), so that the error of execve() is lost. It lacks pwritev2() and bpf(), ignores
# MADV_POPULATE_WRITE, and cuts TCP_INFO short.
on_kernel='child_process_test|engines_loop_test|fencer_test|host_helper_test|host_keeper_test|promoter_check_test'
on_kernel+='|host_event_loop_test|address_filter_test|host_memory_growth_test|host_link_options_test'
system=linux-image-cloud-arm64,busybox-static,kmod,bash,dash,coreutils,grep,sed,procps,util-linux,iproute2,base-passwd

if [ ! -d "$root" ]; then
    rm -rf "$root.new"
    # shellcheck disable=SC2086 # a list of words
    libraries=$(printf '%s\n' $build_packages libstdc++-12-dev | grep -e '-dev$' | paste -sd ,)
    mmdebstrap --quiet --variant=extract --architectures=arm64 --include="$libraries,$system" bookworm "$root.new" \
        "deb $(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep -v security | head -n 1) bookworm main"
    find "$root.new" -type l -lname '/*' -printf '%l %p\n' | while read -r target link; do ln -sfnr "$root.new$target" "$link"; done
    rmdir "$root.new"/{proc,sys} # qemu-user would show them in place of the real ones
    mv "$root.new" "$root"
fi

PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig:$root/usr/share/pkgconfig \
    cmake --preset check -B build/arm64 -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_SYSROOT="$root" \
    -DCMAKE_{C,CXX}_COMPILER_TARGET=aarch64-linux-gnu -DCMAKE_FIND_ROOT_PATH_MODE_{LIBRARY,INCLUDE,PACKAGE}=ONLY \
    -DCMAKE_{SHARED,MODULE}_LINKER_FLAGS=-fuse-ld=lld \
    -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER -DCMAKE_CROSSCOMPILING_EMULATOR="$(IFS=';'; echo "${emulator[*]}")" >/dev/null
with_large_heap cmake --build build/arm64 | progress arm64

for kind in '' --cluster --mesh '--mesh --cluster' --distant; do
    # shellcheck disable=SC2086 # no word, or two
    diff <(build/check/tests/simulation/simulate --digest --seed 1 --count 5 $kind | grep digest) \
        <("${emulator[@]}" build/arm64/tests/simulation/simulate --digest --seed 1 --count 5 $kind | grep digest)
done

mapfile -t programs < <(find build/arm64/tests/unit -type f -regextype egrep -regex ".*/($on_kernel)")
[ "${#programs[@]}" = "$(tr '|' '\n' <<<"$on_kernel" | wc -l)" ]
tests/platforms/arm64_kernel.sh "$root" "${programs[@]}"

# These come last, because the check counts the tests by the last line of a step.
# A test that is a script starts programs, which the kernel cannot run without the emulator.
names=$(ctest --test-dir build/arm64 --show-only=json-v1 | python3 -c 'import json, sys
print("\n".join(each["name"] for each in json.load(sys.stdin)["tests"] if "qemu" in each.get("command", [""])[0]))' |
    grep -vxE "$on_kernel" | paste -sd '|')
# Emulation takes four times as long.
LOCKSTEP_SLOWNESS=$(python3 -B tests/run_tests.py --slowness | awk '{ print 4 * $1 }') \
    python3 -B tests/run_tests.py arm64 build/arm64 "$(nproc)" '^(unit|simulation)$' --without '^(slow|seeds)$' --names "^($names)\$"
