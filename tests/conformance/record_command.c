/* A trainer, a registry or a pipeline that records what a command of `tally` records.
 * tests/process/client/test_library.py runs it against real nodes.
 *
 * record_command URLS CA KEY TRUST COMMAND DIR [NAME=VALUE...]
 *   with tcp:// CA is ""; DIR is "" for a command that takes none; a flag is NAME=
 *   with once= as the last argument, it also prints the index of the record */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>
#include <tally/event.h>
#include <tally/service.h>
#include <tally/workflow.h>

enum { OPTIONS_MAX = 24, TRUST_SIZE_MAX = 256 * 1024 };

static void print_note(void *context, const char *text)
{
    (void)context;
    fprintf(stderr, "%s\n", text);
}

/* Make the event, sign it, and wait until it is recorded. */
static enum tally_err record(struct tally_client *client, const struct tally_workflow *workflow,
                             const char *trust, struct tally_diag *diag)
{
    const struct tally_append_result *done = NULL;
    struct tally_batch *batch = NULL;
    char *event = NULL;

    enum tally_err err = tally_workflow_make(client, workflow, &event, diag);
    if (err == TALLY_OK)
        err = tally_batch_sign(trust, strlen(trust), (const char *const *)&event, 1,
                               workflow->signers, workflow->signers_count, &batch, diag);
    if (err == TALLY_OK)
        err = tally_client_append(client, batch->data, batch->size, TALLY_ACK_COMMITTED, &done,
                                  diag);
    if (err == TALLY_OK && !done->outcomes[0].allowed) err = TALLY_E_DENIED;
    tally_client_result_free(done);
    tally_batch_free(batch);
    tally_event_free(event);
    return err;
}

/* Make sure that the event is recorded, however many processes do the same. */
static enum tally_err record_once(const struct tally_client_options *where,
                                  struct tally_client *client,
                                  const struct tally_workflow *workflow, const char *trust,
                                  struct tally_diag *diag)
{
    const struct tally_service_options options = {.urls = where->urls,
                                                  .ca_file = where->ca_file,
                                                  .trust = trust,
                                                  .trust_size = strlen(trust),
                                                  .signers = workflow->signers,
                                                  .signers_count = workflow->signers_count};
    const struct tally_recorded *recorded = NULL;
    struct tally_service *service = NULL;

    enum tally_err err = tally_service_open(&options, &service, diag);
    if (err == TALLY_OK)
        err = tally_service_record_once(service, client, workflow, &recorded, diag);
    if (err == TALLY_OK) printf("record %llu\n", (unsigned long long)recorded->index);
    tally_recorded_free(recorded);
    tally_service_close(service);
    return err;
}

static char *read_text(const char *path)
{
    char *text = calloc(1, TRUST_SIZE_MAX);
    FILE *file = fopen(path, "r");

    if (text == NULL || file == NULL || fread(text, 1, TRUST_SIZE_MAX - 1, file) == 0) {
        fprintf(stderr, "%s cannot be read\n", path);
        exit(TALLY_E_IO);
    }
    (void)fclose(file);
    return text;
}

int main(int argc, char **argv)
{
    struct tally_option options[OPTIONS_MAX];
    struct tally_client *client = NULL;
    struct tally_signer key = {0};
    struct tally_diag diag = {""};

    if (argc < 7 || argc - 7 > OPTIONS_MAX) return 64;
    const bool once = strcmp(argv[argc - 1], "once=") == 0;
    struct tally_workflow workflow = {.command = argv[5],
                                      .directory = argv[6][0] == '\0' ? NULL : argv[6],
                                      .options = options,
                                      .signers = &key,
                                      .signers_count = 1,
                                      .note = print_note};
    for (int i = 7; i < argc; i++) {
        char *value = strchr(argv[i], '=');

        if (value == NULL) return 64;
        *value++ = '\0';
        options[workflow.options_count++] = (struct tally_option){argv[i], value};
    }
    const struct tally_client_options where = {
        .urls = argv[1], .ca_file = argv[2][0] == '\0' ? NULL : argv[2], .fresh = true};
    char *trust = read_text(argv[4]);
    enum tally_err err = tally_signer_open(argv[3], &key, &diag);
    if (err == TALLY_OK) err = tally_client_open(&where, &client, &diag);
    if (err == TALLY_OK)
        err = once ? record_once(&where, client, &workflow, trust, &diag)
                   : record(client, &workflow, trust, &diag);
    printf("%s: %s %s\n", workflow.command, tally_err_name(err), diag.text);
    tally_client_close(client);
    tally_signer_close(&key);
    free(trust);
    return (int)err;
}
