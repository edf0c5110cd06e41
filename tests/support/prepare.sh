# What check and demo have in common: packages, builds, a staged installation. Sourced from the top
# of the tree.

# Whoever unpacked the tree, root may ask git about it.
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0=$PWD

# The programs of the packages below, whatever else a developer has put before them.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin

# Every clone of the tree finds in the compiler's cache what another one has compiled.
export CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1

# The Python tests import tests/harness.
export PYTHONPATH=$PWD/tests

say() { printf '== %s\n' "$*"; }

# Where a person looks, also while the output of a part goes into a file.
{ true >&3; } 2>/dev/null || exec 3>&1

# progress WHAT: how far a build is, by the lines of ninja that it reads; in one line of a terminal, every
# half a minute in a log. All other lines go through.
progress() {
    local line said=$SECONDS began=$SECONDS clear=
    while IFS= read -r line; do
        if [ "$line" = 'ninja: no work to do.' ]; then
            continue
        elif [[ ! $line =~ ^\[([0-9]+)/([0-9]+)\]\  ]]; then
            printf '%s\n' "$line"
        elif [ -t 3 ]; then
            clear='\r\033[K'
            printf '\r   %s: %d of %d\033[K' "$1" "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}" >&3
        elif [ $((SECONDS - said)) -ge 30 ]; then
            said=$SECONDS
            printf '   %s: %d of %d after %d s\n' "$1" "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}" \
                $((SECONDS - began)) >&3
        fi
    done
    # shellcheck disable=SC2059 # these are no words of others
    printf "$clear" >&3
}

core_packages="cmake ninja-build pkg-config
  libfmt-dev libexpected-dev libxxhash-dev libzstd-dev libcli11-dev nlohmann-json3-dev liburing-dev libqb-dev
  libssl-dev libblkid-dev libmount-dev libcpg-dev libquorum-dev libcmap-dev libsystemd-dev libxml2-dev"
demo_packages="$core_packages clang lld"
build_packages="$core_packages build-essential ccache libmicrohttpd-dev libncurses-dev libcmocka-dev
  librapidcheck-dev xz-utils pacemaker-dev libfuse3-dev"
run_packages="python3 iproute2 util-linux mount e2fsprogs procps psmisc kmod
  corosync resource-agents"
pacemaker_packages="pacemaker pacemaker-cli-utils crmsh fence-agents"
if ! grep -q '^VERSION_ID="12"' /etc/os-release; then
    # Each agent has a package of its own since Debian 13, and that of all brings 300 others.
    pacemaker_packages="${pacemaker_packages% *} fence-agents-apc fence-agents-apc-snmp fence-agents-dummy
      fence-agents-ilo2 fence-agents-ipmilan fence-agents-pve fence-agents-redfish fence-agents-virsh"
fi
# All that unit tests call, or that the manual's examples name: another Debian has no more than these.
unit_packages="drbd-utils libxml2-utils nbdkit libnbd-bin qemu-utils man-db groff-base git file systemd
  nftables fio xfsprogs pcs faketime wireguard-tools lvm2 prometheus tmux zstd mold openssl"
lint_packages="clang clang-format clang-tidy libjemalloc2 lld mypy pyflakes3 shellcheck"
test_packages="$unit_packages $lint_packages
  qemu-system-common qemu-system-x86 qemu-system-arm busybox-static cpio mmdebstrap spin chromium debhelper lintian strace
  openssh-client openssh-sftp-server corosync-qdevice corosync-qnetd ansible-core rpm rpmlint qemu-user-static
  python3-bitarray python3-openssl python3-psutil python3-pycurl python3-pyparsing python3-simplejson"

# prepare_packages GROUP...: installs what is missing of demo, build, run, pacemaker, unit, lint, test.
prepare_packages() {
    local group package missing=()
    for group in "$@"; do
        local list=${group}_packages
        for package in ${!list}; do
            dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' ||
                missing+=("$package")
        done
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    if [ "$(id -u)" != 0 ]; then
        echo "these packages are missing, and only root can install them: ${missing[*]}" >&2
        return 1
    fi
    say "installing ${missing[*]}"
    apt-get update -q >/dev/null
    DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
        "${missing[@]}" >/dev/null
}

# clang's sanitizers are in a package that has the number of its version.
prepare_sanitizers() {
    test_packages="libclang-rt-$(clang -dumpversion | cut -d. -f1)-dev" prepare_packages test
}

# with_large_heap COMMAND...: for compilers. Their heap grows in large steps and in huge pages, which spares them a tenth
# of their time in a virtual machine. Not for the programs under test: they run with the allocator's usual settings.
with_large_heap() {
    GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=$((64 << 20)):glibc.malloc.mmap_threshold=$((32 << 20)) "$@"
}

# prepare_build PRESET [TARGET...]: with $build_options, which are CMake's
prepare_build() {
    local preset=$1
    shift
    say "building ($preset)"
    mkdir -p build
    cmake --preset "$preset" ${build_options:+"$build_options"} >"build/$preset.log" 2>&1 ||
        { cat "build/$preset.log"; rm -f "build/$preset.log"; return 1; }
    rm -f "build/$preset.log"
    with_large_heap cmake --build "build/$preset" --target "${@:-all}" 2>&1 | progress "$preset"
    return "${PIPESTATUS[0]}"
}

# build/histories/tests/simulation/simulate: the same histories in less time, for a build of ten minutes.
# The compiler goes by a profile, which is made once: what has changed since is compiled as usual.
prepare_histories() {
    local kind
    test_packages=libgoogle-perftools-dev prepare_packages test || return # a quicker malloc
    if [ ! -e build/histories/profiled ]; then
        build_options=-DCMAKE_CXX_FLAGS=-fprofile-generate prepare_build histories simulate || return
        for kind in '500 --cluster' '1000 --swarm' 100 '200 --mesh' '200 --mesh --maintenance'; do
            # shellcheck disable=SC2086 # one word, or two
            build/histories/tests/simulation/simulate --seed 100000 --count $kind --failures 300 >/dev/null
        done
        touch build/histories/profiled
    fi
    build_options='-DCMAKE_CXX_FLAGS=-fprofile-use -fprofile-correction -flto=auto' prepare_build histories simulate
}

# prepare_stage PRESET [WHERE]: installs into build/PRESET/stage, laid out as on a real system.
prepare_stage() {
    local stage=${2:-build/$1/stage}
    rm -rf "$stage"
    DESTDIR="$PWD/$stage" cmake --install "build/$1" --prefix /usr >/dev/null
}
