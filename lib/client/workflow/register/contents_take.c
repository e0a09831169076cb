/* Stores the documents that describe an artifact's contents, which contents.c reads.
 *
 * What is stored never includes the text of a withheld file, of a copy of one, or of a
 * credential. */
#include <ctype.h>
#include <fnmatch.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/texts.h"
#include "artifact/weights/classify.h"
#include "base/os/disk.h"
#include "base/scoped.h"
#include "base/text/base64.h"
#include "base/text/encoding.h"
#include "base/text/inert.h"
#include "base/text/json_tree.h"
#include "base/text/leak.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/command_context.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/remote.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"

enum { NAMES_SHOWN = 8, NAME_SHOWN_SIZE = 80, TENSORS_SIZE_MAX = 16 * 1024 * 1024 };

/* The paths that a note lists. */
struct names {
    size_t count;
    char text[NAMES_SHOWN * (NAME_SHOWN_SIZE + 2) + 32];
};

struct taking {
    struct workflow_run *run;
    /* Reads a file. `data` stays NULL if a remote caller has not uploaded it. */
    enum tally_err (*load)(struct workflow_run *run, const struct tally_manifest_file *file,
                           struct document *ret_file);
    contents_sink *sink;
    void *sink_context;
    const struct tally_manifest *manifest;
    struct bytes list;                      /* of the manifest's files */
    bool *withheld;                         /* for each file of the manifest */
    bool *exempt;                           /* likewise: from the check for credentials */
    const struct tally_manifest_file *card; /* the file that is the model card, or NULL */
    json_t *texts;                          /* path -> its entry */
    uint64_t texts_size;
    const char *last_left_out;
    struct names stored, kept_out, too_large, absent, not_text, weights, not_utf8, left_out;
};

static void add_name(struct names *names, const char *path)
{
    const size_t at = strlen(names->text), size = strnlen(path, NAME_SHOWN_SIZE);
    char shown[NAME_SHOWN_SIZE + 1];

    if (names->count++ >= NAMES_SHOWN) return;
    (void)snprintf(names->text + at, sizeof names->text - at, "%s%.*s", at == 0 ? "" : ", ",
                   (int)inert_copy(bytes_of(path, size), false, shown), shown);
}

static void note_names(const struct taking *taking, const struct names *names,
                       enum note_level level, const char *before, const char *after)
{
    char more[32] = "";

    if (names->count > NAMES_SHOWN)
        (void)snprintf(more, sizeof more, " and %zu more", names->count - NAMES_SHOWN);
    if (names->count > 0)
        context_tell(taking->run->context, level, "%s: %s%s%s", before, names->text, more,
                     OPTION_WORDS(taking->run->context, after));
}

/* ---- withheld files ---------------------------------------------------------------------- */

/* Marks the files that match, and perhaps their copies. Returns false if none matches. */
static bool mark_files(const struct tally_manifest *manifest, char *pattern, bool with_copies,
                       bool *marks)
{
    const size_t size = strlen(pattern);
    bool found = false;

    if (size > 0 && pattern[size - 1] == '/') pattern[size - 1] = '\0';
    if (text_begins(pattern, "./")) pattern += 2;
    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        if (strcmp(pattern, file->path) != 0 &&
            fnmatch(pattern, file->path, FNM_LEADING_DIR) != 0)
            continue;
        found = true;
        if (marks[i]) continue;
        marks[i] = true;
        for (size_t k = 0; with_copies && k < manifest->files_count; k++)
            if (hash_equal(&manifest->files[k].digest, &file->digest)) marks[k] = true;
    }
    return found;
}

/* A misspelt pattern is an error, because it would disclose or hide the file that it means. */
static enum tally_err mark_option(const struct taking *taking, const char *option,
                                  bool with_copies, bool *marks)
{
    const struct command_context *context = taking->run->context;
    const char *at = context_text(context, option);
    char pattern[MANIFEST_PATH_MAX + 1];

    while (text_part(&at, pattern, sizeof pattern))
        if (!mark_files(taking->manifest, pattern, with_copies, marks))
            return context_failf(context, TALLY_E_INVALID,
                                 "--%s: '%.200s' matches no file of the artifact; give "
                                 "a path inside its folder, such as prompts/system.txt",
                                 option, pattern);
    return TALLY_OK;
}

static enum tally_err take_patterns(struct taking *taking)
{
    const struct command_context *context = taking->run->context;
    const size_t count = taking->manifest->files_count;

    taking->withheld = arena_zalloc(taking->run->arena, count, sizeof(bool));
    taking->exempt = arena_zalloc(taking->run->arena, count, sizeof(bool));
    if (taking->withheld == NULL || taking->exempt == NULL)
        return context_fail(context, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = mark_option(taking, "withhold", true, taking->withheld);

    if (err == TALLY_OK) err = mark_option(taking, CONTENTS_EXEMPT, false, taking->exempt);
    for (size_t i = 0; i < count; i++)
        if (taking->withheld[i]) add_name(&taking->kept_out, taking->manifest->files[i].path);
    return err;
}

static bool is_exempt(const struct taking *taking, const struct tally_manifest_file *file)
{
    return taking->exempt[file - taking->manifest->files] ||
           context_flag(taking->run->context, LEAK_OPTION);
}

static bool has_credential(const struct taking *taking, const struct tally_manifest_file *file,
                           const void *text, uint64_t size, struct leak *ret_leak)
{
    return !is_exempt(taking, file) && leak_find(bytes_of(text, (size_t)size), ret_leak);
}

/* Also searches the `decoded` text of a file in UTF-16, which is what a review shows. */
static bool shows_credential(const struct taking *taking,
                             const struct tally_manifest_file *file, struct bytes bytes,
                             const char *encoding, const char *decoded, struct leak *ret_leak)
{
    if (has_credential(taking, file, bytes.data, bytes.size, ret_leak)) return true;
    return encoding != nullptr && text_begins(encoding, "UTF-16") &&
           has_credential(taking, file, decoded, strlen(decoded), ret_leak);
}

/* Tells the author, and returns the entry. Earlier releases read it as any withheld file. */
static json_t *withhold_credential(const struct taking *taking, const char *path,
                                   const char *place, const char *kind)
{
    struct names name = {0};

    add_name(&name, path);
    context_note(taking->run->context,
                 "warning: %s is withheld from the review, because %s %s; if it is harmless, "
                 "name it in --" CONTENTS_EXEMPT,
                 name.text, place, kind);
    return json_pack("{s:s, s:s}", "state", content_state_word(CONTENT_WITHHELD), "reason",
                     content_state_word(CONTENT_CREDENTIAL));
}

/* ---- texts ------------------------------------------------------------------------------- */

static enum tally_err load_upload(struct workflow_run *run,
                                  const struct tally_manifest_file *file,
                                  struct document *ret_file)
{
    const enum tally_err err = remote_file(run, file->path, ret_file);

    if (ret_file->data == NULL || ret_file->size == file->size) return err;
    document_free(ret_file);
    return context_failf(run->context, TALLY_E_INVALID, "the listed size of %s is wrong",
                         file->path);
}

static enum tally_err load_file(struct workflow_run *run,
                                const struct tally_manifest_file *file,
                                struct document *ret_file)
{
    const struct command_context *context = run->context;
    char path[DISK_PATH_MAX + MANIFEST_PATH_MAX + 1];

    *ret_file = (struct document){0};
    (void)location_path(context->directory, file->path, path, sizeof path);
    const enum tally_err err = document_load(path, NULL, ret_file, &run->diag);
    if (err != TALLY_OK) return context_fail(context, err, &run->diag);
    if (hash_equal(&ret_file->id.hash, &file->digest)) return TALLY_OK;
    document_free(ret_file);
    return context_failf(context, TALLY_E_MISMATCH,
                         "%s changed while the folder was read; run the command again", path);
}

static enum tally_err take_card(struct taking *taking)
{
    struct workflow_run *run = taking->run;
    const struct tally_manifest_file *file = model_card_find(taking->manifest);
    SCOPED(document_free) struct document card = {};
    struct leak leak;

    if (file == NULL || file->size == 0 || run->row->type != EVENT_VERSION_REGISTERED ||
        taking->withheld[file - taking->manifest->files] ||
        !workflow_may_commit(run, MODEL_CARD_KIND))
        return TALLY_OK;
    if (file->size > MODEL_CARD_SIZE_MAX) {
        context_note(run->context,
                     "warning: %s is larger than %d bytes, so approvers will not see it as the "
                     "model card",
                     file->path, MODEL_CARD_SIZE_MAX);
        return TALLY_OK;
    }
    TRY(taking->load(run, file, &card));
    if (card.data == nullptr) return TALLY_OK;
    const struct bytes text = bytes_of(card.data, (size_t)card.size);
    SCOPED(scoped_free) char *decoded = malloc(ENCODING_DECODED_SIZE(text.size));

    if (decoded == nullptr) return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    (void)encoding_decode(text, decoded);
    /* take_text() then reports the credential. */
    if (shows_credential(taking, file, text, encoding_of_mark(text), decoded, &leak))
        return TALLY_OK;
    taking->card = file;
    if (!encoding_is_known(text)) add_name(&taking->not_utf8, file->path);
    add_name(&taking->stored, file->path);
    return taking->sink(taking->sink_context, MODEL_CARD_KIND, text);
}

static enum tally_err set_state(struct taking *taking, const char *path,
                                enum content_state state)
{
    return workflow_put(taking->run, taking->texts, path,
                        json_pack("{s:s}", "state", content_state_word(state)));
}

/* Names a folder once, so that its many files do not crowd out the others. */
static void leave_out(struct taking *taking, const struct tally_manifest_file *file)
{
    const size_t folder = strcspn(file->path, "/") + 1;
    char name[NAME_SHOWN_SIZE + 1];

    if (taking->last_left_out != NULL &&
        strncmp(taking->last_left_out, file->path, folder) == 0)
        return;
    taking->last_left_out = file->path;
    (void)snprintf(name, sizeof name, "%s%.*s", folder > strlen(file->path) ? "" : "files in ",
                   (int)folder, file->path);
    add_name(&taking->left_out, name);
}

/* Earlier releases and evidence packs read a text in another encoding as any binary file. */
static json_t *entry_of(struct bytes file, const char *encoding, char *space)
{
    if (strcmp(encoding, "UTF-8") == 0)
        return json_pack("{s:s%}", "text", file.data, file.size);
    base64_encode(file.data, file.size, space);
    return json_pack("{s:s, s:s%}", "state", content_state_word(CONTENT_BINARY), "base64",
                     space, BASE64_TEXT_SIZE(file.size));
}

static enum tally_err take_text(struct taking *taking, const struct tally_manifest_file *file,
                                enum text_rank rank)
{
    struct document text;
    struct leak leak;
    char line[64];

    if (taking->withheld[file - taking->manifest->files])
        return set_state(taking, file->path, CONTENT_WITHHELD);
    if (rank == TEXT_LEFT_OUT) leave_out(taking, file);
    if (rank == TEXT_LEFT_OUT || file == taking->card) return TALLY_OK;
    if (rank == TEXT_BINARY) return set_state(taking, file->path, CONTENT_BINARY);
    if (file->size > texts_size_max(file->path) ||
        file->size > TEXTS_TOTAL_MAX - taking->texts_size) {
        add_name(&taking->too_large, file->path);
        return set_state(taking, file->path, CONTENT_TOO_LARGE);
    }
    enum tally_err err = taking->load(taking->run, file, &text);
    if (err != TALLY_OK) return err;
    const struct bytes bytes = bytes_of(text.data, (size_t)text.size);
    char *decoded = malloc(ENCODING_DECODED_SIZE(bytes.size));
    const char *encoding = decoded == NULL ? NULL : encoding_decode_stored(bytes, decoded);

    if (decoded == NULL) {
        err = context_fail(taking->run->context, TALLY_E_NO_MEMORY, NULL);
    } else if (text.data == NULL) {
        add_name(&taking->absent, file->path);
    } else if (encoding != NULL && !taking->exempt[file - taking->manifest->files] &&
               classify_is_model_text(file->path, bytes)) {
        add_name(&taking->weights, file->path);
        err = set_state(taking, file->path, CONTENT_BINARY);
    } else if (shows_credential(taking, file, bytes, encoding, decoded, &leak)) {
        (void)snprintf(line, sizeof line, "line %zu appears to contain", leak.line);
        err = workflow_put(taking->run, taking->texts, file->path,
                           withhold_credential(taking, file->path, line, leak.kind));
    } else if (encoding == NULL) {
        add_name(&taking->not_text, file->path);
        err = set_state(taking, file->path, CONTENT_BINARY);
    } else if (texts_holds_credentials(file->path) && !is_exempt(taking, file)) {
        err = workflow_put(taking->run, taking->texts, file->path,
                           withhold_credential(taking, file->path, "its name is that of",
                                               "a file for credentials"));
    } else {
        err = workflow_put(taking->run, taking->texts, file->path,
                           entry_of(bytes, encoding, decoded));
        if (!encoding_is_known(bytes)) add_name(&taking->not_utf8, file->path);
        taking->texts_size += text.size;
        add_name(&taking->stored, file->path);
    }
    free(decoded);
    document_free(&text);
    return err;
}

char *contents_json(json_t *files)
{
    json_t *document = json_pack("{s:i, s:O}", "format", 1, "files", files);
    char *text =
        json_tree_text(document, JSON_COMPACT | JSON_SORT_KEYS | JSON_REAL_PRECISION(9));

    json_decref(document);
    return text;
}

static enum tally_err commit_document(const struct taking *taking, const char *kind,
                                      const char *text)
{
    if (text == NULL) return context_fail(taking->run->context, TALLY_E_NO_MEMORY, NULL);
    return taking->sink(taking->sink_context, kind, text_bytes(text));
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
        char *text = contents_json(taking->texts);

        err = commit_document(taking, CONTENTS_TEXTS, text);
        free(text);
    }
    json_decref(taking->texts);
    return err;
}

/* ---- tensors ----------------------------------------------------------------------------- */

/* Withholds a header's metadata if they have a credential. Returns false without memory. */
static bool screen_metadata(const struct taking *taking, const struct tally_manifest_file *file,
                            json_t *header)
{
    const json_t *metadata = json_object_get(header, "metadata");
    char *text = metadata == NULL ? NULL : json_tree_text(metadata, JSON_COMPACT);
    struct leak leak;

    if (text == NULL) return metadata == NULL;
    const bool found = has_credential(taking, file, text, strlen(text), &leak);
    free(text);
    return !found ||
           (json_object_del(header, "metadata") == 0 &&
            json_object_update_new(header, withhold_credential(taking, file->path,
                                                               "its metadata appear to contain",
                                                               leak.kind)) == 0);
}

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
        good = good && screen_metadata(taking, &taking->manifest->files[i], file->header);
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
    char *text = contents_json(files);
    enum tally_err err = TALLY_OK;

    if (tensors_are_too_many(tensors) || (text != NULL && strlen(text) > TENSORS_SIZE_MAX)) {
        context_note(taking->run->context, "the list of tensors is too large to be stored, so "
                                           "a review cannot show which of them change");
        taking->stored = before;
        err = commit_document(taking, CONTENTS_TENSORS, too_large);
    } else if (text == NULL || json_object_size(files) > 0) {
        err = commit_document(taking, CONTENTS_TENSORS, text);
    }
    free(text);
    json_decref(files);
    return err;
}

/* ---- the registration -------------------------------------------------------------------- */

static enum tally_err take_all(struct taking *taking, struct tensors *tensors)
{
    struct workflow_run *run = taking->run;

    taking->list = file_list_of(&run->manifest, run->arena);
    const bool listed = taking->list.data != NULL && taking->list.size <= MODEL_CARD_SIZE_MAX;
    enum tally_err err = take_patterns(taking);

    if (err == TALLY_OK) err = take_card(taking);
    if (err == TALLY_OK && !listed)
        context_note(run->context,
                     "warning: the list of files is larger than %d bytes and is not stored, so "
                     "a review cannot show which files change",
                     MODEL_CARD_SIZE_MAX);
    if (err == TALLY_OK && listed && workflow_may_commit(run, MODEL_CARD_FILES))
        err = taking->sink(taking->sink_context, MODEL_CARD_FILES, taking->list);
    if (err == TALLY_OK && listed && workflow_may_commit(run, CONTENTS_TEXTS))
        err = take_texts(taking);
    if (err == TALLY_OK && listed && tensors != NULL &&
        workflow_may_commit(run, CONTENTS_TENSORS))
        err = take_tensors(taking, tensors);
    if (err != TALLY_OK) return err;
    note_names(taking, &taking->stored, NOTE_ROUTINE,
               "text for reviewers, which goes to the document store",
               "; --withhold keeps a file's text out of the store");
    note_names(taking, &taking->kept_out, NOTE_ROUTINE,
               "withheld, so a review cannot show their text", "");
    note_names(taking, &taking->too_large, NOTE_ATTENTION,
               "warning: too large for a review to show their text", "");
    note_names(taking, &taking->not_text, NOTE_ATTENTION,
               "not text, so a review cannot show them",
               "; if they are text, save them as UTF-8");
    note_names(taking, &taking->weights, NOTE_ATTENTION, "weights, so their text is not stored",
               "");
    note_names(taking, &taking->not_utf8, NOTE_ATTENTION,
               "not UTF-8, so a review may show wrong characters", "; save them as UTF-8");
    note_names(taking, &taking->left_out, NOTE_ROUTINE,
               "part of the artifact and covered by every check, but a review does not show "
               "their text",
               "; they look like vocabularies, data, hidden files or traces of training");
    note_names(taking, &taking->absent, NOTE_ATTENTION,
               "not uploaded, so a review cannot show their text", "");
    return TALLY_OK;
}

enum tally_err contents_describe(struct workflow_run *run, struct tensors *tensors,
                                 contents_sink *sink, void *context)
{
    struct taking taking = {.run = run,
                            .manifest = &run->manifest,
                            .load = load_file,
                            .sink = sink,
                            .sink_context = context};

    return take_all(&taking, tensors);
}

static enum tally_err stage_document(void *context, const char *kind, struct bytes content)
{
    const struct taking *taking = context;

    return workflow_commit_derived(taking->run, kind, content, taking->list,
                                   strcmp(kind, MODEL_CARD_KIND) != 0);
}

/* Readers check these documents as they check those of any other registrant. */
static enum tally_err take_inspected(struct taking *taking,
                                     const struct remote_inspection *inspection)
{
    enum tally_err err = TALLY_OK;

    taking->list = file_list_of(taking->manifest, taking->run->arena);
    for (size_t i = 0; err == TALLY_OK && i < inspection->documents_count; i++) {
        const struct remote_document *document = &inspection->documents[i];

        if (workflow_may_commit(taking->run, document->kind))
            err = stage_document(taking, document->kind, document->content);
    }
    return err;
}

enum tally_err contents_take(struct workflow_run *run, struct tensors *tensors)
{
    const struct command_remote *remote = run->context->remote;
    struct taking taking = {.run = run,
                            .manifest = &run->manifest,
                            .load = remote == NULL ? load_file : load_upload,
                            .sink = stage_document,
                            .sink_context = &taking};

    if (run->manifest.files_count == 0) return TALLY_OK;
    if (remote != NULL && (remote->store == NULL || !documents_writable(remote->store))) {
        context_note(run->context, "the server has no document store that it can write, so a "
                                   "review cannot show which files change");
        return TALLY_OK;
    }
    if (remote != NULL && remote->artifact->inspection != NULL)
        return take_inspected(&taking, remote->artifact->inspection);
    return take_all(&taking, tensors);
}
