/* Goal: a mode tolerates exactly what it promises, and an enforcement file can never leave a
 * gate more tolerant than its operator said. Method: tables, and every short history. */
#include <check.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "gate/enforcement/assessment.h"
#include "gate/enforcement/schedule.h"
#include "support/check_main.h"

enum { MINUTE_MS = 60 * 1000 };
enum { YES, OLD_YES, NO, OUTAGE, UNCACHED, BUSY, FORGED, KINDS };

static struct tally_assessment assessed(int kind)
{
    if (kind == YES || kind == OLD_YES)
        return (struct tally_assessment){.outcome = TALLY_OUTCOME_YES,
                                         .size = kind == YES ? 9 : 7};
    if (kind == NO) return assessment_of_no(TALLY_E_REVOKED, "revoked", "", 8);
    if (kind == OUTAGE || kind == UNCACHED) return assessment_of_outage("", kind == OUTAGE);
    return assessment_of_error(kind == BUSY ? TALLY_E_BUSY : TALLY_E_PROOF, "");
}

static bool runs(enum tally_enforcement mode, struct tally_assessment known)
{
    return tally_enforcement_decide(mode, &known) != TALLY_ACTION_BLOCK;
}

static struct tally_assessment after(struct tally_assessment known, int kind)
{
    const struct tally_assessment latest = assessed(kind);

    tally_assessment_update(&known, &latest, 60 * MINUTE_MS);
    return known;
}

START_TEST(every_history_of_four_checks)
{
    for (int history = 0; history < KINDS * KINDS * KINDS * KINDS; history++) {
        struct tally_assessment known = {.outcome = TALLY_OUTCOME_FAILURE};
        bool stopped = false, in_outage = false;

        for (int step = 0, rest = history; step < 4; step++, rest /= KINDS) {
            const int kind = rest % KINDS;

            known = after(known, kind);
            stopped = kind == NO || (stopped && kind != YES);
            in_outage = !stopped && (kind == OUTAGE || (kind == BUSY && in_outage));
            const bool has_yes = !stopped && (kind == YES || kind == OLD_YES);

            ck_assert_int_eq(runs(TALLY_ENFORCE, known), has_yes);
            ck_assert_int_eq(runs(TALLY_FAIL_OPEN, known), has_yes || in_outage);
            ck_assert_int_eq(tally_enforcement_decide(TALLY_REPORT, &known),
                             has_yes ? TALLY_ACTION_RUN : TALLY_ACTION_TOLERATE);
        }
    }
}
END_TEST

START_TEST(tolerance_ends_by_itself)
{
    struct tally_assessment yes = assessed(YES), outage = assessed(OUTAGE);

    outage.assessed_ms -= MINUTE_MS;
    ck_assert(runs(TALLY_FAIL_OPEN, outage));
    ck_assert(!runs(TALLY_FAIL_OPEN, after(outage, BUSY)));
    outage.assessed_ms -= 9 * MINUTE_MS;
    ck_assert(!runs(TALLY_FAIL_OPEN, outage));
    outage = assessed(OUTAGE);
    outage.valid_until_ms = yes.valid_until_ms = clock_wall_ms();
    ck_assert(!runs(TALLY_FAIL_OPEN, outage));
    ck_assert_int_eq(after(after(yes, FORGED), OUTAGE).outcome, TALLY_OUTCOME_NO);
}
END_TEST

#define UNTIL " until 2030-01-01T00:00Z"
static const uint64_t end_ms = 1893456000000;

/* The gate started in `report`, and its last file said `fail-open`. */
static const struct {
    const char *text;
    enum tally_err err;
    enum tally_enforcement before, afterwards;
} files[] = {
    {"report", TALLY_OK, TALLY_REPORT, TALLY_REPORT},
    {"\xEF\xBB\xBF enforce \r\n\r\n", TALLY_OK, TALLY_ENFORCE, TALLY_ENFORCE},
    {"# why\nreport" UNTIL " # who\nenforce\n", TALLY_OK, TALLY_REPORT, TALLY_ENFORCE},
    {"report until 2030-01-01 01:00+01:00\n", TALLY_OK, TALLY_REPORT, TALLY_FAIL_OPEN},
    {"# report\n", TALLY_E_NOT_FOUND, TALLY_FAIL_OPEN, TALLY_FAIL_OPEN},
    {"report until", TALLY_E_MALFORMED, TALLY_FAIL_OPEN, TALLY_FAIL_OPEN},
    {"report until 2h", TALLY_E_MALFORMED, TALLY_FAIL_OPEN, TALLY_FAIL_OPEN},
    {"report\nenforce", TALLY_E_MALFORMED, TALLY_FAIL_OPEN, TALLY_FAIL_OPEN},
    {"report" UNTIL "\nenforce" UNTIL, TALLY_E_MALFORMED, TALLY_FAIL_OPEN, TALLY_FAIL_OPEN},
    {"off", TALLY_E_MALFORMED, TALLY_FAIL_OPEN, TALLY_FAIL_OPEN},
};

START_TEST(a_file_gives_a_schedule)
{
    struct schedule schedule = {.permanent = TALLY_FAIL_OPEN};

    ck_assert_int_eq(schedule_read(&schedule, TALLY_REPORT, text_bytes(files[_i].text), NULL),
                     files[_i].err);
    ck_assert_int_eq(schedule_mode(&schedule, end_ms - 1), files[_i].before);
    ck_assert_int_eq(schedule_mode(&schedule, end_ms), files[_i].afterwards);
}
END_TEST

START_TEST(a_lost_file_is_never_more_tolerant)
{
    for (unsigned modes = 0; modes < 3 * 3 * 3; modes++) {
        const unsigned start = modes % 3, permanent = modes / 3 % 3, temporary = modes / 9;
        struct schedule schedule = {permanent, temporary, end_ms};

        schedule_lose(&schedule, start, end_ms - 1);
        ck_assert_uint_eq(schedule_mode(&schedule, end_ms - 1), min_u64(start, temporary));
        ck_assert_uint_eq(schedule_mode(&schedule, end_ms),
                          min_u64(min_u64(start, temporary), permanent));
    }
}
END_TEST

/* A gate reads the file again and again, and the file may be deleted in the end. */
START_TEST(a_faulty_file_keeps_only_a_temporary_fail_open)
{
    for (unsigned modes = 0; modes < 3 * 3 * 3 * 2; modes++) {
        const unsigned start = modes % 3, permanent = modes / 3 % 3, temporary = modes / 9 % 3;
        const uint64_t now_ms = modes / 27 == 0 ? end_ms - 1 : end_ms;
        const bool keeps = temporary == TALLY_FAIL_OPEN && now_ms < end_ms;
        struct schedule faulty = {permanent, temporary, end_ms}, lost = faulty;

        schedule_lose(&lost, start, now_ms);
        for (int reading = 0; reading < 3; reading++) {
            schedule_fault(&faulty, start, now_ms);
            ck_assert_uint_eq(schedule_mode(&faulty, now_ms),
                              keeps ? TALLY_FAIL_OPEN : schedule_mode(&lost, now_ms));
            ck_assert_uint_eq(schedule_mode(&faulty, end_ms), schedule_mode(&lost, end_ms));
        }
        schedule_lose(&faulty, start, now_ms);
        schedule_fault(&faulty, start, now_ms);
        ck_assert_uint_eq(schedule_mode(&faulty, now_ms), schedule_mode(&lost, now_ms));
    }
}
END_TEST

/* The cache also keeps the root of a version, and an empty path would put it below "/". */
START_TEST(a_question_about_a_version_needs_a_valid_cache)
{
    const struct tally_gate gate = {.trust = "t",
                                    .trust_size = 1,
                                    .cache = "",
                                    .max_age_ms = 1,
                                    .source = TALLY_CACHE_OFFLINE};
    const struct tally_question question = {
        .check = {.environment = "e", .version = "model/m/version/1"}};
    struct tally_gate_result *result = NULL;
    struct tally_assessment found;

    ck_assert_int_eq(tally_gate_assess(NULL, &gate, &question, &found, &result, NULL),
                     TALLY_E_INVALID);
    ck_assert(!runs(TALLY_FAIL_OPEN, found));
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("enforcement");
    TCase *all = tcase_create("all");

    tcase_add_test(all, every_history_of_four_checks);
    tcase_add_test(all, tolerance_ends_by_itself);
    tcase_add_loop_test(all, a_file_gives_a_schedule, 0, COUNT(files));
    tcase_add_test(all, a_lost_file_is_never_more_tolerant);
    tcase_add_test(all, a_faulty_file_keeps_only_a_temporary_fail_open);
    tcase_add_test(all, a_question_about_a_version_needs_a_valid_cache);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
