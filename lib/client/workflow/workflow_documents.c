#include "client/workflow/workflow_documents.h"
#include "client/workflow/register/contents.h"

#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/leak.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/documents/inventory.h"
#include "client/workflow/remote.h"
#include "client/workflow/screen.h"
#include "crypto/hash.h"
#include "crypto/secret.h"

enum {
    STOP_TIMEOUT_MS = 5000,   /* how long a stop waits for the store's server to respond */
    STOP_FOLDER_MS = 3000,    /* and for a folder */
    STOP_BYTES_PER_MS = 8192, /* a folder gets more time for a large document */
};

/* Limits how long a stop waits for a folder to read or write `size` bytes. A server sets the
 * limit of its own store. */
static void hurry(const struct workflow_run *run, struct documents *store, uint64_t size)
{
    if (store->backend == NULL && !remote_is_confined(run->context))
        store->deadline_ms = clock_monotonic_ms() + STOP_FOLDER_MS + size / STOP_BYTES_PER_MS;
}

/* Reads a document of the earlier attempt. */
static enum tally_err get(const struct workflow_run *run, struct documents *store,
                          const struct document_id *id, struct document *ret_document)
{
    if (event_is_stop(run->before)) hurry(run, store, 0);
    return documents_get(store, id, ret_document, NULL);
}

/* Sets *ret_id to the ledger's id, which may be in `space`; or to NULL without a client. */
static enum tally_err find_ledger(const struct workflow_run *run, struct tally_hash *space,
                                  const struct tally_hash **ret_id, struct tally_diag *diag)
{
    *ret_id = run->ledger_id;
    if (run->ledger_id != NULL || run->cluster.client == NULL) return TALLY_OK;
    *ret_id = space;
    return cluster_ledger_id(run->cluster, space, diag);
}

enum tally_err workflow_store(struct workflow_run *run, struct documents *ret_store,
                              struct tally_diag *diag)
{
    const char *location = documents_configured(context_text(run->context, "documents"));
    const struct tally_hash *ledger_id = NULL;
    struct tally_hash space;

    *ret_store = (struct documents){.configured = true};
    if (remote_is_confined(run->context)) {
        const struct documents *store = run->context->remote->store;

        if (store != NULL) *ret_store = *store;
        if (store == NULL) tally_diag_set(diag, "the server has no document store");
        return store != NULL ? TALLY_OK : TALLY_E_INVALID;
    }
    const enum tally_err err = location != NULL && !documents_is_url(location)
                                   ? TALLY_OK
                                   : find_ledger(run, &space, &ledger_id, diag);
    if (err != TALLY_OK) return err;
    return documents_choose(run->context->documents, location, ledger_id, ret_store, diag);
}

enum tally_err workflow_default_store(struct workflow_run *run, struct documents *ret_store,
                                      struct tally_diag *diag)
{
    const struct tally_hash *ledger_id = NULL;
    struct tally_hash space;
    const enum tally_err err = find_ledger(run, &space, &ledger_id, diag);

    return err == TALLY_OK ? documents_open_default(ledger_id, ret_store, diag) : err;
}

enum tally_err workflow_store_failure(const struct workflow_run *run)
{
    struct tally_diag diag = {""};
    const enum tally_err err = documents_client_failure(run->context->documents, &diag);

    return err == TALLY_OK ? err : context_fail(run->context, err, &diag);
}

static void shorten_timeout(const struct workflow_run *run)
{
    struct documents_client *client = run->context->documents;

    if (client == NULL) return;
    client->urgent = true;
    if (client->timeout_ms == 0 || client->timeout_ms > STOP_TIMEOUT_MS)
        client->timeout_ms = STOP_TIMEOUT_MS;
}

enum tally_err workflow_stage(struct workflow_run *run, const char *name,
                              struct document *document)
{
    struct workflow_staged *staged = arena_alloc(run->arena, sizeof *staged);
    const char *copy = arena_strdup(run->arena, name);

    if (staged == NULL || copy == NULL) {
        document_free(document);
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    }
    *staged = (struct workflow_staged){run->staged, *document, copy, NEED_COPY};
    run->staged = staged;
    return TALLY_OK;
}

enum tally_err workflow_stage_file(struct workflow_run *run, const char *path,
                                   struct tally_hash *ret_hash)
{
    struct document document;

    for (const struct workflow_staged *at = run->staged; at != NULL; at = at->next)
        if (!at->document.id.salted && strcmp(at->name, path) == 0) {
            *ret_hash = at->document.id.hash;
            return TALLY_OK;
        }
    enum tally_err err = document_load(path, NULL, &document, &run->diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    *ret_hash = document.id.hash;
    return workflow_stage(run, path, &document);
}

static enum tally_err add_commitment(struct workflow_run *run, const char *kind,
                                     const struct tally_hash *hash)
{
    return workflow_append(run->context, workflow_list(run->event, "commitments"),
                           json_pack("{s:s, s:s}", "kind", kind, "hash", OUT_HEX(hash->bytes)));
}

enum tally_err workflow_commit_files(struct workflow_run *run)
{
    const char *at = context_text(run->context, "commit");
    enum tally_err err = TALLY_OK;
    char path[DISK_PATH_MAX];

    while (err == TALLY_OK && text_part(&at, path, sizeof path)) {
        struct document document;

        err = document_load_salted(path, true, &document, &run->diag);
        if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
        err = workflow_stage(run, path, &document);
        if (err == TALLY_OK) err = add_commitment(run, "file", &run->staged->document.id.hash);
    }
    return err;
}

bool workflow_may_commit(const struct workflow_run *run, const char *kind)
{
    struct event_documents named;

    return run->earlier == NULL ||
           event_documents(run->before, run->arena, &named) != TALLY_OK ||
           event_document(&named, kind) != NULL;
}

/* A field's digest has no salt, so a short text gets one on a last line. */
#define SALT_LABEL "\nsalt "
enum { LINE_SALT_BYTES = 16, SALT_LINE_SIZE = sizeof SALT_LABEL + 2 * LINE_SALT_BYTES };

struct bytes workflow_text_of(const struct document *document)
{
    const struct bytes whole =
        bytes_of(document->data, document->data == NULL ? 0 : (size_t)document->size);

    if (document->id.salted || whole.size <= SALT_LINE_SIZE) return whole;
    const char *line = (const char *)whole.data + whole.size - SALT_LINE_SIZE;
    const bool has_salt =
        text_begins(line, SALT_LABEL) && line[SALT_LINE_SIZE - 1] == '\n' &&
        strspn(line + strlen(SALT_LABEL), "0123456789abcdef") == 2 * LINE_SALT_BYTES;

    return has_salt ? bytes_of(whole.data, whole.size - SALT_LINE_SIZE) : whole;
}

static bool has_content(const struct document *document, struct bytes content)
{
    const size_t size = content.size + (document->id.salted ? 0 : SALT_LINE_SIZE);

    return document->size == size &&
           bytes_equal(content, bytes_of(document->data, content.size));
}

/* Finds the document with this role in the earlier attempt, unless the store shows that it is
 * for other content. The earlier attempt has stored the document if it could. If it went on
 * and kept the document in the private store, *ret_kept receives that document. */
static bool find_earlier(struct workflow_run *run, const char *kind, struct bytes content,
                         enum staged_need need, struct tally_hash *ret_hash,
                         struct document *ret_kept)
{
    struct event_documents named;
    struct documents store;
    struct document stored;

    if (run->earlier == NULL || event_documents(run->before, run->arena, &named) != TALLY_OK)
        return false;
    const struct event_document *earlier = event_document(&named, kind);
    if (earlier == NULL) return false;
    *ret_hash = earlier->id.hash;
    if (event_is_stop(run->before)) shorten_timeout(run);
    if (event_is_stop(run->before) || need == NEED_OPTIONAL) {
        if (workflow_default_store(run, &store, NULL) == TALLY_OK &&
            get(run, &store, &earlier->id, ret_kept) == TALLY_OK)
            return has_content(ret_kept, content);
    }
    enum tally_err err = workflow_store(run, &store, NULL);
    if (err == TALLY_OK) err = get(run, &store, &earlier->id, &stored);
    if (err != TALLY_OK) {
        context_note(run->context,
                     "warning: the pending event's %s %s the document store, so it "
                     "cannot be compared with this one",
                     kind, err == TALLY_E_NOT_FOUND ? "is not in" : "cannot be read from");
        return true;
    }
    const bool same = has_content(&stored, content);
    document_free(&stored);
    return same;
}

/* The salt is derived from the list of files, or is random without one. */
static enum tally_err commit_content(struct workflow_run *run, const char *kind,
                                     struct bytes content, struct bytes list,
                                     enum staged_need need)
{
    char label[LIMIT_SUBJECT_SIZE + 128];
    struct document document = {0};
    struct tally_hash hash, salt;
    enum tally_err err = TALLY_OK;

    if (!find_earlier(run, kind, content, need, &hash, &document)) {
        document_free(&document);
        (void)snprintf(label, sizeof label, "tally/folder-salt/v1 %s %llu %s", run->subject,
                       (unsigned long long)run->now_ms, kind);
        if (list.size > 0)
            hash_tagged(label, list.data, list.size, &salt);
        else
            secret_random(&salt, sizeof salt);
        err = document_of(content, salt.bytes, &document, &run->diag);
        secret_wipe(&salt, sizeof salt);
        if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    } else if (document.data == NULL) {
        if (need != NEED_OPTIONAL && !event_is_stop(run->before))
            err = workflow_store_failure(run);
        return err == TALLY_OK ? add_commitment(run, kind, &hash) : err;
    }
    err = workflow_stage(run, kind, &document);
    if (err != TALLY_OK) return err;
    run->staged->need = need;
    return add_commitment(run, kind, &run->staged->document.id.hash);
}

enum tally_err workflow_commit(struct workflow_run *run, const char *kind, struct bytes content)
{
    return commit_content(run, kind, content, (struct bytes){0}, NEED_ONLY_COPY);
}

enum tally_err workflow_stage_text(struct workflow_run *run, const char *field,
                                   struct bytes content)
{
    struct document document = {0};
    struct tally_hash hash;

    if (!find_earlier(run, field, content, NEED_ONLY_COPY, &hash, &document)) {
        uint8_t salt[LINE_SALT_BYTES];
        char digits[2 * sizeof salt + 1];

        document_free(&document);
        secret_random(salt, sizeof salt);
        bytes_hex(salt, sizeof salt, digits);
        const char *text = arena_printf(run->arena, "%.*s" SALT_LABEL "%s\n", (int)content.size,
                                        content.data, digits);
        const enum tally_err err =
            text == NULL ? TALLY_E_NO_MEMORY
                         : document_of(text_bytes(text), NULL, &document, &run->diag);

        if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
        hash = document.id.hash;
    }
    if (document.data != NULL) {
        TRY(workflow_stage(run, "comment", &document));
        run->staged->need = NEED_ONLY_COPY;
    } else if (!event_is_stop(run->before)) {
        TRY(workflow_store_failure(run));
    }
    return workflow_set_hash(run, field, hash.bytes);
}

enum tally_err workflow_commit_derived(struct workflow_run *run, const char *kind,
                                       struct bytes content, struct bytes list, bool optional)
{
    return commit_content(run, kind, content, list, optional ? NEED_OPTIONAL : NEED_COPY);
}

enum tally_err workflow_screen_staged(struct workflow_run *run)
{
    const struct command_context *context = run->context;
    char kind[INVENTORY_KIND_SIZE], notice[256];
    enum tally_err err = TALLY_OK;

    if (run->repeated != NULL || context_flag(context, LEAK_OPTION)) return TALLY_OK;
    for (struct workflow_staged **link = &run->staged, *at;
         err == TALLY_OK && (at = *link) != NULL;) {
        const struct document *document = &at->document;
        struct screen_finding leak;

        /* Contents, a remote caller's uploads and a stop's comment are checked elsewhere. */
        if (at->need == NEED_OPTIONAL || document->data == NULL ||
            (strcmp(at->name, MODEL_CARD_KIND) == 0 &&
             context_flag(context, CONTENTS_EXEMPT)) ||
            (context->remote != NULL && !document->id.salted) ||
            (at->need == NEED_ONLY_COPY &&
             event_is_stop(&(struct event){.type = run->row->type})) ||
            !screen_find(document, &leak)) {
            link = &at->next;
            continue;
        }
        if (at->need == NEED_ONLY_COPY || run->event == NULL)
            return context_failf(context, TALLY_E_INVALID,
                                 "%s of '%s' appears to contain %s; remove it, or store "
                                 "the text anyway with --" LEAK_OPTION,
                                 leak.place, at->name, leak.kind);
        (void)snprintf(notice, sizeof notice,
                       "withheld from the document store, because %s appears to contain %s",
                       leak.place, leak.kind);
        context_note(context,
                     "warning: '%s' is %s; 'tally documents add --" LEAK_OPTION
                     "' stores it anyway",
                     at->name, notice);
        inventory_notice_kind(&document->id, kind);
        document_free(&at->document);
        *link = at->next;
        if (workflow_may_commit(run, kind))
            err = workflow_commit(run, kind, text_bytes(notice));
    }
    return err;
}

/* Keeps a document that the store did not take in the private store, for `tally documents
 * upload`. Returns false if that fails too. */
static bool keep_privately(struct workflow_run *run, const struct document *document, bool stop,
                           struct documents *ret_own)
{
    if (run->context->remote != NULL || workflow_default_store(run, ret_own, NULL) != TALLY_OK)
        return false;
    if (stop) hurry(run, ret_own, document->size);
    return documents_put(ret_own, document, NULL) == TALLY_OK;
}

static void keep_for_stop(struct workflow_run *run, const struct workflow_staged *staged,
                          const struct tally_diag *why)
{
    struct documents own;

    if (run->context->documents != NULL) run->context->documents->warned = true;
    context_note(run->context, "warning: '%s' is missing from the document store: %s",
                 staged->name, why->text);
    if (keep_privately(run, &staged->document, true, &own))
        context_note(run->context,
                     "the event does not wait for it; it is kept in %s, so run 'tally "
                     "documents upload' when the store works again",
                     own.path);
    else
        context_note(run->context,
                     "the event does not wait for it, and it could not be kept in your private "
                     "store either; %s",
                     staged->need == NEED_ONLY_COPY
                         ? "record the text again with 'tally annotate'"
                         : "supply the file later with 'tally documents add'");
}

/* Handles the error `err`, with which `store` refused an optional document. The backups of a
 * shared store need every document, so the event goes on only if they can be uploaded later. */
static enum tally_err keep_contents(struct workflow_run *run, const struct documents *store,
                                    enum tally_err err, const struct tally_diag *why)
{
    const bool keeps = store->configured && err != TALLY_E_TOO_LARGE;
    const bool of_policy = run->row != NULL && run->row->type == EVENT_POLICY_PUBLISHED;
    const char *whose = of_policy ? "policy's file" : "artifact";
    struct documents own = {0};

    for (const struct workflow_staged *at = run->staged; keeps && at != NULL; at = at->next)
        if (at->need == NEED_OPTIONAL && !keep_privately(run, &at->document, false, &own))
            return context_failf(run->context, err,
                                 "nothing was recorded, because the contents of the %s "
                                 "can be neither stored nor kept for a later upload: %s",
                                 whose, why->text);
    context_note(run->context,
                 "warning: %s, because the contents of the %s were not put into the document "
                 "store: %s",
                 of_policy ? "an export will lack the comments"
                           : "a review cannot show what changes",
                 whose, why->text);
    if (keeps)
        context_note(run->context,
                     "the contents are kept in %s, so run 'tally documents upload' on this "
                     "machine when the store works again",
                     own.path);
    return TALLY_OK;
}

bool workflow_warn_of_store(const struct command_context *context, const struct documents *used,
                            const struct tally_hash *ledger_id, const struct document_id *id)
{
    struct documents_client *client = context->documents;
    struct documents named;

    if (!documents_open_named(client, used, ledger_id, &named) || client->told) return false;
    /* Only the server can tell whether `used` is its folder, or itself under another URL. */
    const enum tally_err err = id == NULL ? TALLY_E_IO : documents_verify(&named, id, NULL);
    const bool served = client->own_url != NULL; /* callers must not learn a server's paths */

    client->told = err != TALLY_OK;
    if (client->told)
        context_note(context,
                     "warning: approvers read documents from %s, which the trust file names, "
                     "and not from %s%s; %s, and run 'tally documents restore %s "
                     "--documents=%s'",
                     named.path, served ? "this server's store" : used->path,
                     err == TALLY_E_NOT_FOUND ? "" : ", unless that is the same store",
                     served ? "use that server or its store from now on"
                            : "set " DOCUMENTS_VARIABLE " to that URL from now on",
                     served || used->server != NULL ? "DIR" : used->path, named.path);
    return client->told;
}

/* A stop waits for no other server. A server that is asked about an erased document deletes it,
 * although the new event names it, so the document that caused the warning is stored again. */
static enum tally_err put(const struct workflow_run *run, const struct documents *store,
                          const struct document *document, bool stop, struct tally_diag *diag)
{
    const enum tally_err err = documents_put(store, document, diag);
    const struct document_id *id = stop ? NULL : &document->id;

    if (err != TALLY_OK || !workflow_warn_of_store(run->context, store, run->ledger_id, id))
        return err;
    return stop || store->server != NULL ? TALLY_OK : documents_put(store, document, diag);
}

enum tally_err workflow_store_staged(struct workflow_run *run, bool stop)
{
    struct tally_diag diag = {""};
    struct documents store;
    struct tally_diag skipped = {""}; /* why an optional document was not stored */
    enum tally_err unstored = TALLY_OK;

    if (run->staged == NULL) return TALLY_OK;
    const enum tally_err opened = workflow_store(run, &store, &diag);
    if (stop && opened == TALLY_OK && store.server != NULL) shorten_timeout(run);
    for (const struct workflow_staged *at = run->staged; at != NULL; at = at->next) {
        if (stop) hurry(run, &store, at->document.size);
        const enum tally_err err =
            opened == TALLY_OK ? put(run, &store, &at->document, stop, &diag) : opened;

        if (err != TALLY_OK && at->need == NEED_OPTIONAL) {
            unstored = err;
            skipped = diag;
        }
        if (err == TALLY_OK || at->need == NEED_OPTIONAL) continue;
        if (err != TALLY_E_TOO_LARGE && stop && run->context->remote == NULL) {
            keep_for_stop(run, at, &diag);
            continue;
        }
        if (err != TALLY_E_TOO_LARGE &&
            (store.backend != NULL || (opened != TALLY_OK && store.configured)))
            return context_failf(
                run->context, err,
                "nothing was recorded, because the document '%s' cannot be stored: %s",
                at->name, diag.text);
        if (err != TALLY_E_TOO_LARGE && (store.configured || at->need == NEED_ONLY_COPY))
            return context_failf(run->context, err,
                                 "cannot put '%s' into the document store: %s; name a writable "
                                 "folder with --documents or " DOCUMENTS_VARIABLE,
                                 at->name, diag.text);
        context_note(run->context,
                     "warning: '%s' was not put into the document store: %s; keep the file, "
                     "because the ledger records only its hash",
                     at->name, diag.text);
    }
    return unstored == TALLY_OK ? unstored : keep_contents(run, &store, unstored, &skipped);
}

void workflow_drop_staged(struct workflow_run *run)
{
    for (; run->staged != NULL; run->staged = run->staged->next)
        document_free(&run->staged->document);
}
