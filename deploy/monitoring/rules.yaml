# Prometheus alerts for TierKV. docs/operating/monitoring.md explains them, and rules_test.yaml tests them.
#
# The target labels cluster, namespace and service together identify a cluster. Any of them may be absent.
# One cause raises one alert: "unless" leaves a symptom to the alert about its cause.
groups:
  - name: tierkv-cluster
    rules:
      # A cluster whose targets have vanished is remembered for a day.
      - alert: TierKVDown
        expr: |
          group by (cluster, namespace, service) (last_over_time(up{job="tierkv"}[1d]))
          unless on (cluster, namespace, service) up{job="tierkv"} == 1
          or absent_over_time(up{job="tierkv"}[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node answers Prometheus."

      # Not by tierkv_raft_leader: Prometheus may only have lost sight of the leader.
      - alert: TierKVQuorumLost
        expr: min by (cluster, namespace, service) (tierkv_not_ready{job="tierkv", reason="no_leader"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node knows a leader, so writes fail."

      # Both clusters may have these target labels, and any of their nodes may tell.
      - alert: TierKVTwoClusters
        expr: max by (cluster, namespace, service) (tierkv_two_clusters{job="tierkv"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Two clusters of one origin run. Stop one, and keep the data of both."

      - alert: TierKVVoterDown
        expr: max by (cluster, namespace, service, member) (tierkv_peer_up{job="tierkv", role="voter"}) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The voter {{ $labels.member }} does not answer the leader."

      - alert: TierKVObserverDown
        expr: max by (cluster, namespace, service, member) (tierkv_peer_up{job="tierkv", role="observer"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The observer {{ $labels.member }} does not answer the leader."

      - alert: TierKVMemberLags
        expr: |
          max by (cluster, namespace, service, member) (tierkv_peer_lag_entries{job="tierkv"}) > 10000
          unless on (cluster, namespace, service, member) tierkv_peer_up{job="tierkv"} == 0
          unless on (cluster, namespace, service, member)
            (tierkv_member_info{job="tierkv"} and ignoring (member, cluster_id, reason) tierkv_not_ready{job="tierkv"} == 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is far behind the leader."

      # A rolling restart of five voters may take five elections.
      - alert: TierKVLeaderFlaps
        expr: sum by (cluster, namespace, service) (increase(tierkv_raft_elections_total{job="tierkv"}[1h])) >= 6
        labels: {severity: warning}
        annotations:
          summary: "Leadership changed more than five times in an hour."

      # Each node reports its own last backup, or 0. A node that is gone still counts, but a time far ahead does not.
      - alert: TierKVBackupMissing
        expr: |
          group by (cluster, namespace, service) (tierkv_backup_timestamp_seconds{job="tierkv"})
          unless on (cluster, namespace, service)
            abs(time() - last_over_time(tierkv_backup_timestamp_seconds{job="tierkv"}[26h])) < 26 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No node has sent a complete backup for over a day."

      - alert: TierKVVersionsDiffer
        expr: |
          count by (cluster, namespace, service)
            (group by (cluster, namespace, service, version) (tierkv_build_info{job="tierkv"})) > 1
        for: 6h
        labels: {severity: info}
        annotations:
          summary: "The nodes run different versions."

  - name: tierkv-nodes
    rules:
      - alert: TierKVScrapeFails
        expr: |
          up{job="tierkv"} == 0
          and on (cluster, namespace, service) tierkv_not_ready{job="tierkv", reason="no_leader"} == 0
          unless on (cluster, namespace, service) tierkv_peer_up{job="tierkv"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}, but the cluster misses no member."

      - alert: TierKVNotReady
        expr: |
          max by (cluster, namespace, service, instance) (tierkv_not_ready{job="tierkv"}) == 1
          and on (cluster, namespace, service) tierkv_not_ready{job="tierkv", reason="no_leader"} == 0
          unless on (cluster, namespace, service, instance)
            (tierkv_member_info{job="tierkv"} and on (cluster, namespace, service, member) tierkv_peer_up{job="tierkv"} == 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready. Its /readyz says why."

      - alert: TierKVStateDiffers
        expr: tierkv_state_differs{job="tierkv"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The data of {{ $labels.instance }} differs from that of most members."

      - alert: TierKVClockSkew
        expr: abs(tierkv_clock_skew_seconds{job="tierkv"}) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} away from those of most members."

      - alert: TierKVOverloaded
        expr: |
          sum without (reason) (rate(tierkv_http_refused_total{job="tierkv"}[2m])) > 0
          and on (cluster, namespace, service) tierkv_not_ready{job="tierkv", reason="no_leader"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses requests or connections."

      - alert: TierKVMemoryShort
        expr: tierkv_memory_short{job="tierkv"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is short of memory: its hot tier has given up over a third, or it is near its limit. Raise memory-bytes."

      - alert: TierKVWritesSlow
        expr: |
          histogram_quantile(0.99, rate(tierkv_write_latency_seconds_bucket{job="tierkv"}[5m])) > 0.25
          and on (cluster, namespace, service) tierkv_not_ready{job="tierkv", reason="no_leader"} == 0
          unless on (cluster, namespace, service)
            histogram_quantile(0.99, rate(tierkv_raft_fsync_seconds_bucket{job="tierkv"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One write in a hundred takes over 250 ms on {{ $labels.instance }}."

      - alert: TierKVChecksLate
        expr: rate(tierkv_check_late_total{job="tierkv"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Health checks of services start late on {{ $labels.instance }}."

  - name: tierkv-disks
    rules:
      # The warm tier reuses its free pages. Both folders may be on one disk, so a node gets one alert.
      - alert: TierKVDiskLow
        expr: |
          (
            (tierkv_disk_free_bytes{job="tierkv", disk="data"} + ignoring (disk) group_left tierkv_tiers_warm_free_bytes{job="tierkv"})
              / tierkv_disk_size_bytes{job="tierkv"} < 0.1
            or ignoring (disk)
            tierkv_disk_free_bytes{job="tierkv", disk="cold"} / tierkv_disk_size_bytes{job="tierkv"} < 0.1
          )
          unless ignoring (disk, reason) tierkv_not_ready{job="tierkv", reason="no_space"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.disk }} disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free."

      - alert: TierKVFsyncSlow
        expr: histogram_quantile(0.99, rate(tierkv_raft_fsync_seconds_bucket{job="tierkv"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One fsync in a hundred takes over 100 ms on {{ $labels.instance }}."

      - alert: TierKVDataCorrupt
        expr: tierkv_tiers_lost_values{job="tierkv"} + tierkv_index_damaged{job="tierkv"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has corrupt data that it cannot repair. tierkv health names the keys."

      - alert: TierKVDamageFound
        expr: |
          (
            increase(tierkv_tiers_checksum_errors_total{job="tierkv"}[1h]) + increase(tierkv_tiers_scrub_damages_total{job="tierkv"}[1h])
            + increase(tierkv_tiers_damages_found_total{job="tierkv"}[1h]) + increase(tierkv_history_damages_total{job="tierkv"}[1h])
            + increase(tierkv_rebuilds_total{job="tierkv"}[1h])
            + tierkv_tiers_damaged_values{job="tierkv"} + tierkv_tiers_damaged_segments{job="tierkv"}
            + tierkv_history_damaged_files{job="tierkv"}
          ) > 0
          unless tierkv_tiers_lost_values{job="tierkv"} + tierkv_index_damaged{job="tierkv"} > 0
          or increase(tierkv_raft_log_damages_total{job="tierkv"}[1h]) + tierkv_raft_log_damaged_files{job="tierkv"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damage on a disk within the last hour, or still repairs it."

      - alert: TierKVHistoryFails
        expr: |
          tierkv_history_failing{job="tierkv"} == 1
          unless ignoring (reason) tierkv_not_ready{job="tierkv"} == 1
          unless ignoring (disk) tierkv_disk_free_bytes{job="tierkv", disk="cold"} / tierkv_disk_size_bytes{job="tierkv"} < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its history. Its log says why."

      - alert: TierKVIndexTooLarge
        expr: tierkv_tiers_warm_index_over_budget{job="tierkv"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The index of {{ $labels.instance }} takes over three quarters of warm-bytes. Raise that setting, and reload the node."

      - alert: TierKVQuotaNearlyUsed
        expr: max by (cluster, namespace, service, rule) (tierkv_quota_used_ratio{job="tierkv"}) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The keys of rule {{ $labels.rule }} use {{ $value | humanizePercentage }} of their quota. At 100% writes that add to them fail."

      - alert: TierKVKeepWarmTooLarge
        expr: max by (cluster, namespace, service) (tierkv_tiers_keep_warm_over_budget{job="tierkv"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The values under keep-warm exceed warm-bytes."

  # A host counts only while its poll waits, and may move to another node. So a short gap does not end these alerts.
  - name: tierkv-hosts
    rules:
      - alert: TierKVHostsFailing
        expr: max by (cluster, namespace, service) (max_over_time(tierkv_hosts{job="tierkv", state="failing"}[1m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Hosts fail their health check, or cannot start with their configuration. The console names them under Keys, Watchers."

      - alert: TierKVHostsBehind
        expr: max by (cluster, namespace, service) (max_over_time(tierkv_hosts{job="tierkv", state="behind"}[1m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Hosts have not applied the last change of their keys. The console names them under Keys, Watchers."

      # A host that moves is silent on one node, but the sum stays. One that signs off is never silent.
      - alert: TierKVHostsLost
        expr: |
          max_over_time(sum by (cluster, namespace, service) (tierkv_hosts{job="tierkv", state!="silent"})[5m:1m])
            < min_over_time(sum by (cluster, namespace, service) (tierkv_hosts{job="tierkv", state!="silent"})[3m:1m] offset 15m)
          and max by (cluster, namespace, service) (max_over_time(tierkv_hosts{job="tierkv", state="silent"}[15m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Hosts have stopped polling without signing off, so they get no changes."

  - name: tierkv-security
    rules:
      - alert: TierKVCertificateExpires
        expr: min by (cluster, namespace, service) (tierkv_tls_expiry_timestamp_seconds{job="tierkv"}) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate or a CA expires within 14 days."

      - alert: TierKVCertificateRevoked
        expr: tierkv_tls_revoked{job="tierkv"} == 1
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} is revoked. Peers refuse it."

      - alert: TierKVCertificateNotLoaded
        expr: increase(tierkv_tls_reloads_total{job="tierkv", result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not load new certificates. Its log says why."

      - alert: TierKVLoginsThrottled
        expr: sum by (cluster, namespace, service) (rate(tierkv_logins_total{job="tierkv", result="slowed"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Somebody guesses passwords, or a client has an old one."

      - alert: TierKVAuditLinesLost
        expr: increase(tierkv_audit_lines_lost_total{job="tierkv"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The audit log of {{ $labels.instance }} has gaps."
