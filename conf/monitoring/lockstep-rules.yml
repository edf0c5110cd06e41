# Alerts for Prometheus. `name` is the resource, `instance` the node.
groups:
  - name: lockstep
    rules:
      - alert: ReplicationNeedsSomebody
        expr: lockstep_resource_urgency == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.name }} on {{ $labels.instance }} needs somebody: drbdmon says for what"
      - alert: ReplicationNotProtected
        expr: lockstep_resource_urgency == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} on {{ $labels.instance }} has not been protected for 15 minutes: drbdmon says why"
      - alert: ReplicationNobodyServes
        expr: sum by (name) (drbd_resource_role{drbd_resource_role="Primary"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "no node is Primary of {{ $labels.name }}: lockstep explain {{ $labels.name }} says why"
      - alert: ReplicationEngineSilent
        expr: lockstep_engine_answers == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the engine of {{ $labels.name }} on {{ $labels.instance }} does not answer"
      - alert: ReplicationNotWatched
        expr: up{job="lockstep"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "lockstep-exporter on {{ $labels.instance }} can't be reached"
      - alert: ClusterCannotFailOver
        expr: lockstep_cluster_resource_safe == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} would not outlive the loss of a node: lockstep status on {{ $labels.instance }} says why"
      - alert: ClusterWithoutMajority
        expr: lockstep_cluster_majority == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is cut off from the majority of its cluster"
      - alert: ClusterFencingDeviceBroken
        expr: lockstep_fencing_device_broken == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "fencing device {{ $labels.device }} does not work: lockstep status on {{ $labels.instance }} says why"
      - alert: ClusterServicesDown
        expr: lockstep_cluster_services_running == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "the services of {{ $labels.name }} do not run: lockstep status on {{ $labels.instance }} says why"
      - alert: ClusterPartUnreliable
        expr: max by (node, part, name) (lockstep_cluster_warning or lockstep_cluster_fault) == 1 and max by (node, part, name) (max_over_time(lockstep_cluster_warning[5m])) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.part }} on {{ $labels.node }} is slow or fails repeatedly: lockstep status describes it"
      - alert: ClusterPartFaulty
        expr: max by (node, part, name) (lockstep_cluster_fault) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.part }} fault on {{ $labels.node }}: lockstep status describes it"
      - alert: CertificateExpires
        expr: lockstep_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the TLS certificate of {{ $labels.instance }} expires within 30 days or can't be read: run lockstep doctor there"
