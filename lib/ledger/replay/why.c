/* Explains decisions and evaluates unsigned events during a replay. The facts are gathered
 * again as in apply_event(), which has no side effects. */
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "governance/rules/ingress.h"
#include "ledger/answers/check.h"
#include "ledger/replay/replay_internal.h"
#include "ledger/views/recipes.h"

/* Gather the facts and pass the decision to the sink. The verdict is `recorded`, or is computed
 * if that is NULL. */
static enum tally_err report_decision(struct ledger_replay *replay, const struct batch *batch,
                                      uint32_t position, const struct record_decision *recorded,
                                      struct tally_diag *diag)
{
    const struct event *event = &batch->events[position];
    struct decide_verdict verdict = {.allowed = false};
    enum tally_err err;

    arena_reset(replay->ledger->scratch);
    err = govern_gather(ledger_govern(replay->ledger, diag), batch, event, &replay->facts);
    if (err != TALLY_OK) return err;
    if (recorded == NULL) {
        decide(&replay->facts.facts, event, &verdict);
    } else { /* the leaf of a truncated event has the verdict, but not all of its inputs */
        verdict.allowed = recorded->allowed;
        for (uint32_t i = 0; i < recorded->failed_rules_count && i < DECIDE_FAILED_MAX; i++)
            verdict.failed[verdict.failed_count++] = recorded->failed_rules[i];
    }
    const struct in_force *policy = &replay->ledger->govern.policy;
    const struct replay_decision decision = {.event = event,
                                             .facts = &replay->facts.facts,
                                             .verdict = &verdict,
                                             .policy =
                                                 policy->version > 0 ? &policy->policy : NULL,
                                             .policy_version = policy->version,
                                             .policy_digest = policy->digest};
    return replay->sink.decision(replay->sink.context, &decision);
}

enum tally_err replay_why(struct ledger_replay *replay, const struct batch *batch,
                          uint32_t position, struct tally_diag *diag)
{
    const struct record *record = &replay->pending[position]->record;

    if (replay->sink.decision == NULL || record->index != replay->sink.asked) return TALLY_OK;
    return report_decision(replay, batch, position,
                           record->event.cut ? &record->event.decision : NULL, diag);
}

/* Check that the batch would reach a decision instead of being rejected. */
static enum tally_err check_authentic(struct ledger_replay *replay, const struct batch *batch,
                                      struct tally_diag *diag)
{
    const struct entries *entries = replay_entries(replay, diag);
    enum ingress_ids ids = INGRESS_CONFLICT;

    if (!hash_equal(&batch->events[0].ledger_id, &replay->ledger->govern.ledger_id))
        return fail(diag, TALLY_E_WRONG_LEDGER, "the event was created for a different ledger");
    enum tally_err err = ingress_authentic(entries, batch);
    if (err == TALLY_OK) err = ingress_known(entries, batch, &ids);
    if (err != TALLY_OK || ids == INGRESS_NEW) return err;
    return fail(diag, TALLY_E_CONFLICT, "the event id was already used");
}

enum tally_err replay_dry_run(struct ledger_replay *replay, const struct event *event,
                              uint64_t time_ms, struct tally_diag *diag)
{
    struct applied *applied = &replay->ledger->applied;
    const uint64_t newest_ms = applied->time_ms;
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS];
    struct batch batch;

    ASSERT(!replay_waits(replay));
    batch_if_signed(event, signers, &batch);
    enum tally_err err = check_authentic(replay, &batch, diag);
    if (err != TALLY_OK) return err;
    if (time_ms > newest_ms) applied->time_ms = time_ms;
    err = report_decision(replay, &batch, 0, NULL, diag);
    applied->time_ms = newest_ms;
    return err;
}

enum tally_err replay_effects(struct ledger_replay *replay, struct bytes event,
                              uint64_t time_ms, const struct ledger_effects_options *options,
                              struct arena *arena, struct tally_effects *ret_effects,
                              struct tally_diag *diag)
{
    /* A replay in memory does not otherwise store how much it has applied. */
    enum tally_err err = replay_flush(replay, diag);

    if (err == TALLY_OK) err = ledger_write_now(replay->ledger, diag);
    return err == TALLY_OK ? ledger_effects(replay->store, event, time_ms, options, arena,
                                            ret_effects, diag)
                           : err;
}

enum tally_err replay_key_of(struct ledger_replay *replay, const char *principal,
                             struct pubkey *ret_public_key, struct tally_diag *diag)
{
    const struct entries *entries = replay_entries(replay, diag);
    struct principal *found = &replay->facts.actor;
    struct ledger_key key;
    bool is_there = false;
    enum tally_err err = principal_get(entries, principal, &is_there, found);

    if (err != TALLY_OK) return err;
    if (!is_there || found->keys_count == 0)
        return fail(diag, TALLY_E_UNKNOWN_KEY,
                    is_there ? "%s has no valid key" : "%s is not registered", principal);
    for (uint32_t i = found->keys_count; i > 0; i--) {
        err = key_get(entries, found->keys[i - 1].bytes, &is_there, &key);
        if (err != TALLY_OK) return err;
        ASSERT(is_there);
        *ret_public_key = key.public_key;
        if (!pubkey_is_passkey(pubkey_bytes(&key.public_key))) break;
    }
    return TALLY_OK;
}

enum tally_err replay_compromised(struct ledger_replay *replay, uint64_t index,
                                  bool *ret_compromised, struct tally_diag *diag)
{
    const struct entries *entries = replay_entries(replay, diag);
    struct governance governance;
    const enum tally_err err = governance_get(entries, &governance);

    if (err != TALLY_OK) return err;
    const struct compromises compromises = {.from = governance.compromised_from};
    return compromise_check_record(entries, &compromises, index, ret_compromised);
}

const struct entries *replay_entries(struct ledger_replay *replay, struct tally_diag *diag)
{
    arena_reset(replay->ledger->scratch);
    return &ledger_govern(replay->ledger, diag)->entries;
}

enum tally_err replay_scan(struct ledger_replay *replay, struct bytes prefix,
                           store_visit *visit, void *context, struct tally_diag *diag)
{
    const enum tally_err err = replay_flush(replay, diag);

    return err == TALLY_OK
               ? store_scan(replay->store, STORE_STATE, prefix, prefix, visit, context, diag)
               : err;
}

enum tally_err replay_eligibility(struct ledger_replay *replay,
                                  const struct eligibility_question *question,
                                  struct eligibility *ret_eligibility, struct tally_diag *diag)
{
    const uint64_t newest_ms = ledger_time_ms(replay->ledger);
    struct eligibility_question now = *question;

    if (now.time_ms < newest_ms) now.time_ms = newest_ms;
    return check_trapped(replay_entries(replay, diag), &now, ret_eligibility);
}

enum tally_err replay_waits_for(struct ledger_replay *replay, const struct event *request,
                                const char *principal, bool *ret_waits, struct tally_diag *diag)
{
    struct approval_check checker;
    enum tally_err err =
        approval_check_open(replay_entries(replay, diag), replay_size(replay),
                            ledger_time_ms(replay->ledger), principal, &checker);

    *ret_waits = false;
    if (err == TALLY_OK && request->type == EVENT_RECIPE_PROPOSED) {
        err = ledger_recipe_waits(&checker, &checker.govern.entries, request, ret_waits);
    } else if (err == TALLY_OK) {
        const struct event_transition *terms = &request->transition;
        struct tally_approval row = {.version = request->subject,
                                     .environment = request->environment,
                                     .by = request->actor,
                                     .stuck = ""};

        memcpy(row.request, request->hash.bytes, sizeof row.request);
        memcpy(row.manifest_root, terms->manifest_root.bytes, sizeof row.manifest_root);
        memcpy(row.policy_digest, terms->policy_digest.bytes, sizeof row.policy_digest);
        err = approval_check_try(&checker, &row, NULL);
        *ret_waits = row.waits;
    }
    approval_check_close(&checker);
    return err;
}
