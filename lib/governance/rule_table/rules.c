/* The table of built-in rules, with the text and the remedy of each (rules.h). Numbers and
 * names are stored in ledgers, so a row may be reworded, but never renumbered, renamed or
 * removed. */
#include "governance/rule_table/rules.h"

#include "base/count.h"
#include "formats/event/feature.h"

static const struct rule_info rules[] = {
    {RULE_KEY_REVOKED, "key_revoked", AUTHORITY,
     .text = "a key that signed the event is revoked",
     .remedy = "sign with a valid key; 'tally key enrol' adds a new one"},
    {RULE_TYPE_CLOSED, "type_closed", PRECONDITION,
     .text = "the event type cannot be appended at the ledger's feature level",
     .remedy = "run 'tally events' to see the reason and the type to use instead"},
    {RULE_ROLE_MISSING, "role_missing", AUTHORITY,
     .text = "the actor has no role that may append this event type for this subject",
     .remedy = "run 'tally events' to see the roles, and ask an admin for 'tally role grant'"},
    {RULE_ROLE_EXPIRED, "role_expired", AUTHORITY,
     .text = "the role that would allow the event has expired",
     .remedy = "ask an admin to renew the role with 'tally role grant'"},
    {RULE_REF_UNKNOWN, "ref_unknown", PRECONDITION,
     .text = "a reference names an event that is not recorded"},
    {RULE_REF_DENIED, "ref_denied", PRECONDITION,
     .text = "a reference names an event that was denied"},
    {RULE_HEAD_MISMATCH, "head_mismatch", PRECONDITION,
     .text = "expected_head is not the subject's head (the latest event that changed it), or a "
             "new data set was not compared with one that was registered meanwhile",
     .remedy = "the subject has changed; review the change, then repeat the command with "
               "another --out"},
    {RULE_SUBJECT_EXISTS, "subject_exists", PRECONDITION,
     .text = "the subject is already registered",
     .remedy = "choose another name; 'tally log --subject=SUBJECT' shows the existing subject"},
    {RULE_PRINCIPAL_ABSENT, "principal_absent", PRECONDITION,
     .text = "the principal that the event is about is not registered",
     .remedy = "register the principal with 'tally principal register'"},
    {RULE_OWNER_ABSENT, "owner_absent", PRECONDITION,
     .text = "the owner is not a registered principal",
     .remedy = "register the owner with 'tally principal register'"},
    {RULE_KEY_EXISTS, "key_exists", PRECONDITION,
     .text = "the key was enrolled before, for this or another principal",
     .remedy = "create a new key with 'tally keygen'"},
    {RULE_KEY_ABSENT, "key_absent", PRECONDITION,
     .text = "the key is not enrolled for this principal",
     .remedy = "run 'tally report access' to list the keys of each principal"},
    {RULE_KEY_GONE, "key_gone", PRECONDITION,
     .text = "the key is already revoked, and the event does not report an earlier compromise",
     .unless = {RULE_KEY_ABSENT}},
    {RULE_SINCE_RANGE, "since_range", PRECONDITION,
     .text = "compromised_since is before the key's enrolment, after its revocation, or in "
             "the future",
     .remedy = "if unsure, give the time of the enrolment, which 'tally report access' shows",
     .unless = {RULE_KEY_ABSENT}},
    {RULE_ROLE_UNKNOWN, "role_unknown", PRECONDITION,
     .text = "the role is not admin, author, evaluator, approver, deployer or auditor, and "
             "the policy in force does not define it"},
    {RULE_ROLE_ABSENT, "role_absent", PRECONDITION,
     .text = "the principal does not have this role with this scope",
     .remedy = "give the role and scope exactly as 'tally report access' lists them"},
    {RULE_ROLE_LIMIT, "role_limit", PRECONDITION,
     .text = "the principal already has 64 other roles; from feature level 7 on, expired roles "
             "do not count",
     .remedy = "revoke one with 'tally role revoke'"},
    {RULE_MODEL_ABSENT, "model_absent", PRECONDITION, .text = "the model does not exist",
     .remedy = "create the model with 'tally model create'"},
    {RULE_BASE_ABSENT, "base_absent", PRECONDITION, .text = "the base model is not registered",
     .remedy = "register the base model with 'tally base register'"},
    {RULE_BASE_REF, "base_ref", PRECONDITION,
     .text = "the REL_BASE reference is not the registration of the base model",
     .unless = {RULE_BASE_ABSENT}},
    {RULE_VERSION_ABSENT, "version_absent", PRECONDITION,
     .text = "the version is not registered",
     .unless = {RULE_ALIAS_OTHER, RULE_DEPLOYMENT_OTHER},
     .remedy = "register the version with 'tally register'"},
    {RULE_MANIFEST_MISMATCH, "manifest_mismatch", PRECONDITION,
     .text = "the subject or the named version was registered with another artifact",
     .unless = {RULE_VERSION_ABSENT, RULE_ALIAS_OTHER, RULE_DEPLOYMENT_OTHER},
     .remedy = "use the registered artifact; 'tally get --subject' shows its manifest root"},
    {RULE_VERSION_REF, "version_ref", PRECONDITION,
     .text = "the REL_EVALUATES or REL_APPROVES reference is not the version's registration",
     .unless = {RULE_VERSION_ABSENT}},
    {RULE_CONFIG_VERSION, "config_version", PRECONDITION,
     .text = "config_version is not the next version of the cluster configuration"},
    {RULE_CHANGE_PENDING, "change_pending", PRECONDITION,
     .text = "the previous membership change is not complete"},
    {RULE_MEMBER_INVALID, "member_invalid", PRECONDITION,
     .text = "the membership change is not valid",
     .unless = {RULE_CONFIG_VERSION, RULE_CHANGE_PENDING}},
    {RULE_POLICY_INVALID, "policy_invalid", PRECONDITION,
     .text = "the publication policy is not valid for the voters",
     .unless = {RULE_CONFIG_VERSION, RULE_CHANGE_PENDING, RULE_MEMBER_INVALID}},
    {RULE_SUBJECT_ABSENT, "subject_absent", PRECONDITION,
     .text = "the subject is not registered", .remedy = "register the subject first"},
    {RULE_SUBJECT_ENDED, "subject_ended", PRECONDITION,
     .text = "the subject has ended (it is archived, closed, completed, failed, retired or "
             "revoked, or is a released hold or a withdrawn recipe)",
     .remedy = "register a new subject; one that has ended cannot be reopened"},
    {RULE_PARENT_ABSENT, "parent_absent", PRECONDITION,
     .text = "the named organisation, site or environment is not registered",
     .remedy = "register it with 'tally organisation register' or 'tally environment "
               "register'"},
    {RULE_PARENT_ENDED, "parent_ended", PRECONDITION,
     .text = "the event adds to an archived model, or approves or deploys one of its versions",
     .remedy = "use another model; an archived model cannot be restored"},
    {RULE_REF_TYPE, "ref_type", PRECONDITION,
     .text = "a reference names an event of a type that its relation does not allow"},
    {RULE_REF_SUBJECT, "ref_subject", PRECONDITION,
     .text = "the REL_CORRECTS reference names an event about another subject"},
    {RULE_REF_RETRACTED, "ref_retracted", PRECONDITION,
     .text = "the event to retract is already retracted"},
    {RULE_RUN_OPEN, "run_open", PRECONDITION,
     .text = "the run that produced the version has not completed",
     .remedy = "record the end of the run with 'tally run complete'"},
    {RULE_SIZE_RANGE, "size_range", PRECONDITION,
     .text = "to_size is larger than the number of records in the ledger"},
    {RULE_POLICY_VERSION, "policy_version", PRECONDITION,
     .text = "the policy's version number is not that of the newest policy plus one"},
    {RULE_POLICY_PREVIOUS, "policy_previous", PRECONDITION,
     .text = "previous_digest is not the digest of the newest policy",
     .unless = {RULE_POLICY_VERSION}},
    {RULE_POLICY_MALFORMED, "policy_malformed", PRECONDITION,
     .text = "the policy cannot be decoded, or needs a higher feature level"},
    {RULE_POLICY_NAME, "policy_name", PRECONDITION,
     .text = "the subject is not policy/NAME, where NAME is the name of the policy",
     .unless = {RULE_POLICY_MALFORMED}},
    {RULE_POLICY_PENDING, "policy_pending", PRECONDITION,
     .text = "the newest policy is not in force yet",
     .remedy = "wait until it is in force, or upgrade to feature level 7, at which the next "
               "policy replaces it"},
    {RULE_POLICY_DELAY, "policy_delay", PRECONDITION,
     .text = "delay_ms is longer than 30 days"},
    {RULE_POLICY_ADMINS, "policy_admins", PRECONDITION,
     .text = "the first policy is not signed by two admins, or by the only admin",
     .unless = {RULE_POLICY_MALFORMED},
     .remedy = "add the signature of another admin with --with=NAME"},
    {RULE_POLICY_LOCK_OUT, "policy_lock_out", PRECONDITION,
     .text = "under the new policy, its signers or the policy administrators could not "
             "publish the next one",
     .remedy = "sign with as many people as the new policy requires; if you did, run 'tally "
               "policy check --persons=FILE' on the policy, and grant the roles that "
               "publishing needs without expiry",
     .unless = {RULE_POLICY_MALFORMED}},
    {RULE_FACTS_LIMIT, "facts_limit", PRECONDITION,
     .text = "the policy would have to consider more than 64 principals, which is the limit "
             "below feature level 3"},
    {RULE_RESPONSIBILITY, "responsibility", PRECONDITION,
     .text = "the actor is a service or robot, no active person signed with the meaning "
             "'responsibility', and no delegation covers the event",
     .unless = {RULE_FACTS_LIMIT},
     .remedy = "add the responsible person's signature with --with=NAME:responsibility, or "
               "ask that person for 'tally delegation grant'"},
    {RULE_QUORUM, "quorum", PRECONDITION,
     .text =
         "the event changes who can read, approve versions or publish policies, so its signers "
         "must together be able to publish a policy, and they are not",
     .remedy = "add the signatures of other policy administrators with --with=NAME"},
    {RULE_RESPONSIBLE_ABSENT, "responsible_absent", PRECONDITION,
     .text = "the principal named as responsible is not a registered person",
     .remedy = "register the person with 'tally principal register'"},
    {RULE_RESULT_LIMIT, "result_limit", PRECONDITION,
     .text = "the artifact already has 256 results that must be kept, or 64 suites by the "
             "actor; below feature level 7, the actor's limits are 64 results and, for a "
             "failure, 256 findings on these weights",
     .remedy = "use the same suite name for each run of a test, and suspend evaluators who "
               "have left"},
    {RULE_SUSPENDED, "suspended", AUTHORITY,
     .text = "the actor, or the principal on whose behalf it acts, is suspended",
     .remedy = "ask an admin to end the suspension with 'tally principal reinstate'"},
    {RULE_SUSPENDED_ALREADY, "suspended_already", PRECONDITION,
     .text = "below feature level 9, the principal is already suspended"},
    {RULE_SUSPENSION_ABSENT, "suspension_absent", PRECONDITION,
     .text = "the event does not name the principal's current suspension, which is the newest",
     .remedy = "run 'tally principal reinstate' again, which shows the suspensions"},
    {RULE_ROTATED_BY, "rotated_by", AUTHORITY,
     .text = "the old key did not sign the rotation, or the actor is not the subject",
     .remedy = "sign with the old key by passing --key=OLD"},
    {RULE_KEY_LIMIT, "key_limit", PRECONDITION,
     .text = "the principal already has 16 keys that are not revoked",
     .remedy = "revoke an unused key with 'tally key revoke'"},
    {RULE_LOCK_OUT, "lock_out", PRECONDITION,
     .text = "the remaining policy administrators could not publish the next policy; from "
             "feature level 7 on, a declaration of compromise is exempt",
     .remedy = "first grant the role to someone else, without expiry, with 'tally role grant'"},
    {RULE_UNCONFIRMED, "unconfirmed", AUTHORITY,
     .text = "the actor or a signing key was registered with a compromised key and has not "
             "been confirmed since",
     .remedy = "ask an admin whose key is not affected to repeat 'tally principal register' "
               "or 'tally key enrol'"},
    {RULE_BASIS_LIMIT, "basis_limit", AUTHORITY,
     .text = "the event's authorisation depends on more than 256 keys (a key and its "
             "replacements by rotation count as one); from feature level 7 on, a failure and "
             "the retraction of a pass are exempt",
     .remedy = "sign with a key whose enrolment depends on fewer other keys"},
    {RULE_KEY_UNASKED, "key_unasked", PRECONDITION,
     .text = "the event enrols another key for a person who has had a key before, but that "
             "person did not sign it, which is required while a policy is in force",
     .remedy = "add a signature by one of the person's keys with --with=NAME; if none is "
               "left, use the root keys with --as-root"},
    {RULE_EMERGENCY_LIMIT, "emergency_limit", PRECONDITION,
     .text = "the emergency has already expired, lasts over 24 hours, allows over 16 uses, or "
             "has its review due over 30 days after its end"},
    {RULE_EMERGENCY_OPEN, "emergency_open", PRECONDITION,
     .text =
         "the emergency to review is not closed, expired or used up (even if it has lapsed), "
         "or another one in the environment is still open and has not lapsed",
     .remedy = "close that emergency with 'tally breakglass close'"},
    {RULE_REVIEW_OVERDUE, "review_overdue", PRECONDITION,
     .text = "the review of an emergency in the environment is overdue, or four emergencies "
             "there are not reviewed yet",
     .remedy =
         "ask someone who took no part in the emergency to run 'tally breakglass review'"},
    {RULE_EMERGENCY_ABSENT, "emergency_absent", PRECONDITION,
     .text = "the named emergency does not belong to this incident, is already reviewed, or "
             "is to be closed but is no longer open",
     .remedy =
         "find the emergency with 'tally log --subject=SUBJECT'; one that has expired or is "
         "used up needs only a review"},
    {RULE_EMERGENCY_USES, "emergency_uses", PRECONDITION,
     .text = "the stated number of uses of the emergency differs from the recorded number",
     .remedy = "give the recorded number with --uses"},
    {RULE_PARTICIPANT, "participant", AUTHORITY,
     .text = "a principal who takes part in the review also took part in opening the emergency",
     .remedy = "ask someone who took no part in the emergency to review it"},
    {RULE_COMMITMENT_ABSENT, "commitment_absent", PRECONDITION,
     .text = "the named event is about another subject, or lacks one of the commitments"},
    {RULE_COMMITMENT_GONE, "commitment_gone", PRECONDITION,
     .text = "one of the commitments is already erased",
     .unless = {RULE_COMMITMENT_ABSENT, RULE_ERASURE_ABSENT},
     .remedy = "list only the remaining commitments with --commitments"},
    {RULE_ERASURE_ABSENT, "erasure_absent", PRECONDITION,
     .text = "the event names no erasure request for this subject, or the event that the "
             "request names lacks one of the commitments"},
    {RULE_ERASURE_EARLY, "erasure_early", PRECONDITION,
     .text = "erase_not_before_ms of one of the commitments is in the future",
     .remedy = "wait until the earliest time of erasure has passed"},
    {RULE_HELD, "held", AUTHORITY, .text = "an active hold covers the subject",
     .remedy = "find the hold with 'tally log --type=hold.placed'; 'tally hold release' ends "
               "it"},
    {RULE_RETAINED, "retained", PRECONDITION, .text = "a retention period covers the subject",
     .remedy = "wait until the retention period has ended"},
    {RULE_HOLD_LIMIT, "hold_limit", PRECONDITION,
     .text =
         "below feature level 7, 16 holds with exactly this scope exist and are not released"},
    {RULE_RETENTION_SHORTER, "retention_shorter", PRECONDITION,
     .text = "the event would shorten the subject's retention period"},
    {RULE_BYTES_REVOKED, "bytes_revoked", AUTHORITY,
     .text = "the weights or prompts are revoked, under this or another name",
     .remedy = "replace the weights or, if an application is revoked, its prompts; two people "
               "can override a mistaken revocation with 'tally override'; a further revocation "
               "needs feature level 9, or level 6 if it stops more"},
    {RULE_BYTES_QUARANTINED, "bytes_quarantined", AUTHORITY,
     .text = "the weights or data are in quarantine, under this or another name",
     .remedy = "if the cause is resolved, end each quarantine with 'tally release' or 'tally "
               "dataset release'; a further quarantine needs feature level 9, or level 6 if "
               "it stops more"},
    {RULE_BYTES_TAINTED, "bytes_tainted", AUTHORITY,
     .text = "an input, such as the base or a source version, is revoked",
     .remedy = "train or merge again without the revoked input"},
    {RULE_BASE_DEPRECATED, "base_deprecated", PRECONDITION,
     .text = "a new run or version is built on a deprecated base",
     .remedy = "use another base"},
    {RULE_LINEAGE_LIMIT, "lineage_limit", PRECONDITION,
     .text = "the run, version or data set has more than 2,048 established inputs, or names "
             "more than 256 itself; below feature level 7, it has more than 256 declared "
             "inputs; or, from level 6 on, the subject would have more than 1,024 digests, "
             "including inherited ones",
     .remedy = "below feature level 7, run 'tally cluster upgrade'; otherwise train from a "
               "base instead of the last version, or export the data again"},
    {RULE_QUARANTINE_OTHER, "quarantine_other", PRECONDITION,
     .text = "the release names no open quarantine of the subject, or one that its actor has "
             "recorded again",
     .remedy = "run 'tally release' or 'tally dataset release' again, which shows the open "
               "quarantines"},
    {RULE_TWO_PERSONS, "two_persons", PRECONDITION,
     .text = "the revocation, or the release of a base, is signed by fewer than two people; "
             "without a policy both need a role that permits the event, and for a release both "
             "always need some role that covers the base",
     .remedy = "add the signature of a second person with --with=NAME"},
    {RULE_NAMED_ABSENT, "named_absent", PRECONDITION,
     .text = "the named incident or successor version is not registered",
     .remedy = "record it first with 'tally incident open' or 'tally register'"},
    {RULE_RUN_OUTPUT, "run_output", PRECONDITION,
     .text = "the artifact is not the output of the named run", .unless = {RULE_RUN_OPEN},
     .remedy = "register the exact output of the run, or name the run's data and source "
               "version in place of the run"},
    {RULE_MERGED_OTHER, "merged_other", PRECONDITION,
     .text = "a source version is not registered, or has a different manifest root from the "
             "one stated",
     .remedy = "register the source first with 'tally register'"},
    {RULE_ENVIRONMENT_ABSENT, "environment_absent", PRECONDITION,
     .text = "the environment is not registered",
     .remedy = "register the environment with 'tally environment register'"},
    {RULE_STAGE_OTHER, "stage_other", PRECONDITION,
     .text =
         "the stage transition is not from registered to approved; or the version is already "
         "approved in the environment, and renewing an approval requires feature level 4"},
    {RULE_POLICY_OTHER, "policy_other", PRECONDITION,
     .text = "policy_digest is not the digest of the policy in force",
     .remedy = "make a new request under the policy in force with 'tally request'"},
    {RULE_EVIDENCE_ABSENT, "evidence_absent", PRECONDITION,
     .text = "a result that the request lists is not about this artifact, or no longer counts",
     .remedy = "make a new request with 'tally request', which lists the current results"},
    {RULE_REQUEST_ABSENT, "request_absent", PRECONDITION,
     .text = "the event does not name an approval request for this version"},
    {RULE_REQUEST_OVER, "request_over", PRECONDITION,
     .text = "the request is rejected, withdrawn, expired or already used, or is older than "
             "the last approval, withdrawal or stopping rollback in the environment; or the "
             "vote or approval to "
             "be withdrawn is no longer current",
     .remedy = "make a new request with 'tally request'"},
    {RULE_REQUEST_OTHER, "request_other", PRECONDITION,
     .text = "the request is for another artifact, stage, environment or policy",
     .remedy = "make a new request with 'tally request'"},
    {RULE_APPROVAL_LIMIT, "approval_limit", PRECONDITION,
     .text = "32 other principals have already voted for the request"},
    {RULE_APPROVAL_ABSENT, "approval_absent", PRECONDITION,
     .text = "the promotion relies on a vote that is withdrawn or is not for this request",
     .remedy = "repeat the command, which looks up the current votes"},
    {RULE_NOT_YOURS, "not_yours", AUTHORITY,
     .text = "the actor may not make this withdrawal: only its maker can withdraw a vote, "
             "and withdrawing an approval, or from feature level 6 on another principal's "
             "request, needs a role that may approve or promote that version",
     .remedy = "ask its maker or, except for a vote, a person who has such a role with a scope "
               "that covers the version",
     .unless = {RULE_REQUEST_ABSENT}},
    {RULE_VERSION_ENDED, "version_ended", PRECONDITION,
     .text = "the version is retired or revoked",
     .unless = {RULE_VERSION_ABSENT, RULE_ALIAS_OTHER, RULE_DEPLOYMENT_OTHER},
     .remedy = "register the artifact as a new version; this one cannot be restored"},
    {RULE_NOT_APPROVED, "not_approved", PRECONDITION,
     .text = "the version is not approved for the environment",
     .unless = {RULE_VERSION_ABSENT, RULE_ALIAS_OTHER, RULE_DEPLOYMENT_OTHER},
     .remedy = "get an approval with 'tally request', 'tally approve' and 'tally promote'"},
    {RULE_ALIAS_OTHER, "alias_other", PRECONDITION,
     .text = "the alias does not point to old_root"},
    {RULE_DEPLOYMENT_OPEN, "deployment_open", PRECONDITION,
     .text = "another rollout is under way at the endpoint",
     .remedy = "end that rollout with 'tally deploy activate' or 'tally deploy fail'"},
    {RULE_DEPLOYMENT_OTHER, "deployment_other", PRECONDITION,
     .text = "the endpoint has no such rollout or live deployment of this artifact",
     .remedy =
         "run 'tally log --subject=endpoint/NAME' to see what was deployed at the endpoint"},
    {RULE_ROOT_KEYS, "root_keys", AUTHORITY,
     .text = "the event rotates the root keys, which only the root keys themselves may do"},
    {RULE_ROOT_PREVIOUS, "root_previous", PRECONDITION,
     .text = "the field 'previous' does not name the event that set the current root keys",
     .remedy = "repeat the command, which looks up the current root keys"},
    {RULE_ROOT_SIGNERS, "root_signers", PRECONDITION,
     .text = "fewer of the new root keys signed than their threshold requires",
     .remedy = "add the signatures of more new root keys with --with=FILE.pub"},
    {RULE_LEVEL_OTHER, "level_other", PRECONDITION,
     .text = "the new feature level is not the current level plus one"},
    {RULE_LEVEL_SUPPORT, "level_support", PRECONDITION,
     .text = "a voting node has not confirmed with its signature that it supports the new "
             "feature level",
     .remedy = "upgrade tallyd on every voter, then run 'tally cluster upgrade'"},
    {RULE_VOTE_VOID, "vote_void", AUTHORITY,
     .text = "the vote would not count, because the approver lacks the required role or is "
             "excluded by the policy, for example as an author or a requester",
     .remedy = "ask someone else to approve; 'tally pending' shows who can",
     .since = FEATURE_LEVEL(FEATURE_VOTES_CHECKED_WHEN_GIVEN)},
    {RULE_BYTES_FAILED, "bytes_failed", AUTHORITY,
     .text = "an evaluation of the weights or of a source version failed, under any name, and "
             "the failure is not cleared",
     .remedy = "record a newer passing result of the same test, train a new version, or have "
               "two people end the failure with 'tally override'",
     .since = FEATURE_LEVEL(FEATURE_FINDINGS_DENY_USE)},
    {RULE_INPUT_WITHDRAWN, "input_withdrawn", AUTHORITY,
     .text = "an input is in quarantine, or is withdrawn and no grace period applies",
     .remedy = "train again without this input, or release the input if it is in quarantine",
     .since = FEATURE_LEVEL(FEATURE_FINDINGS_DENY_USE)},
    {RULE_GROUND_RETRACTED, "ground_retracted", AUTHORITY,
     .text = "a passing result that the approval relied on was retracted or depends on a "
             "compromised key, and no newer passing result replaces it",
     .remedy = "evaluate the artifact again with 'tally evaluate'",
     .since = FEATURE_LEVEL(FEATURE_DEPLOYMENTS_JUDGED)},
    {RULE_APPROVAL_STOLEN, "approval_stolen", AUTHORITY,
     .text = "the approval depends on a signature by a compromised key",
     .remedy = "renew the approval with 'tally request', 'tally approve' and 'tally promote'; "
               "below feature level 4, first register the artifact as a new version",
     .since = FEATURE_LEVEL(FEATURE_COMPROMISE_REACHES_DECISIONS)},
    {RULE_SET_ASIDE_BY_TWO, "set_aside_by_two", PRECONDITION,
     .text = "the override is signed by fewer than two people who may revoke versions of every "
             "model",
     .remedy = "add the signature of a second such person with --with=NAME",
     .since = FEATURE_LEVEL(FEATURE_OVERRIDES)},
    {RULE_OBJECTION_ABSENT, "objection_absent", PRECONDITION,
     .text = "the override names no finding that still applies, or is limited to a subject "
             "that is neither a version nor, from feature level 5 on, a data set",
     .remedy = "run 'tally log --subject=SUBJECT' to find the event of the finding",
     .since = FEATURE_LEVEL(FEATURE_OVERRIDES)},
    {RULE_APPROVAL_EXPIRED, "approval_expired", PRECONDITION,
     .text = "the approval of the version for this environment has expired",
     .remedy = "renew it with 'tally request', 'tally approve' and 'tally promote'",
     .since = FEATURE_LEVEL(FEATURE_APPROVAL_EXPIRY)},
    {RULE_FAILURE_NOT_YOURS, "failure_not_yours", AUTHORITY,
     .text = "the event retracts a failed result that another principal recorded",
     .remedy = "ask that principal to retract it, record a newer passing result of the same "
               "test, or override it together with a second person using 'tally override'",
     .since = FEATURE_LEVEL(FEATURE_ONLY_RECORDER_RETRACTS_FAILURE)},
    {RULE_ENDPOINT_LIMIT, "endpoint_limit", PRECONDITION,
     .text = "the endpoint already has 1,024 live versions, or below feature level 7, 1,024 "
             "observations",
     .remedy = "remove one first with 'tally deploy retire', or a replica that is gone with "
               "'tally observe --stopped'",
     .since = FEATURE_LEVEL(FEATURE_SEVERAL_LIVE_VERSIONS)},
    {RULE_RECOVERY_ABSENT, "recovery_absent", PRECONDITION,
     .text = "there is nothing to acknowledge: the recovery is already acknowledged, or the "
             "event does not name the ledger's newest recovery",
     .remedy = "run 'tally status', which warns if a recovery is unacknowledged",
     .since = FEATURE_LEVEL(FEATURE_RECOVERY)},
    {RULE_DELEGATION_NOT_YOURS, "delegation_not_yours", AUTHORITY,
     .text = "the actor is not the person responsible for this service or robot; only that "
             "person grants a delegation, and only that person or an admin revokes it",
     .remedy = "an admin names the person with 'tally principal update --responsible'",
     .since = FEATURE_LEVEL(FEATURE_DELEGATIONS)},
    {RULE_DELEGATION_TYPE, "delegation_type", PRECONDITION,
     .text = "the delegation lists an event type that is unknown or cannot be delegated",
     .remedy = "run 'tally help delegation grant' to see the types",
     .since = FEATURE_LEVEL(FEATURE_DELEGATIONS)},
    {RULE_DELEGATION_EXPIRY, "delegation_expiry", PRECONDITION,
     .text = "the delegation does not expire within the next 366 days",
     .remedy = "choose another time, such as --expires=90d",
     .since = FEATURE_LEVEL(FEATURE_DELEGATIONS)},
    {RULE_DELEGATION_LIMIT, "delegation_limit", PRECONDITION,
     .text = "the service already has 16 current delegations",
     .remedy = "end one with 'tally delegation revoke'",
     .since = FEATURE_LEVEL(FEATURE_DELEGATIONS)},
    {RULE_DELEGATION_ABSENT, "delegation_absent", PRECONDITION,
     .text = "the event names no current delegation of this service",
     .remedy = "run 'tally delegation list' to see the delegations",
     .since = FEATURE_LEVEL(FEATURE_DELEGATIONS)},
    {RULE_RECIPE_ABSENT, "recipe_absent", PRECONDITION,
     .text = "the event names a recipe that was never proposed",
     .remedy = "'tally recipe list' shows the recipes",
     .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_OVER, "recipe_over", AUTHORITY,
     .text = "the recipe has expired or was withdrawn",
     .remedy = "propose a new one with 'tally recipe propose'",
     .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_SCOPE, "recipe_scope", AUTHORITY,
     .text = "the recipe does not cover this actor, model, environment or risk tier",
     .remedy = "have people approve the version with 'tally request', 'tally approve' and "
               "'tally promote'",
     .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_ORIGIN, "recipe_origin", AUTHORITY,
     .text = "the version was not made from the base, code and data that the recipe permits",
     .remedy = "have people approve the version with 'tally request', 'tally approve' and "
               "'tally promote'",
     .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_RESULTS, "recipe_results", AUTHORITY,
     .text = "the version's results do not meet the recipe",
     .remedy = "record any missing result with 'tally evaluate'; after a miss, only people can "
               "approve the version",
     .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_HISTORY, "recipe_history", AUTHORITY,
     .text = "people have decided or reported something about the version that a recipe cannot "
             "reverse",
     .remedy = "have people approve the version with 'tally request', 'tally approve' and "
               "'tally promote'",
     .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_UNAPPROVED, "recipe_unapproved", AUTHORITY,
     .text = "the policy accepts no recipe for this event, or too few approvals of the recipe "
             "count",
     .remedy = "'tally recipe show' lists the approvals; approvers add theirs with 'tally "
               "recipe approve'",
     .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_APPROVER, "recipe_approver", AUTHORITY,
     .text = "the actor is not a person or is responsible for the recipe's service, or the "
             "recipe already has 32 approvers",
     .remedy = "ask another approver", .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_INVALID, "recipe_invalid", PRECONDITION,
     .text = "the recipe's service or environment is not registered, or the recipe does not "
             "expire within 366 days",
     .remedy = "correct the recipe's file", .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_RECIPE_OTHER, "recipe_other", PRECONDITION,
     .text = "the event names another proposal than the one of this recipe",
     .remedy = "read the recipe again with 'tally recipe show'",
     .since = FEATURE_LEVEL(FEATURE_RECIPES)},
    {RULE_PERSON_REQUIRED, "person_required", AUTHORITY,
     .text = "a service or robot tried to record a principal's name",
     .remedy = "ask a person with the role admin to record it",
     .since = FEATURE_LEVEL(FEATURE_PRINCIPAL_NAMES)},
    {RULE_KEY_INVALID, "key_invalid", PRECONDITION,
     .text = "the new P-256 key is not a point on the curve",
     .remedy = "ask the key's owner for the public key file that 'tally keygen' wrote",
     .since = FEATURE_LEVEL(FEATURE_TYPED_KEYS)},
    {RULE_PASSKEY_FORBIDDEN, "passkey_forbidden", AUTHORITY,
     .text = "a passkey signed an event that changes who may act, or under which conditions",
     .remedy = "sign it on the command line with another key; if the signer did not intend "
               "this event, treat the console as compromised",
     .since = FEATURE_LEVEL(FEATURE_TYPED_KEYS)},
    {RULE_DATASET_UNKNOWN, "dataset_unknown", PRECONDITION,
     .text = "the data set names a data set, a base or a version that is not registered",
     .remedy = "check the name, or register that input first",
     .since = FEATURE_LEVEL(FEATURE_DATA_SET_OVERLAPS)},
    {RULE_CORRECTION_BY_TWO, "correction_by_two", PRECONDITION,
     .text = "the correction is signed by fewer than two people who may revoke versions of "
             "every model",
     .remedy = "have two such people sign, with --key and --with=NAME; the owner of --key "
               "needs that authority too in order to count",
     .since = FEATURE_LEVEL(FEATURE_CORRECTIONS)},
    {RULE_CORRECTION_TARGET, "correction_target", PRECONDITION,
     .text = "the correction does not name the subject's registration, or is its 65th",
     .since = FEATURE_LEVEL(FEATURE_CORRECTIONS)},
    {RULE_COMMENT_FORBIDDEN, "comment_forbidden", AUTHORITY,
     .text = "only a person who made the request, or has a role that covers its version, may "
             "comment on it",
     .remedy = "sign with a person's key, or ask an administrator for a role",
     .since = FEATURE_LEVEL(FEATURE_REQUEST_COMMENTS), .unless = {RULE_REQUEST_ABSENT}},
    {RULE_COMMENT_LIMIT, "comment_limit", PRECONDITION,
     .text = "the actor has already written 50 questions and answers about the request",
     .remedy = "vote with a comment, or withdraw the request and make a new one",
     .since = FEATURE_LEVEL(FEATURE_REQUEST_COMMENTS)},
    {RULE_ANSWER_LIMIT, "answer_limit", PRECONDITION,
     .text =
         "the version's inputs and results would exceed the 2,560 KiB budget of a status proof",
     .remedy = "train a version with fewer inputs, for example from a new base, or record "
               "results with fewer metrics",
     .since = FEATURE_LEVEL(FEATURE_ANSWER_BUDGET)},
    {RULE_SUBJECT_RETRACTED, "subject_retracted", PRECONDITION,
     .text = "the registration of the subject, or of an input that it names, is retracted",
     .remedy = "use another registration of the same files, or register them under a new name",
     .since = FEATURE_LEVEL(FEATURE_REGISTRATION_RETRACTION)},
    {RULE_RETRACTION_BY_AUTHORS, "retraction_by_authors", PRECONDITION,
     .text = "every signer of the retraction is an author of its subject",
     .remedy = "have a person sign who is not an author and may revoke versions of every model",
     .since = FEATURE_LEVEL(FEATURE_REGISTRATION_RETRACTION),
     .unless = {RULE_CORRECTION_BY_TWO, RULE_CORRECTION_TARGET, RULE_SUBJECT_RETRACTED}},
    {RULE_RETRACTION_IN_USE, "retraction_in_use", PRECONDITION,
     .text = "the subject is approved, is serving, or is a named input of a subject that is "
             "not retracted",
     .remedy = "end its deployments and aliases, run 'tally withdraw --approval', and first "
               "retract the subjects that name it",
     .since = FEATURE_LEVEL(FEATURE_REGISTRATION_RETRACTION),
     .unless = {RULE_CORRECTION_BY_TWO, RULE_CORRECTION_TARGET, RULE_SUBJECT_RETRACTED}},
    {RULE_RETRACTION_ENDS_FINDING, "retraction_ends_finding", PRECONDITION,
     .text = "the retraction would free another subject from a finding that has not ended",
     .remedy = "first exempt that subject with 'tally override --for=SUBJECT', or end the "
               "finding with 'tally override --entirely'",
     .since = FEATURE_LEVEL(FEATURE_REGISTRATION_RETRACTION),
     .unless = {RULE_CORRECTION_BY_TWO, RULE_CORRECTION_TARGET, RULE_SUBJECT_RETRACTED}},
    {RULE_POLICY_FORGED, "policy_forged", AUTHORITY,
     .text = "the policy in force depends on a compromised key, no earlier policy can replace "
             "it, and only that policy allows the event",
     .remedy = "have two admins or the root keys run 'tally policy publish'",
     .since = FEATURE_LEVEL(FEATURE_FORGED_POLICIES)},
    {RULE_LATE_EVENT, "late_event", AUTHORITY,
     .text = "the event was drafted before a restriction that it could undo",
     .remedy = "for a result, run the test again; otherwise review the restriction, and draft "
               "the event again if it is still right. If it is new, correct the client's clock",
     .since = FEATURE_LEVEL(FEATURE_LATE_EVENTS)},
    {RULE_AUTHOR_UNKNOWN, "author_unknown", PRECONDITION,
     .text = "the event names an author who is not a registered principal",
     .remedy = "name each author by its principal id, or first run 'tally principal register'",
     .since = FEATURE_LEVEL(FEATURE_NAMED_AUTHORS)},
    {RULE_ROLLED_BACK, "rolled_back", AUTHORITY,
     .text = "the version was rolled back there for safety or fairness after its approval",
     .remedy = "approve it again with 'tally request', 'tally approve' and 'tally promote', "
               "or have two people end a mistaken rollback with 'tally override'",
     .since = FEATURE_LEVEL(FEATURE_STOPPING_ROLLBACKS)},
    {RULES_OF_POLICY, "policy_permits_not", AUTHORITY,
     .text = "no rule of the policy in force permits the event", .unless = {RULE_FACTS_LIMIT},
     .remedy = "ask the policy administrators to publish a policy that permits the event"},
};

const struct rule_info *rules_all(size_t *ret_count)
{
    *ret_count = COUNT(rules);
    return rules;
}

const struct rule_info *rule_info(uint16_t number)
{
    static const struct rule_info of_policy = {
        .name = "policy_rule", .text = "a rule of the policy in force denies the event"};
    static const struct rule_info unknown = {
        .name = "unknown_rule",
        .text = "the event fails a rule that is unknown to this version of Tally"};

    for (size_t i = 0; i < COUNT(rules); i++)
        if (rules[i].number == number) return &rules[i];
    return number > RULES_OF_POLICY ? &of_policy : &unknown;
}

const char *rule_name(uint16_t number)
{
    return rule_info(number)->name;
}
