#!/usr/bin/env bash
# Builds the package of the current commit as README says: from a clone, in a fresh Debian of this machine's
# release. Then lintian checks the package, and a cluster fails over with its files. As root.
# The package stays in build/from-clone.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
. tests/support/prepare.sh
test_packages="git lintian mmdebstrap" prepare_packages run test

place=$PWD/build/from-clone
rm -rf "$place"
mkdir -p "$place"
suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
# shellcheck disable=SC2016 # apt expands it
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep -v security | sed -n 1p)
git clone --quiet --depth 1 "file://$PWD" "$place/lockstep"

# shellcheck disable=SC2016 # the hooks get the new root as $1
unshare --pid --fork --kill-child --mount-proc \
    mmdebstrap --mode=root --variant=apt --dpkgopt=force-unsafe-io \
    --customize-hook="copy-in '$place/lockstep' /srv" \
    --customize-hook='chroot "$1" sh -ec "cd /srv/lockstep; apt-get -y build-dep ./; dpkg-buildpackage -b --no-sign
        apt-get -y install ../lockstep_*.deb; mv ../lockstep_*.deb /lockstep.deb"' \
    --customize-hook="copy-out /lockstep.deb '$place'" \
    "$suite" /dev/null "deb $mirror $suite main"

lintian --allow-root --fail-on error,warning "$place/lockstep.deb"
dpkg-deb --extract "$place/lockstep.deb" "$place/files"
python3 -B tests/cluster/failover/matrix_scenarios.py "$place/files" {fenced_pair,three}/primary/node/dies
