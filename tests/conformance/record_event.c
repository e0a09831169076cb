/* A service that records events. docs/guides/c.md shows the middle of main();
 * tests/process/client/test_library.py runs this program against real nodes.
 *
 * record_event URLS CA KEY TRUST OUTBOX EVENT...
 *   files but for the URLS; with tcp:// CA is "", and without an outbox OUTBOX is */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/service.h>

enum { FILE_SIZE_MAX = 256 * 1024 };

static char *read_text(const char *path)
{
    char *text = calloc(1, FILE_SIZE_MAX);
    FILE *file = fopen(path, "r");

    if (text == NULL || file == NULL || fread(text, 1, FILE_SIZE_MAX - 1, file) == 0) {
        fprintf(stderr, "%s cannot be read\n", path);
        exit(TALLY_E_IO);
    }
    (void)fclose(file);
    return text;
}

static const char *or_null(const char *text)
{
    return text[0] == '\0' ? NULL : text;
}

int main(int argc, char **argv)
{
    const struct tally_recorded *recorded = NULL;
    struct tally_service *service = NULL;
    struct tally_signer key = {0};
    struct tally_diag diag = {""};

    if (argc < 7) return 64;
    char *trust = read_text(argv[4]);
    const struct tally_service_options options = {.urls = argv[1],
                                                  .ca_file = or_null(argv[2]),
                                                  .trust = trust,
                                                  .trust_size = strlen(trust),
                                                  .signers = &key,
                                                  .signers_count = 1,
                                                  .outbox = or_null(argv[5])};
    enum tally_err err = tally_signer_open(argv[3], &key, &diag);
    if (err == TALLY_OK) err = tally_service_open(&options, &service, &diag);
    for (int i = 6; i < argc && err == TALLY_OK; i++) {
        char *json = read_text(argv[i]);

        err = tally_service_record(service, json, &recorded, &diag);
        if (err == TALLY_OK)
            printf("record %llu, with a receipt of %zu bytes\n",
                   (unsigned long long)recorded->index, recorded->receipt.size);
        printf("%s: %s %s\n", argv[i], tally_err_name(err), diag.text);
        tally_recorded_free(recorded);
        recorded = NULL;
        free(json);
    }
    if (service == NULL) fprintf(stderr, "%s\n", diag.text);
    tally_service_close(service);
    tally_signer_close(&key);
    free(trust);
    return (int)err;
}
