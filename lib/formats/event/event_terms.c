#include "formats/event/event_terms.h"

#include <stdlib.h>
#include <string.h>

#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_documents.h"
#include "formats/event/outcome.h"

void event_terms_add(struct event_terms *terms, struct arena *arena, uint32_t term)
{
    if (ARENA_APPEND(arena, terms->items, terms->count, term) != TALLY_OK)
        terms->out_of_memory = true;
}

int event_terms_compare(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return x < y ? -1 : x > y;
}

/* ---- the term of a value ---- */

uint32_t term_of_digest(const struct tally_hash *digest)
{
    struct bytes_reader reader = bytes_reader(digest->bytes, sizeof digest->bytes);

    return bytes_get_u32(&reader);
}

static uint32_t term_of_tagged(const char *tag, const void *data, size_t size)
{
    struct tally_hash hash;

    hash_tagged(tag, data, size, &hash);
    return term_of_digest(&hash);
}

uint32_t term_of_text(const char *text)
{
    return term_of_tagged(text, "", 0);
}

uint32_t term_of_model(const char *version)
{
    return term_of_tagged(":model", version, (size_t)(text_last_segment(version) - version));
}

uint32_t term_of_alert(const struct tally_hash *manifest_root)
{
    return ~term_of_digest(manifest_root);
}

static uint32_t term_of_metric(const struct metric *metric)
{
    uint8_t digits[sizeof(uint64_t)];
    struct bytes_writer writer = bytes_writer(digits, sizeof digits);

    bytes_put_u64(&writer, (uint64_t)metric->value.value);
    return term_of_tagged(metric->name, digits, sizeof digits);
}

static bool repeats_metric(const struct metric *metrics, uint32_t position)
{
    for (uint32_t i = 0; i < position; i++)
        if (metrics[i].value.value == metrics[position].value.value &&
            strcmp(metrics[i].name, metrics[position].name) == 0)
            return true;
    return false;
}

uint32_t term_of_evaluation(const struct event *evaluation)
{
    const struct tally_hash digests[] = {evaluation->judged.suite_digest,
                                         evaluation->judged.report_digest};
    uint32_t term = term_of_tagged(evaluation->judged.suite, digests, sizeof digests) ^
                    term_of_text(evaluation->actor);

    for (uint32_t i = 0; i < evaluation->metrics.count; i++)
        if (!repeats_metric(evaluation->metrics.items, i))
            term ^= term_of_metric(&evaluation->metrics.items[i]);
    return term;
}

/* ---- the terms of an event ---- */

bool event_lists_all_files(const struct event_artifact *data)
{
    return data->files_count > 0 ? data->files_count < EVENT_DATA_FILES_LISTED_MAX
                                 : data->file_count == 1 && data->primary_count > 0;
}

bool event_ends_all(const struct event_deployment *observation)
{
    return observation->stopped ? hash_is_zero(&observation->manifest_root)
                                : observation->mode == 0;
}

static void add_digest(struct event_terms *terms, struct arena *arena,
                       const struct tally_hash *digest)
{
    if (!hash_is_zero(digest)) event_terms_add(terms, arena, term_of_digest(digest));
}

static void add_registration(const struct event *event, struct arena *arena,
                             struct event_terms *terms)
{
    const struct event_artifact *artifact = event_own_artifact(event);

    if (artifact == NULL) return;
    event_terms_add(terms, arena, term_of_digest(&event->hash));
    event_terms_add(terms, arena, term_of_digest(&artifact->manifest_root));
    add_digest(terms, arena, &artifact->weights);
    add_digest(terms, arena, &artifact->contents);
    if (event_is_hosted(event))
        event_terms_add(terms, arena, term_of_digest(&event->files_root));
    for (uint32_t i = 0; i < artifact->primary_count; i++)
        event_terms_add(terms, arena, term_of_digest(&artifact->digests[i]));
    for (uint32_t i = 0; i < artifact->files_count; i++)
        event_terms_add(terms, arena, term_of_digest(&artifact->files[i]));
    if (event->type == EVENT_DATASET_REGISTERED && !event_lists_all_files(artifact))
        event_terms_add(terms, arena, term_of_text(TERM_UNLISTED));
}

static void add_result(const struct event *event, struct arena *arena,
                       struct event_terms *terms)
{
    const bool evaluates = event->type == EVENT_EVALUATION_RECORDED;
    const uint32_t verdict = event->judged.verdict;
    struct event_documents named = {0};

    if (event->commitments_count > 0 && event_documents(event, arena, &named) != TALLY_OK)
        terms->out_of_memory = true;
    else if (event_document(&named, "comment") != NULL)
        event_terms_add(terms, arena, term_of_text(TERM_COMMENT));
    if (evaluates ? verdict == RESULT_FAILED : event_attestation_failed(event))
        event_terms_add(terms, arena, term_of_text(TERM_FAILED));
    if (!evaluates) return;
    if (verdict == RESULT_INCONCLUSIVE)
        event_terms_add(terms, arena, term_of_text(TERM_INCONCLUSIVE));
    event_terms_add(terms, arena, term_of_text(event->judged.suite));
    event_terms_add(terms, arena, term_of_digest(&event->judged.suite_digest));
    event_terms_add(terms, arena, term_of_evaluation(event));
}

void event_terms_of(const struct event *event, struct arena *arena, struct event_terms *terms)
{
    switch (event->type) {
    case EVENT_BASE_MODEL_REGISTERED:
    case EVENT_CODE_REGISTERED:
    case EVENT_DATASET_REGISTERED:
    case EVENT_VERSION_REGISTERED:
        add_registration(event, arena, terms);
        break;
    case EVENT_RUN_COMPLETED:
        event_terms_add(terms, arena, term_of_digest(&event->run_completed.output_root));
        break;
    case EVENT_EVALUATION_RECORDED:
    case EVENT_ATTESTATION_ATTACHED:
        add_result(event, arena, terms);
        break;
    case EVENT_MONITORING_REPORTED:
        event_terms_add(terms, arena, term_of_digest(&event->monitoring.manifest_root));
        if (event->monitoring.outcome == OUTCOME_WARNING ||
            event->monitoring.outcome == OUTCOME_BREACH)
            event_terms_add(terms, arena, term_of_alert(&event->monitoring.manifest_root));
        break;
    case EVENT_DEPLOYMENT_STARTED:
    case EVENT_DEPLOYMENT_ACTIVATED:
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
    case EVENT_DEPLOYMENT_RETIRED:
        event_terms_add(terms, arena, term_of_digest(&event->deployment.manifest_root));
        add_digest(terms, arena, &event->deployment.to_root);
        if (event->type == EVENT_DEPLOYMENT_STARTED) {
            event_terms_add(terms, arena, term_of_text(event->deployment.version));
            event_terms_add(terms, arena, term_of_model(event->deployment.version));
        }
        if (event->deployment.mode != 0)
            event_terms_add(terms, arena, term_of_text(TERM_BESIDE));
        break;
    case EVENT_DEPLOYMENT_OBSERVED:
        add_digest(terms, arena, &event->deployment.manifest_root);
        event_terms_add(terms, arena, term_of_text(event->deployment.replica));
        if (event_ends_all(&event->deployment))
            event_terms_add(terms, arena, term_of_text(TERM_ENDS_ALL));
        break;
    case EVENT_INCIDENT_OPENED:
    case EVENT_INCIDENT_UPDATED:
    case EVENT_INCIDENT_CLOSED:
        event_terms_add(terms, arena, term_of_text(event->subject));
        if (event->type == EVENT_INCIDENT_OPENED)
            event_terms_add(terms, arena, term_of_text(event->incident.about));
        break;
    default:
        break;
    }
}
