# The smallest team that can meet every requirement of the default policy:
#   tally policy check --persons=default.persons.yaml default.yaml
persons:
  - {id: ada, unit: lending, site: oslo, roles: [author, owner]}
  - {id: bo, unit: lending, site: oslo, roles: [approver, reviewer]}
  - {id: cem, unit: risk, site: rome, roles: [approver, reviewer, auditor]}
  - {id: dana, unit: validation, site: rome, roles: [validator, evaluator]}
  - {id: eli, unit: it, site: oslo, roles: [deployer, operator, responder, steward]}
  - {id: fay, unit: it, site: rome, roles: [admin, steward]}
  - {id: gus, unit: legal, site: bern, roles: [admin, auditor]}
