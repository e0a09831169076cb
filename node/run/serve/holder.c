/* Holds checks while their answer is yes.
 *
 * The table of held requests knows nothing about a node, so that tests can drive it with their
 * own clock. Only the holder's thread uses it; workers pass their requests through a queue. A
 * released request is evaluated again for its response, so a response is never as old as the
 * yes for which it was held. */
#include "run/serve/holder.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "program/allocated.h"
#include "program/region.h"
#include "run/run_internal.h"
#include "run/serve/access.h"

/* ---- the table of held requests ---- */

struct held_request {
    struct held_request *next;
    void *request;
    uint64_t deadline_ms;
};

struct held_group {
    struct held_group *next;
    struct held_request *requests; /* at least one, between calls */
    struct held_yes yes;
    size_t question_size;
    uint8_t question[];
};

/* An existing group keeps its own `yes`. If that is older than the new request's, the next
 * sweep evaluates the group anyway. If it is newer, it holds for the new request too. */
static struct held_group *group_of(struct held *held, struct bytes question,
                                   struct held_yes yes)
{
    struct held_group *group = held->groups;

    for (; group != NULL; group = group->next)
        if (bytes_equal(bytes_of(group->question, group->question_size), question))
            return group;
    group = alloc_or_stop(sizeof *group + question.size);
    *group =
        (struct held_group){.next = held->groups, .yes = yes, .question_size = question.size};
    memcpy(group->question, question.data, question.size);
    held->groups = group;
    return group;
}

bool held_add(struct held *held, void *request, struct bytes question, struct held_yes yes,
              uint64_t deadline_ms)
{
    if (held->count == HELD_MAX) return false;
    struct held_group *group = group_of(held, question, yes);
    struct held_request *added = alloc_or_stop(sizeof *added);

    *added = (struct held_request){group->requests, request, deadline_ms};
    group->requests = added;
    held->count++;
    return true;
}

/* Releases a group's requests whose deadline is not after `until_ms`. Frees the group if it is
 * then empty. Returns the link to the next group. */
static struct held_group **release_until(struct held *held, struct held_group **link,
                                         uint64_t until_ms,
                                         void (*release)(void *context, void *request))
{
    struct held_group *group = *link;

    for (struct held_request **at = &group->requests; *at != NULL;) {
        struct held_request *one = *at;

        if (one->deadline_ms > until_ms) {
            at = &one->next;
            continue;
        }
        *at = one->next;
        held->count--;
        release(held->owner.context, one->request);
        free(one);
    }
    if (group->requests != NULL) return &group->next;
    *link = group->next;
    free(group);
    return link;
}

static bool may_have_changed(struct held_yes yes, uint64_t applied, uint64_t wall_ms)
{
    return yes.applied != applied || (yes.changes_ms != 0 && yes.changes_ms <= wall_ms);
}

void held_step(struct held *held, uint64_t applied, uint64_t wall_ms)
{
    const struct held_owner *owner = &held->owner;
    const uint64_t began_ms = owner->now_ms(owner->context);
    const bool sweeps = began_ms >= held->sweep_ms;
    bool evaluated = false;

    for (struct held_group **link = &held->groups; *link != NULL;) {
        struct held_group *group = *link;
        bool yes = true;

        if (sweeps && may_have_changed(group->yes, applied, wall_ms)) {
            group->yes.applied = applied;
            yes =
                owner->is_yes(owner->context, group->requests->request, &group->yes.changes_ms);
            evaluated = true;
        }
        link = release_until(held, link, yes ? began_ms : UINT64_MAX, owner->release);
    }
    if (!evaluated) return;
    const uint64_t ended_ms = owner->now_ms(owner->context);

    const uint64_t pause_ms = HELD_PAUSE_SWEEPS * (ended_ms - began_ms);
    held->sweep_ms =
        ended_ms + min_u64(max_u64(pause_ms, HELD_PAUSE_MS_MIN), HELD_PAUSE_MS_MAX);
}

void held_clear(struct held *held, void (*release)(void *context, void *request))
{
    while (held->groups != NULL) (void)release_until(held, &held->groups, UINT64_MAX, release);
}

/* ---- the holder's thread ---- */

enum {
    STEP_MS = 10, /* how often to look for applied blocks while requests are held */
    /* Requests stay through an ordinary election, in units of the election timeout. */
    PATIENCE_ELECTIONS = 4,
    URLS_SIZE = NODE_PEERS_MAX * (LIMIT_URL_SIZE + 1) + 1,
};

struct holder {
    struct run *run;
    struct queue *arrivals; /* struct served_request, with `question` and `yes` */
    pthread_t thread;
    bool started;
    struct held held;    /* the thread's */
    struct arena *arena; /* the thread's, for one evaluation */
};

/* ---- responses ---- */

static const char *other_members(struct run *run, char ret_urls[URLS_SIZE])
{
    struct text text = text_begin(ret_urls, URLS_SIZE);

    pthread_mutex_lock(&run->directory.lock);
    for (uint32_t i = 0; i < run->directory.count; i++) {
        const struct run_peer_slot *slot = &run->directory.slots[i];

        if (slot->id != run->publish.self && slot->client_url[0] != '\0')
            text_put(&text, "%s%s", text.at == 0 ? "" : ",", slot->client_url);
    }
    pthread_mutex_unlock(&run->directory.lock);
    return text.at == 0 ? "" : ret_urls;
}

/* Responds with the present answer. The client may have lost its access while it waited. */
static void respond(void *context, void *held)
{
    struct run *run = ((struct holder *)context)->run;
    struct served_request *request = held;
    struct rpc_response response = {.kind = RPC_CHECK};
    struct tally_diag diag = {{0}};
    char urls[URLS_SIZE];
    enum tally_err err = access_check(run->access, request->client, &request->rpc, &diag);

    if (serve_if_refused(request, err, &diag)) return;
    err = ledger_check(run->store, region_arena(request->region), &request->rpc.question,
                       clock_wall_ms(), &response.answer, NULL, &diag);
    if (serve_if_error(run, request, err, &diag)) return;
    response.member_urls = other_members(run, urls);
    serve_answer(request, &response);
}

static void send_away(void *context, void *request)
{
    static const struct rpc_response response = {
        .code = TALLY_E_NOT_LEADER, .message = "this node has lost contact with the leader"};

    (void)context;
    serve_answer(request, &response);
}

static void drop(void *context, void *request)
{
    (void)context;
    run_request_drop(request);
}

/* ---- the thread ---- */

static bool evaluates_to_yes(struct run *run, const struct served_request *request,
                             struct arena *arena, uint64_t *ret_changes_ms)
{
    struct tally_answer answer;

    return ledger_check(run->store, arena, &request->rpc.question, clock_wall_ms(), &answer,
                        ret_changes_ms, NULL) == TALLY_OK &&
           answer.check.answer == TALLY_OK;
}

static bool is_yes(void *context, void *request, uint64_t *ret_changes_ms)
{
    struct holder *holder = context;

    arena_reset(holder->arena);
    return evaluates_to_yes(holder->run, request, holder->arena, ret_changes_ms);
}

static uint64_t now_ms(void *context)
{
    (void)context;
    return clock_monotonic_ms();
}

static void admit(struct holder *holder, struct served_request *request)
{
    struct buffer *question = request->question;

    if (!held_add(&holder->held, request, buffer_bytes(question), request->yes,
                  request->arrived_ms + request->rpc.hold_ms))
        respond(holder, request);
    buffer_release(question);
}

static void *holder_main(void *context)
{
    struct holder *holder = context;
    const struct run *run = holder->run;
    const uint64_t patience_ms = (uint64_t)PATIENCE_ELECTIONS * run->election_ms;
    uint64_t step_ms = 0;

    for (;;) {
        struct served_request *arrival =
            queue_pop(holder->arrivals, holder->held.count == 0 ? UINT64_MAX : STEP_MS);

        if (arrival != NULL)
            admit(holder, arrival);
        else if (queue_closed(holder->arrivals) && queue_count(holder->arrivals) == 0)
            break;
        if (clock_monotonic_ms() < step_ms) continue;
        held_step(&holder->held, atomic_load(&run->applied), clock_wall_ms());
        if (clock_monotonic_ms() > atomic_load(&run->contact_ms) + patience_ms)
            held_clear(&holder->held, send_away);
        step_ms = clock_monotonic_ms() + STEP_MS;
    }
    held_clear(&holder->held, drop);
    return NULL;
}

/* ---- other threads ---- */

void holder_serve(struct holder *holder, struct served_request *request)
{
    const struct rpc_request question = {.kind = RPC_CHECK, .question = request->rpc.question};
    struct arena *arena = arena_or_stop(); /* not the request's, which would keep the memory */

    request->yes.applied = atomic_load(&holder->run->applied);
    const bool holds =
        client_request_bytes(request->client).size <= SCHEDULE_QUERY_SIZE_MAX &&
        !client_request_injected(request->client) &&
        evaluates_to_yes(holder->run, request, arena, &request->yes.changes_ms) &&
        rpc_request_encode(&question, &request->question, NULL) == TALLY_OK;

    arena_close(arena);
    if (holds && queue_push(holder->arrivals, request)) return;
    buffer_release(request->question);
    respond(holder, request);
}

enum tally_err holder_open(struct run *run, struct holder **ret_holder)
{
    struct holder *holder = calloc(1, sizeof *holder);

    if (holder == NULL) return TALLY_E_NO_MEMORY;
    holder->run = run;
    holder->held.owner = (struct held_owner){is_yes, respond, now_ms, holder};
    holder->started = queue_open(HELD_MAX, &holder->arrivals) == TALLY_OK &&
                      arena_open(0, &holder->arena) == TALLY_OK &&
                      pthread_create(&holder->thread, NULL, holder_main, holder) == 0;
    if (!holder->started) {
        holder_close(holder);
        return TALLY_E_NO_MEMORY;
    }
    (void)pthread_setname_np(holder->thread, "holder");
    *ret_holder = holder;
    return TALLY_OK;
}

void holder_close(struct holder *holder)
{
    if (holder == NULL) return;
    if (holder->started) {
        queue_close(holder->arrivals);
        pthread_join(holder->thread, NULL);
    }
    queue_free(holder->arrivals);
    arena_close(holder->arena);
    free(holder);
}
