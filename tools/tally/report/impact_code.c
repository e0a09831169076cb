#include "report/impact_code.h"

#include <jansson.h>

#include "governance/rules/subjects.h"
#include "report/lineage.h"

enum tally_err impact_code_learn(json_t *ran_code, const char *code,
                                 const struct replay_item *item)
{
    const struct event *event = &item->event;
    char run[LIMIT_SUBJECT_SIZE + 1];

    if (!report_allowed(item)) return TALLY_OK;
    if (event->type == EVENT_CODE_REGISTERED && strcmp(event->subject, code) == 0)
        return lineage_note_hash(ran_code, &event->hash, code);
    for (uint32_t i = 0; event->type == EVENT_RUN_STARTED && i < event->refs_count; i++)
        if (event->refs[i].rel == REL_PRODUCED_BY &&
            lineage_at_hash(ran_code, &event->refs[i].event_hash) != NULL)
            return lineage_note(ran_code, event->subject, event->subject);
    return event->type == EVENT_VERSION_REGISTERED && subject_run(event, run) &&
                   lineage_has(ran_code, run)
               ? lineage_note(ran_code, event->subject, run)
               : TALLY_OK;
}

struct search {
    struct needs *needs;
    const char *code;
    json_t *ran_code, *prefixes; /* of the versions of each model with such a run */
};

static void learn(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct event *event = &item->event;
    char model[LIMIT_SUBJECT_SIZE + 1], prefix[2 * LIMIT_SUBJECT_SIZE];

    if (!needs_ok(search->needs, impact_code_learn(search->ran_code, search->code, item)))
        return;
    if (event->type == EVENT_CODE_REGISTERED)
        needs_each(search->needs,
                   (struct mirror_query){MIRROR_INPUT_HASH, .hash = &event->hash,
                                         .type = EVENT_RUN_STARTED, .allowed = true},
                   learn, search);
    if (event->type != EVENT_RUN_STARTED) return;
    (void)snprintf(prefix, sizeof prefix, "%s/version/",
                   report_model_of(event->subject, model));
    (void)needs_ok(search->needs, lineage_note(search->prefixes, prefix, ""));
}

void impact_code_read(struct needs *needs, struct ledger_replay *replay, const char *code,
                      json_t *ran_code)
{
    struct mirror_query query = {MIRROR_SUBJECT, .text = code, .type = EVENT_CODE_REGISTERED,
                                 .allowed = true};
    struct registration registration;
    json_t *unused;

    if (!needs_ok(needs,
                  registration_get(replay_entries(replay, needs->diag), code, &registration)) ||
        registration.index != 0)
        return;
    struct search search = {needs, code, ran_code, json_object()};

    needs_each(needs, query, learn, &search);
    query.type = EVENT_VERSION_REGISTERED;
    query.prefix = true;
    json_object_foreach(search.prefixes, query.text, unused)
        needs_each(needs, query, learn, &search);
    json_decref(search.prefixes);
}
