/* Completes the events about how a version is made and tested: inputs, runs and evaluations. */
#include <jansson.h>
#include <string.h>

#include "base/text/duration.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/metrics.h"
#include "formats/event/content_key.h"

/* ---- inputs and runs --------------------------------------------------------------------- */

enum tally_err find_name(struct workflow_run *run)
{
    return workflow_default(run, "name", json_string(strrchr(run->subject, '/') + 1));
}

/* Adds a reference to each subject in an option's comma-separated list. */
static enum tally_err refer_all(struct workflow_run *run, const char *option, const char *rel,
                                enum event_subject_kind kind)
{
    char name[LIMIT_SUBJECT_SIZE + 1], subject[LIMIT_SUBJECT_SIZE + 1];
    const char *at = context_text(run->context, option);
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && text_part(&at, name, sizeof name)) {
        err = kind == SUBJECT_BASE
                  ? find_base(run, name, TALLY_E_INVALID, subject)
                  : workflow_subject(run->context, option, kind, name, subject);
        if (err == TALLY_OK) err = find_refer(run, rel, subject);
    }
    return err;
}

enum tally_err find_run_inputs(struct workflow_run *run)
{
    const char *base = context_text(run->context, "base");
    /* A run may start from a version, too: model/m/version/1. */
    const bool is_version = event_subject_kind(base, NULL) == SUBJECT_VERSION;
    enum tally_err err =
        refer_all(run, "base", "REL_BASE", is_version ? SUBJECT_VERSION : SUBJECT_BASE);

    if (err == TALLY_OK) err = refer_all(run, "trained-on", "REL_TRAINED_ON", SUBJECT_DATASET);
    return err == TALLY_OK ? refer_all(run, "code", "REL_PRODUCED_BY", SUBJECT_CODE) : err;
}

enum tally_err find_effort(struct workflow_run *run)
{
    const char *flop = context_text(run->context, "flop"),
               *duration = context_text(run->context, "duration");
    json_t *compute = metrics_decimal(flop);
    uint64_t duration_ms = 0;

    if (compute == NULL)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--flop=%s: the value must be a number, such as 1.2e21", flop);
    if (duration != NULL && !duration_parse(duration, &duration_ms)) {
        json_decref(compute);
        return context_failf(run->context, TALLY_E_INVALID,
                             "--duration=%s: the value must be a duration, such as 3h20m",
                             duration);
    }
    return workflow_set(run, "effort",
                        json_pack("{s:o, s:o, s:o}", "compute_flop", compute, "energy_wh",
                                  out_json_number(context_number(run->context, "energy", 0)),
                                  "duration_ms", out_json_number(duration_ms)));
}

/* ---- evaluations ------------------------------------------------------------------------- */

/* The training data set that has this manifest root or weight digest, or NULL. */
static const char *training_with(const struct tally_approvals_result *version,
                                 const struct tally_hash *hash)
{
    struct tally_hash key;

    content_key(hash, &key);
    for (size_t i = 0; i < version->training_count; i++)
        if (memcmp(version->training[i].hash, hash->bytes, sizeof hash->bytes) == 0 ||
            memcmp(version->training[i].hash, key.bytes, sizeof key.bytes) == 0)
            return version->training[i].data_set;
    return NULL;
}

/* The training data set that has the content of this data set, or NULL. */
static const char *training_like(const struct tally_approvals_result *version,
                                 const struct event *registration)
{
    const struct event_artifact *data = event_artifact(registration, "data");
    const char *found = training_with(version, &data->manifest_root);

    if (found == NULL) found = training_with(version, &data->weights);
    for (uint32_t i = 0; i < data->digests_count && found == NULL; i++)
        found = training_with(version, &data->digests[i]);
    return found;
}

/* The ledger decides this itself, and the warning only tells the user at once. */
void find_warn_of_training_data(struct workflow_run *run,
                                const struct tally_approvals_result *version,
                                const struct history *sets, const char *found)
{
    struct tally_hash tests;

    if (found == NULL && out_hash_in(run->payload, "suite_digest", &tests))
        found = training_with(version, &tests);
    for (uint32_t i = 0; i < sets->count && found == NULL; i++)
        found = training_like(version, &sets->events[i].event);
    if (found != NULL)
        context_note(run->context,
                     "warning: the test data overlap %s, which counts as training data of %s; "
                     "approvers and 'tally check' will see that, and the policy may not count "
                     "the result",
                     found, run->subject);
}

enum tally_err find_tested_on(struct workflow_run *run)
{
    return refer_all(run, "tested-on", "REL_TESTED_ON", SUBJECT_DATASET);
}

struct retraction {
    const char *version, *suite; /* the suite may be NULL */
    struct history earlier;      /* the version's retractions */
};

static bool may_retract(void *context, const struct history_event *item)
{
    const struct retraction *retraction = context;
    const struct event *event = &item->event;

    return event->type == EVENT_EVALUATION_RECORDED &&
           strcmp(event->subject, retraction->version) == 0 &&
           !history_is_retracted(&retraction->earlier, &event->hash) &&
           (retraction->suite == NULL || strcmp(retraction->suite, event->judged.suite) == 0);
}

enum tally_err find_retracted(struct workflow_run *run)
{
    const char *suite = context_text(run->context, "suite");
    const char *name = context_text(run->context, "event");
    struct retraction retraction = {.version = run->subject, .suite = suite};
    const struct history_search results = {
        .subject = run->subject,
        .types = SEARCH_TYPES(EVENT_EVALUATION_RECORDED),
        .terms = suite == NULL ? NULL : SEARCH_TERM(term_of_text(suite)),
        .accept = may_retract,
        .context = &retraction};
    struct find_choice choice = {0};
    struct history history = {0};
    enum tally_err err =
        find_history(run, run->subject, EVENT_EVALUATION_RETRACTED, &retraction.earlier);

    if (err == TALLY_OK)
        err = name != NULL
                  ? find_named(run, name, &history)
                  : find_more(run, &results, FIND_CHOICES_MAX, &history, &choice.incomplete);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history.count; i++)
        if (may_retract(&retraction, &history.events[i])) find_add(&choice, &history.events[i]);
    err = find_choose(
        run, &choice, "event",
        name == NULL
            ? "no matching evaluation exists that has not already been retracted"
            : "no matching evaluation exists that has not already been retracted; --event "
              "takes the number of its record, or all 64 digits of its hash");
    return err == TALLY_OK ? find_set_ref(run, "REL_CORRECTS", choice.items[0]) : err;
}
