/* Types of events: inputs, models, and how a version comes to be. */
#include <string.h>

#include "event.pb-c.h"
#include "event/rows/rows.h"

#define NAMED(example)                                                                         \
    FIELD_TEXT("name", example, "as its home writes it"),                                      \
        FIELD_TEXT("source", "https://hub.example/acme", "where it comes from", MAYBE),        \
        FIELD_TEXT("revision", "8b1f2c", "which revision there", MAYBE),                       \
        FIELD_TEXT("licence", "apache-2.0", "under which licence", MAYBE)

static const struct event_field base_model_registered[] = {NAMED("Acme/Base-7B")};
EVENT_TYPE(base_model_registered, "base_model.registered",
           "a base model is pinned to its bytes", .subject = SUBJECT_BASE, .roles = AUTHOR,
           .need = NEED_NEW, .head = HEAD_MOVES, .effect = EFFECT_REGISTERS,
           .artifact = "weights", .policy = 19);

static const struct event_field base_model_status[] = {
    FIELD_ENUM("status", "what is to be thought of it", INTO(bytes_changed.status)),
    FIELD_HASH("manifest_root", "of the bytes it speaks of", INTO(bytes_changed.manifest_root)),
    FIELD_HASH("advisory_digest", "of the advisory", MAYBE),
};
EVENT_TYPE(base_model_status, "base_model.status", "what is to be thought of a base model now",
           .subject = SUBJECT_BASE, .roles = AUTHOR, .head = HEAD_MOVES, .policy = 20);

static const struct event_field dataset_registered[] = {NAMED("acme/loans-2025")};
EVENT_TYPE(dataset_registered, "dataset.registered", "a data set is pinned to its bytes",
           .subject = SUBJECT_DATASET, .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .artifact = "data", .policy = 21);

static const struct event_field dataset_quarantined[] = {
    FIELD_HASH("manifest_root", "of the data set", INTO(bytes_changed.manifest_root)),
    FIELD_ENUM("cause", "why"),
    FIELD_HASH("report_digest", "of the report", MAYBE),
};
EVENT_TYPE(dataset_quarantined, "dataset.quarantined",
           "a data set may not be used until it is released", .subject = SUBJECT_DATASET,
           .roles = AUTHOR | EVALUATOR | AUDITOR, .head = HEAD_MOVES, .policy = 22);

static const struct event_field dataset_released[] = {
    FIELD_HASH("manifest_root", "of the data set", INTO(bytes_changed.manifest_root)),
    FIELD_HASH("quarantine", "the event that it ends", INTO(bytes_changed.quarantine)),
    FIELD_HASH("report_digest", "of the report: why it may be used again"),
};
EVENT_TYPE(dataset_released, "dataset.released", "the end of a quarantine",
           .subject = SUBJECT_DATASET, .roles = AUTHOR, .head = HEAD_MOVES, .policy = 23);

static const struct event_field dataset_consent_withdrawn[] = {
    FIELD_HASH("manifest_root", "of the data set", INTO(bytes_changed.manifest_root)),
    FIELD_ENUM("scope", "whether all of it is meant"),
    FIELD_NUMBER("records_count", 0, 0, "3", "how many records; 0: not known"),
    FIELD_TIME("effective_ms", "1790000000000", "since when they may not be used",
               INTO(bytes_changed.effective_ms)),
};
EVENT_TYPE(dataset_consent_withdrawn, "dataset.consent_withdrawn",
           "people no longer consent to the use of their data", .subject = SUBJECT_DATASET,
           .roles = AUTHOR, .head = HEAD_MOVES, .policy = 24);

static const struct event_field code_registered[] = {NAMED("acme/trainer")};
EVENT_TYPE(code_registered, "code.registered",
           "code for training or evaluation is pinned to its bytes", .subject = SUBJECT_CODE,
           .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES, .effect = EFFECT_REGISTERS,
           .artifact = "code", .policy = 25);

static const struct event_field environment_registered[] = {
    FIELD_ENUM("kind", "what is done there", INTO(environment_registered.kind)),
    FIELD_SUBJECT("site", SUBJECT_SITE, "organisation/acme/site/oslo", "where it is", MAYBE,
                  INTO(environment_registered.site)),
};
EVENT_TYPE(environment_registered, "environment.registered",
           "an environment exists, to which versions are approved",
           .subject = SUBJECT_ENVIRONMENT, .roles = ADMIN, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .policy = 26);

static const struct event_field endpoint_registered[] = {
    FIELD_SEGMENT("environment", "production", "the name of a registered environment",
                  INTO(environment)),
    FIELD_ENUM("kind", "how it serves"),
};
EVENT_TYPE(endpoint_registered, "endpoint.registered",
           "a place in an environment exists that serves models", .subject = SUBJECT_ENDPOINT,
           .roles = DEPLOYER, .need = NEED_NEW, .head = HEAD_MOVES, .effect = EFFECT_REGISTERS,
           .policy = 27, .facts = FACT_ENVIRONMENT);

static const struct event_field model_created[] = {
    FIELD_TEXT("name", "Credit scorer", "as people write it"),
    FIELD_SUBJECT("owner", SUBJECT_PRINCIPAL, "principal/author", "who answers for it",
                  INTO(model.owner)),
    FIELD_ENUM("risk_tier", "how much can go wrong", INTO(model.tier)),
};
EVENT_TYPE(model_created, "model.created", "a model exists, with an owner and a risk tier",
           .subject = SUBJECT_MODEL, .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .policy = 28, .facts = FACT_TIER);

static const struct event_field model_updated[] = {
    FIELD_SUBJECT("owner", SUBJECT_PRINCIPAL, "principal/author",
                  "who answers for it from now on; absent: as before", MAYBE,
                  INTO(model.owner)),
    FIELD_ENUM("risk_tier", "its new tier; absent: as before", MAYBE, INTO(model.tier)),
};
static const char *check_model_updated(const Tally__Event *event)
{
    if (event->model_updated->owner[0] != '\0' || event->model_updated->risk_tier != 0) {
        return NULL;
    }
    return "model_updated must have an owner or a risk_tier: it changes nothing else";
}
EVENT_TYPE(model_updated, "model.updated", "the owner or risk tier of a model is another",
           .subject = SUBJECT_MODEL, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES,
           .policy = 29, .facts = FACT_TIER, .check = check_model_updated);

static const struct event_field model_archived[] = {
    FIELD_ENUM("cause", "why"),
    FIELD_SUBJECT("successor", SUBJECT_MODEL, NULL, "what takes its place", MAYBE),
};
static const char *check_archived(const Tally__Event *event)
{
    if (strcmp(event->model_archived->successor, event->subject) != 0) return NULL;
    return "model_archived.successor must be another model";
}
EVENT_TYPE(model_archived, "model.archived", "a model ends: nothing new is registered below it",
           .subject = SUBJECT_MODEL, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES,
           .effect = EFFECT_ENDS, .policy = 30, .facts = FACT_TIER, .check = check_archived);

static const struct event_field change_requested[] = {
    FIELD_SUBJECT("model", SUBJECT_MODEL, "model/credit-scorer", "what shall change",
                  INTO(change_requested.model)),
    FIELD_ENUM("kind", "how"),
    FIELD_ENUM("expected_tier", "the risk tier that is expected then", MAYBE),
    FIELD_ENUM("substantial_modification", "whether that is expected", MAYBE),
    FIELD_HASH("rationale_digest", "of the text that says why"),
};
EVENT_TYPE(change_requested, "change.requested", "somebody asks for a change of a model",
           .subject = SUBJECT_REQUEST, .roles = AUTHOR | DEPLOYER, .need = NEED_NEW,
           .head = HEAD_MOVES, .effect = EFFECT_REGISTERS, .policy = 31,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field run_started[] = {
    FIELD_ENUM("method", "how it trains"),
    FIELD_HASH("hyper_parameters_digest", "of the complete configuration"),
    FIELD_NUMBER("seed", 0, 0, "42", "of the random numbers"),
    FIELD_HASH("image_digest", "of the container or environment it runs in", MAYBE),
    FIELD_SEGMENT("accelerator", "h100-80gb", "what it runs on", MAYBE),
    FIELD_NUMBER("accelerators_count", 0, 0, "8", "how many"),
};
EVENT_TYPE(run_started, "run.started", "a training run began, from this base with these data",
           .subject = SUBJECT_RUN, .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .policy = 32, .facts = FACT_TIER,
           .refs = {
               REF(REL_BASE, REF_REQUIRED, "what it starts from", EVENT_BASE_MODEL_REGISTERED,
                   EVENT_VERSION_REGISTERED),
               REF(REL_TRAINED_ON, 0, "a data set that it trains on", EVENT_DATASET_REGISTERED),
               REF(REL_PRODUCED_BY, 0, "the code that it runs", EVENT_CODE_REGISTERED)});

static const struct event_field run_completed[] = {
    FIELD_HASH("output_root", "manifest root of what came out",
               INTO(run_completed.output_root)),
    FIELD_PART("effort", &event_part_effort, "what it took"),
    FIELD_HASH("log_digest", "of the training log", MAYBE),
    FIELD_PART("metrics", &event_part_metric, "as training reports them", MAYBE, SHOWN),
};
static const char *check_effort(const Tally__Effort *effort, const char *text)
{
    return effort->compute_flop->value < 0 ? text : NULL;
}

static const char *check_completed(const Tally__Event *event)
{
    return check_effort(event->run_completed->effort,
                        "run_completed.effort.compute_flop must not be below 0");
}
EVENT_TYPE(run_completed, "run.completed", "a run ended with these bytes",
           .subject = SUBJECT_RUN, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES,
           .effect = EFFECT_ENDS, .policy = 33, .facts = FACT_TIER, .check = check_completed);

static const struct event_field run_failed[] = {
    FIELD_ENUM("cause", "why"),
    FIELD_PART("effort", &event_part_effort, "what it took all the same"),
    FIELD_HASH("log_digest", "of the training log", MAYBE),
};
static const char *check_failed(const Tally__Event *event)
{
    return check_effort(event->run_failed->effort,
                        "run_failed.effort.compute_flop must not be below 0");
}
EVENT_TYPE(run_failed, "run.failed", "a run ended without a result", .subject = SUBJECT_RUN,
           .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES, .effect = EFFECT_FAILS,
           .policy = 34, .facts = FACT_TIER, .check = check_failed);

static const struct event_field config_view[] = {
    FIELD_SEGMENT("schema", "peft", "peft, mlx-lm, adapterhub or unknown"),
    FIELD_HASH("raw_digest", "SHA-256 of the file"),
    FIELD_TEXT("method", "LORA", "as the file says", MAYBE),
    FIELD_TEXT("base_name", "Acme/Base-7B", "as the file says; a hint, no identity", MAYBE),
    FIELD_TEXT("base_revision", NULL, "as the file says", MAYBE),
    FIELD_NUMBER("rank", 0, 0, "16", "of the adapter"),
    FIELD_PART("alpha", &event_part_decimal, "scaling", MAYBE),
    FIELD_TEXT("target_modules", "q_proj", "what it adapts; a set: ascending", MAYBE, SORTED),
    FIELD_TEXT("target_pattern", NULL, "when the file gives one regular expression", MAYBE),
};
static const struct event_message part_config_view = EVENT_MESSAGE(config_view, config_view);

static const struct event_field merge_source[] = {
    FIELD_SUBJECT("version", SUBJECT_VERSION, "model/credit-scorer/version/6", "a version"),
    FIELD_HASH("manifest_root", "of its bytes"),
    FIELD_PART("weight", &event_part_decimal, "how much of it", MAYBE, SHOWN),
};
static const struct event_message part_merge_source = EVENT_MESSAGE(merge_source, merge_source);
static const struct event_field merge_recipe[] = {
    FIELD_ENUM("method", "how"),
    FIELD_HASH("recipe_digest", "of the complete recipe"),
    FIELD_PART("sources", &part_merge_source, "from what"),
};
static const struct event_message part_merge = EVENT_MESSAGE(merge_recipe, merge_recipe);

static const struct event_field version_registered[] = {
    FIELD_ENUM("kind", "what the bytes are", INTO(version_registered.kind)),
    FIELD_SUBJECT("base_model", SUBJECT_BASE, "base/acme-base-7b",
                  "a registered base model; register it first", INTO(version_registered.base)),
    FIELD_PART("config", &part_config_view, "what the adapter's configuration says", MAYBE,
               SHOWN),
    FIELD_FLAG("pickle", "some file can run code when it is loaded"),
    FIELD_SEGMENT("run", NULL, "made by model/<name>/run/<run> of the same model", MAYBE,
                  INTO(version_registered.run)),
    FIELD_HASH("tokenizer_root", "manifest root of the tokenizer that belongs to it", MAYBE),
    FIELD_PART("merge", &part_merge, "only of VERSION_KIND_MERGE", MAYBE),
};
static const char *check_version(const Tally__Event *event)
{
    const Tally__VersionRegistered *version = event->version_registered;

    if (version->merge == NULL || version->kind == TALLY__VERSION_KIND__VERSION_KIND_MERGE) {
        return NULL;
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
        memcpy(merged[i].manifest_root.bytes, from->sources[i]->manifest_root.data,
               sizeof merged[i].manifest_root.bytes);
    }
    to->version_registered.merged = merged;
    to->version_registered.merged_count = (uint32_t)from->n_sources;
    return merged != NULL;
}
EVENT_TYPE(version_registered, "version.registered",
           "a version of a model is pinned to its bytes and its base",
           .subject = SUBJECT_VERSION, .roles = AUTHOR, .need = NEED_NEW, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS, .artifact = "adapter", .policy = 35,
           .facts = FACT_TIER | FACT_KIND, .check = check_version, .view = view_merged,
           .refs = {REF(REL_BASE, REF_REQUIRED | REF_PINNED,
                        "the registration of its base model", EVENT_BASE_MODEL_REGISTERED),
                    REF(REL_TRAINED_ON, 0, "a data set that it was trained on",
                        EVENT_DATASET_REGISTERED),
                    REF(REL_MERGES, 0, "a version that it merges or quantises",
                        EVENT_VERSION_REGISTERED)});

static const struct event_field attestation_attached[] = {
    FIELD_ENUM("kind", "what it is", INTO(judged.kind)),
    FIELD_HASH("digest", "of the document or bundle"),
    FIELD_ENUM("verdict", "what the verifier found", INTO(judged.verdict)),
    FIELD_SEGMENT(
        "verifier", "tally-0.1",
        "the program that gave the verdict, and its version; '-signature-only' behind "
        "it says that no bytes were compared",
        INTO(judged.verifier)),
    FIELD_HASH("trust_digest",
               "of the key or root it was verified against; absent: UNSIGNED only", MAYBE,
               SHOWN),
    FIELD_HASH("manifest_root", "of the subject's bytes; absent when it has none", MAYBE,
               INTO(judged.manifest_root)),
    FIELD_TEXT("predicate", NULL, "predicate type of an in-toto statement", MAYBE),
};
static const char *check_attestation(const Tally__Event *event)
{
    const Tally__AttestationAttached *attached = event->attestation_attached;
    const bool is_signed =
        attached->verdict != TALLY__ATTESTATION_VERDICT__ATTESTATION_VERDICT_UNSIGNED;

    if (is_signed == (attached->trust_digest.len > 0)) return NULL;
    return is_signed ? "attestation_attached.trust_digest is missing: a verdict is one against "
                       "a key or root that is trusted apart from the bundle"
                     : "attestation_attached.trust_digest must be absent when the verdict is "
                       "ATTESTATION_VERDICT_UNSIGNED";
}
EVENT_TYPE(attestation_attached, "attestation.attached",
           "a signed statement or document about a subject", .subject = SUBJECT_ANY,
           .roles = AUTHOR | EVALUATOR | AUDITOR, .policy = 36, .facts = FACT_TIER | FACT_KIND,
           .check = check_attestation);

static const struct event_field attestation_retracted[] = {
    FIELD_ENUM("cause", "why"),
};
EVENT_TYPE(attestation_retracted, "attestation.retracted", "an attestation counts no longer",
           .subject = SUBJECT_ANY, .roles = AUTHOR | EVALUATOR | AUDITOR,
           .effect = EFFECT_RETRACTS, .policy = 37, .facts = FACT_TIER | FACT_KIND,
           .refs = {REF(REL_CORRECTS, REF_REQUIRED | REF_ONCE | REF_SAME_SUBJECT,
                        "the attestation", EVENT_ATTESTATION_ATTACHED)});
