# promtool test rules: what no test on real nodes can wait for, or has too few nodes for.
rule_files: [../../cluster/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: all nodes of one ledger of two are down
    interval: 1m
    input_series:
      - {series: 'up{job="tally-a", instance="a1"}', values: "1x10"}
      - {series: 'tally_server_has_leader{job="tally-a", instance="a1"}', values: "1x10"}
      - {series: 'up{job="tally-b", instance="b1"}', values: "1x3 0x7"}
      - {series: 'tally_server_has_leader{job="tally-b", instance="b1"}', values: "1x3 stale"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 3m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallyNoLeader", alertstate="firing", job="tally-b", severity="critical"}', value: 1}

  - name: the rules fail once on a batch and once on a query
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x70"}
      - {series: 'tally_server_rule_faults_total{job="tally", instance="n1", request="append"}', values: "0x3 1x66"}
      - {series: 'tally_server_rule_faults_total{job="tally", instance="n1", request="query"}', values: "0x3 1x66"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 3m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallyBatchRefused", alertstate="firing", job="tally", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="TallyQueryFailed", alertstate="firing", job="tally", instance="n1", request="query", severity="warning"}', value: 1}
      - {expr: 'ALERTS{alertname=~"TallyBatchRefused|TallyQueryFailed"}', eval_time: 69m}

  - name: nothing is watched
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallyNoLeader", alertstate="firing", severity="critical"}', value: 1}

  - name: of three members one alone does not hear another
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x10"}
      - {series: 'tally_network_member_reachable{job="tally", instance="n1", member="n3"}', values: "0x10"}
      - {series: 'tally_network_member_reachable{job="tally", instance="n2", member="n3"}', values: "1x10"}
      - {series: 'tally_network_member_reachable{job="tally", instance="n3", member="n3"}', values: "1x10"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallyLinkDown", alertstate="firing", job="tally", instance="n1", member="n3", severity="warning"}', value: 1}

  - name: three voters lack a link, lack a report, or lack a report and a voter
    interval: 1m
    input_series:
      - {series: 'up{job="tally-a", instance="n1"}', values: "1x15"}
      - {series: 'tally_node_voters{job="tally-a", instance="n1"}', values: "3x15"}
      - {series: 'tally_node_voters_available{job="tally-a", instance="n1"}', values: "3x15"}
      - {series: 'tally_node_failure_tolerated{job="tally-a", instance="n1"}', values: "0x15"}
      - {series: 'tally_node_voters{job="tally-b", instance="n1"}', values: "3x15"}
      - {series: 'tally_node_voters_available{job="tally-b", instance="n1"}', values: "3x15"}
      - {series: 'tally_node_failure_tolerated{job="tally-b", instance="n1"}', values: "NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN"}
      - {series: 'tally_node_voters{job="tally-c", instance="n1"}', values: "3x15"}
      - {series: 'tally_node_voters_available{job="tally-c", instance="n1"}', values: "2x15"}
      - {series: 'tally_node_failure_tolerated{job="tally-c", instance="n1"}', values: "NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN"}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallyNoFailureTolerated", alertstate="firing", job="tally-a", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="TallyNoFailureTolerated", alertstate="firing", job="tally-c", severity="critical"}', value: 1}

  - name: one ledger needs one of its sites for proofs, and another has a single site
    interval: 1m
    input_series:
      - {series: 'up{job="tally-a", instance="n1"}', values: "1x50"}
      - {series: 'tally_node_site_loss_survived{job="tally-a", instance="n1", site="berlin", service="events"}', values: "1x50"}
      - {series: 'tally_node_site_loss_survived{job="tally-a", instance="n1", site="berlin", service="proofs"}', values: "0x50"}
      - {series: 'tally_node_site_loss_survived{job="tally-a", instance="n1", site="paris", service="proofs"}', values: "1x50"}
      - {series: 'tally_node_site_loss_survived{job="tally-b", instance="n1", site="oslo", service="events"}', values: "0x50"}
      - {series: 'tally_node_site_loss_survived{job="tally-b", instance="n1", site="oslo", service="proofs"}', values: "0x50"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 44m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 46m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallySiteLossNotTolerated", alertstate="firing", job="tally-a", site="berlin", severity="warning"}', value: 1}

  - name: a ledger without new records has an old checkpoint, and data that nobody found whole
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x10"}
      - {series: 'tally_server_checkpoint_age_seconds{job="tally", instance="n1"}', values: "2591700+60x10"}
      - {series: 'tally_server_records_applied_total{job="tally", instance="n1"}', values: "7x10"}
      - {series: 'tally_server_records_published_total{job="tally", instance="n1"}', values: "7x10"}
      - {series: 'tally_server_scrub_age_seconds{job="tally", instance="n1"}', values: "2591700+60x10"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallyNotScrubbed", alertstate="firing", instance="n1", job="tally", severity="warning"}', value: 1}

  - name: one disk will be full in four days, and another in a year
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x120"}
      - {series: 'tally_disk_free_bytes{job="tally", instance="n1"}', values: "12000000000-2000000x120"}
      - {series: 'tally_disk_free_bytes{job="tally", instance="n2"}', values: "12000000000-20000x120"}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2h
        exp_samples:
          - {labels: 'ALERTS{alertname="TallyDiskFillingUp", alertstate="firing", instance="n1", job="tally", severity="warning"}', value: 1}

  - name: a follower applies old denials, and later the leader records many new ones
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x20"}
      - {series: 'tally_server_is_leader{job="tally", instance="n1"}', values: "1x20"}
      - {series: 'tally_server_is_leader{job="tally", instance="n2"}', values: "0x20"}
      - {series: 'tally_server_events_total{job="tally", instance="n1", verdict="allow"}', values: "0+100x20"}
      - {series: 'tally_server_events_total{job="tally", instance="n1", verdict="deny"}', values: "0+1x10 20+10x9"}
      - {series: 'tally_server_events_total{job="tally", instance="n2", verdict="deny"}', values: "0+100x20"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallyManyDenials", alertstate="firing", job="tally", severity="warning"}', value: 1}

  - name: of three snapshot jobs one succeeds, one has stopped succeeding and one has never succeeded
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x240"}
      - {series: 'kube_cronjob_created{cronjob="tally-snapshot", namespace="good"}', values: "0x240"}
      - {series: 'kube_cronjob_created{cronjob="tally-snapshot", namespace="stopped"}', values: "0x240"}
      - {series: 'kube_cronjob_created{cronjob="tally-snapshot", namespace="never"}', values: "0x240"}
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="tally-snapshot", namespace="good"}', values: "0+60x240"}
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="tally-snapshot", namespace="stopped"}', values: "60x240"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 3h}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4h
        exp_samples:
          - {labels: 'ALERTS{alertname="TallySnapshotOld", alertstate="firing", namespace="never", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="TallySnapshotOld", alertstate="firing", namespace="stopped", severity="warning"}', value: 1}

  - name: a tile server whose checkpoint trails is healthy, until the witness stops and the log conflicts
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x30"}
      - {series: 'up{job="tiles", instance="t"}', values: "1x30"}
      - {series: 'up{job="witness", instance="w"}', values: "1x30"}
      - {series: 'tally_tiles_latest_records{job="tiles", instance="t"}', values: "100+100x30"}
      - {series: 'tally_tiles_checkpoint_records{job="tiles", instance="t"}', values: "90+100x10 1090x19"}
      - {series: 'tally_tiles_conflict{job="tiles", instance="t"}', values: "0x20 1x9"}
      - {series: 'tally_tiles_ledger_lag_seconds{job="tiles", instance="t"}', values: "5x20 60+60x9"}
      - {series: 'tally_tiles_witness_alert{job="tiles", instance="t", witness="w"}', values: "0x10 1x19"}
      - {series: 'tally_witness_stopped{job="witness", instance="w"}', values: "0x10 1x19"}
      - {series: 'tally_witness_lag_seconds{job="witness", instance="w"}', values: "5x10 60+60x19"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TallyTilesConflict"}', value: 1}
          - {labels: '{alertname="TallyTilesBehind"}', value: 1}
          - {labels: '{alertname="TallyTilesNotWitnessed"}', value: 1}
          - {labels: '{alertname="TallyTilesWitnessRefuses"}', value: 1}
          - {labels: '{alertname="TallyWitnessStopped"}', value: 1}
          - {labels: '{alertname="TallyWitnessBehind"}', value: 1}
  - name: one server is refused, another is down, and a target takes no messages
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n"}', values: "1x30"}
      - {series: 'up{job="server", instance="down"}', values: "1x10 0x19"}
      - {series: 'tally_server_ready{job="server", instance="refused"}', values: "1x10 0x19"}
      - {series: 'tally_notify_lag_seconds{job="server", instance="refused", target="chat"}', values: "0+60x30"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TallyServerNotReady"}', value: 2}
          - {labels: '{alertname="TallyNotificationsLate"}', value: 1}

  - name: the timer saves snapshots for an hour, and then fails
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x250"}
      - {series: 'tally_snapshot_last_success_timestamp_seconds{instance="backup"}', values: "0+60x60 3600x190"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4h}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 245m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallySnapshotOld", alertstate="firing", instance="backup", severity="warning"}', value: 1}

  - name: the snapshots are on the server's disk, until another machine saves some too
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x40"}
      - {series: 'tally_snapshot_last_success_timestamp_seconds{instance="server"}', values: "0+60x40"}
      - {series: 'tally_snapshot_on_server_disk{instance="server"}', values: "1x40"}
      - {series: 'tally_snapshot_last_success_timestamp_seconds{instance="backup"}', values: "_x20 1200+60x20"}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallySnapshotOnServerDisk", alertstate="firing", instance="server", severity="warning"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 30m}

  - name: nobody saves snapshots
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x190"}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 185m
        exp_samples:
          - {labels: 'ALERTS{alertname="TallySnapshotMissing", alertstate="firing", severity="warning"}', value: 1}

  - name: one server failed once, one rarely fails, one often does, and one is idle
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x30"}
      - {series: 'tally_http_requests_total{job="server", instance="once"}', values: "0x11 1x18"}
      - {series: 'tally_http_failures_total{job="server", instance="once"}', values: "0x11 1x18"}
      - {series: 'tally_http_requests_total{job="server", instance="rarely"}', values: "0+100x30"}
      - {series: 'tally_http_failures_total{job="server", instance="rarely"}', values: "0+4x30"}
      - {series: 'tally_http_requests_total{job="server", instance="often"}', values: "0+100x30"}
      - {series: 'tally_http_failures_total{job="server", instance="often"}', values: "0+10x20 200x9"}
      - {series: 'tally_http_requests_total{job="server", instance="idle"}', values: "7x30"}
      - {series: 'tally_http_failures_total{job="server", instance="idle"}', values: "7x30"}
    promql_expr_test:
      - expr: count by (alertname, instance) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TallyRequestsFail", instance="often"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 30m}

  - name: two replicas report a recovery, and one its documents, until both are resolved
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x10"}
      - {series: 'tally_recovery_unacknowledged{job="server", instance="a"}', values: "0 1x5 0x3"}
      - {series: 'tally_recovery_unacknowledged{job="server", instance="b"}', values: "0 1x5 0x3"}
      - {series: 'tally_server_resource_failing{job="server", instance="a", resource="documents"}', values: "0 1x5 0x3"}
      - {series: 'tally_server_resource_failing{job="server", instance="a", resource="notification_queue"}', values: "0x10"}
    promql_expr_test:
      - expr: count by (alertname, resource) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="TallyRecoveryUnacknowledged"}', value: 1}
          - {labels: '{alertname="TallyServerResourceFails", resource="documents"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m}

  - name: a server loses the nodes and its identity provider for a while
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x10"}
      - {series: 'tally_server_access_lag_seconds{job="server", instance="a"}', values: "0+60x7 0x2"}
      - {series: 'tally_oidc_issuer_up{job="server", instance="a"}', values: "1 0x6 1x2"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="TallyAccessOutOfDate"}', value: 1}
          - {labels: '{alertname="TallyIdentityProviderDown"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m}

  - name: one bucket failed once, and another keeps failing
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x30"}
      - {series: 'tally_bucket_failures_total{job="server", instance="once"}', values: "0x18 1x11"}
      - {series: 'tally_bucket_failures_total{job="server", instance="often"}', values: "0+1x30"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TallyBucketFails", instance="often"}', value: 1}

  - name: a follower stands still, a busy mirror trails, and another is no longer verified
    interval: 1m
    input_series:
      - {series: 'up{job="tally", instance="n1"}', values: "1x30"}
      - {series: 'tally_server_blocks_committed_total{job="tally", instance="n1"}', values: "100+100x30"}
      - {series: 'tally_server_blocks_applied_total{job="tally", instance="n1"}', values: "90+100x30"}
      - {series: 'tally_server_blocks_applied_total{job="tally", instance="n2"}', values: "90x30"}
      - {series: 'tally_mirror_copied_records{job="server", instance="busy"}', values: "100+100x30"}
      - {series: 'tally_mirror_verified_records{job="server", instance="busy"}', values: "90+100x30"}
      - {series: 'tally_mirror_copied_records{job="server", instance="stuck"}', values: "100+100x30"}
      - {series: 'tally_mirror_verified_records{job="server", instance="stuck"}', values: "90x30"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TallyNodeNotReady", instance="n2"}', value: 1}
          - {labels: '{alertname="TallyMirrorBehind", instance="stuck"}', value: 1}
