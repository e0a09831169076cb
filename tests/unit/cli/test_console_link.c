/* Goal: a link opens one console, to one name, until one time. Method: the known answer of
 * docs/spec/formats.md, then the same with one thing changed; and the command that makes
 * links. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "server/console/readers.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/pair_signer.h"
#include "wire/http/url.h"

#define HOST "console.example"
#define SIGNATURE                                                                              \
    "7c8096a31ced40856e6247ef62898d09b8e607856145a6e6226ac6887fde5099"                         \
    "d4c6a7a0d907e5a8b95459b97769e541cf3eada39386900a84a5aa1bbbbed608"

static struct sign_key key;

static void open_all(void)
{
    uint8_t seed[SIGN_SEED_BYTES];

    for (uint8_t i = 0; i < sizeof seed; i++) seed[i] = i;
    ck_assert_int_eq(sign_init(), TALLY_OK);
    sign_keypair_from_seed(seed, &key);
    cli_run_open();
}

START_TEST(known_answer)
{
    const struct link link = {.name = "carol", .until_s = 4000000000};
    char text[LINK_TEXT_SIZE];
    struct link found;

    ck_assert_int_eq(link_sign(&link, HOST, SIGNER_OF_PAIR(&key), text, NULL), TALLY_OK);
    ck_assert_str_eq(text, "4000000000.carol." SIGNATURE);
    ck_assert(link_verify(text, HOST, key.public_key, &found));
    ck_assert_str_eq(found.name, "carol");
    ck_assert_uint_eq(found.until_s, 4000000000);
}
END_TEST

START_TEST(changed)
{
    static const char *const wrong[] = {
        "",
        ".",
        "..",
        "4000000000.carol",
        "4000000000.carol.",
        "4000000000." SIGNATURE,
        "4000000001.carol." SIGNATURE,
        "04000000000.carol." SIGNATURE,
        "4000000000-.carol." SIGNATURE,
        "4000000000-0.carol." SIGNATURE,
        "4000000000-1.carol." SIGNATURE,
        "4000000000.carla." SIGNATURE,
        "4000000000.Carol." SIGNATURE,
        "4000000000.carol." SIGNATURE "0",
    };
    const char *right = "4000000000.carol." SIGNATURE;
    struct link found;
    char text[LINK_TEXT_SIZE];

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        ck_assert_msg(!link_verify(wrong[i], HOST, key.public_key, &found), "%s", wrong[i]);
    for (size_t i = 0; i < strlen(right); i++) {
        (void)snprintf(text, sizeof text, "%s", right);
        text[i] = text[i] == '1' ? '2' : '1';
        ck_assert_msg(!link_verify(text, HOST, key.public_key, &found), "%s", text);
    }
    ck_assert(!link_verify(right, "other.example", key.public_key, &found));
    key.public_key[0] ^= 1;
    ck_assert(!link_verify(right, HOST, key.public_key, &found));
    key.public_key[0] ^= 1;
}
END_TEST

/* The longest of all fits. */
START_TEST(longest)
{
    struct link link = {.until_s = INT64_MAX / 1000, .issued_ms = INT64_MAX}, found;
    char host[HTTP_HOST_SIZE], text[LINK_TEXT_SIZE];

    memset(link.name, 'n', LIMIT_NAME_SIZE);
    for (size_t at = 0; at < SCOPE_SIZE - 1; at++) link.scope[at] = "model/m,"[at % 8];
    memset(host, 'h', sizeof host - 1);
    host[sizeof host - 1] = '\0';
    ck_assert_int_eq(link_sign(&link, host, SIGNER_OF_PAIR(&key), text, NULL), TALLY_OK);
    ck_assert(link_verify(text, host, key.public_key, &found));
    ck_assert_uint_eq(found.issued_ms, link.issued_ms);
    ck_assert_str_eq(found.name, link.name);
    ck_assert_str_eq(found.scope, link.scope);
}
END_TEST

START_TEST(the_scope_is_signed)
{
    static const char *const others[] = {"", ":", ":all", ":model/a", ":model/a,base"};
    const struct link link = {.name = "carol", .until_s = 4000000000, .scope = "model/a,base"};
    char text[LINK_TEXT_SIZE], other[LINK_TEXT_SIZE];
    struct link found;

    ck_assert_int_eq(link_sign(&link, HOST, SIGNER_OF_PAIR(&key), text, NULL), TALLY_OK);
    ck_assert_ptr_eq(strstr(text, "4000000000.carol:model/a:base."), text);
    ck_assert(link_verify(text, HOST, key.public_key, &found));
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        (void)snprintf(other, sizeof other, "4000000000.carol%s%s", others[i],
                       strrchr(text, '.'));
        ck_assert_msg(!link_verify(other, HOST, key.public_key, &found), "%s", other);
    }
    ck_assert(!link_verify("4000000000.carol:all." SIGNATURE, HOST, key.public_key, &found));
}
END_TEST

START_TEST(hosts)
{
    static const char *const pairs[][2] = {
        {"Console.Example:7700", HOST},   {HOST "/", HOST},
        {"127.0.0.1:7700", "127.0.0.1"},  {"[::1]:7700/", "::1"},
        {"[2001:DB8::1]", "2001:db8::1"}, {"", ""},
    };
    char host[HTTP_HOST_SIZE];

    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        http_host(pairs[i][0], host);
        ck_assert_str_eq(host, pairs[i][1]);
    }
}
END_TEST

START_TEST(command)
{
    static const char *const wrong[] = {
        "--for=carol --until=2001-01-01 https://" HOST "/",
        "--for=carol --until=soon https://" HOST,
        "--for=Carol --until=30d https://" HOST,
        "--for=carol --until=30d http://" HOST,
        "--for=carol --until=30d --scope=scorer https://" HOST,
        "--for=carol --until=30d --scope=model/a,,base https://" HOST,
        "--for=carol --until=30d --scope=model/a,all https://" HOST,
        "--for=carol --until=30d https://",
        "--for=carol --until=30d https://" HOST "/#/live",
        "--for=carol --until=30d https://me@" HOST,
        "--for=carol --until=30d https://" HOST "?a",
        "--for=carol --until=30d https://m\u00fcnchen.example/",
    };

    cli_run_write_key("alice", "alice", &key);
    ck_assert_int_eq(
        cli_run("console link --key=alice --for=carol --until=2096-10-02T07:06:40Z "
                "https://" HOST ":7700/"),
        0);
    ck_assert(text_begins(cli_run_out, "https://" HOST ":7700/?link=4000000000-"));
    ck_assert_int_eq(cli_run("console link --key=alice --for=carol "
                             "--until=2096-10-02T07:06:40Z https://" HOST "/tally"),
                     0);
    ck_assert(text_begins(cli_run_out, "https://" HOST "/tally/?link=4000000000-"));
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        ck_assert_msg(cli_run("console link --key=alice %s", wrong[i]) == TALLY_E_INVALID, "%s",
                      wrong[i]);
    ck_assert_int_eq(cli_run("console link --key=bob --for=carol --until=30d https://" HOST),
                     TALLY_E_NOT_FOUND);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("console_link");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, open_all, cli_run_close);
    tcase_add_test(all, known_answer);
    tcase_add_test(all, changed);
    tcase_add_test(all, longest);
    tcase_add_test(all, the_scope_is_signed);
    tcase_add_test(all, hosts);
    tcase_add_test(all, command);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
