/* `tally documents get`: reads one document from the store and verifies it. */
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "base/os/file.h"
#include "command/options.h"
#include "formats/note/trust.h"
#include "log/audit/reconcile.h"
#include "output/out.h"

/* Opens the store. The trust file supplies the ledger's id, which selects the default store. */
static enum tally_err open_store(struct cli *cli, struct documents *ret_store)
{
    const char *path = cli_text(cli, "trust");
    struct trust *trust = arena_alloc(cli->arena, sizeof *trust);
    struct tally_diag diag = {""};
    struct bytes text;

    if (cli_text(cli, "documents") != NULL)
        return reconcile_open_store(&cli->context, cli_text(cli, "documents"), NULL, ret_store);
    if (path == NULL)
        return cli_invalid(
            cli, "give --documents=DIR, or --trust=FILE for the ledger's default store");
    if (trust == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = options_read_trust(cli, &text);
    if (err != TALLY_OK) return err;
    err = trust_parse(text.data, text.size, trust, &diag);
    if (err != TALLY_OK) return cli_failf(cli, err, "%s: %s", path, diag.text);
    return reconcile_open_store(&cli->context, NULL,
                                trust->has_ledger ? &trust->ledger_id : NULL, ret_store);
}

/* Returns the content as a JSON string, or NULL unless it is UTF-8 without control characters
 * other than tabs and line ends. */
static json_t *text_of(struct bytes content)
{
    for (size_t i = 0; i < content.size; i++) {
        const uint8_t c = content.data[i], next = content.data[i + 1]; /* a NUL ends it */

        if (c == '\n' || c == '\t' || (c == '\r' && next == '\n')) continue;
        if (c < ' ' || c == 0x7f || (c == 0xc2 && next < 0xa0)) return NULL;
    }
    return json_stringn((const char *)content.data, content.size);
}

static enum tally_err deliver(struct cli *cli, const struct document *document)
{
    const struct bytes content = bytes_of(document->data, (size_t)document->size);
    const char *out = cli_text(cli, "out");
    struct tally_diag diag = {""};
    const enum tally_err err = out == NULL ? TALLY_OK : file_create(out, content, 0600, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:o, s:b, s:o, s:s*, s:o*}", "hash",
                        out_json_hash(document->id.hash.bytes), "salted", document->id.salted,
                        "size", out_json_number(document->size), "out", out, "text",
                        out == NULL ? text_of(content) : NULL);
    if (out != NULL) {
        cli_line(cli, "verified", "%zu bytes, written to %s", content.size, out);
        return TALLY_OK;
    }
    if (isatty(fileno(cli->output->out))) {
        json_t *text = text_of(content);

        if (text == NULL)
            return cli_invalid(cli, "the document is not plain text, so it is not printed on a "
                                    "terminal; save it with --out=FILE");
        json_decref(text);
    }
    if (fwrite(content.data, 1, content.size, cli->output->out) == content.size)
        return TALLY_OK;
    return cli_failf(cli, TALLY_E_IO, "cannot write the document to standard output");
}

static enum tally_err run(struct cli *cli)
{
    const char *hex = cli->arguments[0];
    struct tally_diag diag = {""};
    struct document document;
    struct documents store;
    struct tally_hash hash;

    if (!bytes_unhex(hex, strlen(hex), hash.bytes, sizeof hash.bytes))
        return cli_invalid(
            cli, "'%.200s' is not the hash of a document (64 lower-case hex digits)", hex);
    enum tally_err err = open_store(cli, &store);

    if (err != TALLY_OK) return err;
    err = documents_find(&store, &hash, &document, &diag);
    if (err == TALLY_E_NOT_FOUND)
        return cli_failf(cli, err, "%s; 'tally documents check' tells whether it was erased",
                         diag.text);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = deliver(cli, &document);
    document_free(&document);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("out", "FILE", "new file to write the document to (default: standard output)"),
    CLI_DOCUMENTS_AND_KEY,
    CLI_TRUST("trust file of the ledger whose store is used without --documents"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "HASH is invalid, no store is known, or the document is not plain text "
                      "and the output is a terminal"},
    {TALLY_E_CORRUPT, "the stored document is damaged"},
    {TALLY_E_NOT_FOUND, "the store does not have the document"},
    {TALLY_E_IO, "a file cannot be read or written, or the store's server is unreachable"},
    {TALLY_E_CONFLICT, "the file of --out exists"},
    {TALLY_E_ACCESS,
     "the store's server refuses the key or the token, or the document is outside its scope"},
};
const struct cli_command command_documents_get = {
    .name = "documents get",
    .arguments = "HASH",
    CLI_OPTIONS(options),
    .summary = "read a document from the document store and verify it",
    .description =
        "HASH is the digest or the commitment that an event records; 'tally get' shows it. "
        "Nothing is written unless the content matches that hash. The command does not contact "
        "a node.\n\nWith --json, the result includes the content if it is plain text and --out "
        "is not given.",
    .examples = "tally documents get HASH --out=report.pdf",
    CLI_EXITS(exits),
    .run = run,
};
