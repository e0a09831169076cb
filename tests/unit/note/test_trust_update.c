/* Goal: a trust file of before gets the members of today, and keeps what people wrote into it.
 * Method: whole files, before and after. $L1 .. $L5 are the log keys of the members n1 .. n5,
 * $W1 .. $W5 their cosignature keys; $X is that of a witness from outside. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "formats/note/trust.h"
#include "support/check_main.h"

enum { TEXT_SIZE = 8192 };

static void put_key(char mark, char number, char ret_text[VKEY_TEXT_MAX])
{
    const uint8_t seed[SIGN_SEED_BYTES] = {(uint8_t)mark, (uint8_t)number};
    const bool log = mark == 'L';
    struct sign_key key;
    struct vkey vkey;
    char name[] = "log/n?";

    name[5] = number;
    sign_keypair_from_seed(seed, &key);
    ck_assert_int_eq(vkey_make(log           ? "log"
                               : mark == 'X' ? "oslo.example"
                                             : name,
                               log ? VKEY_ED25519 : VKEY_COSIGNATURE, key.public_key, &vkey),
                     TALLY_OK);
    vkey_format(&vkey, ret_text);
}

static struct bytes expand(const char *text, char room[TEXT_SIZE])
{
    size_t size = 0;

    while (*text != '\0') {
        ck_assert_uint_lt(size + VKEY_TEXT_MAX, TEXT_SIZE);
        if (*text != '$') {
            room[size++] = *text++;
            continue;
        }
        put_key(text[1], text[1] == 'X' ? '0' : text[2], room + size);
        size += strlen(room + size);
        text += text[1] == 'X' ? 2 : 3;
    }
    room[size] = '\0';
    return bytes_of(room, size);
}

#define ID    "0202020202020202020202020202020202020202020202020202020202020202"
#define ROOT  "Aippeebat6pa5MPl5F9+l3ESp+Y1k4INvsHsc4ok+Tw="
#define HEAD1 "# tally ledger " ID "\n# tally config 1\n"
#define HEAD2 "# tally ledger " ID "\n# tally config 4\n# tally checkpoint 17 " ROOT "\n"
#define LOGS  "log $L1\nlog $L2\nlog $L3\n"
#define THREE "witness n1 $W1\nwitness n2 $W2\nwitness n3 $W3\n"

/* n1 left, n4 came. */
#define REPLACED                                                                               \
    HEAD2 "log $L2\nlog $L3\nlog $L4\nwitness n2 $W2\nwitness n3 $W3\nwitness n4 $W4\nquorum " \
          "none\n"
/* n4 and n5 came. */
#define GROWN                                                                                  \
    HEAD2 LOGS "log $L4\nlog $L5\n" THREE "witness n4 $W4\nwitness n5 $W5\nquorum none\n"
#define SHRUNK HEAD2 "log $L2\nlog $L3\nwitness n2 $W2\nwitness n3 $W3\nquorum none\n"

static const struct {
    const char *name, *old, *now;
    uint32_t stolen_keys;
    bool asked;
    const char *want; /* the new file; or what the diag says */
} cases[] = {
    {"a plain file", HEAD1 LOGS THREE "group members 2 n1 n2 n3\nquorum members\n", REPLACED, 0,
     false,
     HEAD2 "log $L2\nlog $L3\nlog $L4\nwitness n2 $W2\nwitness n3 $W3\nwitness n4 $W4\n"
           "group members 2 n2 n3 n4\nquorum members\n"},
    {"what people wrote stays",
     "# our file\n\n" HEAD1 "\n" LOGS "  witness berlin  $W2 https://b.example # the good one\n"
     "witness n1 $W1\nwitness n3 $W3\n# outside:\nwitness oslo $X https://oslo.example\n"
     "group voters 2 n1 berlin n3 # any two\ngroup both all voters oslo\n#\nquorum both # so\n",
     REPLACED, 0, false,
     "# our file\n\n" HEAD2 "\nlog $L2\nlog $L3\nlog $L4\n"
     "  witness berlin  $W2 https://b.example # the good one\n"
     "witness n3 $W3\nwitness n4 $W4\n# outside:\nwitness oslo $X https://oslo.example\n"
     "group voters 2 berlin n3 n4 # any two\ngroup both all voters oslo\n#\nquorum both # "
     "so\n"},
    {"a name that is taken", HEAD1 LOGS THREE "witness n4 $X\ngroup g 2 n1 n2 n3\nquorum g\n",
     REPLACED, 0, false,
     HEAD2 "log $L2\nlog $L3\nlog $L4\nwitness n2 $W2\nwitness n3 $W3\nwitness log/n4 $W4\n"
           "witness n4 $X\ngroup g 2 n2 n3 log/n4\nquorum g\n"},
    {"nobody came or left", HEAD1 LOGS THREE "group a any n1 n2\ngroup b all a n3\nquorum b\n",
     HEAD2 LOGS THREE "quorum none\n", 0, false,
     HEAD2 LOGS THREE "group a any n1 n2\ngroup b all a n3\nquorum b\n"},
    {"a majority of more", HEAD1 LOGS THREE "group g 2 n1 n2 n3\nquorum g\n", GROWN, 0, false,
     HEAD2 LOGS "log $L4\nlog $L5\n" THREE "witness n4 $W4\nwitness n5 $W5\n"
                "group g 3 n1 n2 n3 n4 n5\nquorum g\n"},
    {"as many stolen keys as genesis says", HEAD1 LOGS THREE "group g 3 n1 n2 n3\nquorum g\n",
     GROWN, 1, false,
     HEAD2 LOGS "log $L4\nlog $L5\n" THREE "witness n4 $W4\nwitness n5 $W5\n"
                "group g 4 n1 n2 n3 n4 n5\nquorum g\n"},
    {"a choice of one's own", HEAD1 LOGS THREE "group g any n1 n2 n3\nquorum g\n", GROWN, 0,
     false,
     HEAD2 LOGS "log $L4\nlog $L5\n" THREE "witness n4 $W4\nwitness n5 $W5\n"
                "group g 2 n1 n2 n3 n4 n5\nquorum g\n"},
    {"too few for so many stolen keys", HEAD1 LOGS THREE "group g all n1 n2 n3\nquorum g\n",
     SHRUNK, 0, false, "line 9: 2 members cannot tolerate"},
    {"so many are asked for", HEAD1 LOGS THREE "group g all n1 n2 n3\nquorum g\n", SHRUNK, 1,
     true,
     HEAD2 "log $L2\nlog $L3\nwitness n2 $W2\nwitness n3 $W3\ngroup g 2 n2 n3\nquorum g\n"},
    {"a group of one's own does without who left",
     HEAD1 LOGS THREE "group a any n1 n2\nquorum a\n", REPLACED, 0, false,
     HEAD2 "log $L2\nlog $L3\nlog $L4\nwitness n2 $W2\nwitness n3 $W3\nwitness n4 $W4\n"
           "group a 1 n2\nquorum a\n"},
    {"a group that needs who left", HEAD1 LOGS THREE "group a all n1 n2\nquorum a\n", REPLACED,
     0, false, "line 9: the group a needs members that have left"},
    {"a quorum of who left", HEAD1 LOGS THREE "quorum n1\n", REPLACED, 0, false,
     "the quorum is the member n1, which has left"},
    {"without witnesses", HEAD1 LOGS "quorum none\n", REPLACED, 0, false,
     HEAD2 "log $L2\nlog $L3\nlog $L4\nquorum none\n"},
    {"only witnesses from outside", HEAD1 LOGS "witness oslo $X\nquorum oslo\n", REPLACED, 0,
     false, HEAD2 "log $L2\nlog $L3\nlog $L4\nwitness oslo $X\nquorum oslo\n"},
};

START_TEST(files)
{
    static struct trust old, now, again;
    static char old_text[TEXT_SIZE], now_text[TEXT_SIZE], want_text[TEXT_SIZE], text[TEXT_SIZE];
    struct bytes_writer writer = bytes_writer(text, sizeof text);
    const struct bytes before = expand(cases[_i].old, old_text);
    const struct bytes today = expand(cases[_i].now, now_text);
    const struct bytes want = expand(cases[_i].want, want_text);
    const struct trust_update update = {.text = before,
                                        .old = &old,
                                        .now = &now,
                                        .stolen_keys = cases[_i].stolen_keys,
                                        .stolen_keys_asked = cases[_i].asked};
    struct tally_diag diag = {""};

    ck_assert_msg(trust_parse(before.data, before.size, &old, &diag) == TALLY_OK, "%s",
                  diag.text);
    ck_assert_msg(trust_parse(today.data, today.size, &now, &diag) == TALLY_OK, "%s",
                  diag.text);
    const enum tally_err err = trust_update(&update, &writer, &diag);
    if (want.data[0] != '#') {
        ck_assert_int_eq(err, TALLY_E_INVALID);
        ck_assert_msg(strstr(diag.text, cases[_i].want) != NULL, "%s: %s", cases[_i].name,
                      diag.text);
        return;
    }
    ck_assert_msg(err == TALLY_OK, "%s: %s", cases[_i].name, diag.text);
    ck_assert_msg(bytes_equal(bytes_of(text, writer.at), want), "%s:\n%.*s", cases[_i].name,
                  (int)writer.at, text);
    ck_assert_int_eq(trust_parse(text, writer.at, &again, &diag), TALLY_OK);
    struct trust_update open_end = update; /* without the last newline */
    open_end.text.size--;
    writer = bytes_writer(text, sizeof text);
    ck_assert_int_eq(trust_update(&open_end, &writer, &diag), TALLY_OK);
    ck_assert(bytes_equal(bytes_of(text, writer.at), want));
    writer = bytes_writer(text, 100);
    ck_assert_int_eq(trust_update(&update, &writer, &diag), TALLY_E_TOO_LARGE);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("trust update");
    TCase *tc = tcase_create("trust update");

    tcase_add_loop_test(tc, files, 0, sizeof cases / sizeof cases[0]);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    if (sign_init() != TALLY_OK) return 1;
    return check_main(make_suite());
}
