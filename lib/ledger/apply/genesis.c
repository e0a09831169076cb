#include "ledger/apply/apply.h"

#include "crypto/hash.h"
#include "crypto/sign.h"
#include "governance/authority/policy_admins.h"
#include "governance/state/member.h"
#include "governance/state/reading.h"

/* event_check() limits a principal to LIMIT_PRINCIPAL_KEYS keys. */
static enum tally_err enroll(struct ledger *ledger, const char *subject,
                             const struct event_principal *from, struct principal *principal,
                             struct governance *governance)
{
    principal->had_key = from->keys_count > 0;
    for (uint32_t i = 0; i < from->keys_count; i++) {
        struct tally_hash *key_id = &principal->keys[principal->keys_count++];
        struct ledger_key key = {.line = ++governance->lines};
        enum tally_err err;

        key.public_key = pubkey_of_ed25519(from->public_keys[i]);
        memcpy(key.principal, subject, strlen(subject));
        sign_key_id(from->public_keys[i], key_id);
        err = key_put(&ledger->govern.entries, key_id->bytes, &key);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

/* A principal of genesis is registered by the genesis event; its roles cover everything and
 * never expire. */
static enum tally_err add_principal(struct ledger *ledger, const struct event *event,
                                    const struct event_principal *from,
                                    struct governance *governance)
{
    struct principal *principal = arena_zalloc(ledger->scratch, 1, sizeof *principal);
    struct subject_state subject_state = {.events = 1,
                                          .has_head = true,
                                          .registered = true,
                                          .head = event->hash,
                                          .registration = event->hash};
    char subject[LIMIT_SUBJECT_SIZE + 1] = "principal/";

    if (principal == NULL) return TALLY_E_NO_MEMORY;
    strncat(subject, from->id, LIMIT_NAME_SIZE);
    principal->kind = (uint8_t)from->kind;
    for (uint32_t i = 0; i < from->roles_count && i < PRINCIPAL_ROLES_MAX; i++) {
        principal->roles[principal->roles_count++] =
            (struct held_role){.name = text_bytes(from->roles[i])};
    }
    enum tally_err err = enroll(ledger, subject, from, principal, governance);
    if (err == TALLY_OK) err = principal_put(&ledger->govern.entries, subject, principal);
    for (uint32_t i = 0; i < principal->roles_count && err == TALLY_OK; i++)
        err = policy_admins_keep(&ledger->govern.entries, governance->level, subject, principal,
                                 principal->roles[i].name);
    if (err == TALLY_OK) err = effects_list(ledger, &subject_state, false, 0, event->type);
    subject_state_add_leaf(&subject_state, &ledger->leaf);
    if (err == TALLY_OK) err = effects_subject_state_put(ledger, subject, &subject_state);
    return err;
}

/* The genesis event is listed under each principal that it registers, and once under their
 * parent path. */
static enum tally_err add_principals(struct ledger *ledger, const struct event *event,
                                     struct governance *governance)
{
    const struct event_genesis *genesis = &event->genesis;
    struct subject_state subject_state = {0};
    enum tally_err err = TALLY_OK;

    if (genesis->principals_count == 0) return TALLY_OK;
    for (uint32_t i = 0; i < genesis->principals_count && err == TALLY_OK; i++)
        err = add_principal(ledger, event, &genesis->principals[i], governance);
    if (err == TALLY_OK) err = effects_list(ledger, &subject_state, false, 0, event->type);
    return err != TALLY_OK ? err
                           : effects_subject_state_put(ledger, "principal", &subject_state);
}

/* Store the ledger's root keys, governance state and identity. */
static enum tally_err put_ledger(struct ledger *ledger, const struct event *event,
                                 const struct governance *governance)
{
    const struct entries *entries = &ledger->govern.entries;
    const struct event_genesis *genesis = &event->genesis;
    const struct identity identity = {.ledger_id = ledger->govern.ledger_id,
                                      .name = text_bytes(genesis->name),
                                      .config = genesis->config};
    struct root_keys root = {.threshold = genesis->root_threshold,
                             .count = genesis->root_keys_count,
                             .set_by = event->hash};

    memcpy(root.keys, genesis->root_keys, root.count * sizeof root.keys[0]);
    enum tally_err err = root_keys_put(entries, &root);
    if (err == TALLY_OK && genesis->reader_authorities.size > 0)
        err = reading_change(entries, &genesis->reader_authorities, (struct bytes){0}, 0);
    if (err == TALLY_OK) err = governance_put(entries, governance);
    return err == TALLY_OK ? identity_put(entries, &identity) : err;
}

/* Store the first policy, as if it had been published before any other event. */
static enum tally_err put_policy(struct apply *apply, struct bytes encoded,
                                 struct governance *governance)
{
    const struct entries *entries = &apply->ledger->govern.entries;
    struct policy policy;
    const enum tally_err err = policy_decode_at(encoded, governance->level,
                                                apply->ledger->scratch, &policy, apply->diag);

    if (err != TALLY_OK) return err == TALLY_E_NO_MEMORY ? err : TALLY_E_CORRUPT;
    governance->newest = 1;
    governance->effective_ms = apply->ledger->applied.time_ms;
    policy_digest(encoded, &governance->digest);
    return policy_put(entries, governance->newest,
                      &(struct policy_note){.digest = governance->digest,
                                            .keep_withdrawn_ms = policy.keep_withdrawn_ms},
                      encoded);
}

enum tally_err apply_genesis(struct apply *apply)
{
    struct ledger *ledger = apply->ledger;
    struct facts *facts = arena_zalloc(ledger->block, 1, sizeof *facts);
    struct locator locator = {.form = LOCATOR_BODY, .block = apply->header.index};
    struct record record;
    struct event event;

    if (facts == NULL) return TALLY_E_NO_MEMORY;
    arena_reset(ledger->scratch);
    (void)ledger_govern(ledger, apply->diag);
    enum tally_err err = record_decode(apply->body, ledger->block, &record, apply->diag);
    if (err == TALLY_OK) err = record_event(&record, ledger->block, &event, apply->diag);
    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK || event.type != EVENT_LEDGER_GENESIS || record.index != 0 ||
        record.time_ms != ledger->applied.time_ms) {
        return TALLY_E_CORRUPT; /* only `tallyd init` writes this block, after checking it */
    }
    hash_leaf(apply->body.data, apply->body.size, &ledger->govern.ledger_id);
    apply->events = arena_zalloc(ledger->results, 1, sizeof *apply->events);
    if (apply->events == NULL) return TALLY_E_NO_MEMORY;
    apply->events[0] = (struct ledger_event_result){.event_hash = event.hash,
                                                    .outcome = LEDGER_RECORDED,
                                                    .time_ms = record.time_ms,
                                                    .allowed = true};
    apply->result->events = apply->events;
    apply->result->events_count = 1;
    err = ledger_add_leaf(ledger, apply->body, &locator);
    facts->governance.level = event.genesis.feature_level;
    facts->governance.config = facts->governance.members = 1;
    if (err == TALLY_OK) err = level_need(ledger, event.genesis.feature_level, apply->diag);
    if (err == TALLY_OK) err = effects_put(ledger, &event, facts, true, apply->diag);
    if (err == TALLY_OK) err = add_principals(ledger, &event, &facts->governance);
    if (err == TALLY_OK && event.genesis.policy.size > 0)
        err = put_policy(apply, event.genesis.policy, &facts->governance);
    return err == TALLY_OK ? put_ledger(ledger, &event, &facts->governance) : err;
}
