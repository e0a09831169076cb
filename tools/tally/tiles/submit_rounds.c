#include "tiles/submit_rounds.h"

_Static_assert(TRUST_SUBMITTED_MAX <= 6, "`quorums` has a bit for each set of peers");

static bool is_quorum(const struct submit_round *round, uint32_t peers)
{
    return (round->quorums >> peers & 1) != 0;
}

static bool has_cosigned(const struct submit_round *round, uint32_t peer)
{
    return (round->cosigned >> peer & 1) != 0;
}

const struct submit_round *submit_rounds_newest(const struct submit_rounds *rounds)
{
    return rounds->next.number != 0 ? &rounds->next : &rounds->target;
}

static void promote(struct submit_rounds *rounds, uint64_t now_ms)
{
    buffer_release(rounds->target.note);
    rounds->target = rounds->next;
    rounds->target.opened_ms = now_ms;
    rounds->next = (struct submit_round){.number = 0};
}

static void open_round(struct submit_rounds *rounds, const struct submit_round *like,
                       uint64_t now_ms)
{
    const struct submit_round round = {.number = submit_rounds_newest(rounds)->number + 1,
                                       .size = like->size,
                                       .note = buffer_hold(like->note),
                                       .quorums = like->quorums,
                                       .opened_ms = now_ms};

    buffer_release(rounds->next.note);
    rounds->next = round;
    if (rounds->target.number == 0) promote(rounds, now_ms);
}

void submit_rounds_offer(struct submit_rounds *rounds, const struct submit_round *round,
                         uint64_t now_ms)
{
    if (rounds->target.number == 0 || round->size > submit_rounds_newest(rounds)->size)
        open_round(rounds, round, now_ms);
}

const struct submit_round *submit_rounds_pick(const struct submit_rounds *rounds, uint32_t peer,
                                              uint64_t now_ms, uint64_t *ret_wake_ms)
{
    const struct submit_peer *state = &rounds->peers[peer];
    const struct submit_round *round = &rounds->target;

    /* A witness that has refused is tried with the newest note, which may have a new log
     * key. */
    if (has_cosigned(round, peer) || round->published || state->size > round->size ||
        state->outcome == SUBMIT_REFUSED)
        round = submit_rounds_newest(rounds);
    *ret_wake_ms = SUBMIT_NEVER;
    if (round->number == 0 || has_cosigned(round, peer)) return NULL;
    *ret_wake_ms = submit_peer_due_ms(state, round->size);
    return *ret_wake_ms <= now_ms ? round : NULL;
}

void submit_rounds_cosigned(struct submit_rounds *rounds, uint32_t peer, uint64_t number,
                            const uint8_t cosignature[COSIGNATURE_BYTES])
{
    struct submit_round *round =
        number == rounds->next.number ? &rounds->next : &rounds->target;

    if (round->number != number) return;
    round->cosigned |= 1u << peer;
    memcpy(round->cosignatures[peer], cosignature, COSIGNATURE_BYTES);
}

/* The peers by their prospects of cosigning the target. */
struct prospects {
    uint32_t working; /* their last answer was no failure */
    uint32_t able;    /* they are not beyond the target and have not refused */
};

static struct prospects survey(const struct submit_rounds *rounds)
{
    struct prospects sets = {0};

    for (uint32_t i = 0; i < rounds->count; i++) {
        const struct submit_peer *peer = &rounds->peers[i];

        if (peer->outcome != SUBMIT_UNAVAILABLE && !submit_outcome_alerts(peer->outcome))
            sets.working |= 1u << i;
        if (peer->size <= rounds->target.size && peer->outcome != SUBMIT_REFUSED &&
            peer->outcome != SUBMIT_CONFLICT)
            sets.able |= 1u << i;
    }
    return sets;
}

/* Should the next round replace the target? An unavailable witness is no reason, because one
 * that audits the log answers 503 until it has reached the target. */
static bool is_over(const struct submit_rounds *rounds, uint64_t now_ms)
{
    const struct submit_round *target = &rounds->target, *next = &rounds->next;
    const struct prospects sets = survey(rounds);

    if (next->number == 0) return false;
    if (is_quorum(target, target->cosigned))
        return target->published && target->published_set == target->cosigned;
    if (!is_quorum(target, target->cosigned | sets.able)) return true;
    if (!is_quorum(target, target->cosigned | (sets.able & sets.working)) &&
        is_quorum(next, next->cosigned | sets.working))
        return true;
    return now_ms >= target->opened_ms + rounds->timing.resubmit_ms;
}

const struct submit_round *submit_rounds_step(struct submit_rounds *rounds, uint64_t now_ms,
                                              uint64_t *ret_wake_ms)
{
    const uint64_t resubmit_ms = rounds->timing.resubmit_ms;
    struct submit_round *target = &rounds->target;

    *ret_wake_ms = SUBMIT_NEVER;
    if (target->number == 0) return NULL;
    if (now_ms >= submit_rounds_newest(rounds)->opened_ms + resubmit_ms)
        open_round(rounds, submit_rounds_newest(rounds), now_ms);
    if (is_over(rounds, now_ms)) promote(rounds, now_ms);
    *ret_wake_ms = target->opened_ms + resubmit_ms;
    if (!is_quorum(target, target->cosigned) ||
        (target->published && target->published_set == target->cosigned))
        return NULL;

    const struct prospects sets = survey(rounds);
    const uint32_t awaited = sets.able & sets.working & ~target->cosigned;
    if (target->publish_ms == 0) target->publish_ms = now_ms + rounds->timing.grace_ms;
    if (!target->published && awaited != 0 && now_ms < target->publish_ms) {
        *ret_wake_ms = target->publish_ms;
        return NULL;
    }
    target->published = true;
    target->published_set = target->cosigned;
    return target;
}

void submit_rounds_free(struct submit_rounds *rounds)
{
    buffer_release(rounds->target.note);
    buffer_release(rounds->next.note);
}
