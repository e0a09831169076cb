/* A program that loads models, and refuses a folder that the ledger does not allow.
 * tests/process/client/test_library.py runs it against real nodes.
 *
 * gate_loader URLS CA TRUST ENVIRONMENT DIR [BASE]
 *   with tcp:// CA is "". BASE defaults to the base that an adapter names.
 *   The exit status says why it was refused (tally/err.h). */
#include <stdio.h>
#include <tally/gate.h>
#include <tally/loaded.h>

/* May these bytes run in this environment, now? Whatever goes wrong is a no. Between this
 * answer and the load nobody else may write there. */
static enum tally_err may_load(struct tally_client *client, struct tally_gate gate,
                               const char *environment, const char *directory, const char *base,
                               struct tally_diag *why)
{
    struct tally_gate_result *result = NULL;
    struct tally_manifest manifest = {0}, base_manifest = {0};
    char named[4096];

    enum tally_err err =
        tally_gate_read(directory, NULL, NULL, &manifest, &gate.artifact.behaviour, why);
    if (err != TALLY_OK) return err;
    struct tally_question question = {
        .check = {.manifest_root = manifest.root.bytes, .environment = environment}};
    gate.artifact.directory = directory;
    gate.artifact.manifest = &manifest;
    if (base == NULL) err = tally_gate_find_base(&gate.artifact, named, sizeof named, why);
    if (base == NULL && err == TALLY_OK && named[0] != '\0') base = named;
    if (base != NULL) {
        err = tally_gate_read(base, NULL, NULL, &base_manifest, NULL, why);
        gate.base.directory = base;
        gate.base.manifest = &base_manifest;
        question.base_root = base_manifest.root.bytes;
    }
    if (err == TALLY_OK) err = tally_gate_check(client, &gate, &question, &result, why);
    if (err == TALLY_OK) {
        const struct tally_check_result *answer = &result->answer->check;

        err = answer->answer;
        tally_diag_set(why, "%s", err == TALLY_OK ? answer->version : answer->why);
    }
    tally_gate_result_free(result);
    tally_manifest_free(&manifest);
    tally_manifest_free(&base_manifest);
    return err;
}

int main(int argc, char **argv)
{
    static char trust[256 * 1024]; /* the limit for a trust file */
    struct tally_client *client = NULL;
    struct tally_diag why = {""};

    if (argc != 6 && argc != 7) return 64;
    FILE *file = fopen(argv[3], "rb");
    if (file == NULL) {
        perror(argv[3]);
        return TALLY_E_IO;
    }
    const struct tally_gate gate = {
        .trust = trust, .trust_size = fread(trust, 1, sizeof trust, file), .needs_proof = true};
    (void)fclose(file);
    const struct tally_client_options options = {
        .urls = argv[1], .ca_file = argv[2][0] == '\0' ? NULL : argv[2]};
    enum tally_err err = tally_client_open(&options, &client, &why);
    if (err == TALLY_OK) err = may_load(client, gate, argv[4], argv[5], argv[6], &why);
    tally_client_close(client);
    if (err == TALLY_OK)
        printf("loading %s: %s\n", argv[5], why.text); /* here the model is loaded */
    else
        fprintf(stderr, "%s is not loaded: %s %s\n", argv[5], tally_err_name(err), why.text);
    return (int)err;
}
