/* A program that follows a ledger: every record from FROM on, one JSON text a line, as it
 * comes. tests/process/client/test_library.py runs it against real nodes.
 *
 * follow_log URLS CA FROM COUNT
 *   with tcp:// CA is "". A service stores the whole cursor instead of the index FROM.
 *   COUNT  end after so many records; 0: never */
#include <stdio.h>
#include <stdlib.h>
#include <tally/client.h>
#include <tally/record.h>

enum { AT_ONCE = 100, WAIT_MS = 10000 };

static enum tally_err print_record(struct tally_bytes record, struct tally_diag *diag)
{
    char *json = NULL;
    const enum tally_err err = tally_record_json(record.data, record.size, &json, diag);

    if (err == TALLY_OK) (void)puts(json);
    tally_record_json_free(json);
    return err;
}

int main(int argc, char **argv)
{
    const struct tally_log_query query = {.limit = AT_ONCE, .wait_ms = WAIT_MS};
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};

    if (argc != 5) return 64;
    const struct tally_client_options options = {
        .urls = argv[1], .ca_file = argv[2][0] == '\0' ? NULL : argv[2]};
    struct tally_log_cursor cursor = {.next = strtoull(argv[3], NULL, 10),
                                      .recovered_ms = UINT64_MAX};
    unsigned long long left = strtoull(argv[4], NULL, 10);
    enum tally_err err = tally_client_open(&options, &client, &diag);
    while (err == TALLY_OK) {
        const struct tally_log_result *result = NULL;

        err = tally_client_follow(client, &query, &cursor, &result, &diag);
        if (err == TALLY_E_LOST)
            fprintf(stderr, "%s\n", diag.text); /* the cursor has moved back */
        if (err == TALLY_E_LOST || tally_err_retry(err)) {
            err = TALLY_OK;
            continue;
        }
        if (err != TALLY_OK) break;
        for (size_t i = 0; i < result->records_count && err == TALLY_OK; i++) {
            err = print_record(result->records[i], &diag);
            if (--left == 0) break;
        }
        (void)fflush(stdout);
        tally_client_result_free(result);
        if (left == 0) break;
    }
    tally_client_close(client);
    if (err != TALLY_OK) fprintf(stderr, "%s %s\n", tally_err_name(err), diag.text);
    return (int)err;
}
