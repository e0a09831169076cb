# A policy for a team whose services ship many low-risk versions. Two people approve a recipe once, and the recipe's
# service then gets every low-tier version that matches it approved for production, without votes. In all other respects
# the policy is like small.yaml.
#
#   tally policy check --persons=persons.yaml pipeline.yaml
#
# To adapt it, copy it and give the copy another name. Recorded denials refer to a rule by its id, so never reuse an id.
#
# This is the variant from feature level 5 on. level4/pipeline.yaml is the one for level 4; lower levels have none.
name: pipeline
roles:
  - admin        # manages people, keys, roles and the policy
  - approver     # reviews the work of others
  - auditor      # reads the log and reviews emergencies
  - author       # trains and registers versions
  - deployer     # deploys versions and monitors endpoints
  - evaluator    # runs evaluations
environments: [production, staging]

rules:
  # ---- administration: two admins must sign to grant access -----------------------------------
  - id: 3110
    permit: admins_administer
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered, principal.registered,
             principal.updated, principal.suspended, principal.reinstated, key.enrolled, key.revoked, role.granted,
             role.revoked, environment.registered, endpoint.registered, retention.set]
    clauses:
      - actor_role: [admin]
  - id: 3111
    require: two_admins
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered, principal.registered,
             principal.reinstated, key.enrolled, role.granted, environment.registered]
    clauses:
      - approvals: {role: [admin], count: 2, meaning: [author, approve]}
  - id: 3112
    permit: keys_rotated_by_their_owner
    events: [key.rotated]
  - id: 3113
    forbid: machines_decide
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered, principal.registered,
             principal.updated, principal.reinstated, key.enrolled, role.granted, role.revoked, approval.granted,
             breakglass.opened, breakglass.reviewed, delegation.granted]
    actors: [service, robot]
  - id: 3114
    permit: delegations_granted           # the ledger checks that the actor is responsible for the service
    events: [delegation.granted]

  # ---- training, evaluation and approval ------------------------------------------------------
  - id: 3200
    permit: work_of_authors
    events: [base_model.registered, base_model.status, dataset.registered, dataset.quarantined, dataset.released,
             dataset.consent_withdrawn, code.registered, model.created, model.updated, model.archived, change.requested,
             run.started, run.completed, run.failed, version.registered, version.deprecated, version.retired,
             approval.requested, approval.withdrawn, erasure.requested, erasure.executed]
    clauses:
      - actor_role: [author]
  - id: 3201
    permit: tests
    events: [evaluation.recorded, evaluation.retracted, risk.assessed, attestation.attached, attestation.retracted]
    clauses:
      - actor_role: [evaluator, author]
  - id: 3202
    permit: judged_by_approvers
    events: [approval.granted, approval.rejected, approval.withdrawn, version.quarantined, version.released,
             version.revoked]
    clauses:
      - actor_role: [approver]
  - id: 3203
    require: undone_by_two                # one person can stop a version, but not release or revoke it
    events: [dataset.released, version.released, version.revoked, erasure.executed, hold.released]
    clauses:
      - approvals: {role: [approver, auditor], count: 2, meaning: [author, review, approve, execute]}
  - id: 3204
    require: tier_changed_by_another      # otherwise authors could lower the requirements for their own versions
    events: [model.updated]
    tiers: [medium, high]                 # matches the higher of the old and the new tier
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [requester], meaning: [review, approve]}

  # ---- promotion to staging and production ----------------------------------------------------
  - id: 3300
    permit: stages
    events: [stage.transitioned]
    environments: [staging, production]
    clauses:
      - actor_role: [deployer]
  # No version is approved on a deprecated base, or deployed on one, but a rollback stays possible. The ledger's own
  # rules cover inputs that are revoked, in quarantine or withdrawn, with any grace period.
  - id: 3301
    require: inputs_in_order
    events: [stage.transitioned, deployment.started, deployment.activated]
    clauses:
      - base_ok: if_any
      - data_ok: if_any
  - id: 3302
    require: aliased_base_in_order        # an alias can still return to an artifact that has served
    events: [alias.set]
    environments: [production, staging]
    clauses:
      - base_ok: if_any
  - id: 3310
    require: approved_by_another          # the approver must not be an author of the version
    events: [stage.transitioned]
    environments: [production]
    tiers: [medium, high]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author]}
  - id: 3311
    require: evaluated
    events: [stage.transitioned]
    environments: [production]
    tiers: [medium, high]
    clauses:
      - evidence: {kind: quality, max_age: 90d, test_data: not_training}
  - id: 3312
    require: high_tier_tested_by_another
    events: [stage.transitioned]
    environments: [production]
    tiers: [high]
    clauses:
      - evidence: {kind: fairness, max_age: 30d, by: [evaluator], exclude_author: true, test_data: not_training}
      - evidence: {kind: safety, max_age: 30d, by: [evaluator], exclude_author: true, test_data: not_training}
      - evidence: {kind: security, max_age: 30d, by: [evaluator], exclude_author: true, test_data: not_training}
      - evidence: {kind: risk_assessment}
      - delay: 24h
  - id: 3313
    require: production_merge_traced      # otherwise a finding about a merged adapter would not reach the merge
    events: [stage.transitioned]
    environments: [production]
    kinds: [merge]
    clauses:
      - not_state: [untraced]

  # ---- the low tier: a person promotes after a vote, and a service promotes by a recipe --------
  - id: 3350
    require: low_tier_approved_by_another
    events: [stage.transitioned]
    environments: [production]
    tiers: [low]
    actors: [human]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author]}
  - id: 3351
    require: low_tier_by_recipe           # the ledger checks that the version matches the recipe
    events: [stage.transitioned]
    environments: [production]
    tiers: [low]
    actors: [service, robot]
    clauses:
      - recipe: {role: [approver], count: 2, exclude: [author]}
  - id: 3352
    permit: recipes_proposed
    events: [recipe.proposed]
    clauses:
      - actor_role: [author]
  - id: 3353
    permit: recipes_approved
    events: [recipe.approved]
    actors: [human]
    clauses:
      - actor_role: [approver]
  - id: 3354
    permit: recipes_withdrawn             # one person is enough to stop a recipe
    events: [recipe.withdrawn]
    clauses:
      - actor_role: [approver, author]

  # ---- operation: one deployer is enough, so that a person on call can act alone --------------
  - id: 3400
    permit: operation
    events: [alias.set, alias.removed, deployment.started, deployment.activated, deployment.failed,
             deployment.rolled_back, deployment.retired, deployment.observed, monitoring.reported, oplog.anchored,
             breakglass.opened, breakglass.closed]
    clauses:
      - actor_role: [deployer]
  - id: 3401
    permit: emergencies_reviewed          # the ledger checks that no reviewer took part in opening it
    events: [breakglass.reviewed]
    clauses:
      - actor_role: [approver, auditor]

  # ---- records --------------------------------------------------------------------------------
  - id: 3500
    permit: records
    events: [incident.opened, incident.updated, incident.closed, correction.recorded, annotation.added, audit.exported,
             hold.placed, hold.released]
    clauses:
      - actor_role: [admin, approver, auditor, author, deployer, evaluator]
