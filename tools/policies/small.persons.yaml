# Three people who share all the work. They can meet every requirement, even while any one of them is absent:
#   tally policy check --persons=small.persons.yaml --one-away small.yaml
persons:
  - {id: ada, roles: [admin, approver, author, deployer, evaluator]}
  - {id: bo, roles: [admin, approver, author, deployer, evaluator]}
  - {id: cem, roles: [admin, approver, author, deployer, evaluator]}
