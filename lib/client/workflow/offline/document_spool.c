#include "client/workflow/offline/document_spool.h"

#include <dirent.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/setting.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "client/workflow/make.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"

enum { PATH_SIZE = PATH_MAX + 512, DESTINATION_SIZE_MAX = 64 * 1024 };
enum { UPLOAD_TIMEOUT_MS = 5000 }; /* of one request, plus time for its bytes */
enum { COUNTED_SIZE_MIN = 4096 };  /* of a document, which takes a block and an inode */

#define DESTINATION_FORMAT "%s/destination.json"

/* ---- adding ---- */

/* Another process has another working directory. */
static const char *absolute(const char *location, char to[PATH_MAX])
{
    if (location == NULL || location[0] == '\0') return NULL;
    return documents_is_url(location) || !file_resolve(location, true, to) ? location : to;
}

json_t *document_spool_destination(const struct command_context *context)
{
    const char *trust = context_text(context, "trust");
    char store_path[PATH_MAX], trust_path[PATH_MAX];

    return json_pack(
        "{s:s*, s:s*}", "documents",
        absolute(documents_configured(context_text(context, "documents")), store_path), "trust",
        absolute(trust != NULL ? trust : setting("TALLY_TRUST"), trust_path));
}

/* Returns JSON for free(), or NULL without memory. */
static char *destination_of(const struct command_context *context)
{
    json_t *json = document_spool_destination(context);
    char *text = json == NULL ? NULL : json_tree_text(json, JSON_COMPACT);

    json_decref(json);
    return text;
}

static uint64_t spooled_size(const struct outbox_home *home);

/* Threads that add at the same time can exceed the limit by one draft each. */
static enum tally_err check_space(const struct outbox_home *home, const struct documents *spool,
                                  const struct workflow_run *run, uint64_t size_max,
                                  struct tally_diag *diag)
{
    uint64_t added = 0;

    for (const struct workflow_staged *at = run->staged; at != NULL; at = at->next)
        if (at->document.data != NULL && !documents_has(spool, &at->document.id))
            added += max_u64(at->document.size, COUNTED_SIZE_MIN);
    if (added == 0 || spooled_size(home) + added <= size_max) return TALLY_OK;
    return fail(diag, TALLY_E_BUSY,
                "the documents that wait beside the outbox would exceed %llu bytes; try again "
                "when the ledger and the document store answer",
                (unsigned long long)size_max);
}

enum tally_err document_spool_add(const struct outbox_home *home,
                                  const struct workflow_run *run, uint64_t size_max,
                                  struct tally_diag *diag)
{
    char folder[PATH_SIZE], path[2 * PATH_SIZE], *destination = destination_of(run->context);
    struct documents spool;
    struct tally_hash name;
    bool has_added = false;

    if (destination == NULL) return TALLY_E_NO_MEMORY;
    hash_tagged(destination, home->ledger_id.bytes, TALLY_HASH_BYTES, &name);
    (void)snprintf(folder, sizeof folder, "%s.documents/%.16s", home->path,
                   OUT_HEX(name.bytes));
    (void)snprintf(path, sizeof path, DESTINATION_FORMAT, folder);
    enum tally_err err = documents_open(folder, NULL, &spool, diag);

    if (err == TALLY_OK) err = check_space(home, &spool, run, size_max, diag);
    for (const struct workflow_staged *at = run->staged; at != NULL && err == TALLY_OK;
         at = at->next) {
        if (at->document.data == NULL) {
            context_note(run->context,
                         "warning: '%s' is too large for the document store; keep the file, "
                         "because the ledger records only its hash",
                         at->name);
            continue;
        }
        err = documents_put(&spool, &at->document, diag);
        has_added = true;
    }
    if (err == TALLY_OK && has_added && !disk_exists(path))
        err = file_write(path, text_bytes(destination), 0600, diag);
    free(destination);
    return err;
}

/* ---- uploading and counting ---- */

struct walk {
    const struct outbox_home *home;
    struct tally_client *ledger;
    const struct tally_signer *signer;
    struct documents spool, store;
    uint64_t count, size;
    enum tally_err err; /* the last failure */
    struct tally_diag *diag;
};

/* Calls `visit` for the store of each destination, which is in walk->spool. */
static void each_spool(struct walk *walk, void (*visit)(struct walk *walk))
{
    char folder[PATH_SIZE];

    (void)snprintf(folder, sizeof folder, "%s.documents", walk->home->path);
    DIR *listing = opendir(folder);

    if (listing == NULL) return;
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;) {
        (void)snprintf(folder, sizeof folder, "%s.documents/%s", walk->home->path,
                       entry->d_name);
        if (entry->d_name[0] != '.' &&
            documents_open(folder, NULL, &walk->spool, NULL) == TALLY_OK)
            visit(walk);
    }
    (void)closedir(listing);
}

/* One document's failure does not keep the others back. */
static enum tally_err upload_document(void *context, const struct document_id *id)
{
    struct walk *walk = context;
    struct document document = {0};
    enum tally_err err = documents_get(&walk->spool, id, &document, walk->diag);

    if (err == TALLY_OK) err = documents_put(&walk->store, &document, walk->diag);
    if (err == TALLY_OK) err = documents_remove(&walk->spool, id, NULL, walk->diag);
    document_free(&document);
    if (err != TALLY_OK) walk->err = err;
    return TALLY_OK;
}

static void upload_spool(struct walk *walk)
{
    char path[PATH_SIZE];
    json_t *destination = NULL;
    uint8_t *text = NULL;
    size_t size = 0;

    (void)snprintf(path, sizeof path, DESTINATION_FORMAT, walk->spool.path);
    enum tally_err err = file_read(path, DESTINATION_SIZE_MAX, &text, &size, walk->diag);

    if (err == TALLY_E_NOT_FOUND) return; /* document_spool_add() has not finished */
    if (err == TALLY_OK) err = json_tree_parse(bytes_of(text, size), &destination, walk->diag);
    struct documents_client client = {.trust_file = out_text_or_null(destination, "trust"),
                                      .signer = walk->signer,
                                      .timeout_ms = UPLOAD_TIMEOUT_MS};

    make_follow_server(&client, walk->ledger);
    if (err == TALLY_OK)
        err = documents_choose(&client, out_text_or_null(destination, "documents"),
                               &walk->home->ledger_id, &walk->store, walk->diag);
    if (err == TALLY_OK) err = documents_list(&walk->spool, upload_document, walk, walk->diag);
    if (err != TALLY_OK) walk->err = err;
    documents_client_close(&client);
    json_decref(destination);
    free(text);
}

enum tally_err document_spool_upload(const struct outbox_home *home,
                                     struct tally_client *ledger,
                                     const struct tally_signer *signer, struct tally_diag *diag)
{
    struct walk walk = {.home = home, .ledger = ledger, .signer = signer, .diag = diag};

    if (document_spool_count(home) > 0) each_spool(&walk, upload_spool);
    return walk.err;
}

static enum tally_err count_document(void *context, const struct document_id *id)
{
    struct walk *walk = context;
    char path[DISK_PATH_MAX];
    struct stat info;

    walk->count++;
    if (stat(documents_path(&walk->spool, id, path), &info) == 0)
        walk->size += max_u64((uint64_t)info.st_size, COUNTED_SIZE_MIN);
    return TALLY_OK;
}

static void count_spool(struct walk *walk)
{
    walk->err = documents_list(&walk->spool, count_document, walk, NULL);
}

static uint64_t spooled_size(const struct outbox_home *home)
{
    struct walk walk = {.home = home};

    each_spool(&walk, count_spool);
    return walk.size;
}

uint64_t document_spool_count(const struct outbox_home *home)
{
    struct walk walk = {.home = home};

    each_spool(&walk, count_spool);
    return walk.count;
}
