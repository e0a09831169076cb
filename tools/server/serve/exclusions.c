/* The events say who is suspended and which keys were declared compromised. Only the rules know
 * whether a reinstatement or an enrolment depends on such a key, so dry runs ask them. A ledger
 * without a compromise needs none. */
#include "server/serve/exclusions.h"

#include <jansson.h>

#include "auditor/log/cluster.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "client/read/search.h"
#include "formats/event/suspension.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "server/api/key_trial.h"

/* The keys that rotations link. A compromise applies to all of them. */
struct rotation_chain {
    bool compromised;
};

struct exclusion_reading {
    struct key_trial trial;
    struct region *scratch;
    struct exclusions *result;
    MAP_OF(const struct history_event *) newest; /* suspension or reinstatement, by subject */
    MAP_OF(struct rotation_chain *) chains;      /* by key id in hex */
    const struct event *declaration; /* of the compromise that began first, or NULL */
};

enum tally_err exclusions_version(struct tally_client *client, struct tally_hash *ret_version,
                                  struct tally_diag *diag)
{
    /* A repeated registration confirms a principal, and so its keys. */
    static const enum event_type types[] = {
        EVENT_PRINCIPAL_REGISTERED, EVENT_PRINCIPAL_SUSPENDED, EVENT_PRINCIPAL_REINSTATED,
        EVENT_KEY_ENROLLED,         EVENT_KEY_ROTATED,         EVENT_KEY_REVOKED};
    struct tally_hash newest[COUNT(types)] = {0};
    struct region *region = region_open();
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(types) && err == TALLY_OK; i++) {
        const struct history_search search = {.types = SEARCH_TYPES(types[i])};
        const struct history_event *item = NULL;

        err = search_first(cluster_of(client), &search, region_arena(region), &item, diag);
        if (item != NULL) newest[i] = item->event.hash;
    }
    region_close(region);
    hash_sha256(newest, sizeof newest, ret_version);
    return err;
}

/* ---- events ---- */

static struct rotation_chain **chain_of(struct exclusion_reading *reading,
                                        const struct tally_hash *key_id)
{
    struct rotation_chain **chain =
        REGION_MAP_PUT(reading->scratch, &reading->chains, OUT_HEX(key_id->bytes));

    if (*chain == NULL) *chain = region_zalloc(reading->scratch, 1, sizeof **chain);
    return chain;
}

static struct exclusion_entry *person_of(struct exclusion_reading *reading, const char *subject)
{
    return REGION_MAP_PUT(reading->result->region, &reading->result->people, subject);
}

static void take_suspension(struct exclusion_reading *reading, const struct history_event *item)
{
    struct exclusion_entry *person = person_of(reading, item->event.subject);

    person->spared_from_ms =
        max_u64(person->spared_from_ms, suspension_spares_from(&item->event, item->time_ms,
                                                               region_arena(reading->scratch)));
}

static void take_event(struct exclusion_reading *reading, const struct history_event *item)
{
    const struct event *event = &item->event, *first = reading->declaration;
    struct tally_hash key_id;

    switch (event->type) {
    case EVENT_KEY_ENROLLED: /* a confirmed key leaves its rotation chain */
        pubkey_id(event->key_enrolled.public_key, &key_id);
        *chain_of(reading, &key_id) = NULL;
        break;
    case EVENT_KEY_ROTATED:
        pubkey_id(event->key_enrolled.public_key, &key_id);
        *chain_of(reading, &key_id) = *chain_of(reading, &event->key_enrolled.old_key_id);
        break;
    case EVENT_KEY_REVOKED:
        if (!event->key_revoked.compromised) break;
        (*chain_of(reading, &event->key_revoked.key_id))->compromised = true;
        if (first == NULL ||
            event->key_revoked.compromised_since < first->key_revoked.compromised_since)
            reading->declaration = event;
        break;
    default:
        if (event->type == EVENT_PRINCIPAL_SUSPENDED) take_suspension(reading, item);
        *REGION_MAP_PUT(reading->scratch, &reading->newest, event->subject) = item;
    }
}

/* ---- people and signers ---- */

/* One failed question must not delay the suspension of others. */
static enum exclusion unless_failed(struct exclusion_reading *reading, enum tally_err err,
                                    enum exclusion exclusion)
{
    if (err == TALLY_OK) return exclusion;
    reading->result->incomplete = err;
    return EXCLUSION_UNKNOWN;
}

/* A reinstatement is void if the same suspension can be ended again. A dry run lists every rule
 * that fails, so any key of the ledger can ask. */
static enum exclusion judge_person(struct exclusion_reading *reading,
                                   const struct history_event *newest)
{
    const struct event *event = &newest->event, *declaration = reading->declaration;
    struct key_trial *trial = &reading->trial;

    if (event->type == EVENT_PRINCIPAL_SUSPENDED) return EXCLUSION_SUSPENDED;
    if (declaration == NULL || newest->index < declaration->key_revoked.compromised_since)
        return EXCLUSION_NONE;
    enum tally_err err = key_trial_select(trial, &declaration->key_revoked.key_id);

    if (err == TALLY_OK)
        err = key_trial_event(trial,
                              json_pack("{s:s, s:{s:s}}", "subject", event->subject,
                                        "principal_reinstated", "suspension",
                                        OUT_HEX(event->principal_reinstated.suspension.bytes)));
    return unless_failed(reading, err,
                         key_trial_failed(trial, RULE_SUSPENSION_ABSENT) ? EXCLUSION_NONE
                                                                         : EXCLUSION_SUSPENDED);
}

/* A suspended person could otherwise sign a link in any other name. */
static enum exclusion judge_signer(struct exclusion_reading *reading,
                                   const struct tally_hash *key_id,
                                   uint64_t *ret_spared_from_ms)
{
    struct key_trial *trial = &reading->trial;

    if ((*chain_of(reading, key_id))->compromised) return EXCLUSION_SIGNER_COMPROMISED;
    enum tally_err err = key_trial_select(trial, key_id);

    if (err == TALLY_E_UNKNOWN_KEY) return EXCLUSION_NONE;
    const struct exclusion_entry *owner =
        err == TALLY_OK ? MAP_GET(&reading->result->people, trial->key->principal) : NULL;

    if (owner != NULL) *ret_spared_from_ms = owner->spared_from_ms;
    if (owner != NULL && owner->exclusion != EXCLUSION_NONE)
        return owner->exclusion == EXCLUSION_SUSPENDED ? EXCLUSION_SIGNER_SUSPENDED
                                                       : owner->exclusion;
    if (err == TALLY_OK && reading->declaration != NULL) err = key_trial_note(trial);
    return unless_failed(reading, err,
                         key_trial_failed(trial, RULE_UNCONFIRMED)
                             ? EXCLUSION_SIGNER_COMPROMISED
                             : EXCLUSION_NONE);
}

enum tally_err exclusions_read(struct tally_client *client, const struct link_signers *signers,
                               struct exclusions *ret_exclusions, struct tally_diag *diag)
{
    struct exclusion_reading reading = {.trial = {.client = client, .diag = diag},
                                        .scratch = region_open(),
                                        .result = ret_exclusions};
    struct region *region = region_open();
    struct history history = {0};
    enum tally_err err = cluster_ledger_id(cluster_of(client), &reading.trial.ledger_id, diag);

    *ret_exclusions = (struct exclusions){.region = region};
    if (err == TALLY_OK)
        err = history_read_types(cluster_of(client), NULL,
                                 SEARCH_TYPES(EVENT_PRINCIPAL_SUSPENDED,
                                              EVENT_PRINCIPAL_REINSTATED, EVENT_KEY_ENROLLED,
                                              EVENT_KEY_ROTATED, EVENT_KEY_REVOKED),
                                 region_arena(reading.scratch), &history, diag);
    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++)
        take_event(&reading, &history.events[i]);
    MAP_EACH (&reading.newest, newest)
        person_of(&reading, map_key(newest))->exclusion = judge_person(&reading, *newest);
    for (size_t i = 0; err == TALLY_OK && i < signers->count; i++) {
        struct exclusion_entry *signer =
            REGION_MAP_PUT(region, &ret_exclusions->signers, OUT_HEX(signers->ids[i].bytes));

        signer->exclusion = judge_signer(&reading, &signers->ids[i], &signer->spared_from_ms);
    }
    key_trial_end(&reading.trial);
    region_close(reading.scratch);
    return err;
}

static enum exclusion judge(const struct exclusion_entry *entry, uint64_t issued_ms,
                            enum exclusion outdated)
{
    return entry->exclusion == EXCLUSION_NONE && issued_ms < entry->spared_from_ms
               ? outdated
               : entry->exclusion;
}

enum exclusion exclusion_of_person(const struct exclusions *exclusions, const char *name,
                                   uint64_t issued_ms)
{
    char subject[sizeof "principal/" + CALLER_NAME_SIZE];

    (void)snprintf(subject, sizeof subject, "principal/%s", name);
    const struct exclusion_entry *found = MAP_GET(&exclusions->people, subject);

    return found == NULL ? EXCLUSION_NONE : judge(found, issued_ms, EXCLUSION_OUTDATED);
}

enum exclusion exclusion_of_signer(const struct exclusions *exclusions,
                                   const struct tally_hash *key_id, uint64_t issued_ms)
{
    const struct exclusion_entry *found = MAP_GET(&exclusions->signers, OUT_HEX(key_id->bytes));

    return found == NULL ? EXCLUSION_UNKNOWN
                         : judge(found, issued_ms, EXCLUSION_SIGNER_OUTDATED);
}
