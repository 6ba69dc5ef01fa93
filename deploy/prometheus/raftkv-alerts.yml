# Alerts for RaftKv. docs/operate/monitoring.md has a runbook entry for each one.
# If the job has several stores, give the targets of each their own label "cluster".
groups:
  - name: raftkv
    rules:
      - alert: RaftKvNodeDown
        expr: up{job="raftkv"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"

      - alert: RaftKvNodesMissing
        # Service discovery drops the target of a pod that is gone, so no node seems to be down.
        expr: >-
          count by (job, cluster) (
            up{job="raftkv"}
            unless on (job, cluster, instance) last_over_time(etcd_server_is_learner{job="raftkv"}[1d]) == 1)
          < max by (job, cluster) (raftkv_voters{job="raftkv"} and etcd_server_is_learner{job="raftkv"} == 0)
          or group by (job, cluster) (last_over_time(up{job="raftkv"}[1d]))
          unless group by (job, cluster) (up{job="raftkv"})
          or absent(last_over_time(up{job="raftkv"}[1d]))
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus has fewer targets than the cluster has voters"

      - alert: RaftKvMajorityInDanger
        # A majority of n voters is floor(n / 2) + 1. Learners do not count, whether they are up or down.
        # A stuck node counts as down.
        expr: >-
          sum by (job, cluster) (
            (0 * up{job="raftkv"} and on (job, cluster, instance) raftkv_member_condition{job="raftkv"} == 2
              or up{job="raftkv"})
            unless on (job, cluster, instance) last_over_time(etcd_server_is_learner{job="raftkv"}[1d]) == 1)
          <= 1 + floor(count by (job, cluster) (
            up{job="raftkv"}
            unless on (job, cluster, instance) last_over_time(etcd_server_is_learner{job="raftkv"}[1d]) == 1)
          / 2)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "If one more node fails, nobody can read or write"

      - alert: RaftKvNoLeader
        # A node with shards need not be in the controller, and then never knows its leader.
        expr: >-
          etcd_server_has_leader{job="raftkv"} == 0
          unless (etcd_server_is_learner{job="raftkv"} == 1
            and (raftkv_term{job="raftkv"} == 0 or raftkv_shard_copies{job="raftkv"} > 0))
          or raftkv_shards_without_leader{job="raftkv"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader"

      - alert: RaftKvMemberNotCurrent
        # A lack of a leader has its own alert, and a node that waits to be added needs none.
        expr: raftkv_member_condition{job="raftkv",cause!~"no_leader|no_member"} > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} is {{ if eq $value 2.0 }}stuck{{ else }}behind{{ end }}
            ({{ $labels.cause }}), and sends its clients to the other nodes

      - alert: RaftKvShardsDown
        # Counting leaders also finds a shard without any running copy.
        expr: >-
          max by (job, cluster) (raftkv_shards{job="raftkv"})
          - sum by (job, cluster) (raftkv_shards_led{job="raftkv"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node leads {{ $value }} of the shards"

      - alert: RaftKvShardsInDanger
        expr: sum by (job, cluster) (raftkv_shards_without_spare_voter{job="raftkv"}) > 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "One more failure can stop {{ $value }} of the shards"

      - alert: RaftKvShardLags
        expr: raftkv_shard_lag_entries{job="raftkv"} > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            A shard is {{ $value | humanize }} entries behind on {{ $labels.instance }}, or on one of its followers

      - alert: RaftKvLeaderChangesOften
        # The average shard may have twice as many, because its leader moves back after a restart.
        expr: >-
          increase(etcd_server_leader_changes_seen_total{job="raftkv"}[15m]) >= 4
          or increase(raftkv_shard_leader_changes_total{job="raftkv"}[15m])
          / (max_over_time(raftkv_shard_copies{job="raftkv"}[15m]) > 0) >= 8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} changes of the leader in 15 minutes"

      - alert: RaftKvDiskHangs
        expr: raftkv_disk_delay_seconds{job="raftkv"} > 5
        labels: { severity: critical }
        annotations:
          summary: "A write has waited for the disk of {{ $labels.instance }} for {{ $value | humanizeDuration }}"

      - alert: RaftKvDiskNearlyFull
        expr: >-
          raftkv_disk_free_bytes{job="raftkv"} + raftkv_disk_reclaimable_bytes{job="raftkv"}
          < 2 * raftkv_disk_needed_bytes{job="raftkv"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.disk }} disk of {{ $labels.instance }} will soon be too small"

      - alert: RaftKvDiskFull
        # A full store hovers around the limit, as its log grows and is cut.
        expr: >-
          raftkv_disk_free_bytes{job="raftkv"} + raftkv_disk_reclaimable_bytes{job="raftkv"}
          < 1.2 * raftkv_disk_needed_bytes{job="raftkv"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.disk }} disk of {{ $labels.instance }} has hardly any room for more data"

      - alert: RaftKvDiskSlow
        expr: >-
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="raftkv"}[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the flushes on {{ $labels.instance }} take longer than {{ $value | humanizeDuration }}"

      - alert: RaftKvNodeLags
        expr: >-
          max by (job, cluster) (etcd_server_proposals_committed_total{job="raftkv"})
          - on (job, cluster) group_right ()
          etcd_server_proposals_applied_total{job="raftkv"} > 10000
          unless (etcd_server_is_learner{job="raftkv"} == 1 and raftkv_shard_copies{job="raftkv"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanize }} entries behind"

      - alert: RaftKvStoreNearlyFull
        expr: >-
          etcd_mvcc_db_total_size_in_bytes{job="raftkv"} / etcd_server_quota_backend_bytes{job="raftkv"} > 0.8
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The store uses {{ $value | humanizePercentage }} of its quota; at 100 % it refuses writes"

      # Writes are refused from 55 to 60 % of the heap on, whatever the quota is.
      - alert: RaftKvMemoryNearlyFull
        expr: >-
          sum without (use) (raftkv_memory_bytes{job="raftkv",use=~"keys|history"})
          / (raftkv_memory_limit_bytes{job="raftkv"} > 0) > 0.48
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The keys take {{ $value | humanizePercentage }} of the heap of {{ $labels.instance }}"

      - alert: RaftKvLoopBusy
        expr: raftkv_loop_turn_max_seconds{job="raftkv"} > 0.075
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} was busy for {{ $value | humanizeDuration }} at a time; heartbeats are late"

      - alert: RaftKvFilesNearlyUsedUp
        expr: process_open_fds{job="raftkv"} / process_max_fds{job="raftkv"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file handles open"

      - alert: RaftKvCertificateExpires
        expr: raftkv_certificate_renewal_timestamp_seconds{job="raftkv"} < time()
        labels: { severity: warning }
        annotations:
          summary: "A certificate that {{ $labels.instance }} needs expires soon, or has expired"

      - alert: RaftKvNoBackup
        expr: >-
          time() - max by (job, cluster) (max_over_time(raftkv_last_backup_timestamp_seconds{job="raftkv"}[3d]))
          > 2 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Nobody has read a whole backup from any node for two days"
