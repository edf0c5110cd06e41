#!/bin/sh
# A service on a replicated device, on two nodes with fence devices: for pcs
# what two-nodes.crm, which says more, is for crmsh. On one node:
#
#   sh two-nodes-pcs.sh            changes the cluster, in one step
#   sh two-nodes-pcs.sh FILE       changes that file only, which `pcs cluster cib FILE` has made

set -e
cib=${1:-$(mktemp)}
[ $# -gt 0 ] || pcs cluster cib "$cib"
change() { pcs -f "$cib" "$@"; }

change property set stonith-enabled=true
change stonith create fence-alpha fence_ipmilan \
    ip=192.0.2.11 username=admin password=secret lanplus=1 pcmk_host_list=alpha pcmk_delay_base=5s \
    op monitor interval=300s timeout=60s
change stonith create fence-beta fence_ipmilan \
    ip=192.0.2.12 username=admin password=secret lanplus=1 pcmk_host_list=beta \
    op monitor interval=300s timeout=60s
change constraint location fence-alpha avoids alpha
change constraint location fence-beta avoids beta

# The replicated device: a replica on each node, one of them promoted.
change resource create r0 ocf:lockstep:drbd drbd_resource=r0 \
    op start timeout=240s stop timeout=100s promote timeout=120s demote timeout=90s \
    notify timeout=90s monitor role=Promoted interval=10s timeout=20s \
    monitor role=Unpromoted interval=20s timeout=20s
change resource promotable r0 ms_r0 meta notify=true interleave=true clone-max=2

# These services start in this order on the Primary, and stop in reverse order. Your service belongs
# between the links and the address.
change resource create data ocf:heartbeat:Filesystem \
    device=/dev/drbd0 directory=/srv/data fstype=ext4 --group service
change resource create links ocf:lockstep:drbdlinks --group service
change resource create address ocf:heartbeat:IPaddr2 ip=192.0.2.10 cidr_netmask=24 --group service
change constraint colocation add service with Promoted ms_r0 INFINITY
change constraint order promote ms_r0 then start service

[ $# -gt 0 ] || { pcs cluster cib-push "$cib"; rm -f "$cib"; }
