/* address: what is one, and what is not. */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/address.h"
#include "support/check_main.h"

START_TEST(both_kinds)
{
    struct address address;
    struct sockaddr_in four;
    struct sockaddr_in6 six;

    ck_assert(address_parse("127.0.0.2:7600", &address));
    ck_assert_uint_eq(address.size, sizeof four);
    memcpy(&four, &address.socket, sizeof four);
    ck_assert_int_eq(four.sin_family, AF_INET);
    ck_assert_uint_eq(ntohl(four.sin_addr.s_addr), 0x7f000002);
    ck_assert_uint_eq(ntohs(four.sin_port), 7600);
    ck_assert(address_parse("[::1]:65535", &address));
    ck_assert_uint_eq(address.size, sizeof six);
    memcpy(&six, &address.socket, sizeof six);
    ck_assert_int_eq(six.sin6_family, AF_INET6);
    ck_assert_int_eq(memcmp(&six.sin6_addr, &in6addr_loopback, sizeof six.sin6_addr), 0);
    ck_assert_uint_eq(ntohs(six.sin6_port), 65535);
}
END_TEST

START_TEST(nothing_else)
{
    static const char *const wrong[] = {
        "",
        ":",
        ":7600",
        "127.0.0.1",
        "127.0.0.1:",
        "127.0.0.1:0",
        "127.0.0.1:65536",
        "127.0.0.1:+1",
        "127.0.0.1:000080",
        "localhost:7600",
        "::1:7600",
        "[::1:7600",
        "[]:7600",
        "[:7600",
        "[127.0.0.1]:7600",
        "tcp://127.0.0.1:7600",
        "127.0.0.1.127.0.0.1.127.0.0.1.127.0.0.1.127.0.0.1:7600"};
    struct address address = {.size = 7};

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        ck_assert_msg(!address_parse(wrong[i], &address), "%s", wrong[i]);
    ck_assert_uint_eq(address.size, 7);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("address");
    TCase *tc = tcase_create("all");

    tcase_add_test(tc, both_kinds);
    tcase_add_test(tc, nothing_else);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
