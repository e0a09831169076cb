/* `tally trust require`, `documents` and `witness`: edit a trust file, without a node.
 *
 * formats/note/trust_edit.c changes only the lines concerned, so comments survive. The file is
 * replaced atomically, and a file that --out names must not exist yet. */
#include <jansson.h>
#include <string.h>

#include "base/os/file.h"
#include "client/documents/documents_client.h"
#include "command/options.h"
#include "command/setup/requirement.h"
#include "formats/note/trust_edit.h"
#include "formats/receipt/trust_chain.h"
#include "output/out.h"
#include "wire/http/url.h"

#define TRUST_FILE(text)                                                                       \
    OPTION_TEXT("trust", "FILE", text, .required = true, .variable = "TALLY_TRUST")
#define NEW_FILE                                                                               \
    OPTION_TEXT("out", "FILE",                                                                 \
                "write the result to this new file and leave the original unchanged")

/* Reads and parses the file of --trust. Close *ret_chain even after an error. */
static enum tally_err open_file(struct cli *cli, struct bytes *ret_text,
                                struct trust_chain **ret_chain)
{
    struct tally_diag diag = {""};
    enum tally_err err = options_read_trust(cli, ret_text);

    if (err != TALLY_OK) return err;
    err = trust_chain_open(*ret_text, ret_chain, &diag);
    return err == TALLY_OK ? TALLY_OK : cli_fail(cli, err, &diag);
}

/* Replaces *text, whose parsed form is `trust`, with the edited text. */
static enum tally_err edit_text(struct cli *cli, const struct trust *trust,
                                const struct trust_edit *edit, struct bytes *text)
{
    uint8_t *space = arena_alloc(cli->arena, LIMIT_TRUST_FILE_SIZE);
    struct tally_diag diag = {""};

    if (space == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    struct bytes_writer writer = bytes_writer(space, LIMIT_TRUST_FILE_SIZE);
    const enum tally_err err = trust_edit(*text, trust, edit, &writer, &diag);

    *text = bytes_of(space, writer.at);
    return err == TALLY_OK ? TALLY_OK : cli_fail(cli, err, &diag);
}

/* Creates the file of --out, or else replaces that of --trust. */
static enum tally_err write_file(struct cli *cli, struct bytes text)
{
    const char *out = cli_text_if_any(cli, "out");
    struct tally_diag diag = {""};
    const enum tally_err err = out == NULL
                                   ? file_write(cli_text(cli, "trust"), text, 0644, &diag)
                                   : file_create(out, text, 0644, &diag);

    return err == TALLY_OK ? TALLY_OK : cli_fail(cli, err, &diag);
}

static const char *result_path(const struct cli *cli)
{
    return cli_text_or(cli, "out", cli_text(cli, "trust"));
}

/* ---- trust require ----------------------------------------------------------------------- */

static enum tally_err print_requirement(struct cli *cli, const char *path, bool added)
{
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:b, s:b}", "trust", path, REQUIREMENT_KEY, true, "added",
                        added);
    cli_line(cli, "trust", "%s (%s)", path,
             added ? "the requirement was added" : "it already had the requirement");
    requirement_print(cli->output, true, 0);
    cli_line(cli, "needs",
             "a ledger at feature level 3, or 4 for --base and --strict, or 5 for --endpoint");
    return TALLY_OK;
}

static enum tally_err run_require(struct cli *cli)
{
    const struct trust_edit edit = {.require_proofs = true};
    struct trust_chain *chain = NULL;
    struct bytes old = {0};
    enum tally_err err = open_file(cli, &old, &chain);
    struct bytes text = old;

    if (err == TALLY_OK) err = edit_text(cli, trust_chain_now(chain), &edit, &text);
    if (err == TALLY_OK && (cli_flag(cli, "out") || !bytes_equal(text, old)))
        err = write_file(cli, text);
    if (err == TALLY_OK)
        err = print_requirement(cli, result_path(cli), !trust_chain_now(chain)->needs_proofs);
    trust_chain_close(chain);
    return err;
}

static const struct cli_option require_options[] = {
    TRUST_FILE("trust file to change"),
    NEW_FILE,
    CLI_JSON,
};
static const struct cli_exit require_exits[] = {
    {TALLY_E_MALFORMED, "the file is not a valid trust file"},
    {TALLY_E_NOT_FOUND, "the file does not exist"},
    {TALLY_E_CONFLICT, "the output file already exists"},
};
const struct cli_command command_trust_require = {
    .name = "trust require",
    .arguments = "",
    CLI_OPTIONS(require_options),
    .summary = "make a trust file require verified answers",
    .description =
        "Adds the line '" TRUST_REQUIRE_LINE "' to a trust file. A check that uses the file "
        "then fails if it cannot verify a yes, instead of marking the yes as unverified. New "
        "trust files already have the line. Only editing the file by hand removes it.\n\n"
        "The command contacts no node. The ledger must be at feature level 3, at level 4 for "
        "checks with --base or --strict, and at level 5 for checks with --endpoint. Programs "
        "of release 8c4dfcb and earlier ignore the line.",
    .examples = "tally trust require --trust=acme.trust",
    CLI_EXITS(require_exits),
    .run = run_require,
};

/* ---- trust documents --------------------------------------------------------------------- */

/* An empty `url` removes the line. */
static enum tally_err set_documents_url(struct cli *cli, const char *url)
{
    struct trust *trust = arena_alloc(cli->arena, sizeof *trust);
    struct tally_diag diag = {""};
    struct bytes text = {0};

    if (trust == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = url[0] == '\0' ? TALLY_OK : documents_url_check(url, &diag);

    if (err == TALLY_OK)
        err = disk_read_trust(cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE, cli->arena, &text,
                              &diag);
    if (err == TALLY_OK) err = trust_parse(text.data, text.size, trust, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = edit_text(cli, trust, &(struct trust_edit){.documents_url = url}, &text);
    if (err != TALLY_OK) return err;
    err = trust_parse(text.data, text.size, trust, &diag);
    return err == TALLY_OK ? write_file(cli, text) : cli_fail(cli, err, &diag);
}

static enum tally_err run_documents(struct cli *cli)
{
    const char *path = cli_text(cli, "trust"), *url = cli->arguments[0];

    if ((url == NULL) != cli_flag(cli, "remove"))
        return cli_invalid(cli, "give either the server's URL or --remove");
    const enum tally_err err = set_documents_url(cli, url == NULL ? "" : url);

    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s?}", "trust", path, "documents", url);
    cli_line(cli, "trust", "%s", path);
    cli_line(cli, "documents", "%s", url == NULL ? "the file names no store" : url);
    if (url != NULL)
        cli_line(cli, "next",
                 "give the file to all authors and approvers; 'tally documents upload' sends "
                 "the documents that they already have");
    return TALLY_OK;
}

static const struct cli_option documents_options[] = {
    TRUST_FILE("trust file to change"),
    OPTION_FLAG("remove", "remove the URL from the file"),
    CLI_JSON,
};
static const struct cli_exit documents_exits[] = {
    {TALLY_E_INVALID, "URL is not valid, or uses http:// for another machine"},
    {TALLY_E_MALFORMED, "the file is not a valid trust file"},
    {TALLY_E_NOT_FOUND, "the file does not exist"},
};
const struct cli_command command_trust_documents = {
    .name = "trust documents",
    .arguments = "[URL]",
    CLI_OPTIONS(documents_options),
    .summary = "name the server that stores the documents in a trust file",
    .description =
        "Commands that use the file then store and read documents on the server at URL, unless "
        "--documents or $TALLY_DOCUMENTS names another store. They authenticate with the "
        "user's enrolled key.\n\nThe command contacts no server. Programs of release 8c4dfcb "
        "and earlier ignore the line that it adds.",
    .examples = "tally trust documents --trust=acme.trust https://tally.example/",
    CLI_EXITS(documents_exits),
    .run = run_documents,
};

/* ---- trust witness ----------------------------------------------------------------------- */

enum { WORDS_MAX = 4 }; /* witness NAME KEY URL */

static enum tally_err check_url(struct cli *cli, const char *text)
{
    struct http_url url;

    if (strlen(text) <= TRUST_URL_MAX && http_url_parse_base(text, &url)) return TALLY_OK;
    return cli_invalid(cli,
                       "a URL must begin with https:// or http://, have no user name, query or "
                       "fragment, and be at most %d bytes long",
                       TRUST_URL_MAX);
}

static enum tally_err check_log_url(struct cli *cli, const char *text)
{
    struct http_url url;

    if (http_url_parse_base(text, &url) && !url.tls && !http_host_is_loopback(url.host))
        return cli_invalid(
            cli, "--log-url: clients read a log over http:// only on loopback; use https://");
    return check_url(cli, text);
}

/* Reads --add, which is a key or a whole `witness` line, and --name and --url. */
static enum tally_err read_witness(struct cli *cli, struct trust_witness *ret_witness)
{
    const char *given = cli_text(cli, "add"), *name = cli_text(cli, "name"),
               *url = cli_text(cli, "url");
    char *copy = arena_strdup(cli->arena, given), *rest = NULL;
    const char *words[WORDS_MAX + 1] = {NULL};
    struct tally_diag diag = {""};
    size_t count = 0;

    if (copy == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    while (count <= WORDS_MAX &&
           (words[count] = strtok_r(count == 0 ? copy : NULL, " \t\r\n", &rest)) != NULL)
        count++;
    if (count != 1 && (count < 3 || count > WORDS_MAX || strcmp(words[0], "witness") != 0))
        return cli_invalid(
            cli,
            "--add: expected a witness's public key, or its line 'witness NAME KEY [URL]'");
    const char *key = words[count == 1 ? 0 : 2];

    if (vkey_parse_any(key, strlen(key), &ret_witness->key, &diag) != TALLY_OK)
        return cli_invalid(cli,
                           "--add: %s; give the witness's key or line itself, not a file name",
                           diag.text);
    if (ret_witness->key.type != VKEY_COSIGNATURE)
        return cli_invalid(cli,
                           "--add: the key has type 0x%02x; ask the witness's operator for its "
                           "Ed25519 cosignature key (type 0x04)",
                           (unsigned)ret_witness->key.type);
    if (name == NULL) name = count == 1 ? ret_witness->key.name : words[1];
    if (url == NULL) url = words[3];
    if (strlen(name) > LIMIT_KEY_NAME_SIZE || name[0] == '#' ||
        strpbrk(name, " \t\r\n") != NULL)
        return cli_invalid(
            cli,
            "a witness's name must be one word of at most %d bytes that does not "
            "begin with '#'; choose one with --name",
            LIMIT_KEY_NAME_SIZE);
    (void)snprintf(ret_witness->name, sizeof ret_witness->name, "%s", name);
    if (url == NULL) return TALLY_OK;
    (void)snprintf(ret_witness->url, sizeof ret_witness->url, "%s", url);
    return check_url(cli, url);
}

static enum tally_err read_edit(struct cli *cli, struct trust_witness *witness,
                                struct trust_edit *ret_edit)
{
    const char *log_url = cli_text(cli, "log-url");
    enum tally_err err = TALLY_OK;

    *ret_edit = (struct trust_edit){.remove = cli_text(cli, "remove"),
                                    .add = cli_text(cli, "add") != NULL ? witness : NULL,
                                    .log_url = log_url,
                                    .has_need = cli_text(cli, "need") != NULL,
                                    .need = (uint32_t)cli_number(cli, "need", 0)};
    if (log_url != NULL && strcmp(log_url, "none") == 0)
        ret_edit->log_url = "";
    else if (log_url != NULL)
        err = check_log_url(cli, log_url);
    if (err == TALLY_OK && ret_edit->add != NULL) return read_witness(cli, witness);
    if (err == TALLY_OK && (cli_text(cli, "name") != NULL || cli_text(cli, "url") != NULL))
        return cli_invalid(
            cli, "--name and --url describe the witness of --add; the log's URL is --log-url");
    return err;
}

static enum tally_err print_witnesses_json(struct cli *cli, const struct trust *trust,
                                           const char *path)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        const struct trust_witness *witness = &trust->witnesses[i];

        if (trust_is_member(trust, &witness->key)) continue;
        out_push_pack(list, "{s:s, s:s, s:s?}", "name", witness->name, "key_name",
                      witness->key.name, "url", witness->url[0] == '\0' ? NULL : witness->url);
    }
    return cli_json(cli, "{s:s, s:s?, s:o, s:i, s:i, s:b}", "trust", path, "log_url",
                    trust->log_url[0] == '\0' ? NULL : trust->log_url, "witnesses", list,
                    "witnesses_needed", (int)trust_outsiders_needed(trust), "tolerates",
                    (int)trust_tolerates(trust), REQUIREMENT_KEY, trust->needs_proofs);
}

static enum tally_err print_witnesses(struct cli *cli, const struct trust *trust,
                                      const char *path)
{
    if (trust_outsiders(trust) != 0 && trust->logs_count > 1)
        cli_note(cli, "the file lists one log key for each member, but a witness accepts only "
                      "one key; run 'tally trust update'");
    if (trust_needs_outsiders(trust) && trust->log_url[0] == '\0')
        cli_note(cli, "the file has no log URL, so clients cannot fetch the outside "
                      "cosignatures; set the address of 'tally tiles' with --log-url");
    if (cli_flag(cli, "json")) return print_witnesses_json(cli, trust, path);
    cli_line(cli, "trust", "%s", path);
    cli_line(cli, "log", "%s", trust->log_url[0] == '\0' ? "no URL" : trust->log_url);
    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        const struct trust_witness *witness = &trust->witnesses[i];

        if (!trust_is_member(trust, &witness->key))
            cli_line(cli, "witness", "%s %s", witness->name,
                     witness->url[0] == '\0' ? "(no URL, so no checkpoint is submitted to it)"
                                             : witness->url);
    }
    cli_line(cli, "requires", "%u of %d outside witnesses",
             (unsigned)trust_outsiders_needed(trust),
             __builtin_popcount(trust_outsiders(trust)));
    requirement_print(cli->output, trust->needs_proofs, 0);
    return TALLY_OK;
}

/* Replaces *chain with the changed file, and writes that. */
static enum tally_err change_witnesses(struct cli *cli, const struct trust_edit *edit,
                                       struct bytes text, struct trust_chain **chain)
{
    struct tally_diag diag = {""};
    const enum tally_err err = edit_text(cli, trust_chain_now(*chain), edit, &text);

    if (err != TALLY_OK) return err;
    trust_chain_close(*chain);
    *chain = NULL;
    if (trust_chain_open(text, chain, &diag) == TALLY_OK) return write_file(cli, text);
    return cli_invalid(cli, "nothing was changed, because the result would be an invalid %s",
                       diag.text);
}

static enum tally_err run_witness(struct cli *cli)
{
    struct trust_witness witness = {.line = 0};
    struct trust_chain *chain = NULL;
    struct trust_edit edit;
    struct bytes text = {0};
    enum tally_err err = read_edit(cli, &witness, &edit);

    if (err == TALLY_OK) err = open_file(cli, &text, &chain);
    if (err == TALLY_OK && (edit.add != NULL || edit.remove != NULL || edit.log_url != NULL ||
                            edit.has_need || cli_flag(cli, "out")))
        err = change_witnesses(cli, &edit, text, &chain);
    if (err == TALLY_OK) err = print_witnesses(cli, trust_chain_now(chain), result_path(cli));
    trust_chain_close(chain);
    return err;
}

static const struct cli_option witness_options[] = {
    TRUST_FILE("trust file to show or change"),
    OPTION_TEXT(
        "add", "KEY",
        "add the witness with this public key, or with this whole line 'witness NAME KEY "
        "[URL]'"),
    OPTION_TEXT("name", "NAME",
                "name of the added witness in the file (default: the name of its key)"),
    OPTION_TEXT("url", "URL", "URL at which the added witness accepts checkpoints"),
    OPTION_TEXT("remove", "NAME", "remove this outside witness"),
    OPTION_NUMBER(
        "need", "K", 0, TRUST_WITNESSES_MAX,
        "number of outside witnesses that must cosign (default: a majority, unless the "
        "file has another number)"),
    OPTION_TEXT("log-url", "URL", "URL at which clients read the log, or 'none'"),
    NEW_FILE,
    CLI_JSON,
};
static const struct cli_exit witness_exits[] = {
    {TALLY_E_INVALID,
     "a key, name, URL or number is invalid, or the quorum must be edited by hand"},
    {TALLY_E_NOT_FOUND, "the file, or the witness to remove, does not exist"},
    {TALLY_E_CONFLICT, "the output file already exists"},
};
const struct cli_command command_trust_witness = {
    .name = "trust witness",
    .arguments = "",
    CLI_OPTIONS(witness_options),
    .summary = "add, remove or list the outside witnesses of a trust file",
    .description =
        "Changes the outside witnesses and the log's URL in a trust file, and prints the "
        "result. The new quorum requires the members, as before, and also --need of the "
        "outside witnesses. With --need=0, witnesses are asked to cosign but are not required, "
        "which lets you try a new one. At most 6 outside witnesses may have a URL. Adding a "
        "key again changes its name and URL.\n\n"
        "Give the new file to the tile server first, and then to the clients. Receipts that "
        "lack the required cosignatures no longer verify with it until 'tally prove --refresh' "
        "renews them.",
    .examples = "tally trust witness --trust=acme.trust --add=\"$(cat auditor.line)\" "
                "--url=https://witness.example --log-url=https://log.acme.example\n"
                "tally trust witness --trust=acme.trust --remove=auditor",
    CLI_EXITS(witness_exits),
    .run = run_witness,
};
