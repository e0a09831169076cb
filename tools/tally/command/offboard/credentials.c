/* Revokes a leaver's tokens and reader certificates, which files outside the ledger list. */
#include <jansson.h>
#include <stdlib.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "command/offboard/offboard.h"
#include "command/readers/bindings.h"
#include "command/readers/reader_folder.h"
#include "command/shell_word.h"
#include "formats/event/event_types.h"
#include "server/api/tokens.h"

static bool is_own(const struct offboard *offboard, const char *name, const char *person)
{
    return text_same(name, offboard->name) || text_same(person, offboard->name);
}

static enum finding_state changed(const struct offboard *offboard)
{
    return offboard->dry_run ? FINDING_PLANNED : FINDING_DONE;
}

/* The command to run on the machine that has a file. */
static const char *elsewhere(struct offboard *offboard, const char *option)
{
    return OFFBOARD_TEXT(offboard, "tally principal offboard --principal=%s %s", offboard->name,
                         option);
}

/* ---- tokens ---- */

static void revoke_token(struct offboard *offboard, const char *path, const char *name)
{
    const char *action = OFFBOARD_TEXT(offboard, "revoke the token %s in %s", name, path);
    struct tally_diag diag = {""};
    const enum tally_err err = offboard->dry_run ? TALLY_OK : tokens_revoke(path, name, &diag);

    if (err == TALLY_OK)
        OFFBOARD_ADD(offboard, changed(offboard), "token", name, action);
    else
        OFFBOARD_ADD(offboard, FINDING_LEFT, "token", name,
                     OFFBOARD_TEXT(offboard, "%s: %s", action, diag.text),
                     OFFBOARD_TEXT(offboard,
                                   "tally gateway token --tokens=%s --name=%s --revoke",
                                   shell_word(offboard->region, path), name),
                     .err = err);
}

static void revoke_tokens_in(struct offboard *offboard, const char *path)
{
    struct tally_diag diag = {""};
    struct token *tokens = NULL;
    size_t count = 0, own = 0;
    const enum tally_err err = tokens_list(path, &tokens, &count, &diag);

    for (size_t i = 0; i < count; i++) {
        if (!is_own(offboard, tokens[i].name, tokens[i].person)) continue;
        own++;
        revoke_token(offboard, path, tokens[i].name);
    }
    free(tokens);
    if (err != TALLY_OK)
        OFFBOARD_ADD(offboard, FINDING_LEFT, "tokens", path,
                     OFFBOARD_TEXT(offboard, "revoke the tokens: %s", diag.text),
                     elsewhere(offboard, "--tokens=FILE"), .err = err);
    else if (own == 0)
        OFFBOARD_ADD(offboard, FINDING_ALREADY, "tokens", path,
                     OFFBOARD_TEXT(offboard, "%s has no token of %s", path, offboard->name));
}

void offboard_tokens(struct offboard *offboard)
{
    const char *paths =
        cli_text_or(offboard->cli, "tokens", disk_exists(TOKENS_FILE) ? TOKENS_FILE : NULL);
    char path[DISK_PATH_MAX];

    if (text_or_null(paths) == NULL)
        OFFBOARD_ADD(
            offboard, FINDING_UNCHECKED, "tokens", NULL,
            "no token file was found, so no token was revoked; the person's tokens "
            "read no records while the suspension lasts, but can still check artifacts",
            elsewhere(offboard, "--tokens=FILE"));
    while (text_part(&paths, path, sizeof path)) revoke_tokens_in(offboard, path);
}

/* ---- accounts ---- */

/* The suspension ends the sign-ins, so there is nothing to change in the file. */
void offboard_accounts(struct offboard *offboard, enum finding_state state)
{
    const struct bindings found = bindings_of(offboard->cli, offboard->name);

    for (size_t i = 0; i < found.count; i++)
        OFFBOARD_ADD(offboard, state == FINDING_LEFT ? FINDING_PLANNED : state, "account",
                     found.items[i].sub, found.items[i].text);
    if (found.warning != NULL)
        OFFBOARD_ADD(offboard, FINDING_UNCHECKED, "accounts", NULL, found.warning,
                     found.command);
}

/* ---- reader certificates ---- */

static void record_serials(struct offboard *offboard, const struct recorded *recorded,
                           struct bytes serials, const char *names)
{
    const char *reason = OFFBOARD_TEXT(offboard, "reader-%s", offboard->name);

    (void)offboard_record(
        offboard,
        (struct offboard_step){
            EVENT_READER_REVOKED, "certificates", NULL,
            OFFBOARD_TEXT(offboard, "revoke the reader certificates in the ledger: %s", names),
            json_pack("{s:s+, s:s*, s:{s:o}}", "subject", "ledger/", recorded->ledger, "reason",
                      event_segment_valid(reason) ? reason : NULL, "reader_revoked", "serials",
                      out_json_hex(serials.data, serials.size))});
}

/* Returns whether the ledger lacked a revocation. Those of an authority that it does not admit
 * are recorded too, because it may admit that authority again. */
static bool revoke_in_ledger(struct offboard *offboard, const struct reader_folder *folder,
                             const struct recorded *recorded)
{
    uint8_t serials[LIMIT_READER_SERIALS_SIZE];
    char names[OUTPUT_MESSAGE_SIZE / 2];
    bool lacked = false;

    for (size_t i = 0; i < folder->count;) {
        struct bytes_writer writer = bytes_writer(serials, sizeof serials);
        struct text text = text_begin(names, sizeof names);

        for (; i < folder->count && writer.at + sizeof(uint64_t) <= sizeof serials; i++) {
            const struct issued *one = &folder->list[i];

            if (!is_own(offboard, one->name, one->person) ||
                recorded_revokes(recorded, one->serial))
                continue;
            text_put(&text, "%s%s", writer.at == 0 ? "" : ", ", one->name);
            bytes_put_u64(&writer, one->serial);
            lacked = true;
        }
        if (writer.at > 0)
            record_serials(offboard, recorded, bytes_of(serials, writer.at), names);
    }
    return lacked;
}

/* Returns whether readers.crl lacked a revocation. */
static bool revoke_in_folder(struct offboard *offboard, struct reader_folder *folder)
{
    const char *action =
        OFFBOARD_TEXT(offboard, "add the reader certificates of %s to %s/readers.crl",
                      offboard->name, folder->path);
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;
    bool lacked = false;

    for (const struct issued *one = folder->list; one < folder->list + folder->count; one++) {
        if (!is_own(offboard, one->name, one->person) ||
            issuer_revoked(folder->issuer, one->serial))
            continue;
        lacked = true;
        if (!issuer_revoke(folder->issuer, one->serial, clock_wall_ms() / 1000))
            err = TALLY_E_NO_MEMORY;
    }
    if (!lacked) return false;
    if (err == TALLY_OK && !offboard->dry_run) err = reader_folder_publish(folder, &diag);
    if (err == TALLY_OK)
        OFFBOARD_ADD(offboard, changed(offboard), "revocation list", folder->path, action);
    else
        OFFBOARD_ADD(offboard, FINDING_LEFT, "revocation list", folder->path,
                     OFFBOARD_TEXT(offboard, "%s: %s", action, diag.text), offboard->again,
                     .err = err);
    return true;
}

static bool has_unexpired(const struct offboard *offboard, const struct reader_folder *folder)
{
    for (const struct issued *one = folder->list; one < folder->list + folder->count; one++)
        if (is_own(offboard, one->name, one->person) && one->end_s > clock_wall_ms() / 1000)
            return true;
    return false;
}

static void revoke_certificates_in(struct offboard *offboard, struct reader_folder *folder,
                                   const struct recorded *recorded)
{
    const bool ledger_lacked =
        recorded->restricted && revoke_in_ledger(offboard, folder, recorded);
    const bool folder_lacked = revoke_in_folder(offboard, folder);

    if (!recorded->restricted && recorded->local_rules && has_unexpired(offboard, folder))
        OFFBOARD_ADD(offboard, FINDING_LEFT, "nodes", folder->path,
                     "only the nodes' configuration restricts reading, so copy the revocation "
                     "list to each node; this command cannot tell whether they have it",
                     OFFBOARD_TEXT(offboard, "scp %s/readers.crl NODE:DIR",
                                   shell_word(offboard->region, folder->path)),
                     .err = TALLY_E_NOT_FOUND);
    else if (!ledger_lacked && !folder_lacked)
        OFFBOARD_ADD(offboard, FINDING_ALREADY, "certificates", folder->path,
                     OFFBOARD_TEXT(offboard, "%s has no unrevoked reader certificate of %s",
                                   folder->path, offboard->name));
}

/* `seen` has the labels of the authorities whose folders were opened. */
static void list_other_readers(struct offboard *offboard, const struct recorded *recorded,
                               const json_t *seen)
{
    const char *command = elsewhere(offboard, "--authority=DIR");
    char label[AUTHORITY_LABEL_SIZE];

    for (size_t n = 0; authority_label(recorded->authorities, n, label); n++)
        if (json_object_get(seen, label) == NULL)
            OFFBOARD_ADD(
                offboard, FINDING_LEFT, "authority", label,
                OFFBOARD_TEXT(offboard,
                              "%s may still check artifacts with a certificate from the "
                              "authority %s, whose directory is not here",
                              offboard->name, label),
                command, .err = TALLY_E_NOT_FOUND);
    if (recorded->local_rules && !recorded->restricted && json_object_size(seen) == 0)
        OFFBOARD_ADD(offboard, FINDING_LEFT, "authority", NULL,
                     "the nodes' configuration admits readers, and the directory of their "
                     "authority is not here; revoke the person's certificates there",
                     command, .err = TALLY_E_NOT_FOUND);
    else if (recorded->local_rules)
        OFFBOARD_ADD(offboard, FINDING_UNCHECKED, "nodes", NULL,
                     "if 'readers' in a node's configuration names another authority, revoke "
                     "the person's certificates there");
    else if (!recorded->restricted)
        OFFBOARD_ADD(offboard, FINDING_UNCHECKED, "reading", NULL,
                     "reading is not restricted, so anyone who reaches a node reads the whole "
                     "ledger without a certificate",
                     "tally help reader restrict");
}

void offboard_certificates(struct offboard *offboard)
{
    struct cli *cli = offboard->cli;
    const char *paths =
        cli_text_or(cli, "authority", disk_exists(READER_FOLDER) ? READER_FOLDER : NULL);
    char path[DISK_PATH_MAX], label[AUTHORITY_LABEL_SIZE];
    json_t *seen = cli_keep(cli, json_object());
    struct tally_diag diag = {""};
    struct recorded recorded;

    if (!offboard_has_read(offboard, "readers, so no certificate was revoked",
                           recorded_read(cli->cluster.client, cli->arena, &recorded, &diag),
                           &diag))
        return;
    while (text_part(&paths, path, sizeof path)) {
        struct reader_folder folder;
        const enum tally_err err = reader_folder_open(path, &folder, &diag);

        if (err == TALLY_OK) {
            revoke_certificates_in(offboard, &folder, &recorded);
            if (authority_label(folder.certificate, 0, label))
                out_put(seen, label, json_true());
        } else {
            OFFBOARD_ADD(
                offboard, FINDING_LEFT, "authority", path,
                OFFBOARD_TEXT(offboard, "revoke the reader certificates: %s", diag.text),
                elsewhere(offboard, "--authority=DIR"), .err = err);
        }
        reader_folder_close(&folder);
    }
    list_other_readers(offboard, &recorded, seen);
}
