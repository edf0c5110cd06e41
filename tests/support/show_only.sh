#!/usr/bin/env bash
# Runs a command that sees of a tree only what is named: whatever else it tries to read is not there. What it
# writes into the tree is gone with it.
#   show_only.sh TREE PATH... -- COMMAND...     as root; paths outside the tree are as they were
set -euo pipefail
if [ "${1:-}" != --inside ]; then
    exec unshare --mount --propagation private bash "$0" --inside "$PWD" "$@"
fi
where=$2 tree=$3
shift 3
real=$(mktemp -d)
written=$(mktemp -d)
mount --rbind "$tree" "$real" # its build may be a mount of its own
mount -t tmpfs tmpfs "$written"
mount -t tmpfs tmpfs "$tree"
while [ "$1" != -- ]; do
    path=$1
    shift
    case $path in "$tree"/*) ;; *) continue ;; esac
    [ ! -e "$path" ] || continue # below one that was named before
    inside=$real${path#"$tree"}
    if [ -d "$inside" ]; then
        changes=$(mktemp -d "$written/XXXXXX")
        mkdir -p "$path" "$changes/upper" "$changes/work"
        mount -t overlay -o "lowerdir=$inside,upperdir=$changes/upper,workdir=$changes/work" overlay "$path"
    else
        mkdir -p "$(dirname "$path")"
        touch "$path"
        mount --bind -o ro "$inside" "$path"
    fi
done
shift
umount --lazy "$real" "$written"
rmdir "$real" "$written"
mkdir -p "$where"
cd "$where"
exec "$@"
