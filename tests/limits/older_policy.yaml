# The policy of the stories below feature level 6.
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
