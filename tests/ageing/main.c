/* ageing - Plays years of an organisation's ordinary work on a ledger, in virtual time.
 *
 * The test fails if an event is denied, if a verified status proof disagrees with the oracle,
 * or if the check of a version whose lineage has not grown reads more entries in the last year
 * than in the first. It goes on after a fault, and ends with a summary. Without --folder, the
 * same options give the same history. See "Ten years of use" in docs/internals/testing.md. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "ageing/faults.h"
#include "ageing/organisation.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "formats/event/feature.h"
#include "formats/event/level.h"
#include "ledger/replay/replay.h"

static const char usage[] =
    "usage: ageing [OPTION...], in the root of the source tree\n"
    "  --years=N          the length of the history, 1 to 20 (default: 10)\n"
    "  --models=N         9 to 300 (default: 9, one of each kind)\n"
    "  --people=N         14 to 200 (default: 20)\n"
    "  --train-every=N    train a model at most every N days, 1 to 30 (default: 1)\n"
    "  --test-every=N     evaluate and monitor every N nights, 1 to 13 (default: 1)\n"
    "  --level=N          the last feature level, from 7 on (default: the newest)\n"
    "  --upgrade-after=N  begin at feature level 6, upgrade near the end of year N, and then\n"
    "                     every six months\n"
    "  --replay           replay the log at the end, as an audit does\n"
    "  --folder=DIR       write a node's files into this empty folder; the history ends now\n"
    "  --withhold=N       with --folder, sign N further days, up to 14, into withheld.txt\n";

static struct {
    unsigned years, models, people, train_every, test_every, level, upgrade_after, withhold;
    const char *folder;
    bool replays;
} options = {.years = 10,
             .models = MODEL_KINDS,
             .people = 20,
             .train_every = 1,
             .test_every = 1,
             .level = LEVEL_NEWEST};

/* ---- the calendar ---- */

/* The days of a month, from 0. A month has 30 days, and the last of a year has 35. */
enum {
    REVISION_DAY = 0, /* of the test sets and the policy */
    REQUEST_DAY = 2,
    RETRAINING_DAY = 3,
    INCIDENT_DAY = 8,
    RENEWAL_DAY = 16, /* the request has been open for 14 nights */
    STAFF_DAY = 20,
    STOP_DAY = 25,
    UPGRADE_DAY = 26, /* the stops must outlast the upgrade */
    RELEASE_DAY = 27,
    EXERCISE_DAY = 28,
    SURVEY_DAY = 29,
    MONTH_DAYS = 30,
};

struct date {
    unsigned month; /* from the start of the history */
    unsigned day;   /* of the month */
};

static struct date date_today(void)
{
    const unsigned day = today() % YEAR_DAYS;
    const unsigned month = day / MONTH_DAYS < MONTHS ? day / MONTH_DAYS : MONTHS - 1;

    return (struct date){today() / YEAR_DAYS * MONTHS + month, day - month * MONTH_DAYS};
}

/* The last year has the weekdays and the failing tests of the first, so that the two years'
 * proofs differ only by age. */
static unsigned schedule_day(void)
{
    return today() / YEAR_DAYS + 1 == options.years ? today() % YEAR_DAYS : today();
}

static bool is_upgrade_month(struct date date)
{
    return date.month + 1 == options.upgrade_after * MONTHS;
}

static bool is_later_upgrade_month(struct date date)
{
    const unsigned first = options.upgrade_after * MONTHS;

    return date.month + 1 > first && (date.month + 1 - first) % 6 == 0 &&
           recorder_level() < options.level;
}

static bool is_exercise_day(struct date date)
{
    return date.day == EXERCISE_DAY && level_has(recorder_level(), FEATURE_FURTHER_STOPS);
}

static bool gets_new_version(const struct model *model, struct date date)
{
    const unsigned weekday = (schedule_day() + model->number) % 7;

    if (model->stop != NULL || model_has_one_version(model)) return false;
    if (model->kind == MODEL_CONTINUAL ||
        (model->kind == MODEL_WEEKLY && options.train_every > 7))
        return schedule_day() % options.train_every == 0;
    if (model->kind == MODEL_ASSISTANT) return weekday == 0 || weekday == 3;
    if (model->kind == MODEL_WEEKLY) return weekday == 0;
    return date.day == RETRAINING_DAY &&
           (model->kind != MODEL_QUARTERLY || date.month % 3 == 0);
}

static void look_after(struct model *model, struct date date)
{
    const bool has_stops =
        model->number < MODEL_KINDS && (recorder_level() >= 7 || is_upgrade_month(date));

    if (date.day % options.test_every == 0) {
        evaluate_nightly(model, schedule_day());
        serving_report(model);
    }
    if (gets_new_version(model, date)) model_update(model);
    if (model_has_one_version(model) && date.month % MONTHS == model->number % MONTHS) {
        if (date.day == REQUEST_DAY)
            approval_begin(model, model->live, staff_approver(model->number));
        if (date.day == RENEWAL_DAY) approval_complete(model, model->live);
    }
    if (!model_has_one_version(model) && date.day == STAFF_DAY && date.month % 3 == 2)
        serving_clear_replicas(model);
    if (has_stops && date.day == STOP_DAY) stops_plant(model, date.month);
    if (date.day == RELEASE_DAY) stops_end(model);
    if (has_stops && is_exercise_day(date)) exercises_run(model, date.month);
}

/* The history must have reached the limits of level 6, or the recovery would show nothing. */
static void upgrade(void)
{
    static const char *const limits[] = {
        "rule lineage_limit",   /* the continual model */
        "rule input_withdrawn", /* a cleaned edition */
        "rule recipe_results",  /* a renewal by recipe */
        "rule 4001",            /* a killed replica's version as a baseline */
        "helpdesk model (model, any prompt)",
    };

    oracle_measure();
    for (size_t i = 0; i < COUNT(limits); i++)
        if (!faults_reached_limit(limits[i]))
            fault(text("level 6 did not reach a limit: %s", limits[i]), "lengthen the history");
    administration_upgrade();
}

/* Repeat the promotions that level 6 denied. Nothing is registered again. */
static void catch_up(void)
{
    for (struct model *model = models; model < models + models_count; model++) {
        if (model->newest != model->live)
            model_release(model);
        else if (model_has_one_version(model))
            approve(model, model->live);
    }
}

static void play_day(void)
{
    const struct date date = date_today();

    if (date.day == REVISION_DAY && date.month > 0) {
        evaluations_revise_tests();
        if (date.month % 3 == 0) administration_change_policy();
        if (date.month % (2 * MONTHS) == 0) model_change_base(&models[MODEL_CONTINUAL]);
    }
    for (unsigned i = 0; i < models_count; i++) {
        recorder_set_team(1 + i);
        look_after(&models[i], date);
    }
    recorder_set_team(0);
    /* This endpoint loses a replica every day, and nobody ends the observations. */
    serving_start_replica(&models[MODEL_AUTOMATIC]);
    if (date.day == INCIDENT_DAY)
        for (unsigned i = 0; i < 2; i++)
            stops_handle_incident(&models[(2 * date.month + i) % models_count]);
    if (date.day == STAFF_DAY) {
        staff_change(date.month);
        if (date.month % 6 == 1) administration_replace_node();
        if (date.month % MONTHS == 3) stops_archive_model();
        if (date.month % MONTHS == 5) stops_compromise_key();
        if (date.month % MONTHS == 10) staff_delegate();
    }
    if (is_upgrade_month(date) && date.day == UPGRADE_DAY) upgrade();
    if (is_upgrade_month(date) && date.day == RELEASE_DAY) catch_up();
    if (is_later_upgrade_month(date) && date.day == UPGRADE_DAY) {
        administration_upgrade();
        oracle_survey(false); /* no approved model has lost its yes, and no stop has ended */
    }
    if (is_exercise_day(date)) exercises_suspend_twice();
    if (date.day == SURVEY_DAY) oracle_survey(date.month % 3 == 0);
    if (today() % YEAR_DAYS == YEAR_DAYS - 1) oracle_measure();
    recorder_end_day();
}

/* ---- the program ---- */

static bool take_number(const char *word, const char *prefix, unsigned least, unsigned most,
                        unsigned *ret_number)
{
    char *end;

    if (strncmp(word, prefix, strlen(prefix)) != 0) return false;
    const unsigned long number = strtoul(word + strlen(prefix), &end, 10);

    *ret_number = (unsigned)number;
    return *end == '\0' && number >= least && number <= most;
}

static bool take_option(const char *word)
{
    if (strncmp(word, "--folder=", strlen("--folder=")) == 0) {
        options.folder = word + strlen("--folder=");
        return true;
    }
    if (strcmp(word, "--replay") == 0) {
        options.replays = true;
        return true;
    }
    return take_number(word, "--years=", 1, 20, &options.years) ||
           take_number(word, "--models=", MODEL_KINDS, MODELS_MAX, &options.models) ||
           take_number(word, "--people=", TEAMS + 4, PEOPLE_MAX, &options.people) ||
           take_number(word, "--train-every=", 1, MONTH_DAYS, &options.train_every) ||
           take_number(word, "--test-every=", 1, 13, &options.test_every) ||
           take_number(word, "--level=", 7, LEVEL_NEWEST, &options.level) ||
           take_number(word, "--withhold=", 1, 14, &options.withhold) ||
           take_number(word, "--upgrade-after=", 1, 19, &options.upgrade_after);
}

int main(int argc, char **argv)
{
    bool is_valid = true;

    for (int i = 1; i < argc && is_valid; i++) is_valid = take_option(argv[i]);
    if (!is_valid || options.upgrade_after >= options.years ||
        (options.withhold > 0 && options.folder == NULL)) {
        (void)fputs(usage, stderr);
        return 64;
    }
    const unsigned days = options.years * YEAR_DAYS;

    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    must(sign_init());
    staff_name(options.people);
    administration_begin(options.upgrade_after > 0 ? 6 : options.level,
                         options.folder == NULL
                             ? FIXTURE_TIME_MS
                             : clock_wall_ms() - (days + options.withhold) * DAY_MS,
                         options.folder);
    staff_register();
    evaluations_revise_tests();
    models_begin(options.models);
    while (today() < days) {
        play_day();
        if (today() % YEAR_DAYS == 0)
            printf("Year %u ends with %" PRIu64 " records, after %.0f s of processor time.\n",
                   today() / YEAR_DAYS, ledger_size(recorder_run()->ledger),
                   (double)clock() / CLOCKS_PER_SEC);
    }
    if (recorder_level() < options.level)
        fault("the last feature level was not reached", "lengthen the history");
    /* A first year at level 6 has another history, because of its denials. */
    if (options.upgrade_after == 0 && options.years > 1) oracle_compare_years();
    oracle_report_answers();
    if (options.replays) replay_close(ledger_run_replay(recorder_run()));
    if (options.withhold > 0) administration_withhold();
    while (today() < days + options.withhold) play_day();
    administration_end();
    models_end();
    return faults_report() == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
