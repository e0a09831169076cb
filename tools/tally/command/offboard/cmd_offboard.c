/* `tally principal offboard`: suspends a principal, and then revokes all that it holds. */
#include <ctype.h>
#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "command/offboard/offboard.h"
#include "command/readers/bindings.h"
#include "command/readers/reader_folder.h"
#include "command/shell_word.h"

#define CAUSES "departure compromise misuse investigation"

/* ---- a plain suspension ---- */

static bool reading_is_open(struct tally_client *client)
{
    const struct tally_status_result *status = NULL;

    if (cluster_calls->status(client, &status, NULL) != TALLY_OK) return false;
    const bool open =
        (status->reading_flags & (TALLY_READING_RECORDED | TALLY_READING_LOCAL_RULES)) == 0;

    cluster_calls->free_result(status);
    return open;
}

static void tell(struct cli *cli, const char *label, const char *text)
{
    if (cli->output->json)
        cli_note(cli, "%s", text);
    else
        cli_line(cli, label, "%s", text);
}

void offboard_tell_remaining(struct cli *cli, struct tally_client *client, const char *subject)
{
    const char *name = text_last_segment(subject);
    const struct bindings found = bindings_of(cli, name);

    tell(cli, "access",
         "the principal's certificates, tokens, links and sign-ins read no more records, but "
         "checks and signed stops still pass; shared credentials keep working");
    if (reading_is_open(client))
        tell(cli, "",
             "reading is not restricted, so anyone who reaches a node still reads the ledger");
    for (size_t i = 0; i < found.count; i++) tell(cli, "", found.items[i].text);
    if (found.warning != NULL)
        tell(cli, "unchecked",
             region_printf(cli->region, "%s: %s", found.warning, found.command));
}

/* ---- the steps in the ledger ---- */

/* Takes ownership of `payload`. */
static json_t *draft_of(const struct offboard *offboard, const char *field, json_t *payload)
{
    return json_pack("{s:s, s:o}", "subject", offboard->subject, field, payload);
}

static struct finding suspend(struct offboard *offboard, const char *cause)
{
    char *value = OFFBOARD_TEXT(offboard, "SUSPENSION_CAUSE_%s", cause);

    for (char *c = value; *c != '\0'; c++) *c = (char)toupper((uint8_t)*c);
    return offboard_record(
        offboard,
        (struct offboard_step){
            EVENT_PRINCIPAL_SUSPENDED, "suspension", NULL,
            OFFBOARD_TEXT(offboard, "suspend %s", offboard->subject),
            draft_of(offboard, "principal_suspended", json_pack("{s:s}", "cause", value))});
}

static void revoke_key(struct offboard *offboard, const char *id)
{
    (void)offboard_record(
        offboard,
        (struct offboard_step){
            EVENT_KEY_REVOKED, "key", id, OFFBOARD_TEXT(offboard, "revoke the key %s", id),
            draft_of(offboard, "key_revoked", json_pack("{s:s}", "key_id", id))});
}

static void revoke_role(struct offboard *offboard, const struct identity_role *role)
{
    const char *scope = text_or_null(role->scope);
    const char *name =
        scope == NULL ? role->name : OFFBOARD_TEXT(offboard, "%s+%s", role->name, scope);
    const char *action = OFFBOARD_TEXT(offboard, "revoke the role %s%s%s", role->name,
                                       scope == NULL ? "" : " for ", role->scope);

    if (role->expires_ms != 0 && role->expires_ms <= clock_wall_ms()) return;
    (void)offboard_record(
        offboard, (struct offboard_step){
                      EVENT_ROLE_REVOKED, "role", name, action,
                      draft_of(offboard, "role_revoked",
                               json_pack("{s:s, s:s*}", "role", role->name, "scope", scope))});
}

enum tally_err offboard_read_delegations(const struct offboard *offboard, const char *subject,
                                         struct validity_list *ret_list,
                                         struct tally_diag *diag)
{
    const struct cli *cli = offboard->cli;

    cluster_draft_stop(cli->cluster, true);
    const enum tally_err err = validity_read(cli->cluster, EVENT_DELEGATION_GRANTED, subject,
                                             cli->arena, ret_list, diag);

    cluster_draft_stop(cli->cluster, false);
    return err;
}

/* Those that a service has received. Those that a person gave lapse with the suspension. */
static void revoke_delegations(struct offboard *offboard)
{
    struct tally_diag diag = {""};
    struct validity_list list = {.count = 0};
    const enum tally_err err =
        offboard_read_delegations(offboard, offboard->subject, &list, &diag);

    if (!offboard_has_read(offboard, "delegations", err, &diag)) return;
    for (uint32_t i = 0; i < list.count; i++) {
        const char *hash = OUT_HEX(list.items[i].record.event.hash.bytes);

        if (delegation_has_ended(list.items[i].delegation.status)) continue;
        (void)offboard_record(
            offboard,
            (struct offboard_step){EVENT_DELEGATION_REVOKED, "delegation", hash,
                                   OFFBOARD_TEXT(offboard, "revoke the delegation %s", hash),
                                   draft_of(offboard, "delegation_revoked",
                                            json_pack("{s:s}", "delegation", hash))});
    }
}

static void revoke_signing(struct offboard *offboard)
{
    struct tally_diag diag = {""};
    struct staff staff;
    const enum tally_err err =
        staff_read(offboard->cli->cluster, offboard->region, &staff, &diag);
    const struct staff_principal *person = MAP_GET(&staff.principals, offboard->name);

    if (!offboard_has_read(offboard, "keys and roles, so none was revoked", err, &diag) ||
        person == NULL)
        return;
    MAP_EACH (&person->keys, valid)
        if (*valid) revoke_key(offboard, map_key(valid));
    MAP_EACH (&person->roles, role)
        if (!role->revoked) revoke_role(offboard, &role->grant);
    if (text_or_null(person->responsible) != NULL) revoke_delegations(offboard);
    offboard_dependants(offboard, &staff);
}

/* ---- the command ---- */

/* Revocations are permanent, so none follows a suspension that the ledger refuses. While no
 * node responds, the tokens are all that the command can end. */
static void take_steps(struct offboard *offboard, const char *cause)
{
    const struct finding suspension = suspend(offboard, cause);
    const bool goes_on = suspension.err == TALLY_OK || suspension.pending != NULL ||
                         (offboard->dry_run && suspension.err == TALLY_E_DENIED);

    if (goes_on || offboard->unreachable) offboard_tokens(offboard);
    if (!goes_on) {
        OFFBOARD_ADD(offboard, FINDING_LEFT, "revocations", NULL,
                     OFFBOARD_TEXT(offboard,
                                   "revoke the %sreader certificates, keys and roles: not "
                                   "tried without the suspension",
                                   offboard->unreachable ? "" : "tokens, "),
                     suspension.command, .err = suspension.err);
        return;
    }
    if (suspension.err == TALLY_E_DENIED)
        cli_note(offboard->cli,
                 "no planned step is taken while the ledger denies the suspension");
    offboard_accounts(offboard, suspension.state);
    offboard_certificates(offboard);
    revoke_signing(offboard);
    OFFBOARD_ADD(
        offboard, FINDING_UNCHECKED, "server", NULL,
        "no server was contacted; each one ends the principal's reading once it has the "
        "record, but an account can still check artifacts until 'tally account erase' or "
        "'block'",
        .is_standing = true);
    OFFBOARD_ADD(offboard, FINDING_UNCHECKED, "shared", NULL,
                 "close the person's account at your identity provider or proxy, and replace "
                 "shared credentials that the person knew",
                 "tally report access", .is_standing = true);
    if (text_same(cause, "compromise"))
        OFFBOARD_ADD(offboard, FINDING_UNCHECKED, "compromise", NULL,
                     "what an attacker has signed counts until the key is declared compromised",
                     OFFBOARD_TEXT(offboard,
                                   "tally key revoke --principal=%s --public-key=FILE.pub "
                                   "--compromised-since=TIME --with=ADMIN2",
                                   offboard->name));
    if (offboard->unwitnessed)
        OFFBOARD_ADD(offboard, FINDING_LEFT, "receipts", NULL,
                     "the records are in force, but the outside cosignatures did not arrive; "
                     "get the receipts later",
                     "tally prove --index=RECORD --out=FILE", .err = TALLY_E_QUORUM);
}

static const char *command_line(struct offboard *offboard)
{
    static const char *const kept[] = {"cause",     "key",    "with",
                                       "authority", "tokens", "accounts"};
    const char *line =
        OFFBOARD_TEXT(offboard, "tally principal offboard --principal=%s%s", offboard->name,
                      cli_flag(offboard->cli, "as-root") ? " --as-root" : "");

    for (size_t i = 0; i < COUNT(kept); i++)
        if (cli_flag(offboard->cli, kept[i]))
            line =
                OFFBOARD_TEXT(offboard, "%s --%s=%s", line, kept[i],
                              shell_word(offboard->region, cli_text(offboard->cli, kept[i])));
    return line;
}

static enum tally_err run(struct cli *cli)
{
    struct offboard offboard = {cli, cli->region, .dry_run = cli_flag(cli, "dry-run")};
    const char *cause = cli_text_or(cli, "cause", "departure");
    enum tally_err err = cli_subject(cli, SUBJECT_PRINCIPAL, &offboard.subject);

    if (err != TALLY_OK) return err;
    if (!text_word_in(CAUSES, cause, strlen(cause)))
        return cli_invalid(cli, "--cause=%s is invalid; use one of: " CAUSES, cause);
    offboard.name = text_last_segment(offboard.subject);
    offboard.again = command_line(&offboard);
    for (size_t i = 0; i < FINDING_STATES; i++)
        offboard.findings[i] = cli_keep(cli, json_array());
    err = options_connect(cli, true);
    if (err == TALLY_OK) err = offboard_load_keys(&offboard);
    if (err == TALLY_OK) take_steps(&offboard, cause);
    offboard_wipe_keys(&offboard);
    return err == TALLY_OK ? offboard_finish(&offboard) : err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("principal", "NAME", "the person or service that leaves", .required = true),
    OPTION_TEXT("cause", "WORD",
                "cause of the suspension: departure (the default), compromise, misuse or "
                "investigation"),
    OPTION_TEXT("authority", "DIR[,DIR]",
                "directories of the readers' authorities (default: " READER_FOLDER
                ", if it exists)"),
    OPTION_TEXT("tokens", "FILE[,FILE]",
                "token files of the servers (default: " TOKENS_FILE ", if it exists)"),
    BINDINGS_OPTION,
    OPTION_FLAG("dry-run",
                "print the steps and what depends on the principal, and change nothing"),
    CLI_CLUSTER,
    CLI_KEY,
    SIGNERS_WITH,
    SIGNERS_AS_ROOT,
    SUBMIT_TRUST,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "access may remain where the command cannot end it, such as with an "
                        "authority whose directory is elsewhere"},
    SUBMIT_TIMED_OUT,
    {TALLY_E_IO, "a token file or an authority's directory cannot be read or written"},
    SUBMIT_NOT_COSIGNED,
    {TALLY_E_DENIED, "the rules deny a step; if it is the suspension, nothing was revoked"},
    {TALLY_E_SIGNERS,
     "signatures are missing; have the printed commands run, and repeat this one"},
};
const struct cli_command command_principal_offboard = {
    .name = "principal offboard",
    .is_stop = true,
    CLI_OPTIONS(options),
    .summary = "end all access of a person who leaves",
    .description =
        "Suspends the principal, which ends its signing, its reading, its links, and the "
        "sessions of accounts that are bound to it or have its name. Then revokes its "
        "tokens, reader certificates, keys and roles. A token or certificate is the "
        "principal's if it has that name, or was issued with --for. Revocations are permanent, "
        "and under a policy only the root keys can enrol a key for a person who has none "
        "left.\n\n"
        "The suspension needs only the nodes. The output ends with what others must take over, "
        "what the command cannot check, and the steps that are left. The exit status is that "
        "of the first step that is left. Repeating the command is safe.\n\n"
        "The command contacts no server. Each one ends the reading once it has the record, but "
        "an account can check artifacts until 'tally account erase' or 'tally account block'. "
        "Links that the person signed end too. Close the account at your identity provider or "
        "proxy yourself. "
        "Replace the shared credentials that the person knew, and the root keys with 'tally "
        "root rotate' if the person had one; the ledger does not record who holds them.\n\n"
        "A signer in --with=NAME is awaited only for the events that need that signature. "
        "Each event's receipt or .pending file is in $TALLY_RECEIPTS or the working directory.",
    .examples = "tally principal offboard carol --key=alice --with=bob --dry-run\n"
                "tally principal offboard carol --key=alice --with=bob",
    CLI_EXITS(exits),
    .run = run,
};
