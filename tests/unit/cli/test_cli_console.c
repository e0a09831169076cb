/* Goal: the console listens on this machine alone, and its verifier is one file that asks
 * nobody for anything. Method: command lines; process/test_console has a browser. */
#include <check.h>
#include <string.h>

#include "support/check_main.h"
#include "support/command/cli_run.h"

static const struct {
    const char *line, *reason;
} wrong[] = {
    {"console", "no nodes are specified; pass --cluster=URL"},
    {"console --cluster=tls+tcp://127.0.0.1:7500",
     "a tls+tcp:// URL requires the nodes' certificates"},
    {"console --cluster=tcp://127.0.0.1:7500 --listen=0.0.0.0:7700",
     "add --tls-cert=FILE --tls-key=FILE"},
    {"console --cluster=tcp://127.0.0.1:7500 --listen=[2001:db8::1]:80",
     "add --tls-cert=FILE --tls-key=FILE"},
    {"console --cluster=tcp://127.0.0.1:7500 --listen=127.0.0.1", "expected ADDRESS:PORT"},
    {"console --cluster=tcp://127.0.0.1:7500 --tls-cert=a", "must be given together"},
    {"console --cluster=tcp://127.0.0.1:7500 --public-url=acme.example/tally", "use the form"},
    {"console --cluster=tcp://127.0.0.1:7500 --public-url=https://a.example/?b=c",
     "use the form"},
    {"console --cluster=tcp://127.0.0.1:7500 --public-url=https://a.example//b",
     "use the form"},
    {"console --cluster=tcp://127.0.0.1:7500 --public-url=http://a.example --links-by=a.pub",
     "only over HTTPS"},
    {"console --cluster=tcp://127.0.0.1:7500 --cert=a --public-url=https://a.example",
     "show a restricted ledger to everyone"},
};

START_TEST(refused)
{
    ck_assert_int_eq(cli_run("%s", wrong[_i].line), TALLY_E_INVALID);
    ck_assert_msg(strstr(cli_run_err, wrong[_i].reason) != NULL, "%s: %s", wrong[_i].line,
                  cli_run_err);
}
END_TEST

START_TEST(verifier)
{
    ck_assert_int_eq(cli_run("console --save-verifier=verifier.html"), 0);
    const char *page = (const char *)cli_run_read("verifier.html").data;

    ck_assert_ptr_nonnull(strstr(page, "default-src 'none'"));
    ck_assert_ptr_nonnull(strstr(page, "message ProofExtra {"));
    ck_assert_ptr_null(strstr(page, " src="));
    ck_assert_ptr_null(strstr(page, "<link"));
    /* No file ends another one's element. */
    size_t begun = 0, ended = 0;
    for (const char *at = page; (at = strstr(at, "<script")) != NULL; at++) begun++;
    for (const char *at = page; (at = strstr(at, "</script>")) != NULL; at++) ended++;
    ck_assert_uint_eq(begun, ended);
    ck_assert_int_eq(cli_run("console --save-verifier=no/such/folder.html"), TALLY_E_IO);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_console");
    TCase *files = tcase_create("files");

    tcase_add_checked_fixture(files, cli_run_open, cli_run_close);
    tcase_add_loop_test(files, refused, 0, (int)(sizeof wrong / sizeof wrong[0]));
    tcase_add_test(files, verifier);
    suite_add_tcase(suite, files);
    return check_main(suite);
}
