/* The schemas of the JSON that lib/auditor/review builds: the facts about a version, how two
 * versions differ in them, the open requests, and decided reviews. */
#include "server/api/schemas.h"

#define ACT_FIELDS                                                                             \
    TEXT("by", "The actor of its event."), TIME("time", "The time of its record."),            \
        HASH("event", "The hash of its event.")
#define CAUSE TEXT("cause", "The cause that its event states.", MAYBE)

SHARED_SCHEMA(document_view_schema, "DocumentView", "A document that an event names.",
              TEXT("role", "What it is to the event, such as reason or report."),
              HASH("hash", "Its digest or its commitment."),
              TEXT("state",
                   "This is present, missing, damaged, unreadable, erased or out_of_scope."),
              NUMBER("size", "Its size in bytes, if it is present.", MAYBE),
              TEXT("text", "The text of a reason, comment, purpose, rationale or model card.",
                   MAYBE),
              FLAG("truncated", "The text was cut at 64 KiB.", MAYBE),
              FLAG("proven", "For a model card, whether it is a file of the artifact.", MAYBE),
              FLAG("template", "The model card is an unfilled template.", MAYBE));

/* ---- inputs ---- */

SCHEMA(inheritance, "Inheritance", "Why a version has an input that it does not name.",
       TEXT("how", "This is source (an input of the version `from`), derived (the data set "
                   "`from` is derived from it) or attributed (by the ledger, to the weights)."),
       TEXT("from", "The subject through which it is inherited.", MAYBE));

#define INPUT_FIELDS                                                                           \
    TEXT("subject", "Its subject."), TEXT("state", "Its state, such as quarantined.", MAYBE),  \
        PART("inherited", &inheritance, "Present unless the version names it.", MAYBE)

SCHEMA(attestation, "FactAttestation", "An attestation of a data set or a base.", ACT_FIELDS,
       TEXT("kind", "Its kind, such as data_quality or data_sheet."),
       TEXT("check", "The name of a quality check.", MAYBE),
       TEXT("result", "The result of a quality check, or else the verdict on the signature."),
       HASH("digest", "The digest of the attested document."));
SCHEMA(input, "FactInput", "A base model, a data set or a source of a version.", INPUT_FIELDS,
       LIST("evidence", &attestation,
            "Each recorder's newest attestations of each kind and check that still count, "
            "newest first.",
            MAYBE),
       FLAG("evidence_partial", "Older attestations were not read.", MAYBE));
SCHEMA(licence, "FactLicence", "The licence of an input.",
       TEXT("input", "The subject of the input."),
       TEXT("licence", "The licence, if one is recorded.", MAYBE),
       TEXT("stated_by", "The subject whose record states it.", MAYBE));
SCHEMA(named_author, "FactNamedAuthor", "An author who did not register or start anything.",
       TEXT("principal", "The author."),
       TEXT("named_by",
            "Whose event names the author, who did not sign it. Absent if the author is "
            "instead a party to the completion of a run.",
            MAYBE));
SCHEMA(input_class, "FactClass", "The data class of an input.",
       TEXT("input", "The subject of the data set."),
       TEXT("data_class", "This is public, internal, confidential, personal or unknown."),
       TEXT("stated_by", "The data set whose records state it.", MAYBE));

/* ---- results ---- */

SCHEMA(act, "FactDecision", "A rejection or a retraction.", ACT_FIELDS, CAUSE);
SCHEMA(
    result, "FactResult", "An evaluation, an attestation or a risk assessment.", ACT_FIELDS,
    TEXT("kind", "The category of an evaluation, the kind of an attestation, or risk.", MAYBE),
    TEXT("suite", "The name of the suite.", MAYBE),
    HASH("suite_digest", "The digest of an evaluation's tests.", MAYBE),
    TEXT("result", "The recorded verdict, or the assessed tier.", MAYBE),
    {"metrics", API_TEXTS, .text = "The overall values as decimal numbers, by metric."},
    NUMBER("samples", "The number of samples.", MAYBE),
    TEXT("measured_model", "The model that the result file names.", MAYBE),
    FLAG("may_be_other_model",
         "The client that recorded it found that the result file may be about another model.",
         MAYBE),
    TEXT("version", "The version that it was recorded for, if that is another one.", MAYBE),
    TEXT("artifact", "How the measured artifact relates to this one.", MAYBE),
    TEXT("note", "The node's remark, for people.", MAYBE),
    TEXT("outcome", "How the policy judges an evaluation.", MAYBE),
    FLAG("counts", "It counts towards a requirement of the policy.", MAYBE),
    FLAG("blocks", "It prevents the approval.", MAYBE),
    TEXT("missed", "In a suite's history, why the run is a miss.", MAYBE),
    PART("retracted", &act, "In a suite's history, its retraction.", MAYBE),
    TEXT("signer_identities", "The names in the certificate of an attestation's signer.",
         .list = true, MAYBE),
    TEXT("signer_issuer", "The identity provider or authority that vouches for them.", MAYBE),
    TEXT("signer_note", "Why the signer of a valid signature is not named.", MAYBE),
    LIST("documents", &document_view_schema, "The documents that it names.", MAYBE));
SCHEMA(suite, "FactSuite", "The runs of one suite on an artifact and on its weights.",
       TEXT("kind", "The category of the evaluations."),
       TEXT("suite", "The name of the suite."),
       NUMBER("misses", "The number of runs that are misses."),
       TEXT("last_miss", "Why the newest of those is a miss.", MAYBE),
       FLAG("passed_after_misses", "The suite was passed after a miss."),
       NUMBER("omitted", "The number of older runs that are not listed."),
       FLAG("partial", "Still older runs were neither searched nor counted.", MAYBE),
       LIST("runs", &result, "The runs, oldest first."));

#define RESULTS_FIELDS(...)                                                                    \
    LIST("results", &result, "One result for each kind and suite.", __VA_ARGS__),              \
        LIST("other_results", &result, "The results that those do not include.", __VA_ARGS__)

/* ---- a version ---- */

SCHEMA(release, "FactRelease", "The release of a quarantine.", ACT_FIELDS);
SCHEMA(setback, "FactSetback", "An earlier decision against the same weights.", ACT_FIELDS,
       TEXT("type", "This is rejected, request_withdrawn, approval_withdrawn, quarantined or "
                    "revoked."),
       CAUSE, TEXT("environment", "The environment of the request or the approval.", MAYBE),
       TEXT("version", "The version that it concerns, if that is another one.", MAYBE),
       PART("released", &release, "The release of this quarantine.", MAYBE));
SCHEMA(retraction, "FactRetraction",
       "A retracted registration with content of the version or of an input.", ACT_FIELDS,
       NUMBER("index", "The record of the retraction."),
       TEXT("subject", "The retracted subject, which can be the version itself."),
       TEXT("content_of", "The version, or the input that has this content."),
       TEXT("model", "The model that it claimed.", MAYBE),
       TEXT("inputs", "The inputs that it claimed.", .list = true),
       TEXT("input_states", "What is recorded against those inputs, for people.", .list = true,
            MAYBE),
       TEXT("licence", "The licence that it claimed.", MAYBE),
       TEXT("data_class", "The data class that it claimed.", MAYBE),
       TEXT("signers", "The principals who signed the retraction.", .list = true),
       FLAG("void", "The retraction depends on a compromised key, so the claims apply again."),
       HASH("reason_digest", "The digest of the document with the reason."),
       PART("reason", &document_view_schema, "That document.", MAYBE));
SCHEMA(relative, "FactRelative", "Another version with the same weights.",
       TEXT("version", "Its subject."), HASH("manifest_root", "Its manifest root."));

SHARED_SCHEMA(facts_schema, "Facts", "The unverified facts about a version, for an approver.",
              TEXT("version", "Its subject."), TEXT("registered_by", "Who registered it."),
              TIME("registered", "When it was registered."),
              HASH("event", "The hash of its registration."),
              HASH("manifest_root", "Its manifest root."),
              TEXT("kind", "Its kind, such as adapter.", MAYBE),
              TEXT("hosted", "The identifier of a hosted model.", MAYBE),
              TEXT("location", "Where its author states that the files came from.", MAYBE),
              FLAG("pickle", "The artifact contains a pickle.", MAYBE),
              PART("config", &adapter_config_schema, "Its configuration.", MAYBE),
              TEXT("authors", "The principals who count as its authors.", .list = true),
              LIST("named_authors", &named_author, "Those of them who are only named.", MAYBE),
              PART("base", &input, "The base model that it names.", MAYBE),
              LIST("data", &input, "Its data sets, including inherited ones."),
              LIST("sources", &input, "The versions that it is made from, and their bases."),
              TEXT("inputs_incomplete", "Why it may have inputs that are not listed.", MAYBE),
              TEXT("data_class", "The class of its data, which can be unknown."),
              LIST("data_classes", &input_class, "The classes of its data sets."),
              LIST("licences", &licence, "The licences of its inputs.", MAYBE),
              RESULTS_FIELDS(.optional = false),
              NUMBER("results_omitted", "The number of results that are not listed.", MAYBE),
              LIST("runs", &suite, "The history of each suite."),
              LIST("rejections", &act, "The rejections of this version."),
              LIST("setbacks", &setback, "The decisions against its weights, oldest first."),
              LIST("retractions", &retraction, "Retracted claims, oldest first.", MAYBE),
              LIST("same_weights", &relative, "The others that `runs` and `setbacks` cover."),
              TEXT("limits", "Which lists may be incomplete, and why.", .list = true, MAYBE),
              TEXT("limit_of_runs", "The one of `limits` that is about old runs.", MAYBE));
SHARED_SCHEMA(version_in_use_schema, "VersionInUse",
              "The version of the same model that is in use in the environment.",
              TEXT("version", "Its subject."),
              TEXT("endpoint", "The endpoint at which it is live.", MAYBE),
              RESULTS_FIELDS(MAYBE),
              TEXT("changes", "The differences from it, for people.", .list = true));

/* ---- two versions ---- */

#define STATE_FIELDS                                                                           \
    TEXT("state", "This is same, different or unknown."),                                      \
        TEXT("reason", "Why the comparison is impossible or incomplete.", MAYBE)

SCHEMA(changed_input, "DiffInput", "An input of either version.", INPUT_FIELDS,
       TEXT("kind", "This is base, data or source."),
       TEXT("change", "This is added, removed, kept or unknown."),
       TEXT("reason", "Why the new version may still depend on it.", MAYBE),
       PART("was_inherited", &inheritance, "How the old version had a kept input.", MAYBE));
SHARED_SCHEMA(diff_inputs_schema, "DiffInputs", "How the inputs differ.", STATE_FIELDS,
              LIST("items", &changed_input, "The inputs of both versions."));

SCHEMA(run, "DiffTrainingRun", "The training run of a version.",
       TEXT("subject", "Its subject."), TEXT("by", "Who started it."),
       TIME("time", "When its start was recorded."));
SCHEMA(setting, "DiffSetting", "A hyper-parameter that differs.", TEXT("key", "Its path."),
       TEXT("from", "The old value.", MAYBE), TEXT("to", "The new value.", MAYBE));
SCHEMA(part, "DiffTrainingPart", "One aspect of two training runs.",
       TEXT("what",
            "This is method, code, hyper_parameters, seed, image, accelerator or merge."),
       STATE_FIELDS, TEXT("from", "The old value.", MAYBE), TEXT("to", "The new value.", MAYBE),
       LIST("keys", &setting, "The hyper-parameters that differ.", MAYBE),
       NUMBER("keys_omitted", "The number of those that are not listed.", MAYBE));
SCHEMA(reproduction, "DiffReproduction",
       "Another person's run with the same inputs and output.", TEXT("run", "Its subject."),
       TEXT("by", "Who completed it."), TIME("time", "When its completion was recorded."));
SHARED_SCHEMA(diff_training_schema, "DiffTraining", "How the training runs differ.",
              STATE_FIELDS, PART("from", &run, "The old version's run.", MAYBE),
              PART("to", &run, "The new version's run.", MAYBE),
              LIST("parts", &part, "The aspects that are compared."),
              TEXT("missing", "What is lacking to repeat the new run.", .list = true),
              LIST("reproduced", &reproduction, "The runs that reproduce the new one."),
              TEXT("limits", "Why that list may be incomplete.", .list = true, MAYBE));

/* ---- pending ---- */

SCHEMA(vote, "Approval", "One person's approval.", TEXT("by", "The approver."),
       TIME("time", "The time of the approval."), HASH("event", "The hash of its event."),
       TEXT("lost", "Why it no longer counts.", MAYBE));

SCHEMA(comment, "Comment", "A question or an answer about a request.",
       HASH("event", "The hash of its event."), NUMBER("index", "The number of its record."),
       TEXT("by", "The writer."), TIME("time", "The time of its record."),
       TEXT("file", "The path of the file that it is about.", MAYBE),
       HASH("answers", "For an answer, the hash of its question.", MAYBE),
       FLAG("answered", "For a question, whether another person has answered it.", MAYBE),
       PART("comment", &document_view_schema, "The text, if the server has a document store.",
            MAYBE));

SCHEMA(other_comment, "OtherComment", "A comment on the version, outside the discussion.",
       HASH("event", "The hash of its event."), TEXT("type", "The type of that event."),
       TEXT("by", "The writer."), TIME("time", "The time of its record."),
       PART("comment", &document_view_schema, "The text."));
SCHEMA(change, "RequestChange", "The change request that an approval request names.",
       TEXT("subject", "Its subject."), TEXT("model", "The model that it is about.", MAYBE),
       TEXT("kind", "The kind of change.", MAYBE), TEXT("by", "The requester."),
       TIME("time", "The time of its record."),
       PART("rationale", &document_view_schema, "Its rationale.", MAYBE));
SCHEMA(metric, "RequestMetric", "A metric, with the policy's threshold for it.",
       TEXT("category", "The category of the evaluation."),
       TEXT("suite", "The name of the suite."), TEXT("name", "The name of the metric."),
       TEXT("group", "The measured group.", MAYBE),
       TEXT("value", "The value, as a decimal number.", MAYBE),
       TEXT("value_in_use", "The value of the version in use.", MAYBE),
       TEXT("threshold", "The threshold, for people.", MAYBE),
       TEXT("limit", "The number that the value is compared with.", MAYBE),
       TEXT("outcome",
            "This is met, missed, lacking, too_few, no_baseline or not_judged. The last is a "
            "relative limit with nothing to compare, which does not prevent the approval.",
            MAYBE));
SCHEMA(later, "LaterRecord", "The newest of the records that say the same about a subject.",
       ACT_FIELDS, NUMBER("index", "The number of its record."),
       TEXT("type", "The type of its event."), TEXT("subject", "The subject of its event."),
       TEXT("text", "What it says, for people."),
       NUMBER("count", "The number of such records."),
       FLAG("breach", "It is a monitoring breach that has not ended."),
       TEXT("note", "It is a failure that does not block the version; for people.", MAYBE));
SCHEMA(last_approval, "LastApproval", "The last promotion of a version in an environment.",
       ACT_FIELDS, TEXT("recipe", "The recipe that approved it.", MAYBE),
       FLAG("unchanged",
            "The request renews the version in use, so `diff` compares it with itself."),
       TEXT("stopped", "Why the version may not run there now.", MAYBE),
       LIST("since", &later, "What was recorded since, oldest first."),
       TEXT("limits", "Why that list may be incomplete.", .list = true, MAYBE));

SCHEMA(concern, "Concern", "Something that an approver must not overlook.",
       TEXT("kind", "Its kind, such as blocking_result. Later releases may add kinds."),
       TEXT("severity", "This is danger, warning or note."),
       TEXT("text", "What it says, for people."),
       TEXT("type", "The type of a named warning, such as other_base.", MAYBE),
       TEXT("subject", "The subject that it is about.", MAYBE),
       TEXT("suite", "The suite that it is about.", MAYBE),
       TEXT("metric", "The metric that misses its threshold.", MAYBE),
       TEXT("file", "The path of the file that it is about.", MAYBE),
       TEXT("requirement", "The element of `policy_asks` that is unmet.", MAYBE),
       HASH("event", "The hash of the result that it is about.", MAYBE),
       NUMBER("record", "The number of the record that causes it.", MAYBE),
       NUMBER("count",
              "The number of inputs, files, decisions or questions that it stands for.",
              MAYBE));

SCHEMA(demand_facts, "RequirementFacts", "What a requirement states.", DEMAND_FACT_FIELDS);

SCHEMA(job, "ReviewJob", "The CI job that an event names, as the event's actor states it.",
       TEXT("step", "This is run, registration, result or request."),
       TEXT("suite", "The suite of a result, or else its kind.", MAYBE),
       HASH("event", "The hash of the event."), TEXT("by", "The actor of the event."),
       HASH("hash", "The commitment to the job document."),
       TEXT("state", "The state of that document, as in DocumentView."),
       TEXT("url", "The link to the job, only if it is an https URL.", MAYBE),
       TEXT("text", "That link, or else what the document says.", MAYBE));

SCHEMA(request, "ApprovalRequest", "A request for approval.",
       HASH("request", "The hash of the request's event."),
       TEXT("version", "The subject of the version."),
       TEXT("environment", "The name of the environment."), TEXT("by", "The requester."),
       TIME("time", "The time of the request."),
       TIME("expires", "When the request expires.", MAYBE),
       LIST("approvals", &vote, "The approvals so far."),
       TEXT("options", "The options that name this request in `tally approve`."),
       NUMBER("approvals_missing", "The number of approvals that the policy still requires.",
              MAYBE),
       TEXT("policy_asks", "The requirements of the policy.", .list = true, MAYBE),
       TEXT("policy_lacks", "For each requirement, the unmet part or an empty string.",
            .list = true, MAYBE),
       LIST("policy_facts", &demand_facts, "The facts of each requirement.", MAYBE),
       LIST("warnings", &check_warning_schema, "The warnings for approvers.", MAYBE),
       LIST("concerns", &concern,
            "Everything that an approver must not overlook, including `warnings`.", MAYBE),
       TEXT("tier", "The risk tier that selects the policy's requirements.", MAYBE),
       FLAG("ready", "No approval is missing.", MAYBE),
       FLAG("renewal", "The version was approved there before.", MAYBE),
       PART("last_approval", &last_approval, "That approval, or one that was withdrawn.",
            MAYBE),
       TEXT("not_for_you", "Why the request does not wait for the principal.", MAYBE),
       FLAG("voted", "That is because the principal has already approved it.", MAYBE),
       LIST("discussion", &comment, "The questions and answers, oldest first.", MAYBE),
       NUMBER("unanswered", "The number of questions without an answer.", MAYBE),
       FLAG("to_answer", "A question waits for the principal's answer.", MAYBE),
       PART("facts", &facts_schema, "The artifact, its inputs and its results.", MAYBE),
       PART("active", &version_in_use_schema,
            "The version in use, and the differences from it.", MAYBE),
       PART("diff", &diff_schema, "How the version differs from the one in use.", MAYBE),
       LIST("metrics", &metric, "The metrics and their thresholds.", MAYBE),
       NUMBER("metrics_omitted", "The number of metrics that are not listed.", MAYBE),
       TEXT("version_in_use", "The version that relative thresholds compare with.", MAYBE),
       PART("reason", &document_view_schema, "The requester's reason.", MAYBE),
       LIST("documents", &document_view_schema, "The request's other documents.", MAYBE),
       PART("model_card", &document_view_schema, "The version's model card.", MAYBE),
       LIST("comments", &other_comment, "The other comments on the version.", MAYBE),
       LIST("jobs", &job, "The jobs of the run, the registration, the results and the request.",
            MAYBE),
       PART("change", &change, "The change request that caused it.", MAYBE),
       TEXT("why", "Why a stuck request cannot be completed.", MAYBE),
       FLAG("again", "A new request could replace the stuck one.", MAYBE));

SHARED_SCHEMA(pending_schema, "Pending", "The output of `tally pending --json`.",
              LIST("requests", &request, "The open requests, oldest first."),
              LIST("stuck", &request, "The requests that can no longer be completed."),
              LIST("others", &task_schema, "The other tasks."),
              NUMBER("hidden", "The number of requests that do not wait for the principal."),
              {"names", API_TEXTS,
               .text = "People's names by principal, if the server has a document store.",
               MAYBE});

/* ---- a decided review ---- */

SCHEMA(decision, "ReviewDecision", "A record in which somebody decided on a review.",
       ACT_FIELDS, NUMBER("index", "The number of its record."),
       TEXT("kind", "This is promotion, rejection, withdrawal (of the request) or vote."),
       TEXT("environment", "The name of the environment."), CAUSE,
       TEXT("recipe", "The recipe by which a promotion approved the version.", MAYBE));
SCHEMA(since, "SinceDecision", "The unverified present state of a version after a decision.",
       FLAG("may_run", "The version may run in the environment now."),
       TEXT("why", "The explanation of that answer, for people."),
       LIST("warnings", &check_warning_schema, "The warnings of that answer."),
       NUMBER("policy_version", "The version of the policy in force now, or 0."),
       TEXT("version_live", "Another version of the model that is live there now.", MAYBE),
       TEXT("live_stopped", "Why that version may not run there, if it may not.", MAYBE),
       LIST("records", &later, "What was recorded after the decision, oldest first."),
       TEXT("limits", "Why that list may be incomplete.", .list = true, MAYBE));
SHARED_SCHEMA(
    decided_schema, "DecidedReview", "The output of `tally pending --decided --json`.",
    PART("decision", &decision, "The decision."),
    NUMBER("size", "The review covers so many records: all before the decision's batch."),
    NUMBER("policy_version", "The version of the policy in force then, or 0."),
    FLAG("votes_counted",
         "The ledger has stored that the promotion counted each vote that is not `lost`."),
    PART("review", &request,
         "The request as it was then. For a promotion without a request, `by` is empty, and "
         "`request` and `time` are zero."),
    PART("since", &since, "What has happened since."),
    LIST("decisions", &decision, "All decisions and votes on the version, oldest first."),
    {"names", API_TEXTS, .text = "People's present names, if the server has a document store.",
     MAYBE});
