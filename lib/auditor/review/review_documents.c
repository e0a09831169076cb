/* Adds to a request what people have written: its reason, the model card, comments, and the
 * documents of results.
 *
 * An erasure is recorded under the subject whose event names the document. A document is
 * therefore read only through a reader, which knows the erasures of that subject. */
#include <string.h>

#include "auditor/review/card_template.h"
#include "auditor/review/dossier_signer.h"
#include "auditor/review/retractions.h"
#include "auditor/review/review_work.h"
#include "base/text/text.h"
#include "client/workflow/discussion.h"
#include "client/workflow/notes.h"
#include "client/workflow/register/contents.h"
#include "formats/event/erasure_index.h"
#include "formats/event/event_values.h"
#include "formats/event/job_document.h"

enum { RESULT_COMMENTS_MAX = 64 };

/* ---- the documents of one subject ---- */

struct reader {
    const struct review_work *work;
    struct history history;        /* the subject's events, with only some of its results */
    struct erasure_index erasures; /* of their documents */
    enum tally_err err;            /* the first failure, after which no event has documents */
};

static struct reader reader_open(const struct review_work *work, const char *subject)
{
    const struct records records = work->records;
    struct reader reader = {.work = work};

    reader.err = search_without_results(records.cluster, subject, records.arena,
                                        &reader.history, records.diag);
    if (reader.err != TALLY_OK) reader.history.count = 0;
    const uint32_t count = reader.history.count;

    if (reader.err == TALLY_OK)
        reader.err = records_add_later_erasures(records, subject, &reader.history);
    for (uint32_t i = 0; i < reader.history.count && reader.err == TALLY_OK; i++) {
        const struct history_event *item = &reader.history.events[i];

        reader.err = erasure_index_add(&reader.erasures, item->index, &item->event);
    }
    reader.history.count = count; /* the comments on later erasures are not shown */
    return reader;
}

/* Returns the reader's first failure. */
static enum tally_err reader_close(struct reader *reader)
{
    erasure_index_free(&reader->erasures);
    return reader->err;
}

/* Returns NULL if the reader lacks the event. The functions below take NULL for an event
 * without documents. */
static const struct history_event *event_of(const struct reader *reader,
                                            const struct dossier_act *act)
{
    return history_find(&reader->history, &act->event);
}

static struct event_documents documents_of(struct reader *reader,
                                           const struct history_event *item)
{
    struct event_documents documents = {0};

    if (item != NULL && reader->err == TALLY_OK)
        reader->err = event_documents(&item->event, reader->work->records.arena, &documents);
    return documents;
}

static bool is_erased(const struct reader *reader, const struct history_event *item,
                      const struct event_document *named)
{
    return erasure_index_find(&reader->erasures, &item->event.hash, &named->id.hash, NULL);
}

/* Returns NULL after a failure. */
static const struct document_view *read_view(struct reader *reader,
                                             const struct history_event *item,
                                             const struct event_document *named)
{
    const struct review_work *work = reader->work;
    const bool erased = is_erased(reader, item, named);
    const struct document_view *view =
        document_view_read(work->store, named, erased, region_arena(work->region));

    if (view == NULL) reader->err = TALLY_E_NO_MEMORY;
    return view;
}

/* Returns the event's document with this role, or NULL if it names none. */
static const struct document_view *view_of(struct reader *reader,
                                           const struct history_event *item, const char *role)
{
    const struct event_documents documents = documents_of(reader, item);
    const struct event_document *named = event_document(&documents, role);

    return named == NULL ? NULL : read_view(reader, item, named);
}

/* Returns the event's documents, apart from its job's and those with the role `except`, which
 * may be NULL. */
static struct document_views views_of(struct reader *reader, const struct history_event *item,
                                      const char *except)
{
    const struct event_documents documents = documents_of(reader, item);
    struct document_views views = {0};

    for (uint32_t i = 0; i < documents.count; i++) {
        const struct event_document *named = &documents.items[i];

        if (text_same(named->role, except) || text_same(named->role, JOB_DOCUMENT_KIND))
            continue;
        const struct document_view *view = read_view(reader, item, named);

        if (view != NULL) REGION_APPEND(reader->work->region, views.items, views.count, *view);
    }
    return views;
}

/* ---- the model card ---- */

/* Does the stored list of files prove that the card is a file of the registered artifact? */
static bool is_card_proven(struct reader *reader, const struct history_event *registration)
{
    const struct review_work *work = reader->work;
    const struct event_documents documents = documents_of(reader, registration);
    const struct event_document *card = event_document(&documents, MODEL_CARD_KIND);
    const struct event_document *files = event_document(&documents, MODEL_CARD_FILES);
    const struct event_artifact *artifact = event_artifact(&registration->event, "adapter");
    struct document text = {0}, list = {0};

    if (card == NULL || files == NULL || artifact == NULL) return false;
    if (is_erased(reader, registration, files)) return false;
    enum tally_err err = documents_get(work->store, &card->id, &text, NULL);

    if (err == TALLY_OK) err = documents_get(work->store, &files->id, &list, NULL);
    const bool proven =
        err == TALLY_OK &&
        model_card_is_proven(&text, &list, &artifact->files_root, work->records.arena);

    document_free(&text);
    document_free(&list);
    return proven;
}

static struct review_card card_of(struct reader *reader, const struct dossier *facts)
{
    const struct history_event *registration = event_of(reader, &facts->registration);
    struct review_card card = {.view = view_of(reader, registration, MODEL_CARD_KIND)};

    if (card.view == NULL || card.view->state != DOCUMENT_VIEW_PRESENT) return card;
    card.is_proven = is_card_proven(reader, registration);
    /* Somebody may have written in the part that was cut. */
    if (card.view->text != NULL && !card.view->truncated)
        card.is_template = card_is_template(card.view->text);
    return card;
}

/* ---- results ---- */

static void add_result_documents(struct reader *reader, struct dossier_result *result)
{
    const struct records records = reader->work->records;

    /* The reader does not know the erasures of another version's documents. */
    if (reader->err == TALLY_OK && result->version == NULL)
        reader->err = search_add_event(records.cluster, &result->act.event, records.arena,
                                       &reader->history, records.diag);
    const struct history_event *item = event_of(reader, &result->act);

    result->has_documents = true;
    result->documents = views_of(reader, item, NULL);
    if (item != NULL)
        dossier_signer_add(result, &item->event, reader->work->store, reader->work->region);
}

static bool is_attestation(const struct dossier_result *result)
{
    return result->suite == NULL && strcmp(result->kind, "risk") != 0;
}

/* Adds their documents to attestations and to the results that decide. The reader gains their
 * events, and those of the newest results with a comment. */
static void read_results(struct reader *reader, struct dossier *facts)
{
    const struct history_search commented = {
        .subject = facts->version,
        .types = SEARCH_RESULTS,
        .terms = SEARCH_TERM(term_of_text(TERM_COMMENT)),
    };
    bool cut = false;

    if (reader->err == TALLY_OK)
        reader->err = records_add(reader->work->records, &commented, RESULT_COMMENTS_MAX,
                                  &reader->history, &cut);
    if (cut)
        dossier_texts_add(&facts->limits, reader->work->region,
                          "only the newest %d comments on results are shown",
                          RESULT_COMMENTS_MAX);
    for (size_t i = 0; i < facts->results.count; i++)
        add_result_documents(reader, &facts->results.items[i]);
    for (size_t i = 0; i < facts->other_results.count; i++)
        if (facts->other_results.items[i].blocks ||
            is_attestation(&facts->other_results.items[i]))
            add_result_documents(reader, &facts->other_results.items[i]);
}

/* ---- comments ---- */

static void add_discussion_texts(struct reader *reader, struct review_discussion *discussion)
{
    for (size_t i = 0; i < discussion->count; i++) {
        struct review_message *message = &discussion->items[i];

        message->comment = view_of(reader, event_of(reader, &message->act), NOTES_COMMENT);
    }
}

/* Adds the comments that are not part of the discussion of the request `asked`. */
static void add_other_comments(struct reader *reader, const struct history_event *asked,
                               struct review_documents *documents)
{
    struct region *region = reader->work->region;

    for (uint32_t i = 0; i < reader->history.count; i++) {
        const struct history_event *item = &reader->history.events[i];

        if (discussion_has(&reader->history, asked, &item->event)) continue;
        const struct document_view *view = view_of(reader, item, NOTES_COMMENT);

        if (view == NULL) continue;
        const struct review_comment comment = {
            .act = dossier_act_of(item, region),
            .type = item->event.type,
            .view = view,
        };

        REGION_APPEND(region, documents->comments, documents->comments_count, comment);
    }
}

/* ---- the request ---- */

static enum tally_err add_change(const struct review_work *work, const struct event *asked,
                                 struct review_documents *documents)
{
    const struct records records = work->records;
    const struct event_ref *cause = event_ref(asked, REL_CAUSED_BY);
    struct history_event item;

    if (cause == NULL) return TALLY_OK;
    const enum tally_err err =
        history_event(records.cluster, &cause->event_hash, records.arena, &item, records.diag);

    if (err == TALLY_E_NOT_FOUND) return TALLY_OK; /* that event was denied */
    if (err != TALLY_OK || item.event.type != EVENT_CHANGE_REQUESTED) return err;
    const char *model = event_value_text(item.event.bytes, "model", records.arena);
    const char *kind = event_value_text(item.event.bytes, "kind", records.arena);
    struct review_change *change = region_zalloc(work->region, 1, sizeof *change);
    struct reader reader = reader_open(work, item.event.subject);

    change->subject = region_strdup(work->region, item.event.subject);
    change->act = dossier_act_of(&item, work->region);
    change->model = review_optional_text(work, model);
    change->kind = review_optional_text(work, kind);
    change->rationale = view_of(&reader, &item, "rationale_digest");
    documents->change = change;
    return reader_close(&reader);
}

static enum tally_err add_jobs(const struct review_work *work, const struct dossier *facts,
                               const struct history_event *asked, struct review_jobs *jobs)
{
    const struct dossier_act request =
        asked == NULL ? (struct dossier_act){0} : dossier_act_of(asked, work->region);
    const enum tally_err err =
        review_jobs_find(work->records, facts, &request, work->region, jobs);

    return err == TALLY_OK ? review_jobs_read(work->records, work->store, work->region, jobs)
                           : err;
}

/* Adds what only the page of a request shows. */
static void add_page_documents(struct reader *reader, struct review_request *request)
{
    const struct review_work *work = reader->work;
    struct review_documents *documents = region_zalloc(work->region, 1, sizeof *documents);

    /* The results come first, because their events have comments, and move the other events. */
    read_results(reader, request->facts);
    const struct history_event *asked = event_of(reader, &request->heading.act);

    documents->attached = views_of(reader, asked, NOTES_REASON);
    documents->card = card_of(reader, request->facts);
    add_discussion_texts(reader, &request->discussion);
    add_other_comments(reader, asked, documents);
    if (reader->err == TALLY_OK)
        reader->err = dossier_retractions_explain(work->records, work->store, request->facts,
                                                  work->region);
    if (reader->err == TALLY_OK && asked != NULL)
        reader->err = add_change(work, &asked->event, documents);
    if (reader->err == TALLY_OK && !work->query->only_concerns)
        reader->err = add_jobs(work, request->facts, asked, &documents->jobs);
    request->documents = documents;
}

enum tally_err review_add_documents(const struct review_work *work,
                                    struct review_request *request)
{
    struct reader reader = reader_open(work, request->heading.version);

    request->reason = view_of(&reader, event_of(&reader, &request->heading.act), NOTES_REASON);
    if (request->facts != NULL) add_page_documents(&reader, request);
    return reader_close(&reader);
}
