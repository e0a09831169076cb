# Test cases for the policy 'small'. Any two of the three people can meet its requirements for approval, but no
# person can meet them alone.
#   tally policy test --every-rule small.yaml small.cases.yaml
persons:
  - {id: ada, roles: [admin, approver, author, deployer, evaluator]}
  - {id: bo, roles: [admin, approver, author, deployer, evaluator]}
  - {id: cem, roles: [admin, approver, author, deployer, evaluator]}
  - {id: audi, roles: [auditor]}
  - {id: pipeline, kind: service, roles: [author, deployer, evaluator, admin]}

templates:
  - template: production                  # trained by ada
    event: stage.transitioned
    subject: model/scorer/version/7
    environment: production
    tier: low
    kind: adapter
    author: [ada]
    requester: [ada]
    actor: ada
    base: fine
    data: fine
    states: [registered, requested]
    requested: 30h
  - template: high
    from: production
    tier: high
    approvals: [{by: bo, age: 1h}]
    evidence:
      - {kind: quality, suite: accuracy, age: 5d, by: ada}
      - {kind: fairness, suite: groups, age: 5d, by: bo}
      - {kind: safety, suite: refusal, age: 5d, by: bo}
      - {kind: security, suite: injection, age: 5d, by: bo}
      - {kind: risk_assessment, age: 5d, by: bo}
  - template: deploy
    event: deployment.started
    subject: endpoint/scoring
    environment: production
    tier: high
    kind: adapter
    actor: ada
    base: fine
    data: fine
  - template: roll_back
    from: deploy
    event: deployment.rolled_back
  - template: policy
    event: policy.published
    subject: policy/small
  - template: revoke
    event: version.revoked
    subject: model/scorer/version/7
    tier: low
    kind: adapter
    actor: ada

cases:
  # ---- promotion to production while one of the three is absent ------------------------------
  - {case: "ada trained it, and cem is away", from: production, approvals: [{by: bo, age: 1h}], expect: allowed}
  - {case: "ada trained it, and bo is away", from: production, approvals: [{by: cem, age: 1h}], expect: allowed}
  - {case: "ada trained it, and is away herself", from: production, requester: [bo], actor: bo,
     approvals: [{by: cem, age: 1h}], expect: allowed}
  - {case: "high tier: ada trained it, and cem is away", from: high, expect: allowed}
  - {case: "high tier: ada trained it, and is away herself", from: high, requester: [bo], actor: bo,
     approvals: [{by: cem, age: 1h}], expect: allowed}

  # ---- authors cannot approve their own versions ----------------------------------------------
  - {case: "ada approves what she trained", from: production, approvals: [{by: ada, age: 1h}], expect: denied,
     failed: [approved_by_another]}
  - {case: "ada approves what the pipeline trained for her", from: production, author: [pipeline, ada],
     approvals: [{by: ada, age: 1h}], expect: denied, failed: [approved_by_another]}
  - {case: "a pipeline approves", from: production, approvals: [{by: pipeline, age: 1h}], expect: denied,
     failed: [approved_by_another]}
  - {case: "nobody approves", from: production, expect: denied, failed: [approved_by_another]}
  - {case: "staging waits for nobody", from: production, environment: staging, expect: allowed}
  - {case: "an auditor promotes", from: production, actor: audi, approvals: [{by: bo, age: 1h}], expect: denied,
     failed: [stages]}

  # ---- the requirements of each tier ----------------------------------------------------------
  - {case: "medium tier: not tested", from: production, tier: medium, approvals: [{by: bo, age: 1h}], expect: denied,
     failed: [evaluated]}
  - {case: "medium tier: tested on the training data", from: production, tier: medium, approvals: [{by: bo, age: 1h}],
     evidence: [{kind: quality, suite: accuracy, age: 5d, by: ada, tested_on: training_data}], expect: denied,
     failed: [evaluated]}
  - {case: "high tier: ada tested it herself", from: high, expect: denied, failed: [high_tier_tested_by_another],
     evidence: [{kind: quality, suite: accuracy, age: 5d, by: ada}, {kind: fairness, suite: groups, age: 5d, by: ada},
                {kind: safety, suite: refusal, age: 5d, by: ada}, {kind: security, suite: injection, age: 5d, by: ada},
                {kind: risk_assessment, age: 5d, by: ada}]}
  - {case: "high tier: requested an hour ago", from: high, requested: 1h, expect: denied,
     failed: [high_tier_tested_by_another]}
  - {case: "a tier is lowered by who it holds up", event: model.updated, subject: model/scorer, tier: high, actor: ada,
     requester: [ada], approvals: [{by: ada, age: 0s}], expect: denied, failed: [tier_changed_by_another]}
  - {case: "a model gets another owner", event: model.updated, subject: model/scorer, tier: high, actor: ada,
     fields: [{name: owner, text: principal/bo}], expect: allowed}

  # ---- the inputs of a version ----------------------------------------------------------------
  - {case: "promoted, and the consent to its data was withdrawn", from: production, data: consent_withdrawn,
     approvals: [{by: bo, age: 1h}], expect: denied, failed: [inputs_in_order]}
  - {case: "promoted, a merge that names its sources", from: production, kind: merge, approvals: [{by: bo, age: 1h}],
     expect: allowed}
  - {case: "promoted, a merge that names no source", from: production, kind: merge, states: [untraced],
     approvals: [{by: bo, age: 1h}], expect: denied, failed: [production_merge_traced]}
  - {case: "deployed, and nothing is wrong with its inputs", from: deploy, expect: allowed}
  - {case: "deployed, and its data are in quarantine", from: deploy, data: quarantined, expect: denied,
     failed: [inputs_in_order]}
  - {case: "deployed, and its base is revoked", from: deploy, base: revoked, expect: denied, failed: [inputs_in_order]}

  # ---- a rollback needs one person, regardless of the state of the inputs ---------------------
  - {case: "ada rolls back", from: roll_back, data: quarantined, expect: allowed}
  - {case: "bo rolls back", from: roll_back, actor: bo, expect: allowed}
  - {case: "cem rolls back", from: roll_back, actor: cem, expect: allowed}

  # ---- any two of the three can change the policy ---------------------------------------------
  - {case: "a new policy while ada is away", from: policy, actor: bo, approvals: [{by: bo, meaning: author}, {by: cem}],
     expect: allowed}
  - {case: "a new policy while bo is away", from: policy, actor: ada, approvals: [{by: ada, meaning: author}, {by: cem}],
     expect: allowed}
  - {case: "a new policy while cem is away", from: policy, actor: ada, approvals: [{by: ada, meaning: author}, {by: bo}],
     expect: allowed}
  - {case: "a new policy by one alone", from: policy, actor: ada, approvals: [{by: ada, meaning: author}], expect: denied,
     failed: [two_admins]}
  - {case: "a new policy by a pipeline", from: policy, actor: pipeline, approvals: [{by: ada}, {by: bo}], expect: denied,
     failed: [machines_decide]}

  # ---- the other rules ------------------------------------------------------------------------
  - {case: "revoked by two", from: revoke, approvals: [{by: ada, meaning: author}, {by: bo}], expect: allowed}
  - {case: "revoked by one", from: revoke, approvals: [{by: ada, meaning: author}], expect: denied, failed: [undone_by_two]}
  - {case: "a key is rotated by its owner", event: key.rotated, subject: principal/bo, actor: bo, expect: allowed}
  - {case: "a pipeline registers a version", event: version.registered, subject: model/scorer/version/8, tier: low,
     kind: adapter, actor: pipeline, fields: [{name: authors, number: 1}], expect: allowed}
  - {case: "a service names no author", event: run.started, subject: model/scorer/run/8, tier: low, actor: pipeline,
     fields: [{name: authors, number: 0}], expect: denied, failed: [services_name_authors]}
  - {case: "a test is recorded", event: evaluation.recorded, subject: model/scorer/version/7, tier: low, kind: adapter,
     actor: ada, expect: allowed}
  - {case: "an emergency is reviewed", event: breakglass.reviewed, subject: incident/seven, actor: cem, expect: allowed}
  - {case: "an auditor takes a copy", event: audit.exported, subject: ledger/acme, actor: audi, expect: allowed}
  - {case: "a person grants a delegation", event: delegation.granted, subject: principal/pipeline, actor: ada,
     expect: allowed}
  - {case: "a service grants a delegation", event: delegation.granted, subject: principal/pipeline, actor: pipeline,
     expect: denied, failed: [machines_decide]}
  - {case: "an alias is set", event: alias.set, subject: model/scorer, environment: production, tier: low,
     kind: adapter, actor: ada, base: advisory, expect: allowed}
  - {case: "an alias is set on a deprecated base", event: alias.set, subject: model/scorer, environment: production,
     tier: low, kind: adapter, actor: ada, base: deprecated, expect: denied, failed: [aliased_base_in_order]}
  - {case: "a deployment on a deprecated base", event: deployment.started, subject: endpoint/eu, tier: low,
     environment: production, kind: adapter, actor: ada, base: deprecated, expect: denied, failed: [inputs_in_order]}
