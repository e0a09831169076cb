/* replica - Calls the functions of tally/replica.h, for process/test_replicas.
 *
 *   replica KEY ENDPOINT NAME [ROOT...]   records the set, and prints "STARTED STOPPED NOTE"
 *   replica ENDPOINT                      prints a default name, and holds it until stdin ends
 *
 * With $UNSTARTED, the first form is a server whose start is not recorded, and which stops.
 * With $RUNNING, it is a server that restores its observations.
 * With $TOLERATED, the set is tolerated; with the value "first", it then gets a yes.
 * TALLY_CLUSTER and TALLY_CA select the nodes. The exit status is the function's error. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/replica.h>

#include "base/bytes.h"

static enum tally_err hold_name(const char *endpoint, struct tally_diag *diag)
{
    struct tally_replica_name name;
    const enum tally_err err = tally_replica_name_claim(endpoint, &name, diag);

    if (err != TALLY_OK) return err;
    (void)printf("%s\n", name.text);
    (void)fflush(stdout);
    (void)getchar();
    tally_replica_name_release(&name);
    return TALLY_OK;
}

static enum tally_err record(char **words, size_t roots_count, struct tally_diag *diag)
{
    static struct tally_hash roots[TALLY_REPLICA_ROOTS_MAX + 1];
    const struct tally_client_options options = {
        .urls = getenv("TALLY_CLUSTER"), .ca_file = getenv("TALLY_CA"), .fresh = true};
    struct tally_signer signer = {0};
    const struct tally_replica replica = {.endpoint = words[1],
                                          .name = words[2],
                                          .roots = roots,
                                          .roots_count = roots_count,
                                          .signer = &signer};
    struct tally_replica_result result = {0};
    struct tally_client *client = NULL;
    const char *tolerated = getenv("TOLERATED");

    for (size_t i = 0; i < roots_count; i++)
        if (i > TALLY_REPLICA_ROOTS_MAX ||
            !bytes_unhex(words[3 + i], strlen(words[3 + i]), roots[i].bytes, TALLY_HASH_BYTES))
            return TALLY_E_MALFORMED;
    enum tally_err err = tally_signer_open(words[0], &signer, diag);

    if (err == TALLY_OK) err = tally_client_open(&options, &client, diag);
    if (err == TALLY_OK && getenv("UNSTARTED") != NULL) {
        static struct tally_replica_memory memory;
        struct tally_replica start = replica, stop = replica;

        start.endpoint = "unregistered";
        stop.roots_count = 0;
        err = tally_replica_record_own(client, &start, &memory, &result, diag) == TALLY_OK
                  ? TALLY_E_INVALID
                  : tally_replica_record_own(client, &stop, &memory, &result, diag);
    } else if (err == TALLY_OK && getenv("RUNNING") != NULL) {
        static struct tally_replica_memory memory = {.began = true};

        err = tally_replica_record_own(client, &replica, &memory, &result, diag);
    } else if (err == TALLY_OK && tolerated != NULL) {
        static struct tally_replica_memory memory;

        err = tally_replica_record_tolerated(client, &replica, &memory, &result, diag);
        for (int i = 0; i < 2 && err == TALLY_OK && strcmp(tolerated, "first") == 0; i++)
            err = tally_replica_record_own(client, &replica, &memory, &result, diag);
    } else if (err == TALLY_OK) {
        err = tally_replica_record(client, &replica, &result, diag);
    }
    if (err == TALLY_OK)
        (void)printf("%u %u %s\n", result.started, result.stopped, result.note);
    tally_client_close(client);
    tally_signer_close(&signer);
    return err;
}

int main(int argc, char **argv)
{
    struct tally_diag diag = {"usage: replica KEY ENDPOINT NAME [ROOT...] | replica ENDPOINT"};
    const enum tally_err err = argc == 2   ? hold_name(argv[1], &diag)
                               : argc >= 4 ? record(argv + 1, (size_t)argc - 4, &diag)
                                           : TALLY_E_INVALID;

    if (err != TALLY_OK) (void)fprintf(stderr, "%s\n", diag.text);
    return (int)err;
}
