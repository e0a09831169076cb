/* `tally documents check`, `add`, `upload`, `restore` and `purge`: maintain a document store
 * according to an audited log. `get` reads from the store without one. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/file_list.h"
#include "artifact/location.h"
#include "artifact/prompt_layers.h"
#include "artifact/texts.h"
#include "auditor/log/audit/reconcile.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "bucket/diagnosis.h"
#include "client/workflow/erase.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/screen.h"
#include "client/workflow/workflow_documents.h"
#include "command/options.h"
#include "crypto/hash.h"
#include "formats/note/trust.h"
#include "program/region.h"
#include "server/serve/config.h"

extern const struct cli_command command_documents_check, command_documents_add,
    command_documents_purge, command_documents_upload;

static enum tally_err print_json(struct cli *cli, const struct documents *store, json_t *object)
{
    out_put(object, "store", json_string(store->path));
    return out_json(cli->output, object);
}

/* ---- check --------------------------------------------------------------------------- */

static enum tally_err check(struct cli *cli, const struct inventory *inventory,
                            const struct documents *store)
{
    struct reconciliation comparison = {0};

    if (!cli_flag(cli, "json")) cli_line(cli, "store", "%s", store->path);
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

/* The work for one argument. */
struct adding {
    struct cli *cli;
    const struct inventory *inventory;
    const struct documents *store;
    json_t *added;
    const char *path;
    uint32_t named, erased, lacking; /* counts of its documents */
};

static enum tally_err put(struct adding *adding, const struct inventory_entry *entry,
                          const struct document *document)
{
    struct cli *cli = adding->cli;
    struct tally_diag diag = {""};
    const char *hex = OUT_HEX(entry->id.hash.bytes);
    const bool checked = !entry->withheld && workflow_word_in(CONTENTS_KINDS, entry->role);
    enum tally_err err = TALLY_OK;

    if (!checked && !cli_flag(cli, LEAK_OPTION))
        err = screen_document(document, "--" LEAK_OPTION, &diag);
    if (err == TALLY_OK) err = documents_put(adding->store, document, &diag);
    if (err != TALLY_OK)
        return cli_failf(cli, err, "cannot store '%s': %s", adding->path, diag.text);
    if (!cli_flag(cli, "json"))
        cli_detail(cli, "stored", "%s as %s, the %s in record %llu", adding->path, hex,
                   entry->role, (unsigned long long)entry->index);
    out_push_pack(adding->added, "{s:s, s:b, s:o}", "hash", hex, "salted", entry->id.salted,
                  "index", out_json_number(entry->index));
    return TALLY_OK;
}

/* Counts a document that an event names, and returns whether it may be stored. */
static bool admit(struct adding *adding, const struct inventory_entry *entry)
{
    adding->named++;
    adding->erased += entry->erased;
    return !entry->erased;
}

/* Stores the file under its SHA-256 or its commitment, if an event needs it in that form. */
static enum tally_err add_file(struct adding *adding, bool salted)
{
    struct tally_diag diag = {""};
    struct document document;
    enum tally_err err = salted ? document_load_salted(adding->path, false, &document, &diag)
                                : document_load(adding->path, NULL, &document, &diag);

    if (err != TALLY_OK) return cli_fail(adding->cli, err, &diag);
    const struct inventory_entry *entry = inventory_find(adding->inventory, &document.id);
    if (entry != NULL && admit(adding, entry)) err = put(adding, entry, &document);
    document_free(&document);
    return err;
}

static void put_credential(json_t *files, const char *path)
{
    out_put_pack(files, path, "{s:s, s:s}", "state", "withheld", "reason", "credential");
}

/* The ledger does not say which texts were left out, so each set of the first texts is
 * tried as those that were withheld, that were not uploaded, and that alone were uploaded.
 * Another release may also have seen a credential in them, or in the model card, whose path is
 * then `card`. Otherwise that is NULL. */
static bool find_texts(const struct document *usual, const char *card,
                       const struct tally_hash *wanted, struct document *ret_found)
{
    enum {
        WITHHELD,
        ABSENT,
        UPLOADED,
        CREDENTIAL,
        WAYS,
        SETS = 1 << 12,
        BYTES_MAX = 192 << 20
    };
    json_t *json = json_loads((const char *)usual->data, 0, NULL), *entry;
    bool found = false;

    for (uint32_t n = 0; !found && n < SETS * WAYS && n * usual->size < BYTES_MAX; n++) {
        json_t *files = json_copy(json_object_get(json, "files"));
        uint32_t set = n / WAYS, way = n % WAYS;
        const char *path;

        json_object_foreach(json_object_get(json, "files"), path, entry)
        {
            if (texts_rank(path) == TEXT_BINARY) continue;
            if (set % 2 == 1 && way == WITHHELD)
                out_put_pack(files, path, "{s:s}", "state", "withheld");
            else if (set % 2 == 1 && way == CREDENTIAL)
                put_credential(files, path);
            else if (set % 2 == 1 ? way == ABSENT : way == UPLOADED)
                (void)json_object_del(files, path);
            set /= 2;
        }
        if (way == CREDENTIAL && card != NULL) put_credential(files, card);
        char *text = contents_json(files);
        document_free(ret_found);
        found = text != NULL &&
                document_of(bytes_of(text, strlen(text)), usual->salt, ret_found, NULL) ==
                    TALLY_OK &&
                hash_equal(&ret_found->id.hash, wanted);
        free(text);
        json_decref(files);
    }
    json_decref(json);
    return found;
}

/* Stores only what matches the commitment, so nothing that was left out can come back. */
static enum tally_err put_staged(struct adding *adding, const struct inventory_entry *entry,
                                 const struct workflow_run *run)
{
    const struct document *texts = NULL;
    const char *card = NULL; /* its path, if the registration did not store it */
    struct document found = {0};
    enum tally_err err = TALLY_OK;
    bool derived = false; /* the registration's salts can be computed */

    for (const struct workflow_staged *at = run->staged; at != NULL; at = at->next) {
        const struct document *made = &at->document;

        if (hash_equal(&made->id.hash, &entry->id.hash)) return put(adding, entry, made);
        if (inventory_find(adding->inventory, &made->id) != NULL)
            derived = true;
        else if (strcmp(at->name, MODEL_CARD_KIND) == 0)
            card = model_card_find(&run->manifest)->path;
        if (strcmp(at->name, CONTENTS_TEXTS) == 0 && strcmp(at->name, entry->role) == 0)
            texts = made;
    }
    if (derived && texts != NULL && find_texts(texts, card, &entry->id.hash, &found)) {
        err = put(adding, entry, &found);
    } else if (documents_verify(adding->store, &entry->id, NULL) != TALLY_OK) {
        adding->lacking++;
        cli_note(adding->cli, "cannot make the %s of %s: %s", entry->role, entry->subject,
                 derived ? "the registration chose other files; repeat its --withhold, "
                           "--" CONTENTS_EXEMPT " or --" LEAK_OPTION
                         : "an earlier release gave it a random salt, which only a backup has");
    }
    document_free(&found);
    return err;
}

static void say_errors(void *output, enum tally_err err, const char *text)
{
    if (err != TALLY_OK) (void)output_failf(output, err, "%s", text);
}

/* Stages the documents of each registration of the folder again, without its notes. */
static enum tally_err add_folder(struct adding *adding)
{
    struct command_context context = adding->cli->context;
    struct workflow row = {.type = EVENT_VERSION_REGISTERED};
    struct workflow_run run = {
        .context = &context, .row = &row, .arena = adding->cli->arena, .event = json_object()};
    struct tensors *tensors = NULL;

    context.say = say_errors;
    context.directory = adding->path;
    enum tally_err err = tensors_open(true, &tensors);
    err = err == TALLY_OK ? folder_hash(&run, tensors) : context_fail(&context, err, NULL);
    const struct bytes list = file_list_of(&run.manifest, run.arena);
    const struct tally_manifest whole = run.manifest;
    struct prompt_layers layers;
    const bool has_layers = layers_of(&whole, &layers);

    for (uint32_t i = 0; err == TALLY_OK && i < adding->inventory->count; i++) {
        const struct inventory_entry *entry = &adding->inventory->entries[i];
        const bool of_layers = has_layers && entry->type == EVENT_VERSION_REGISTERED &&
                               hash_equal(&entry->files_root, &layers.manifest.root);

        run.manifest = of_layers ? layers.manifest : whole;
        if (!hash_equal(&entry->files_root, &run.manifest.root) ||
            !workflow_word_in(CONTENTS_KINDS, entry->role) || !admit(adding, entry))
            continue;
        row.type = entry->type;
        run.now_ms = entry->claimed_time_ms;
        (void)snprintf(run.subject, sizeof run.subject, "%s", entry->subject);
        err = row.type == EVENT_DATASET_REGISTERED
                  ? workflow_commit_derived(&run, entry->role, list, list, false)
                  : contents_take(&run, tensors);
        if (err == TALLY_OK) err = put_staged(adding, entry, &run);
        workflow_drop_staged(&run);
    }
    run.manifest = whole;
    tensors_close(tensors);
    workflow_end(&run);
    return err;
}

static enum tally_err add_argument(struct adding *adding)
{
    const char *path = adding->path;
    char salt[DISK_PATH_MAX];
    struct stat info;
    const bool exists = stat(path, &info) == 0;
    const bool folder = exists ? S_ISDIR(info.st_mode) : location_is_virtual(path);
    enum tally_err err = folder || location_is_virtual(path) ? add_folder(adding) : TALLY_OK;

    (void)snprintf(salt, sizeof salt, "%s.salt", path);
    if (err == TALLY_OK && !folder && adding->named == 0) err = add_file(adding, false);
    if (err == TALLY_OK && !folder && disk_exists(salt)) err = add_file(adding, true);
    if (err == TALLY_OK && adding->lacking > 0)
        return cli_failf(adding->cli, TALLY_E_MISMATCH,
                         "'%s' cannot supply every document; copy the rest from a backup with "
                         "'tally documents restore'. If there is none, erase them, or give "
                         "their hashes to --lost-documents of 'tally snapshot save'",
                         path);
    if (err != TALLY_OK || adding->named > adding->erased) return err;
    if (adding->erased > 0)
        return cli_failf(adding->cli, TALLY_E_CONFLICT,
                         folder
                             ? "every document of '%s' was erased, so none is stored"
                             : "'%s' was erased, so it is not stored again; destroy this copy",
                         path);
    return cli_failf(adding->cli, TALLY_E_NOT_FOUND,
                     "no allowed event names '%s', so it is not stored; %s", path,
                     folder ? "no registration with documents has exactly these files, and "
                              "'tally check' names those that differ from a version's"
                            : "record the event first, and keep a committed file beside its "
                              "FILE.salt");
}

static enum tally_err add(struct cli *cli, const struct inventory *inventory,
                          const struct documents *store)
{
    json_t *added = cli_keep(cli, json_array());
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && i < cli->arguments_count; i++)
        err = add_argument(
            &(struct adding){cli, inventory, store, added, .path = cli->arguments[i]});
    if (err == TALLY_OK && cli_flag(cli, "json"))
        err = print_json(cli, store, json_pack("{s:O}", "added", added));
    const size_t count = json_array_size(added);

    if (!cli_flag(cli, "json") && (err == TALLY_OK || count > 0))
        cli_line(cli, NULL, "Stored %zu document%s in %s.", count, count == 1 ? "" : "s",
                 store->path);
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
        return cli_invalid(cli,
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
    cli_line(cli, NULL, "Uploaded %llu document%s to %s, which had %llu already.",
             (unsigned long long)changes.copied, changes.copied == 1 ? "" : "s", store->path,
             (unsigned long long)(own.count - changes.copied));
    cli_detail(cli, "from", "%s", from.path);
    return TALLY_OK;
}

/* ---- restore and purge --------------------------------------------------------------- */

static enum tally_err add_listed(void *context, const struct document_id *id)
{
    struct inventory *listed = context;

    return ARENA_APPEND(listed->arena, listed->entries, listed->count,
                        (struct inventory_entry){.id = *id});
}

/* Copies all that `from` has after a purge. Only there can the erased documents still show
 * which of the unreferenced ones are their copies. */
static enum tally_err copy_all(struct cli *cli, const struct inventory *inventory,
                               const struct documents *from, const struct documents *to,
                               struct reconcile_changes *ret_changes)
{
    struct inventory listed = {.arena = cli->arena};
    struct tally_diag diag = {""};

    if (from->server != NULL)
        return cli_invalid(cli,
                           "--unreferenced needs the folder of %s, because a server does not "
                           "list its documents",
                           from->path);
    enum tally_err err = reconcile_update(cli->output, inventory, NULL, from, ret_changes);
    if (err != TALLY_OK) return err;
    err = documents_list(from, add_listed, &listed, &diag);
    return err == TALLY_OK ? reconcile_copy(cli->output, &listed, from, to, ret_changes)
                           : cli_fail(cli, err, &diag);
}

static enum tally_err restore(struct cli *cli, const struct inventory *inventory,
                              const struct tally_hash *ledger_id, const struct documents *store)
{
    const char *directory = cli->arguments[0];
    struct reconcile_changes changes, all = {0};
    struct tally_diag diag = {""};
    struct documents from;
    enum tally_err err = TALLY_OK;

    if (!documents_is_url(directory) && !disk_exists(directory))
        return cli_failf(cli, TALLY_E_NOT_FOUND, "'%s' does not exist", directory);
    if (!reconcile_open_export(directory, &from))
        err = documents_choose(cli->context.documents, directory, ledger_id, &from, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "unreferenced")) err = copy_all(cli, inventory, &from, store, &all);
    if (err == TALLY_OK) err = reconcile_update(cli->output, inventory, &from, store, &changes);
    if (err != TALLY_OK) return err;
    changes.copied += all.copied;
    if (cli_flag(cli, "json")) return print_json(cli, store, reconcile_json_changes(&changes));
    cli_line(cli, NULL, "Copied %llu document%s to %s.", (unsigned long long)changes.copied,
             changes.copied == 1 ? "" : "s", store->path);
    if (cli->output->verbose || changes.deleted > 0 || changes.missing > 0)
        reconcile_print_changes(cli->output, &changes);
    return TALLY_OK;
}

/* Deletes one document, unless an event still needs it. The private store loses only erased
 * documents, because it may have the last copy of a pending event's. */
static enum tally_err purge_named(struct cli *cli, struct erasing *erasing, const char *hex)
{
    const struct inventory *inventory = erasing->inventory;
    const struct documents *store = erasing->stores[0], *own = erasing->stores[1];
    struct tally_diag diag = {""};
    struct document_id id = {0};

    if (!bytes_unhex(hex, strlen(hex), id.hash.bytes, sizeof id.hash.bytes))
        return cli_invalid(
            cli, "'%.200s' is not the hash of a document (64 lower-case hex digits)", hex);
    enum tally_err err = documents_probe(store, &id, &diag);
    id.salted = err == TALLY_E_NOT_FOUND;
    if (id.salted) err = documents_probe(store, &id, &diag);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return cli_fail(cli, err, &diag);
    const bool present = err == TALLY_OK, remote = store->server != NULL;

    if (remote) id.salted = inventory_find(inventory, &id) == NULL;
    const struct inventory_entry *entry = inventory_find(inventory, &id);
    if (present && entry != NULL && !entry->erased)
        return cli_failf(cli, TALLY_E_CONFLICT,
                         "record %llu names this document, so it is not deleted; start with: "
                         "tally erase request --subject=%s --commitments=%s",
                         (unsigned long long)entry->index, entry->subject,
                         OUT_HEX(entry->id.hash.bytes));
    struct erasing one = {{remote ? own : store, own},
                          inventory,
                          .only = &id.hash,
                          .only_count = 1,
                          .context = &cli->context};
    bool gone = false;
    err = one.stores[0] == NULL ? TALLY_OK : erase_stored(&one, &diag);
    if (err == TALLY_OK && present && (remote || entry == NULL))
        err = documents_remove(store, &id, &gone, &diag);
    if (gone) erase_warn_of_bucket(erasing, store);
    erasing->deleted += (remote ? 0 : one.deleted) + gone;
    return cli_status(cli, err, &diag);
}

static enum tally_err purge(struct cli *cli, const struct inventory *inventory,
                            const struct tally_hash *ledger_id, const struct documents *store)
{
    struct erasing erasing = {{store}, .inventory = inventory, .context = &cli->context};
    struct tally_diag diag = {""};
    struct documents own;
    enum tally_err err = TALLY_OK;

    if (documents_open_default(ledger_id, &own, NULL) == TALLY_OK && disk_exists(own.path))
        erasing.stores[1] = &own;
    if (cli->arguments_count == 0 && (err = erase_stored(&erasing, &diag)) != TALLY_OK)
        return cli_fail(cli, err, &diag);
    for (uint32_t i = 0; err == TALLY_OK && i < cli->arguments_count; i++)
        err = purge_named(cli, &erasing, cli->arguments[i]);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "json"))
        return print_json(cli, store,
                          json_pack("{s:o}", "deleted", out_json_number(erasing.deleted)));
    cli_line(cli, NULL, "Deleted %llu document%s from %s%s.",
             (unsigned long long)erasing.deleted, erasing.deleted == 1 ? "" : "s", store->path,
             erasing.stores[1] == NULL || text_same(own.path, store->path)
                 ? ""
                 : " and your private folder");
    return TALLY_OK;
}

/* ---- the commands -------------------------------------------------------------------- */

static enum tally_err work(struct cli *cli, const struct inventory *inventory,
                           const struct tally_hash *ledger_id, const struct documents *store)
{
    const struct cli_command *command = cli->command;

    if (command == &command_documents_check) return check(cli, inventory, store);
    if (command == &command_documents_add) return add(cli, inventory, store);
    if (command == &command_documents_purge) return purge(cli, inventory, ledger_id, store);
    return (command == &command_documents_upload ? upload : restore)(cli, inventory, ledger_id,
                                                                     store);
}

static enum tally_err open_store(struct cli *cli, const struct tally_hash *ledger_id,
                                 struct server_config **ret_config, struct documents *ret_store)
{
    const char *file = cli_text(cli, "server-config"), *location = cli_text(cli, "documents");
    struct tally_diag diag = {""};

    if (file == NULL)
        return reconcile_open_store(&cli->context, location, ledger_id, ret_store);
    enum tally_err err = server_config_load(cli->output, file, ret_config);
    if (err != TALLY_OK) return err;
    const struct api_settings *api = &server_config_settings(*ret_config)->api;

    if (api->documents == NULL) return cli_invalid(cli, "%s switches the documents off", file);
    return cli_status(cli, api_store_open(api, ret_store, &diag), &diag);
}

static enum tally_err run(struct cli *cli)
{
    const bool stores =
        cli->command != &command_documents_check && cli->command != &command_documents_purge;
    struct server_config *config = NULL;
    struct inventory inventory = {0};
    struct source source = {0};
    struct tally_hash ledger_id;
    struct documents store;
    enum tally_err err = options_open_log(cli, &source);

    if (err == TALLY_OK)
        err = reconcile_read_log(cli->output, &source, options_threads(cli), &inventory,
                                 &ledger_id);
    source_close(&source);
    if (err == TALLY_OK) err = open_store(cli, &ledger_id, &config, &store);

    if (err == TALLY_OK) err = work(cli, &inventory, &ledger_id, &store);
    if (err == TALLY_OK && stores && config == NULL)
        workflow_warn_of_store(&cli->context, &store, &ledger_id, NULL);
    if (err == TALLY_OK && cli->command == &command_documents_purge && store.bucket != NULL)
        bucket_warn_of_retention(store.bucket, cli->output);
    if (config != NULL) server_config_close(config);
    inventory_close(&inventory);
    return err;
}

#define SHARED_OPTIONS                                                                         \
    OPTION_TEXT(                                                                               \
        "server-config", "FILE",                                                               \
        "file of 'tally serve', whose store is then used directly, in place of --documents"),  \
        CLI_DOCUMENTS_AND_KEY, SOURCE_FROM_LOG, SOURCE_TRUST, AUDIT_JOBS, CLI_CLIENT
static const struct cli_option options[] = {SHARED_OPTIONS};
#define COMMON(exits_) CLI_OPTIONS(options), CLI_EXITS(exits_), .run = run
#define AUDITS         "The command audits the log first, and can fail as 'tally audit' does."

static const struct cli_exit check_exits[] = {
    {TALLY_E_CORRUPT, "a document is damaged"},
    {TALLY_E_NOT_FOUND, "a document is missing"},
    {TALLY_E_IO, "a document cannot be read"},
    {TALLY_E_CONFLICT, "a document was erased, but is in the store"},
};
const struct cli_command command_documents_check = {
    .name = "documents check",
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
    OPTION_TEXT("withhold", CONTENTS_WITHHOLD_ARGUMENT, "as when the folder was registered"),
    OPTION_TEXT(CONTENTS_EXEMPT, CONTENTS_WITHHOLD_ARGUMENT,
                "as when the folder was registered"),
    STORE_CREDENTIALS, SHARED_OPTIONS};
static const struct cli_exit add_exits[] = {
    {TALLY_E_INVALID, "a file appears to contain a credential"},
    {TALLY_E_NOT_FOUND, "PATH does not exist, or no allowed event names it"},
    {TALLY_E_IO, "PATH cannot be read, or the store cannot be written"},
    {TALLY_E_CONFLICT, "the document was erased"},
    {TALLY_E_MISMATCH, "a missing document cannot be made from the folder"},
    {TALLY_E_TOO_LARGE, "the file is larger than 64 MiB"},
};
const struct cli_command command_documents_add = {
    .name = "documents add",
    .arguments = "PATH...",
    CLI_OPTIONS(add_options),
    CLI_EXITS(add_exits),
    .run = run,
    .summary = "supply the documents of recorded events from files or registered folders",
    .description =
        "Commands store their files themselves. Use this one for an event that was recorded "
        "with 'tally append' or with only a hash, and to replace a missing or damaged "
        "document. A file that was committed to needs its FILE.salt beside it.\n\nA folder "
        "supplies the model card, the texts and the lists of files and tensors of each of its "
        "registrations. Erased and withheld texts are never stored.\n\n" AUDITS,
    .examples = "tally documents add report.pdf adapter/",
};

static const struct cli_exit upload_exits[] = {
    {TALLY_E_INVALID, "no shared store is known"},
    {TALLY_E_CORRUPT, "a document in the private folder is damaged"},
    {TALLY_E_IO, "the store cannot be reached or written"},
    {TALLY_E_ACCESS, "the store's server refuses the key or the token"},
};
const struct cli_command command_documents_upload = {
    .name = "documents upload",
    COMMON(upload_exits),
    .summary = "copy your private documents to the shared document store",
    .description =
        "A command that knows no shared store keeps its documents in a private folder below "
        "~/.local/share/tally, where approvers cannot read them. While the shared store does "
        "not work, that folder also takes the contents of a registration and the documents of "
        "a stop, such as a revocation. This command copies those "
        "that the shared store lacks, with their salts. It copies only documents that an "
        "allowed event names, and deletes the erased ones from the private folder. 'tally "
        "documents restore' copies from "
        "any other folder.\n\n" AUDITS,
    .examples = "tally documents upload --key=alice\n"
                "tally documents upload --key=alice --documents=https://tally.example/",
};

static const struct cli_option restore_options[] = {
    OPTION_FLAG("unreferenced", "purge DIR, and then also copy what no allowed event names, "
                                "such as the documents of pending events"),
    SHARED_OPTIONS};
static const struct cli_exit restore_exits[] = {
    {TALLY_E_NOT_FOUND, "DIR does not exist"},
    {TALLY_E_IO, "DIR cannot be read, or the store cannot be written"},
};
const struct cli_command command_documents_restore = {
    .name = "documents restore",
    .arguments = "DIR",
    CLI_OPTIONS(restore_options),
    CLI_EXITS(restore_exits),
    .run = run,
    .summary = "copy documents from a snapshot or from another store",
    .description =
        "DIR is a snapshot or an export that was saved with --with-documents, or another "
        "document store. The command verifies and copies the documents that the store lacks. "
        "It never restores an erased document, and deletes those that the store still "
        "has.\n\n" AUDITS,
    .examples = "tally documents restore acme-snapshot\n"
                "tally documents restore /srv/tally-documents --unreferenced "
                "--server-config=server.yaml",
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
        "allowed, and the uploads and other copies of it that no event names, also in your "
        "private folder. Run it on each copy of the store after an erasure.\n\nWith HASH, it "
        "deletes that document if it was erased or if no allowed event names it. Make sure "
        "first that it does not belong to a pending event or to another ledger. Your private "
        "folder loses the document only if it was erased.\n\n" AUDITS,
    .examples = "tally documents purge",
};

/* ---- get --------------------------------------------------------------------------------- */

/* `tally documents get`: reads one document from the store and verifies it. */

/* Opens the store. The trust file supplies the ledger's id, which selects the default store. */
static enum tally_err open_store_offline(struct cli *cli, struct documents *ret_store)
{
    const char *path = cli_text(cli, "trust");
    struct trust *trust = region_alloc(cli->region, sizeof *trust);
    struct tally_diag diag = {""};
    struct bytes text;

    if (cli_flag(cli, "documents"))
        return reconcile_open_store(&cli->context, cli_text(cli, "documents"), NULL, ret_store);
    if (path == NULL)
        return cli_invalid(
            cli, "give --documents=DIR, or --trust=FILE for the ledger's default store");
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
    if (isatty(fileno(cli->output->out)) && cli_keep(cli, text_of(content)) == NULL)
        return cli_invalid(cli, "the document is not plain text, so it is not printed on a "
                                "terminal; save it with --out=FILE");
    if (fwrite(content.data, 1, content.size, cli->output->out) == content.size)
        return TALLY_OK;
    return cli_failf(cli, TALLY_E_IO, "cannot write the document to standard output");
}

static enum tally_err run_get(struct cli *cli)
{
    const char *hex = cli->arguments[0];
    struct tally_diag diag = {""};
    struct document document;
    struct documents store;
    struct tally_hash hash;

    if (!bytes_unhex(hex, strlen(hex), hash.bytes, sizeof hash.bytes))
        return cli_invalid(
            cli,
            "'%.200s' is not the hash of a document (64 lower-case hex digits); a store finds "
            "a document only by its whole hash, which 'tally log --json' prints",
            hex);
    enum tally_err err = open_store_offline(cli, &store);

    if (err != TALLY_OK) return err;
    err = documents_find(&store, &hash, &document, &diag);
    if (err == TALLY_E_NOT_FOUND)
        return cli_failf(cli, err, "%s; 'tally documents check' tells whether it was erased",
                         diag.text);
    if (documents_out_of_scope(&store, err)) {
        cli_note(cli, "%s", diag.text); /* the text of the error code would blame a node */
        return err;
    }
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = deliver(cli, &document);
    document_free(&document);
    return err;
}

static const struct cli_option get_options[] = {
    OPTION_TEXT("out", "FILE", "new file to write the document to (default: standard output)"),
    CLI_DOCUMENTS_AND_KEY,
    CLI_TRUST("trust file of the ledger whose store is used without --documents"),
    CLI_JSON,
};
static const struct cli_exit get_exits[] = {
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
    CLI_OPTIONS(get_options),
    .summary = "read a document from the document store and verify it",
    .description =
        "HASH is the digest or the commitment that an event records; 'tally get' shows it. "
        "Nothing is written unless the content matches that hash. The command does not contact "
        "a node.\n\nWith --json, the result includes the content if it is plain text and --out "
        "is not given.",
    .examples = "tally documents get HASH --out=report.pdf",
    CLI_EXITS(get_exits),
    .run = run_get,
};
