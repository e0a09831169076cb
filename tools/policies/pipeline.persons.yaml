# Three people and a service. Ada is responsible for the service, so the other two approve its recipes:
#   tally policy check --persons=pipeline.persons.yaml pipeline.yaml
persons:
  - {id: ada, roles: [admin, approver, author, deployer, evaluator]}
  - {id: bo, roles: [admin, approver, author, deployer, evaluator]}
  - {id: cem, roles: [admin, approver, author, deployer, evaluator]}
  - {id: trainer, kind: service, roles: [author, deployer, evaluator]}
