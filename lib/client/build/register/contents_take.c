#include "client/build/register/contents_take.h"

#include <fnmatch.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "artifact/file_list.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/texts.h"
#include "base/os/disk.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "client/build/register/contents.h"
#include "client/build/register/model_card.h"
#include "client/build/remote.h"
#include "client/build/workflow_documents.h"
#include "client/option_words.h"
#include "crypto/hash.h"

/* It ends the first line of a private key in PEM, also inside a JSON string. */
#define KEY_MARK "PRIVATE KEY-----"

enum { NAMES_SHOWN = 8, NAME_SHOWN_SIZE = 80, TENSORS_SIZE_MAX = 16 * 1024 * 1024 };

/* The paths that a note lists. */
struct names {
    size_t count;
    char text[NAMES_SHOWN * (NAME_SHOWN_SIZE + 2) + 32];
};

struct taking {
    struct workflow_run *run;
    const struct tally_manifest *manifest;
    bool *withheld;                         /* for each file of the manifest */
    const struct tally_manifest_file *card; /* the file that is the model card, or NULL */
    json_t *texts;                          /* path -> its entry */
    uint64_t texts_size;
    struct names stored, kept_out, too_large, absent;
};

static void add_name(struct names *names, const char *path)
{
    const size_t at = strlen(names->text), size = strnlen(path, NAME_SHOWN_SIZE);
    char shown[NAME_SHOWN_SIZE + 1];

    if (names->count++ >= NAMES_SHOWN) return;
    (void)snprintf(names->text + at, sizeof names->text - at, "%s%.*s", at == 0 ? "" : ", ",
                   (int)inert_copy(bytes_of(path, size), false, shown), shown);
}

static void tell(const struct taking *taking, const struct names *names, const char *before,
                 const char *after)
{
    char more[32] = "";

    if (names->count > NAMES_SHOWN)
        (void)snprintf(more, sizeof more, " and %zu more", names->count - NAMES_SHOWN);
    if (names->count > 0)
        context_note(taking->run->context, "%s: %s%s%s", before, names->text, more,
                     OPTION_WORDS(taking->run->context, after));
}

/* A retry must be identical, and a pending event of an earlier release has fewer documents. */
static bool is_wanted(const struct workflow_run *run, const char *kind)
{
    struct event_documents named;

    return run->earlier == NULL ||
           event_documents(run->before, run->arena, &named) != TALLY_OK ||
           event_document(&named, kind) != NULL;
}

/* ---- withholding --------------------------------------------------------------------- */

/* Marks the files that match, and their copies under other names. False: none matches. */
static bool withhold(struct taking *taking, char *pattern)
{
    const struct tally_manifest *manifest = taking->manifest;
    const size_t size = strlen(pattern);
    bool found = false;

    if (size > 0 && pattern[size - 1] == '/') pattern[size - 1] = '\0';
    if (strncmp(pattern, "./", 2) == 0) pattern += 2;
    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        if (strcmp(pattern, file->path) != 0 &&
            fnmatch(pattern, file->path, FNM_LEADING_DIR) != 0)
            continue;
        found = true;
        if (taking->withheld[i]) continue;
        for (size_t k = 0; k < manifest->files_count; k++)
            if (hash_equal(&manifest->files[k].digest, &file->digest))
                taking->withheld[k] = true;
    }
    return found;
}

/* A misspelt pattern is an error, because it would disclose the file that it was meant for. */
static enum tally_err take_patterns(struct taking *taking)
{
    const struct command_context *context = taking->run->context;
    const char *at = context_text(context, "withhold");
    char pattern[MANIFEST_PATH_MAX + 1];

    taking->withheld =
        arena_zalloc(taking->run->arena, taking->manifest->files_count, sizeof(bool));
    if (taking->withheld == NULL) return context_fail(context, TALLY_E_NO_MEMORY, NULL);
    while (text_part(&at, pattern, sizeof pattern))
        if (!withhold(taking, pattern))
            return context_failf(context, TALLY_E_INVALID,
                                 "--withhold: '%.200s' matches no file of the artifact; give "
                                 "a path inside its folder, such as prompts/system.txt",
                                 pattern);
    for (size_t i = 0; i < taking->manifest->files_count; i++)
        if (taking->withheld[i]) add_name(&taking->kept_out, taking->manifest->files[i].path);
    return TALLY_OK;
}

/* ---- texts --------------------------------------------------------------------------- */

/* Reads a file of the manifest. `data` stays NULL if a remote caller has not uploaded it. */
static enum tally_err load(const struct workflow_run *run,
                           const struct tally_manifest_file *file, struct document *ret_file)
{
    const struct command_context *context = run->context;
    char path[DISK_PATH_MAX + MANIFEST_PATH_MAX + 1];
    struct tally_diag diag = {""};

    *ret_file = (struct document){0};
    if (context->remote != NULL) {
        if (!remote_file(run, file->path, ret_file) || ret_file->size == file->size)
            return TALLY_OK;
        document_free(ret_file);
        return context_failf(context, TALLY_E_INVALID, "the listed size of %s is wrong",
                             file->path);
    }
    (void)location_path(context->directory, file->path, path, sizeof path);
    const enum tally_err err = document_load(path, NULL, ret_file, &diag);
    if (err != TALLY_OK) return context_fail(context, err, &diag);
    if (hash_equal(&ret_file->id.hash, &file->digest)) return TALLY_OK;
    document_free(ret_file);
    return context_failf(context, TALLY_E_MISMATCH,
                         "%s changed while the folder was read; run the command again", path);
}

static enum tally_err take_card(struct taking *taking)
{
    struct workflow_run *run = taking->run;
    const struct tally_manifest_file *file =
        model_card_find(taking->manifest->files, taking->manifest->files_count);
    struct document card;

    if (file == NULL || file->size == 0 || run->row->type != EVENT_VERSION_REGISTERED ||
        taking->withheld[file - taking->manifest->files] || !is_wanted(run, MODEL_CARD_KIND))
        return TALLY_OK;
    if (file->size > MODEL_CARD_SIZE_MAX) {
        context_note(run->context,
                     "warning: %s is larger than %d bytes, so approvers will not see it as the "
                     "model card",
                     file->path, MODEL_CARD_SIZE_MAX);
        return TALLY_OK;
    }
    enum tally_err err = load(run, file, &card);
    if (err != TALLY_OK || card.data == NULL) return err;
    err = workflow_commit(run, MODEL_CARD_KIND, bytes_of(card.data, (size_t)card.size), false);
    document_free(&card);
    taking->card = file;
    add_name(&taking->stored, file->path);
    return err;
}

static enum tally_err set_entry(struct taking *taking, const char *path, json_t *entry)
{
    return json_object_set_new(taking->texts, path, entry) == 0
               ? TALLY_OK
               : context_fail(taking->run->context, TALLY_E_NO_MEMORY, NULL);
}

static enum tally_err set_state(struct taking *taking, const char *path,
                                enum content_state state)
{
    return set_entry(taking, path, json_pack("{s:s}", "state", content_state_word(state)));
}

static enum tally_err take_text(struct taking *taking, const struct tally_manifest_file *file,
                                enum text_rank rank)
{
    struct document text;

    if (taking->withheld[file - taking->manifest->files])
        return set_state(taking, file->path, CONTENT_WITHHELD);
    if (rank == TEXT_LEFT_OUT || file == taking->card) return TALLY_OK;
    if (rank == TEXT_BINARY) return set_state(taking, file->path, CONTENT_BINARY);
    if (file->size > texts_size_max(file->path) ||
        file->size > TEXTS_TOTAL_MAX - taking->texts_size) {
        if (rank <= TEXT_SETTINGS) add_name(&taking->too_large, file->path);
        return set_state(taking, file->path, CONTENT_TOO_LARGE);
    }
    enum tally_err err = load(taking->run, file, &text);
    if (err != TALLY_OK) return err;
    if (text.data == NULL) {
        if (rank <= TEXT_OTHER) add_name(&taking->absent, file->path);
    } else if (!bytes_utf8(text.data, (size_t)text.size)) {
        err = set_state(taking, file->path, CONTENT_BINARY);
    } else if (memmem(text.data, (size_t)text.size, KEY_MARK, strlen(KEY_MARK)) != NULL) {
        add_name(&taking->kept_out, file->path);
        err = set_state(taking, file->path, CONTENT_WITHHELD);
    } else {
        err = set_entry(taking, file->path,
                        json_pack("{s:s%}", "text", text.data, (size_t)text.size));
        taking->texts_size += text.size;
        add_name(&taking->stored, file->path);
    }
    document_free(&text);
    return err;
}

/* Returns the text of a document, which the caller frees; NULL without memory. */
static char *document_text(json_t *files)
{
    json_t *document = json_pack("{s:i, s:O}", "format", 1, "files", files);
    char *text = json_dumps(document, JSON_COMPACT | JSON_SORT_KEYS | JSON_REAL_PRECISION(9));

    json_decref(document);
    return text;
}

static enum tally_err commit(struct workflow_run *run, const char *kind, const char *text)
{
    return text == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL)
                        : workflow_commit_optional(run, kind, bytes_of(text, strlen(text)));
}

static enum tally_err take_texts(struct taking *taking)
{
    const struct tally_manifest *manifest = taking->manifest;
    uint8_t *ranks = arena_alloc(taking->run->arena, manifest->files_count);
    enum tally_err err = TALLY_OK;

    if (ranks == NULL) return context_fail(taking->run->context, TALLY_E_NO_MEMORY, NULL);
    for (size_t i = 0; i < manifest->files_count; i++)
        ranks[i] = (uint8_t)texts_rank(manifest->files[i].path);
    taking->texts = json_object();
    for (int rank = TEXT_PROMPT; rank <= TEXT_LEFT_OUT; rank++)
        for (size_t i = 0; err == TALLY_OK && i < manifest->files_count; i++)
            if (ranks[i] == rank)
                err = take_text(taking, &manifest->files[i], (enum text_rank)rank);
    if (err == TALLY_OK && json_object_size(taking->texts) > 0) {
        char *text = document_text(taking->texts);

        err = commit(taking->run, CONTENTS_TEXTS, text);
        free(text);
    }
    json_decref(taking->texts);
    return err;
}

/* ---- tensors ------------------------------------------------------------------------- */

/* Returns path -> header; NULL without memory. */
static json_t *headers_of(struct taking *taking, struct tensors *tensors)
{
    json_t *files = json_object();
    bool good = files != NULL;

    for (size_t i = 0; good && i < taking->manifest->files_count; i++) {
        const char *path = taking->manifest->files[i].path;
        const struct tensor_file *file = tensors_find(tensors, path);

        if (file == NULL || file->header == NULL) continue;
        if (taking->withheld[i]) {
            (void)json_object_del(file->header, "metadata");
            good = json_object_set_new(file->header, "state",
                                       json_string(content_state_word(CONTENT_WITHHELD))) == 0;
        }
        /* The metadata of a safetensors file usually name only its framework. */
        const json_t *metadata = json_object_get(file->header, "metadata");
        if (json_object_size(metadata) >
            (json_object_get(metadata, "format") != NULL ? 1 : 0)) {
            char name[NAME_SHOWN_SIZE + 1];

            (void)snprintf(name, sizeof name, "the metadata of %.60s", path);
            add_name(&taking->stored, name);
        }
        good = good && json_object_set(files, path, file->header) == 0;
    }
    if (good) return files;
    json_decref(files);
    return NULL;
}

static enum tally_err take_tensors(struct taking *taking, struct tensors *tensors)
{
    static const char too_large[] = "{\"format\":1,\"state\":\"too_large\"}";
    const struct names before = taking->stored;
    json_t *files = headers_of(taking, tensors);
    char *text = document_text(files);
    enum tally_err err = TALLY_OK;

    if (tensors_are_too_many(tensors) || (text != NULL && strlen(text) > TENSORS_SIZE_MAX)) {
        context_note(taking->run->context, "the list of tensors is too large to be stored, so "
                                           "a review cannot show which of them change");
        taking->stored = before;
        err = commit(taking->run, CONTENTS_TENSORS, too_large);
    } else if (text == NULL || json_object_size(files) > 0) {
        err = commit(taking->run, CONTENTS_TENSORS, text);
    }
    free(text);
    json_decref(files);
    return err;
}

/* ---- the registration ---------------------------------------------------------------- */

enum tally_err contents_take(struct workflow_run *run, struct tensors *tensors)
{
    const struct command_remote *remote = run->context->remote;
    struct taking taking = {.run = run, .manifest = &run->manifest};

    if (run->manifest.files_count == 0) return TALLY_OK;
    if (remote != NULL && (remote->store == NULL || access(remote->store->path, W_OK) != 0)) {
        context_note(run->context, "the server has no document store that it can write, so a "
                                   "review cannot show which files change");
        return TALLY_OK;
    }
    const struct bytes list = file_list_of(&run->manifest, run->arena);
    const bool listed = list.data != NULL && list.size <= MODEL_CARD_SIZE_MAX;
    enum tally_err err = take_patterns(&taking);

    if (err == TALLY_OK) err = take_card(&taking);
    if (err == TALLY_OK && !listed)
        context_note(run->context,
                     "warning: the list of files is larger than %d bytes and is not stored, so "
                     "a review cannot show which files change",
                     MODEL_CARD_SIZE_MAX);
    if (err == TALLY_OK && listed && is_wanted(run, MODEL_CARD_FILES))
        err = workflow_commit_optional(run, MODEL_CARD_FILES, list);
    if (err == TALLY_OK && listed && is_wanted(run, CONTENTS_TEXTS)) err = take_texts(&taking);
    if (err == TALLY_OK && listed && tensors != NULL && is_wanted(run, CONTENTS_TENSORS))
        err = take_tensors(&taking, tensors);
    if (err != TALLY_OK) return err;
    tell(&taking, &taking.stored, "text for the document store",
         "; --withhold keeps a file out");
    tell(&taking, &taking.kept_out, "withheld, so a review cannot show their text", "");
    tell(&taking, &taking.too_large, "warning: too large for a review to show their text", "");
    tell(&taking, &taking.absent, "not uploaded, so a review cannot show their text", "");
    return TALLY_OK;
}
