# The policy of the stories. It permits everything, and makes approvals store long terms.
name: limits
roles: [admin, approver, auditor, author, deployer, evaluator]
environments: [e---------------------------------------------------------------]
rules:
  - id: 1100
    permit: anybody
  - id: 1200
    require: approved
    events: [stage.transitioned]
    actors: [human]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author]}
  - id: 1201
    require: by_recipe
    events: [stage.transitioned]
    actors: [service, robot]
    clauses:
      - recipe: {role: [approver], count: 2}
  - id: 1202
    require: tested
    events: [stage.transitioned]
    clauses:
      - evidence:
          kind: quality
          metrics:
            - name: m---------------------------------------------------------------
              group: g000------------------------------------------------------------
              at_most: 2
          test_data: not_training
      - licences:
          data:
            - mit
            - aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
            - bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
            - cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc
            - dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd
            - eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee
  - id: 1203
    require: monitored
    events: [monitoring.reported]
    clauses:
      - monitor:
          kind: quality
          metrics:
            - name: m---------------------------------------------------------------
              group: g000------------------------------------------------------------
              at_most: 2
