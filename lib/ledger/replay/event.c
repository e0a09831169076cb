#include <inttypes.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/policy/policy_monitor.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/ingress.h"
#include "ledger/apply/apply.h"
#include "ledger/replay/replay_internal.h"

/* ---- a batch, from its records ---- */

/* Check that `record` agrees with `first` about their batch, and is at `position` in it. */
static bool same_batch(const struct record *first, const struct record *record,
                       uint32_t position)
{
    if (record->event.signers_count != first->event.signers_count) return false;
    if (record->time_ms != first->time_ms) return false;
    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const struct record_signer *a = &first->event.signers[i],
                                   *b = &record->event.signers[i];

        if (!hash_equal(&a->key_id, &b->key_id) || a->meaning != b->meaning ||
            memcmp(a->signature, b->signature, sizeof a->signature) != 0 ||
            (a->assertion == NULL) != (b->assertion == NULL) ||
            b->batch_size != first->event.signers[0].batch_size || b->batch_index != position) {
            return false;
        }
    }
    return true;
}

enum tally_err replay_fail_batch(const struct ledger_replay *replay, struct tally_diag *diag)
{
    const struct replay_item *first = replay->pending[0];
    return fail(diag, TALLY_E_MISMATCH,
                "a batch is incomplete or out of order: the record should be event %u "
                "of the batch of %" PRIu64 " events that began at record %" PRIu64,
                (unsigned)replay->pending_count, first->record.event.signers[0].batch_size,
                first->record.index);
}

/* The event itself: its ledger, and whether the record's signers are those that it requires. */
static enum tally_err check_signers(const struct ledger_replay *replay,
                                    const struct replay_item *item, struct tally_diag *diag)
{
    const struct record *record = &item->record;
    const struct event *event = &item->event;

    if (!hash_equal(&event->ledger_id, &replay->ledger->govern.ledger_id))
        return fail(
            diag, TALLY_E_WRONG_LEDGER,
            "the event was created for a different ledger, so the record should be void");
    for (uint32_t i = 0; i < event->signers_count; i++) {
        if (record->event.signers_count == event->signers_count &&
            hash_equal(&event->signers[i].key_id, &record->event.signers[i].key_id) &&
            event->signers[i].meaning == record->event.signers[i].meaning) {
            continue;
        }
        return fail(diag, TALLY_E_SIGNERS,
                    "the signers differ from those that the event requires, so the "
                    "record should be void");
    }
    return TALLY_OK;
}

static enum tally_err give_signatures(struct ledger_replay *replay, const struct batch *batch)
{
    struct tally_hash root;
    enum tally_err err = TALLY_OK;

    if (replay->kind == REPLAY_PRIVATE) return TALLY_OK;
    batch_root(batch, &root);
    for (uint32_t i = 0; i < batch->signers_count && err == TALLY_OK; i++) {
        const struct batch_signer *signer = &batch->signers[i];
        struct replay_signature given = {.index = replay->pending[0]->record.index,
                                         .signer = *signer};

        batch_message(&replay->ledger->govern.ledger_id, signer->meaning, batch->events_count,
                      &root, given.message);
        err = replay->sink.signature(replay->sink.context, &given);
    }
    return err;
}

/* ---- authenticity and duplicates ---- */

/* A truncated event has no type, so the meaning with which its actor must sign is unknown. */
static bool cut_authentic(const struct event *event, const struct batch *batch,
                          const struct ledger_key *keys)
{
    bool by_actor = false, by_other = event->on_behalf_of[0] == '\0';

    for (uint32_t i = 0; i < batch->signers_count; i++) {
        if (strcmp(keys[i].principal, event->actor) == 0) by_actor = true;
        if (strcmp(keys[i].principal, event->on_behalf_of) == 0) by_other = true;
    }
    return by_actor && by_other;
}

static enum tally_err check_authentic(struct ledger_replay *replay, const struct batch *batch,
                                      const struct ledger_key *keys, struct tally_diag *diag)
{
    const struct entries *entries = &ledger_govern(replay->ledger, diag)->entries;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < batch->events_count && err == TALLY_OK; i++) {
        struct batch one = *batch;

        replay->fault = replay->pending[i]->record.index;
        arena_reset(replay->ledger->scratch);
        one.events = &batch->events[i];
        one.events_count = 1;
        if ((one.events->actor[0] == '\0') != (batch->events[0].actor[0] == '\0'))
            return fail(diag, TALLY_E_SIGNERS,
                        "the batch mixes events with an actor and events without one");
        if (!replay->pending[i]->record.event.cut || one.events->actor[0] == '\0') {
            err = ingress_authentic(entries, &one);
        } else if (!cut_authentic(&batch->events[i], batch, keys)) {
            err = fail(diag, TALLY_E_SIGNERS,
                       "the event is not signed by its actor, or by the principal on "
                       "whose behalf the actor acts");
        } else {
            err = ingress_client_data(entries, &one);
        }
    }
    return err;
}

static enum tally_err check_new(struct ledger_replay *replay, const struct batch *batch,
                                struct tally_diag *diag)
{
    enum ingress_ids ids = INGRESS_CONFLICT;
    const enum tally_err err = ingress_known(replay_entries(replay, diag), batch, &ids);

    replay->fault = replay->pending[0]->record.index;
    if (err != TALLY_OK || ids == INGRESS_NEW) return err;
    return fail(diag, TALLY_E_CONFLICT,
                "an event id in the batch was already used, so the batch should not "
                "have been recorded");
}

/* ---- the decision ---- */

static void put_rules(const uint16_t *rules, uint32_t count, char *to, size_t size)
{
    struct text text = text_begin(to, size);

    text_put(&text, count == 0 ? "allow" : "deny: ");
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0) text_put(&text, ", ");
        if (rules[i] > RULES_OF_POLICY)
            text_put(&text, "rule %u", (unsigned)rules[i]);
        else
            text_put(&text, "%s", rule_name(rules[i]));
    }
}

/* Describe how a record differs from the leaf that the replay produced. */
static enum tally_err explain(const struct record *record, const struct decide_verdict *verdict,
                              struct tally_diag *diag)
{
    const struct record_decision *recorded = &record->event.decision;
    char expected[96], actual[96];

    if (recorded->allowed == verdict->allowed &&
        recorded->failed_rules_count == verdict->failed_count &&
        (recorded->failed_rules_count == 0 ||
         memcmp(recorded->failed_rules, verdict->failed,
                sizeof *verdict->failed * verdict->failed_count) == 0))
        return fail(diag, TALLY_E_MISMATCH,
                    "the decision is correct, but the record names the wrong policy, or its "
                    "event should have been truncated to %d bytes",
                    (int)LIMIT_DENIED_LEAF_SIZE);
    put_rules(verdict->failed, verdict->failed_count, expected, sizeof expected);
    put_rules(recorded->failed_rules, recorded->failed_rules_count, actual, sizeof actual);
    return fail(diag, TALLY_E_MISMATCH, "the recorded decision should be '%s', not '%s'",
                expected, actual);
}

static bool failed(const struct record_decision *decision, uint16_t rule)
{
    for (uint32_t i = 0; i < decision->failed_rules_count; i++)
        if (decision->failed_rules[i] == rule) return true;
    return false;
}

_Static_assert((int)RECORD_RULE_LATE_EVENT == (int)RULE_LATE_EVENT,
               "the encoder of records knows the rule by its number");

/* Check a truncated event against the rules that do not need the payload. */
static enum tally_err check_cut(const struct replay_item *item, const struct facts *facts,
                                const struct in_force *policy, struct tally_diag *diag)
{
    const struct record_decision *recorded = &item->record.event.decision;
    const struct event *event = &item->event;
    const bool head = event->has_expected_head &&
                      !(facts->facts.subject.has_head &&
                        hash_equal(&facts->facts.subject.head, &event->expected_head));
    /* The head of a new data set depends on the files that it lists, and only some types may
     * name an earlier head. A truncated event has neither files nor a type. */
    const bool may_be_new_data =
        event_subject_kind(event->subject, NULL) == SUBJECT_DATASET &&
        event->has_expected_head &&
        level_has(facts->governance.level, FEATURE_DATA_SET_EXPECTED_HEAD);
    const bool knows_head = !may_be_new_data && !facts->facts.names_earlier_head;

    if (!record_fits_denied(&item->record, item->leaf.size)) {
        tally_diag_set(diag, "the record of a denied event should have at most %d bytes",
                       (int)LIMIT_DENIED_LEAF_SIZE);
    } else if (record_is_only_late(recorded)) {
        tally_diag_set(diag, "the record of a late event should not be truncated");
    } else if (failed(recorded, RULE_KEY_REVOKED) != facts->facts.signer_revoked) {
        tally_diag_set(
            diag, "a signing key was %srevoked, so the rule key_revoked should%s have failed",
            facts->facts.signer_revoked ? "" : "not ",
            facts->facts.signer_revoked ? "" : " not");
    } else if (failed(recorded, RULE_SUSPENDED) != facts->facts.trust.suspended) {
        tally_diag_set(diag, "the rule suspended should%s have failed",
                       facts->facts.trust.suspended ? "" : " not");
    } else if (knows_head && failed(recorded, RULE_HEAD_MISMATCH) != head) {
        tally_diag_set(diag, "the rule head_mismatch should%s have failed", head ? "" : " not");
    } else if (recorded->policy_version != policy->version ||
               (policy->version > 0 &&
                !hash_equal(&recorded->policy_digest, &policy->digest))) {
        tally_diag_set(
            diag, "the record names the wrong policy: the policy in force was version %" PRIu64,
            policy->version);
    } else if (policy->version == 0 && facts->facts.actor_roles_count == 0 &&
               !facts->facts.root.authorised && !failed(recorded, RULE_ROLE_MISSING) &&
               event_subject_kind(event->subject, NULL) != SUBJECT_PRINCIPAL) {
        /* Some events about principals, such as key.rotated, require no role. */
        tally_diag_set(diag,
                       "the actor had no role, so the rule role_missing should have failed");
    } else {
        return TALLY_OK;
    }
    return TALLY_E_MISMATCH;
}

static enum tally_err judge_cut(struct ledger_replay *replay, const struct batch *batch,
                                uint32_t position, struct tally_diag *diag)
{
    const struct replay_item *item = replay->pending[position];
    const struct event *event = &batch->events[position];
    enum tally_err err;

    arena_reset(replay->ledger->scratch);
    err = govern_gather(ledger_govern(replay->ledger, diag), batch, event, &replay->facts);
    if (err == TALLY_OK)
        err = check_cut(item, &replay->facts, &replay->ledger->govern.policy, diag);
    if (err != TALLY_OK) return err;
    err =
        ledger_add_leaf(replay->ledger, item->leaf, &(struct locator){.form = LOCATOR_INLINE});
    return err == TALLY_OK ? effects_put(replay->ledger, event, &replay->facts, false, diag)
                           : err;
}

/* Is this allowed event a failure or a breach, by its own outcome or by a threshold? */
static bool is_adverse(const struct event *event, const struct facts *facts)
{
    const struct decide_governed *governed = &facts->facts.governed;

    if (event->type == EVENT_EVALUATION_RECORDED || event->type == EVENT_ATTESTATION_ATTACHED)
        return evidence_verdict(event, facts) == POLICY_VERDICT_FAILED;
    if (event->type != EVENT_MONITORING_REPORTED) return false;
    return event->monitoring.outcome == OUTCOME_BREACH ||
           (governed->policy != NULL &&
            policy_monitor(governed->policy, governed->view, NULL) == POLICY_REPORT_BREACH);
}

static enum tally_err judge(struct ledger_replay *replay, const struct batch *batch,
                            struct tally_diag *diag)
{
    struct ledger_block_result result = {0};
    struct apply apply = {.ledger = replay->ledger, .result = &result, .diag = diag};
    struct record record = {.kind = RECORD_EVENT};
    enum tally_err err = TALLY_OK;

    /* A server has many private replays, whose caches would need too much memory. */
    if (replay->walks == NULL && replay->kind != REPLAY_PRIVATE)
        replay->walks = walk_cache_open(replay->ledger->state);
    apply_signers(batch, &record);
    for (uint32_t i = 0; i < batch->events_count && err == TALLY_OK; i++) {
        const struct replay_item *item = replay->pending[i];
        struct decide_verdict verdict;

        replay->fault = item->record.index;
        err = replay_why(replay, batch, i, diag);
        if (err != TALLY_OK) return err;
        if (item->record.event.cut) {
            err = judge_cut(replay, batch, i, diag);
            continue;
        }
        replay->ledger->expected = item->leaf;
        replay->ledger->expected_hash = &item->hash;
        walk_cache_begin(replay->walks);
        err = apply_event(&apply, batch, 0, i, &record, &replay->facts, &verdict);
        walk_cache_end();
        if (err == TALLY_OK && !hash_equal(&replay->ledger->leaf, &item->hash))
            err = explain(&item->record, &verdict, diag);
        if (err == TALLY_OK && replay->sink.adverse != NULL && verdict.allowed &&
            is_adverse(&item->event, &replay->facts))
            err = replay->sink.adverse(replay->sink.context, item);
        if (err == TALLY_OK && replay->visit_facts != NULL && verdict.allowed)
            err = replay->visit_facts(replay->facts_context, item, &replay->facts);
    }
    return err;
}

/* A recovery is not decided by the rules, and the new cluster counts its terms from 1. */
static enum tally_err judge_recovery(struct ledger_replay *replay, const struct batch *batch,
                                     struct tally_diag *diag)
{
    struct apply apply = {.ledger = replay->ledger, .diag = diag};
    enum tally_err err = apply_recovery(&apply, batch, 0, &replay->facts);

    replay->term = 0;
    replay->after_recovery = RECORD_CONFIG;
    if (err != TALLY_OK) return err;
    if (hash_equal(&replay->ledger->leaf, &replay->pending[0]->hash))
        return give_signatures(replay, batch);
    return fail(diag, TALLY_E_MISMATCH,
                "the record of a recovery should be allowed and name no policy");
}

static enum tally_err judge_batch(struct ledger_replay *replay, const struct batch *batch,
                                  const struct ledger_key *keys, struct tally_diag *diag)
{
    if (batch->events[0].type == EVENT_LEDGER_RECOVERED)
        return judge_recovery(replay, batch, diag);
    enum tally_err err = check_authentic(replay, batch, keys, diag);

    if (err == TALLY_OK) err = check_new(replay, batch, diag);
    if (err == TALLY_OK) err = give_signatures(replay, batch);
    return err == TALLY_OK ? judge(replay, batch, diag) : err;
}

static enum tally_err finish(struct ledger_replay *replay, struct tally_diag *diag)
{
    const struct record *first = &replay->pending[0]->record;
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS];
    struct ledger_key keys[LIMIT_GENESIS_SIGNERS];
    struct event *events = arena_alloc(replay->arena, replay->pending_count * sizeof *events);
    const struct batch batch = {.events = events,
                                .events_count = replay->pending_count,
                                .signers = signers,
                                .signers_count = first->event.signers_count};

    if (events == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < batch.events_count; i++) events[i] = replay->pending[i]->event;
    replay->fault = first->index;
    enum tally_err err =
        apply_find_signers(replay_entries(replay, diag), first, events, signers, keys);

    if (err == TALLY_OK) err = judge_batch(replay, &batch, keys, diag);
    replay->pending_count = 0;
    replay->pending_size = 0;
    return err;
}

enum tally_err replay_event(struct ledger_replay *replay, const struct replay_item *item,
                            struct tally_diag *diag)
{
    const uint32_t position = replay->pending_count;

    if (position > 0 && !same_batch(&replay->pending[0]->record, &item->record, position))
        return replay_fail_batch(replay, diag);
    if (position == 0 && !same_batch(&item->record, &item->record, 0))
        return fail(diag, TALLY_E_MISMATCH,
                    "the record should be the first event of its batch, but has batch "
                    "index %" PRIu64,
                    item->record.event.signers[0].batch_index);
    const enum tally_err err = check_signers(replay, item, diag);
    if (err != TALLY_OK) return err;
    replay->pending_size += item->record.event.event.size;
    if (replay->pending_size > LIMIT_BLOCK_SIZE)
        return fail(diag, TALLY_E_MISMATCH,
                    "the recorded batch should have been refused: it exceeds the block size "
                    "limit of %d bytes",
                    (int)LIMIT_BLOCK_SIZE);
    ASSERT(replay->pending_count < LIMIT_BLOCK_EVENTS);
    replay->pending[replay->pending_count++] = item;
    if (replay->pending_count < item->record.event.signers[0].batch_size) return TALLY_OK;
    return finish(replay, diag);
}
