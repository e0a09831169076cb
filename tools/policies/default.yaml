# The default policy, for seven or more people with separate roles. To adapt it, copy it, give the copy another name,
# and test the copy with your own cases:
#
#   tally policy check --persons=persons.yaml mine.yaml
#   tally policy test mine.yaml mine.cases.yaml
#   tally policy compile --out=mine.policy mine.yaml
#
# An event that no rule permits is denied, apart from those that the ledger decides without a policy, such as
# delegation.revoked. Recorded denials refer to a rule by its id, so never reuse an id.
#
# This is the variant from feature level 8 on. The folders level3, level4 and level7 have those for lower levels.
name: default
roles:
  - admin        # manages people, keys, roles and the policy
  - approver
  - auditor
  - author       # trains and registers versions
  - deployer
  - evaluator    # runs evaluations
  - operator     # runs and monitors endpoints
  - owner        # is responsible for a model
  - responder    # handles incidents
  - reviewer
  - steward      # is responsible for data sets and base models
  - validator    # checks a high-tier change independently
environments: [production, staging]

rules:
  # ---- administration: people, keys, roles and the policy ------------------------------------
  # A signature on the event itself counts as an approval, and the actor's signature has the meaning author.
  # The policy does not apply to events that the root keys sign.
  - id: 1110
    permit: admins_administer
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered, principal.registered,
             principal.updated, principal.suspended, principal.reinstated, key.enrolled, key.revoked, role.granted,
             role.revoked, environment.registered, retention.set]
    clauses:
      - actor_role: [admin]
  - id: 1111
    require: two_admins
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered, principal.registered,
             principal.reinstated, key.enrolled, role.granted, environment.registered]
    clauses:
      - approvals: {role: [admin], count: 2, meaning: [author, approve]}
  - id: 1112
    permit: keys_rotated_by_their_owner   # the ledger checks that the old key of the same principal signed
    events: [key.rotated]
  - id: 1113
    forbid: machines_administer
    events: [ledger.member_changed, ledger.upgraded, policy.published, organisation.registered,
             principal.registered, principal.updated, principal.reinstated, key.enrolled, role.granted, role.revoked,
             approval.granted, breakglass.opened, breakglass.reviewed, delegation.granted]
    actors: [service, robot]
  - id: 1114
    permit: delegations_granted           # the ledger checks that the actor is responsible for the service
    events: [delegation.granted]
  - id: 1120
    permit: breakglass_opened_by_responder
    events: [breakglass.opened, breakglass.closed]
    clauses:
      - actor_role: [responder]
  - id: 1121
    permit: breakglass_reviewed
    events: [breakglass.reviewed]
    clauses:
      - actor_role: [reviewer, auditor, admin]
  - id: 1130
    permit: log_exported
    events: [audit.exported]
    clauses:
      - actor_role: [auditor, operator]

  # ---- inputs --------------------------------------------------------------------------------
  - id: 1200
    permit: inputs_registered
    events: [base_model.registered, dataset.registered, code.registered]
    clauses:
      - actor_role: [author, steward]
  - id: 1201
    permit: inputs_stewarded
    events: [base_model.status, dataset.quarantined, dataset.released, dataset.consent_withdrawn]
    clauses:
      - actor_role: [steward]
  - id: 1202
    require: dataset_released_by_two
    events: [dataset.released]
    clauses:
      - approvals: {role: [steward, reviewer], count: 2, meaning: [author, review, approve]}
  - id: 1203
    permit: endpoints_registered
    events: [endpoint.registered]
    clauses:
      - actor_role: [operator, admin]

  # ---- models, runs and versions -------------------------------------------------------------
  - id: 1300
    permit: models_managed
    events: [model.created, model.updated, model.archived]
    clauses:
      - actor_role: [owner, author]
  - id: 1301
    permit: work_recorded_by_author
    events: [change.requested, run.started, run.completed, run.failed, version.registered]
    clauses:
      - actor_role: [author]
  - id: 1302
    require: high_tier_inputs_pinned
    events: [version.registered]
    tiers: [high]
    clauses:
      - base_ok: needed
      - data_ok: needed
  - id: 1303
    permit: attestations
    events: [attestation.attached, attestation.retracted]
    clauses:
      - actor_role: [author, evaluator, validator, auditor]
  - id: 1304
    require: tier_changed_by_two       # otherwise authors could lower the requirements for their own versions
    events: [model.updated]
    tiers: [medium, high]              # matches the higher of the old and the new tier
    clauses:
      - approvals: {role: [reviewer, approver], count: 1, exclude: [requester], meaning: [review, approve]}
  # The ledger does not know who started a job, so that person could otherwise approve the job's version.
  - id: 1305
    require: services_name_authors
    events: [run.started, version.registered]
    actors: [service, robot]
    clauses:
      - field: {name: authors, at_least: 1}

  # ---- evaluation and approval ---------------------------------------------------------------
  - id: 1400
    permit: evaluations
    events: [evaluation.recorded, evaluation.retracted]
    clauses:
      - actor_role: [evaluator, validator]
  - id: 1401
    permit: risk_assessed
    events: [risk.assessed]
    clauses:
      - actor_role: [validator, reviewer, owner]
  - id: 1500
    permit: approval_requested
    events: [approval.requested]
    clauses:
      - actor_role: [author, owner, deployer]
  - id: 1501
    permit: approval_given
    events: [approval.granted, approval.rejected, approval.withdrawn]
    clauses:
      - actor_role: [approver, reviewer, validator]

  - id: 1502
    permit: requests_taken_back             # only an approver or a promoter can close another's request
    events: [approval.withdrawn]
    clauses:
      - actor_role: [author, owner, deployer]

  # ---- all promotions and deployments ---------------------------------------------------------
  # No version is approved on a deprecated base, or deployed on one, but a rollback stays possible. The ledger's own
  # rules cover inputs that are revoked, in quarantine or withdrawn, with any grace period.
  - id: 1510
    require: inputs_in_order
    events: [stage.transitioned, deployment.started, deployment.activated]
    clauses:
      - base_ok: if_any
      - data_ok: if_any
  - id: 1511
    require: aliased_base_in_order          # an alias can still return to an artifact that has served
    events: [alias.set]
    environments: [production, staging]
    clauses:
      - base_ok: if_any
  - id: 1520
    require: high_tier_approval_expires     # to renew it, request, approve and promote the version again
    events: [stage.transitioned]
    tiers: [high]
    clauses:
      - valid_for: 365d

  # ---- promotion to staging ------------------------------------------------------------------
  - id: 1600
    permit: staging_by_owner
    events: [stage.transitioned]
    environments: [staging]
    clauses:
      - actor_role: [owner]
  - id: 1601
    require: staging_reviewed
    events: [stage.transitioned]
    environments: [staging]
    tiers: [medium, high]
    clauses:
      - approvals: {role: [reviewer], count: 1, exclude: [author], meaning: [review, approve]}
  - id: 1602
    require: staging_high_evaluated
    events: [stage.transitioned]
    environments: [staging]
    tiers: [high]
    clauses:
      - evidence: {kind: quality}

  # ---- promotion to production ---------------------------------------------------------------
  - id: 1610
    permit: production_by_owner_or_deployer
    events: [stage.transitioned]
    environments: [production]
    clauses:
      - actor_role: [owner, deployer]
  - id: 1611
    require: production_merge_traced        # otherwise a finding about a merged adapter would not reach the merge
    events: [stage.transitioned]
    environments: [production]
    kinds: [merge]
    clauses:
      - not_state: [untraced]
  - id: 1620
    require: production_low_approved
    events: [stage.transitioned]
    environments: [production]
    tiers: [low]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author]}
  - id: 1630
    require: production_medium_approved
    events: [stage.transitioned]
    environments: [production]
    tiers: [medium]
    clauses:
      - approvals: {role: [approver], count: 2, exclude: [author]}
  - id: 1631
    require: production_medium_evaluated
    events: [stage.transitioned]
    environments: [production]
    tiers: [medium]
    clauses:
      - evidence: {kind: quality, max_age: 90d, test_data: not_training}
  - id: 1640
    require: production_high_approved
    events: [stage.transitioned]
    environments: [production]
    tiers: [high]
    clauses:
      - approvals: {role: [approver], count: 2, distinct: org_unit, exclude: [author, requester]}
  - id: 1641
    require: production_high_validated      # the validator must not be an author or one of the two approvers
    events: [stage.transitioned]
    environments: [production]
    tiers: [high]
    clauses:
      - approvals: {role: [validator], count: 1, exclude: [author], meaning: [review, approve]}
  - id: 1642
    require: production_high_evaluated
    events: [stage.transitioned]
    environments: [production]
    tiers: [high]
    clauses:
      - evidence: {kind: fairness, max_age: 30d, by: [evaluator, validator], exclude_author: true, test_data: not_training}
      - evidence: {kind: safety, max_age: 30d, by: [evaluator, validator], exclude_author: true, test_data: not_training}
      - evidence: {kind: security, max_age: 30d, by: [evaluator, validator], exclude_author: true, test_data: not_training}
  - id: 1643
    require: production_high_risk_assessed
    events: [stage.transitioned]
    environments: [production]
    tiers: [high]
    clauses:
      - evidence: {kind: risk_assessment}
  - id: 1644
    require: production_high_delay
    events: [stage.transitioned]
    environments: [production]
    tiers: [high]
    clauses:
      - delay: 24h

  # ---- operation -----------------------------------------------------------------------------
  - id: 1700
    permit: aliases
    events: [alias.set, alias.removed]
    clauses:
      - actor_role: [owner, deployer]
  - id: 1701
    permit: deployments                     # includes a rollback to an approved artifact
    events: [deployment.started, deployment.activated, deployment.failed, deployment.rolled_back, deployment.retired]
    clauses:
      - actor_role: [deployer]
  - id: 1702
    permit: observed
    events: [deployment.observed, monitoring.reported, oplog.anchored]
    clauses:
      - actor_role: [operator, deployer]
  - id: 1710
    permit: incidents_opened
    events: [incident.opened]
    clauses:
      - actor_role: [operator, deployer, responder, owner, reviewer, validator, auditor]
  - id: 1711
    permit: incidents_handled
    events: [incident.updated, incident.closed]
    clauses:
      - actor_role: [responder, operator]
  - id: 1720
    permit: versions_put_away
    events: [version.deprecated, version.retired]
    clauses:
      - actor_role: [owner]
  - id: 1721
    permit: quarantined_by_a_reviewer
    events: [version.quarantined]
    clauses:
      - actor_role: [reviewer]
  - id: 1722
    permit: released_or_revoked_by_reviewers
    events: [version.released, version.revoked]
    clauses:
      - actor_role: [reviewer]
  - id: 1723
    require: released_or_revoked_by_two
    events: [version.released, version.revoked]
    clauses:
      - approvals: {role: [reviewer], count: 2, meaning: [author, review, approve]}

  # ---- records -------------------------------------------------------------------------------
  - id: 1800
    permit: records
    events: [correction.recorded, annotation.added]
    clauses:
      - actor_role: [author, evaluator, approver, reviewer, validator, owner, steward, operator, auditor, admin]
  - id: 1801
    permit: erasures
    events: [erasure.requested, erasure.executed]
    clauses:
      - actor_role: [steward]
  - id: 1802
    require: erasure_executed_by_two
    events: [erasure.executed]
    clauses:
      - approvals: {role: [steward, auditor], count: 2, meaning: [author, approve, execute]}
  - id: 1803
    permit: holds
    events: [hold.placed, hold.released]
    clauses:
      - actor_role: [auditor]
  - id: 1804
    require: hold_released_by_two
    events: [hold.released]
    clauses:
      - approvals: {role: [auditor, admin], count: 2, meaning: [author, approve]}
