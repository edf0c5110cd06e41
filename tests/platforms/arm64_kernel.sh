#!/usr/bin/env bash
# Runs test programs for arm64 in an emulated machine whose whole system is in its initramfs.
#   arm64_kernel.sh ROOT PROGRAM...     ROOT has Debian's unpacked arm64 packages, with a kernel
set -euo pipefail
root=$1
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir -p "$work"/system/{tests,proc,sys,dev,tmp,run}
tar -C "$root" -c --exclude={./boot,./dev,./usr/include,./usr/share,'*.a','*/kernel/drivers','*/kernel/fs'} . | tar -C "$work/system" -x
cp "$root/usr/share/base-passwd/passwd.master" "$work/system/etc/passwd"
cp -a /usr/lib/ocf "$work/system/usr/lib" # the agents are scripts
cp "$@" "$work/system/tests"
cat >"$work/system/init" <<'END'
#!/bin/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin CMOCKA_MESSAGE_OUTPUT=TAP
for each in proc:proc sysfs:sys devtmpfs:dev tmpfs:tmp; do busybox mount -t "${each%:*}" none "/${each#*:}"; done
ln -s /proc/self/fd /dev/fd
ip link set lo up
depmod
for each in /tests/*; do
    "$each" </dev/null >/tmp/output 2>&1 && echo "passed: ${each##*/}" || { cat /tmp/output; echo "FAILED: ${each##*/}"; }
done
busybox poweroff -f
END
chmod +x "$work/system/init"
(cd "$work/system" && find . | cpio --quiet --create --format=newc >../initramfs)

timeout 1800 qemu-system-aarch64 -machine virt -cpu cortex-a72 -smp 2 -m 2048 -nic none -nographic -no-reboot \
    -kernel "$(echo "$root"/boot/vmlinuz-*)" -initrd "$work/initramfs" -append 'quiet panic=-1' </dev/null | tee "$work/console"
[ "$(grep -c '^passed: ' "$work/console")" = $# ]
