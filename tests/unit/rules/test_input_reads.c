/* Goal: a promotion reads each licence and class of its inputs once, however many generations
 * of a data set share their content, and however many earlier policies decide it again.
 * Method: the linker passes the functions that read those entries through counters. */
#include <check.h>
#include <stdio.h>

#include "formats/event/level.h"
#include "governance/eligibility/input_classes.h"
#include "governance/rules/people/retrial.h"
#include "governance/state/classes.h"
#include "governance/state/licences.h"
#include "governance/state/test_data.h"
#include "support/check_main.h"
#include "support/ledger/stage_run.h"
#include "support/ledger/trust_run.h"

#define VERSION "model/m/version/2"

static struct stage_run stages;
static struct ledger_run *const run = &stages.run;

/* ---- the counters ---- */

static struct reads {
    uint32_t content_licences, subject_licences, classes, test_data;
} reads;

/* NOLINTBEGIN(bugprone-reserved-identifier): names that the linker makes */
__typeof__(licence_of_content) __real_licence_of_content, __wrap_licence_of_content;
__typeof__(licence_of_subject) __real_licence_of_subject, __wrap_licence_of_subject;
__typeof__(class_of_subject) __real_class_of_subject, __wrap_class_of_subject;
__typeof__(test_data_load) __real_test_data_load, __wrap_test_data_load;

enum tally_err __wrap_licence_of_content(const struct entries *entries,
                                         const struct tally_hash *content,
                                         struct stated_licence *ret_licence)
{
    reads.content_licences++;
    return __real_licence_of_content(entries, content, ret_licence);
}

enum tally_err __wrap_licence_of_subject(const struct entries *entries, const char *path,
                                         struct stated_licence *ret_licence)
{
    reads.subject_licences++;
    return __real_licence_of_subject(entries, path, ret_licence);
}

enum tally_err __wrap_class_of_subject(const struct entries *entries, const char *path,
                                       struct stated_class *ret_stated)
{
    reads.classes++;
    return __real_class_of_subject(entries, path, ret_stated);
}

enum tally_err __wrap_test_data_load(const struct entries *entries, struct test_data *data)
{
    reads.test_data++;
    return __real_test_data_load(entries, data);
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- steps ---- */

static void setup(void)
{
    stage_run_open_level(&stages, LEVEL_NEWEST);
}

static void teardown(void)
{
    ledger_run_audit(run);
    stage_run_close(&stages);
}

static struct tally_hash append(struct fixture_spec spec)
{
    struct tally_hash hash;

    spec.who = FIXTURE_EVERYONE;
    const struct ledger_event_result *result = ledger_run_event(run, &spec, &hash);

    ck_assert_msg(result->allowed, "%s is denied by rule %u", spec.subject,
                  result->failed_rules_count == 0 ? 0U : result->failed_rules[0]);
    return hash;
}

/* Register dataset/g1 and its later generations, all with the same content. Returns the last
 * registration. */
static struct tally_hash register_generations(unsigned count)
{
    const struct tally_hash root = fixture_hash(50);
    struct tally_hash last = {{0}};
    char subject[32], source[32] = "";

    for (unsigned i = 1; i <= count; i++) {
        (void)snprintf(subject, sizeof subject, "dataset/g%u", i);
        last = append((struct fixture_spec){
            .type = EVENT_DATASET_REGISTERED,
            .subject = subject,
            .manifest_root = &root,
            .payload = fixture_payload(
                &run->fixture,
                "{\"dataset_registered\": {\"name\": \"g\", \"licence\": \"mit\", "
                "\"data_class\": \"DATA_CLASS_CONFIDENTIAL\", \"derived_from\": [%s]}}",
                source)});
        (void)snprintf(source, sizeof source, "\"dataset/g%u\"", i);
    }
    return last;
}

/* Each policy has another rule for promotions, so no two share a decision. */
static void publish_policies(unsigned count)
{
    char yaml[256];

    for (unsigned i = 0; i < count; i++) {
        const struct bytes previous = stages.policy;

        (void)snprintf(yaml, sizeof yaml,
                       "name: test\nroles: [admin]\nenvironments: [production, staging]\n"
                       "rules: [{id: %u, permit: anybody}]\n",
                       1400 + i);
        stages.policy = policy_run_compile(run, yaml);
        policy_run_publish(run, 2 + i, stages.policy, &previous);
    }
}

/* ---- tests ---- */

static const struct {
    unsigned generations, policies;
} shapes[] = {{1, 0}, {12, 0}, {1, RETRIALS_MAX}, {12, RETRIALS_MAX}};

START_TEST(a_promotion_reads_each_entry_once)
{
    const struct tally_hash root = fixture_hash(51);
    const struct event_ref data = {REL_TRAINED_ON,
                                   register_generations(shapes[_i].generations)};
    const struct event_ref refs[] = {{REL_BASE, stages.base}, data};
    const struct stage_step step = {
        .who = FIXTURE_EVERYONE, .version = VERSION, .environment = "staging", .root = &root};
    const struct fixture_spec version = {.type = EVENT_VERSION_REGISTERED,
                                         .subject = VERSION,
                                         .manifest_root = &root,
                                         .refs = refs,
                                         .refs_count = COUNT(refs)};
    const struct event_ref evaluated = {REL_EVALUATES, append(version)};

    append((struct fixture_spec){.type = EVENT_EVALUATION_RECORDED,
                                 .subject = VERSION,
                                 .manifest_root = &root,
                                 .refs = &evaluated,
                                 .refs_count = 1});
    publish_policies(shapes[_i].policies);
    reads = (struct reads){0};
    ck_assert_uint_eq(stage_run_promote(&stages, step, NULL), 0);
    ck_assert_uint_eq(reads.content_licences, 2); /* of the base and of the data */
    ck_assert_uint_eq(reads.subject_licences, 1 + shapes[_i].generations);
    ck_assert_uint_eq(reads.classes, shapes[_i].generations);
    /* The answer budget measures a check on tentative entries, which reads them again. */
    ck_assert_uint_le(reads.test_data, 2);
}
END_TEST

/* The policies share the classes, so the question of one must not change the next answer. */
START_TEST(a_needless_correction_stays_trusted)
{
    const struct event_ref ref = {REL_CORRECTS, register_generations(1)};
    const uint64_t correction = ledger_size(run->ledger);
    struct provenance provenance;
    struct input_classes classes;
    struct indexes needed;
    const struct fixture_spec spec = {
        .type = EVENT_CORRECTION_RECORDED,
        .subject = "dataset/g1",
        .refs = &ref,
        .refs_count = 1,
        .payload =
            fixture_payload(&run->fixture,
                            "{\"correction_recorded\": {\"field\": \"data_class\", "
                            "\"digest\": \"%H\", \"data_class\": \"DATA_CLASS_PUBLIC\"}}",
                            &ref.event_hash)};

    trust_run(run, FIXTURE_ADMIN, FIXTURE_EVERYONE, spec, 0);
    struct ledger_replay *replay = ledger_run_replay(run);
    const struct entries *entries = replay_entries(replay, NULL);

    ck_assert_int_eq(
        provenance_read(entries, LEVEL_NEWEST, "dataset/g1", NULL, NULL, &provenance),
        TALLY_OK);
    ck_assert_int_eq(input_classes_find(entries, &provenance, &classes), TALLY_OK);
    ck_assert_int_eq(input_classes_needed(&classes, 0, &needed), TALLY_OK);
    ck_assert_uint_eq(needed.count, 0);
    ck_assert_int_eq(input_classes_needed(&classes, 1U << POLICY_CLASS_CONFIDENTIAL, &needed),
                     TALLY_OK);
    ck_assert_uint_eq(needed.count, 1);
    ck_assert_uint_eq(needed.items[0], correction);
    replay_close(replay);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("input_reads");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_loop_test(all, a_promotion_reads_each_entry_once, 0, COUNT(shapes));
    tcase_add_test(all, a_needless_correction_stays_trusted);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
