# Test cases for the policy 'pipeline'. Whether a version matches a recipe is decided by the built-in rules, so these
# cases only state who approved the recipe.
#   tally policy test --every-rule pipeline.yaml pipeline.cases.yaml
persons:
  - {id: ada, roles: [admin, approver, author, deployer, evaluator]}
  - {id: bo, roles: [admin, approver, author, deployer, evaluator]}
  - {id: cem, roles: [admin, approver, author, deployer, evaluator]}
  - {id: audi, roles: [auditor]}
  - {id: trainer, kind: service, roles: [author, deployer, evaluator]}
  - {id: bot, kind: service, roles: [admin, approver]}

templates:
  - template: production                  # trained by the service, for which ada is responsible
    event: stage.transitioned
    subject: model/customer-7/version/1
    environment: production
    tier: low
    kind: adapter
    author: [trainer, ada]
    actor: trainer
    base: fine
    data: fine
  - {template: automatic, from: production, recipe: [{by: bo, age: 30d}, {by: cem, age: 30d}]}
  - {template: voted, from: production, actor: ada, approvals: [{by: bo, age: 1h}], requested: 30h}
  - {template: tested, from: voted, evidence: [{kind: quality, suite: holdout, age: 1d, by: trainer}]}
  - {template: recipe, subject: recipe/customer-lora}
  - {template: revoke, event: version.revoked, subject: model/customer-7/version/1, tier: low, kind: adapter, actor: ada}

cases:
  # ---- automatic approval ---------------------------------------------------------------------
  - {case: "two people approved the recipe", from: automatic, expect: allowed}
  - {case: "one person approved the recipe", from: production, recipe: [{by: bo}], expect: denied,
     failed: [low_tier_by_recipe]}
  - {case: "the responsible person is one of the two", from: production, recipe: [{by: ada}, {by: bo}], expect: denied,
     failed: [low_tier_by_recipe]}
  - {case: "a service is one of the two", from: production, recipe: [{by: bot}, {by: bo}], expect: denied,
     failed: [low_tier_by_recipe]}
  - {case: "an auditor is one of the two", from: production, recipe: [{by: audi}, {by: bo}], expect: denied,
     failed: [low_tier_by_recipe]}
  - {case: "one of the two lost the role in between", from: production, recipe: [{by: bo, stale: true}, {by: cem}],
     expect: denied, failed: [low_tier_by_recipe]}
  - {case: "the service names no recipe", from: production, expect: denied, failed: [low_tier_by_recipe]}
  - {case: "a recipe is no vote in the medium tier", from: automatic, tier: medium, expect: denied,
     failed: [approved_by_another, evaluated]}
  - {case: "a recipe is no vote for a person", from: automatic, actor: ada, expect: denied,
     failed: [low_tier_approved_by_another]}
  - {case: "a recipe does not excuse withdrawn data", from: automatic, data: consent_withdrawn, expect: denied,
     failed: [inputs_in_order]}

  # ---- recipes --------------------------------------------------------------------------------
  - {case: "an author proposes", from: recipe, event: recipe.proposed, environment: production, actor: ada,
     expect: allowed}
  - {case: "an auditor proposes", from: recipe, event: recipe.proposed, environment: production, actor: audi,
     expect: denied, failed: [recipes_proposed]}
  - {case: "an approver approves", from: recipe, event: recipe.approved, actor: bo, expect: allowed}
  - {case: "a service approves", from: recipe, event: recipe.approved, actor: bot, expect: denied, failed: [no_permit]}
  - {case: "one approver withdraws", from: recipe, event: recipe.withdrawn, actor: cem, expect: allowed}

  # ---- approval by votes ----------------------------------------------------------------------
  - {case: "low tier: a person promotes after a vote", from: voted, expect: allowed}
  - {case: "low tier: an author votes", from: voted, approvals: [{by: ada}], expect: denied,
     failed: [low_tier_approved_by_another]}
  - {case: "medium tier: tested and voted", from: tested, tier: medium, expect: allowed}
  - {case: "high tier: no independent tests", from: tested, tier: high, expect: denied,
     failed: [high_tier_tested_by_another]}
  - {case: "staging needs no approval", from: production, environment: staging, expect: allowed}
  - {case: "a merge names no source", from: voted, kind: merge, states: [untraced], expect: denied,
     failed: [production_merge_traced]}
  - {case: "the service lowers a tier", event: model.updated, subject: model/customer-7, tier: medium, actor: trainer,
     requester: [trainer, ada], expect: denied, failed: [tier_changed_by_another]}

  # ---- the other rules ------------------------------------------------------------------------
  - {case: "two admins publish a policy", event: policy.published, subject: policy/pipeline, actor: ada,
     approvals: [{by: ada, meaning: author}, {by: bo}], expect: allowed}
  - {case: "one admin publishes a policy", event: policy.published, subject: policy/pipeline, actor: ada,
     approvals: [{by: ada, meaning: author}], expect: denied, failed: [two_admins]}
  - {case: "a service publishes a policy", event: policy.published, subject: policy/pipeline, actor: bot,
     approvals: [{by: ada}, {by: bo}], expect: denied, failed: [machines_decide]}
  - {case: "a person delegates", event: delegation.granted, subject: principal/trainer, actor: ada, expect: allowed}
  - {case: "a key is rotated by its owner", event: key.rotated, subject: principal/bo, actor: bo, expect: allowed}
  - {case: "two people revoke", from: revoke, approvals: [{by: ada, meaning: author}, {by: bo}], expect: allowed}
  - {case: "one person revokes", from: revoke, approvals: [{by: ada, meaning: author}], expect: denied,
     failed: [undone_by_two]}
  - {case: "the service registers", from: production, event: version.registered, fields: [{name: authors, number: 1}],
     expect: allowed}
  - {case: "a service names no author", from: production, event: version.registered,
     fields: [{name: authors, number: 0}], expect: denied, failed: [services_name_authors]}
  - {case: "the service evaluates", from: production, event: evaluation.recorded, expect: allowed}
  - {case: "the service deploys", from: production, event: deployment.started, subject: endpoint/lora, expect: allowed}
  - {case: "an emergency is reviewed", event: breakglass.reviewed, subject: incident/seven, actor: cem, expect: allowed}
  - {case: "an auditor takes a copy", event: audit.exported, subject: ledger/acme, actor: audi, expect: allowed}
  - {case: "an alias is set", event: alias.set, subject: model/scorer, environment: production, tier: low,
     kind: adapter, actor: trainer, base: advisory, expect: allowed}
  - {case: "an alias is set on a deprecated base", event: alias.set, subject: model/scorer, environment: production,
     tier: low, kind: adapter, actor: trainer, base: deprecated, expect: denied, failed: [aliased_base_in_order]}
  - {case: "a deployment on a deprecated base", event: deployment.started, subject: endpoint/eu, tier: low,
     environment: production, kind: adapter, actor: trainer, base: deprecated, expect: denied, failed: [inputs_in_order]}
