/* Goal: tally_workflow_make() accepts the same options as `tally`, refuses others with the same
 * messages, and makes events that can be signed. Method: commands that need no ledger;
 * process/test_library covers those that need one. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <tally/workflow.h>

#include "support/check_main.h"
#include "support/trust_text.h"

#define LEDGER "0102030405060708091011121314151617181920212223242526272829303132"

static enum tally_err sign(void *context, const uint8_t *message, size_t size,
                           uint8_t ret_signature[64], struct tally_diag *diag)
{
    (void)context;
    (void)message;
    (void)size;
    (void)ret_signature;
    tally_diag_set(diag, "the key is away");
    return TALLY_E_IO;
}
static const uint8_t public_key[32] = {1};
static const struct tally_signer alice = {
    .name = "alice", .public_key = public_key, .sign = sign};

static char notes[2048];

static void note(void *context, const char *text)
{
    ck_assert_ptr_eq(context, notes);
    (void)snprintf(notes, sizeof notes, "%s", text);
}

enum { OPTIONS_MAX = 4 };

static const struct {
    const char *command, *directory;
    struct tally_option options[OPTIONS_MAX];
    enum tally_err err;
    const char *text; /* of the diag, or of the event */
} rows[] = {
    {"principal register",
     NULL,
     {{"principal", "p1"}, {"kind", "human"}},
     TALLY_OK,
     "\"subject\":\"principal/p1\""},
    {"principal register",
     NULL,
     {{"principal", "p1"}, {"kind", "human"}, {"as-root", ""}},
     TALLY_OK,
     "\"actor\":\"\""},
    {"principal register",
     NULL,
     {{"principal", "p1"}, {"kind", "human"}, {"with", NULL}},
     TALLY_OK,
     "PRINCIPAL_KIND_HUMAN"},
    {"endpoint register",
     NULL,
     {{"endpoint", "endpoint/e"},
      {"environment", "environment/production"},
      {"kind", "online"}},
     TALLY_OK,
     "\"environment\":\"production\""},
    {"override", NULL, {{"subject", "base/b"}}, TALLY_E_INVALID, "--file is missing"},
    {"model create",
     NULL,
     {{0}},
     TALLY_E_INVALID,
     "--model, --owner and --risk-tier are missing"},
    {"ask", NULL, {{0}}, TALLY_E_INVALID, "--version and --comment are missing"},
    {"ask", NULL, {{"comment-file", "f"}}, TALLY_E_INVALID, "--version is missing"},
    {"observe", NULL, {{"endpoint", "e"}}, TALLY_E_INVALID, "--root and --method are missing"},
    {"dataset register",
     NULL,
     {{0}},
     TALLY_E_INVALID,
     "--dataset is missing, and dataset register needs a directory"},
    {"fly", NULL, {{0}}, TALLY_E_INVALID, "'fly' is not a command"},
    {"principal register", NULL, {{"principal", "p1"}}, TALLY_E_INVALID, "--kind is missing"},
    {"principal register",
     NULL,
     {{"principal", "p1"}, {"kind", "human"}, {"with", "bob.pub"}},
     TALLY_E_INVALID,
     "--with: no such option"},
    {"principal register",
     NULL,
     {{"principal", "p1"}, {"kind", "human"}, {"kind", "human"}},
     TALLY_E_INVALID,
     "--kind is given twice"},
    {"principal register",
     NULL,
     {{"principal", "p1"}, {"kind", ""}},
     TALLY_E_INVALID,
     "--kind needs a value"},
    {"principal register",
     NULL,
     {{"principal", "p1"}, {"kind", "bird"}},
     TALLY_E_INVALID,
     "--kind=bird: the value must be one of human"},
    {"principal register",
     "adapter",
     {{"principal", "p1"}, {"kind", "human"}},
     TALLY_E_INVALID,
     "principal register takes no directory"},
    {"incident open", NULL, {{"as-root", ""}}, TALLY_E_INVALID, "--as-root: no such option"},
    {"run fail",
     NULL,
     {{"run", "m/1"}, {"cause", "diverged"}, {"flop", "1"}, {"energy", "-1"}},
     TALLY_E_INVALID,
     "--energy=-1: the value must be a whole number from 0 to"},
    {"register",
     NULL,
     {{"model", "m"}, {"version", "1"}},
     TALLY_E_INVALID,
     "register needs a directory"},
    {"register",
     "adapter",
     {{"model", "m"}, {"version", "1"}, {"any-files", "yes"}},
     TALLY_E_INVALID,
     "--any-files takes no value"},
    {"register",
     "adapter",
     {{"model", "m"}, {"version", "1"}, {"commit", "x"}},
     TALLY_E_INVALID,
     "--commit: no such option"},
    {"register",
     "adapter",
     {{"model", "m/x"}, {"version", "1"}},
     TALLY_E_INVALID,
     "--model=m/x is not a valid name"},
    {"register",
     "adapter",
     {{"model", "model/m"}, {"version", "n/1"}},
     TALLY_E_INVALID,
     "--version=n/1 does not name a version of model/m"},
};

static enum tally_err make(const char *command, const char *directory,
                           const struct tally_option *options,
                           const struct tally_signer *signer, char **ret_event,
                           struct tally_diag *diag)
{
    const struct tally_workflow workflow = {.command = command,
                                            .directory = directory,
                                            .options = options,
                                            .options_count = OPTIONS_MAX,
                                            .signers = signer,
                                            .signers_count = 1,
                                            .note = note,
                                            .context = notes};

    return tally_workflow_make(NULL, &workflow, ret_event, diag);
}

START_TEST(one_row)
{
    struct tally_diag diag = {""};
    char *event = NULL;
    const enum tally_err err =
        make(rows[_i].command, rows[_i].directory, rows[_i].options, &alice, &event, &diag);
    const char *said = event == NULL ? diag.text : event;

    ck_assert_msg(err == rows[_i].err && strstr(said, rows[_i].text) != NULL, "%s: %s: %s",
                  rows[_i].text, tally_err_name(err), said);
    ck_assert_str_eq(notes, "");
    tally_event_free(event);
}
END_TEST

/* An error that is too long for a diag is also passed to the note callback in full. */
START_TEST(long_error)
{
    struct tally_option options[OPTIONS_MAX] = {{"model", "m"}, {"version", "1"}};
    struct tally_diag diag = {""};
    char base[300], *event = NULL;

    ck_assert_int_eq(make("register", "none", options, &alice, &event, &diag), TALLY_E_INVALID);
    ck_assert_ptr_nonnull(strstr(diag.text, "--base is missing"));
    ck_assert_str_eq(notes, "");
    memset(base, 'b', sizeof base - 1);
    base[sizeof base - 1] = '\0';
    options[2] = (struct tally_option){"base", base};
    ck_assert_int_eq(make("register", "none", options, &alice, &event, &diag), TALLY_E_INVALID);
    ck_assert_ptr_nonnull(strstr(notes, "and give --base=base/"));
}
END_TEST

START_TEST(nobody)
{
    static const struct tally_signer none = {.name = "alice"};
    struct tally_diag diag = {""};
    char *event = NULL;

    ck_assert_int_eq(make(rows[0].command, NULL, rows[0].options, &none, &event, &diag),
                     TALLY_E_INVALID);
    ck_assert_ptr_nonnull(strstr(diag.text, "no signer"));
}
END_TEST

/* Signing gets as far as calling the key, so the event itself is valid. */
START_TEST(can_be_signed)
{
    const char *trust = trust_text_ledger(LEDGER);
    struct tally_diag diag = {""};
    struct tally_batch *batch = NULL;
    char *event = NULL;

    ck_assert_int_eq(make(rows[0].command, NULL, rows[0].options, &alice, &event, &diag),
                     TALLY_OK);
    ck_assert_ptr_nonnull(strstr(event, "\"event_id\":\""));
    ck_assert_int_eq(tally_batch_sign(trust, strlen(trust), (const char *const *)&event, 1,
                                      &alice, 1, &batch, &diag),
                     TALLY_E_IO);
    ck_assert_str_eq(diag.text, "the key is away");
    tally_event_free(event);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("workflow make");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, one_row, 0, (int)(sizeof rows / sizeof rows[0]));
    tcase_add_test(all, long_error);
    tcase_add_test(all, nobody);
    tcase_add_test(all, can_be_signed);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
