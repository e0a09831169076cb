/* Judges delegations as the rules do (governance/rules/people/delegations.c).
 *
 * A delegation is active exactly if an event of its service could use it now. That depends only
 * on the state, and on the functions of governance/authority that the rules call too. The
 * records are searched only to explain a delegation that does not count, and never make one
 * active. The search for an ending covers the delegation's lifetime, and a service has at most
 * DELEGATIONS_MAX at a time, so a list reads each record a bounded number of times. */
#include "ledger/views/delegations.h"

#include "crypto/hash.h"
#include "governance/authority/lapse.h"
#include "governance/state/auth_chain.h"

/* ---- from the state ---- */

/* The status of a current delegation that has not lapsed. */
static enum tally_err judge_parties(const struct entries *entries,
                                    const struct compromises *compromises, const char *service,
                                    enum delegation_status *ret_status)
{
    struct principal party;
    enum tally_err err = compromise_principal_get(entries, compromises, service, &party);

    if (err != TALLY_OK) return err;
    const char *giver = (const char *)arena_copy(entries->arena, party.responsible).data;

    *ret_status = party.suspended ? DELEGATION_SERVICE_SUSPENDED : DELEGATION_ACTIVE;
    err = giver == NULL ? TALLY_E_NO_MEMORY
                        : compromise_principal_get(entries, compromises, giver, &party);
    if (party.suspended) *ret_status = DELEGATION_GIVER_SUSPENDED;
    return err;
}

static enum tally_err judge_stored(const struct entries *entries, const char *service,
                                   uint64_t now_ms, const struct lapses *lapses,
                                   struct delegation_validity ret_all[DELEGATIONS_MAX])
{
    struct governance governance = {.level = 0};
    enum delegation_status current = DELEGATION_UNKNOWN;
    enum tally_err err = governance_get(entries, &governance);
    const struct compromises compromises = compromises_of(&governance);

    if (err == TALLY_OK) err = judge_parties(entries, &compromises, service, &current);
    for (uint32_t i = 0; i < lapses->stored.count && err == TALLY_OK; i++) {
        const struct delegation *stored = &lapses->stored.items[i];
        struct delegation_validity *to = &ret_all[i];
        bool compromised = false;

        err = compromise_check_record(entries, &compromises, stored->index, &compromised);
        *to = (struct delegation_validity){.status = current};
        if (compromised)
            to->status = DELEGATION_COMPROMISED;
        else if (now_ms >= stored->terms.expires_ms)
            to->status = DELEGATION_EXPIRED;
        else if (lapses->of[i] != TALLY_LAPSE_NONE)
            *to = (struct delegation_validity){
                .status = delegation_status_of_lapse(lapses->of[i]), .lapsed = true};
    }
    return err;
}

/* Returns stored->count if the list lacks the delegation. */
static uint32_t position_of(const struct delegations *stored, uint64_t index)
{
    uint32_t at = 0;

    while (at < stored->count && stored->items[at].index != index) at++;
    return at;
}

enum tally_err delegation_view(const struct entries *entries, const char *service,
                               uint64_t index, uint64_t now_ms,
                               struct delegation_validity *ret_validity)
{
    struct delegation_validity all[DELEGATIONS_MAX] = {{.status = DELEGATION_UNKNOWN}};
    struct lapses lapses;
    const struct delegations *stored = &lapses.stored;
    /* Most delegations of a list have ended, and need no decoding of the policy. */
    enum tally_err err = delegations_get(entries, service, &lapses.stored);

    *ret_validity = (struct delegation_validity){.status = DELEGATION_REVOKED};
    if (err != TALLY_OK || position_of(stored, index) == stored->count) return err;
    err = lapses_find(entries, service, now_ms, &lapses);
    if (err == TALLY_OK) err = judge_stored(entries, service, now_ms, &lapses, all);
    const uint32_t own = position_of(stored, index);

    if (err != TALLY_OK || own == stored->count) return err;
    *ret_validity = all[own];
    for (uint32_t i = 0; i < stored->count; i++)
        ret_validity->renewed |= delegation_renews(&stored->items[i].terms, &all[i],
                                                   &stored->items[own].terms, &all[own]);
    return TALLY_OK;
}

/* ---- from the records ---- */

struct search {
    const struct entries *entries;
    const struct records *grant;
    struct arena *scratch;
    struct delegation_validity *validity;
    uint64_t removal; /* the record that find_removal() found, or UINT64_MAX */
};

static struct records records_from(const struct search *search, const char *subject,
                                   uint32_t type, uint64_t from)
{
    return (struct records){subject,
                            type,
                            from,
                            search->grant->store,
                            search->scratch,
                            .diag = search->entries->diag};
}

/* Finds a revocation, or a change of the responsible person, before `since_ms`. */
static enum tally_err find_removal(struct search *search)
{
    const struct event *grant = &search->grant->event;
    struct records later = records_from(search, grant->subject, 0, search->grant->index + 1);
    struct delegation_validity *validity = search->validity;
    enum tally_err err = TALLY_OK;

    while (records_next(&later, &err) && later.time_ms < validity->since_ms) {
        const struct event *event = &later.event;

        if (!later.allowed) continue;
        if (event->type == EVENT_DELEGATION_REVOKED &&
            hash_equal(&event->delegation_revoked.delegation, &grant->hash))
            validity->status = DELEGATION_REVOKED;
        else if (event->type == EVENT_PRINCIPAL_UPDATED &&
                 strcmp(event->principal_updated.responsible, grant->actor) != 0)
            validity->status = DELEGATION_GIVER_REPLACED;
        else
            continue;
        validity->since_ms = later.time_ms;
        search->removal = later.index;
    }
    return err;
}

/* Does the key.revoked report a compromise on which a record with this chain depends? */
static enum tally_err is_cause(const struct entries *entries, const struct event *revocation,
                               const struct auth_chain *chain, bool *ret_cause)
{
    struct ledger_key key;
    bool found = false;
    const enum tally_err err =
        key_get(entries, revocation->key_revoked.key_id.bytes, &found, &key);

    *ret_cause = false;
    for (uint32_t i = 0; err == TALLY_OK && found && i < chain->count; i++)
        *ret_cause |= chain->items[i].line == key.line &&
                      chain->items[i].index >= revocation->key_revoked.compromised_since;
    return err;
}

/* Finds the report of a compromise that ended the delegation before anything else did. */
static enum tally_err find_compromise(const struct search *search)
{
    const struct entries *entries = search->entries;
    struct records later = records_from(search, "", EVENT_KEY_REVOKED, search->grant->index);
    struct governance governance = {.level = 0};
    struct auth_chain chain;
    bool compromised = false, cause = false;
    enum tally_err err = governance_get(entries, &governance);
    const struct compromises compromises = compromises_of(&governance);

    if (err == TALLY_OK)
        err =
            compromise_check_record(entries, &compromises, search->grant->index, &compromised);
    if (err != TALLY_OK || !compromised) return err;
    err = auth_chain_get(entries, CHAIN_OF_RECORD, search->grant->index, &chain);
    while (!cause && records_next(&later, &err) && later.index < search->removal &&
           later.time_ms < search->grant->event.delegation_granted.expires_ms)
        if (later.allowed && later.event.key_revoked.compromised)
            err = is_cause(entries, &later.event, &chain, &cause);
    if (!cause) return err;
    search->validity->status = DELEGATION_COMPROMISED;
    search->validity->since_ms = later.time_ms;
    return err;
}

static enum tally_err find_ending(struct search *search, uint64_t now_ms)
{
    struct delegation_validity *validity = search->validity;
    const enum delegation_status of_state = validity->status;

    validity->status = DELEGATION_EXPIRED;
    validity->since_ms = search->grant->event.delegation_granted.expires_ms;
    enum tally_err err = of_state == DELEGATION_REVOKED ? find_removal(search) : TALLY_OK;

    if (err == TALLY_OK) err = find_compromise(search);
    /* Without a record of its ending, only a compromise can have ended it early. */
    if (validity->status == DELEGATION_EXPIRED && now_ms < validity->since_ms)
        *validity = (struct delegation_validity){.status = DELEGATION_COMPROMISED};
    return err;
}

/* A lapse begins with the first suspension after the grant, and an interruption with the first
 * after the last reinstatement. There is none if the cause is a compromised key. */
static enum tally_err find_suspension(const struct search *search, const char *subject)
{
    struct records later =
        records_from(search, subject, EVENT_PRINCIPAL_SUSPENDED, search->grant->index);
    struct delegation_validity *validity = search->validity;
    struct principal party;
    bool found = false;
    enum tally_err err = principal_get(search->entries, subject, &found, &party);

    if (!validity->lapsed) {
        struct records ends = records_from(search, subject, EVENT_PRINCIPAL_REINSTATED, 0);

        if (err != TALLY_OK || !party.suspended) return err;
        later.from = 0;
        while (records_next(&ends, &err))
            if (ends.allowed) later.from = ends.index;
    }
    while (err == TALLY_OK && validity->since_ms == 0 && records_next(&later, &err))
        if (later.allowed) validity->since_ms = later.time_ms;
    return err;
}

enum tally_err delegation_view_history(const struct entries *entries,
                                       const struct records *grant, uint64_t now_ms,
                                       struct delegation_validity *validity)
{
    struct search search = {entries, grant, NULL, validity, UINT64_MAX};
    enum tally_err err = arena_open(0, &search.scratch);

    if (err != TALLY_OK) return err;
    if (delegation_has_ended(validity->status))
        err = find_ending(&search, now_ms);
    else if (validity->status == DELEGATION_GIVER_SUSPENDED)
        err = find_suspension(&search, grant->event.actor);
    else if (validity->status == DELEGATION_SERVICE_SUSPENDED)
        err = find_suspension(&search, grant->event.subject);
    else if (validity->status == DELEGATION_ACTIVE)
        validity->since_ms = grant->time_ms;
    arena_close(search.scratch);
    return err;
}
