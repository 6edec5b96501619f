# promtool test rules rules_test.yaml
# Each case lists all alerts that fire, so a second alert for the same cause fails it. Samples are a minute apart.
rule_files: [rules.yaml]

tests:
  - name: a restart raises nothing, a dead voter one alert
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'up{job="tierkv", instance="b"}', values: '1 0 1 0x17'}
      - {series: 'tierkv_peer_up{job="tierkv", instance="a", member="b", role="voter"}', values: '1 0 1 0x17'}
      - {series: 'tierkv_peer_lag_entries{job="tierkv", instance="a", member="b", role="voter"}', values: '0 0 0 20000x17'}
    promql_expr_test:
      - expr: &firing count without (alertstate, severity, job) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVVoterDown", member="b"}', value: 1}

  - name: an observer that is cut off is down, not also unready
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'tierkv_peer_up{job="tierkv", instance="a", member="b", role="observer"}', values: '0x20'}
      - {series: 'tierkv_member_info{job="tierkv", instance="b", member="b"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="b", reason="no_leader"}', values: '1x20'}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVObserverDown", member="b"}', value: 1}

  - name: a healthy cluster hides no lost quorum of another
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a", cluster="x"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", cluster="x", reason="no_leader"}', values: '0x20'}
      - {series: 'up{job="tierkv", instance="b", cluster="y"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="b", cluster="y", reason="no_leader"}', values: '1x20'}
      - {series: 'tierkv_http_refused_total{job="tierkv", instance="b", cluster="y", reason="busy"}', values: '0+9x20'}
      - {series: 'up{job="tierkv", instance="c", cluster="y"}', values: '0x20'}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVQuorumLost", cluster="y"}', value: 1}

  - name: a leader that cannot be scraped is no lost quorum
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'up{job="tierkv", instance="b"}', values: '0x20'}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVScrapeFails", instance="b"}', value: 1}

  - name: clusters are down if their targets fail or vanish
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a", namespace="x", service="kv"}', values: '1x20'}
      - {series: 'up{job="tierkv", instance="b", namespace="x", service="other"}', values: '0x20'}
      - {series: 'up{job="tierkv", instance="c", namespace="y", service="kv"}', values: '1 stale'}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVDown", namespace="x", service="other"}', value: 1}
          - {labels: '{alertname="TierKVDown", namespace="y", service="kv"}', value: 1}

  - name: no target at all
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TierKVDown"}', value: 1}

  - name: a member lags, and then needs a state transfer
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'tierkv_peer_lag_entries{job="tierkv", instance="a", member="b", role="voter"}', values: '20000x20'}
      - {series: 'tierkv_member_info{job="tierkv", instance="b", member="b"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="b", reason="too_far_behind"}', values: '0x12 1x7'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="b", reason="catching_up"}', values: '0x12 1x7'}
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="TierKVMemberLags", member="b"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVNotReady", instance="b"}', value: 1}

  - name: one disk with both folders fills up
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'tierkv_disk_size_bytes{job="tierkv", instance="a", disk="data"}', values: '100x20'}
      - {series: 'tierkv_disk_size_bytes{job="tierkv", instance="a", disk="cold"}', values: '100x20'}
      - {series: 'tierkv_disk_free_bytes{job="tierkv", instance="a", disk="data"}', values: '5x20'}
      - {series: 'tierkv_disk_free_bytes{job="tierkv", instance="a", disk="cold"}', values: '5x20'}
      - {series: 'tierkv_tiers_warm_free_bytes{job="tierkv", instance="a"}', values: '0x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_space"}', values: '0x10 1x9'}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TierKVDiskLow", instance="a", disk="data"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVNotReady", instance="a"}', value: 1}

  - name: free pages count, and a full cold disk explains the history
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_disk_size_bytes{job="tierkv", instance="a", disk="data"}', values: '100x20'}
      - {series: 'tierkv_disk_size_bytes{job="tierkv", instance="a", disk="cold"}', values: '100x20'}
      - {series: 'tierkv_disk_free_bytes{job="tierkv", instance="a", disk="data"}', values: '5x20'}
      - {series: 'tierkv_disk_free_bytes{job="tierkv", instance="a", disk="cold"}', values: '0x10 50x9'}
      - {series: 'tierkv_tiers_warm_free_bytes{job="tierkv", instance="a"}', values: '30x20'}
      - {series: 'tierkv_history_failing{job="tierkv", instance="a"}', values: '1x20'}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TierKVDiskLow", instance="a", disk="cold"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVHistoryFails", instance="a"}', value: 1}

  - name: a slow disk explains slow writes
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x30'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x30'}
      - {series: 'tierkv_write_latency_seconds_bucket{job="tierkv", instance="a", le="0.5"}', values: '0x30'}
      - {series: 'tierkv_write_latency_seconds_bucket{job="tierkv", instance="a", le="+Inf"}', values: '0+9x30'}
      - {series: 'tierkv_raft_fsync_seconds_bucket{job="tierkv", instance="a", le="0.5"}', values: '0x30'}
      - {series: 'tierkv_raft_fsync_seconds_bucket{job="tierkv", instance="a", le="+Inf"}', values: '0x15 9+9x14'}
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="TierKVWritesSlow", instance="a"}', value: 1}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TierKVFsyncSlow", instance="a"}', value: 1}

  - name: an upgrade is left unfinished
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x370'}
      - {series: 'tierkv_build_info{job="tierkv", instance="a", version="1"}', values: '1x370'}
      - {series: 'tierkv_build_info{job="tierkv", instance="b", version="2"}', values: '1x370'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples: []
      - expr: *firing
        eval_time: 365m
        exp_samples:
          - {labels: '{alertname="TierKVVersionsDiffer"}', value: 1}

  - name: damage warns for an hour, and is critical only while a value is lost
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x100'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x100'}
      - {series: 'tierkv_tiers_checksum_errors_total{job="tierkv", instance="a"}', values: '0x4 1x9 2x85'}
      - {series: 'tierkv_tiers_scrub_damages_total{job="tierkv", instance="a"}', values: '0x100'}
      - {series: 'tierkv_tiers_damages_found_total{job="tierkv", instance="a"}', values: '0x4 1x9 2x85'}
      - {series: 'tierkv_history_damages_total{job="tierkv", instance="a"}', values: '0x100'}
      - {series: 'tierkv_rebuilds_total{job="tierkv", instance="a"}', values: '0x100'}
      - {series: 'tierkv_tiers_damaged_values{job="tierkv", instance="a"}', values: '0x14 1x9 0x75'}
      - {series: 'tierkv_tiers_damaged_segments{job="tierkv", instance="a"}', values: '0x100'}
      - {series: 'tierkv_history_damaged_files{job="tierkv", instance="a"}', values: '0x100'}
      - {series: 'tierkv_tiers_lost_values{job="tierkv", instance="a"}', values: '0x14 1x9 0x75'}
      - {series: 'tierkv_index_damaged{job="tierkv", instance="a"}', values: '0x100'}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TierKVDamageFound", instance="a"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVDataCorrupt", instance="a"}', value: 1}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TierKVDamageFound", instance="a"}', value: 1}
      - expr: *firing
        eval_time: 90m
        exp_samples: []

  - name: a damaged file of the log warns after it has gone
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'tierkv_raft_log_damages_total{job="tierkv", instance="a"}', values: '0x4 1x15'}
      - {series: 'tierkv_raft_log_damaged_files{job="tierkv", instance="a"}', values: '0x20'}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TierKVDamageFound", instance="a"}', value: 1}

  - name: independent causes each raise their alert
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'tierkv_raft_elections_total{job="tierkv", instance="a"}', values: '0x5 1+1x14'}
      - {series: 'tierkv_http_refused_total{job="tierkv", instance="a", reason="busy"}', values: '0x5 1+1x14'}
      - {series: 'tierkv_check_late_total{job="tierkv", instance="a"}', values: '0x5 1+1x14'}
      - {series: 'tierkv_index_damaged{job="tierkv", instance="a"}', values: '0x5 1x14'}
      - {series: 'tierkv_tls_revoked{job="tierkv", instance="a"}', values: '0x5 1x14'}
      - {series: 'tierkv_tls_reloads_total{job="tierkv", instance="a", result="failed"}', values: '0x5 1+1x14'}
      - {series: 'tierkv_logins_total{job="tierkv", instance="a", result="slowed"}', values: '0x5 1+1x14'}
      - {series: 'tierkv_audit_lines_lost_total{job="tierkv", instance="a"}', values: '0x5 1+1x14'}
      - {series: 'tierkv_tiers_lost_values{job="tierkv", instance="a"}', values: '0x20'}
      - {series: 'tierkv_tiers_warm_index_over_budget{job="tierkv", instance="a"}', values: '0x5 1x14'}
      - {series: 'tierkv_tiers_warm_index_over_budget{job="tierkv", instance="b"}', values: '0x20'}
      - {series: 'tierkv_tiers_keep_warm_over_budget{job="tierkv", instance="a"}', values: '0x5 1x14'}
      - {series: 'tierkv_memory_short{job="tierkv", instance="a"}', values: '0x5 1x14'}
      - {series: 'tierkv_memory_short{job="tierkv", instance="b"}', values: '0x17 1x2'}
      - {series: 'tierkv_tls_expiry_timestamp_seconds{job="tierkv", instance="a"}', values: '1210200x20'}
      - {series: 'tierkv_tls_expiry_timestamp_seconds{job="tierkv", instance="b"}', values: '1210200x20'}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TierKVLeaderFlaps"}', value: 1}
          - {labels: '{alertname="TierKVOverloaded", instance="a"}', value: 1}
          - {labels: '{alertname="TierKVChecksLate", instance="a"}', value: 1}
          - {labels: '{alertname="TierKVDataCorrupt", instance="a"}', value: 1}
          - {labels: '{alertname="TierKVCertificateNotLoaded", instance="a", result="failed"}', value: 1}
          - {labels: '{alertname="TierKVCertificateRevoked", instance="a"}', value: 1}
          - {labels: '{alertname="TierKVLoginsThrottled"}', value: 1}
          - {labels: '{alertname="TierKVAuditLinesLost", instance="a"}', value: 1}
          - {labels: '{alertname="TierKVIndexTooLarge", instance="a"}', value: 1}
          - {labels: '{alertname="TierKVKeepWarmTooLarge"}', value: 1}
          - {labels: '{alertname="TierKVMemoryShort", instance="a"}', value: 1}
          - {labels: '{alertname="TierKVCertificateExpires"}', value: 1}

  - name: a quota raises one alert from 80 %, which names its rule
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'tierkv_quota_used_ratio{job="tierkv", instance="a", rule="shop/"}', values: '0.8x10 0.5x9'}
      - {series: 'tierkv_quota_used_ratio{job="tierkv", instance="b", rule="shop/"}', values: '0.8x10 0.5x9'}
      - {series: 'tierkv_quota_used_ratio{job="tierkv", instance="a", rule="web/"}', values: '0.79x20'}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TierKVQuotaNearlyUsed", rule="shop/"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: a wrong clock and a differing state name their node, and two clusters raise one alert
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x20'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x20'}
      - {series: 'tierkv_clock_skew_seconds{job="tierkv", instance="a"}', values: '0 0 60 0.9x17'}
      - {series: 'tierkv_clock_skew_seconds{job="tierkv", instance="b"}', values: '0x5 -1.5x4 0x9'}
      - {series: 'tierkv_state_differs{job="tierkv", instance="a"}', values: '0x20'}
      - {series: 'tierkv_state_differs{job="tierkv", instance="c"}', values: '0x5 1x4 0x9'}
      - {series: 'tierkv_two_clusters{job="tierkv", instance="a"}', values: '0x5 1x4 0x9'}
      - {series: 'tierkv_two_clusters{job="tierkv", instance="b"}', values: '0x5 1x4 0x9'}
      - {series: 'tierkv_two_clusters{job="tierkv", instance="c"}', values: '0x20'}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TierKVClockSkew", instance="b"}', value: 1}
          - {labels: '{alertname="TierKVStateDiffers", instance="c"}', value: 1}
          - {labels: '{alertname="TierKVTwoClusters"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: hosts that fail or stay behind raise an alert even while they move, and a canary that returns raises none
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x30'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x30'}
      - {series: 'tierkv_hosts{job="tierkv", instance="a", state="ok"}', values: '200x30'}
      - {series: 'tierkv_hosts{job="tierkv", instance="a", state="failing"}', values: '1 1 0x7 1x3 0x16'}
      - {series: 'tierkv_hosts{job="tierkv", instance="b", state="failing"}', values: '0x13 1x3 0x12'}
      - {series: 'tierkv_hosts{job="tierkv", instance="a", state="behind"}', values: '0x9 3x7 0x12'}
      - {series: 'tierkv_hosts{job="tierkv", instance="b", state="behind"}', values: '0x9 2x7 0x12'}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="TierKVHostsFailing"}', value: 1}
          - {labels: '{alertname="TierKVHostsBehind"}', value: 1}
      - expr: *firing
        eval_time: 25m
        exp_samples: []

  - name: a host that dies raises an alert, and one that moves or signs off raises none
    interval: 1m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x70'}
      - {series: 'tierkv_not_ready{job="tierkv", instance="a", reason="no_leader"}', values: '0x70'}
      - {series: 'tierkv_hosts{job="tierkv", instance="a", state="ok"}', values: '9x19 8x19 7x19 6x10'}
      - {series: 'tierkv_hosts{job="tierkv", instance="b", state="ok"}', values: '0x19 1x50'}
      - {series: 'tierkv_hosts{job="tierkv", instance="a", state="silent"}', values: '0x19 1 0x38 1 0x9'}
    promql_expr_test:
      - {expr: *firing, eval_time: 28m, exp_samples: []}
      - {expr: *firing, eval_time: 48m, exp_samples: []}
      - expr: *firing
        eval_time: 68m
        exp_samples:
          - {labels: '{alertname="TierKVHostsLost"}', value: 1}

  # Samples are five minutes apart, and the last is at 30 h.
  - name: a backup of any node counts for a day, even if that node is gone
    interval: 5m
    input_series:
      - {series: 'up{job="tierkv", instance="a"}', values: '1x360'}
      - {series: 'tierkv_backup_timestamp_seconds{job="tierkv", instance="a", cluster="never"}', values: '0x360'}
      - {series: 'tierkv_backup_timestamp_seconds{job="tierkv", instance="a", cluster="old"}', values: '3600x360'}
      - {series: 'tierkv_backup_timestamp_seconds{job="tierkv", instance="a", cluster="ahead"}', values: '999999x360'}
      - {series: 'tierkv_backup_timestamp_seconds{job="tierkv", instance="a", cluster="good"}', values: '0x360'}
      - {series: 'tierkv_backup_timestamp_seconds{job="tierkv", instance="b", cluster="good"}', values: '0x119 36000x9'}
    promql_expr_test:
      - expr: *firing
        eval_time: 30h
        exp_samples:
          - {labels: '{alertname="TierKVBackupMissing", cluster="never"}', value: 1}
          - {labels: '{alertname="TierKVBackupMissing", cluster="old"}', value: 1}
          - {labels: '{alertname="TierKVBackupMissing", cluster="ahead"}', value: 1}
