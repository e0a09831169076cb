
  # ---- the rule that cluster/demo appends to the built-in policy `small` -----------------------
  - id: 2900
    require: accurate
    events: [stage.transitioned]
    environments: [production]
    tiers: [medium, high]
    clauses:
      - evidence:
          kind: quality
          suite: held-out
          test_data: not_training
          metrics: [{name: accuracy, at_least: 0.8}]
