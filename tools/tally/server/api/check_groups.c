/* Invariant: a call joins only a group whose handler has not begun. Its answer therefore
 * reflects every event that was acknowledged, and every file that was changed, before it came.
 *
 * A group is on the stack of its first call. It collects calls while the previous group with
 * the same body runs, but only for the first COLLECT_MS of that run, so that a stalled or
 * distant node does not delay it further. A check without such a predecessor does not wait. */
#include "server/api/check_groups.h"

#include <sys/queue.h>

#include "base/os/clock.h"

enum { COLLECT_MS = 5, JOINED_MAX = 256 };

struct group {
    const struct call *first;
    struct call *joined[JOINED_MAX]; /* deferred */
    size_t joined_count;
    bool begun;
    struct timespec until; /* the latest time at which the next group begins */
    pthread_cond_t turn;
    LIST_ENTRY(group) link;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the groups */
static LIST_HEAD(group_list, group) groups;              /* the newest first */

static struct group *newest_group(const struct call *call)
{
    struct group *group = LIST_FIRST(&groups);

    while (group != NULL && (group->first->api != call->api ||
                             !bytes_equal(group->first->request->body, call->request->body)))
        group = LIST_NEXT(group, link);
    return group;
}

/* Returns true once `own` has begun, or false if the call has joined another group. */
static bool begin_group(struct call *call, struct group *own)
{
    (void)pthread_mutex_lock(&lock);
    struct group *other = newest_group(call);

    if (other != NULL && !other->begun && other->joined_count < JOINED_MAX) {
        other->joined[other->joined_count++] = call_defer(call);
        (void)pthread_mutex_unlock(&lock);
        return false;
    }
    *own = (struct group){.first = call};
    clock_condition_init(&own->turn);
    LIST_INSERT_HEAD(&groups, own, link);
    if (other != NULL) { /* waking early only makes the group smaller */
        own->until = other->until;
        (void)pthread_cond_timedwait(&own->turn, &lock, &own->until);
    }
    own->begun = true;
    own->until = clock_deadline(COLLECT_MS);
    (void)pthread_mutex_unlock(&lock);
    return true;
}

static void end_group(struct group *group)
{
    (void)pthread_mutex_lock(&lock);
    (void)pthread_cond_signal(&newest_group(group->first)->turn);
    LIST_REMOVE(group, link);
    (void)pthread_mutex_unlock(&lock);
    (void)pthread_cond_destroy(&group->turn);
}

void check_groups_run(struct call *call, enum tally_err (*handler)(struct call *call))
{
    struct group group;

    if (!begin_group(call, &group)) return;
    const enum tally_err err = handler(call);

    if (err != TALLY_OK) (void)call_problem(call, 0, err, NULL);
    end_group(&group);
    for (size_t i = 0; i < group.joined_count; i++) {
        group.joined[i]->response = http_response_clone(&call->response);
        call_answer(group.joined[i], TALLY_OK);
    }
}
