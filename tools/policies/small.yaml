# A policy for three to five people who share all the work. Each of them has every role except auditor, which is for
# an outsider. One person other than the author approves a version, so a team of three can work while one is absent.
#
#   tally policy check --persons=persons.yaml --one-away small.yaml
#
# To adapt it, copy it and give the copy another name. Recorded denials refer to a rule by its id, so never reuse an id.
#
# This is the variant from feature level 8 on. The folders level3, level4 and level7 have those for lower levels.
name: small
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
  - id: 2110
    permit: admins_administer
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered, principal.registered,
             principal.updated, principal.suspended, principal.reinstated, key.enrolled, key.revoked, role.granted,
             role.revoked, environment.registered, endpoint.registered, retention.set]
    clauses:
      - actor_role: [admin]
  - id: 2111
    require: two_admins
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered, principal.registered,
             principal.reinstated, key.enrolled, role.granted, environment.registered]
    clauses:
      - approvals: {role: [admin], count: 2, meaning: [author, approve]}
  - id: 2112
    permit: keys_rotated_by_their_owner
    events: [key.rotated]
  - id: 2113
    forbid: machines_decide
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered, principal.registered,
             principal.updated, principal.reinstated, key.enrolled, role.granted, role.revoked, approval.granted,
             breakglass.opened, breakglass.reviewed, delegation.granted]
    actors: [service, robot]
  - id: 2114
    permit: delegations_granted           # the ledger checks that the actor is responsible for the service
    events: [delegation.granted]

  # ---- training, evaluation and approval ------------------------------------------------------
  - id: 2200
    permit: work_of_authors
    events: [base_model.registered, base_model.status, dataset.registered, dataset.quarantined, dataset.released,
             dataset.consent_withdrawn, code.registered, model.created, model.updated, model.archived, change.requested,
             run.started, run.completed, run.failed, version.registered, version.deprecated, version.retired,
             approval.requested, approval.withdrawn, erasure.requested, erasure.executed]
    clauses:
      - actor_role: [author]
  - id: 2201
    permit: tests
    events: [evaluation.recorded, evaluation.retracted, risk.assessed, attestation.attached, attestation.retracted]
    clauses:
      - actor_role: [evaluator, author]
  - id: 2202
    permit: judged_by_approvers
    events: [approval.granted, approval.rejected, approval.withdrawn, version.quarantined, version.released,
             version.revoked]
    clauses:
      - actor_role: [approver]
  - id: 2203
    require: undone_by_two                # one person can stop a version, but not release or revoke it
    events: [dataset.released, version.released, version.revoked, erasure.executed, hold.released]
    clauses:
      - approvals: {role: [approver, auditor], count: 2, meaning: [author, review, approve, execute]}
  - id: 2204
    require: tier_changed_by_another      # otherwise authors could lower the requirements for their own versions
    events: [model.updated]
    tiers: [medium, high]                 # matches the higher of the old and the new tier
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [requester], meaning: [review, approve]}
  # The ledger does not know who started a job, so that person could otherwise approve the job's version.
  - id: 2205
    require: services_name_authors
    events: [run.started, version.registered]
    actors: [service, robot]
    clauses:
      - field: {name: authors, at_least: 1}

  # ---- promotion to staging and production ----------------------------------------------------
  - id: 2300
    permit: stages
    events: [stage.transitioned]
    environments: [staging, production]
    clauses:
      - actor_role: [deployer]
  # No version is approved on a deprecated base, or deployed on one, but a rollback stays possible. The ledger's own
  # rules cover inputs that are revoked, in quarantine or withdrawn, with any grace period.
  - id: 2301
    require: inputs_in_order
    events: [stage.transitioned, deployment.started, deployment.activated]
    clauses:
      - base_ok: if_any
      - data_ok: if_any
  - id: 2302
    require: aliased_base_in_order        # an alias can still return to an artifact that has served
    events: [alias.set]
    environments: [production, staging]
    clauses:
      - base_ok: if_any
  - id: 2310
    require: approved_by_another          # the approver must not be an author of the version
    events: [stage.transitioned]
    environments: [production]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author]}
  - id: 2311
    require: evaluated
    events: [stage.transitioned]
    environments: [production]
    tiers: [medium, high]
    clauses:
      - evidence: {kind: quality, max_age: 90d, test_data: not_training}
  - id: 2312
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
  - id: 2313
    require: production_merge_traced      # otherwise a finding about a merged adapter would not reach the merge
    events: [stage.transitioned]
    environments: [production]
    kinds: [merge]
    clauses:
      - not_state: [untraced]

  # ---- operation: one deployer is enough, so that a person on call can act alone --------------
  - id: 2400
    permit: operation
    events: [alias.set, alias.removed, deployment.started, deployment.activated, deployment.failed,
             deployment.rolled_back, deployment.retired, deployment.observed, monitoring.reported, oplog.anchored,
             breakglass.opened, breakglass.closed]
    clauses:
      - actor_role: [deployer]
  - id: 2401
    permit: emergencies_reviewed          # the ledger checks that no reviewer took part in opening it
    events: [breakglass.reviewed]
    clauses:
      - actor_role: [approver, auditor]

  # ---- records --------------------------------------------------------------------------------
  - id: 2500
    permit: records
    events: [incident.opened, incident.updated, incident.closed, correction.recorded, annotation.added, audit.exported,
             hold.placed, hold.released]
    clauses:
      - actor_role: [admin, approver, auditor, author, deployer, evaluator]
