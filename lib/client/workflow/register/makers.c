#include "client/workflow/register/makers.h"

#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"
#include "crypto/pubkey.h"

static enum tally_err add(struct makers *makers, const char *principal)
{
    if (principal == nullptr) return TALLY_E_NO_MEMORY;
    if (principal[0] == '\0' || text_same(principal, makers->origins->version->actor) ||
        text_among(principal, makers->names, makers->names_count))
        return TALLY_OK;
    return ARENA_APPEND(makers->origins->arena, makers->names, makers->names_count, principal);
}

static enum tally_err find(const struct makers *makers, struct history_search search,
                           const struct history_event **ret_item)
{
    const struct origins *origins = makers->origins;

    return search_first(origins->cluster, &search, origins->arena, ret_item, origins->diag);
}

enum tally_err makers_add_named(struct makers *makers, const struct event *event)
{
    for (uint32_t i = 0; i < event->authors.count; i++)
        TRY(add(makers, event->authors.items[i]));
    return TALLY_OK;
}

/* ---- the parties of an event ---- */

static bool has_id(struct bytes key, const struct tally_hash *key_id)
{
    struct tally_hash id;

    pubkey_id(key, &id);
    return hash_equal(&id, key_id);
}

static bool enrols(void *key_id, const struct history_event *item)
{
    return has_id(item->event.key_enrolled.public_key, key_id);
}

static enum tally_err add_key_holder(struct makers *makers, struct tally_hash key_id)
{
    const struct history_search enrolment = {
        .subject = "principal",
        .types = SEARCH_TYPES(EVENT_KEY_ENROLLED, EVENT_KEY_ROTATED),
        .accept = enrols,
        .context = &key_id};
    const struct history_search genesis = {.types = SEARCH_TYPES(EVENT_LEDGER_GENESIS)};
    const struct history_event *found = nullptr;

    TRY(find(makers, enrolment, &found));
    if (found != nullptr) return add(makers, found->event.subject);
    TRY(find(makers, genesis, &found));
    for (uint32_t i = 0; found != nullptr && i < found->event.genesis.principals_count; i++) {
        const struct event_principal *founder = &found->event.genesis.principals[i];

        for (uint32_t k = 0; k < founder->keys_count; k++)
            if (has_id(bytes_of(founder->public_keys[k], EVENT_KEY_BYTES), &key_id))
                return add(makers,
                           arena_printf(makers->origins->arena, "principal/%s", founder->id));
    }
    return TALLY_OK;
}

static enum tally_err add_parties(struct makers *makers, const struct history_event *item)
{
    const struct event *event = &item->event;
    const struct history_search update = {.subject = event->actor,
                                          .types = SEARCH_TYPES(EVENT_PRINCIPAL_UPDATED),
                                          .to = item->index};
    const struct history_event *updated = nullptr;
    bool is_cosigned = false;

    TRY(add(makers, event->actor));
    TRY(add(makers, event->on_behalf_of));
    for (uint32_t i = 0; i < event->signers_count; i++) {
        if (event->signers[i].meaning != MEANING_RESPONSIBILITY) continue;
        is_cosigned = true;
        TRY(add_key_holder(makers, event->signers[i].key_id));
    }
    if (is_cosigned) return TALLY_OK;
    /* A service that signs alone uses a delegation from its responsible person. */
    TRY(find(makers, update, &updated));
    return updated == nullptr ? TALLY_OK
                              : add(makers, updated->event.principal_updated.responsible);
}

/* ---- runs ---- */

static bool has_code(void *root, const struct history_event *item)
{
    return hash_equal(&event_artifact(&item->event, "code")->manifest_root, root);
}

/* Code that is registered again keeps the authors of its first registration. */
static enum tally_err add_code(struct makers *makers, const struct tally_hash *registration)
{
    const struct origins *origins = makers->origins;
    const struct history_event *first = nullptr;
    struct history_event code;

    TRY(history_event(origins->cluster, registration, origins->arena, &code, origins->diag));
    if (code.event.type != EVENT_CODE_REGISTERED) return TALLY_OK;
    struct tally_hash root = event_artifact(&code.event, "code")->manifest_root;
    const struct history_search same = {.types = SEARCH_TYPES(EVENT_CODE_REGISTERED),
                                        .terms = SEARCH_TERM(term_of_digest(&root)),
                                        .to = code.index,
                                        .oldest_first = true,
                                        .accept = has_code,
                                        .context = &root};

    TRY(add_parties(makers, &code));
    TRY(find(makers, same, &first));
    return first == nullptr ? TALLY_OK : add_parties(makers, first);
}

enum tally_err makers_add_run(struct makers *makers, const char *run, bool with_starters)
{
    const struct origins *origins = makers->origins;
    const struct history_search search = {
        .subject = run, .types = SEARCH_TYPES(EVENT_RUN_STARTED, EVENT_RUN_COMPLETED)};
    struct history events = {0};

    if (text_among(run, makers->runs, makers->runs_count)) return TALLY_OK;
    TRY(ARENA_APPEND(origins->arena, makers->runs, makers->runs_count, run));
    TRY(search_add(origins->cluster, &search, 2, origins->arena, &events, nullptr,
                   origins->diag));
    if (events.count == 0) return TALLY_OK;
    const struct event *started = &events.events[0].event;

    TRY(makers_add_named(makers, started));
    if (with_starters) TRY(add_parties(makers, &events.events[0]));
    for (uint32_t i = 0; i < started->refs_count; i++)
        if (started->refs[i].rel == REL_PRODUCED_BY)
            TRY(add_code(makers, &started->refs[i].event_hash));
    if (events.count == 1) return TALLY_OK;
    const struct event *completed = &events.events[1].event;
    const bool has_same_parties = text_same(completed->actor, started->actor) &&
                                  completed->signers_count == 1 && started->signers_count == 1;

    return has_same_parties ? TALLY_OK : add_parties(makers, &events.events[1]);
}

enum tally_err makers_add_run_of(struct makers *makers, const struct event *version,
                                 bool with_starters)
{
    char model[LIMIT_SUBJECT_SIZE + 1];

    if (version->version_registered.run[0] == '\0') return TALLY_OK;
    const char *run =
        arena_printf(makers->origins->arena, "%s/run/%s", find_model(version->subject, model),
                     version->version_registered.run);

    return run == nullptr ? TALLY_E_NO_MEMORY : makers_add_run(makers, run, with_starters);
}
