/* Goal: the text of an answer hides no caveat without --verbose, and a no never shows an
 * approval as if it held. Method: every combination of an answer's traits is printed with and
 * without --verbose, for a yes and for every reason for a no. */
#include <stdio.h>
#include <string.h>

#include "auditor/status/answer.h"
#include "auditor/status/remedies.h"
#include "base/count.h"
#include "support/check_main.h"

enum trait {
    WARNED = 1 << 0,
    UNVERIFIED = 1 << 1,
    PROOF = 1 << 2,
    CACHED = 1 << 3,
    NOT_STORED = 1 << 4,
    SAVED = 1 << 5,
    HOSTED = 1 << 6,
    BASE_BY_NAME = 1 << 7,
    AUTOMATIC = 1 << 8,
    COMBINATIONS = 1 << 9,
};

enum { TEXT_SIZE = 4096, DAY_MS = 24 * 60 * 60 * 1000 };

/* What an answer must say if it has all of these traits. */
static const struct {
    unsigned traits;
    const char *text;
} caveats[] = {
    {WARNED, "\nbut        an incident is open [incident]\n"},
    {WARNED, "\nbut        an old ledger warns\n"},
    {WARNED, "\nbut        a newer node warns [of_a_later_release]\n"},
    {UNVERIFIED, "\nunverified too few members cosigned\n"},
    {UNVERIFIED | PROOF, "\nas of      1970-01-03"},
    {CACHED, "\ncached     5m old; no node answered, so later records are unknown\n"},
    {CACHED, "using a cached answer that is 5m old: the cause\n"},
    {CACHED | PROOF, "\nas of      1970-01-03"},
    {SAVED | PROOF, "\nas of      1970-01-03"},
    {NOT_STORED, ": the cause\n"},
    {HOSTED, "its identity rests on the provider's word\n"},
    {HOSTED, "names a deployment"},
    {BASE_BY_NAME, "no files of the base were read\n"},
};

static bool has(unsigned traits, unsigned wanted)
{
    return (traits & wanted) == wanted;
}

static struct tally_answer answer_with(const struct remedy_row *row, unsigned traits)
{
    static const char *const approvers[] = {"principal/bob", "principal/carol"};
    static const struct tally_input inputs[] = {{.subject = "base/b"},
                                                {.subject = "dataset/d"}};
    static const struct tally_warning warnings[] = {
        {"incident", "an incident is open", 9},
        {"unspecified", "an old ledger warns", 0},
        {"of_a_later_release", "a newer node warns", 0}};

    return (struct tally_answer){.check = {.answer = row->code,
                                           .why = "the reason",
                                           .environment = "production",
                                           .index = 7,
                                           .time_ms = DAY_MS,
                                           .policy_version = 1,
                                           .approvers = approvers,
                                           .approvers_count = COUNT(approvers)},
                                 .reason = row->cause,
                                 .valid_until_ms = (uint64_t)3 * DAY_MS,
                                 .base = inputs[0],
                                 .inputs = inputs,
                                 .inputs_count = COUNT(inputs),
                                 .warnings = warnings,
                                 .warnings_count = has(traits, WARNED) ? COUNT(warnings) : 0,
                                 .recipe = has(traits, AUTOMATIC) ? "recipe/r" : "",
                                 .hosted = has(traits, HOSTED) ? "azure:acme/chat" : ""};
}

/* Writes the standard output, followed by the notes. */
static void print(const struct remedy_row *row, unsigned traits, bool verbose,
                  char ret_text[TEXT_SIZE])
{
    const struct tally_answer answer = answer_with(row, traits);
    const struct tally_receipt receipt = {.cosigners_count = 3};
    const struct tally_status status = {
        .time_ms = (uint64_t)2 * DAY_MS, .policy_version = 2, .receipt = &receipt};
    const struct tally_gate_result result = {
        .answer = &answer,
        .verified = !has(traits, UNVERIFIED),
        .unverified = has(traits, UNVERIFIED) ? "too few members cosigned" : "",
        .status = has(traits, PROOF) ? &status : NULL,
        .cached = has(traits, CACHED),
        .age_ms = 300000,
        .warning = has(traits, CACHED) || has(traits, NOT_STORED) ? "the cause" : ""};
    const struct answer_extras extras = {.base_by_name = has(traits, BASE_BY_NAME),
                                         .saved_proof = has(traits, SAVED)};
    char notes[TEXT_SIZE] = "";
    struct output output = {.verbose = verbose,
                            .out = fmemopen(ret_text, TEXT_SIZE, "w"),
                            .err = fmemopen(notes, sizeof notes, "w"),
                            .command = "check"};

    ck_assert(output.out != NULL && output.err != NULL);
    ck_assert_int_eq(answer_print(&output, &result, &extras), TALLY_OK);
    (void)fclose(output.err);
    (void)fputs(notes, output.out);
    (void)fclose(output.out);
}

/* A passing ck_assert() writes to a file, which is too slow for this many assertions. */
static void expect(const char *text, const char *part, bool present)
{
    if ((strstr(text, part) != NULL) != present)
        ck_abort_msg("'%s' is %s:\n%s", part, present ? "missing" : "unexpected", text);
}

/* Only a line with one of these labels may need --verbose. */
static bool is_detail(const char *line)
{
    static const char *const labels[] = {
        "artifact ", "base ",   "inputs ", "since ",  "history ",
        "as of ",    "policy ", "votes ",  "recipe ", "           principal/"};

    for (size_t i = 0; i < COUNT(labels); i++)
        if (strncmp(line, labels[i], strlen(labels[i])) == 0) return true;
    return false;
}

static void expect_verdict(const char *text, bool yes, unsigned traits)
{
    ck_assert_ptr_eq(strstr(text, yes ? "yes        the reason\n" : "no         the reason\n"),
                     text);
    for (size_t i = 0; i < COUNT(caveats); i++)
        if (has(traits, caveats[i].traits)) expect(text, caveats[i].text, true);
    expect(text, "\nverified ", !has(traits, UNVERIFIED));
    expect(text, "\nuntil      1970-01-04", yes);
    expect(text, "recipe/r", yes && has(traits, AUTOMATIC));
}

static void try_all_traits(const struct remedy_row *row)
{
    const bool yes = row->code == TALLY_OK;

    for (unsigned traits = 0; traits < COMBINATIONS; traits++) {
        char brief[TEXT_SIZE] = "", verbose[TEXT_SIZE] = "", *rest = NULL;

        print(row, traits, false, brief);
        print(row, traits, true, verbose);
        expect_verdict(brief, yes, traits);
        expect_verdict(verbose, yes, traits);
        expect(brief, "record 7", false);
        expect(brief, "\npolicy ", false);
        expect(brief, "\nartifact ", row->code == TALLY_E_ABSENT || has(traits, HOSTED));
        expect(brief, "principal/bob", yes && has(traits, SAVED));
        expect(verbose, "principal/bob", yes);
        expect(verbose, "principal/carol", yes);
        expect(verbose, "\nsince ", yes);
        expect(verbose, "\nhistory ", !yes);
        expect(verbose, "\npolicy ", has(traits, PROOF));
        for (const char *line = strtok_r(verbose, "\n", &rest); line != NULL;
             line = strtok_r(NULL, "\n", &rest))
            if (!is_detail(line)) expect(brief, line, true);
    }
}

START_TEST(a_yes_keeps_its_caveats)
{
    try_all_traits(&(struct remedy_row){.cause = "", .code = TALLY_OK});
}
END_TEST

START_TEST(a_no_keeps_its_caveats_and_shows_no_approval)
{
    size_t reasons = 0;

    for (size_t i = 0; remedies_at(i) != NULL; i++) {
        if (remedies_at(i)->code == TALLY_OK) continue;
        try_all_traits(remedies_at(i));
        reasons++;
    }
    ck_assert_uint_gt(reasons, 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli answer text");
    TCase *text = tcase_create("text");

    tcase_add_test(text, a_yes_keeps_its_caveats);
    tcase_add_test(text, a_no_keeps_its_caveats_and_shows_no_approval);
    suite_add_tcase(suite, text);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
