
  # ---- rules that the demo appends to the built-in policy `small` -------------------------------
  - id: 3000
    require: high_tier_approved_by_two
    events: [stage.transitioned]
    environments: [production]
    tiers: [high]
    clauses:
      - approvals: {role: [approver], count: 2, exclude: [author]}
      - valid_for: 365d
  - id: 3001
    require: licences_accepted
    events: [stage.transitioned]
    clauses:
      - licences: {base: [apache-2.0, mit], data: [cc-by-4.0, cdla-permissive-2.0, LicenseRef-internal]}
  - id: 3010
    require: credit_scorer_thresholds
    events: [stage.transitioned]
    subjects: [model/credit-scorer]
    environments: [production]
    clauses:
      - evidence:
          kind: quality
          by: [evaluator]
          metrics:
            - {name: auc, at_least: 0.8, max_drop: 0.02}
            - {name: calibration_error, at_most: 0.05}
      - evidence:
          kind: fairness
          by: [evaluator]
          metrics:
            - {name: approval_rate, max_gap: 0.08}
            - {name: false_rejection_rate, max_gap: 0.04}
  - id: 3020
    require: fraud_detector_thresholds
    events: [stage.transitioned]
    subjects: [model/fraud-detector]
    environments: [production]
    clauses:
      - evidence:
          kind: quality
          by: [evaluator]
          metrics:
            - {name: recall, at_least: 0.9, max_drop: 0.01}
            - {name: false_alarm_rate, at_most: 0.02}
      - valid_for: 10d
  - id: 3030
    require: endpoints_without_drift
    events: [monitoring.reported]
    environments: [production]
    clauses:
      - monitor: {kind: drift, metrics: [{name: psi, at_most: 0.2}]}
