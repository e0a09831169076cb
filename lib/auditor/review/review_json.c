/* The keys are set in their released order. out_put() and out_set_text() leave out a member
 * whose value is absent. */
#include "auditor/review/review_json.h"

#include <jansson.h>

#include "auditor/review/concerns.h"
#include "auditor/review/dossier_json.h"
#include "auditor/review/review_names.h"
#include "auditor/status/facts_json.h"
#include "client/read/cause_json.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "output/out.h"

/* Sets a member that is either true or absent. */
static void put_flag(json_t *object, const char *key, bool is_set)
{
    if (is_set) out_put(object, key, json_true());
}

static json_t *texts_json(const struct dossier_texts *texts)
{
    return out_json_texts(texts->items, texts->count);
}

/* ---- what the ledger says about a request ---- */

static json_t *vote_json(const struct review_vote *vote)
{
    json_t *object = dossier_act_json(&vote->act);

    out_set_text(object, "lost", vote->lost);
    return object;
}

static json_t *heading_json(const struct review_heading *heading)
{
    json_t *object = json_object();

    out_put(object, "request", out_json_hash(heading->act.event.bytes));
    out_put(object, "version", json_string(heading->version));
    out_put(object, "environment", json_string(heading->environment));
    out_put(object, "by", json_string(heading->act.by));
    out_put(object, "time", out_json_time(heading->act.time_ms));
    if (heading->expires_ms != 0)
        out_put(object, "expires", out_json_time(heading->expires_ms));
    out_put(object, "approvals", json_array());
    for (size_t i = 0; i < heading->votes_count; i++)
        out_append(object, "approvals", vote_json(&heading->votes[i]));
    out_putf(object, "options", "--version=%s", heading->arguments);
    return object;
}

static json_t *warning_json(const struct review_warning *warning)
{
    const struct tally_cause *cause = warning->cause;

    if (cause != NULL)
        return cause_warning_json(
            &(struct tally_warning){warning->type, warning->text, cause->record}, cause);
    json_t *object = json_pack("{s:s, s:s}", "type", warning->type, "text", warning->text);

    if (warning->has_index) out_put(object, "index", out_json_number(warning->index));
    out_set_text(object, "suite", warning->suite);
    return object;
}

static void put_warnings(json_t *object, const struct review_warning *warnings, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) out_push(list, warning_json(&warnings[i]));
    out_put(object, "warnings", list);
}

/* The three lists are parallel, so a requirement that is met lacks "". */
static void put_demands(json_t *object, const struct review_request *request)
{
    json_t *asks = json_array();
    json_t *lacks = json_array();
    json_t *facts = json_array();

    for (size_t i = 0; i < request->demands_count; i++) {
        const struct review_demand *demand = &request->demands[i];

        out_push(asks, json_string(demand->text));
        out_push(lacks, json_string(demand->lacks == NULL ? "" : demand->lacks));
        out_push(facts, facts_json_put_demand(json_object(), &demand->facts));
    }
    out_put(object, "policy_asks", asks);
    out_put(object, "policy_lacks", lacks);
    out_put(object, "policy_facts", facts);
}

json_t *review_metric_json(const struct tally_metric *metric)
{
    json_t *object = json_object();

    out_put(object, "category", json_string(metric->category));
    out_put(object, "suite", json_string(metric->suite));
    out_put(object, "name", json_string(metric->name));
    out_set_text(object, "group", metric->group);
    out_set_text(object, "value", metric->value);
    out_set_text(object, "value_in_use", metric->value_in_use);
    out_set_text(object, "threshold", metric->threshold);
    out_set_text(object, "limit", metric->limit);
    out_set_text(object, "outcome", metric->outcome);
    return object;
}

static void put_metrics(json_t *object, const struct review_metrics *metrics)
{
    json_t *list = json_array();

    for (size_t i = 0; i < metrics->count; i++)
        out_push(list, review_metric_json(&metrics->items[i]));
    out_put(object, "metrics", list);
    out_set_text(object, "version_in_use", metrics->version_in_use);
    if (metrics->omitted > 0)
        out_put(object, "metrics_omitted", out_json_number(metrics->omitted));
}

/* ---- concerns ---- */

static json_t *concern_json(const struct review_concern *concern)
{
    json_t *object = json_object();

    out_set_text(object, "kind", concern_kind_word(concern->kind));
    out_set_text(object, "severity", concern_severity_word(concern->severity));
    out_put(object, "text", json_string(concern->text));
    out_set_text(object, "type", concern->type);
    out_set_text(object, "subject", concern->subject);
    out_set_text(object, "suite", concern->suite);
    out_set_text(object, "metric", concern->metric);
    out_set_text(object, "file", concern->file);
    out_set_text(object, "requirement", concern->requirement);
    if (!hash_is_zero(&concern->event))
        out_put(object, "event", out_json_hash(concern->event.bytes));
    if (concern->has_record) out_put(object, "record", out_json_number(concern->record));
    if (concern->count > 0) out_put(object, "count", out_json_number(concern->count));
    return object;
}

static void put_concerns(json_t *object, const struct review_request *request)
{
    struct region *region = region_open();
    const struct review_concerns concerns = concerns_of(request, region);
    json_t *list = json_array();

    for (size_t i = 0; i < concerns.count; i++)
        out_push(list, concern_json(&concerns.items[i]));
    out_put(object, "concerns", list);
    region_close(region);
}

/* ---- questions and answers ---- */

static json_t *message_json(const struct review_message *message)
{
    json_t *object = json_object();

    out_put(object, "event", out_json_hash(message->act.event.bytes));
    out_put(object, "index", out_json_number(message->index));
    out_put(object, "by", json_string(message->act.by));
    out_put(object, "time", out_json_time(message->act.time_ms));
    out_set_text(object, "file", message->file);
    if (message->kind == REVIEW_ANSWER)
        out_put(object, "answers", out_json_hash(message->question.bytes));
    else
        out_put(object, "answered", json_boolean(message->kind == REVIEW_ANSWERED_QUESTION));
    out_put(object, "comment", document_view_json(message->comment));
    return object;
}

static void put_discussion(json_t *object, const struct review_discussion *discussion)
{
    if (discussion->count == 0) return;
    put_flag(object, "to_answer", discussion->to_answer);
    for (size_t i = 0; i < discussion->count; i++)
        out_append(object, "discussion", message_json(&discussion->items[i]));
    out_put(object, "unanswered", out_json_number(discussion->unanswered));
}

/* ---- the facts ---- */

static json_t *renewal_entry_json(const struct renewal_entry *entry)
{
    json_t *object = dossier_act_json(&entry->act);

    out_put(object, "type", json_string(event_type_name(entry->type)));
    out_put(object, "subject", json_string(entry->subject));
    out_put(object, "text", json_string(entry->text));
    out_put(object, "index", out_json_number(entry->index));
    out_put(object, "count", out_json_number(entry->count));
    out_put(object, "breach", json_boolean(entry->is_open_breach));
    out_set_text(object, "note", entry->note);
    return object;
}

static void put_later(json_t *object, const char *key, const struct later_records *later)
{
    json_t *list = json_array();

    if (later->limits.count > 0) out_put(object, "limits", texts_json(&later->limits));
    for (size_t i = 0; i < later->count; i++)
        out_push(list, renewal_entry_json(&later->items[i]));
    out_put(object, key, list);
}

static json_t *renewal_json(const struct renewal *renewal)
{
    json_t *object = dossier_act_json(&renewal->approval);

    out_set_text(object, "recipe", renewal->recipe);
    out_set_text(object, "stopped", renewal->stopped);
    out_put(object, "unchanged", json_boolean(renewal->is_unchanged));
    put_later(object, "since", &renewal->since);
    return object;
}

static json_t *active_json(const struct review_active *active)
{
    json_t *object = json_object();

    out_put(object, "version", json_string(active->facts->version));
    out_set_text(object, "endpoint", active->endpoint);
    out_put(object, "results", dossier_results_json(&active->facts->results));
    out_put(object, "other_results", dossier_results_json(&active->facts->other_results));
    out_put(object, "changes", texts_json(&active->changes));
    return object;
}

static void put_facts(json_t *object, const struct review_request *request)
{
    out_put(object, "facts", dossier_json(request->facts));
    if (request->last_approval != NULL)
        out_put(object, "last_approval", renewal_json(request->last_approval));
    if (request->active != NULL) out_put(object, "active", active_json(request->active));
    out_put(object, "diff", json_incref(request->diff));
}

/* ---- documents ---- */

static json_t *card_json(const struct review_card *card)
{
    json_t *object = document_view_json(card->view);

    if (card->view->state == DOCUMENT_VIEW_PRESENT)
        out_put(object, "proven", json_boolean(card->is_proven));
    put_flag(object, "template", card->is_template);
    return object;
}

static json_t *comment_json(const struct review_comment *comment)
{
    json_t *object = json_object();

    out_put(object, "event", out_json_hash(comment->act.event.bytes));
    out_put(object, "type", json_string(event_type_name(comment->type)));
    out_put(object, "by", json_string(out_actor(comment->act.by)));
    out_put(object, "time", out_json_time(comment->act.time_ms));
    out_put(object, "comment", document_view_json(comment->view));
    return object;
}

static json_t *change_json(const struct review_change *change)
{
    json_t *object = json_object();

    out_put(object, "subject", json_string(change->subject));
    out_set_text(object, "model", change->model);
    out_set_text(object, "kind", change->kind);
    out_put(object, "by", json_string(change->act.by));
    out_put(object, "time", out_json_time(change->act.time_ms));
    out_put(object, "rationale", document_view_json(change->rationale));
    return object;
}

static void put_documents(json_t *object, const struct review_documents *documents)
{
    json_t *comments = json_array();

    out_put(object, "documents", document_views_json(&documents->attached));
    if (documents->card.view != NULL)
        out_put(object, "model_card", card_json(&documents->card));
    for (size_t i = 0; i < documents->comments_count; i++)
        out_push(comments, comment_json(&documents->comments[i]));
    out_put(object, "comments", comments);
    review_jobs_put_json(object, &documents->jobs);
    if (documents->change != NULL) out_put(object, "change", change_json(documents->change));
}

/* ---- the review ---- */

static json_t *request_json(const struct review_request *request)
{
    json_t *object = heading_json(&request->heading);

    put_discussion(object, &request->discussion);
    out_set_text(object, "not_for_you", review_turn_text(request->turn));
    put_flag(object, "voted", request->turn == REVIEW_ALREADY_APPROVED);
    put_flag(object, "ready", request->votes_missing == 0);
    put_flag(object, "renewal", request->is_renewal);
    put_warnings(object, request->warnings, request->warnings_count);
    out_set_text(object, "tier", request->tier);
    put_demands(object, request);
    out_put(object, "approvals_missing", out_json_number(request->votes_missing));
    if (request->has_metrics) put_metrics(object, &request->metrics);
    if (request->facts != NULL) put_facts(object, request);
    out_put(object, "reason", document_view_json(request->reason));
    if (request->documents != NULL) put_documents(object, request->documents);
    put_concerns(object, request);
    return object;
}

static json_t *stuck_json(const struct review_stuck *stuck)
{
    json_t *object = heading_json(&stuck->heading);

    out_put(object, "why", json_string(stuck->why));
    out_put(object, "again", json_boolean(stuck->may_ask_again));
    return object;
}

static json_t *duty_json(const struct review_duty *duty)
{
    json_t *object = json_object();

    out_put(object, "event", json_string(event_type_name(duty->type)));
    out_put(object, "subject", json_string(duty->subject));
    out_put(object, "by", json_string(out_actor(duty->by)));
    out_put(object, "due", out_json_time(duty->due_ms));
    out_put(object, "answer", json_string(duty->command));
    return object;
}

static json_t *expiring_json(const struct expiring_approval *approval)
{
    return json_pack("{s:s, s:s, s:o, s:b}", "version", approval->version, "environment",
                     approval->environment, "expires", out_json_time(approval->expires_ms),
                     "superseded", approval->is_superseded);
}

static json_t *grant_json(const struct expiring_grant *grant)
{
    return json_pack("{s:s, s:s?, s:s?, s:s?, s:o}", "principal", grant->principal, "role",
                     grant->role, "scope", grant->scope, "events", grant->events, "expires",
                     out_json_time(grant->expires_ms));
}

/* Adds the names of the people in `object`, and passes it on or releases it. */
static enum tally_err finish_with_names(const struct review *review, json_t *object,
                                        json_t **ret_json, struct tally_diag *diag)
{
    *ret_json = NULL;
    if (review->names != NULL)
        out_put(object, "names", review_names_json(review->names, object));
    const enum tally_err err = review_names_error(review->names, diag);

    if (err != TALLY_OK) {
        json_decref(object);
        return err;
    }
    *ret_json = object;
    return TALLY_OK;
}

enum tally_err review_json(const struct review *review, struct json_t **ret_json,
                           struct tally_diag *diag)
{
    json_t *object = json_pack("{s:[], s:[], s:[]}", "requests", "stuck", "others");

    for (size_t i = 0; i < review->requests_count; i++)
        out_append(object, "requests", request_json(&review->requests[i]));
    for (size_t i = 0; i < review->stuck_count; i++)
        out_append(object, "stuck", stuck_json(&review->stuck[i]));
    for (size_t i = 0; i < review->duties_count; i++)
        out_append(object, "others", duty_json(&review->duties[i]));
    for (size_t i = 0; i < review->expiring.count; i++)
        out_append(object, "expiring", expiring_json(&review->expiring.items[i]));
    for (size_t i = 0; i < review->grants.count; i++)
        out_append(object, "expiring_grants", grant_json(&review->grants.items[i]));
    out_put(object, "hidden", out_json_number(review->hidden));
    return finish_with_names(review, object, ret_json, diag);
}

/* ---- a decided review ---- */

static json_t *decision_json(const struct review_decision *decision)
{
    json_t *object = dossier_act_json(&decision->act);

    out_put(object, "index", out_json_number(decision->index));
    out_set_text(object, "kind", review_decision_word(decision->kind));
    out_set_text(object, "environment", decision->environment);
    out_set_text(object, "cause", decision->cause);
    out_set_text(object, "recipe", decision->recipe);
    return object;
}

static json_t *since_json(const struct decided_since *since)
{
    json_t *object = json_object();

    out_put(object, "may_run", json_boolean(since->may_run));
    out_put(object, "why", json_string(since->why));
    put_warnings(object, since->warnings, since->warnings_count);
    out_put(object, "policy_version", out_json_number(since->policy_version));
    out_set_text(object, "version_live", since->version_live);
    out_set_text(object, "live_stopped", since->live_stopped);
    put_later(object, "records", &since->records);
    return object;
}

enum tally_err decided_json(const struct decided_review *decided, struct json_t **ret_json,
                            struct tally_diag *diag)
{
    const struct review *review = decided->review;
    json_t *request = request_json(&review->requests[0]);
    json_t *object = json_object();

    if (review->stuck_count > 0) out_set_text(request, "why", review->stuck[0].why);
    out_put(object, "decision", decision_json(decided->decisions.chosen));
    out_put(object, "size", out_json_number(decided->size));
    out_put(object, "policy_version", out_json_number(decided->policy_version));
    out_put(object, "votes_counted", json_boolean(decided->votes_counted));
    out_put(object, "review", request);
    out_put(object, "since", since_json(&decided->since));
    for (size_t i = 0; i < decided->decisions.count; i++)
        out_append(object, "decisions", decision_json(&decided->decisions.items[i]));
    return finish_with_names(review, object, ret_json, diag);
}
