/* feature_table - Every change of behaviour between feature levels.
 *
 * A row has the name of the change, its first level, and what happened before that level. The
 * rows of a released level never change their level. docs/spec/rules-legacy.md describes
 * the older rules for users.
 *
 * Only feature.h includes this file, with its own definition of FEATURE. */
#ifdef FEATURE
/* clang-format off */

/* Level 2: root keys. */
FEATURE(ROOT_KEY_EVENTS, 2,
        "The root keys signed only the genesis or a recovery, and could not be rotated.")

/* Level 3: the cluster and its storage. */
FEATURE(STATUS_PROOFS, 3, "There was no state tree, so an answer had no proof.")
FEATURE(LOG_KEY, 3, "The members shared no key for checkpoints.")
FEATURE(MEMBER_TLS_KEYS, 3,
        "A member had no TLS key in the ledger, so TLS required certificate files.")
FEATURE(GENESIS_POLICY, 3, "The genesis contained no policy.")
FEATURE(NEW_STORE_FORMS, 3,
        "The store used neither the faster block checksum nor the index write buffer.")
FEATURE(JOINED_LOCATORS, 3,
        "The locators of records were stored separately, not joined in pages.")
FEATURE(SAFETY_JOURNAL, 3, "The safety file had no journal.")

/* Level 3: findings and results. */
FEATURE(FINDINGS_FOLLOW_WEIGHTS, 3,
        "A finding applied to a manifest root, so a repackaged copy escaped it.")
FEATURE(FINDINGS_DENY_USE, 3,
        "Only the policy could deny an event because of a failure or withdrawn data.")
FEATURE(DEPLOYMENTS_JUDGED, 3, "A deployment was not judged by the answer for its version.")
FEATURE(REVOCATION_PER_SUBJECT, 3,
        "A revoked artifact could not be revoked again under another name.")
FEATURE(OVERRIDES, 3, "No override could end a finding.")
FEATURE(GRACE_PERIODS, 3, "The answer was no as soon as data were withdrawn.")
FEATURE(PUBLIC_BASES_HAVE_NO_INPUTS, 3,
        "Anyone could give a public base inputs by registering its artifact as a version.")
FEATURE(FULL_LIST_REPLACES_RESULTS, 3, "A full list of results denied every new result.")
FEATURE(ATTESTATIONS_COMPARED, 3,
        "An attestation's verdict counted even if its subject had not been compared with the "
        "artifact.")
FEATURE(COMPROMISE_REACHES_DECISIONS, 3,
        "A promotion or the retraction of a result stayed in force even if a compromised key "
        "had authorised it.")

/* Level 3: votes and policies. */
FEATURE(VOTES_CHECKED_WHEN_GIVEN, 3,
        "Whether a vote counted was decided only at the promotion.")
FEATURE(VOTES_NEED_KEPT_ROLES, 3,
        "A vote counted by the voter's roles at the promotion, even after a gap in those "
        "roles.")
FEATURE(VOTES_LAPSE_FOR_GOOD, 3, "A vote counted again once a later failure was retracted.")
FEATURE(POLICY_ENDS_REQUESTS, 3,
        "A request did not end merely because a policy was published after it.")
FEATURE(TIER_FOLLOWS_WEIGHTS, 3,
        "A version inherited neither authors nor a tier from other models with its weights.")
FEATURE(CROWDED_EVENTS_DECIDED, 3,
        "An event with more than 64 principals was denied. The policy's view therefore listed "
        "neither the voters nor the newest results first.")
FEATURE(RESPONSIBLE_PERSON_SIGNS, 3,
        "The person responsible for a service was a party to its events without signing them.")

/* Level 4: the cluster. */
FEATURE(RECOVERY, 4, "The ledger recorded neither a recovery nor its acknowledgement.")
FEATURE(GENESIS_LOG_KEY, 4, "The genesis contained no log key, so the leader generated it.")
FEATURE(MEMBER_MOVES, 4, "A member's URLs could not be changed.")
FEATURE(FORWARDING, 4, "A follower redirected appends and linearizable reads to the leader.")
FEATURE(PROOFS_CARRY_MEMBERSHIP, 4, "Receipts and status proofs carried no membership changes.")

/* Level 4: people and keys. */
FEATURE(TYPED_KEYS, 4,
        "Every key was an Ed25519 key; there were no P-256 keys and no passkeys.")
FEATURE(DELEGATIONS, 4,
        "A person could not take responsibility in advance for the events of a service.")
FEATURE(PRINCIPAL_NAMES, 4, "The ledger could not commit to a principal's name.")
FEATURE(PLAIN_COMMITMENTS_ERASED, 4,
        "An erasure could not name a document whose digest has no salt.")

/* Level 4: findings and answers. */
FEATURE(FINDING_AUTHORITY, 4,
        "The rules in eligibility/legacy and rules/legacy judged artifacts. A finding was "
        "binding by the owner under which it was recorded, not by its signers' authority. "
        "An approval stored its consent and its request.")
FEATURE(COMPLETE_STATUS_PROOFS, 4,
        "A status proof covered only the verdict and at most one warning.")
FEATURE(PRIMARY_WEIGHT_DIGESTS, 4, "Findings followed only the digest of the kind `weights`.")
FEATURE(OVERRIDE_EXTENTS, 4, "An override always ended the whole finding, for every version.")
FEATURE(WARNINGS_OVERRIDDEN, 4,
        "`tally override` could select neither a warning nor a missed threshold.")
FEATURE(COMPROMISE_UNDOES_RELEASES, 4,
        "A quarantine stayed released even if a compromised key had signed the release.")
FEATURE(PASS_RETRACTIONS_STAY, 4,
        "At level 3, a pass counted again if a compromised key had authorised its retraction.")
FEATURE(ONLY_RECORDER_RETRACTS_FAILURE, 4,
        "Anyone who could retract results could end a failure.")
FEATURE(FAILURE_LIMIT, 4,
        "A principal's 256 findings on the same weights did not deny a further failure. "
        "FULL_CHAIN_ALLOWS_STOPS ends this limit again.")

/* Level 4: results and policies. */
FEATURE(THRESHOLDS, 4,
        "The ledger did not compare metrics with limits, so an evaluation needed a verdict.")
FEATURE(FREE_METRIC_NAMES, 4, "A metric's name was a path segment, and it had no group.")
FEATURE(RESULT_TOOL_AND_REPORT, 4, "An evaluation recorded neither its tool nor its report.")
FEATURE(TEST_DATA_CLAUSES, 4,
        "A policy could not demand that test data differ from training data.")
FEATURE(MONITORING_THRESHOLDS, 4,
        "A policy had no limits for monitoring, and saw neither the tier nor the kind of a "
        "monitored version.")
FEATURE(UNTRACED_STATE, 4, "A policy could not test whether a version is untraced.")
FEATURE(LICENCE_CLAUSES, 4, "A policy could not restrict the licences of a version's inputs.")
FEATURE(ENVIRONMENT_KINDS, 4, "A policy matched environments only by name.")

/* Level 4: approvals and deployments. */
FEATURE(RECIPES, 4, "There were no recipes, so no version was approved automatically.")
FEATURE(APPROVAL_RENEWAL, 4, "An approval could not be renewed.")
FEATURE(APPROVAL_WITHDRAWAL, 4, "An approval could not be withdrawn.")
FEATURE(APPROVAL_EXPIRY, 4,
        "An approval did not expire, and set no limit on the age of its results or reports.")
FEATURE(APPROVAL_ENDS_REQUESTS, 4,
        "An approval left the older requests for its environment open.")
FEATURE(SEVERAL_LIVE_VERSIONS, 4, "An endpoint had one live version and one observation.")
FEATURE(OBSERVED_ARTIFACTS_RETIRED, 4,
        "An artifact that was only observed could not be retired.")

/* Level 5: readers, people and keys. */
FEATURE(RECORDED_READERS, 5, "Only each node's configuration limited who may read.")
FEATURE(RS256_PASSKEYS, 5, "A passkey could not use RS256.")
FEATURE(CLIENT_DATA_AS_JSON, 5, "A passkey's client data had to begin with a fixed prefix.")
FEATURE(PASSKEY_EXCEPTIONS, 5,
        "A passkey could neither approve a recipe nor suspend a principal.")
FEATURE(DELEGATIONS_LAPSE, 5, "A delegation resumed when its giver was active again.")
FEATURE(COMMITMENT_PAGES, 5,
        "The commitments of each event were stored in an entry of their own.")

/* Level 5: registrations. */
FEATURE(HOSTED_MODELS, 5, "A hosted model could not be registered.")
FEATURE(PROMPT_VERSIONS, 5, "Prompts could not be registered as a version.")
FEATURE(BEHAVIOUR, 5,
        "Artifacts had no behaviour digest, so each had its own results, and a failure "
        "applied in full to all with its weights.")
FEATURE(REGISTRATION_ORIGINS, 5,
        "A registration was not traced to its run, its code or their authors.")
FEATURE(SOURCE_VERSIONS_INHERITED, 5,
        "A version took no tier, authors, rules or rejections from its source versions, and no "
        "incidents from their models.")
FEATURE(INCIDENTS_FOLLOW_ORIGINS, 5,
        "An incident about a run or code was not linked to its name.")
FEATURE(DATA_SET_OVERLAPS, 5, "A data set listed no files, and named no other data set.")
FEATURE(DATA_SET_OVERRIDES, 5, "An override could not exempt one data set.")
FEATURE(CORRECTIONS, 5, "The licence or kind in a registration could not be corrected.")
FEATURE(ARCHIVE_TIME, 5,
        "The record that archived a model was not stored, so an artifact could run even if it "
        "was first observed afterwards.")
FEATURE(FAIRNESS_CAUSE, 5, "Only a rejection could state fairness as its cause.")

/* Level 5: results. */
FEATURE(EVIDENCE_BY_CLAUSES, 5,
        "A pass did not have to satisfy the approval's clauses to clear a failure, replace a "
        "result or count as recent. A pass was stored without its recorder's roles, its "
        "metrics and its data.")
FEATURE(MISSES_FAIL_BEFORE_APPROVAL, 5,
        "A miss was a failure only if a current approval required that absolute threshold.")
FEATURE(JUDGED_RESULTS_SHOWN, 5,
        "A node's list of a version's approvals did not say how each result is judged.")
FEATURE(LIMITS_MARK_RESULTS, 5,
        "A threshold affected only its own clause, so a miss made no vote lapse, and a "
        "`measured` result that met it satisfied no other clause.")
FEATURE(OWN_MODEL_EVIDENCE, 5,
        "A promotion could use a pass that was recorded under another model.")
FEATURE(RETRACTOR_STORED, 5, "A result did not store who retracted it.")
FEATURE(INCONCLUSIVE_RESULTS_IGNORED, 5,
        "An inconclusive result failed a clause that requires a pass, and could miss a limit.")
FEATURE(MISSES_OUTLAST_OTHER_PASSES, 5,
        "An author's newer pass of the same test replaced anyone's miss, and a newer pass of "
        "any test replaced the miss of a relative limit.")
FEATURE(METRIC_NAME_VARIANTS, 5, "A threshold for `acc` did not apply to `acc,none`.")
FEATURE(SAMPLE_COUNTS, 5, "A result had no sample count, and a policy no `min_samples`.")
FEATURE(MEASURED_MODEL, 5, "A result did not state the model that its tool measured.")
FEATURE(RESULT_WARNINGS, 5, "No reused report or miss on other tests caused a warning.")
FEATURE(ALL_SERVING_BASELINES, 5,
        "The baseline of a relative limit was one version, not every serving version.")
FEATURE(RECIPE_TESTS_SHOWN, 5,
        "The evidence pack did not compare a result's test with the one that a recipe names.")
FEATURE(RECIPE_DATA_OF_LONGEST_MODEL, 5,
        "The pattern `{model}.*` let the model `acme` use the data of `acme.eu`.")

/* Level 5: requests and approvals. */
FEATURE(ONE_OPEN_REQUEST, 5,
        "Several requests for a version and environment could be open, and were rejected "
        "separately.")
FEATURE(REQUEST_COMMENTS, 5, "Nobody could record a question or an answer about a request.")
FEATURE(VOTES_DEPEND_ON_ALL_RESULTS, 5,
        "A vote depended only on the results that its request listed.")
FEATURE(WITHDRAWAL_COVERS_TWINS, 5,
        "The withdrawal of an approval covered one version, not others with the same "
        "behaviour.")
FEATURE(RELEASE_TIER_REMARK, 5,
        "No remark said that a release is judged at a lower tier than its weights have.")

/* Level 5: endpoints and monitoring. */
FEATURE(ENDPOINT_INDEX, 5,
        "The state had no index of endpoints, so a status proof did not cover an endpoint.")
FEATURE(REPLICA_OBSERVATIONS, 5,
        "An observation named no replica, and could not report a stop.")
FEATURE(DEPRECATED_BASE_DENIES_DEPLOYMENT, 5,
        "With `base_ok`, a deprecated base denied an approval, but no deployment.")
FEATURE(MONITORING_PERIODS, 5,
        "A newer report ended a breach and counted as recent, whichever period it covered.")

/* Level 6: the cluster, people and keys. */
FEATURE(LEADER_PRIORITY, 6, "The setting `leader_priority` had no effect.")
FEATURE(EARLIEST_COMPROMISE_KEPT, 6,
        "The compromise of a rotated key's successor overwrote the earlier declaration.")
FEATURE(CHAIN_HAS_INDIRECT_ROLES, 6,
        "An authorisation chain omitted the roles that a promotion requires of a vote or a "
        "result, and the right to revoke for an override.")
FEATURE(ROLE_RENEWALS_TRACKED, 6,
        "A renewal was not linked to its grant, and a vote could rely on an expired grant.")
FEATURE(PASSKEY_CONSENT_OUTSIDE_QUORUM, 6,
        "A passkey's consent to an enrolment counted towards the quorum.")
FEATURE(LOCK_OUT_OF_PENDING_POLICY, 6,
        "A publisher whom only a pending policy needed could be suspended.")
FEATURE(EMERGENCIES_LAPSE, 6,
        "An emergency stayed usable after the responder lost the role that permitted it.")
FEATURE(EMERGENCY_SCOPE, 6,
        "An emergency could quarantine any version, and the quarantine was binding "
        "everywhere.")
FEATURE(REPEATED_COMMITMENTS_COUNT_ONCE, 6,
        "A hash that the target of an erasure had twice counted twice.")

/* Level 6: registrations and findings. */
FEATURE(APPLICATIONS, 6,
        "There were no independent applications. Every hosted version owned its identifier, so "
        "all versions with one identifier shared their findings.")
FEATURE(ANY_PROMPT_AT_ENDPOINT, 6,
        "An endpoint did not limit a check with `--any-prompt` to the versions deployed "
        "there.")
FEATURE(STOPPED_APPLICATION_WARNING, 6,
        "A check with `--any-prompt` gave no warning `stopped_application`.")
FEATURE(RECIPE_CHECKS_IDENTIFIER, 6,
        "A recipe did not check that a version's identifier matches its base.")
FEATURE(ADVERSE_TABLE, 6,
        "Separate rules, not one table, said what each adverse record reaches and what ends "
        "it.")
FEATURE(RETIREMENT_FINDINGS, 6,
        "A retirement for a cause such as safety was no finding, so other versions with the "
        "same weights got no warning.")
FEATURE(STRONGER_FINDINGS_ALLOWED, 6,
        "A second quarantine or revocation of a subject was denied, even if it would stop "
        "more.")
FEATURE(REJECTIONS_END_BY_VOTE, 6,
        "A rejection lasted until an override, or until anyone's newer rejection replaced it.")
FEATURE(WITHDRAWAL_REACHES_UNLISTED_COPIES, 6,
        "The withdrawal of an approval missed a copy whose registration lists no digest.")
FEATURE(INDEXED_FILE_DIGESTS, 6,
        "A registration did not list the digests of indexed weight files.")
FEATURE(INHERITED_DIGESTS_LIMIT, 6, "A subject could inherit any number of digests.")
FEATURE(SPACE_FOR_FIRST_CLAIMS, 6,
        "Weights with 256 claims of inputs accepted no more, not even a model's first claim.")
FEATURE(GENERATED_DATA, 6, "A data set could not name the model that generated it.")
FEATURE(DATA_SETS_CONTAIN_MODELS, 6,
        "Revoking a model with one weight file did not stop the versions trained on a data set "
        "that has this file among other weight files.")
FEATURE(SUCCESSORS_END_BREACHES, 6,
        "Only a report about the same artifact at the same endpoint could end a breach.")
FEATURE(ENDPOINT_INDEXES, 6,
        "The state listed neither an endpoint's past changes nor its hosted versions.")
FEATURE(BACKDATED_INCIDENTS, 6,
        "An incident about an endpoint applied to what was serving when it was opened.")

/* Level 6: results. */
FEATURE(TEST_SPLITS, 6,
        "Test data counted as training data if they overlapped any source of the training "
        "data.")
FEATURE(TEST_DATA_SETS, 6,
        "A result kept neither the data sets that its test digest identifies nor all their "
        "shared files. The sources of test data were not followed.")
FEATURE(STOPPED_TEST_DATA, 6, "A result was never marked as measured on stopped data.")
FEATURE(FAILURES_YIELD_TO_OLDER_PASSES, 6,
        "A pass had to be newer than the failure that it cleared.")
FEATURE(RESULT_STANDING, 6,
        "A result did not store whether it counted as a pass when it was recorded.")
FEATURE(FORMER_RESULTS_KEPT, 6,
        "A replaced result from below level 5 was lost, although an old approval could depend "
        "on it.")
FEATURE(TOO_FEW_SAMPLES_IGNORED, 6,
        "A result with too few samples could fail, be a baseline, or satisfy a clause without "
        "metrics.")
FEATURE(CLAUSES_DIFFER_BY_THRESHOLDS, 6,
        "Clauses that differed only in their thresholds shared their baselines and passes.")
FEATURE(DISPUTED_REPLACEMENTS, 6,
        "An author's pass restored the yes after a non-author had retracted a replacement.")

/* Level 6: approvals and deployments. */
FEATURE(PREMISES, 6,
        "An approval stored no premises, so only its requirements were compared with a later "
        "policy.")
FEATURE(VOTES_DEPEND_ON_FACTS, 6,
        "A vote survived changes of the tier, the inputs and the licences.")
FEATURE(APPROVERS_CLOSE_REQUESTS, 6, "Only the requester could withdraw a request.")
FEATURE(WITHDRAWN_VERSIONS_STAY_LISTED, 6,
        "The withdrawal of an approval removed the version from the list of possible "
        "baselines.")
FEATURE(DEPLOYMENT_TIER_FROM_ANCESTRY, 6,
        "Deployments, aliases and monitoring used the tier of the version's own model.")
FEATURE(NOTES_HAVE_NO_KIND, 6,
        "A rule with `kinds` could match a note about an untraced merge or quantised copy.")

/* Level 7: people, keys and policies. */
FEATURE(MARKED_APPROVAL_TERMS, 7,
        "An approval's terms lacked the flag `of_level_7`. They had votes that did not count, "
        "and no data class of the inputs.")
FEATURE(FORGED_POLICIES, 7,
        "What a forged policy allowed stayed in force after the declaration of the "
        "compromise.")
FEATURE(COMPROMISE_LIST, 7, "No single entry listed all compromises.")
FEATURE(CHAIN_HAS_REINSTATEMENTS, 7,
        "An authorisation chain omitted the reinstatement of a signer.")
FEATURE(CHAIN_HAS_UNITS, 7,
        "An authorisation chain omitted the records that gave the voters their units.")
FEATURE(CHAIN_HAS_OTHER_SCOPES, 7,
        "An authorisation chain omitted the grants for other scopes.")
FEATURE(CHAIN_HAS_RECORDER_GRANTS, 7,
        "A chain omitted an evaluator's grants that followed the result, or that its policy "
        "did not ask for.")
FEATURE(FULL_CHAIN_ALLOWS_STOPS, 7,
        "A full authorisation chain denied a failure and the retraction of a pass.")
FEATURE(COMPROMISE_DESPITE_LOCK_OUT, 7,
        "The declaration of a compromise was denied if it left too few administrators.")
FEATURE(POLICIES_STAY_RENEWABLE, 7,
        "The rules against a lock-out assumed that clauses about fields and open incidents can "
        "be met, and protected nobody if publishing needed no role.")
FEATURE(ALL_ROLE_HOLDERS_COUNT, 7,
        "The rules against a lock-out considered only the 64 newest holders of a role.")
FEATURE(PENDING_POLICY_REPLACED, 7,
        "A pending policy blocked the publication of the next policy.")
FEATURE(EXPIRED_ROLES_REPLACED, 7,
        "Expired roles counted towards a principal's 64 roles until they were revoked.")
FEATURE(UNLIMITED_HOLDS, 7, "A scope could have only 16 holds that were not released.")
FEATURE(OWNER_CHANGE_KEEPS_TIER, 7,
        "A rule that guards the tier also matched a change of owner.")

/* Level 7: registrations and inputs. */
FEATURE(REGISTRATION_RETRACTION, 7, "A registration could not be retracted.")
FEATURE(DATA_CLASSES, 7,
        "Data sets had no class, and `data_classes` tested only the event's own field.")
FEATURE(DATA_SET_EXPECTED_HEAD, 7,
        "The registration of a data set could not state an expected head.")
FEATURE(UNLIMITED_NAMED_OVERLAPS, 7,
        "A data set inherited the findings of only the first 256 data sets that named it.")
FEATURE(LONG_LINEAGES, 7,
        "A subject had at most 256 declared inputs, and only 256 attributed inputs were "
        "established.")
FEATURE(LINEAGE_AUTHORS_UNLISTED, 7,
        "All authors of a version's ancestors counted towards the 64 principals of a "
        "decision.")
FEATURE(INHERITED_EXEMPTIONS, 7,
        "No generation of a data set inherited an exemption. A stop of data applied even if "
        "every input was exempt from it.")
FEATURE(SHORTEST_HOSTED_SPELLING, 7,
        "Each spelling rule of a hosted model applied once, so a combination escaped a "
        "finding.")
FEATURE(APPLICATIONS_CONTAIN_FINE_TUNES, 7,
        "An application did not contain the weights of a hosted fine-tune with the same "
        "files.")
FEATURE(SIBLINGS_NEVER_OVERFLOW, 7,
        "The list of an application's siblings overflowed once 256 of them had had a finding.")

/* Level 7: findings and results. */
FEATURE(FINDING_SUMMARIES, 7, "A check judged every finding again, even an ended one.")
FEATURE(INPUT_STOPS_COUNT_ONCE, 7,
        "A stop of data was listed for every input that it reached, even with the same "
        "effect.")
FEATURE(RELEASES_NOT_WIDENED, 7,
        "Any declared input brought a version under a release, even one that was added later.")
FEATURE(REJECTION_ENDS_ONCE, 7,
        "The ending of a rejection was stored once for each copy, in every copy.")
FEATURE(CLEARING_PASSES_KEPT, 7,
        "Only each recorder's four newest passes of a test could clear a failure. A pass was "
        "stored without its authorisation chain.")
FEATURE(RESULT_ARCHIVES, 7,
        "A list held at most 256 results, and a replaced result left no mark.")
FEATURE(METRICS_PROVED_ON_DEMAND, 7,
        "A proof had the metrics of a result even if no clause asked for them.")
FEATURE(GAPS_COUNT_WITHOUT_BASELINE, 7,
        "Without a baseline, a result that lacked a metric or a sample count was classified "
        "as a pass.")
FEATURE(LARGE_TEST_DATA, 7,
        "An evaluation whose test data had more than 80 digests counted as on training data. "
        "Test data and their sources had no shared entries.")
FEATURE(TEST_SET_STOPS, 7, "A check searched the sources of every test set for stops.")
FEATURE(RECIPE_RENEWAL_AFTER_FAILURE, 7,
        "A failure denied a renewal by recipe, even if the failure had ended.")

/* Level 7: approvals and endpoints. */
FEATURE(ANSWER_BUDGET, 7, "A promotion had no budget, so its yes could be too large to prove.")
FEATURE(ONLY_COUNTED_VOTES_STORED, 7,
        "An approval stored every vote that was not withdrawn, even one that did not count.")
FEATURE(SHORTLISTS, 7,
        "A check judged every version of the artifact that was ever approved in the "
        "environment.")
FEATURE(HOSTED_LISTS_PER_MODEL, 7,
        "A check with `--any-prompt` considered only the 32 newest approvals of all teams "
        "together.")
FEATURE(ANY_PROMPT_STOPS_AT_YES, 7,
        "A check with `--any-prompt` read the results of every version that it considered.")
FEATURE(ENDPOINT_LISTS_DEPLOYED, 7,
        "At an endpoint, `--any-prompt` searched only the 32 newest approvals and "
        "deployments.")
FEATURE(NOT_DEPLOYED_PROVED, 7,
        "A node could omit the warning `not_deployed` from a status proof.")
FEATURE(OBSERVATIONS_DISPLACED, 7, "An endpoint with 1,024 observations denied a further one.")
FEATURE(RETIRED_VERSIONS_NO_BASELINE, 7,
        "An observation kept even a retired version in use as a baseline.")

/* Level 8. */
FEATURE(INPUT_EVIDENCE, 8,
        "The ledger recorded no checks of data sets, and a policy could not ask for evidence "
        "about a version's inputs.")
FEATURE(LATE_EVENTS, 8, "An event that was drafted before a restriction could undo it.")
FEATURE(OVERTAKEN_ENDINGS, 8,
        "A revocation or a retirement was denied if another change of its version was "
        "recorded first.")
FEATURE(NAMED_AUTHORS, 8,
        "A run or a version could name no further authors, and a party that only completed a "
        "run was no author.")
FEATURE(OBSERVED_GATE_MODE, 8,
        "An observation stated neither the gate's mode nor an interval for its renewal.")
FEATURE(MEMBERS_NEED_QUORUM, 8,
        "A change of the members did not need the quorum for publishing a policy.")
FEATURE(UNDECLARED_SOURCES, 8,
        "A source version that declared no data did not make a version's data class unknown.")
FEATURE(ENDINGS_DEPEND_ON_RESULTS, 8,
        "A release or an override survived the compromise of a result that the policy "
        "required for it.")

/* Level 9. */
FEATURE(FURTHER_STOPS, 9,
        "A further suspension was denied, and so was a further quarantine or revocation that "
        "stopped no more than an earlier one.")
FEATURE(OVERTAKEN_REMOVALS, 9,
        "The end, failure or rollback of a deployment, and the removal of an alias, were "
        "denied if another change of their endpoint or model was recorded first.")
FEATURE(STOPPING_ROLLBACKS, 9, "A rollback for safety or fairness gave only a warning.")
FEATURE(BASE_QUARANTINES, 9, "A base could not be put in quarantine.")
FEATURE(RECIPES_NEED_INSPECTION, 9,
        "A recipe promoted a version that was registered without an inspection.")
FEATURE(WORST_MISSES_KEPT, 9,
        "A miss that was no failure could be dropped after an approval for production, or "
        "from a full archive.")
FEATURE(OBSERVATION_TERMS, 9,
        "A member could lack the search terms of observations, so clients did not use them.")

/* clang-format on */
#endif
