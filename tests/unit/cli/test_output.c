/* Tests that a note reaches an unbuffered stream in one write, so that the notes of several
 * threads or processes cannot interleave. A packet socket keeps the writes apart. */
#include <check.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "output/output.h"
#include "support/check_main.h"

enum { PACKET_SIZE = 2 * OUTPUT_MESSAGE_SIZE };

static void first_write(const char *command, const char *text, char packet[PACKET_SIZE])
{
    int ends[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, ends), 0);
    struct output output = {.err = fdopen(ends[0], "w"), .command = command};

    ck_assert_ptr_nonnull(output.err);
    ck_assert_int_eq(setvbuf(output.err, NULL, _IONBF, 0), 0);
    output_note(&output, "%s", text);
    const ssize_t size = read(ends[1], packet, PACKET_SIZE - 1);

    ck_assert_int_gt(size, 0);
    packet[size] = '\0';
    (void)fclose(output.err);
    close(ends[1]);
}

START_TEST(a_note_is_one_write)
{
    char packet[PACKET_SIZE];

    first_write("tiles", "two\nlines\x1b", packet);
    ck_assert_str_eq(packet, "tally tiles: two?lines?\n");
    first_write(NULL, "text", packet);
    ck_assert_str_eq(packet, "tally: text\n");
}
END_TEST

START_TEST(a_truncated_note_ends_its_line)
{
    char text[PACKET_SIZE] = "", packet[PACKET_SIZE];

    memset(text, '.', sizeof text - 1);
    first_write("tiles", text, packet);
    ck_assert_uint_eq(strlen(packet), strlen("tally tiles: ") + OUTPUT_MESSAGE_SIZE);
    ck_assert_int_eq(packet[strlen(packet) - 1], '\n');
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("output");
    TCase *all = tcase_create("all");

    tcase_add_test(all, a_note_is_one_write);
    tcase_add_test(all, a_truncated_note_ends_its_line);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
