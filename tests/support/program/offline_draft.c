/* offline_draft: drafts one command and posts it to an outbox, for process/test_offline_drafts.
 *
 * offline_draft KEY OUTBOX COMMAND DIR [NAME=VALUE...]
 *   The nodes and the trust file are those of the environment. With OUTAGE set there,
 *   the client waits only briefly. DIR may be "".
 *   SUBJECT=HASH, where SUBJECT has a slash, supplies a registration hash instead of an option.
 *   outbox_max=BYTES, as the last word, sets that option of the service.
 * It prints the draft, gives no callbacks, and does not wait. After an error it prints
 * "temporary" or "permanent", and the message. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/service.h>

#include "base/bytes.h"
#include "base/os/file.h"

#define LIMIT_WORD "outbox_max="

enum { OPTIONS_MAX = 24, TRUST_SIZE_MAX = 256 * 1024, TIMEOUT_MS = 5000, BRIEF_MS = 200 };

static enum tally_err draft_and_post(struct tally_service *service, struct tally_client *client,
                                     const struct tally_signer *key, char **words,
                                     struct tally_diag *diag)
{
    struct tally_option options[OPTIONS_MAX];
    struct tally_workflow workflow = {.command = words[0],
                                      .directory = words[1][0] == '\0' ? NULL : words[1],
                                      .options = options,
                                      .signers = key,
                                      .signers_count = 1};
    enum tally_err err = TALLY_OK;
    char *event = NULL;

    for (words += 2; *words != NULL && err == TALLY_OK; words++) {
        char *value = strchr(*words, '=');
        uint8_t hash[32];

        if (value == NULL || workflow.options_count == OPTIONS_MAX) return TALLY_E_INVALID;
        *value++ = '\0';
        if (strchr(*words, '/') != NULL && bytes_unhex(value, strlen(value), hash, sizeof hash))
            err = tally_service_remember(service, *words, hash, NULL, diag);
        else
            options[workflow.options_count++] = (struct tally_option){*words, value};
    }
    if (err == TALLY_OK) err = tally_service_draft(service, client, &workflow, &event, diag);
    if (err == TALLY_OK) err = tally_service_post(service, event, NULL, NULL, NULL, diag);
    if (err == TALLY_OK) puts(event);
    tally_event_free(event);
    return err;
}

int main(int argc, char **argv)
{
    const struct tally_client_options nodes = {
        .urls = getenv("TALLY_CLUSTER"),
        .ca_file = getenv("TALLY_CA"),
        .timeout_ms = getenv("OUTAGE") != NULL ? BRIEF_MS : TIMEOUT_MS,
        .fresh = true};
    struct tally_service *service = NULL;
    struct tally_client *client = NULL;
    struct tally_signer key = {0};
    struct tally_diag diag = {""};
    uint8_t *trust = NULL;
    size_t size = 0;
    uint64_t outbox_max = 0;

    if (argc < 5) return 64;
    if (strncmp(argv[argc - 1], LIMIT_WORD, strlen(LIMIT_WORD)) == 0) {
        outbox_max = strtoull(argv[argc - 1] + strlen(LIMIT_WORD), NULL, 10);
        argv[argc - 1] = NULL;
    }
    enum tally_err err = file_read(getenv("TALLY_TRUST"), TRUST_SIZE_MAX, &trust, &size, &diag);
    const struct tally_service_options options = {.urls = nodes.urls,
                                                  .ca_file = nodes.ca_file,
                                                  .trust = trust,
                                                  .trust_size = size,
                                                  .signers = &key,
                                                  .signers_count = 1,
                                                  .outbox = argv[2],
                                                  .outbox_max = outbox_max};

    if (err == TALLY_OK) err = tally_signer_open(argv[1], &key, &diag);
    if (err == TALLY_OK) err = tally_service_open(&options, &service, &diag);
    if (err == TALLY_OK) (void)fprintf(stderr, "%s\n", diag.text);
    if (err == TALLY_OK) err = tally_client_open(&nodes, &client, &diag);
    if (err == TALLY_OK) err = draft_and_post(service, client, &key, argv + 3, &diag);
    if (err != TALLY_OK)
        printf("%s: %s\n", tally_err_retry(err) ? "temporary" : "permanent", diag.text);
    tally_client_close(client);
    tally_service_close(service);
    tally_signer_close(&key);
    free(trust);
    return (int)err;
}
