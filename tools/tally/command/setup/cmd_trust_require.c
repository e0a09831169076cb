/* The command 'tally trust require', which makes a trust file require verified answers. */
#include <jansson.h>

#include "base/os/disk.h"
#include "base/os/file.h"
#include "cli/cli.h"
#include "command/setup/requirement.h"
#include "formats/note/trust_edit.h"
#include "formats/receipt/trust_chain.h"
#include "output/out.h"

static enum tally_err print(struct cli *cli, const char *path, bool added)
{
    if (cli_flag(cli, "json"))
        return out_json(cli->output, json_pack("{s:s, s:b, s:b}", "trust", path,
                                               REQUIREMENT_KEY, true, "added", added));
    out_line(cli->output, "trust", "%s (%s)", path,
             added ? "the requirement was added" : "it already had the requirement");
    requirement_print(cli->output, true, 0);
    out_line(cli->output, "needs",
             "a ledger at feature level 3, or 4 for --base and --strict, or 5 for --endpoint");
    return TALLY_OK;
}

static enum tally_err edit_file(struct cli *cli, struct trust_chain **chain)
{
    const char *path = cli_text(cli, "trust"), *out = cli_text(cli, "out");
    const struct trust_edit edit = {.require_proofs = true};
    uint8_t *space = arena_alloc(cli->arena, LIMIT_TRUST_FILE_SIZE);
    struct tally_diag diag = {""};
    struct bytes old = {0};

    if (space == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    struct bytes_writer writer = bytes_writer(space, LIMIT_TRUST_FILE_SIZE);
    enum tally_err err = disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, cli->arena, &old, &diag);

    if (err == TALLY_OK) err = trust_chain_open(old, chain, &diag);
    if (err == TALLY_OK) err = trust_edit(old, trust_chain_now(*chain), &edit, &writer, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const struct bytes text = bytes_of(space, writer.at);

    if (out != NULL)
        err = file_create(out, text, 0644, &diag);
    else if (!bytes_equal(text, old))
        err = file_write(path, text, 0644, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return print(cli, out == NULL ? path : out, !trust_chain_now(*chain)->needs_proofs);
}

static enum tally_err run(struct cli *cli)
{
    struct trust_chain *chain = NULL;
    const enum tally_err err = edit_file(cli, &chain);

    trust_chain_close(chain);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("trust", "FILE", "trust file to change", .required = true,
                .variable = "TALLY_TRUST"),
    OPTION_TEXT("out", "FILE",
                "write the result to this new file and leave the original unchanged"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_MALFORMED, "the file is not a valid trust file"},
    {TALLY_E_NOT_FOUND, "the file does not exist"},
    {TALLY_E_CONFLICT, "the output file already exists"},
};
const struct cli_command command_trust_require = {
    .name = "trust require",
    .arguments = "",
    CLI_OPTIONS(options),
    .summary = "make a trust file require verified answers",
    .description =
        "Adds the line '" TRUST_REQUIRE_LINE "' to a trust file. A check that uses the file "
        "then fails if it cannot verify a yes, instead of marking the yes as unverified. New "
        "trust files already have the line. Only editing the file by hand removes it.\n\n"
        "The command contacts no node. The ledger must be at feature level 3, at level 4 for "
        "checks with --base or --strict, and at level 5 for checks with --endpoint. Programs "
        "of release 8c4dfcb and earlier ignore the line.",
    .examples = "tally trust require --trust=acme.trust",
    CLI_EXITS(exits),
    .run = run,
};
