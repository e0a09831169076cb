/* The event types for inputs, environments, models, training runs, versions and attestations.
 *
 * Approvers read the identifier of a hosted model, whereas approvals and findings attach to
 * hashes. A registration in which they disagree is therefore malformed, and is refused here
 * before any rule runs. */
#include <string.h>

#include "crypto/hash.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/event.h"
#include "formats/event/hosted.h"
#include "formats/event/rows/rows.h"

/* ---- hosted models and prompts --------------------------------------------------------- */

static const struct tally_hash none;

static bool equals(ProtobufCBinaryData data, const struct tally_hash *hash)
{
    return data.len == sizeof hash->bytes && memcmp(data.data, hash->bytes, data.len) == 0;
}

/* Is `digest` the only alias of this kind? Zeros mean that there must be none. */
static bool has_only(const Tally__Artifact *artifact, const char *kind,
                     const struct tally_hash *digest)
{
    size_t count = 0;

    for (size_t i = 0; i < artifact->n_aliases; i++) {
        if (strcmp(artifact->aliases[i]->kind, kind) != 0) continue;
        if (!equals(artifact->aliases[i]->digest, digest)) return false;
        count++;
    }
    return count == (hash_is_zero(digest) ? 0 : 1);
}

/* A rule compares the manifest root with that of the weights. A behaviour digest would let the
 * version share results, although no gate could compare it with the files. */
static const char *check_prompts(const Tally__Event *event, ProtobufCBinaryData files_root)
{
    if (event->payload_case != TALLY__EVENT__PAYLOAD_VERSION_REGISTERED)
        return "files_root must be absent without hosted";
    if (equals(files_root, &none)) return "files_root must be the manifest root of a folder";
    if (event->n_artifacts != 1 || !has_only(event->artifacts[0], "weights", &none) ||
        !has_only(event->artifacts[0], EVENT_ALIAS_BEHAVIOUR, &none))
        return "a version that consists of prompts has one artifact, without the aliases "
               "weights and behaviour";
    return NULL;
}

/* `hosted` and `files_root` are the fields of the payload. Returns the fault, or NULL. */
static const char *check_hosted(const Tally__Event *event, const char *hosted,
                                ProtobufCBinaryData files_root)
{
    struct tally_hash digest, files, any, root;
    struct hosted parsed;

    if (hosted[0] == '\0') return files_root.len == 0 ? NULL : check_prompts(event, files_root);
    if (hosted_parse(hosted, &parsed, NULL) != TALLY_OK ||
        strcmp(parsed.identifier, hosted) != 0)
        return "hosted must be a canonical identifier, as 'tally register --hosted' writes it";
    hosted_no_files(&files);
    hosted_any_files(&any);
    if (equals(files_root, &files) || equals(files_root, &any) || equals(files_root, &none))
        return "files_root must be the manifest root of a folder";
    canon_hash(&files, files_root);
    hosted_digest(hosted, &digest);
    hosted_root(&digest, &files, &root);
    const Tally__Artifact *artifact = event->n_artifacts == 1 ? event->artifacts[0] : NULL;

    if (artifact == NULL || !equals(artifact->manifest_root, &root))
        return "a hosted model has one artifact, whose manifest root must follow from hosted "
               "and files_root";
    if (!has_only(artifact, EVENT_ALIAS_PRIMARY, &parsed.weights) ||
        !has_only(artifact, EVENT_ALIAS_SECONDARY, &parsed.wider) ||
        !has_only(artifact, EVENT_ALIAS_BEHAVIOUR, &root) ||
        !has_only(artifact, "weights", &none))
        return "the weight and behaviour digests of a hosted model must follow from hosted";
    return NULL;
}

/* ---- the types ------------------------------------------------------------------------- */

#define NAMED(example)                                                                         \
    FIELD_TEXT("name", example, "its name at its source"),                                     \
        FIELD_TEXT("source", "https://hub.example/acme",                                       \
                   "the location that it was obtained from", MAYBE),                           \
        FIELD_TEXT("revision", "8b1f2c", "its revision at the source", MAYBE),                 \
        FIELD_TEXT("licence", "apache-2.0",                                                    \
                   "its licence, as an SPDX identifier or expression", MAYBE, INTO(licence))

#define HOSTED                                                                                 \
    FIELD_TEXT("hosted", NULL,                                                                 \
               "the identifier of a model that runs at a provider, as PROVIDER:ID; needs "     \
               "feature level 5",                                                              \
               MAYBE, INTO(hosted)),                                                           \
        FIELD_HASH("files_root",                                                               \
                   "the prompts and settings of a version without weights of its own, or of "  \
                   "a hosted base, identified by their manifest "                              \
                   "root",                                                                     \
                   MAYBE, INTO(files_root))

static const struct event_field base_model_registered[] = {NAMED("Acme/Base-7B"), HOSTED};
static const char *check_base(const Tally__Event *event)
{
    const Tally__BaseModelRegistered *base = event->base_model_registered;

    return check_hosted(event, base->hosted, base->files_root);
}
EVENT_TYPE(base_model_registered, "base_model.registered",
           "a base model was registered with its artifact", .subject = SUBJECT_BASE,
           .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES, .effect = EFFECT_REGISTERS,
           .artifact = "weights", .policy = 19, .check = check_base);

static const struct event_field base_model_status[] = {
    FIELD_ENUM("status", "the new status of the base model", INTO(bytes_changed.status)),
    FIELD_HASH("manifest_root", "the affected artifact, identified by its manifest root",
               INTO(bytes_changed.manifest_root)),
    FIELD_HASH("advisory_digest", "the advisory or the report, identified by its digest",
               DOCUMENT, MAYBE),
    FIELD_ENUM("cause", "the cause of a quarantine", MAYBE, INTO(bytes_changed.cause)),
    FIELD_HASH("quarantine", "the hash of the quarantine event that a release ends", MAYBE,
               INTO(bytes_changed.quarantine)),
};
static const char *check_status(const Tally__Event *event)
{
    const Tally__BaseModelStatus *base = event->base_model_status;

    if (base->cause != 0 && base->status != TALLY__BASE_STATUS__BASE_STATUS_QUARANTINED)
        return "base_model_status.cause needs the status quarantined";
    if ((base->quarantine.len > 0) !=
        (base->status == TALLY__BASE_STATUS__BASE_STATUS_RELEASED))
        return "base_model_status.quarantine must be present exactly for the status released";
    return NULL;
}
EVENT_TYPE(base_model_status, "base_model.status",
           "a base model received an advisory, or was deprecated, quarantined, released or "
           "revoked",
           .subject = SUBJECT_BASE, .roles = AUTHOR, .head = HEAD_MOVES, .policy = 20,
           .check = check_status);

static const struct event_field dataset_registered[] = {
    NAMED("acme/loans-2025"),
    FIELD_SUBJECT("derived_from", SUBJECT_ANY, NULL,
                  "what it was made from, whose findings and licences it inherits: data sets "
                  "(needs feature level 5), or the bases and versions that generated it (needs "
                  "feature level 6)",
                  MAYBE, SORTED, INTO_ITEMS(derived_from)),
    FIELD_SUBJECT("shares_files_with", SUBJECT_DATASET, NULL,
                  "data sets with which it has a file in common, if the listed files do not "
                  "show that; needs feature level 5",
                  MAYBE, SORTED, INTO_ITEMS(shares_files_with)),
    FIELD_ENUM("data_class", "the class of the data; needs feature level 7", MAYBE,
               INTO(stated_class)),
};
static const char *check_sources(const Tally__Event *event)
{
    for (size_t i = 0; i < event->dataset_registered->n_derived_from; i++) {
        const enum event_subject_kind kind =
            event_subject_kind(event->dataset_registered->derived_from[i], NULL);

        if (kind != SUBJECT_DATASET && kind != SUBJECT_BASE && kind != SUBJECT_VERSION)
            return "dataset_registered.derived_from must name data sets, bases or versions";
    }
    return NULL;
}
EVENT_TYPE(dataset_registered, "dataset.registered",
           "a data set was registered with its artifact", .subject = SUBJECT_DATASET,
           .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES, .effect = EFFECT_REGISTERS,
           .artifact = "data", .policy = 21, .check = check_sources);

static const struct event_field dataset_quarantined[] = {
    FIELD_HASH("manifest_root", "the data set, identified by its manifest root",
               INTO(bytes_changed.manifest_root)),
    FIELD_ENUM("cause", "the cause", INTO(bytes_changed.cause)),
    FIELD_HASH("report_digest", "the report, identified by its digest", DOCUMENT, MAYBE),
};
EVENT_TYPE(dataset_quarantined, "dataset.quarantined",
           "a data set was quarantined and may not be used until it is released",
           .subject = SUBJECT_DATASET, .roles = AUTHOR | EVALUATOR | AUDITOR,
           .head = HEAD_MOVES, .policy = 22);

static const struct event_field dataset_released[] = {
    FIELD_HASH("manifest_root", "the data set, identified by its manifest root",
               INTO(bytes_changed.manifest_root)),
    FIELD_HASH("quarantine", "the hash of the quarantine event to end",
               INTO(bytes_changed.quarantine)),
    FIELD_HASH("report_digest",
               "the report that justifies the release, identified by its digest", DOCUMENT),
};
EVENT_TYPE(dataset_released, "dataset.released", "a data set was released from quarantine",
           .subject = SUBJECT_DATASET, .roles = AUTHOR, .head = HEAD_MOVES, .policy = 23);

static const struct event_field dataset_consent_withdrawn[] = {
    FIELD_HASH("manifest_root", "the data set, identified by its manifest root",
               INTO(bytes_changed.manifest_root)),
    FIELD_ENUM("scope", "whether all or part of the data set is affected"),
    FIELD_NUMBER("records_count", 0, 0, "3",
                 "the number of affected data records; 0 means unknown"),
    FIELD_TIME("effective_ms", "1790000000000", "the time from which the data may not be used",
               INTO(bytes_changed.effective_ms)),
};
EVENT_TYPE(dataset_consent_withdrawn, "dataset.consent_withdrawn",
           "people withdrew their consent to the use of their data", .subject = SUBJECT_DATASET,
           .roles = AUTHOR, .head = HEAD_MOVES, .policy = 24);

static const struct event_field code_registered[] = {NAMED("acme/trainer")};
EVENT_TYPE(code_registered, "code.registered",
           "training or evaluation code was registered with its artifact",
           .subject = SUBJECT_CODE, .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .artifact = "code", .policy = 25);

static const struct event_field environment_registered[] = {
    FIELD_ENUM("kind", "the kind of environment", INTO(environment_registered.kind)),
    FIELD_SUBJECT("site", SUBJECT_SITE, "organisation/acme/site/oslo",
                  "the site of the environment", MAYBE, INTO(environment_registered.site)),
};
EVENT_TYPE(environment_registered, "environment.registered",
           "an environment was registered, for which versions can be approved",
           .subject = SUBJECT_ENVIRONMENT, .roles = ADMIN, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .policy = 26);

static const struct event_field endpoint_registered[] = {
    FIELD_SEGMENT("environment", "production", "the name of a registered environment",
                  INTO(environment)),
    FIELD_ENUM("kind", "the kind of endpoint"),
};
EVENT_TYPE(endpoint_registered, "endpoint.registered",
           "an endpoint that serves models in an environment was registered",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .policy = 27, .facts = FACT_ENVIRONMENT);

static const struct event_field model_created[] = {
    FIELD_TEXT("name", "Credit scorer", "the model's display name"),
    FIELD_SUBJECT("owner", SUBJECT_PRINCIPAL, "principal/author",
                  "the principal responsible for the model", INTO(model.owner)),
    FIELD_ENUM("risk_tier", "the model's risk tier", INTO(model.tier)),
};
EVENT_TYPE(model_created, "model.created", "a model was created with an owner and a risk tier",
           .subject = SUBJECT_MODEL, .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .policy = 28, .facts = FACT_TIER);

static const struct event_field model_updated[] = {
    FIELD_SUBJECT("owner", SUBJECT_PRINCIPAL, "principal/author",
                  "the new owner; if absent, the owner is unchanged", MAYBE, INTO(model.owner)),
    FIELD_ENUM("risk_tier", "the new risk tier; if absent, the tier is unchanged", MAYBE,
               INTO(model.tier)),
};
static const char *check_model_updated(const Tally__Event *event)
{
    if (event->model_updated->owner[0] != '\0' || event->model_updated->risk_tier != 0) {
        return NULL;
    }
    return "model_updated must have an owner or a risk_tier";
}
EVENT_TYPE(model_updated, "model.updated", "the owner or the risk tier of a model was changed",
           .subject = SUBJECT_MODEL, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES,
           .policy = 29, .facts = FACT_TIER, .check = check_model_updated);

static const struct event_field model_archived[] = {
    FIELD_ENUM("cause", "the cause"),
    FIELD_SUBJECT("successor", SUBJECT_MODEL, NULL, "the model that replaces it", MAYBE),
};
static const char *check_archived(const Tally__Event *event)
{
    if (strcmp(event->model_archived->successor, event->subject) != 0) return NULL;
    return "model_archived.successor must be a different model";
}
EVENT_TYPE(model_archived, "model.archived",
           "a model was archived, so nothing more can be registered under it",
           .subject = SUBJECT_MODEL, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES,
           .effect = EFFECT_ENDS, .policy = 30, .facts = FACT_TIER, .check = check_archived);

static const struct event_field change_requested[] = {
    FIELD_SUBJECT("model", SUBJECT_MODEL, "model/credit-scorer", "the model to change",
                  INTO(change_requested.model)),
    FIELD_ENUM("kind", "the kind of change"),
    FIELD_ENUM("expected_tier", "the risk tier expected after the change", MAYBE),
    FIELD_ENUM("substantial_modification",
               "whether the change is expected to be a substantial modification", MAYBE),
    FIELD_HASH("rationale_digest", "the rationale, identified by its digest", DOCUMENT),
};
EVENT_TYPE(change_requested, "change.requested", "a change to a model was requested",
           .subject = SUBJECT_REQUEST, .roles = AUTHOR | DEPLOYER, .need = NEED_NEW,
           .head = HEAD_MOVES, .effect = EFFECT_REGISTERS, .policy = 31,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

#define AUTHORS                                                                                \
    FIELD_SUBJECT(                                                                             \
        "authors", SUBJECT_PRINCIPAL, NULL,                                                    \
        "up to 8 registered principals who count as further authors without signing, "         \
        "such as the person who started the job; needs feature level 8",                       \
        MAYBE, SORTED, INTO_ITEMS(authors))
enum { AUTHORS_MAX = 8 };

static const struct event_field run_started[] = {
    FIELD_ENUM("method", "the training method"),
    FIELD_HASH("hyper_parameters_digest",
               "the complete training configuration, identified by its digest", DOCUMENT),
    FIELD_NUMBER("seed", 0, 0, "42", "the random seed"),
    FIELD_HASH(
        "image_digest",
        "the container image or software environment of the run, identified by its digest",
        MAYBE),
    FIELD_SEGMENT("accelerator", "h100-80gb", "the type of accelerator", MAYBE),
    FIELD_NUMBER("accelerators_count", 0, 0, "8", "the number of accelerators"),
    AUTHORS,
};
static const char *check_started(const Tally__Event *event)
{
    if (event->run_started->n_authors <= AUTHORS_MAX) return NULL;
    return "run_started.authors must have at most 8 principals";
}
EVENT_TYPE(
    run_started, "run.started",
    "a training run started, with the base and the data that it references",
    .subject = SUBJECT_RUN, .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES,
    .effect = EFFECT_REGISTERS, .policy = 32, .facts = FACT_TIER, .check = check_started,
    .refs = {
        REF(REL_BASE, REF_REQUIRED, "the base model or version that the run starts from",
            EVENT_BASE_MODEL_REGISTERED, EVENT_VERSION_REGISTERED),
        REF(REL_TRAINED_ON, 0, "a data set that the run trains on", EVENT_DATASET_REGISTERED),
        REF(REL_PRODUCED_BY, 0, "the code that the run executes", EVENT_CODE_REGISTERED)});

static const struct event_field run_completed[] = {
    FIELD_HASH("output_root", "the run's output, identified by its manifest root",
               INTO(run_completed.output_root)),
    FIELD_PART("effort", &event_part_effort, "the compute, energy and time that the run used"),
    FIELD_HASH("log_digest", "the training log, identified by its digest", DOCUMENT, MAYBE),
    FIELD_PART("metrics", &event_part_metric, "the metrics that training reported", MAYBE,
               SHOWN),
};
static const char *check_completed(const Tally__Event *event)
{
    if (event->run_completed->effort->compute_flop->value >= 0) return NULL;
    return "run_completed.effort.compute_flop must not be negative";
}
EVENT_TYPE(run_completed, "run.completed", "a training run completed and produced an artifact",
           .subject = SUBJECT_RUN, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES,
           .effect = EFFECT_ENDS, .policy = 33, .facts = FACT_TIER, .check = check_completed);

static const struct event_field run_failed[] = {
    FIELD_ENUM("cause", "the cause"),
    FIELD_PART("effort", &event_part_effort,
               "the compute, energy and time that the run used before it failed"),
    FIELD_HASH("log_digest", "the training log, identified by its digest", DOCUMENT, MAYBE),
};
static const char *check_failed(const Tally__Event *event)
{
    if (event->run_failed->effort->compute_flop->value >= 0) return NULL;
    return "run_failed.effort.compute_flop must not be negative";
}
EVENT_TYPE(run_failed, "run.failed", "a training run ended without a result",
           .subject = SUBJECT_RUN, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES,
           .effect = EFFECT_FAILS, .policy = 34, .facts = FACT_TIER, .check = check_failed);

static const struct event_field config_view[] = {
    FIELD_SEGMENT("schema", "peft", "the file's format: peft, mlx-lm, adapterhub or unknown"),
    FIELD_HASH("raw_digest", "the SHA-256 of the configuration file"),
    FIELD_TEXT("method", "LORA", "the method named in the file", MAYBE),
    FIELD_TEXT("base_name", "Acme/Base-7B",
               "the base model named in the file; only a hint, because a name does not "
               "identify an artifact",
               MAYBE),
    FIELD_TEXT("base_revision", NULL, "the base model's revision named in the file", MAYBE),
    FIELD_NUMBER("rank", 0, 0, "16", "the adapter's rank"),
    FIELD_PART("alpha", &event_part_decimal, "the adapter's scaling parameter", MAYBE),
    FIELD_TEXT("target_modules", "q_proj", "the adapted modules, sorted and without duplicates",
               MAYBE, SORTED),
    FIELD_TEXT(
        "target_pattern", NULL,
        "the regular expression for the adapted modules, if the file has one instead of a list",
        MAYBE),
};
static const struct event_message part_config_view = EVENT_MESSAGE(config_view, config_view);

static const struct event_field merge_source[] = {
    FIELD_SUBJECT("version", SUBJECT_VERSION, "model/credit-scorer/version/6",
                  "the source version"),
    FIELD_HASH("manifest_root", "the version's artifact, identified by its manifest root"),
    FIELD_PART("weight", &event_part_decimal, "the weight of this source in the merge", MAYBE,
               SHOWN),
};
static const struct event_message part_merge_source = EVENT_MESSAGE(merge_source, merge_source);
static const struct event_field merge_recipe[] = {
    FIELD_ENUM("method", "the merge method"),
    FIELD_HASH("recipe_digest", "the complete recipe, identified by its digest"),
    FIELD_PART("sources", &part_merge_source, "the versions that were merged"),
};
static const struct event_message part_merge = EVENT_MESSAGE(merge_recipe, merge_recipe);

static const struct event_field version_registered[] = {
    FIELD_ENUM("kind", "the kind of artifact", INTO(version_registered.kind)),
    FIELD_SUBJECT("base_model", SUBJECT_BASE, "base/acme-base-7b",
                  "the base model, which must already be registered",
                  INTO(version_registered.base)),
    FIELD_PART("config", &part_config_view, "a summary of the adapter's configuration file",
               MAYBE, SHOWN),
    FIELD_FLAG("pickle", "whether a file of the artifact can run code when it is loaded",
               INTO(version_registered.pickle)),
    FIELD_SEGMENT(
        "run", NULL,
        "the name of the run that produced it, as in model/<name>/run/<run> of the same model",
        MAYBE, INTO(version_registered.run)),
    FIELD_HASH("tokenizer_root", "the version's tokenizer, identified by its manifest root",
               MAYBE),
    FIELD_PART("merge", &part_merge, "the merge recipe; only for VERSION_KIND_MERGE", MAYBE),
    HOSTED,
    AUTHORS,
};
static const char *check_version(const Tally__Event *event)
{
    const Tally__VersionRegistered *version = event->version_registered;

    if (version->n_authors > AUTHORS_MAX)
        return "version_registered.authors must have at most 8 principals";
    if (version->merge == NULL || version->kind == TALLY__VERSION_KIND__VERSION_KIND_MERGE) {
        return check_hosted(event, version->hosted, version->files_root);
    }
    return "version_registered.merge must be absent when kind is not VERSION_KIND_MERGE";
}
static bool view_merged(const Tally__Event *event, struct arena *arena, struct event *to)
{
    const Tally__MergeRecipe *from = event->version_registered->merge;
    struct event_merged *merged;

    if (from == NULL) return true;
    merged = arena_zalloc(arena, from->n_sources, sizeof *merged);
    for (size_t i = 0; merged != NULL && i < from->n_sources; i++) {
        merged[i].version = from->sources[i]->version;
        canon_hash(&merged[i].manifest_root, from->sources[i]->manifest_root);
    }
    to->version_registered.merged = merged;
    to->version_registered.merged_count = (uint32_t)from->n_sources;
    return merged != NULL;
}
EVENT_TYPE(version_registered, "version.registered",
           "a model version was registered with its artifact and its base",
           .subject = SUBJECT_VERSION, .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .artifact = "adapter", .policy = 35,
           .facts = FACT_TIER | FACT_KIND, .check = check_version, .view = view_merged,
           .refs = {REF(REL_BASE, REF_REQUIRED | REF_PINNED,
                        "the registration of the version's base model",
                        EVENT_BASE_MODEL_REGISTERED),
                    REF(REL_TRAINED_ON, 0, "a data set that the version was trained on",
                        EVENT_DATASET_REGISTERED),
                    REF(REL_MERGES, 0, "a source version that was merged or quantised",
                        EVENT_VERSION_REGISTERED)});

static const struct event_field attestation_attached[] = {
    FIELD_ENUM("kind", "the kind of attestation", INTO(judged.kind)),
    FIELD_HASH("digest", "the document or bundle, identified by its digest", DOCUMENT),
    FIELD_ENUM("verdict", "the verifier's verdict", INTO(judged.verdict)),
    FIELD_SEGMENT("verifier", "tally-0.1",
                  "the name and version of the verifying program; the suffix '-signature-only' "
                  "means that it compared no files",
                  INTO(judged.verifier)),
    FIELD_HASH("trust_digest",
               "the digest of the key or root certificate used for verification; absent only "
               "if the verdict is UNSIGNED",
               MAYBE, SHOWN),
    FIELD_HASH("manifest_root",
               "the subject's artifact, identified by its manifest root; absent if it has none",
               MAYBE, INTO(judged.manifest_root)),
    FIELD_TEXT("predicate", NULL, "the predicate type of an in-toto statement", MAYBE),
    FIELD_SEGMENT("check", NULL,
                  "the name of the check; only for the kind DATA_QUALITY, which needs feature "
                  "level 8",
                  MAYBE, INTO(judged.check)),
    FIELD_ENUM("result", "the result of the check; only for the kind DATA_QUALITY", MAYBE,
               INTO(judged.result)),
};
static const char *check_data_quality(const Tally__Event *event)
{
    const Tally__AttestationAttached *attached = event->attestation_attached;

    if (event_subject_kind(event->subject, NULL) != SUBJECT_DATASET)
        return "the subject of ATTESTATION_KIND_DATA_QUALITY must be dataset/<name>";
    if (attached->check[0] == '\0')
        return "attestation_attached.check is missing; ATTESTATION_KIND_DATA_QUALITY must name "
               "its check";
    if (attached->result == TALLY__RESULT__RESULT_UNSPECIFIED ||
        attached->result == TALLY__RESULT__RESULT_MEASURED)
        return "attestation_attached.result must be RESULT_PASSED, RESULT_FAILED or "
               "RESULT_INCONCLUSIVE for ATTESTATION_KIND_DATA_QUALITY";
    if (attached->verdict != TALLY__ATTESTATION_VERDICT__ATTESTATION_VERDICT_UNSIGNED)
        return "attestation_attached.verdict must be ATTESTATION_VERDICT_UNSIGNED for "
               "ATTESTATION_KIND_DATA_QUALITY";
    return NULL;
}
static const char *check_attestation(const Tally__Event *event)
{
    const Tally__AttestationAttached *attached = event->attestation_attached;
    const bool is_signed =
        attached->verdict != TALLY__ATTESTATION_VERDICT__ATTESTATION_VERDICT_UNSIGNED;

    if (attached->kind == TALLY__ATTESTATION_KIND__ATTESTATION_KIND_DATA_QUALITY) {
        const char *fault = check_data_quality(event);

        if (fault != NULL) return fault;
    } else if (attached->check[0] != '\0' ||
               attached->result != TALLY__RESULT__RESULT_UNSPECIFIED) {
        return "attestation_attached.check and attestation_attached.result must be absent "
               "unless the kind is ATTESTATION_KIND_DATA_QUALITY";
    }
    if (is_signed == (attached->trust_digest.len > 0)) return NULL;
    return is_signed ? "attestation_attached.trust_digest is missing; a verdict must name the "
                       "key or root certificate that was trusted independently of the bundle"
                     : "attestation_attached.trust_digest must be absent when the verdict is "
                       "ATTESTATION_VERDICT_UNSIGNED";
}
EVENT_TYPE(attestation_attached, "attestation.attached",
           "a signed statement or a document was attached to a subject", .subject = SUBJECT_ANY,
           .roles = AUTHOR | EVALUATOR | AUDITOR, .policy = 36, .facts = FACT_TIER | FACT_KIND,
           .check = check_attestation);

static const struct event_field attestation_retracted[] = {
    FIELD_ENUM("cause", "the cause"),
};
EVENT_TYPE(attestation_retracted, "attestation.retracted", "an attestation was retracted",
           .subject = SUBJECT_ANY, .roles = AUTHOR | EVALUATOR | AUDITOR,
           .effect = EFFECT_RETRACTS, .policy = 37, .facts = FACT_TIER | FACT_KIND,
           .refs = {REF(REL_CORRECTS, REF_REQUIRED | REF_ONCE | REF_SAME_SUBJECT,
                        "the attestation to retract", EVENT_ATTESTATION_ATTACHED)});
