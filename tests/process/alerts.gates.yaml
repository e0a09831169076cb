# promtool test rules: the alerts about gates and their checks.
rule_files: [../../cluster/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: an outage is bridged by the emergency switch, which ends too early
    interval: 1m
    input_series:
      - {series: 'up{job="tally"}', values: "1x70"}
      - {series: 'tally_gate_max_age_seconds{job="gates", instance="a"}', values: "600x70"}
      - {series: 'tally_gate_yes_age_seconds{job="gates", instance="a"}', values: "0+60x70"}
      - {series: 'tally_gate_answer{job="gates", instance="a", answer="yes"}', values: "1x9 stale"}
      - {series: 'tally_gate_answer{job="gates", instance="a", answer="outage"}', values: "_x10 1x60"}
      - {series: 'tally_gate_action{job="gates", instance="a", action="run"}', values: "1x9 0x60"}
      - {series: 'tally_gate_action{job="gates", instance="a", action="tolerate"}', values: "0x9 1x49 0x10"}
      - {series: 'tally_gate_action{job="gates", instance="a", action="block"}', values: "0x59 1x10"}
      - {series: 'tally_gate_enforcement{job="gates", instance="a", mode="enforce"}', values: "1x8 0x50 1x10"}
      - {series: 'tally_gate_enforcement{job="gates", instance="a", mode="fail-open"}', values: "0x8 1x50 0x10"}
      - {series: 'tally_gate_enforcement_end_timestamp_seconds{job="gates", instance="a"}', values: "_x9 3600x50 stale"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="TallyGatesUnconfirmed"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TallyGatesWithoutAnswer"}', value: 1}
          - {labels: '{alertname="TallyGatesRelaxed"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="TallyGatesWithoutAnswer"}', value: 1}
          - {labels: '{alertname="TallyGatesRelaxed"}', value: 1}
          - {labels: '{alertname="TallyGateModeEnds"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="TallyGateBlocks"}', value: 1}

  - name: one gate has always reported, and another changes from fail-open to report
    interval: 1m
    input_series:
      - {series: 'up{job="tally"}', values: "1x70"}
      - {series: 'tally_gate_enforcement{job="gates", instance="a", mode="enforce"}', values: "0x20"}
      - {series: 'tally_gate_enforcement{job="gates", instance="a", mode="report"}', values: "1x20"}
      - {series: 'tally_gate_answer{job="gates", instance="a", answer="no", reason="not_approved"}', values: "1x20"}
      - {series: 'tally_gate_action{job="gates", instance="a", action="tolerate"}', values: "1x20"}
      - {series: 'tally_gate_enforcement{job="gates", instance="b", mode="report"}', values: "0x9 1x10"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="TallyGateToleratesNo"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="TallyGateToleratesNo"}', value: 1}
          - {labels: '{alertname="TallyGatesRelaxed"}', value: 1}

  - name: a fleet is neglected
    interval: 1m
    input_series:
      - {series: 'up{job="tally"}', values: "1x70"}
      - {series: 'tally_gate_info{job="gates", instance="a", trust_fingerprint="old"}', values: "1x70"}
      - {series: 'tally_gate_info{job="gates", instance="b", trust_fingerprint="new"}', values: "1x70"}
      - {series: 'tally_gate_action{job="gates", instance="a", action="run"}', values: "1x70"}
      - {series: 'tally_gate_approval_expiry_timestamp_seconds{job="gates", instance="a"}', values: "606000x70"}
      - {series: 'tally_gate_enforcement_file_unusable{job="gates", instance="a"}', values: "0x19 1x50"}
      - {series: 'up{job="gates", instance="c"}', values: "1x19 0x50"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="TallyGateTrustFilesDiffer"}', value: 1}
          - {labels: '{alertname="TallyGateApprovalEnds"}', value: 1}
          - {labels: '{alertname="TallyGateFileUnusable"}', value: 1}
          - {labels: '{alertname="TallyGateDown"}', value: 1}

  - name: a revoked artifact is refused, and later a revocation list expires
    interval: 1m
    input_series:
      - {series: 'up{job="tally"}', values: "1x70"}
      - {series: 'tally_server_checks_total{job="tally", reason="unknown"}', values: "0+9x40"}
      - {series: 'tally_server_checks_total{job="tally", reason="revoked"}', values: "0x9 3x30"}
      - {series: 'tally_server_access_faults_total{job="tally", instance="n1"}', values: "0x29 9+9x10"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="TallyStoppedArtifactChecked"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="TallyReadersUnchecked"}', value: 1}

  - name: a store leaves out a model with a no, has no answer for another, and tolerates a third for a while
    interval: 1m
    input_series:
      - {series: 'up{job="tally"}', values: "1x10"}
      - {series: 'tally_gate_answer{job="gates", model="a", answer="no", reason="unknown"}', values: "1x10"}
      - {series: 'tally_gate_action{job="gates", model="a", action="block"}', values: "1x10"}
      - {series: 'tally_gate_answer{job="gates", model="b", answer="failure"}', values: "1x10"}
      - {series: 'tally_gate_action{job="gates", model="b", action="block"}', values: "1x10"}
      - {series: 'tally_gate_action{job="gates", model="c", action="tolerate"}', values: "1x10"}
      - {series: 'tally_gate_enforcement_end_timestamp_seconds{job="gates"}', values: "900x10"}
    promql_expr_test:
      - expr: count by (alertname, model) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="TallyGateBlocks", model="b"}', value: 1}
          - {labels: '{alertname="TallyGateModeEnds"}', value: 1}
