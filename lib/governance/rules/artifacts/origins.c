#include "governance/rules/artifacts/origins.h"

#include "crypto/hash.h"
#include "governance/state/code.h"
#include "governance/state/content.h"

static enum tally_err add_parties(struct arena *arena, const struct bytes *parties,
                                  uint32_t count, struct registration *to)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const char *party = (const char *)arena_copy(arena, parties[i]).data;

        err = party == NULL ? TALLY_E_NO_MEMORY : names_add(arena, &to->authors, party);
    }
    return err;
}

/* Add a run or code, with its own origins and authors. */
static enum tally_err add_origin(const struct entries *entries, const char *path,
                                 struct registration *to)
{
    struct arena *arena = entries->arena;
    const char *copy = (const char *)arena_copy(arena, text_bytes(path)).data;
    struct registration origin;
    enum tally_err err = registration_get(entries, path, &origin);

    if (copy == NULL) return TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) err = names_add(arena, &to->origins, copy);
    if (err == TALLY_OK) err = names_add_all(arena, &to->origins, &origin.origins);
    return err == TALLY_OK ? names_add_all(arena, &to->authors, &origin.authors) : err;
}

static enum tally_err add_code(const struct entries *entries, const struct event *event,
                               struct registration *run)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++) {
        const char *code = NULL;

        if (event->refs[i].rel == REL_PRODUCED_BY)
            err = registered_path_get(entries, &event->refs[i].event_hash, &code);
        if (err != TALLY_OK || code == NULL) continue;
        err = add_origin(entries, code, run);
        if (err == TALLY_OK) err = code_first_get(entries, code, &code);
        if (err == TALLY_OK) err = add_origin(entries, code, run);
    }
    return err;
}

/* The subjects of one manifest root keep using the list in which its results already are. */
static enum tally_err add_behaviour(const struct entries *entries, const struct event *event,
                                    struct registration *to)
{
    const struct event_artifact *artifact =
        event_artifact(event, event_type_info(event->type)->artifact);
    struct registration first;
    uint32_t results = 0;
    enum tally_err err = content_registration(entries, event->subject, &to->root, &first);

    behaviour_key(&artifact->behaviour, artifact->digests, artifact->primary_count,
                  &to->behaviour);
    if (hash_is_zero(&to->behaviour)) to->behaviour = first.behaviour;
    if (err != TALLY_OK || hash_is_zero(&to->behaviour)) return err;
    if (first.index == 0) err = results_count(entries, &to->root, &results);
    to->shares_results = first.index == 0 ? results == 0 : first.shares_results;
    return err;
}

enum tally_err origins_gather(const struct entries *entries, const struct event *event,
                              struct facts *facts)
{
    struct registration *to = &facts->registration;
    char run[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

    if (facts->governance.level < LEVEL_EVIDENCE || event->type == EVENT_DATASET_REGISTERED)
        return TALLY_OK;
    if (event->type != EVENT_RUN_STARTED) err = add_behaviour(entries, event, to);
    if (err != TALLY_OK || event->type == EVENT_BASE_MODEL_REGISTERED) return err;
    err = add_parties(entries->arena, facts->parties.items, facts->parties.count, to);
    if (err != TALLY_OK) return err;
    if (event->type == EVENT_RUN_STARTED) return add_code(entries, event, to);
    return subject_run(event, run) ? add_origin(entries, run, to) : TALLY_OK;
}

enum tally_err origins_put_code(const struct govern *govern, const struct event *event,
                                const struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    struct registration code = {.index = govern->index};

    if (facts->governance.level < LEVEL_EVIDENCE) return TALLY_OK;
    enum tally_err err =
        add_parties(entries->arena, facts->parties.items, facts->parties.count, &code);

    if (err == TALLY_OK) err = registration_put(entries, event->subject, &code);
    if (err == TALLY_OK)
        err = code_first_add(entries, event->subject,
                             &event_artifact(event, "code")->manifest_root);
    return err == TALLY_OK ? registered_path_put(entries, &event->hash, event->subject) : err;
}
