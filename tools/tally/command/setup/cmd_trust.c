/* `tally trust` and `tally trust update` write a trust file with the current members. The other
 * subcommands edit one. */
#include <jansson.h>
#include <string.h>

#include "auditor/log/audit/audit.h"
#include "auditor/log/audit/new_trust.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "command/options.h"
#include "command/typed_options.h"
#include "formats/note/trust_edit.h"
#include "formats/receipt/trust_chain.h"
#include "program/region.h"
#include "wire/http/url.h"

/* The members and root keys as of the most recently replayed record. */
struct renewal {
    struct past_configs past;
    struct new_trust_spec spec;
    const struct trust *old;          /* NULL: past members are not tracked */
    uint32_t logs_met, witnesses_met; /* bit sets: the old file's keys seen in a Config */
};

static void meet_log_key(struct renewal *renewal, const uint8_t key[32])
{
    for (uint32_t i = 0; i < renewal->old->logs_count; i++)
        if (memcmp(renewal->old->logs[i].key.public_key, key, 32) == 0)
            renewal->logs_met |= UINT32_C(1) << i;
}

static enum tally_err take_record(void *context, const struct replay_item *item)
{
    struct renewal *renewal = context;
    const struct trust *old = renewal->old;
    const uint32_t configs = renewal->past.count;
    const enum tally_err err = former_members_take(&renewal->past, &item->record, &item->event,
                                                   renewal->spec.source->arena);

    if (renewal->past.count <= configs || old == NULL) return err;
    /* Mark the keys of the old trust file that appear in the new Config. */
    meet_log_key(renewal, renewal->past.config.log_key);
    for (uint32_t i = 0; i < renewal->past.config.members_count; i++) {
        const struct ledger_member *member = &renewal->past.config.members[i];

        meet_log_key(renewal, member->log_key);
        for (uint32_t j = 0; j < old->witnesses_count; j++)
            if (memcmp(old->witnesses[j].key.public_key, member->cosign_key, 32) == 0)
                renewal->witnesses_met |= UINT32_C(1) << j;
    }
    return err;
}

static enum tally_err replay(struct cli *cli, struct source *source, struct renewal *renewal)
{
    const struct audit_sink sink = {.context = renewal, .record = take_record};
    const struct audit_options options = {.output = cli->output,
                                          .source = source,
                                          .threads = options_threads(cli),
                                          .sink = &sink};
    struct audit_result result;

    renewal->spec =
        (struct new_trust_spec){.source = source,
                                .past = &renewal->past,
                                .has_stolen_keys = cli_flag(cli, "stolen-keys"),
                                .stolen_keys = (uint32_t)cli_number(cli, "stolen-keys", 0)};
    const enum tally_err err = audit_run(&options, &result);

    renewal->spec.root = result.root;
    renewal->spec.size = result.size;
    if (err == TALLY_OK) return TALLY_OK;
    if (!result.has_index) return cli_fail(cli, err, &result.diag);
    return cli_failf(cli, err, "record %llu: %s", (unsigned long long)result.index,
                     result.diag.text);
}

/* Checks the log's checkpoint against the file that was made from that log. The usual remedy,
 * to update the file, does not apply to it. */
static enum tally_err check_made(const struct source *source, const struct trust *trust,
                                 struct tally_diag *diag)
{
    struct trust_checkpoint found;
    const enum tally_err err =
        trust_check_members(trust, source->checkpoint.note, true, &found, diag);

    if (err != TALLY_OK || found.log != TRUST_LOGS_MAX) return err;
    return fail(diag, TALLY_E_SIGNATURE,
                "the log's current log key did not sign its checkpoint; the node that "
                "published it may lack that key, so read the log from another node");
}

/* Sets *ret_s to the value of --expires, if that is given. */
static enum tally_err read_expiry(struct cli *cli, uint64_t *ret_s)
{
    uint64_t expires_ms = 0;

    if (!cli_flag(cli, "expires")) return TALLY_OK;
    const enum tally_err err = cli_time(cli, "expires", &expires_ms);

    if (err == TALLY_OK) *ret_s = expires_ms / 1000;
    return err;
}

static enum tally_err say(struct cli *cli, const struct renewal *renewal,
                          const struct trust *trust, const char *out)
{
    const int outsiders = __builtin_popcount(trust_outsiders(trust));

    if (cli_flag(cli, "json"))
        return cli_json(
            cli, "{s:s, s:s, s:o, s:i, s:i, s:i, s:b}", "trust", out, "origin",
            trust_origin(trust), "config", out_json_number(renewal->past.config.version),
            "voters", (int)trust->witnesses_count - outsiders, "outside_witnesses", outsiders,
            "tolerates", (int)trust_tolerates(trust), REQUIREMENT_KEY, trust->needs_proofs);
    const char *voters = "";

    for (uint32_t i = 0; i < renewal->past.config.members_count; i++) {
        const struct ledger_member *member = &renewal->past.config.members[i];

        if (!member->voter) continue;
        voters = region_printf(cli->region, "%s%s%s", voters, voters[0] == '\0' ? "" : ", ",
                               member->name);
        cli_detail(cli, "voter", "%s at %s", member->name, member->site);
    }
    cli_line(cli, NULL,
             "Wrote %s, which trusts %s and tolerates %u compromised node %s. Give it to every "
             "verifier.",
             out, voters, trust_tolerates(trust), trust_tolerates(trust) == 1 ? "key" : "keys");
    if (outsiders > 0)
        cli_line(cli, "outside", "%u of %d witnesses must also cosign",
                 trust_outsiders_needed(trust), outsiders);
    requirement_print(cli->output, trust->needs_proofs, renewal->past.feature_level);
    return TALLY_OK;
}

static enum tally_err renew(struct cli *cli, struct source *source)
{
    struct renewal *renewal = region_zalloc(cli->region, 1, sizeof *renewal);
    struct new_trust made = {0};
    struct tally_diag diag = {""};

    /* The old file identifies the ledger, and may hold a saved checkpoint. */
    enum tally_err err = source_load_trust(cli->output, cli_text(cli, "old"), source);
    /* Its signers do not matter here, but a recovery may have dropped that checkpoint. */
    if (err == TALLY_OK && source_check_members(source, NULL) == TALLY_E_NO_MEMORY)
        err = cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    if (err == TALLY_OK) err = replay(cli, source, renewal);
    if (err == TALLY_OK) err = read_expiry(cli, &renewal->spec.expires_s);
    if (err != TALLY_OK) return err;
    err = new_trust_make(&renewal->spec, &made, &diag);
    /* The current members must have signed the log that lists them. */
    if (err == TALLY_OK) err = check_made(source, made.trust, &diag);
    if (err == TALLY_OK) err = file_create(cli_text(cli, "out"), made.text, 0644, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    for (uint32_t i = 0; i < made.losses_count; i++) cli_note(cli, "%s", made.losses[i].text);
    return say(cli, renewal, made.trust, cli_text(cli, "out"));
}

static enum tally_err run(struct cli *cli)
{
    struct source source = {.asked = SOURCE_ANY};
    enum tally_err err = options_open_log(cli, &source);

    if (err == TALLY_OK) err = renew(cli, &source);
    source_close(&source);
    return err;
}

/* ---- update ------------------------------------------------------------------------------ */

/* Creates the file of --out, or else replaces that of --trust. */
static enum tally_err write_file(struct cli *cli, struct bytes text)
{
    const char *out = cli_text_if_any(cli, "out");
    struct tally_diag diag = {""};
    const enum tally_err err = out == NULL
                                   ? file_write(cli_text(cli, "trust"), text, 0644, &diag)
                                   : file_create(out, text, 0644, &diag);

    return cli_status(cli, err, &diag);
}

static const char *result_path(const struct cli *cli)
{
    return cli_text_or(cli, "out", cli_text(cli, "trust"));
}

/* A log with the same genesis that never had the old file's members is a fork. */
static enum tally_err check_known(struct cli *cli, const struct renewal *renewal)
{
    const struct trust *old = renewal->old;

    for (uint32_t i = 0; i < old->logs_count; i++) {
        if ((renewal->logs_met >> i & 1) == 0)
            return cli_failf(
                cli, TALLY_E_SPLIT_VIEW,
                "line %u of the trust file has a log key that this log has never used, so the "
                "log may be a fork; keep the log and the trust file as evidence",
                (unsigned)old->logs[i].line);
    }
    for (uint32_t i = 0; i < old->witnesses_count; i++) {
        if (trust_is_member(old, &old->witnesses[i].key) &&
            (renewal->witnesses_met >> i & 1) == 0)
            return cli_failf(
                cli, TALLY_E_SPLIT_VIEW,
                "the trust file lists the member %s, which was never a member in this log, so "
                "the log may be a fork; keep the log and the trust file as evidence",
                old->witnesses[i].name);
    }
    return TALLY_OK;
}

/* Keeps the old file next to the new one, for verifiers that cannot read its history. */
static enum tally_err keep_old(struct cli *cli, const struct renewal *renewal,
                               struct bytes text, const char *path)
{
    char kept[DISK_PATH_MAX];
    struct tally_diag diag = {""};

    if (renewal->old->config_version == renewal->past.config.version) return TALLY_OK;
    (void)snprintf(kept, sizeof kept, "%s.%llu", path,
                   (unsigned long long)renewal->old->config_version);
    const enum tally_err err = file_create(kept, text, 0644, &diag);
    if (err != TALLY_OK && err != TALLY_E_CONFLICT) return cli_fail(cli, err, &diag);
    if (!cli_flag(cli, "json"))
        cli_line(cli, NULL, "Kept the previous trust file as %s.", kept);
    return TALLY_OK;
}

/* Produces the new file's text, and checks that the log's checkpoint satisfies it. */
static enum tally_err rewrite(struct cli *cli, const struct source *source,
                              const struct renewal *renewal, struct bytes text,
                              struct trust *trust, struct bytes *ret_text)
{
    uint8_t *buffer = region_alloc(cli->region, LIMIT_TRUST_FILE_SIZE);
    struct bytes_writer writer = bytes_writer(buffer, LIMIT_TRUST_FILE_SIZE);
    struct trust_update update = {
        .text = text,
        .old = renewal->old,
        .now = trust,
        .stolen_keys = (uint32_t)cli_number(cli, "stolen-keys", renewal->past.stolen_keys),
        .stolen_keys_asked = cli_flag(cli, "stolen-keys")};
    struct tally_diag diag = {""};

    enum tally_err err = former_members_write(&renewal->past, text, false, source->arena,
                                              &update.history, &diag);
    if (err == TALLY_OK) err = trust_update(&update, &writer, &diag);
    if (err == TALLY_OK) err = trust_parse(buffer, writer.at, trust, &diag);
    if (err == TALLY_OK) err = check_made(source, trust, &diag);
    *ret_text = bytes_of(buffer, writer.at);
    return cli_status(cli, err, &diag);
}

static enum tally_err update(struct cli *cli, struct source *source)
{
    struct renewal *renewal = region_zalloc(cli->region, 1, sizeof *renewal);
    struct trust *trust = region_zalloc(cli->region, 1, sizeof *trust);
    struct trust *known = region_zalloc(cli->region, 1, sizeof *known);
    struct bytes old = {0}, new = {0};
    struct tally_diag diag = {""};

    renewal->old = known; /* the source's copy may have followed the members */
    enum tally_err err = options_read_trust(cli, &old);
    if (err != TALLY_OK) return err;
    err = trust_parse(old.data, old.size, known, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = replay(cli, source, renewal);
    /* The members in the file may have joined in records that a recovery lost. */
    if (err == TALLY_OK && !former_members_lost(&renewal->past, old))
        err = check_known(cli, renewal);
    if (err != TALLY_OK) return err;
    err = new_trust_describe(&renewal->spec, &known->ledger_id, 0, trust, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    trust->has_checkpoint = true;
    trust->expires_s = known->expires_s;
    err = read_expiry(cli, &trust->expires_s);
    if (err == TALLY_OK) err = rewrite(cli, source, renewal, old, trust, &new);
    if (err == TALLY_OK && !cli_flag(cli, "out"))
        err = keep_old(cli, renewal, old, cli_text(cli, "trust"));
    if (err == TALLY_OK) err = write_file(cli, new);
    return err == TALLY_OK ? say(cli, renewal, trust, result_path(cli)) : err;
}

static enum tally_err run_update(struct cli *cli)
{
    const bool admins = cli_flag(cli, "trust-admins");
    struct source source = {.asked = admins ? SOURCE_ANY : SOURCE_LATER};
    enum tally_err err = options_open_log(cli, &source);

    if (err == TALLY_E_QUORUM)
        cli_note(cli, "too few of the members in the trust file signed this log: either they "
                      "have been replaced, or this is not their log. Ask the ledger's "
                      "operator; if they were replaced, pass --trust-admins to rely on the "
                      "administrators' signatures in the log instead");
    if (err == TALLY_OK) err = update(cli, &source);
    source_close(&source);
    return err;
}

/* ---- the commands -------------------------------------------------------------------- */

#define STOLEN_KEYS                                                                            \
    OPTION_NUMBER("stolen-keys", "F", 0, LIMIT_VOTERS - 1,                                     \
                  "number of compromised node keys that verification tolerates (default: the " \
                  "number in the genesis)")
#define NEW_FILE                                                                               \
    OPTION_TEXT("out", "FILE",                                                                 \
                "write the result to this new file and leave the original unchanged")
#define EXPIRES                                                                                \
    OPTION_TEXT("expires", "TIME",                                                             \
                "expiry of the trust file: a date such as 2027-12-31, or a duration such as "  \
                "400d (default: unchanged)")

static const struct cli_option update_options[] = {
    CLI_TRUST("trust file to update", .required = true),
    SOURCE_FROM_LOG,
    NEW_FILE,
    EXPIRES,
    OPTION_FLAG("trust-admins",
                "if too few of the members in the trust file remain, trust the administrators' "
                "signatures on the membership changes instead"),
    STOLEN_KEYS,
    AUDIT_JOBS,
    CLI_CLIENT,
};
static const struct cli_exit update_exits[] = {
    {TALLY_E_INVALID, "the file must be edited by hand: a group or the quorum depends on a "
                      "member that has left"},
    {TALLY_E_SPLIT_VIEW,
     "the log is a fork: its tree or its members conflict with the trust file"},
    {TALLY_E_QUORUM,
     "too few of the trust file's members, or of the current members, signed the log"},
    {TALLY_E_STALE,
     "the trust file has expired, or its saved checkpoint is larger than the log"},
    {TALLY_E_WRONG_LEDGER, "the log belongs to another ledger"},
};
const struct cli_command command_trust_update = {
    .name = "trust update",
    CLI_OPTIONS(update_options),
    .summary = "update a trust file to the current members, node keys and root keys",
    .description =
        "Audits the whole log as 'tally audit' does, follows each membership change, and "
        "writes the current members to the trust file. The log must be signed by as many of "
        "the file's existing members as the file requires. Comments, URLs, external witnesses "
        "and custom groups are preserved.\n\n"
        "The updated file stores the size and root hash of the audited tree, and any later log "
        "must extend that tree. If the membership changed, a copy of the previous file is kept "
        "as FILE.N, where N is its membership version. The updated file also lists the former "
        "members, so it verifies receipts of every age.",
    .examples = "tally trust update --trust=acme.trust --from-log=acme-log\n"
                "tally trust update --expires=400d",
    CLI_EXITS(update_exits),
    .run = run_update,
};

static const struct cli_option options[] = {
    OPTION_TEXT("old", "FILE",
                "an existing trust file, which gives the ledger and the requirements",
                .required = true, .variable = "TALLY_TRUST"),
    SOURCE_FROM_LOG,
    OPTION_TEXT("out", "FILE", "file to write the new trust file to", .required = true),
    EXPIRES,
    STOLEN_KEYS,
    AUDIT_JOBS,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "--stolen-keys is too large for the number of members"},
    {TALLY_E_SPLIT_VIEW, "the log conflicts with the checkpoint saved in the old trust file"},
    {TALLY_E_CONFLICT, "the output file already exists"},
    {TALLY_E_QUORUM, "too few members have signed the newest checkpoint; try again"},
    {TALLY_E_WRONG_LEDGER, "the log and the old trust file belong to different ledgers"},
};
const struct cli_command command_trust = {
    .name = "trust",
    CLI_OPTIONS(options),
    .summary = "create a new trust file from a log (for the ledger's operator)",
    .description =
        "Audits the whole log as 'tally audit' does, and writes a trust file with the members "
        "and root keys that are current at the end of the log. Those members must have signed "
        "the log. The new file keeps the old one's outside witnesses, URLs, expiry and other "
        "requirements, and the command names any that it cannot keep. The old file may have "
        "expired.\n\n"
        "This command is for the ledger's operator, with a log from one of the operator's own "
        "nodes. It trusts the administrators' keys, so an attacker who has compromised those "
        "keys could forge a history with different members. Other users should run 'tally "
        "trust update', which requires signatures from the members already in the trust file.",
    .examples = "tally trust --old=acme.trust --from-log=acme-log --out=acme-2.trust",
    CLI_EXITS(exits),
    .run = run,
};

/* ---- editing ----------------------------------------------------------------------------- */

/* `tally trust require`, `documents` and `witness`: edit a trust file, without a node.
 *
 * formats/note/trust_edit.c changes only the lines concerned, so comments survive. The file is
 * replaced atomically, and a file that --out names must not exist yet. */

/* Reads and parses the file of --trust. Close *ret_chain even after an error. */
static enum tally_err open_file(struct cli *cli, struct bytes *ret_text,
                                struct trust_chain **ret_chain)
{
    struct tally_diag diag = {""};
    enum tally_err err = options_read_trust(cli, ret_text);

    if (err != TALLY_OK) return err;
    return cli_status(cli, trust_chain_open(*ret_text, ret_chain, &diag), &diag);
}

/* Replaces *text, whose parsed form is `trust`, with the edited text. */
static enum tally_err edit_text(struct cli *cli, const struct trust *trust,
                                const struct trust_edit *edit, struct bytes *text)
{
    uint8_t *space = region_alloc(cli->region, LIMIT_TRUST_FILE_SIZE);
    struct tally_diag diag = {""};
    struct bytes_writer writer = bytes_writer(space, LIMIT_TRUST_FILE_SIZE);
    const enum tally_err err = trust_edit(*text, trust, edit, &writer, &diag);

    *text = bytes_of(space, writer.at);
    return cli_status(cli, err, &diag);
}

/* ---- trust require ----------------------------------------------------------------------- */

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
    const bool added = err == TALLY_OK && !trust_chain_now(chain)->needs_proofs;

    trust_chain_close(chain);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:b, s:b}", "trust", result_path(cli), REQUIREMENT_KEY,
                        true, "added", added);
    cli_line(cli, NULL, "%s %s requires verified answers.", result_path(cli),
             added ? "now" : "already");
    requirement_print(cli->output, true, 0);
    cli_line(cli, NULL,
             "They need a ledger at feature level 3, or 4 for --base and --strict, or 5 for "
             "--endpoint.");
    return TALLY_OK;
}

static const struct cli_option require_options[] = {
    CLI_TRUST("trust file to change", .required = true),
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
    CLI_OPTIONS(require_options),
    .summary = "make a trust file require verified answers",
    .description =
        "Adds the line '" TRUST_REQUIRE_LINE "' to a trust file. A check that uses the file "
        "then fails if it cannot verify a yes, instead of marking the yes as unverified. New "
        "trust files already have the line. Only editing the file by hand removes it.\n\n"
        "The command contacts no node. The ledger must be at feature level 3, at level 4 for "
        "checks with --base or --strict, and at level 5 for checks with --endpoint.",
    .examples = "tally trust require --trust=acme.trust",
    CLI_EXITS(require_exits),
    .run = run_require,
};

/* ---- trust documents --------------------------------------------------------------------- */

static enum tally_err run_documents(struct cli *cli)
{
    const char *path = cli_text(cli, "trust"), *url = cli->arguments[0];
    const struct trust_edit edit = {.documents_url = url == NULL ? "" : url}; /* "" removes */
    struct trust *trust = region_alloc(cli->region, sizeof *trust);
    struct tally_diag diag = {""};
    struct bytes text = {0};

    if ((url == NULL) != cli_flag(cli, "remove"))
        return cli_invalid(cli, "give either the server's URL or --remove");
    enum tally_err err =
        url == NULL ? TALLY_OK : cli_status(cli, documents_url_check(url, &diag), &diag);

    if (err == TALLY_OK) err = options_read_trust(cli, &text);
    if (err == TALLY_OK)
        err = cli_status(cli, trust_parse(text.data, text.size, trust, &diag), &diag);
    if (err == TALLY_OK) err = edit_text(cli, trust, &edit, &text);
    if (err == TALLY_OK)
        err = cli_status(cli, trust_parse(text.data, text.size, trust, &diag), &diag);
    if (err == TALLY_OK) err = write_file(cli, text);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s?}", "trust", path, "documents", url);
    if (url == NULL) {
        cli_line(cli, NULL, "%s now names no document store.", path);
        return TALLY_OK;
    }
    cli_line(cli, NULL, "%s now names the document store %s.", path, url);
    cli_line(
        cli, NULL,
        "Give it to all authors and approvers, who then upload the documents that they have.");
    cli_next(cli, "tally documents upload%s", typed_options(cli, "trust"));
    return TALLY_OK;
}

static const struct cli_option documents_options[] = {
    CLI_TRUST("trust file to change", .required = true),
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
        "user's enrolled key.\n\nThe command contacts no server.",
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
    struct http_url url;
    enum tally_err err = TALLY_OK;

    *ret_edit = (struct trust_edit){.remove = cli_text(cli, "remove"),
                                    .add = cli_flag(cli, "add") ? witness : NULL,
                                    .log_url = log_url,
                                    .has_need = cli_flag(cli, "need"),
                                    .need = (uint32_t)cli_number(cli, "need", 0)};
    if (text_same(log_url, "none"))
        ret_edit->log_url = "";
    else if (log_url != NULL && http_url_parse_base(log_url, &url) && !url.tls &&
             !http_host_is_loopback(url.host))
        err = cli_invalid(
            cli, "--log-url: clients read a log over http:// only on loopback; use https://");
    else if (log_url != NULL)
        err = check_url(cli, log_url);
    if (err == TALLY_OK && ret_edit->add != NULL) return read_witness(cli, witness);
    if (err == TALLY_OK && cli_any(cli, "name", "url"))
        return cli_invalid(
            cli, "--name and --url describe the witness of --add; the log's URL is --log-url");
    return err;
}

static enum tally_err print_witnesses(struct cli *cli, const struct trust *trust,
                                      const char *path, bool is_written)
{
    if (trust_outsiders(trust) != 0 && trust->logs_count > 1)
        cli_note(cli, "the file lists one log key for each member, but a witness accepts only "
                      "one key; run 'tally trust update'");
    if (trust_needs_outsiders(trust) && trust->log_url[0] == '\0')
        cli_note(cli, "the file has no log URL, so clients cannot fetch the outside "
                      "cosignatures; set the address of 'tally tiles' with --log-url");
    if (cli_flag(cli, "json")) {
        json_t *list = json_array();

        for (const struct trust_witness *each = trust->witnesses;
             each < trust->witnesses + trust->witnesses_count; each++)
            if (!trust_is_member(trust, &each->key))
                out_push_pack(list, "{s:s, s:s, s:s?}", "name", each->name, "key_name",
                              each->key.name, "url", text_or_null(each->url));
        return cli_json(cli, "{s:s, s:s?, s:o, s:i, s:i, s:b}", "trust", path, "log_url",
                        text_or_null(trust->log_url), "witnesses", list, "witnesses_needed",
                        (int)trust_outsiders_needed(trust), "tolerates",
                        (int)trust_tolerates(trust), REQUIREMENT_KEY, trust->needs_proofs);
    }
    if (is_written && !cli->output->verbose) {
        cli_line(cli, NULL, "Wrote %s, which requires %u of %d outside witnesses.", path,
                 (unsigned)trust_outsiders_needed(trust),
                 __builtin_popcount(trust_outsiders(trust)));
        for (uint32_t i = 0; i < trust->witnesses_count; i++)
            if (!trust_is_member(trust, &trust->witnesses[i].key) &&
                trust->witnesses[i].url[0] == '\0')
                cli_note(
                    cli,
                    "warning: the witness %s has no URL, so no checkpoint is submitted to it",
                    trust->witnesses[i].name);
        requirement_print(cli->output, trust->needs_proofs, 0);
        return TALLY_OK;
    }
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
    const uint32_t before = trust_outsiders_needed(trust_chain_now(*chain));
    enum tally_err err = edit_text(cli, trust_chain_now(*chain), edit, &text);

    if (err != TALLY_OK) return err;
    trust_chain_close(*chain);
    *chain = NULL;
    if (trust_chain_open(text, chain, &diag) != TALLY_OK)
        return cli_invalid(
            cli, "nothing was changed, because the result would be an invalid %s", diag.text);
    const struct trust *trust = trust_chain_now(*chain);
    const uint32_t needed = trust_outsiders_needed(trust);
    const bool enough = (uint32_t)__builtin_popcount(trust_outsiders(trust)) >= before;

    err = write_file(cli, text);
    if (err == TALLY_OK && !edit->has_need && needed < before)
        cli_note(cli,
                 "warning: this change lowered the number of outside witnesses that must "
                 "cosign from %u to %u; to restore it, %s with --need=%u",
                 before, needed, enough ? "run 'tally trust witness'" : "add a witness",
                 before);
    return err;
}

static enum tally_err run_witness(struct cli *cli)
{
    struct trust_witness witness = {.line = 0};
    struct trust_chain *chain = NULL;
    struct trust_edit edit;
    char server[TRUST_URL_MAX + 1];
    struct bytes text = {0};
    enum tally_err err = read_edit(cli, &witness, &edit);

    if (err == TALLY_OK) err = open_file(cli, &text, &chain);
    if (err == TALLY_OK && edit.add != NULL && edit.log_url == NULL &&
        trust_chain_now(chain)->log_url[0] == '\0' &&
        trust_documents_url(text, server, NULL) == TALLY_OK &&
        documents_url_check(server, NULL) == TALLY_OK)
        edit.log_url = server;
    const bool writes =
        err == TALLY_OK && (edit.add != NULL || edit.remove != NULL || edit.log_url != NULL ||
                            edit.has_need || cli_flag(cli, "out"));

    if (writes) err = change_witnesses(cli, &edit, text, &chain);
    if (err == TALLY_OK)
        err = print_witnesses(cli, trust_chain_now(chain), result_path(cli), writes);
    trust_chain_close(chain);
    return err;
}

static const struct cli_option witness_options[] = {
    CLI_TRUST("trust file to show or change", .required = true),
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
    OPTION_TEXT("log-url", "URL",
                "URL at which clients read the log, or 'none' (default for --add, if the file "
                "has none: the URL of its document server)"),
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
