/* Goal: the summary of 'tally status' has true counts, names every kind of problem, and stays
 * short; nothing is near at the start of its period. Method: seeded lists of entries, whose
 * counts are compared with a plain scan. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/status/nearness.h"
#include "auditor/status/overview.h"
#include "base/count.h"
#include "support/check_main.h"

enum { SEEDS = 60, MODELS = 40, VERSIONS = 3, ENDPOINTS = 30, ENTRIES_MAX = 400 };
enum { LINES_MAX = 200 };

static const char *const reasons[] = {"input_revoked", "quarantined", "approval_expired"};
static const struct tally_warning incident = {"incident", "incident/a is open", 7};

/* What a plain scan has seen. The last model stands for unregistered artifacts. */
struct seen {
    bool versions[MODELS + 1][VERSIONS];
    bool places[ENDPOINTS + MODELS];
};

static unsigned below(unsigned *seed, unsigned bound)
{
    return (unsigned)rand_r(seed) % bound;
}

static size_t count_true(const bool *flags, size_t count)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++) found += flags[i];
    return found;
}

static size_t count_models(const struct seen *seen)
{
    size_t models = 0;

    for (size_t i = 0; i < MODELS; i++) models += count_true(seen->versions[i], VERSIONS) > 0;
    return models;
}

/* Returns the number before a noun in the line with this label, or 0 without either. */
static size_t stated(const char *text, const char *label, const char *noun)
{
    const char *line = strstr(text, label);
    const char *at = line == NULL ? NULL : strstr(line + strlen(label), noun);

    if (at == NULL || at > strchr(line + 1, '\n')) return 0;
    while (at[-1] >= '0' && at[-1] <= '9') at--;
    return strtoul(at, NULL, 10);
}

static void expect_total(const char *text, const char *label, const struct seen *seen)
{
    size_t versions = 0;

    for (size_t i = 0; i < MODELS; i++) versions += count_true(seen->versions[i], VERSIONS);
    /* A single one is named instead of counted, and equal counts are stated once. */
    const size_t models = count_models(seen);
    const size_t endpoints = count_true(seen->places, ENDPOINTS);
    const size_t aliases = count_true(seen->places + ENDPOINTS, MODELS);

    ck_assert_uint_eq(stated(text, label, " model"), models > 1 ? models : 0);
    ck_assert_uint_eq(stated(text, label, " version"), versions > models ? versions : 0);
    ck_assert_uint_eq(stated(text, label, " unregistered"),
                      count_true(seen->versions[MODELS], VERSIONS));
    ck_assert_uint_eq(stated(text, label, " endpoints"), endpoints > 1 ? endpoints : 0);
    ck_assert_uint_eq(stated(text, label, " aliases"), aliases > 1 ? aliases : 0);
}

struct story {
    unsigned seed;
    struct region *region;
    struct overview_serving serving;
    struct seen all, refused, warned;
};

static void add_entry(struct story *story, bool refused)
{
    struct region *region = story->region;
    const unsigned model = below(&story->seed, MODELS + refused);
    const unsigned version = below(&story->seed, VERSIONS);
    const unsigned how = model == MODELS ? TALLY_SERVING_OBSERVED : below(&story->seed, 4);
    const bool is_alias = how == TALLY_SERVING_ALIAS;
    const unsigned place = is_alias ? ENDPOINTS + model : below(&story->seed, ENDPOINTS);
    const char *name =
        model == MODELS ? "" : region_printf(region, "model/m%u/version/%u", model, version);
    struct tally_answer *answer = region_alloc(region, sizeof *answer);
    struct overview_entry entry = {
        .item = {
            .how = (enum tally_serving_how)how,
            .subject = region_printf(region, is_alias ? "model/m%u" : "endpoint/e%u",
                                     is_alias ? model : place),
            .name =
                is_alias ? "champion" : region_printf(region, "pod-%u", below(&story->seed, 9)),
            .environment = "production",
            .version = how == TALLY_SERVING_OBSERVED ? "" : name,
            .manifest_root = {(uint8_t)model, (uint8_t)version},
            .answer = answer,
        }};

    *answer =
        (struct tally_answer){.check = {.version = name, .why = "approved"}, .reason = ""};
    if (refused) {
        answer->check.answer = TALLY_E_BLOCKED;
        answer->reason = reasons[below(&story->seed, COUNT(reasons))];
        answer->cause.record = below(&story->seed, 30);
        answer->check.why = region_printf(region, "stop %u", (unsigned)answer->cause.record);
    } else if (below(&story->seed, 4) == 0) {
        answer->warnings = &incident;
        answer->warnings_count = 1;
    }
    struct seen *part = refused                      ? &story->refused
                        : answer->warnings_count > 0 ? &story->warned
                                                     : &story->all;

    story->all.versions[model][version] = part->versions[model][version] = true;
    story->all.places[place] = part->places[place] = true;
    REGION_APPEND(region, story->serving.entries, story->serving.count, entry);
}

/* The caller frees the text, which begins with a newline. */
static char *summary_of(const struct story *story, struct tally_serving_query query,
                        uint64_t now_ms)
{
    char *text = NULL;
    size_t size = 0;
    struct output output = {.out = open_memstream(&text, &size)};

    ck_assert_int_eq(fputc('\n', output.out), '\n');
    overview_print_summary(&output, query, &story->serving, now_ms, story->region);
    ck_assert_int_eq(fclose(output.out), 0);
    return text;
}

/* Adds an entry that may run and has no warning, and returns its answer. */
static struct tally_answer *add_yes(struct story *story)
{
    struct tally_answer *answer = region_alloc(story->region, sizeof *answer);

    add_entry(story, false);
    struct tally_serving *item = &story->serving.entries[story->serving.count - 1].item;

    *answer = (struct tally_answer){.check = item->answer->check, .reason = ""};
    item->answer = answer;
    return answer;
}

static void expect_text(const struct story *story, struct tally_serving_query query,
                        uint64_t now_ms, const char *wanted)
{
    char *text = summary_of(story, query, now_ms);

    ck_assert_msg(strstr(text, wanted) != NULL, "'%s' is not in: %s", wanted, text);
    free(text);
}

START_TEST(a_selection_and_a_strict_no_are_named)
{
    static const uint8_t weights[32];
    const struct tally_serving_query staging = {.environment = "staging"};
    struct story story = {.region = region_open()};

    expect_text(&story, staging, 1, "only the environment staging");
    struct tally_answer *answer = add_yes(&story);

    expect_text(&story, (struct tally_serving_query){0}, 1, "everything that serves may");
    expect_text(&story, staging, 1, "everything in this selection may");
    expect_text(&story, (struct tally_serving_query){.weights = weights}, 1,
                "only the weights");
    answer->check.answer = TALLY_E_WARNING;
    answer->warnings = &incident;
    answer->warnings_count = 1;
    expect_text(&story, (struct tally_serving_query){.strict = true}, 1,
                "fail --strict for m4 2 at e14");
    region_close(story.region);
}
END_TEST

START_TEST(an_overdue_observation_is_not_counted_as_serving)
{
    const struct tally_serving_query all = {0};
    const struct observed_last last = {.confirmed_ms = 1000, .overdue_from_ms = 5000};
    struct story story = {.region = region_open()};

    (void)add_yes(&story);
    struct overview_entry *entry = story.serving.entries;

    entry->item.how = TALLY_SERVING_OBSERVED;
    entry->item.name = "gpu-1";
    entry->confirmation = confirmation_at(last, 4999);
    expect_text(&story, all, 1, "(observed at gpu-1, last confirmed 1970-01-01T00:00:01Z)");
    entry->confirmation = confirmation_at(last, 5000);
    expect_text(&story, all, 1, "nothing is confirmed\noverdue    m4 2 at e14\n");
    expect_text(&story, all, 1, "overdue: last confirmed 1970-01-01T00:00:01Z");
    region_close(story.region);
}
END_TEST

/* The earliest end is that of the last entry. In odd runs, it has a grace period. */
START_TEST(the_earliest_end_is_always_listed)
{
    static const struct tally_warning grace = {"data_withdrawal", "a grace period runs", 9};
    const uint64_t now_ms = UINT64_C(1700000000000), hour_ms = 3600000;
    struct story story = {.seed = (unsigned)_i, .region = region_open()};
    struct tally_answer *answer = NULL;

    for (uint64_t hours = MODELS; hours > 0; hours--) {
        answer = add_yes(&story);
        answer->valid_until_ms = now_ms + hours * hour_ms;
    }
    answer->warnings = &grace;
    answer->warnings_count = (size_t)_i % 2;
    expect_text(&story, (struct tally_serving_query){0}, now_ms,
                "the yes ends at 2023-11-14T23:13:20");
    expect_text(&story, (struct tally_serving_query){.strict = true}, now_ms,
                "repeat the test");
    region_close(story.region);
}
END_TEST

START_TEST(the_totals_equal_a_plain_scan)
{
    struct story story = {.seed = (unsigned)_i, .region = region_open()};
    const unsigned count = 1 + below(&story.seed, _i % 2 == 0 ? ENTRIES_MAX : 6);
    size_t lines = 0;

    story.serving.refused_count = _i % 3 == 0 ? 0 : below(&story.seed, count + 1);
    for (unsigned i = 0; i < count; i++) add_entry(&story, i < story.serving.refused_count);
    char *text = summary_of(&story, (struct tally_serving_query){0}, 1);

    expect_total(text, "\nserving ", &story.all);
    expect_total(text, "\nmust stop ", &story.refused);
    expect_total(text, "\nwarnings ", &story.warned);
    const struct overview_refused badge = overview_count_refused(&story.serving, story.region);

    ck_assert_uint_eq(badge.models, count_models(&story.refused));
    ck_assert_uint_eq(badge.unregistered_artifacts,
                      count_true(story.refused.versions[MODELS], VERSIONS));
    for (uint32_t i = 0; i < story.serving.refused_count; i++)
        ck_assert_ptr_nonnull(strstr(text, story.serving.entries[i].item.answer->reason));
    ck_assert_uint_eq(stated(text, "\nThis is a summary", " row"), count);
    for (size_t i = 0; text[i] != '\0'; i++) lines += text[i] == '\n';
    ck_assert_uint_le(lines, LINES_MAX);
    free(text);
    region_close(story.region);
}
END_TEST

START_TEST(a_deadline_is_near_only_at_the_end_of_its_period)
{
    const uint64_t start_ms = UINT64_C(1700000000000);

    for (uint64_t period_ms = 1000; period_ms < start_ms; period_ms *= 3) {
        const uint64_t due_ms = start_ms + period_ms;
        const uint64_t near_ms = nearness_begins_ms(start_ms, due_ms, NEARNESS_MS_MAX);

        ck_assert_uint_gt(near_ms, start_ms + period_ms / 2);
        ck_assert_uint_lt(near_ms, due_ms);
        ck_assert_uint_le(due_ms - near_ms, NEARNESS_MS_MAX);
    }
    ck_assert_uint_eq(nearness_begins_ms(0, start_ms, 5), start_ms - 5);
    ck_assert_uint_eq(nearness_begins_ms(start_ms, 0, 5), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("status summary");
    TCase *tests = tcase_create("summary");

    tcase_add_loop_test(tests, the_totals_equal_a_plain_scan, 0, SEEDS);
    tcase_add_test(tests, a_selection_and_a_strict_no_are_named);
    tcase_add_test(tests, an_overdue_observation_is_not_counted_as_serving);
    tcase_add_loop_test(tests, the_earliest_end_is_always_listed, 0, 4);
    tcase_add_test(tests, a_deadline_is_near_only_at_the_end_of_its_period);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
