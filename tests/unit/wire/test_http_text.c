/* Goal: a proxy is found and checked as the manual says, and a quoted refusal is inert, bounded
 * and free of secrets. Method: tables. */
#include <stdlib.h>
#include <string.h>

#include "support/check_main.h"
#include "wire/http/client.h"
#include "wire/http/proxy.h"

static const struct {
    const char *variable, *value, *url;
    const char *authority; /* "": no proxy; NULL: it is refused */
} proxies[] = {
    {"https_proxy", "bot:secret@proxy.test:3128/", "https://a.test", "proxy.test:3128"},
    {"HTTPS_PROXY", "SOCKS5H://[fd00::1]", "https://a.test", "[fd00::1]"},
    {"ALL_PROXY", "https://proxy.test:1", "http://a.test", "proxy.test:1"},
    {"http_proxy", "proxy.test", "http://a.test", "proxy.test"},
    {"http_proxy", "proxy.test", "https://a.test", ""},
    {"HTTP_PROXY", "proxy.test", "http://a.test", ""},
    {"https_proxy", "", "https://a.test", ""},
    {"all_proxy", "proxy.test", "http://localhost", ""},
    {"all_proxy", "proxy.test", "http://127.1.2.3", ""},
    {"all_proxy", "proxy.test", "https://[::1]", ""},
    {"all_proxy", "ftp://bot:secret@proxy.test", "https://a.test", nullptr},
    {"all_proxy", "http://proxy.test:65536", "https://a.test", nullptr},
    {"all_proxy", "http://bot:1/secret@proxy.test", "https://a.test", nullptr},
    {"all_proxy", "bot:1#secret@proxy.test", "https://a.test", nullptr},
    {"all_proxy", "http://http://proxy.test:3128", "https://a.test", nullptr},
    {"all_proxy", "proxy.test/3128", "https://a.test", nullptr},
    {"all_proxy", "http://wpad.test/proxy.pac", "https://a.test", nullptr},
    {"all_proxy", "http://bot:secret@", "https://a.test", nullptr},
};

START_TEST(a_proxy_is_found_and_checked)
{
    static const char *const variables[] = {"https_proxy", "HTTPS_PROXY", "http_proxy",
                                            "HTTP_PROXY",  "all_proxy",   "ALL_PROXY"};
    struct tally_diag diag = {};
    struct http_proxy proxy;
    struct http_url url;

    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++)
        ck_assert_int_eq(unsetenv(variables[i]), 0);
    ck_assert_int_eq(setenv(proxies[_i].variable, proxies[_i].value, 1), 0);
    ck_assert(http_url_parse(proxies[_i].url, &url));
    const enum tally_err err = http_proxy_check(nullptr, &url, &proxy, &diag);

    ck_assert_int_eq(err, proxies[_i].authority == nullptr ? TALLY_E_INVALID : TALLY_OK);
    if (err == TALLY_OK) ck_assert_str_eq(proxy.authority, proxies[_i].authority);
    ck_assert_ptr_null(strstr(diag.text, "secret"));
}
END_TEST

static const struct {
    const char *body, *reason;
} reasons[] = {
    {" \r\n", ""},
    {"<html><title>502</title>\n<b>Bad Gateway</b><", "502 Bad Gateway"},
    {"a\x1b[2J \xff \xc3\xa9", "a?[2J ? \xc3\xa9"},
    {"Cannot POST /hook/T0KEN-12345", "Cannot POST /***/***"},
    {"webhook %2FT0KEN-12345 T0KEN-123...", "webhook %*** ***..."},
};

START_TEST(a_reason_is_inert_and_has_no_secret)
{
    const char *const secrets[] = {"", "/hook/T0KEN-12345", NULL};
    char body[2 * HTTP_REASON_SIZE] = "", reason[HTTP_REASON_SIZE];
    const struct http_reply reply = {.body = body, .type = "text/html"};

    memcpy(body, reasons[_i].body, strlen(reasons[_i].body) + 1);
    http_reply_reason(&reply, secrets, reason);
    ck_assert_str_eq(reason, reasons[_i].reason);
    memset(body, 'x', sizeof body - 1);
    http_reply_reason(&reply, secrets, reason);
    ck_assert_str_eq(reason + sizeof reason - sizeof "x...", "x...");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("http_text");
    TCase *all = tcase_create("all");

    tcase_set_timeout(all, 120);
    tcase_add_loop_test(all, a_proxy_is_found_and_checked, 0,
                        sizeof proxies / sizeof proxies[0]);
    tcase_add_loop_test(all, a_reason_is_inert_and_has_no_secret, 0,
                        sizeof reasons / sizeof reasons[0]);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
