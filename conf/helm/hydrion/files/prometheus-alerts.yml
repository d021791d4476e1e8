# Alert rules for Prometheus. They expect a job named hydrion that scrapes /metrics of each node.
# See docs/operate/monitoring.md.
groups:
  - name: hydrion
    rules:
      - alert: HydrionDown
        expr: up{job="hydrion"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Check that the server runs, and that Prometheus may run INFO on it.
      - alert: HydrionLogFailed
        expr: redis_aof_last_write_status{job="hydrion"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its append log"
          description: Free space on the disk, or repair it.
      - alert: HydrionSaveFailed
        expr: redis_rdb_last_bgsave_status{job="hydrion"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot save a snapshot"
          description: Free space on the disk, or repair it, and run BGSAVE.
      - alert: HydrionRewriteFailed
        expr: redis_aof_last_bgrewrite_status{job="hydrion"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot rewrite its append log"
          description: Free space on the disk, or repair it, and run BGREWRITEAOF.
      - alert: HydrionEventsFailed
        expr: redis_events_last_write_status{job="hydrion"} == 0 or redis_events_damaged{job="hydrion"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write events, or has damaged ones"
          description: The server's log has the error.
      - alert: HydrionEventsParked
        expr: redis_event_groups_parked{job="hydrion"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has events that workers could not handle"
          description: EVENT.GROUP LIST names the consumer group. Fix its workers, and run EVENT.GROUP REPLAY.
      - alert: HydrionEventsSkipped
        expr: increase(redis_event_groups_skipped_total{job="hydrion"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has removed events before workers could handle them"
          description: EVENT.GROUP LIST names the consumer group. Add workers, or keep events longer with EVENT.RETAIN.
      - alert: HydrionEventWorkersLag
        expr: redis_event_groups_lag{job="hydrion"} > 10000 and deriv(redis_event_groups_lag{job="hydrion"}[10m]) >= 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has consumer groups that are not catching up"
          description: EVENT.GROUP LIST has the lag of each group. Check that its workers run, or add some.
      - alert: HydrionAuditFailed
        expr: redis_audit_last_write_status{job="hydrion"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log"
          description: Free space on the disk, or repair it.
      - alert: HydrionTierFailed
        expr: redis_tier_failing{job="hydrion"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a failing disk tier"
          description: tier_status in STORE.INFO has the error.
      - alert: HydrionMemoryNearLimit
        expr: >-
          redis_memory_used_bytes{job="hydrion"} / redis_memory_max_effective_bytes{job="hydrion"} > 0.9
          and on (instance) redis_instance_info{job="hydrion", maxmemory_policy="noeviction"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used nine tenths of its memory, and evicts nothing"
          description: Delete keys, add memory, or set a maxmemory-policy that evicts.
      - alert: HydrionOutOfMemory
        expr: rate(redis_errors_total{job="hydrion", err="OOM"}[5m]) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses commands for lack of memory"
          description: INFO.WARNINGS tells whether the server or a store is full.
      - alert: HydrionClientsNearLimit
        expr: redis_connected_clients{job="hydrion"} / redis_max_clients{job="hydrion"} > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used nine tenths of its connections"
          description: Look for leaked connections with CLIENT LIST, or raise maxclients.
      - alert: HydrionPaused
        expr: increase(redis_pause_seconds_total{job="hydrion", event_name!="cpu-throttling"}[5m]) > 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has kept its clients waiting: {{ $labels.event_name }}"
          description: INFO.SLOW has the causes, and LATENCY DOCTOR the remedies.
      - alert: HydrionCpuThrottled
        expr: rate(redis_pause_seconds_total{job="hydrion", event_name="cpu-throttling"}[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps using up its CPU quota"
          description: Raise the CPU limit of its container, or remove it.
      - alert: HydrionGarbageCollection
        expr: sum by (instance) (rate(jvm_gc_collection_seconds_sum{job="hydrion"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} spends a tenth of its time in garbage collections"
          description: Compare jvm_memory_used_bytes with jvm_memory_max_bytes, and add memory or CPU.
      - alert: HydrionPrimaryLinkDown
        expr: redis_master_link_up{job="hydrion"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not follow its primary"
          description: Check that the primary runs, and accepts this replica's login.
      - alert: HydrionReplicaSilent
        expr: redis_connected_slave_lag_seconds{job="hydrion"} > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a replica that acknowledges nothing"
          description: Check the replica's load, its disk and the network.
      - alert: HydrionNoQuorum
        expr: redis_cluster_quorum_tolerance{job="hydrion"} < 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of the voters"
          description: Start the nodes that are down.
      - alert: HydrionShardDown
        expr: redis_cluster_shard_tolerance{job="hydrion"} < 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports a shard that is down"
          description: Start its nodes. See docs/operate/disasters.md.
      - alert: HydrionClusterAtRisk
        expr: >-
          redis_cluster_quorum_tolerance{job="hydrion"} == 0
          or (redis_cluster_shard_tolerance{job="hydrion"} == 0 and redis_cluster_quorum_tolerance{job="hydrion"} > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports that the cluster cannot spare another node"
          description: Start the nodes that are down, or add nodes.
      - alert: HydrionClusterProblem
        expr: redis_cluster_problems{job="hydrion"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a problem that waits for an operator"
          description: CLUSTER INFO names it.
      - alert: HydrionGpuFailed
        expr: redis_gpu_failed{job="hydrion"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has turned its GPU off"
          description: INFO gpu has the reason.
