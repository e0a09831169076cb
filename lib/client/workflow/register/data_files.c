#include "client/workflow/register/data_files.h"

#include <stdlib.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/file_names.h"
#include "artifact/weights/classify.h"
#include "artifact/weights/digests.h"
#include "base/count.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/documents/inventory.h"
#include "client/read/search.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/receipt_list.h"
#include "client/workflow/remote.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/erasure_index.h"
#include "formats/event/event_documents.h"

static bool is_metadata(const char *path)
{
    static const char names[] =
        "_success _metadata _common_metadata version vocab.txt vocab.json merges.txt "
        "requirements.txt ";
    static const char stems[] =
        "config croissant datapackage dataset_dict dataset_info dataset_infos features info "
        "manifest meta metadata schema special_tokens_map state tokenizer tokenizer_config ";
    static const char labels[] = "class_names classes id2label label2id label_list label_map "
                                 "label_names labelmap labels ";
    const char *name = text_last_segment(path), *dot = strrchr(name, '.');

    if (name[0] == '.' || text_word_in(names, name, strlen(name))) return true;
    if (dot == NULL) return false;
    /* Tables such as labels.csv usually have a row for each sample, so they are data. */
    if (faults_ends(name, ".json .names .pbtxt .txt .yaml .yml") &&
        text_word_in(labels, name, (size_t)(dot - name)))
        return true;
    if (faults_ends(name, ".avsc .proto .xsd .schema.json")) return true;
    return text_word_in(".json .toml .xml .yaml .yml ", dot, strlen(dot)) &&
           text_word_in(stems, name, (size_t)(dot - name));
}

static bool is_empty(const struct tally_manifest_file *file)
{
    static const char *const contents[] = {"", "\n", "\r\n", "[]", "[]\n", "{}", "{}\n"};

    for (size_t i = 0; i < COUNT(contents); i++) {
        struct tally_hash digest;

        if (file->size != strlen(contents[i])) continue;
        hash_sha256(contents[i], strlen(contents[i]), &digest);
        if (hash_equal(&digest, &file->digest)) return true;
    }
    return false;
}

enum tally_err data_files_of(const struct tally_manifest *manifest, struct arena *arena,
                             struct data_files *ret_files)
{
    struct tally_hash *digests = arena_zalloc(arena, manifest->files_count, sizeof *digests);
    size_t count = 0;

    if (digests == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        if (!is_empty(file) && !classify_is_documentation(file->path) &&
            !is_metadata(file->path))
            digests[count++] = file->digest;
    }
    *ret_files = (struct data_files){digests_distinct(digests, count), digests};
    return TALLY_OK;
}

size_t data_files_find(const struct data_files *files, const struct tally_hash *digest)
{
    if (files->count == 0) return 0;
    const struct tally_hash *found =
        bsearch(digest, files->digests, files->count, sizeof *digest, hash_compare);

    return found == NULL ? files->count : (size_t)(found - files->digests);
}

bool data_files_meet(const struct data_files *files, const struct data_files *others)
{
    for (size_t i = 0; i < others->count; i++)
        if (data_files_find(files, &others->digests[i]) < files->count) return true;
    return false;
}

uint32_t data_files_listed(const struct event_artifact *data)
{
    return data->files_count + data->primary_count;
}

size_t data_files_find_listed(const struct data_files *files, const struct event_artifact *data,
                              uint32_t number)
{
    return data_files_find(files, number < data->files_count
                                      ? &data->files[number]
                                      : &data->digests[number - data->files_count]);
}

bool data_files_meet_listed(const struct data_files *files, const struct event_artifact *data)
{
    for (uint32_t i = 0; i < data_files_listed(data); i++)
        if (data_files_find_listed(files, data, i) < files->count) return true;
    return false;
}

bool data_files_lists(const struct event_artifact *data, const struct tally_hash *digest)
{
    return hash_equal(&data->manifest_root, digest) ||
           hash_among(digest, data->digests, data->primary_count) ||
           hash_among(digest, data->files, data->files_count);
}

/* ---- file lists ---- */

void data_lists_open(struct workflow_run *run, struct data_lists *ret_lists)
{
    ret_lists->has_store = workflow_store(run, &ret_lists->store, NULL) == TALLY_OK;
    ret_lists->is_remote = run->context->remote != NULL;
}

enum tally_err data_files_read_list(const struct data_lists *lists, const struct event *event,
                                    struct arena *arena, struct tally_manifest *ret_list)
{
    const struct tally_hash *root = &event_own_artifact(event)->files_root;
    struct event_documents documents;
    struct document list;
    enum tally_err err = event_documents(event, arena, &documents);

    if (err != TALLY_OK) return err;
    const struct event_document *named = event_document(&documents, MODEL_CARD_FILES);

    if (named != NULL && lists->has_store &&
        documents_get(&lists->store, &named->id, &list, NULL) == TALLY_OK) {
        err = file_list_parse(bytes_of(list.data, (size_t)list.size), root->bytes, arena,
                              ret_list, NULL);
        document_free(&list);
        return err;
    }
    return lists->is_remote ? TALLY_E_NOT_FOUND
                            : receipt_list_read(event, root, arena, ret_list);
}

enum tally_err data_files_known(const struct data_lists *lists, const struct event *event,
                                struct arena *arena, struct data_files *ret_files,
                                bool *ret_is_complete)
{
    const struct event_artifact *data = event_artifact(event, "data");
    struct tally_manifest list = {};

    *ret_is_complete = event_lists_all_files(data);
    if (!*ret_is_complete) {
        const enum tally_err err = data_files_read_list(lists, event, arena, &list);

        if (err == TALLY_E_NO_MEMORY) return err;
        *ret_is_complete = err == TALLY_OK;
        if (err == TALLY_OK) return data_files_of(&list, arena, ret_files);
    }
    struct tally_hash *digests = arena_zalloc(arena, data_files_listed(data), sizeof *digests);
    size_t count = 0;

    if (digests == nullptr) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < data->files_count; i++) digests[count++] = data->files[i];
    for (uint32_t i = 0; i < data->primary_count; i++) digests[count++] = data->digests[i];
    *ret_files = (struct data_files){digests_distinct(digests, count), digests};
    return TALLY_OK;
}

/* ---- a list that is out of reach ---- */

static enum tally_err add_erasure(void *erasures, const struct history_event *item,
                                  bool *ret_stop)
{
    *ret_stop = false;
    return erasure_index_add(erasures, item->index, &item->event);
}

enum tally_err data_files_list_is_due(struct workflow_run *run, const struct event *event,
                                      bool *ret_is_due)
{
    SCOPED(erasure_index_free) struct erasure_index erasures = {};
    const struct history_search search = {
        .subject = event->subject,
        .types = SEARCH_TYPES(EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED),
        .context = &erasures};
    struct event_documents documents;
    char notice[INVENTORY_KIND_SIZE];

    TRY(event_documents(event, run->arena, &documents));
    const struct event_document *list = event_document(&documents, MODEL_CARD_FILES);

    *ret_is_due = false;
    if (list == nullptr) return TALLY_OK;
    if (event_document(&documents, inventory_notice_kind(&list->id, notice)) != nullptr)
        return TALLY_OK;
    TRY(search_each(run->cluster, &search, add_erasure, &run->diag));
    *ret_is_due = !erasure_index_find(&erasures, &event->hash, &list->id.hash, nullptr);
    return TALLY_OK;
}

const char *data_files_unread_text(const struct workflow_run *run, const char *subject)
{
    const char *store =
        remote_is_confined(run->context) ? "a server" : "a store (" DOCUMENTS_VARIABLE ")";

    return arena_printf(run->arena,
                        OPTION_WORDS(run->context,
                                     "cannot read the file list of %s; use %s and a scope that "
                                     "have it, supply it with 'tally documents add FOLDER', or "
                                     "waive the comparison with --" DATA_WAIVER_OPTION),
                        subject, store);
}

enum tally_err data_files_refuse(struct workflow_run *run, const char *subject)
{
    struct tally_diag why = {""};
    const enum tally_err failure = documents_client_failure(run->context->documents, &why);
    const char *text = data_files_unread_text(run, subject);

    if (text == nullptr) return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    if (failure == TALLY_OK) return context_failf(run->context, TALLY_E_INVALID, "%s", text);
    return context_failf(run->context, failure,
                         "cannot read the file list of %s; try again, or waive the comparison "
                         "with --" DATA_WAIVER_OPTION ": %s",
                         subject, why.text);
}
