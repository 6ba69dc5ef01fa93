# Tests of the alerts: promtool test rules raftkv-alerts-test.yml
rule_files:
  - raftkv-alerts.yml
evaluation_interval: 1m
tests:
  - name: two of three nodes are gone
    interval: 1m
    input_series:
      - { series: 'up{job="raftkv",instance="a"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="b"}', values: "1x10 0x20" }
      - { series: 'up{job="raftkv",instance="c"}', values: "1x20 0x10" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftKvNodeDown }
      - { eval_time: 10m, alertname: RaftKvMajorityInDanger }
      - eval_time: 15m
        alertname: RaftKvNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: b }
            exp_annotations: { summary: "b does not answer" }
      - eval_time: 15m
        alertname: RaftKvMajorityInDanger
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv }
            exp_annotations: { summary: "If one more node fails, nobody can read or write" }

  - name: service discovery drops one of three pods, and later all
    interval: 1m
    input_series:
      - { series: 'up{job="raftkv",instance="a"}', values: "1x30 stale" }
      - { series: 'up{job="raftkv",instance="b"}', values: "1x30 stale" }
      - { series: 'up{job="raftkv",instance="c"}', values: "1x10 stale" }
      - { series: 'raftkv_voters{job="raftkv",instance="a"}', values: "3x30 stale" }
      - { series: 'etcd_server_is_learner{job="raftkv",instance="a"}', values: "0x30 stale" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftKvNodesMissing }
      - eval_time: 20m
        alertname: RaftKvNodesMissing
        exp_alerts: &missing
          - exp_labels: { severity: critical, job: raftkv }
            exp_annotations: { summary: "Prometheus has fewer targets than the cluster has voters" }
      - { eval_time: 50m, alertname: RaftKvNodesMissing, exp_alerts: *missing }

  - name: three of four nodes are the smallest majority
    interval: 1m
    input_series:
      - { series: 'up{job="raftkv",instance="a"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="b"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="c"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="d"}', values: "1x10 0x20" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftKvMajorityInDanger }
      - eval_time: 15m
        alertname: RaftKvMajorityInDanger
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv }
            exp_annotations: { summary: "If one more node fails, nobody can read or write" }

  - name: five nodes can spare one
    interval: 1m
    input_series:
      - { series: 'up{job="raftkv",instance="a"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="b"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="c"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="d"}', values: "1x20 0x10" }
      - { series: 'up{job="raftkv",instance="e"}', values: "1x10 0x20" }
    alert_rule_test:
      - { eval_time: 20m, alertname: RaftKvMajorityInDanger }
      - eval_time: 25m
        alertname: RaftKvMajorityInDanger
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv }
            exp_annotations: { summary: "If one more node fails, nobody can read or write" }

  - name: a node that is behind still counts for the majority, and one that is stuck does not
    interval: 1m
    input_series:
      - { series: 'up{job="raftkv",instance="a"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="b"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="c"}', values: "1x30" }
      - { series: 'raftkv_member_condition{job="raftkv",instance="a",cause="none"}', values: "0x30" }
      - { series: 'raftkv_member_condition{job="raftkv",instance="c",cause="disk_full"}', values: "1x10 2x20" }
      - { series: 'raftkv_member_condition{job="raftkv",instance="d",cause="no_member"}', values: "1x30" }
    alert_rule_test:
      - { eval_time: 2m, alertname: RaftKvMemberNotCurrent }
      - { eval_time: 10m, alertname: RaftKvMajorityInDanger }
      - eval_time: 10m
        alertname: RaftKvMemberNotCurrent
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: c, cause: disk_full }
            exp_annotations: { summary: "c is behind (disk_full), and sends its clients to the other nodes" }
      - eval_time: 15m
        alertname: RaftKvMemberNotCurrent
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: c, cause: disk_full }
            exp_annotations: { summary: "c is stuck (disk_full), and sends its clients to the other nodes" }
      - eval_time: 15m
        alertname: RaftKvMajorityInDanger
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv }
            exp_annotations: { summary: "If one more node fails, nobody can read or write" }

  - name: learners do not count
    interval: 1m
    input_series:
      - { series: 'up{job="raftkv",instance="a"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="b"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="c"}', values: "1x20 0x10" }
      - { series: 'up{job="raftkv",instance="d"}', values: "1x30" }
      - { series: 'up{job="raftkv",instance="e"}', values: "1x5 0x10 1x15" }
      - { series: 'etcd_server_is_learner{job="raftkv",instance="d"}', values: "1x30" }
      - { series: 'etcd_server_is_learner{job="raftkv",instance="e"}', values: "1x5 stale _x10 1x14" }
    alert_rule_test:
      - { eval_time: 15m, alertname: RaftKvMajorityInDanger }
      - eval_time: 25m
        alertname: RaftKvMajorityInDanger
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv }
            exp_annotations: { summary: "If one more node fails, nobody can read or write" }

  - name: a voter needs a leader, but a node that has only shards does not
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="raftkv",instance="a"}', values: "0x10" }
      - { series: 'raftkv_term{job="raftkv",instance="a"}', values: "0x10" }
      - { series: 'etcd_server_is_learner{job="raftkv",instance="a"}', values: "0x10" }
      - { series: 'etcd_server_has_leader{job="raftkv",instance="d"}', values: "0x10" }
      - { series: 'raftkv_term{job="raftkv",instance="d"}', values: "0x10" }
      - { series: 'etcd_server_is_learner{job="raftkv",instance="d"}', values: "1x10" }
    alert_rule_test:
      - eval_time: 5m
        alertname: RaftKvNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv, instance: a }
            exp_annotations: { summary: "a knows no leader" }

  - name: a certificate is due in 10 minutes, and is renewed
    interval: 1m
    input_series:
      - { series: 'raftkv_certificate_renewal_timestamp_seconds{job="raftkv",instance="a"}', values: "600x20 31536000x10" }
    alert_rule_test:
      - { eval_time: 9m, alertname: RaftKvCertificateExpires }
      - eval_time: 11m
        alertname: RaftKvCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: a }
            exp_annotations: { summary: "A certificate that a needs expires soon, or has expired" }
      - { eval_time: 25m, alertname: RaftKvCertificateExpires }

  - name: a node lags behind the others
    interval: 1m
    input_series:
      - { series: 'etcd_server_proposals_committed_total{job="raftkv",instance="a"}', values: "0+60000x10" }
      - { series: 'etcd_server_proposals_committed_total{job="raftkv",instance="b"}', values: "0+1000x10" }
      - { series: 'etcd_server_proposals_applied_total{job="raftkv",instance="a"}', values: "0+60000x10" }
      - { series: 'etcd_server_proposals_applied_total{job="raftkv",instance="b"}', values: "0+1000x10" }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftKvNodeLags
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: b }
            exp_annotations: { summary: "b is 590k entries behind" }

  - name: the disk is slow, then it hangs
    interval: 1m
    input_series:
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="raftkv",instance="a",le="0.064"}', values: "0+10x30" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="raftkv",instance="a",le="0.128"}', values: "0+100x30" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="raftkv",instance="a",le="+Inf"}', values: "0+100x30" }
      - { series: 'raftkv_disk_delay_seconds{job="raftkv",instance="a"}', values: "0x20 30+60x10" }
    alert_rule_test:
      - eval_time: 20m
        alertname: RaftKvDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: a }
            exp_annotations: { summary: "1 % of the flushes on a take longer than 127.3ms" }
      - { eval_time: 20m, alertname: RaftKvDiskHangs }
      - eval_time: 21m
        alertname: RaftKvDiskHangs
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv, instance: a }
            exp_annotations: { summary: "A write has waited for the disk of a for 30s" }

  - name: a restart of the node forgets the last backup, but Prometheus does not
    interval: 1h
    input_series:
      - { series: 'raftkv_last_backup_timestamp_seconds{job="raftkv",instance="a"}', values: "0 3600x10 0x100" }
    alert_rule_test:
      - { eval_time: 48h, alertname: RaftKvNoBackup }
      - eval_time: 52h
        alertname: RaftKvNoBackup
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv }
            exp_annotations: { summary: "Nobody has read a whole backup from any node for two days" }

  - name: a disk fills, while files that the node can delete do not count
    interval: 1m
    input_series:
      - { series: 'raftkv_disk_needed_bytes{job="raftkv",instance="a",disk="data"}', values: "100x30" }
      - { series: 'raftkv_disk_free_bytes{job="raftkv",instance="a",disk="data"}', values: "90x30" }
      - { series: 'raftkv_disk_reclaimable_bytes{job="raftkv",instance="a",disk="data"}', values: "120x10 60x9 0x9" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftKvDiskNearlyFull }
      - { eval_time: 20m, alertname: RaftKvDiskFull }
      - eval_time: 20m
        alertname: RaftKvDiskNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: a, disk: data }
            exp_annotations: { summary: "The data disk of a will soon be too small" }
      - eval_time: 25m
        alertname: RaftKvDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv, instance: a, disk: data }
            exp_annotations: { summary: "The data disk of a has hardly any room for more data" }

  - name: keys fill the memory, but long values can move to the disk
    interval: 1m
    input_series:
      - { series: 'raftkv_memory_limit_bytes{job="raftkv",instance="a"}', values: "100x30" }
      - { series: 'raftkv_memory_bytes{job="raftkv",instance="a",use="keys"}', values: "20x10 45x20" }
      - { series: 'raftkv_memory_bytes{job="raftkv",instance="a",use="history"}', values: "5x30" }
      - { series: 'raftkv_memory_bytes{job="raftkv",instance="a",use="values"}', values: "30x10 0x20" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftKvMemoryNearlyFull }
      - eval_time: 20m
        alertname: RaftKvMemoryNearlyFull
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv, instance: a }
            exp_annotations: { summary: "The keys take 50% of the heap of a" }

  - name: shards lose a copy and then their leader, while the controller works
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="raftkv",instance="a"}', values: "1x30" }
      - { series: 'raftkv_shards{job="raftkv",instance="a"}', values: "8x30" }
      - { series: 'raftkv_shards_led{job="raftkv",instance="a"}', values: "5x30" }
      - { series: 'raftkv_shards_led{job="raftkv",instance="d"}', values: "3x20 stale" }
      - { series: 'raftkv_shards_without_spare_voter{job="raftkv",instance="d"}', values: "0x10 3x9 stale" }
      - { series: 'raftkv_shards_without_leader{job="raftkv",instance="a"}', values: "0x20 1x10" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftKvShardsInDanger }
      - { eval_time: 20m, alertname: RaftKvShardsDown }
      - { eval_time: 20m, alertname: RaftKvNoLeader }
      - eval_time: 15m
        alertname: RaftKvShardsInDanger
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv }
            exp_annotations: { summary: "One more failure can stop 3 of the shards" }
      - eval_time: 25m
        alertname: RaftKvShardsDown
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv }
            exp_annotations: { summary: "No node leads 3 of the shards" }
      - eval_time: 25m
        alertname: RaftKvNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: raftkv, instance: a }
            exp_annotations: { summary: "a knows no leader" }

  - name: a node that has left the controller is judged by its shards
    interval: 1m
    input_series:
      - { series: 'etcd_server_proposals_committed_total{job="raftkv",instance="a"}', values: "50000x40" }
      - { series: 'etcd_server_proposals_applied_total{job="raftkv",instance="d"}', values: "9x40" }
      - { series: 'etcd_server_has_leader{job="raftkv",instance="d"}', values: "0x40" }
      - { series: 'etcd_server_is_learner{job="raftkv",instance="d"}', values: "1x40" }
      - { series: 'raftkv_term{job="raftkv",instance="d"}', values: "3x40" }
      - { series: 'raftkv_shard_copies{job="raftkv",instance="d"}', values: "4x40" }
      - { series: 'raftkv_shard_lag_entries{job="raftkv",instance="d"}', values: "0x10 20000x30" }
      - { series: 'raftkv_shard_leader_changes_total{job="raftkv",instance="d"}', values: "0 16x9 16+4x30" }
    alert_rule_test:
      - { eval_time: 10m, alertname: RaftKvNoLeader }
      - { eval_time: 10m, alertname: RaftKvNodeLags }
      - { eval_time: 10m, alertname: RaftKvLeaderChangesOften }
      - eval_time: 20m
        alertname: RaftKvShardLags
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: d }
            exp_annotations: { summary: "A shard is 20k entries behind on d, or on one of its followers" }
      - eval_time: 35m
        alertname: RaftKvLeaderChangesOften
        exp_alerts:
          - exp_labels: { severity: warning, job: raftkv, instance: d }
            exp_annotations: { summary: "d saw 15 changes of the leader in 15 minutes" }

  - name: a second store neither hides the trouble of the first, nor gets its alerts
    interval: 1m
    input_series:
      - { series: 'up{job="raftkv",cluster="ill",instance="a"}', values: "1x70" }
      - { series: 'up{job="raftkv",cluster="ill",instance="b"}', values: "1x70" }
      - { series: 'up{job="raftkv",cluster="ill",instance="c"}', values: "0x70" }
      - { series: 'up{job="raftkv",cluster="well",instance="a"}', values: "1x70" }
      - { series: 'up{job="raftkv",cluster="well",instance="b"}', values: "1x70" }
      - { series: 'up{job="raftkv",cluster="well",instance="c"}', values: "1x70" }
      - { series: 'raftkv_shards{job="raftkv",cluster="ill",instance="a"}', values: "8x70" }
      - { series: 'raftkv_shards{job="raftkv",cluster="well",instance="a"}', values: "8x70" }
      - { series: 'raftkv_shards_led{job="raftkv",cluster="ill",instance="a"}', values: "4x70" }
      - { series: 'raftkv_shards_led{job="raftkv",cluster="well",instance="a"}', values: "8x70" }
      - { series: 'raftkv_shards_without_spare_voter{job="raftkv",cluster="ill",instance="a"}', values: "4x70" }
      - { series: 'raftkv_shards_without_spare_voter{job="raftkv",cluster="well",instance="a"}', values: "0x70" }
      - { series: 'etcd_server_proposals_committed_total{job="raftkv",cluster="ill",instance="a"}', values: "99999x70" }
      - { series: 'etcd_server_proposals_committed_total{job="raftkv",cluster="well",instance="a"}', values: "5x70" }
      - { series: 'etcd_server_proposals_applied_total{job="raftkv",cluster="well",instance="a"}', values: "5x70" }
      - { series: 'raftkv_last_backup_timestamp_seconds{job="raftkv",cluster="ill",instance="a"}', values: "-200000x70" }
      - { series: 'raftkv_last_backup_timestamp_seconds{job="raftkv",cluster="well",instance="a"}', values: "0x70" }
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="RaftKvNodeDown",cluster="ill"}', value: 1 }
          - { labels: '{alertname="RaftKvMajorityInDanger",cluster="ill"}', value: 1 }
          - { labels: '{alertname="RaftKvShardsDown",cluster="ill"}', value: 1 }
          - { labels: '{alertname="RaftKvShardsInDanger",cluster="ill"}', value: 1 }
          - { labels: '{alertname="RaftKvNoBackup",cluster="ill"}', value: 1 }
