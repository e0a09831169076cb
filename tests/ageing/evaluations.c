/* The five suites, their test sets, and the service that runs them. */
#include "ageing/organisation.h"
#include "formats/event/feature.h"

enum {
    METRICS = 10,
    FAILURES_IN_256 = 3, /* of the nightly results: about 1 % */
};

static const char *const categories[SUITES] = {"QUALITY", "FAIRNESS", "SAFETY", "SECURITY",
                                               "ROBUSTNESS"};
static struct series test_sets[SUITES] = {
    {.name = "quality", .kind = SERIES_REVISED, .files = 64},
    {.name = "fairness", .kind = SERIES_GROWING, .files = 64},
    {.name = "safety", .kind = SERIES_REVISED, .files = 8},
    {.name = "security", .kind = SERIES_REVISED, .files = 1},
    {.name = "robustness", .kind = SERIES_SEPARATE, .files = 1},
};

void evaluations_revise_tests(void)
{
    for (unsigned i = 0; i < SUITES; i++) inputs_register_edition(&test_sets[i]);
}

const char *evaluations_test_digest(enum suite suite)
{
    return test_sets[suite].newest.root;
}

static const char *metric(const char *name, unsigned thousandths)
{
    /* The canonical form of a number has no trailing zero. */
    return text("{'name': '%s', 'value': {'value': %u, 'exponent': -3}}", name,
                thousandths | 1);
}

struct recorded evaluate(const struct version *version, enum suite suite, enum outcome outcome)
{
    static const char *const results[] = {
        [PASSES] = "PASSED", [FAILS] = "FAILED", [MISSES_LIMIT] = "MEASURED"};
    static unsigned reports;
    const struct series *tests = &test_sets[suite];
    const struct tally_hash report = hash_of(text("report %u", reports++));
    const char *metrics =
        metric("score", (outcome == PASSES ? 900U : 500U) + report.bytes[0] % 20U);

    for (unsigned i = 1; i < METRICS; i++)
        metrics = text("%s, %s", metrics, metric(text("task_%u", i), 700U + report.bytes[i]));
    return record("evaluation.recorded", &staff[TESTER], version->input.subject,
                  "{'category': 'CATEGORY_%s', 'suite': '%s', 'suite_digest': '%s', "
                  "'result': 'RESULT_%s', 'manifest_root': '%s', 'report_digest': '%s', "
                  "'samples': 1000, 'metrics': [%s]}, 'refs': [%s]",
                  categories[suite], tests->name, tests->newest.root, results[outcome],
                  version->input.root, hex(&report, sizeof report), metrics,
                  reference("TESTED_ON", &tests->newest.registration));
}

void evaluate_all(const struct version *version)
{
    for (enum suite suite = QUALITY; suite < SUITES; suite++) evaluate(version, suite, PASSES);
}

/* A pass of the evening before may still wait in an outbox. */
static void fail_test(const struct version *version, enum suite suite)
{
    if (!evaluate(version, suite, FAILS).allowed) return;
    if (!level_has(recorder_level(), FEATURE_LATE_EVENTS)) return;
    recorder_delay_next(DAY_MS / 2);
    evaluate(version, suite, PASSES);
}

/* A test that fails is repeated, and then passes. None fails while a request is open, because
 * that would rightly end its vote. */
void evaluate_nightly(const struct model *model, unsigned night)
{
    const struct tally_hash chance = hash_of(text("night %u of %s", night, model->name));

    for (enum suite suite = QUALITY; suite < SUITES; suite++) {
        if (suite == SAFETY && model->skips_safety) continue;
        if (chance.bytes[suite] < FAILURES_IN_256 && !model->live->request.allowed)
            fail_test(model->live, suite);
        evaluate(model->live, suite, PASSES);
    }
}
