/* Goal: the sidecar's state returns the first event of each id across restarts and torn writes,
 * expires after a day, and stays bounded. */
#include <check.h>
#include <fcntl.h>
#include <glob.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "server/api/sidecar_state.h"
#include "support/check_main.h"
#include "support/folder.h"

static char folder[256], newest[512];
static struct sidecar_state *state;
static struct arena *arena;

static _Atomic int synced;

static void on_synced(struct sidecar_waiter *waiter, enum tally_err err)
{
    for (; waiter != NULL; waiter = waiter->next) synced += err == TALLY_OK ? 1 : 0;
}

static void reopen(void)
{
    sidecar_state_close(state);
    ck_assert_int_eq(sidecar_state_open(folder, on_synced, &state, NULL), TALLY_OK);
}

static void set_up(void)
{
    folder_make(folder, sizeof folder);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    state = NULL;
    reopen();
}

static void tear_down(void)
{
    sidecar_state_close(state);
    arena_close(arena);
    folder_remove(folder);
}

/* Counts the segments, and sets `newest`. */
static size_t segments(void)
{
    glob_t found = {0};

    (void)snprintf(newest, sizeof newest, "%s/*.events", folder);
    const size_t count = glob(newest, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    if (count > 0) (void)snprintf(newest, sizeof newest, "%s", found.gl_pathv[count - 1]);
    globfree(&found);
    return count;
}

/* Both functions return the stored event's first byte, or 0 after an error. */
static int put(uint32_t id, const char *event)
{
    struct sidecar_entry entry = {.fingerprint = {{(uint8_t)event[0]}},
                                  .event = bytes_of(event, strlen(event))};

    memcpy(entry.id, &id, sizeof id);
    arena_reset(arena);
    return sidecar_state_put(state, &entry, arena, NULL) == TALLY_OK &&
                   entry.fingerprint.bytes[0] == entry.event.data[0]
               ? entry.event.data[0]
               : 0;
}

static int get(uint32_t id)
{
    struct sidecar_entry entry = {0};

    memcpy(entry.id, &id, sizeof id);
    return sidecar_state_get(state, &entry, arena, NULL) == TALLY_OK ? entry.event.data[0] : 0;
}

START_TEST(the_first_event_wins)
{
    struct sidecar_waiter waiters[2];
    struct sidecar_state *second = NULL;

    ck_assert_int_eq(get(1), 0);
    ck_assert_int_eq(put(1, "a"), 'a');
    ck_assert_int_eq(put(1, "b"), 'a');
    ck_assert_int_eq(sidecar_state_open(folder, on_synced, &second, NULL), TALLY_E_BUSY);
    sidecar_state_sync(state, &waiters[0]);
    sidecar_state_sync(state, &waiters[1]);
    reopen();
    ck_assert_int_eq(synced, 2);
    ck_assert_int_eq(put(1, "c"), 'a');
    ck_assert_int_eq(put(2, "c"), 'c');
    ck_assert_uint_eq(segments(), 1);
}
END_TEST

START_TEST(a_slow_request_does_not_stop_the_others)
{
    struct sidecar_waiter waiter;
    const int before = synced;

    sidecar_state_announce(state);
    ck_assert_int_eq(put(1, "a"), 'a');
    sidecar_state_sync(state, &waiter);
    while (synced == before) (void)sched_yield();
    sidecar_state_settle(state);
}
END_TEST

START_TEST(a_torn_frame_is_dropped)
{
    struct stat info;

    ck_assert_int_eq(put(1, "a"), 'a');
    ck_assert_uint_eq(segments(), 1);
    ck_assert_int_eq(stat(newest, &info), 0);
    for (off_t kept = 0; kept < info.st_size; kept += 5) {
        ck_assert_int_eq(put(2, "b"), 'b');
        if (kept % 2 == 0)
            ck_assert_int_eq(truncate(newest, info.st_size + kept), 0);
        else
            folder_flip(newest, info.st_size + kept, 1);
        reopen();
        ck_assert_int_eq(get(1), 'a');
        ck_assert_int_eq(get(2), 0);
    }
    ck_assert_int_eq(put(2, "c"), 'c');
    reopen();
    ck_assert_int_eq(get(2), 'c');
}
END_TEST

START_TEST(entries_expire_after_a_day)
{
    ck_assert_int_eq(put(1, "a"), 'a');
    for (time_t hours = 23; hours <= 25; hours += 2) {
        const struct timespec then = {.tv_sec = time(NULL) - hours * 3600};

        ck_assert_uint_eq(segments(), 1);
        ck_assert_int_eq(utimensat(AT_FDCWD, newest, (struct timespec[]){then, then}, 0), 0);
        reopen();
        ck_assert_int_eq(get(1), hours < 24 ? 'a' : 0);
    }
    ck_assert_uint_eq(segments(), 0);
}
END_TEST

START_TEST(the_oldest_segment_is_dropped)
{
    char older[512];

    /* A segment whose number is more than an hour old receives no further frames. */
    for (uint32_t id = 1; id <= SIDECAR_SEGMENTS_MAX; id++) {
        ck_assert_int_eq(put(id, "a"), 'a');
        ck_assert_uint_eq(segments(), id);
        (void)snprintf(older, sizeof older, "%s/%015u.events", folder, id);
        ck_assert_int_eq(rename(newest, older), 0);
        reopen();
    }
    for (uint32_t id = 100; id <= 100 + SIDECAR_SEGMENT_EVENTS; id++)
        if (put(id, "b") != 'b') ck_abort();
    ck_assert_uint_eq(segments(), SIDECAR_SEGMENTS_MAX);
    ck_assert_int_eq(get(2), 0);
    ck_assert_int_eq(get(3), 'a');
    ck_assert_int_eq(get(100), 'b');
    ck_assert_int_eq(get(100 + SIDECAR_SEGMENT_EVENTS), 'b');
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar state");
    TCase *all = tcase_create("all");

    tcase_set_timeout(all, 120);
    tcase_add_checked_fixture(all, set_up, tear_down);
    tcase_add_test(all, the_first_event_wins);
    tcase_add_test(all, a_slow_request_does_not_stop_the_others);
    tcase_add_test(all, a_torn_frame_is_dropped);
    tcase_add_test(all, entries_expire_after_a_day);
    tcase_add_test(all, the_oldest_segment_is_dropped);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
