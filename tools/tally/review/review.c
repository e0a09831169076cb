/* Collects the open requests for an approver.
 *
 * The node decides everything that a row states about a request: whom it waits for, what the
 * policy still lacks, which tier applies, and how each metric is judged. This file only selects
 * and arranges those responses. The facts of a version and its diff take several queries each,
 * so they are added in a second pass, and the arena is reset for each request. */
#include "review/review.h"

#include <jansson.h>
#include <string.h>

#include "artifact/adapter.h"
#include "base/text/text.h"
#include "client/documents/documents.h"
#include "client/read/cluster.h"
#include "client/workflow/discussion.h"
#include "client/workflow/notes.h"
#include "client/workflow/register/contents.h"
#include "diff/diff.h"
#include "diff/diff_print.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "formats/event/level.h"
#include "governance/eligibility/notice.h"
#include "log/cluster.h"
#include "output/out.h"
#include "review/document_view.h"
#include "review/dossier.h"
#include "review/dossier_work.h"
#include "review/retractions.h"

/* ---- questions and answers --------------------------------------------------------------- */

static bool is_by(const struct history_event *item, const char *me)
{
    return item != NULL && me[0] != '\0' &&
           (strcmp(item->event.actor, me) == 0 || strcmp(item->event.on_behalf_of, me) == 0);
}

static json_t *entry_of(const struct history_event *item, bool answered)
{
    const struct event *event = &item->event;
    const struct event_ref *question = event_ref(event, REL_CAUSED_BY);

    return json_pack(
        "{s:o, s:o, s:s, s:o, s:s*, s:o}", "event", out_json_hash(event->hash.bytes), "index",
        out_json_number(item->index), "by", event->actor, "time", out_json_time(item->time_ms),
        "file", text_or_null(event->transition.file), question == NULL ? "answered" : "answers",
        question == NULL ? json_boolean(answered) : out_json_hash(question->event_hash.bytes));
}

static void add_thread(const struct history *history, const struct history_event *request,
                       const char *me, json_t *row)
{
    const bool is_author =
        is_by(request, me) || is_by(history_newest(history, EVENT_VERSION_REGISTERED), me);
    const struct history_event next = {
        .index = UINT64_MAX,
        .event = {.type = EVENT_APPROVAL_REQUESTED,
                  .environment = out_text_in(row, "environment")}};
    json_t *list = json_array();
    json_int_t unanswered = 0;

    if (request == NULL) request = &next; /* which would inherit the open questions */
    for (uint32_t i = 0; i < history->count; i++) {
        const struct history_event *item = &history->events[i];

        if (!discussion_has(history, request, &item->event)) continue;
        const bool waits = event_ref(&item->event, REL_CAUSED_BY) == NULL &&
                           !discussion_is_answered(history, request, &item->event);

        out_push(list, entry_of(item, !waits));
        unanswered += waits ? 1 : 0;
        if (waits && is_author && !is_by(item, me)) out_put(row, "to_answer", json_true());
    }
    if (json_array_size(list) > 0) {
        (void)json_object_set(row, "discussion", list);
        out_put(row, "unanswered", json_integer(unanswered));
    }
    json_decref(list);
}

/* ---- metrics ----------------------------------------------------------------------------- */

/* Add `metrics`, and `version_in_use` and `metrics_omitted` if they apply, to a request. */
static void add_metrics(const struct tally_approval_metrics *metrics, json_t *row)
{
    json_t *list = json_array();

    for (size_t i = 0; i < metrics->count; i++) {
        const struct tally_metric *metric = &metrics->items[i];

        out_push_pack(list, "{s:s, s:s, s:s, s:s*, s:s*, s:s*, s:s*, s:s*, s:s*}", "category",
                      metric->category, "suite", metric->suite, "name", metric->name, "group",
                      text_or_null(metric->group), "value", text_or_null(metric->value),
                      "value_in_use", text_or_null(metric->value_in_use), "threshold",
                      text_or_null(metric->threshold), "limit", text_or_null(metric->limit),
                      "outcome", text_or_null(metric->outcome));
    }
    out_put(row, "metrics", list);
    out_set_text(row, "version_in_use", metrics->version_in_use);
    if (metrics->omitted > 0) out_put(row, "metrics_omitted", json_integer(metrics->omitted));
}

/* ---- requests ---------------------------------------------------------------------------- */

struct inbox {
    const struct review_query *query;
    struct tally_client *client;
    struct arena *arena;
    struct tally_diag *diag;
    const struct documents *store; /* NULL: every document is missing */
    const char *me;                /* principal/<id>; "" shows every request */
    json_t *requests;              /* open requests, oldest first */
    json_t *stuck;                 /* requests that can no longer be completed */
    json_t *others;
    uint32_t hidden; /* requests that are not for me */
    uint32_t level;  /* the ledger's feature level; 0: not asked yet */
};

/* Returns why the request is not waiting for this principal, or NULL if it is. */
static const char *not_for_me(const struct inbox *inbox, const struct tally_approval *request)
{
    if (request->waits || inbox->me[0] == '\0') return NULL;
    for (size_t i = 0; i < request->votes_count; i++)
        if (strcmp(request->votes[i].by, inbox->me) == 0) return "you have already approved it";
    return strcmp(request->by, inbox->me) == 0 ? "you made this request"
                                               : "your approval would not count";
}

/* Returns the text after `prefix`, or NULL if it does not start with `prefix`. */
static const char *behind(const char *text, const char *prefix)
{
    return text_begins(text, prefix) ? text + strlen(prefix) : NULL;
}

static void add_warning(json_t *row, json_t *type, json_t *text)
{
    out_append(row, "warnings", json_pack("{s:o, s:o}", "type", type, "text", text));
}

/* If the demand is a notice, put it into the row and return true. Its prefix and the type of
 * its warning are part of the protocol (notice.h), and the rest of its text is never
 * searched. */
static bool add_notice(const struct tally_demand *demand, json_t *row)
{
    const char *tier = behind(demand->text, NOTICE_TIER);
    const char *warning = behind(demand->text, NOTICE_WARNING);
    const char *text = warning == NULL ? NULL : strstr(warning, ": ");

    if (tier != NULL) out_put(row, "tier", json_string(tier));
    if (text != NULL)
        add_warning(row, json_stringn(warning, (size_t)(text - warning)),
                    json_string(text + strlen(": ")));
    return tier != NULL || text != NULL;
}

/* Adds the policy's requirements and, for each, the part that is unmet ("" if none). */
static void add_demands(const struct tally_approval *request, json_t *row)
{
    json_t *asks = json_array(), *lacks = json_array();

    out_put(row, "warnings", json_array());
    for (size_t i = 0; i < request->demands_count; i++) {
        if (add_notice(&request->demands[i], row)) continue;
        out_push(asks, json_string(request->demands[i].text));
        out_push(lacks, json_string(request->demands[i].lacks));
    }
    out_put(row, "policy_asks", asks);
    out_put(row, "policy_lacks", lacks);
    out_put(row, "approvals_missing", json_integer(request->votes_missing));
}

static struct records records_of(const struct inbox *inbox)
{
    return (struct records){cluster_of(inbox->client), inbox->arena, inbox->diag};
}

/* Repeats the registration's warning. A base can also be known by its recorded hub id. */
static enum tally_err warn_of_base(struct inbox *inbox, const json_t *dossier, json_t *row)
{
    const char *base = out_text_in(json_object_get(dossier, "base"), "subject"),
               *named = out_text_in(json_object_get(dossier, "config"), "base_name");
    const struct event *registered = NULL;
    struct history history;

    if (!adapter_base_differs(base, named)) return TALLY_OK;
    const enum tally_err err =
        records_of_subject(records_of(inbox), base, &history, &registered);
    const char *id =
        registered == NULL ? NULL : event_value_text(registered->bytes, "name", inbox->arena);

    if (id == NULL || adapter_base_differs(id, named))
        add_warning(row, json_string("other_base"),
                    json_sprintf("the configuration calls the base '%s', but %s looks like a "
                                 "different model",
                                 named, base));
    return err;
}

/* Approving prompts also lets the files of their source run. */
static enum tally_err warn_of_source(struct inbox *inbox, const json_t *diff, json_t *row)
{
    const json_t *runs_on = json_object_get(diff, "runs_on"),
                 *to = json_object_get(runs_on, "to");
    const char *source = out_text_in(to, "version"),
               *environment = out_text_in(row, "environment");
    const struct tally_answer *answer = NULL;
    struct tally_hash root;

    if (runs_on == NULL || out_is(runs_on, "state", "same")) return TALLY_OK;
    if (json_object_get(diff, "from") != NULL)
        add_warning(row, json_string("other_source"), diff_source_summary(diff));
    if (behind(source, "model/") == NULL || strcmp(source, out_text_in(row, "version")) == 0 ||
        !out_hash_in(to, "manifest_root", &root))
        return TALLY_OK;
    const struct tally_question question = {
        .check = {.manifest_root = root.bytes, .environment = environment, .version = source}};
    const enum tally_err err =
        cluster_calls->answer(inbox->client, &question, &answer, inbox->diag);

    if (err != TALLY_OK) return err;
    if (answer->check.answer != TALLY_OK)
        add_warning(
            row, json_string("source_not_approved"),
            json_sprintf("%s has no approval that lets it run in %s; approving these prompts "
                         "lets its files run with them",
                         source, environment));
    cluster_calls->free_result(answer);
    return TALLY_OK;
}

/* Adds the diff from `other`, which may be NULL. If that is another version, it starts
 * `changes` with its summary. */
static enum tally_err add_diff(struct inbox *inbox, const json_t *dossier, const json_t *other,
                               json_t *row)
{
    const struct diff_query query = {other, dossier, inbox->store,
                                     !inbox->query->with_documents};
    json_t *active = json_object_get(row, "active"), *diff = NULL;
    const enum tally_err err =
        diff_read(inbox->client, &query, inbox->arena, &diff, inbox->diag);

    if (err != TALLY_OK) return err;
    out_put(row, "diff", diff);
    if (other == NULL || other == dossier) return TALLY_OK;
    json_t *changes = diff_summary(diff);

    dossier_compare(dossier, other, json_object_get(diff, "inputs"), changes);
    return json_object_set_new(active, "changes", changes) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* Adds the version that is in use in the environment, and the differences from it. The diff of
 * an unchanged renewal compares the version with itself. */
static enum tally_err add_active(struct inbox *inbox, const json_t *dossier, json_t *row)
{
    const char *in_use = out_text_in(row, "version_in_use");
    struct dossier_usage usage;
    enum tally_err err = dossier_active(records_of(inbox), out_text_in(row, "version"),
                                        out_text_in(row, "environment"), &usage);
    json_t *active = usage.active, *other = NULL;

    if (err == TALLY_OK) err = renewal_add(records_of(inbox), usage.itself, row);
    const bool unchanged = out_true_in(json_object_get(row, "last_approval"), "unchanged");

    if (unchanged && out_is(active, "endpoint", "")) { /* that one is merely approved */
        json_decref(active);
        active = NULL;
    }
    /* The node knows which version thresholds are compared with; an older node does not say. */
    if (err == TALLY_OK && in_use[0] != '\0' &&
        strcmp(in_use, out_text_in(active, "version")) != 0) {
        json_decref(active);
        active = json_pack("{s:s}", "version", in_use);
    }
    if (err == TALLY_OK && active != NULL) {
        err = dossier_read(inbox->client, out_text_in(active, "version"), NULL, false,
                           inbox->arena, &other, inbox->diag);
        (void)json_object_set(active, "results", json_object_get(other, "results"));
        (void)json_object_set(active, "other_results", json_object_get(other, "other_results"));
        (void)json_object_set(row, "active", active);
    }
    if (err == TALLY_OK && (other != NULL || !unchanged))
        err = add_diff(inbox, dossier, other, row);
    if (err == TALLY_OK && unchanged) err = add_diff(inbox, dossier, dossier, row);
    if (err == TALLY_OK) err = warn_of_source(inbox, json_object_get(row, "diff"), row);
    json_decref(other);
    json_decref(active);
    return err;
}

/* Returns the fields that every request has. */
static json_t *row_of(const struct tally_approval *request)
{
    const char *model = request->version + strlen("model/");
    /* "--version=m/1 --environment=production", as the answering commands take it. */
    json_t *options =
        json_sprintf("--version=%.*s/%s --environment=%s", (int)strcspn(model, "/"), model,
                     strrchr(request->version, '/') + 1, request->environment);
    json_t *votes = json_array();

    for (size_t i = 0; i < request->votes_count; i++) {
        const struct tally_vote *vote = &request->votes[i];

        out_push_pack(votes, "{s:s, s:o, s:o, s:s*}", "by", vote->by, "time",
                      out_json_time(vote->time_ms), "event", out_json_hash(vote->event), "lost",
                      text_or_null(vote->lost));
    }
    return json_pack("{s:o, s:s, s:s, s:s, s:o, s:o*, s:o, s:o}", "request",
                     out_json_hex(request->request, 32), "version", request->version,
                     "environment", request->environment, "by", request->by, "time",
                     out_json_time(request->time_ms), "expires",
                     request->expires_ms == 0 ? NULL : out_json_time(request->expires_ms),
                     "approvals", votes, "options", options);
}

/* Inserts a row in time order, because nodes return requests unordered. */
static void insert_by_time(json_t *list, json_t *row)
{
    const char *time = out_text_or_null(row, "time");
    size_t at = json_array_size(list);

    while (at > 0 && strcmp(time, out_text_or_null(json_array_get(list, at - 1), "time")) < 0)
        at--;
    (void)json_array_insert_new(list, at, row);
}

/* If the request has a discussion, add these members to its row:
 *
 *   discussion  [{event, index, by, time, file, answers, answered}], oldest first. An answer
 *               has `answers`, the hash of its question, and a question has `answered`.
 *   unanswered  the number of questions that nobody but their writer has answered
 *   to_answer   true if `me` made the request or registered the version, and somebody else's
 *               question is unanswered; otherwise absent */
static enum tally_err add_discussion(struct inbox *inbox, json_t *row)
{
    const struct cluster cluster = cluster_of(inbox->client);
    const char *version = out_text_in(row, "version");
    struct history history;
    struct tally_hash request;
    enum tally_err err =
        inbox->level == 0 ? cluster_level(cluster, &inbox->level, inbox->diag) : TALLY_OK;

    if (err != TALLY_OK || inbox->level < LEVEL_EVIDENCE) return err;
    arena_reset(inbox->arena);
    err = history_read(cluster, version, EVENT_APPROVAL_COMMENTED, inbox->arena, &history,
                       inbox->diag);
    if (err != TALLY_OK || history.count == 0 || !out_hash_in(row, "request", &request))
        return err;
    err = search_without_results(cluster, version, inbox->arena, &history, inbox->diag);
    if (err == TALLY_OK) add_thread(&history, history_find(&history, &request), inbox->me, row);
    return err;
}

static enum tally_err add_request(struct inbox *inbox, const struct tally_approval *request,
                                  const struct tally_approval_metrics *metrics)
{
    static const uint8_t none[TALLY_HASH_BYTES];
    const char *why = not_for_me(inbox, request);
    const bool is_mine = strcmp(request->by, inbox->me) == 0;
    const bool is_stuck = request->stuck[0] != '\0';
    const bool is_ready = request->votes_missing == 0;
    const bool all = inbox->query->all || inbox->query->version != NULL;
    json_t *row;

    if (memcmp(request->request, none, sizeof none) == 0 &&
        (!inbox->query->unrequested || json_array_size(inbox->requests) > 0))
        return TALLY_OK; /* only a status, which follows the requests */
    if (inbox->query->environment != NULL &&
        strcmp(inbox->query->environment, request->environment) != 0)
        return TALLY_OK;
    row = row_of(request);
    if (row == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = is_stuck ? TALLY_OK : add_discussion(inbox, row);

    if (err != TALLY_OK || (!all && why != NULL && !(is_mine && (is_stuck || is_ready)) &&
                            json_object_get(row, "to_answer") == NULL)) {
        inbox->hidden++;
        json_decref(row);
        return err;
    }
    if (is_stuck) {
        out_put(row, "why", json_string(request->stuck));
        out_put(row, "again", json_boolean(request->again));
        insert_by_time(inbox->stuck, row);
        return TALLY_OK;
    }
    if (why != NULL) out_put(row, "not_for_you", json_string(why));
    if (is_ready) out_put(row, "ready", json_true());
    if (memcmp(request->transition, none, sizeof none) != 0)
        out_put(row, "renewal", json_true());
    add_demands(request, row);
    if (metrics != NULL) add_metrics(metrics, row);
    insert_by_time(inbox->requests, row);
    return TALLY_OK;
}

/* Adds an emergency review, an erasure that is due, or a recipe to approve. */
static void add_duty(struct inbox *inbox, const struct tally_duty *duty)
{
    const char *command = duty->type == EVENT_BREAKGLASS_OPENED ? "breakglass review --incident"
                          : duty->type == EVENT_ERASURE_REQUESTED ? "erase execute --subject"
                          : duty->type == EVENT_RECIPE_PROPOSED   ? "recipe approve --recipe"
                                                                  : NULL;

    if (command == NULL) return; /* of a newer node */
    out_push_pack(inbox->others, "{s:s, s:s, s:s, s:o, s:o}", "event",
                  event_type_name(duty->type), "subject", duty->subject, "by",
                  out_actor(duty->by), "due", out_json_time(duty->due_ms), "answer",
                  json_sprintf("tally %s=%s", command, duty->subject));
}

static enum tally_err list_all(struct inbox *inbox)
{
    struct pages pages = {cluster_of(inbox->client), .diag = inbox->diag};
    const struct tally_approvals_query query = {
        .version = inbox->query->version,
        .person = inbox->me,
        .environment = inbox->query->unrequested ? inbox->query->environment : NULL};

    while (pages_approvals(&pages, query)) {
        const struct tally_approvals_result *result = pages.approvals;

        for (size_t i = 0; i < result->approvals_count && pages.err == TALLY_OK; i++)
            pages.err = add_request(inbox, &result->approvals[i],
                                    result->metrics == NULL ? NULL : &result->metrics[i]);
        for (size_t i = 0; i < result->duties_count; i++) add_duty(inbox, &result->duties[i]);
    }
    return pages.err;
}

/* ---- documents and names ----------------------------------------------------------------- */

/* Adds documents and names to the JSON of review_read().
 *
 * Each document is a view (document_view.h). The functions allocate in the arena, and fail with
 * the errors of the client or TALLY_E_NO_MEMORY. One thread. */

/* The allowed events of one subject that a review shows, and the erasures of its documents. */
struct work {
    const struct inbox *inbox;
    struct history history;
    struct erasure_index erasures;
    enum tally_err err; /* the first failure */
};

static struct work work_on(const struct inbox *inbox, const char *subject)
{
    struct work work = {.inbox = inbox};

    work.err = search_without_results(cluster_of(inbox->client), subject, inbox->arena,
                                      &work.history, inbox->diag);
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
        work->err = event_documents(&item->event, work->inbox->arena, &named);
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
    json_t *view = document_view(work->inbox->store, named, is_erased(work, item, named));
    if (view == NULL) work->err = TALLY_E_NO_MEMORY;
    return view;
}

/* Sets `documents` to the event's documents, except for a reason, which has its own key. */
static void add_views(struct work *work, const struct history_event *item, json_t *object)
{
    const struct event_documents documents = documents_of(work, item);
    json_t *list = json_array();

    for (uint32_t i = 0; i < documents.count; i++) {
        const struct event_document *named = &documents.items[i];

        if (strcmp(named->role, NOTES_REASON) == 0 &&
            item->event.type == EVENT_APPROVAL_REQUESTED)
            continue;
        if (json_array_append_new(list, document_view(work->inbox->store, named,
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
    const struct documents *store = work->inbox->store;
    struct document text = {0}, list = {0};
    const bool proven =
        card != NULL && files != NULL && artifact != NULL &&
        !is_erased(work, registered, files) &&
        documents_get(store, &card->id, &text, NULL) == TALLY_OK &&
        documents_get(store, &files->id, &list, NULL) == TALLY_OK &&
        model_card_is_proven(&text, &list, &artifact->files_root, work->inbox->arena);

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
        out_put(entry, "comment", view_of(work, event_in(work, entry, "event"), NOTES_COMMENT));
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
static enum tally_err add_change(const struct inbox *inbox, const struct event *asked,
                                 json_t *request)
{
    const struct event_ref *cause = event_ref(asked, REL_CAUSED_BY);
    struct history_event item;

    if (cause == NULL) return TALLY_OK;
    const enum tally_err err = history_event(cluster_of(inbox->client), &cause->event_hash,
                                             inbox->arena, &item, inbox->diag);
    if (err == TALLY_E_NOT_FOUND) return TALLY_OK; /* that event was denied */
    if (err != TALLY_OK || item.event.type != EVENT_CHANGE_REQUESTED) return err;
    struct work work = work_on(inbox, item.event.subject);
    out_put_pack(request, "change", "{s:s, s:s*, s:s*, s:s, s:o, s:o*}", "subject",
                 item.event.subject, "model",
                 event_value_text(item.event.bytes, "model", inbox->arena), "kind",
                 event_value_text(item.event.bytes, "kind", inbox->arena), "by",
                 item.event.actor, "time", out_json_time(item.time_ms), "rationale",
                 view_of(&work, &item, "rationale_digest"));
    return work_end(&work);
}

static void read_result(struct work *work, const json_t *result)
{
    const struct inbox *inbox = work->inbox;
    struct tally_hash hash;

    /* The erasures of another version's documents are not known here. */
    if (work->err == TALLY_OK && out_is(result, "version", "") &&
        out_hash_in(result, "event", &hash))
        work->err = search_add_event(cluster_of(inbox->client), &hash, inbox->arena,
                                     &work->history, inbox->diag);
}

/* Adds the results whose documents or comments are shown to the history. */
static void read_results(struct work *work, json_t *facts)
{
    enum { COMMENTS_MAX = 64 };
    const struct history_search commented = {.subject = out_text_in(facts, "version"),
                                             .types = SEARCH_RESULTS,
                                             .terms = SEARCH_TERM(term_of_text(TERM_COMMENT))};
    bool cut = false;

    if (work->err == TALLY_OK)
        work->err = records_add(records_of(work->inbox), &commented, COMMENTS_MAX,
                                &work->history, &cut);
    if (cut)
        dossier_limit(facts, "only the newest %d comments on results are shown", COMMENTS_MAX);
    JSON_EACH (json_object_get(facts, "results"), result) read_result(work, result);
    JSON_EACH (json_object_get(facts, "other_results"), result)
        if (out_true_in(result, "blocks")) read_result(work, result);
}

/* Add `reason` to a request. If the request has `facts`, also add `change` {subject, kind, by,
 * time, rationale}, `model_card` (with `proven`), `comments` [{event, type, by, time,
 * comment}], and `documents` to the request itself and to each of its results. Each entry of
 * its `discussion` gets a `comment`. */
static enum tally_err review_documents_add(const struct inbox *inbox, struct json_t *request)
{
    struct work work = work_on(inbox, out_text_in(request, "version"));
    json_t *facts = json_object_get(request, "facts");

    if (facts != NULL) read_results(&work, facts);
    const struct history_event *asked = event_in(&work, request, "request");

    out_put(request, "reason", view_of(&work, asked, NOTES_REASON));
    if (facts == NULL) return work_end(&work);
    add_views(&work, asked, request);
    if (work.err == TALLY_OK)
        work.err = dossier_retractions_explain(records_of(inbox), inbox->store, facts);
    add_card(&work, request);
    add_comments(&work, asked, request);
    JSON_EACH (json_object_get(facts, "results"), result) {
        add_views(&work, event_in(&work, result, "event"), result);
    }
    JSON_EACH (json_object_get(facts, "other_results"), result) {
        if (out_true_in(result, "blocks"))
            add_views(&work, event_in(&work, result, "event"), result);
    }
    return work_end(&work) == TALLY_OK && asked != NULL
               ? add_change(inbox, &asked->event, request)
               : work.err;
}

enum tally_err review_add_naming(void *index, const struct history_event *item)
{
    return naming_add(index, item->index, &item->event);
}

static enum tally_err load_subject(void *context, struct naming_index *index,
                                   const char *subject)
{
    const struct inbox *inbox = context;
    const struct history_search search = {subject, .types = naming_types};
    struct history history = {0};
    enum tally_err err = records_add(records_of(inbox), &search, SEARCH_ALL, &history, NULL);

    for (uint32_t i = 0; i < history.count && err == TALLY_OK; i++)
        err = review_add_naming(index, &history.events[i]);
    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

/* ---- the review -------------------------------------------------------------------------- */

/* Adds the facts that need look-ups of the version. */
static enum tally_err add_facts(struct inbox *inbox, json_t *row)
{
    const struct documents *readable = inbox->query->with_documents ? inbox->store : NULL;
    json_t *dossier = NULL;
    enum tally_err err = dossier_read(inbox->client, out_text_in(row, "version"),
                                      out_text_in(row, "environment"), true, inbox->arena,
                                      &dossier, inbox->diag);

    if (err != TALLY_OK) return err;
    if (json_object_set_new(row, "facts", dossier) != 0) return TALLY_E_NO_MEMORY;
    err = add_active(inbox, dossier, row);
    if (err == TALLY_OK) err = warn_of_base(inbox, dossier, row);
    if (err == TALLY_OK) err = stopped_prompts_warn(records_of(inbox), readable, row);
    dossier_warn(dossier, json_object_get(row, "warnings"));
    return err;
}

/* Also adds `names` (principal/<id> -> name) for the principals that occur in the review. */
static enum tally_err add_documents(struct inbox *inbox, json_t *review)
{
    struct naming_index index = {.load = load_subject, .context = inbox};

    JSON_EACH (json_object_get(review, "requests"), request) {
        arena_reset(inbox->arena);
        const enum tally_err err = review_documents_add(inbox, request);
        if (err != TALLY_OK) return err;
    }
    out_put(review, "names", document_view_names(&index, inbox->store, review));
    naming_free(&index);
    return index.err;
}

enum tally_err review_read(struct tally_client *client, const struct review_query *query,
                           struct json_t **ret_review, struct tally_diag *diag)
{
    struct inbox inbox = {.query = query,
                          .client = client,
                          .diag = diag,
                          .store = query->store,
                          .me = query->person == NULL ? "" : query->person,
                          .requests = json_array(),
                          .stuck = json_array(),
                          .others = json_array()};
    struct documents store;
    enum tally_err err = arena_open(0, &inbox.arena);

    if (err == TALLY_OK) err = list_all(&inbox);
    if (err == TALLY_OK && query->with_documents && query->store == NULL)
        err = diff_choose_store(client, query->documents_client, query->documents, &store,
                                &inbox.store, diag);
    const size_t count = json_array_size(inbox.requests);
    const bool brief =
        query->without_facts || (query->brief && query->version == NULL && count > 1);

    for (size_t i = 0; err == TALLY_OK && !brief && i < count; i++) {
        arena_reset(inbox.arena);
        err = add_facts(&inbox, json_array_get(inbox.requests, i));
    }
    json_t *review =
        json_pack("{s:o, s:o, s:o, s:i}", "requests", inbox.requests, "stuck", inbox.stuck,
                  "others", inbox.others, "hidden", (int)inbox.hidden);
    if (err == TALLY_OK && query->with_documents) err = add_documents(&inbox, review);
    arena_close(inbox.arena);
    if (err == TALLY_OK)
        *ret_review = review;
    else
        json_decref(review);
    return err;
}
