# Test cases for the default policy. They cover every rule, each risk tier and the boundary values.
#   tally policy test --every-rule default.yaml default.cases.yaml
persons:
  - {id: ada, unit: lending, site: oslo, roles: [author]}
  - {id: olga, unit: lending, site: oslo, roles: [owner]}
  - {id: bo, unit: lending, site: oslo, roles: [approver]}
  - {id: bea, unit: lending, site: rome, roles: [approver]}
  - {id: cem, unit: risk, site: rome, roles: [approver]}
  - {id: rita, unit: risk, site: rome, roles: [reviewer]}
  - {id: rolf, unit: risk, site: bern, roles: [reviewer]}
  - {id: vera, unit: validation, site: rome, roles: [validator]}
  - {id: cora, unit: risk, site: bern, roles: [approver, validator]}
  - {id: eva, unit: validation, site: rome, roles: [evaluator]}
  - {id: dev, unit: it, site: oslo, roles: [deployer]}
  - {id: opal, unit: it, site: oslo, roles: [operator]}
  - {id: resi, unit: it, site: oslo, roles: [responder]}
  - {id: stu, unit: data, site: oslo, roles: [steward]}
  - {id: sue, unit: data, site: rome, roles: [steward]}
  - {id: audi, unit: legal, site: bern, roles: [auditor]}
  - {id: adam, unit: it, site: oslo, roles: [admin]}
  - {id: adele, unit: it, site: rome, roles: [admin]}
  - {id: alan, unit: it, site: bern, roles: [admin]}
  - {id: gone, unit: risk, site: rome, active: false, roles: [approver, reviewer, author, deployer]}
  - {id: homeless, roles: [approver]}                       # belongs to no unit
  - {id: autobot, kind: robot, unit: risk, site: rome, roles: [approver, reviewer, validator, author, admin]}
  - {id: pipeline, kind: service, unit: it, site: oslo, roles: [author, deployer, admin]}
  - {id: all, unit: audit, site: rome, roles: [author, owner, approver, reviewer, validator, evaluator]}
  - {id: nobody, unit: it, site: oslo}

templates:
  - template: register
    event: version.registered
    subject: model/credit-scorer/version/7
    kind: adapter
    actor: ada
    author: [ada]
    base: fine
    data: fine
  - template: staging
    event: stage.transitioned
    subject: model/credit-scorer/version/7
    environment: staging
    kind: adapter
    actor: olga
    author: [ada]
    requester: [ada]
    owner: [olga]
    states: [registered, requested]
    requested: 2h
  - template: staging_high
    from: staging
    tier: high
    approvals: [{by: rita, meaning: review, age: 1h}]
    evidence: [{kind: quality, suite: accuracy, age: 5d, by: eva}]
  - template: production
    from: staging
    environment: production
    actor: dev
    deployer: [dev]
    requested: 30h
  - template: production_medium
    from: production
    tier: medium
    approvals: [{by: bo, age: 1h}, {by: cem, age: 1h}]
    evidence: [{kind: quality, suite: accuracy, age: 5d, by: eva}]
  - template: production_high
    from: production
    tier: high
    approvals:
      - {by: bo, age: 1h}
      - {by: cem, age: 2h}
      - {by: vera, meaning: review, age: 3h}
    evidence:
      - {kind: fairness, suite: groups, age: 5d, by: eva}
      - {kind: safety, suite: refusal, age: 5d, by: eva}
      - {kind: security, suite: injection, age: 5d, by: eva}
      - {kind: risk_assessment, age: 5d, by: vera}
  - template: high_but_fairness
    from: production_high
    evidence:
      - {kind: safety, suite: refusal, age: 5d, by: eva}
      - {kind: security, suite: injection, age: 5d, by: eva}
      - {kind: risk_assessment, age: 5d, by: vera}
  - template: high_but_approvers
    from: production_high
    approvals: [{by: vera, meaning: review, age: 3h}]
  - template: deploy
    event: deployment.started
    subject: endpoint/scoring
    environment: production
    tier: low
    kind: adapter
    actor: dev
  - template: revoke
    event: version.revoked
    subject: model/credit-scorer/version/7
    tier: high
    kind: adapter
    actor: rita
    approvals: [{by: rita, meaning: author}, {by: rolf, meaning: approve}]
  - template: policy_change
    event: policy.published
    subject: policy/default
    actor: adam
    approvals: [{by: adam, meaning: author}, {by: adele}]

cases:
  # ---- register a version --------------------------------------------------------------------
  - {case: "register, low tier: the author role is enough", from: register, tier: low, expect: allowed}
  - {case: "register, medium tier: the author role is enough", from: register, tier: medium, data: advisory, expect: allowed}
  - {case: "register, high tier: base and data sets are pinned", from: register, tier: high, expect: allowed}
  - {case: "register, high tier: no data set is named", from: register, tier: high, data: unpinned, expect: denied,
     failed: [high_tier_inputs_pinned]}
  - {case: "register, high tier: the base is revoked", from: register, tier: high, base: revoked, expect: denied,
     failed: [high_tier_inputs_pinned]}
  - {case: "register, high tier: consent to a data set was withdrawn", from: register, tier: high, data: consent_withdrawn,
     expect: denied, failed: [high_tier_inputs_pinned]}
  - {case: "register: a reviewer is no author", from: register, tier: low, actor: rita, expect: denied,
     failed: [work_recorded_by_author]}
  - {case: "register: a suspended author", from: register, tier: low, actor: gone, expect: denied,
     failed: [work_recorded_by_author]}
  - {case: "register: a pipeline with the author role", from: register, tier: low, actor: pipeline,
     fields: [{name: authors, number: 1}], expect: allowed}
  - {case: "a service names no author", from: register, tier: low, actor: pipeline,
     fields: [{name: authors, number: 0}], expect: denied, failed: [services_name_authors]}
  - {case: "register: a tier that is not known counts as high", from: register, unknown: [tier], base: unpinned,
     expect: denied, failed: [high_tier_inputs_pinned]}

  # ---- promotion to staging ------------------------------------------------------------------
  - {case: "staging, low tier: the owner", from: staging, tier: low, expect: allowed}
  - {case: "staging, low tier: a deployer is no owner", from: staging, tier: low, actor: dev, expect: denied,
     failed: [staging_by_owner]}
  - {case: "staging, medium tier: a reviewer who is not the author", from: staging, tier: medium,
     approvals: [{by: rita, meaning: review, age: 1h}], expect: allowed}
  - {case: "staging, medium tier: no reviewer", from: staging, tier: medium, expect: denied, failed: [staging_reviewed]}
  - {case: "staging, medium tier: the reviewer is the author", from: staging, tier: medium, author: [rita],
     approvals: [{by: rita, meaning: review, age: 1h}], expect: denied, failed: [staging_reviewed]}
  - {case: "staging, medium tier: a robot with the reviewer role", from: staging, tier: medium,
     approvals: [{by: autobot, meaning: review, age: 1h}], expect: denied, failed: [staging_reviewed]}
  - {case: "staging, medium tier: a witness is no reviewer", from: staging, tier: medium,
     approvals: [{by: rita, meaning: witness, age: 1h}], expect: denied, failed: [staging_reviewed]}
  - {case: "staging, high tier: reviewed and evaluated", from: staging_high, expect: allowed}
  - {case: "staging, high tier: not evaluated", from: staging_high, evidence: [], expect: denied,
     failed: [staging_high_evaluated]}
  - {case: "staging, high tier: not reviewed", from: staging_high, approvals: [], expect: denied, failed: [staging_reviewed]}
  - {case: "staging, high tier: the evaluation was retracted", from: staging_high,
     evidence: [{kind: quality, suite: accuracy, age: 5d, by: eva, retracted: true}], expect: denied,
     failed: [staging_high_evaluated]}
  - {case: "staging, high tier: inconclusive is not passed", from: staging_high,
     evidence: [{kind: quality, suite: accuracy, verdict: inconclusive, age: 5d, by: eva}], expect: denied,
     failed: [staging_high_evaluated]}
  - {case: "an environment that no rule permits", from: staging, environment: shadow, tier: low, expect: denied,
     failed: [no_permit]}
  - {case: "an environment that is not known asks for all environments' gates and permits nothing", from: production_medium,
     unknown: [environment], expect: denied, failed: [no_permit, staging_reviewed]}

  # ---- the inputs of a version, in every tier ------------------------------------------------
  - {case: "staging, low tier: a data set is in quarantine", from: staging, tier: low, data: quarantined, expect: denied,
     failed: [inputs_in_order]}
  - {case: "production, low tier: consent to a data set was withdrawn", from: production, tier: low,
     approvals: [{by: bo, age: 1h}], data: consent_withdrawn, expect: denied, failed: [inputs_in_order]}
  - {case: "production, medium tier: a data set is in quarantine", from: production_medium, data: quarantined,
     expect: denied, failed: [inputs_in_order]}
  - {case: "production, medium tier: the base has an advisory", from: production_medium, base: advisory, expect: allowed}
  - {case: "production, high tier: the base is revoked", from: production_high, base: revoked, expect: denied,
     failed: [inputs_in_order]}
  - {case: "a deployment starts", from: deploy, base: fine, data: fine, expect: allowed}
  - {case: "a deployment starts, and consent to its data was withdrawn", from: deploy, data: consent_withdrawn,
     expect: denied, failed: [inputs_in_order]}
  - {case: "a deployment goes live, and its data are in quarantine", from: deploy, event: deployment.activated,
     data: quarantined, expect: denied, failed: [inputs_in_order]}
  - {case: "a roll-back asks nothing of the inputs", from: deploy, event: deployment.rolled_back, data: quarantined,
     expect: allowed}
  - {case: "what is live on quarantined data is taken away", from: deploy, event: deployment.retired, data: quarantined,
     expect: allowed}

  # ---- promotion to production, low tier -----------------------------------------------------
  - {case: "production, low tier: an approver who is not the author", from: production, tier: low,
     approvals: [{by: bo, age: 1h}], expect: allowed}
  - {case: "production, low tier: the owner may do it, too", from: production, tier: low, actor: olga,
     approvals: [{by: bo, age: 1h}], expect: allowed}
  - {case: "production, low tier: nobody approved", from: production, tier: low, expect: denied,
     failed: [production_low_approved]}
  - {case: "production, low tier: self-approval", from: production, tier: low, author: [bo], approvals: [{by: bo, age: 1h}],
     expect: denied, failed: [production_low_approved]}
  - {case: "production, low tier: the approver has no role any more", from: production, tier: low,
     approvals: [{by: nobody, age: 1h}], expect: denied, failed: [production_low_approved]}
  - {case: "production, low tier: the approver is suspended", from: production, tier: low, approvals: [{by: gone, age: 1h}],
     expect: denied, failed: [production_low_approved]}
  - {case: "production, low tier: the approver is a robot", from: production, tier: low, approvals: [{by: autobot, age: 1h}],
     expect: denied, failed: [production_low_approved]}
  - {case: "production, low tier: the approver is a service", from: production, tier: low,
     approvals: [{by: pipeline, age: 1h}], expect: denied, failed: [production_low_approved]}
  - {case: "production, low tier: the approval is stale", from: production, tier: low,
     approvals: [{by: bo, age: 1h, stale: true}], expect: denied, failed: [production_low_approved]}
  - {case: "production, low tier: a review is no approval", from: production, tier: low,
     approvals: [{by: bo, meaning: review, age: 1h}], expect: denied, failed: [production_low_approved]}
  - {case: "production, low tier: an author may not move it", from: production, tier: low, actor: ada,
     approvals: [{by: bo, age: 1h}], expect: denied, failed: [production_by_owner_or_deployer]}

  # ---- promotion to production, medium tier --------------------------------------------------
  - {case: "production, medium tier: two persons, evaluated", from: production_medium, expect: allowed}
  - {case: "production, medium tier: evaluated on the training data", from: production_medium,
     evidence: [{kind: quality, suite: accuracy, age: 5d, by: eva, tested_on: training_data}], expect: denied,
     failed: [production_medium_evaluated]}
  - {case: "production, medium tier: evaluated on the training data and on other data", from: production_medium,
     more_evidence: [{kind: quality, suite: fit, age: 1d, by: eva, tested_on: training_data}], expect: allowed}
  - {case: "production, medium tier: two persons of one unit are fine", from: production_medium,
     approvals: [{by: bo, age: 1h}, {by: bea, age: 1h}], expect: allowed}
  - {case: "production, medium tier: one person", from: production_medium, approvals: [{by: bo, age: 1h}], expect: denied,
     failed: [production_medium_approved]}
  - {case: "production, medium tier: one person with two keys", from: production_medium,
     approvals: [{by: bo, age: 1h}, {by: bo, age: 2h}], expect: denied, failed: [production_medium_approved]}
  - {case: "production, medium tier: one of the two is the author", from: production_medium, author: [ada, cem],
     expect: denied, failed: [production_medium_approved]}
  - {case: "production, medium tier: a person and a robot", from: production_medium,
     approvals: [{by: bo, age: 1h}, {by: autobot, age: 1h}], expect: denied, failed: [production_medium_approved]}
  - {case: "production, medium tier: the evaluation is exactly 90 days old", from: production_medium,
     evidence: [{kind: quality, suite: accuracy, age: 90d, by: eva}], expect: allowed}
  - {case: "production, medium tier: a millisecond older than 90 days", from: production_medium,
     evidence: [{kind: quality, suite: accuracy, age: 90d1ms, by: eva}], expect: denied,
     failed: [production_medium_evaluated]}
  - {case: "production, medium tier: an old pass and a newer failure", from: production_medium,
     more_evidence: [{kind: quality, suite: accuracy, verdict: failed, age: 4d, by: eva}], expect: denied,
     failed: [production_medium_evaluated]}
  - {case: "production, medium tier: an old failure and a newer pass", from: production_medium,
     more_evidence: [{kind: quality, suite: accuracy, verdict: failed, age: 6d, by: eva}], expect: allowed}
  - {case: "production, medium tier: pass and failure at the same time", from: production_medium,
     more_evidence: [{kind: quality, suite: accuracy, verdict: failed, age: 5d, by: eva}], expect: denied,
     failed: [production_medium_evaluated]}
  - {case: "production, medium tier: at the same time the later record counts", from: production_medium,
     evidence: [{kind: quality, suite: accuracy, age: 5d, by: eva, index: 8},
                {kind: quality, suite: accuracy, verdict: failed, age: 5d, by: eva, index: 7}], expect: allowed}
  - {case: "production, medium tier: the newer failure was retracted", from: production_medium,
     more_evidence: [{kind: quality, suite: accuracy, verdict: failed, age: 4d, by: eva, retracted: true}], expect: allowed}
  - {case: "production, medium tier: another suite fails", from: production_medium,
     more_evidence: [{kind: quality, suite: latency, verdict: failed, age: 50d, by: eva}], expect: denied,
     failed: [production_medium_evaluated]}
  - {case: "production, medium tier: a failed robustness suite is not asked for", from: production_medium,
     more_evidence: [{kind: robustness, suite: noise, verdict: failed, age: 1d, by: eva}], expect: allowed}
  - {case: "production, medium tier: nothing at all", from: production_medium, approvals: [], evidence: [], expect: denied,
     failed: [production_medium_approved, production_medium_evaluated]}

  # ---- promotion to production, high tier ----------------------------------------------------
  - {case: "production, high tier: everything is there", from: production_high, expect: allowed}
  - {case: "production, high tier: two people of one unit", from: high_but_approvers,
     more_approvals: [{by: bo, age: 1h}, {by: bea, age: 1h}], expect: denied, failed: [production_high_approved]}
  - {case: "production, high tier: the unit of one is not known", from: high_but_approvers,
     more_approvals: [{by: bo, age: 1h}, {by: homeless, age: 1h}], expect: denied, failed: [production_high_approved]}
  - {case: "production, high tier: one approver is missing", from: high_but_approvers, more_approvals: [{by: bo, age: 1h}],
     expect: denied, failed: [production_high_approved]}
  - {case: "production, high tier: an approver requested it", from: production_high, requester: [cem], expect: denied,
     failed: [production_high_approved]}
  - {case: "production, high tier: an approver is an author", from: production_high, author: [ada, bo], expect: denied,
     failed: [production_high_approved]}
  - {case: "production, high tier: a robot of another unit", from: high_but_approvers,
     more_approvals: [{by: bo, age: 1h}, {by: autobot, age: 1h}], expect: denied, failed: [production_high_approved]}
  - {case: "production, high tier: the validator developed it", from: production_high, author: [ada, vera], expect: denied,
     failed: [production_high_validated]}
  - {case: "production, high tier: no validator", from: production_high, approvals: [{by: bo, age: 1h}, {by: cem, age: 1h}],
     expect: denied, failed: [production_high_validated]}
  - {case: "production, high tier: the validator is also one of the two approvers", from: production_high,
     approvals: [{by: bo, age: 1h}, {by: cora, age: 1h}, {by: cora, meaning: review, age: 1h}], expect: denied,
     failed: [production_high_approved, production_high_validated]}
  - {case: "production, high tier: people who fill both parts are used where they are needed", from: production_high,
     approvals: [{by: bo, age: 1h}, {by: cora, age: 1h}, {by: cem, age: 1h}], expect: allowed}
  - {case: "production, high tier: no fairness evaluation", from: high_but_fairness, expect: denied,
     failed: [production_high_evaluated]}
  - {case: "production, high tier: the fairness evaluation failed", from: high_but_fairness,
     more_evidence: [{kind: fairness, suite: groups, verdict: failed, age: 5d, by: eva}], expect: denied,
     failed: [production_high_evaluated]}
  - {case: "production, high tier: fairness exactly 30 days old", from: high_but_fairness,
     more_evidence: [{kind: fairness, suite: groups, age: 30d, by: eva}], expect: allowed}
  - {case: "production, high tier: fairness a millisecond older", from: high_but_fairness,
     more_evidence: [{kind: fairness, suite: groups, age: 30d1ms, by: eva}], expect: denied,
     failed: [production_high_evaluated]}
  - {case: "production, high tier: fairness retracted", from: high_but_fairness,
     more_evidence: [{kind: fairness, suite: groups, age: 5d, by: eva, retracted: true}], expect: denied,
     failed: [production_high_evaluated]}
  - {case: "production, high tier: the author's own fairness result", from: high_but_fairness, author: [all],
     more_evidence: [{kind: fairness, suite: groups, age: 5d, by: all}], expect: denied, failed: [production_high_evaluated]}
  - {case: "production, high tier: the author's own pass hides no failure", from: production_high, author: [all],
     more_evidence: [{kind: fairness, suite: groups, verdict: failed, age: 4d, by: eva},
                     {kind: fairness, suite: groups, age: 3d, by: all}], expect: denied, failed: [production_high_evaluated]}
  - {case: "production, high tier: a fairness result by somebody without the role", from: high_but_fairness,
     more_evidence: [{kind: fairness, suite: groups, age: 5d, by: bo}], expect: denied, failed: [production_high_evaluated]}
  - {case: "production, high tier: a fairness result by nobody known", from: high_but_fairness,
     more_evidence: [{kind: fairness, suite: groups, age: 5d}], expect: denied, failed: [production_high_evaluated]}
  - {case: "production, high tier: quality in place of safety", from: production_high,
     evidence: [{kind: fairness, suite: groups, age: 5d, by: eva}, {kind: quality, suite: refusal, age: 5d, by: eva},
                {kind: security, suite: injection, age: 5d, by: eva}, {kind: risk_assessment, age: 5d, by: vera}],
     expect: denied, failed: [production_high_evaluated]}
  - {case: "production, high tier: no security evaluation, no risk assessment", from: production_high,
     evidence: [{kind: fairness, suite: groups, age: 5d, by: eva}, {kind: safety, suite: refusal, age: 5d, by: eva}],
     expect: denied, failed: [production_high_evaluated, production_high_risk_assessed]}
  - {case: "production, high tier: requested exactly 24 hours ago", from: production_high, requested: 24h, expect: allowed}
  - {case: "production, high tier: a millisecond less than 24 hours ago", from: production_high,
     requested: 23h59m59s999ms, expect: denied, failed: [production_high_delay]}
  - {case: "production, high tier: nothing at all", from: production_high, approvals: [], evidence: [], requested: 0s,
     expect: denied, failed: [production_high_approved, production_high_validated, production_high_evaluated,
                              production_high_risk_assessed, production_high_delay]}
  - {case: "production: a tier that is not known asks for all tiers' gates", from: production_medium, unknown: [tier],
     expect: denied, failed: [production_low_approved, production_medium_approved, production_high_approved,
                              production_high_validated, production_high_evaluated, production_high_risk_assessed]}

  # ---- how long an approval lasts ------------------------------------------------------------
  - {case: "production, high tier: approved for a year", from: production_high, expect: allowed, valid_for: 365d}
  - {case: "staging, high tier: approved for a year", from: staging_high, expect: allowed, valid_for: 365d}
  - {case: "production, medium tier: the approval does not expire", from: production_medium, expect: allowed,
     valid_for: unlimited}

  # ---- merges --------------------------------------------------------------------------------
  - {case: "production: a merge names its sources", from: production_medium, kind: merge, expect: allowed}
  - {case: "production: a merge names no source", from: production_medium, kind: merge, states: [untraced],
     expect: denied, failed: [production_merge_traced]}
  - {case: "production: a quantised copy names no source", from: production_medium, kind: quantised, states: [untraced],
     expect: allowed}
  - {case: "staging: a merge names no source", from: staging, tier: low, kind: merge, states: [untraced], expect: allowed}

  # ---- environments are matched by kind, too -------------------------------------------------
  - {case: "production-eu has the permit of production", from: production_medium, environment: production-eu,
     environment_kind: production, expect: allowed}
  - {case: "production-eu has the gates of production", from: production_medium, environment: production-eu,
     environment_kind: production, approvals: [{by: bo, age: 1h}], expect: denied, failed: [production_medium_approved]}
  - {case: "no rule permits an environment of the kind test", from: production_medium, environment: lab,
     environment_kind: test, expect: denied, failed: [no_permit]}

  # ---- rollback, quarantine, revocation ------------------------------------------------------
  - {case: "rollback, low tier: the deployer", event: deployment.rolled_back, subject: endpoint/scoring, tier: low,
     environment: production, actor: dev, expect: allowed}
  - {case: "rollback, medium tier: the deployer", event: deployment.rolled_back, subject: endpoint/scoring, tier: medium,
     environment: production, actor: dev, expect: allowed}
  - {case: "rollback, high tier: the deployer", event: deployment.rolled_back, subject: endpoint/scoring, tier: high,
     environment: production, actor: pipeline, expect: allowed}
  - {case: "rollback: an owner is no deployer", event: deployment.rolled_back, subject: endpoint/scoring, tier: high,
     environment: production, actor: olga, expect: denied, failed: [deployments]}
  - {case: "quarantine, low tier: any reviewer", event: version.quarantined, subject: model/credit-scorer/version/7,
     tier: low, actor: rita, expect: allowed}
  - {case: "quarantine, high tier: any reviewer", event: version.quarantined, subject: model/credit-scorer/version/7,
     tier: high, actor: rolf, expect: allowed}
  - {case: "quarantine: an approver is no reviewer", event: version.quarantined, subject: model/credit-scorer/version/7,
     tier: high, actor: bo, expect: denied, failed: [quarantined_by_a_reviewer]}
  - {case: "revoke: two reviewers", from: revoke, expect: allowed}
  - {case: "revoke, low tier: two reviewers, too", from: revoke, tier: low, approvals: [{by: rita, meaning: author}],
     expect: denied, failed: [released_or_revoked_by_two]}
  - {case: "revoke: one reviewer signs twice", from: revoke,
     approvals: [{by: rita, meaning: author}, {by: rita, meaning: approve}], expect: denied,
     failed: [released_or_revoked_by_two]}
  - {case: "revoke: an approver is no reviewer", from: revoke, actor: bo, expect: denied,
     failed: [released_or_revoked_by_reviewers]}

  # ---- publishing a policy --------------------------------------------------------------------
  - {case: "policy change: two admins", from: policy_change, expect: allowed}
  - {case: "policy change: one admin", from: policy_change, approvals: [{by: adam, meaning: author}], expect: denied,
     failed: [two_admins]}
  - {case: "policy change: one admin and somebody else", from: policy_change,
     approvals: [{by: adam, meaning: author}, {by: bo}], expect: denied, failed: [two_admins]}
  - {case: "policy change: an admin and a robot", from: policy_change,
     approvals: [{by: adam, meaning: author}, {by: autobot}], expect: denied, failed: [two_admins]}
  - {case: "policy change: sent by a machine", from: policy_change, actor: pipeline,
     approvals: [{by: adam}, {by: adele}], expect: denied, failed: [machines_administer]}
  - {case: "policy change: a kind of actor that is not known", from: policy_change, unknown: [actor_kind], expect: denied,
     failed: [machines_administer]}
  - {case: "policy change: an approver publishes", from: policy_change, actor: bo, expect: denied,
     failed: [admins_administer]}
  - {case: "a principal is registered by two admins", from: policy_change, event: principal.registered,
     subject: principal/new, expect: allowed}
  - {case: "a principal is registered by one admin", from: policy_change, event: principal.registered,
     subject: principal/new, approvals: [{by: adele, meaning: author}], expect: denied, failed: [two_admins]}
  - {case: "a role is granted by two admins", from: policy_change, event: role.granted, subject: principal/bo,
     approvals: [{by: alan, meaning: author}, {by: adele}], expect: allowed}
  - {case: "a principal is suspended by one admin", event: principal.suspended, subject: principal/bo, actor: adam,
     expect: allowed}
  - {case: "a key is rotated by its owner", event: key.rotated, subject: principal/bo, actor: bo, expect: allowed}
  - {case: "the genesis cannot come again", event: ledger.genesis, subject: ledger/acme, actor: adam, expect: denied,
     failed: [no_permit]}

  # ---- the other permits ---------------------------------------------------------------------
  - {case: "break-glass is opened by a responder", event: breakglass.opened, subject: incident/seven, actor: resi,
     expect: allowed}
  - {case: "break-glass is not opened by a deployer", event: breakglass.opened, subject: incident/seven, actor: dev,
     expect: denied, failed: [breakglass_opened_by_responder]}
  - {case: "break-glass is reviewed", event: breakglass.reviewed, subject: incident/seven, actor: audi, expect: allowed}
  - {case: "the log is exported", event: audit.exported, subject: ledger/acme, actor: audi, expect: allowed}
  - {case: "a base is registered", event: base_model.registered, subject: base/llama, actor: stu, expect: allowed}
  - {case: "a data set is quarantined by its steward", event: dataset.quarantined, subject: dataset/loans, actor: stu,
     expect: allowed}
  - {case: "a data set is released by one steward", event: dataset.released, subject: dataset/loans, actor: stu,
     approvals: [{by: stu, meaning: author}], expect: denied, failed: [dataset_released_by_two]}
  - {case: "a data set is released by two", event: dataset.released, subject: dataset/loans, actor: stu,
     approvals: [{by: stu, meaning: author}, {by: sue}], expect: allowed}
  - {case: "an endpoint is registered", event: endpoint.registered, subject: endpoint/scoring, actor: opal, expect: allowed}
  - {case: "a model is created", event: model.created, subject: model/credit-scorer, tier: high, actor: olga,
     expect: allowed}
  - {case: "a tier is lowered by who it holds up", event: model.updated, subject: model/credit-scorer, tier: high,
     actor: all, requester: [all], approvals: [{by: all, age: 0s}], expect: denied, failed: [tier_changed_by_two]}
  - {case: "a tier is lowered with a reviewer", event: model.updated, subject: model/credit-scorer, tier: medium,
     actor: olga, requester: [olga], approvals: [{by: rita, age: 0s}], expect: allowed}
  - {case: "a model card is attached", event: attestation.attached, subject: model/credit-scorer/version/7, tier: high,
     actor: ada, expect: allowed}
  - {case: "an evaluation is recorded", event: evaluation.recorded, subject: model/credit-scorer/version/7, tier: high,
     actor: eva, expect: allowed}
  - {case: "an author records no evaluation", event: evaluation.recorded, subject: model/credit-scorer/version/7,
     tier: high, actor: ada, expect: denied, failed: [evaluations]}
  - {case: "a risk is assessed", event: risk.assessed, subject: model/credit-scorer/version/7, tier: high, actor: vera,
     expect: allowed}
  - {case: "an approval is requested", event: approval.requested, subject: request/nine, tier: high, actor: ada,
     expect: allowed}
  - {case: "an approval is granted", event: approval.granted, subject: request/nine, tier: high, actor: bo, expect: allowed}
  - {case: "an approval is not granted by a robot", event: approval.granted, subject: request/nine, tier: high,
     actor: autobot, expect: denied, failed: [machines_administer]}
  - {case: "a request is taken back", event: approval.withdrawn, subject: request/nine, tier: high, actor: ada,
     expect: allowed}
  - {case: "an alias is set", event: alias.set, subject: model/credit-scorer, tier: high, environment: production,
     actor: dev, expect: allowed}
  - {case: "what an endpoint runs is observed", event: deployment.observed, subject: endpoint/scoring, tier: high,
     environment: production, actor: opal, expect: allowed}
  - {case: "an incident is opened", event: incident.opened, subject: incident/seven, actor: rita, expect: allowed}
  - {case: "an incident is closed", event: incident.closed, subject: incident/seven, actor: resi, expect: allowed}
  - {case: "a version is retired", event: version.retired, subject: model/credit-scorer/version/7, tier: high, actor: olga,
     expect: allowed}
  - {case: "a note is added", event: annotation.added, subject: model/credit-scorer, actor: audi, expect: allowed}
  - {case: "an erasure is requested", event: erasure.requested, subject: dataset/loans, actor: stu, expect: allowed}
  - {case: "an erasure is executed by one", event: erasure.executed, subject: dataset/loans, actor: stu, expect: denied,
     failed: [erasure_executed_by_two]}
  - {case: "an erasure is executed by two", event: erasure.executed, subject: dataset/loans, actor: stu,
     approvals: [{by: stu, meaning: execute}, {by: audi}], expect: allowed}
  - {case: "a hold is placed", event: hold.placed, subject: hold/case-7, actor: audi, expect: allowed}
  - {case: "a hold is released by one", event: hold.released, subject: hold/case-7, actor: audi,
     approvals: [{by: audi, meaning: author}], expect: denied, failed: [hold_released_by_two]}
  - {case: "a person grants a delegation", event: delegation.granted, subject: principal/pipeline, actor: nobody,
     expect: allowed}
  - {case: "a service grants a delegation", event: delegation.granted, subject: principal/pipeline, actor: pipeline,
     expect: denied, failed: [machines_administer]}
  - {case: "an alias despite an advisory", event: alias.set, subject: model/scorer, environment: production, tier: low,
     kind: adapter, actor: dev, base: advisory, expect: allowed}
  - {case: "an alias is set on a deprecated base", event: alias.set, subject: model/scorer, environment: production,
     tier: low, kind: adapter, actor: dev, base: deprecated, expect: denied, failed: [aliased_base_in_order]}
  - {case: "a deployment on a deprecated base", event: deployment.started, subject: endpoint/eu, tier: low,
     environment: production, kind: adapter, actor: dev, base: deprecated, expect: denied, failed: [inputs_in_order]}
