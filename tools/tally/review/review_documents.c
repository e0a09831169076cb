#include "review/review_documents.h"

#include <jansson.h>
#include <string.h>

#include "client/build/discussion.h"
#include "client/build/notes.h"
#include "client/build/register/model_card.h"
#include "formats/event/event_values.h"
#include "output/out.h"
#include "review/document_view.h"
#include "review/dossier.h"

/* The allowed events of one subject, which include the erasures of its documents. */
struct work {
    const struct review_source *source;
    struct history history;
    struct erasure_index erasures;
    enum tally_err err; /* the first failure */
};

static struct work work_on(const struct review_source *source, const char *subject)
{
    struct work work = {.source = source};

    work.err =
        history_read(source->cluster, subject, 0, source->arena, &work.history, source->diag);
    if (work.err != TALLY_OK) work.history.count = 0;
    for (uint32_t i = 0; work.err == TALLY_OK && i < work.history.count; i++) {
        const struct history_event *item = &work.history.events[i];

        work.err = erasure_index_add(&work.erasures, item->index, &item->event);
    }
    return work;
}

/* Releases the work, and returns its first failure. */
static enum tally_err work_end(struct work *work)
{
    erasure_index_free(&work->erasures);
    return work->err;
}

static const struct history_event *event_in(const struct work *work, const json_t *object,
                                            const char *key)
{
    struct tally_hash hash;

    return out_hash_in(object, key, &hash) ? history_find(&work->history, &hash) : NULL;
}

static struct event_documents documents_of(struct work *work, const struct history_event *item)
{
    struct event_documents named = {0};

    if (item != NULL && work->err == TALLY_OK)
        work->err = event_documents(&item->event, work->source->arena, &named);
    return named;
}

static bool is_erased(const struct work *work, const struct history_event *item,
                      const struct event_document *named)
{
    return erasure_index_find(&work->erasures, &item->event.hash, &named->id.hash, NULL);
}

/* Returns the view of the event's document with this role, or NULL if it names none. */
static json_t *view_of(struct work *work, const struct history_event *item, const char *role)
{
    const struct event_documents documents = documents_of(work, item);
    const struct event_document *named = event_document(&documents, role);

    if (named == NULL) return NULL;
    json_t *view = document_view(work->source->store, named, is_erased(work, item, named));
    if (view == NULL) work->err = TALLY_E_NO_MEMORY;
    return view;
}

/* Sets `documents` to the event's documents, except for a reason, which has its own key. */
static void add_documents(struct work *work, const struct history_event *item, json_t *object)
{
    const struct event_documents documents = documents_of(work, item);
    json_t *list = json_array();

    for (uint32_t i = 0; i < documents.count; i++) {
        const struct event_document *named = &documents.items[i];

        if (strcmp(named->role, NOTES_REASON) == 0 &&
            item->event.type == EVENT_APPROVAL_REQUESTED)
            continue;
        if (json_array_append_new(list, document_view(work->source->store, named,
                                                      is_erased(work, item, named))) != 0)
            work->err = TALLY_E_NO_MEMORY;
    }
    out_put(object, "documents", list);
}

static bool is_proven(struct work *work, const struct history_event *registered)
{
    const struct event_documents documents = documents_of(work, registered);
    const struct event_document *card = event_document(&documents, MODEL_CARD_KIND);
    const struct event_document *files = event_document(&documents, MODEL_CARD_FILES);
    const struct event_artifact *artifact = event_artifact(&registered->event, "adapter");
    const struct documents *store = work->source->store;
    struct document text = {0}, list = {0};
    const bool proven =
        card != NULL && files != NULL && artifact != NULL &&
        !is_erased(work, registered, files) &&
        documents_get(store, &card->id, &text, NULL) == TALLY_OK &&
        documents_get(store, &files->id, &list, NULL) == TALLY_OK &&
        model_card_is_proven(&text, &list, &artifact->files_root, work->source->arena);

    document_free(&text);
    document_free(&list);
    return proven;
}

static void add_card(struct work *work, json_t *request)
{
    const struct history_event *registered =
        event_in(work, json_object_get(request, "facts"), "event");
    json_t *view = view_of(work, registered, MODEL_CARD_KIND);

    if (view == NULL) return;
    if (out_is(view, "state", "present"))
        out_put(view, "proven", json_boolean(is_proven(work, registered)));
    if (json_object_get(view, "truncated") == NULL &&
        dossier_card_is_template(out_text_in(view, "text")))
        out_put(view, "template", json_true());
    out_put(request, "model_card", view);
}

/* The texts of the request's own discussion go into its entries. */
static void add_comments(struct work *work, const struct history_event *asked, json_t *request)
{
    json_t *list = json_array();

    JSON_EACH (json_object_get(request, "discussion"), entry) {
        json_t *view = view_of(work, event_in(work, entry, "event"), NOTES_COMMENT);

        if (view != NULL) out_put(entry, "comment", view);
    }
    for (uint32_t i = 0; i < work->history.count; i++) {
        const struct history_event *item = &work->history.events[i];
        json_t *view = discussion_has(&work->history, asked, &item->event)
                           ? NULL
                           : view_of(work, item, NOTES_COMMENT);

        if (view == NULL) continue;
        out_push_pack(list, "{s:o, s:s, s:s, s:o, s:o}", "event",
                      out_json_hash(item->event.hash.bytes), "type",
                      event_type_name(item->event.type), "by", out_actor(item->event.actor),
                      "time", out_json_time(item->time_ms), "comment", view);
    }
    out_put(request, "comments", list);
}

/* The ledger does not check the cause of a request, so `change` includes the model. */
static enum tally_err add_change(const struct review_source *source, const struct event *asked,
                                 json_t *request)
{
    const struct event_ref *cause = event_ref(asked, REL_CAUSED_BY);
    struct history_event item;

    if (cause == NULL) return TALLY_OK;
    const enum tally_err err =
        history_event(source->cluster, &cause->event_hash, source->arena, &item, source->diag);
    if (err == TALLY_E_NOT_FOUND) return TALLY_OK; /* that event was denied */
    if (err != TALLY_OK || item.event.type != EVENT_CHANGE_REQUESTED) return err;
    struct work work = work_on(source, item.event.subject);
    out_put_pack(request, "change", "{s:s, s:s*, s:s*, s:s, s:o, s:o*}", "subject",
                 item.event.subject, "model",
                 event_value_text(item.event.bytes, "model", source->arena), "kind",
                 event_value_text(item.event.bytes, "kind", source->arena), "by",
                 item.event.actor, "time", out_json_time(item.time_ms), "rationale",
                 view_of(&work, &item, "rationale_digest"));
    return work_end(&work);
}

enum tally_err review_documents_add(const struct review_source *source, struct json_t *request)
{
    struct work work = work_on(source, out_text_in(request, "version"));
    const struct history_event *asked = event_in(&work, request, "request");
    const json_t *facts = json_object_get(request, "facts");
    json_t *reason = view_of(&work, asked, NOTES_REASON);

    if (reason != NULL) out_put(request, "reason", reason);
    if (facts == NULL) return work_end(&work);
    add_documents(&work, asked, request);
    add_card(&work, request);
    add_comments(&work, asked, request);
    JSON_EACH (json_object_get(facts, "results"), result) {
        add_documents(&work, event_in(&work, result, "event"), result);
    }
    JSON_EACH (json_object_get(facts, "other_results"), result) {
        if (out_true_in(result, "blocks"))
            add_documents(&work, event_in(&work, result, "event"), result);
    }
    return work_end(&work) == TALLY_OK && asked != NULL
               ? add_change(source, &asked->event, request)
               : work.err;
}

static enum tally_err add_naming(void *index, const struct history_event *item)
{
    return naming_add(index, item->index, &item->event);
}

static enum tally_err load_subject(void *context, struct naming_index *index,
                                   const char *subject)
{
    const struct review_source *source = context;
    const enum tally_err err =
        history_scan_query(source->cluster, &(struct tally_log_query){.subject = subject},
                           add_naming, index, source->diag);

    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

enum tally_err review_documents_add_names(const struct review_source *source,
                                          struct json_t *review)
{
    struct naming_index index = {.load = load_subject, .context = (void *)source};

    out_put(review, "names", document_view_names(&index, source->store, review));
    naming_free(&index);
    return index.err;
}
