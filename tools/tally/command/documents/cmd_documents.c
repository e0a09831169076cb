/* `tally documents check`, `add`, `upload`, `restore` and `purge`: maintain a document store
 * according to an audited log. */
#include <jansson.h>
#include <string.h>

#include "client/documents/documents_client.h"
#include "command/options.h"
#include "log/audit/reconcile.h"
#include "output/out.h"

extern const struct cli_command command_documents_check, command_documents_add,
    command_documents_purge, command_documents_upload;

static enum tally_err print_json(struct cli *cli, const struct documents *store, json_t *object)
{
    (void)json_object_set_new(object, "store", json_string(store->path));
    return out_json(cli->output, object);
}

/* ---- check --------------------------------------------------------------------------- */

static enum tally_err check(struct cli *cli, const struct inventory *inventory,
                            const struct documents *store)
{
    struct reconciliation comparison = {0};
    enum tally_err err = reconcile_check(cli->output, inventory, store, &comparison);

    if (err == TALLY_OK && cli_flag(cli, "json"))
        err = print_json(cli, store, reconcile_json(&comparison));
    else if (err == TALLY_OK)
        reconcile_print(cli->output, &comparison);
    if (err == TALLY_OK) err = reconcile_verdict(cli->output, &comparison, store, true);
    json_decref(comparison.listed);
    return err;
}

/* ---- add ----------------------------------------------------------------------------- */

/* Stores the file under its SHA-256 or its commitment, if an event needs it in that form. */
static enum tally_err add_form(struct cli *cli, const struct inventory *inventory,
                               const struct documents *store, const char *path, bool salted,
                               json_t *added, bool *erased)
{
    struct tally_diag diag = {""};
    struct document document;
    char hex[OUT_HEX_SIZE];
    enum tally_err err = salted ? document_load_salted(path, false, &document, &diag)
                                : document_load(path, NULL, &document, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const struct inventory_entry *entry = inventory_find(inventory, &document.id);
    if (entry != NULL && !entry->erased && !cli_flag(cli, LEAK_OPTION))
        err = document_screen(&document, "--" LEAK_OPTION, &diag);
    if (entry != NULL && !entry->erased && err == TALLY_OK)
        err = documents_put(store, &document, &diag);
    document_free(&document);
    if (err != TALLY_OK) return cli_failf(cli, err, "cannot store '%s': %s", path, diag.text);
    if (entry != NULL && entry->erased) *erased = true;
    if (entry == NULL || entry->erased) return TALLY_OK;
    (void)out_hex(entry->id.hash.bytes, hex);
    if (!cli_flag(cli, "json"))
        out_line(cli->output, "stored", "%s as %s, the %s in record %llu", path, hex,
                 entry->role, (unsigned long long)entry->index);
    return json_array_append_new(added,
                                 json_pack("{s:s, s:b, s:o}", "hash", hex, "salted", salted,
                                           "index", out_json_number(entry->index))) == 0
               ? TALLY_OK
               : cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
}

static enum tally_err add(struct cli *cli, const struct inventory *inventory,
                          const struct documents *store)
{
    json_t *added = json_array();
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && i < cli->arguments_count; i++) {
        const char *path = cli->arguments[i];
        const size_t before = json_array_size(added);
        char salt[DISK_PATH_MAX];
        bool erased = false;

        (void)snprintf(salt, sizeof salt, "%s.salt", path);
        err = add_form(cli, inventory, store, path, false, added, &erased);
        if (err == TALLY_OK && disk_exists(salt))
            err = add_form(cli, inventory, store, path, true, added, &erased);
        if (err != TALLY_OK || json_array_size(added) > before) continue;
        err = erased
                  ? cli_failf(cli, TALLY_E_CONFLICT,
                              "'%s' was erased, so it is not stored again; destroy this copy",
                              path)
                  : cli_failf(cli, TALLY_E_NOT_FOUND,
                              "no allowed event names '%s', so it is not stored; record the "
                              "event first, and keep a committed file beside its FILE.salt",
                              path);
    }
    if (err == TALLY_OK && cli_flag(cli, "json"))
        err = print_json(cli, store, json_pack("{s:O}", "added", added));
    json_decref(added);
    return err;
}

/* ---- upload -------------------------------------------------------------------------- */

/* Copies the documents that the private folder has. Unlike a restore, it deletes only from that
 * folder, and does not ask the store about anybody else's documents. */
static enum tally_err upload(struct cli *cli, const struct inventory *inventory,
                             const struct tally_hash *ledger_id, const struct documents *store)
{
    struct inventory own = {0};
    struct reconcile_changes changes;
    struct tally_diag diag = {""};
    struct documents from;

    if (!store->configured)
        return cli_failf(cli, TALLY_E_INVALID,
                         "no shared store is known; name it with --documents or %s, or get a "
                         "trust file that names the server",
                         DOCUMENTS_VARIABLE);
    enum tally_err err = documents_open_default(ledger_id, &from, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (disk_exists(from.path))
        err = reconcile_update(cli->output, inventory, NULL, &from, &changes);
    if (err != TALLY_OK) return err;
    own.entries = arena_zalloc(cli->arena, (size_t)inventory->count + 1, sizeof *own.entries);
    if (own.entries == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    for (uint32_t i = 0; i < inventory->count; i++)
        if (!inventory->entries[i].erased && documents_has(&from, &inventory->entries[i].id))
            own.entries[own.count++] = inventory->entries[i];
    err = reconcile_update(cli->output, &own, &from, store, &changes);
    if (err != TALLY_OK) return err;
    if (changes.missing > 0)
        return cli_failf(cli, TALLY_E_CORRUPT,
                         "%llu documents were uploaded, but %llu in '%s' are damaged; supply "
                         "their files with 'tally documents add'",
                         (unsigned long long)changes.copied,
                         (unsigned long long)changes.missing, from.path);
    if (cli_flag(cli, "json"))
        return print_json(cli, store,
                          json_pack("{s:s, s:o}", "from", from.path, "uploaded",
                                    out_json_number(changes.copied)));
    out_line(cli->output, "documents", "%llu uploaded from %s, and %llu were already there",
             (unsigned long long)changes.copied, from.path,
             (unsigned long long)(own.count - changes.copied));
    return TALLY_OK;
}

/* ---- restore and purge --------------------------------------------------------------- */

static enum tally_err restore(struct cli *cli, const struct inventory *inventory,
                              const struct tally_hash *ledger_id, const struct documents *store)
{
    const char *directory = cli->arguments[0];
    struct reconcile_changes changes;
    struct tally_diag diag = {""};
    struct documents from;
    enum tally_err err = TALLY_OK;

    if (!documents_is_url(directory) && !disk_exists(directory))
        return cli_failf(cli, TALLY_E_NOT_FOUND, "'%s' does not exist", directory);
    if (!reconcile_open_export(directory, &from))
        err = documents_choose(cli->context.documents, directory, ledger_id, &from, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = reconcile_update(cli->output, inventory, &from, store, &changes);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "json")) return print_json(cli, store, reconcile_json_changes(&changes));
    reconcile_print_changes(cli->output, &changes);
    return TALLY_OK;
}

/* Deletes one document, unless an event still needs it. */
static enum tally_err purge_named(struct cli *cli, const struct inventory *inventory,
                                  const struct documents *store, const char *hex,
                                  uint64_t *deleted)
{
    struct tally_diag diag = {""};
    struct document_id id = {0};

    if (!bytes_unhex(hex, strlen(hex), id.hash.bytes, sizeof id.hash.bytes))
        return cli_failf(cli, TALLY_E_INVALID,
                         "'%.200s' is not the hash of a document (64 lower-case hex digits)",
                         hex);
    id.salted = !documents_has(store, &id);
    if (!documents_has(store, &id)) return TALLY_OK;
    if (store->server != NULL) id.salted = inventory_find(inventory, &id) == NULL;
    const struct inventory_entry *entry = inventory_find(inventory, &id);
    if (entry != NULL && !entry->erased)
        return cli_failf(cli, TALLY_E_CONFLICT,
                         "record %llu names this document, so it is not deleted; start with: "
                         "tally erase request --subject=%s",
                         (unsigned long long)entry->index, entry->subject);
    bool gone = false;
    const enum tally_err err = documents_remove(store, &id, &gone, &diag);
    *deleted += gone;
    return err == TALLY_OK ? err : cli_fail(cli, err, &diag);
}

static enum tally_err purge(struct cli *cli, const struct inventory *inventory,
                            const struct documents *store)
{
    struct reconcile_changes changes = {0};
    enum tally_err err = TALLY_OK;

    if (cli->arguments_count == 0)
        err = reconcile_update(cli->output, inventory, NULL, store, &changes);
    for (uint32_t i = 0; err == TALLY_OK && i < cli->arguments_count; i++)
        err = purge_named(cli, inventory, store, cli->arguments[i], &changes.deleted);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "json"))
        return print_json(cli, store,
                          json_pack("{s:o}", "deleted", out_json_number(changes.deleted)));
    out_line(cli->output, "documents", "%llu deleted", (unsigned long long)changes.deleted);
    return TALLY_OK;
}

/* ---- the commands -------------------------------------------------------------------- */

static enum tally_err work(struct cli *cli, const struct inventory *inventory,
                           const struct tally_hash *ledger_id, const struct documents *store)
{
    const struct cli_command *command = cli->command;

    if (command == &command_documents_check) return check(cli, inventory, store);
    if (command == &command_documents_add) return add(cli, inventory, store);
    if (command == &command_documents_purge) return purge(cli, inventory, store);
    return (command == &command_documents_upload ? upload : restore)(cli, inventory, ledger_id,
                                                                     store);
}

static enum tally_err run(struct cli *cli)
{
    struct inventory inventory = {0};
    struct source source = {0};
    struct tally_hash ledger_id;
    struct documents store;
    enum tally_err err = options_open_log(cli, &source);

    if (err == TALLY_OK)
        err = reconcile_read_log(cli->output, &source, options_threads(cli), &inventory,
                                 &ledger_id);
    source_close(&source);
    if (err == TALLY_OK)
        err =
            reconcile_open_store(&cli->context, cli_text(cli, "documents"), &ledger_id, &store);
    if (err == TALLY_OK && !cli_flag(cli, "json"))
        out_line(cli->output, "store", "%s", store.path);
    if (err == TALLY_OK) err = work(cli, &inventory, &ledger_id, &store);
    inventory_close(&inventory);
    return err;
}

static const struct cli_option options[] = {
    CLI_DOCUMENTS_AND_KEY, SOURCE_FROM_LOG, SOURCE_TRUST, AUDIT_JOBS, CLI_CA,
    CLI_TIMEOUT,           CLI_JSON,
};
#define COMMON(exits_)                                                                         \
    CLI_OPTIONS(options), .exits = (exits_), .exits_count = COUNT(exits_), .run = run
#define AUDITS "The command audits the log first, and can fail as 'tally audit' does."

static const struct cli_exit check_exits[] = {
    {TALLY_E_CORRUPT, "a document is damaged"},
    {TALLY_E_NOT_FOUND, "a document is missing"},
    {TALLY_E_IO, "a document cannot be read"},
    {TALLY_E_CONFLICT, "a document was erased, but is in the store"},
};
const struct cli_command command_documents_check = {
    .name = "documents check",
    .arguments = "",
    COMMON(check_exits),
    .summary = "verify the document store, and list what is missing or damaged",
    .description =
        "Verifies every document that an allowed event names. The command lists those that are "
        "missing, damaged or unreadable, and those that were erased but not deleted. It also "
        "lists unreferenced documents, which no allowed event names; they do not affect the "
        "exit status.\n\n" AUDITS,
    .examples = "tally documents check\n"
                "tally documents check --from-log=acme-log --documents=acme-log/documents",
};

static const struct cli_option add_options[] = {
    STORE_CREDENTIALS, CLI_DOCUMENTS_AND_KEY,
    SOURCE_FROM_LOG,   SOURCE_TRUST,
    AUDIT_JOBS,        CLI_CA,
    CLI_TIMEOUT,       CLI_JSON,
};
static const struct cli_exit add_exits[] = {
    {TALLY_E_INVALID, "FILE appears to contain a credential"},
    {TALLY_E_NOT_FOUND, "FILE does not exist, or no allowed event names it"},
    {TALLY_E_IO, "FILE cannot be read, or the store cannot be written"},
    {TALLY_E_CONFLICT, "the document was erased"},
    {TALLY_E_TOO_LARGE, "FILE is larger than 64 MiB"},
};
const struct cli_command command_documents_add = {
    .name = "documents add",
    .arguments = "FILE...",
    CLI_OPTIONS(add_options),
    CLI_EXITS(add_exits),
    .run = run,
    .summary = "put files that recorded events name into the document store",
    .description =
        "Commands store their files themselves. Use this one for an event that was recorded "
        "with 'tally append' or with only a hash, and to replace a missing or damaged "
        "document. "
        "A file that was committed to needs its FILE.salt beside it.\n\n" AUDITS,
    .examples = "tally documents add report.pdf",
};

static const struct cli_exit upload_exits[] = {
    {TALLY_E_INVALID, "no shared store is known"},
    {TALLY_E_CORRUPT, "a document in the private folder is damaged"},
    {TALLY_E_IO, "the store cannot be reached or written"},
    {TALLY_E_ACCESS, "the store's server refuses the key or the token"},
};
const struct cli_command command_documents_upload = {
    .name = "documents upload",
    .arguments = "",
    COMMON(upload_exits),
    .summary = "copy your private documents to the shared document store",
    .description =
        "A command that knows no shared store keeps its documents in a private folder below "
        "~/.local/share/tally, where approvers cannot read them. So does a stop, such as a "
        "revocation, while the shared store does not work. This command copies those "
        "that the shared store lacks, with their salts. It copies only documents that an "
        "allowed event names, and deletes the erased ones from the private folder. 'tally "
        "documents restore' copies from "
        "any other folder.\n\n" AUDITS,
    .examples = "tally documents upload --key=alice\n"
                "tally documents upload --key=alice --documents=https://tally.example/",
};

static const struct cli_exit restore_exits[] = {
    {TALLY_E_NOT_FOUND, "DIR does not exist"},
    {TALLY_E_IO, "DIR cannot be read, or the store cannot be written"},
};
const struct cli_command command_documents_restore = {
    .name = "documents restore",
    .arguments = "DIR",
    COMMON(restore_exits),
    .summary = "copy documents from a snapshot or from another store",
    .description =
        "DIR is a snapshot or an export that was saved with --with-documents, or another "
        "document store. The command verifies and copies the documents that the store lacks. "
        "It never restores an erased document, and deletes those that the store still "
        "has.\n\n" AUDITS,
    .examples = "tally documents restore acme-snapshot",
};

static const struct cli_exit purge_exits[] = {
    {TALLY_E_INVALID, "HASH is invalid"},
    {TALLY_E_IO, "a document cannot be deleted"},
    {TALLY_E_CONFLICT, "an event names the document, and it was not erased"},
};
const struct cli_command command_documents_purge = {
    .name = "documents purge",
    .arguments = "[HASH...]",
    COMMON(purge_exits),
    .summary = "delete erased or unreferenced documents from the document store",
    .description =
        "Without arguments, the command deletes every document whose erasure the ledger has "
        "allowed. Run it on each copy of the store after an erasure.\n\nWith HASH, it deletes "
        "that document if it was erased or if no allowed event names it. Make sure first that "
        "it does not belong to a pending event or to another ledger.\n\n" AUDITS,
    .examples = "tally documents purge",
};
