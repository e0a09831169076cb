/* The functions here print a person as principal/<id>, and the output puts in the name.
 * Documents and compared files are written to the stream itself, so their texts stay as they
 * are. */
#include "auditor/review/review_print.h"

#include <jansson.h>
#include <string.h>

#include "auditor/compare/letters.h"
#include "auditor/diff/diff_print.h"
#include "auditor/review/concerns.h"
#include "auditor/review/dossier_print.h"
#include "auditor/review/review_answer.h"
#include "auditor/review/review_names.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "output/out.h"

enum { LINE_SIZE = 4096, TEXT_LINES_MAX = 40 };

static const char *text_or(const char *text, const char *absent)
{
    return text_or_null(text) == NULL ? absent : text;
}

/* Prints a document, which may be NULL, as the continuation of the previous line. */
static void print_below(struct output *output, const struct document_view *view)
{
    if (view != NULL) document_view_show(output->out, "           ", view, TEXT_LINES_MAX);
}

/* ---- the request and its purpose ---- */

static void print_heading(struct output *output, const struct review_heading *heading)
{
    const char *time = OUT_TIME_MS(heading->act.time_ms);

    out_line(output, "request", "%s for %s", heading->version, heading->environment);
    if (hash_is_zero(&heading->act.event))
        out_line(output, "  asked", "the promotion names no request");
    else if (heading->expires_ms == 0)
        out_line(output, "  asked", "by %s at %s", heading->act.by, time);
    else
        out_line(output, "  asked", "by %s at %s, until %s", heading->act.by, time,
                 OUT_TIME_MS(heading->expires_ms));
}

static void print_warnings(struct output *output, const struct review_request *request)
{
    struct region *region = region_open();
    const struct review_concerns concerns = concerns_of(request, region);
    const struct dossier_texts warnings =
        concerns_lines(&concerns,
                       CONCERN_BIT(CONCERN_FAILED_DATA_CHECK) | CONCERNS_WARNINGS |
                           CONCERNS_UNSEEN | CONCERN_BIT(CONCERN_PICKLE),
                       region);

    for (size_t i = 0; i < warnings.count; i++)
        out_line(output, "  warning", "%s", warnings.items[i]);
    region_close(region);
}

static void print_purpose(struct output *output, const struct review_request *request)
{
    const struct review_change *change = request->documents->change;

    if (request->reason == NULL)
        out_line(output, "  reason", "the request gives none");
    else
        document_view_show(output->out, "  reason   ", request->reason, TEXT_LINES_MAX);
    if (change != NULL) {
        out_line(output, "  change", "%s: %s for %s, by %s at %s", change->subject,
                 text_or(change->kind, ""), text_or(change->model, ""), change->act.by,
                 OUT_TIME_MS(change->act.time_ms));
        print_below(output, change->rationale);
    }
    dossier_print_documents(output, "  attached ", &request->documents->attached);
}

/* ---- the last approval, and the version in use ---- */

static void print_approval(struct output *output, const struct review_request *request)
{
    const struct renewal *last = request->last_approval;
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (last->is_unchanged)
        text_put(&text, "nothing has changed in its files since it was approved there");
    else
        text_put(&text, "the version was approved there");
    text_put(&text, " at %s", OUT_TIME_MS(last->approval.time_ms));
    if (last->recipe != NULL) text_put(&text, ", by the recipe %s", last->recipe);
    if (request->is_renewal)
        out_line(output, "  renewal", "%s; this replaces that approval", line);
    else
        out_line(output, "  earlier", "%s; that approval was withdrawn", line);
}

static void print_since(struct output *output, const struct later_records *later)
{
    if (later->count == 0 && later->limits.count == 0)
        out_line(output, "  since",
                 "no evaluation, monitoring report, incident or finding was found");
    for (size_t i = 0; i < later->count; i++) {
        const struct renewal_entry *entry = &later->items[i];

        out_line(output, "  since", "%s, by %s at %s", entry->text, out_actor(entry->act.by),
                 OUT_TIME_MS(entry->act.time_ms));
        if (entry->count > 1)
            out_line(output, "", "the newest of %s%zu such records",
                     later->limits.count > 0 ? "at least " : "", entry->count);
    }
    for (size_t i = 0; i < later->limits.count; i++)
        out_line(output, "  note", "%s", later->limits.items[i]);
}

static void print_renewal(struct output *output, const struct review_request *request)
{
    const struct renewal *last = request->last_approval;
    const struct review_active *active = request->active;

    print_approval(output, request);
    if (last->is_unchanged && request->facts->hosted != NULL)
        out_line(output, "", "Tally cannot see whether the provider has changed the model");
    if (last->stopped != NULL && request->is_past)
        out_line(output, "", "it was not allowed to run there: %s", last->stopped);
    else if (last->stopped != NULL)
        out_line(output, "", "it may not run there now: %s", last->stopped);
    if (active != NULL && !last->is_unchanged)
        out_line(output, "", "%s is in use there, and the changes below are those from it",
                 active->facts->version);
    else if (active != NULL && active->endpoint != NULL)
        out_line(output, "", "%s is in use there too", active->facts->version);
    print_since(output, &last->since);
}

/* Prints the changes that the diff does not print itself. The list begins with its summary. */
static void print_changes(struct output *output, const struct dossier_texts *changes,
                          const json_t *diff)
{
    json_t *summary = diff_summary(diff);

    for (size_t i = json_array_size(summary); i < changes->count; i++) {
        json_t *change = json_string(changes->items[i]);

        if (!diff_prints_change(diff, change))
            out_line(output, "  changes", "%s", changes->items[i]);
        json_decref(change);
    }
    json_decref(summary);
}

static void print_in_use(struct output *output, const struct review_active *active)
{
    if (active == NULL)
        out_line(output, "  in use", "no other version");
    else if (active->endpoint == NULL)
        out_line(output, "  in use", "%s", active->facts->version);
    else
        out_line(output, "  in use", "%s at %s", active->facts->version, active->endpoint);
}

static void print_comparison(struct output *output, const struct review_request *request,
                             enum diff_form form)
{
    if (request->active != NULL)
        print_changes(output, &request->active->changes, request->diff);
    diff_print(output, request->diff, form);
    diff_print_origins(output, request->diff, form);
}

/* ---- the model card and the licences ---- */

static bool is_missing(const struct document_view *view)
{
    return view != NULL && view->state == DOCUMENT_VIEW_MISSING;
}

/* With `folded`, the text of a verified card is left out. */
static void print_card(struct output *output, const struct review_request *request, bool folded)
{
    const struct review_card *card = &request->documents->card;

    if (card->view == NULL) {
        out_line(output, "  card", "the registration names no model card");
    } else if (card->view->state != DOCUMENT_VIEW_PRESENT) {
        document_view_show(output->out, "  card     ", card->view, TEXT_LINES_MAX);
    } else if (!card->is_proven) {
        out_line(output, "  card",
                 "named by the registration, but not verified as a file of the artifact");
        print_below(output, card->view);
    } else if (card->is_template) {
        out_line(output, "  card", "README.md is a template with unfilled sections");
    } else {
        out_line(output, "  card", "README.md, verified as a file of the artifact");
        if (!folded) print_below(output, card->view);
    }
    if (is_missing(request->reason) || is_missing(card->view))
        out_line(output, "  note",
                 "the author may use another document store; ask them to run 'tally documents "
                 "upload', or name the team's store with --documents or " DOCUMENTS_VARIABLE);
}

static void print_licences(struct output *output, const struct dossier *facts)
{
    for (size_t i = 0; i < facts->licences_count; i++) {
        const struct dossier_statement *licence = &facts->licences[i];

        if (licence->value == NULL)
            out_line(output, "  licence", "%s: none is recorded", licence->input);
        else if (licence->stated_by == NULL || strcmp(licence->input, licence->stated_by) == 0)
            out_line(output, "  licence", "%s: %s", licence->input, licence->value);
        else
            out_line(output, "  licence", "%s: %s, as stated for the same content in %s",
                     licence->input, licence->value, licence->stated_by);
    }
}

/* ---- the table of metrics ---- */

static const char *outcome_text(const struct tally_metric *metric)
{
    if (strcmp(metric->outcome, "too_few") == 0) return "TOO FEW";
    if (strcmp(metric->outcome, "lacking") == 0) return "NOT MEASURED";
    if (strcmp(metric->outcome, "no_baseline") == 0) return "NOTHING TO COMPARE WITH";
    if (strcmp(metric->outcome, REVIEW_NOT_JUDGED) == 0)
        return "not judged (no version is in use)";
    return strcmp(metric->outcome, "met") == 0 ? "met" : "MISSED";
}

static json_t *name_cell(const struct tally_metric *metric)
{
    const char *name = LETTERS(metric->name), *group = LETTERS(metric->group);

    if (strcmp(metric->threshold, "max_gap") == 0) return json_sprintf("%s (gap)", name);
    if (group[0] != '\0') return json_sprintf("%s (%s)", name, group);
    return json_string(name);
}

/* Returns a text such as "at least 0.9: met". */
static json_t *threshold_cell(const struct tally_metric *metric)
{
    char cell[LINE_SIZE];

    if (metric->threshold[0] == '\0') return json_string("-");
    (void)snprintf(cell, sizeof cell, "%s %s: %s", metric->threshold, metric->limit,
                   outcome_text(metric));
    char *underscore = strchr(cell, '_');

    if (underscore != NULL) *underscore = ' ';
    return json_string(cell);
}

/* Returns a row for out_table(). */
static json_t *cells_of(const struct tally_metric *metric)
{
    json_t *cells = json_array();

    out_pushf(cells, "%s %s", metric->category, metric->suite);
    out_push(cells, name_cell(metric));
    out_push(cells, json_string(text_or(metric->value, "-")));
    out_push(cells, json_string(text_or(metric->value_in_use, "-")));
    out_push(cells, threshold_cell(metric));
    return cells;
}

static void print_metrics_notes(struct output *output, const struct review_metrics *metrics)
{
    if (metrics->omitted > 0)
        out_line(output, "", "up to %u more metrics are not shown; see the evaluation's report",
                 metrics->omitted);
    if (metrics->version_in_use != NULL)
        out_line(output, "", "the values in use are those of %s", metrics->version_in_use);
}

static void print_metrics(struct output *output, const struct review_metrics *metrics)
{
    json_t *table = json_pack("[[sssss]]", "TEST", "METRIC", "VALUE", "IN USE", "THRESHOLD");

    for (size_t i = 0; i < metrics->count; i++) out_push(table, cells_of(&metrics->items[i]));
    out_table(output, "  metrics", table);
    print_metrics_notes(output, metrics);
}

/* Returns 0 for a threshold that is not met, 1 for any other threshold, and 2 without one. */
static int rank_of(const struct tally_metric *metric)
{
    if (metric->threshold[0] == '\0') return 2;
    return text_same(metric->outcome, "met") || text_same(metric->outcome, REVIEW_NOT_JUDGED);
}

/* Prints the rows that matter most, and counts the others. */
static void print_first_metrics(struct output *output, const struct review_metrics *metrics)
{
    enum { ROWS_MAX = 6, UNLIMITED_ROWS_MAX = 4, RANKS = 3 };
    json_t *table = json_pack("[[sssss]]", "TEST", "METRIC", "VALUE", "IN USE", "THRESHOLD");
    size_t left[RANKS] = {0};

    for (int rank = 0; rank < RANKS; rank++) {
        for (size_t i = 0; i < metrics->count; i++) {
            if (rank_of(&metrics->items[i]) != rank) continue;
            if (json_array_size(table) <= (rank == 2 ? UNLIMITED_ROWS_MAX : ROWS_MAX))
                out_push(table, cells_of(&metrics->items[i]));
            else
                left[rank]++;
        }
    }
    out_table(output, "  metrics", table);
    if (left[0] + left[1] > 0)
        out_line(output, "", "and %zu more with a threshold, %zu of them not met",
                 left[0] + left[1], left[0]);
    if (left[2] > 0) out_line(output, "", "and %zu more without a threshold", left[2]);
    print_metrics_notes(output, metrics);
}

/* ---- what other people decided and wrote ---- */

/* Returns the comment on an event, or NULL. */
static const struct document_view *comment_on(const struct review_request *request,
                                              const struct tally_hash *event)
{
    const struct review_documents *documents = request->documents;

    if (documents == NULL) return NULL;
    for (size_t i = 0; i < documents->comments_count; i++)
        if (hash_equal(&documents->comments[i].act.event, event))
            return documents->comments[i].view;
    return NULL;
}

static void print_decisions(struct output *output, const struct review_request *request)
{
    for (size_t i = 0; i < request->facts->rejections_count; i++) {
        const struct dossier_decision *rejection = &request->facts->rejections[i];

        out_line(output, "  rejected", "earlier by %s at %s: %s", rejection->act.by,
                 OUT_TIME_MS(rejection->act.time_ms), text_or(rejection->cause, ""));
        print_below(output, comment_on(request, &rejection->act.event));
    }
    for (size_t i = 0; i < request->heading.votes_count; i++) {
        const struct review_vote *vote = &request->heading.votes[i];

        out_line(output, request->is_past ? "  voted" : "  approved", "by %s at %s",
                 vote->act.by, OUT_TIME_MS(vote->act.time_ms));
        print_below(output, comment_on(request, &vote->act.event));
        if (vote->lost != NULL) out_line(output, "  lost", "%s", vote->lost);
    }
}

/* Does print_decisions() print this event, and with it its comment? */
static bool is_decision(const struct review_request *request, const struct tally_hash *event)
{
    for (size_t i = 0; i < request->facts->rejections_count; i++)
        if (hash_equal(&request->facts->rejections[i].act.event, event)) return true;
    for (size_t i = 0; i < request->heading.votes_count; i++)
        if (hash_equal(&request->heading.votes[i].act.event, event)) return true;
    return false;
}

static void print_other_comments(struct output *output, const struct review_request *request)
{
    for (size_t i = 0; i < request->documents->comments_count; i++) {
        const struct review_comment *comment = &request->documents->comments[i];
        const char *topic = event_type_name(comment->type);

        if (is_decision(request, &comment->act.event)) continue;
        if (comment->type == EVENT_APPROVAL_COMMENTED) topic = "another request";
        out_line(output, "  comment", "on %s by %s at %s", topic, out_actor(comment->act.by),
                 OUT_TIME_MS(comment->act.time_ms));
        print_below(output, comment->view);
    }
}

/* ---- questions and answers ---- */

/* Returns the message to which an answer replies, or NULL. */
static const struct review_message *question_of(const struct review_discussion *discussion,
                                                const struct review_message *answer)
{
    for (size_t i = 0; i < discussion->count; i++)
        if (hash_equal(&discussion->items[i].act.event, &answer->question))
            return &discussion->items[i];
    return NULL;
}

/* A question is known by the index of its record. */
static void print_message(struct output *output, const struct review_discussion *discussion,
                          const struct review_message *message)
{
    const bool is_answer = message->kind == REVIEW_ANSWER;
    const struct review_message *question = question_of(discussion, message);
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (!is_answer)
        text_put(&text, "%llu", (unsigned long long)message->index);
    else if (question != NULL)
        text_put(&text, "to %llu", (unsigned long long)question->index);
    else
        text_put(&text, "to an earlier comment");
    if (message->kind == REVIEW_OPEN_QUESTION) text_put(&text, ", unanswered");
    text_put(&text, ", by %s at %s", message->act.by, OUT_TIME_MS(message->act.time_ms));
    if (message->file != NULL) text_put(&text, ", about the file %s", message->file);
    out_line(output, is_answer ? "  reply" : "  question", "%s", line);
    print_below(output, message->comment);
}

static void print_unanswered(struct output *output, const struct review_request *request)
{
    const size_t count = request->discussion.unanswered;
    const char *questions_have = count == 1 ? "question has" : "questions have";

    if (request->advice.answer != NULL)
        out_line(output, "  waiting", "%zu %s no answer yet: %s", count, questions_have,
                 request->advice.answer);
    else if (count > 0)
        out_line(output, "  waiting", "%zu %s no answer yet", count, questions_have);
}

static void print_discussion(struct output *output, const struct review_request *request)
{
    const struct review_discussion *discussion = &request->discussion;

    for (size_t i = 0; i < discussion->count; i++)
        print_message(output, discussion, &discussion->items[i]);
    print_unanswered(output, request);
}

/* ---- the policy and the next steps ---- */

static void print_lacks(struct output *output, const struct review_request *request)
{
    for (size_t i = 0; i < request->demands_count; i++) {
        const struct review_demand *demand = &request->demands[i];

        if (demand->lacks != NULL)
            out_line(output, "  policy", "requires %s: %s", demand->text, demand->lacks);
    }
}

static void print_met(struct output *output, const struct review_request *request)
{
    if (request->tier != NULL)
        out_line(output, "  tier", "%s: this risk tier selects the policy's requirements",
                 request->tier);
    for (size_t i = 0; i < request->demands_count; i++)
        if (request->demands[i].lacks == NULL)
            out_line(output, "  policy", "requires %s", request->demands[i].text);
}

static void print_next_steps(struct output *output, const struct review_request *request)
{
    const struct review_advice *advice = &request->advice;

    if (advice->promote != NULL)
        out_line(output, "  next", "no approval is missing: %s", advice->promote);
    else if (request->votes_missing == 0 && !review_meets_policy(request))
        out_line(output, "  next",
                 "no approval is missing, but the other requirements must be met first");
    if (advice->approve != NULL) out_line(output, "  answer", "%s", advice->approve);
    if (advice->denial != NULL)
        out_line(output, "  note", "the ledger would deny your vote%s%s",
                 advice->denial[0] == '\0' ? "" : ": ", advice->denial);
    if (advice->reject != NULL)
        out_line(output, advice->approve != NULL ? "  or" : "  answer", "%s", advice->reject);
    if (request->turn != REVIEW_WAITS)
        out_line(output, "  note", "%s", review_turn_text(request->turn));
    review_answer_print_others(output, request);
}

/* ---- the entries of a review ---- */

/* The warnings at the top of a page have already said that a file can run code. */
static struct dossier without_warnings(const struct dossier *facts)
{
    struct dossier rest = *facts;

    rest.has_pickle = false;
    return rest;
}

static void print_page(struct output *output, const struct review_request *request)
{
    const bool has_documents = request->documents != NULL;
    const bool has_table = request->metrics.count > 0;
    const bool is_requested = !hash_is_zero(&request->heading.act.event);
    const struct dossier origin = without_warnings(request->facts);

    print_heading(output, &request->heading);
    print_lacks(output, request);
    print_warnings(output, request);
    if (request->last_approval != NULL) print_renewal(output, request);
    if (has_documents && is_requested) print_purpose(output, request);
    if (has_table) print_metrics(output, &request->metrics);
    if (!review_is_unchanged(request)) {
        print_in_use(output, request->active);
        print_comparison(output, request, DIFF_REVIEW);
    }

    if (has_documents) print_card(output, request, false);
    dossier_print_origin(output, &origin);
    if (has_documents) review_jobs_print(output, &request->documents->jobs);
    print_licences(output, request->facts);
    dossier_print_results(output, request->facts, has_table);
    dossier_print_history(output, request->facts);

    print_decisions(output, request);
    if (has_documents) print_other_comments(output, request);
    print_discussion(output, request);
    print_met(output, request);
    if (!request->is_past) print_next_steps(output, request);
}

/* The page for a terminal begins with the answer, which the details below do not repeat. */
static void print_folded_page(struct output *output, const struct review_request *request)
{
    const bool has_documents = request->documents != NULL;
    const bool has_table = request->metrics.count > 0;
    const struct dossier origin = without_warnings(request->facts);

    print_heading(output, &request->heading);
    review_answer_print(output, request);
    if (has_documents && !hash_is_zero(&request->heading.act.event))
        print_purpose(output, request);
    if (request->tier != NULL) out_line(output, "  tier", "%s", request->tier);
    print_in_use(output, request->active);
    if (has_table) print_first_metrics(output, &request->metrics);
    if (!has_table && request->has_metrics) out_line(output, "  metrics", "none is recorded");
    review_answer_print_runs(output, request->facts);
    if (!request->is_past) print_next_steps(output, request);
    out_line(output, NULL, "%s", "");

    out_line(output, "details",
             "add --verbose to see every input, tensor, setting, metric, run, "
             "report and requirement, and the model card");
    if (request->last_approval != NULL) print_renewal(output, request);
    if (!review_is_unchanged(request)) print_comparison(output, request, DIFF_FOLDED);
    if (has_documents) print_card(output, request, true);
    dossier_print_folded(output, &origin, has_table);
    if (has_documents) review_jobs_print(output, &request->documents->jobs);
    print_decisions(output, request);
    if (has_documents) print_other_comments(output, request);
    print_discussion(output, request);
}

static void print_brief(struct output *output, const struct review_request *request)
{
    print_heading(output, &request->heading);
    print_warnings(output, request);
    if (request->reason != NULL)
        document_view_show(output->out, "  reason   ", request->reason, 1);
    if (request->votes_missing == 0)
        out_line(output, "  votes", "no approval is missing");
    else if (request->votes_missing == 1)
        out_line(output, "  votes", "1 approval is missing");
    else
        out_line(output, "  votes", "%u approvals are missing", request->votes_missing);
    print_unanswered(output, request);
    if (request->turn != REVIEW_WAITS)
        out_line(output, "  note", "%s", review_turn_text(request->turn));
    if (request->advice.promote != NULL)
        out_line(output, "  next", "%s", request->advice.promote);
    review_answer_print_others(output, request);
    out_line(output, "  review", "%s", request->advice.review);
}

static void print_stuck(struct output *output, const struct review_stuck *stuck)
{
    print_heading(output, &stuck->heading);
    out_line(output, "  stuck", "%s; the request cannot be completed", stuck->why);
    if (stuck->advice != NULL)
        out_line(output, "  next", "%s: %s",
                 stuck->may_ask_again ? "request again" : "the requester can withdraw it",
                 stuck->advice);
}

static void print_duty(struct output *output, const struct review_duty *duty)
{
    out_line(output, "due", "%s of %s by %s; respond by %s", event_type_name(duty->type),
             duty->subject, out_actor(duty->by), OUT_TIME_MS(duty->due_ms));
    if (duty->advice != NULL) out_line(output, "  answer", "%s", duty->advice);
    if (text_or_null(duty->denial) != NULL)
        out_line(output, "  note", "you cannot complete it now: %s", duty->denial);
}

static void print_expiring(struct output *output, const struct expiring_approval *approval)
{
    out_line(output, approval->has_expired ? "expired" : "expires",
             "the approval of %s for %s, at %s%s", approval->version, approval->environment,
             OUT_TIME_MS(approval->expires_ms),
             approval->is_requested    ? "; its renewal is requested"
             : approval->is_superseded ? "; a newer version is approved"
                                       : "");
    if (approval->command != NULL) out_line(output, "  renew", "%s", approval->command);
}

static void print_grant(struct output *output, const struct expiring_grant *grant)
{
    out_line(output, "expires", "the %s%s %s %s%s%s, at %s",
             grant->role == NULL ? "delegation" : "role ", text_or(grant->role, ""),
             grant->role == NULL ? "to" : "of", grant->principal,
             grant->scope == NULL ? "" : " for ", text_or(grant->scope, ""),
             OUT_TIME_MS(grant->expires_ms));
    if (grant->command != NULL) out_line(output, "  renew", "%s", grant->command);
}

/* ---- the review ---- */

static bool found_nothing(const struct review_query *query, const struct review *review)
{
    if (review->requests_count + review->stuck_count > 0) return false;
    if (query->version != NULL) return true;
    return review->duties_count + review->unlisted_count + review->grants.count == 0 &&
           review->expiring.count == 0;
}

/* Returns "" if nothing is hidden. */
static const char *hidden_text(const struct review *review)
{
    const size_t count = review->hidden + review->hidden_tasks;
    const char *noun = review->hidden_tasks == 0 ? "request" : "item";

    if (count == 0) return "";
    return region_printf(review->region,
                         "%zu other %s%s not waiting for you; use --all to show %s", count,
                         noun, count == 1 ? " is" : "s are", count == 1 ? "it" : "them");
}

static void print_nothing_found(struct output *output, const struct review_query *query,
                                bool is_all_clear, const char *hidden)
{
    if (query->version == NULL)
        out_line(output, NULL, "%s is pending for %s%s%s",
                 is_all_clear ? "nothing" : "no approval request or task",
                 text_or(query->person, "anyone"), hidden[0] == '\0' ? "" : "; ", hidden);
    else if (query->environment == NULL)
        out_line(output, NULL, "%s has no open request", query->version);
    else
        out_line(output, NULL, "%s has no open request for %s", query->version,
                 query->environment);
}

static struct output output_with_names(const struct output *output, const struct review *review)
{
    struct output with_names = {.out = output->out, .verbose = output->verbose};

    if (review->names != NULL) {
        with_names.rewrite = review_names_rewrite;
        with_names.rewrite_context = review->names;
    }
    return with_names;
}

static void print_summary(struct output *output, const struct review_query *query,
                          const struct review *review)
{
    const size_t count = review->requests_count;
    const bool has_pages = review_has_pages(query, review);

    if (count + review->duties_count + review->stuck_count > 1)
        review_answer_print_totals(output, review);
    for (size_t i = 0; i < review->duties_count; i++) print_duty(output, &review->duties[i]);
    if (count > 1) review_answer_print_list(output, review);
    if (!has_pages && count > 0)
        out_line(output, "review", "to review one, run for example: %s",
                 review->requests[0].advice.review);
    for (size_t i = 0; has_pages && i < count; i++) {
        if (count > 1) out_line(output, NULL, "%s", "");
        print_folded_page(output, &review->requests[i]);
    }
}

static void print_all(struct output *output, const struct review_query *query,
                      const struct review *review)
{
    for (size_t i = 0; i < review->requests_count; i++) {
        const struct review_request *request = &review->requests[i];

        if (i > 0) out_line(output, NULL, "%s", "");
        if (request->group != NULL && (i == 0 || request[-1].group != request->group))
            review_answer_print_group(output, request);
        if (request->facts != NULL)
            print_page(output, request);
        else if (review_is_own_entry(query, request))
            review_answer_print_unlisted(output, request);
        else
            print_brief(output, request);
    }
    for (size_t i = 0; i < review->duties_count; i++) print_duty(output, &review->duties[i]);
}

enum tally_err review_print(struct output *output, const struct review_query *query,
                            const struct review *review, enum review_others others,
                            struct tally_diag *diag)
{
    struct output with_names = output_with_names(output, review);
    const char *hidden = hidden_text(review);
    const size_t must_stop = review->expiring.must_stop;
    const bool is_empty = found_nothing(query, review) &&
                          (others != REVIEW_OTHERS_LISTED || query->version != NULL);

    if (query->summarised)
        print_summary(&with_names, query, review);
    else
        print_all(&with_names, query, review);
    for (size_t i = 0; i < review->unlisted_count; i++)
        review_answer_print_unlisted(&with_names, &review->unlisted[i]);
    for (size_t i = 0; i < review->expiring.count; i++)
        print_expiring(output, &review->expiring.items[i]);
    for (size_t i = 0; i < review->grants.count; i++)
        print_grant(&with_names, &review->grants.items[i]);
    if (is_empty)
        print_nothing_found(output, query, others != REVIEW_OTHERS_UNKNOWN && must_stop == 0,
                            hidden);
    for (size_t i = 0; i < review->stuck_count; i++)
        print_stuck(&with_names, &review->stuck[i]);
    if (must_stop > 0)
        out_line(output, "no", "%zu serving artifact%s must stop; see: %s", must_stop,
                 must_stop == 1 ? "" : "s", review->status_command);
    if (!is_empty && hidden[0] != '\0') out_line(output, NULL, "%s", hidden);
    return review_names_error(review->names, diag);
}

/* ---- a decided review ---- */

static void print_decision(struct output *output, const char *label,
                           const struct review_decision *decision)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s for %s by %s at %s", review_decision_word(decision->kind),
             decision->environment, out_actor(decision->act.by),
             OUT_TIME_MS(decision->act.time_ms));
    if (decision->recipe != NULL) text_put(&text, ", under the recipe %s", decision->recipe);
    if (decision->cause != NULL) text_put(&text, ", with the cause %s", decision->cause);
    out_line(output, label, "%s (record %llu)", line, (unsigned long long)decision->index);
}

/* `verb` is "was" or "is". */
static void print_policy_version(struct output *output, uint64_t version, const char *verb)
{
    if (version == 0)
        out_line(output, "  policy", "no policy %s in force", verb);
    else
        out_line(output, "  policy", "version %llu %s in force", (unsigned long long)version,
                 verb);
}

static void print_then(struct output *output, const struct decided_review *decided,
                       bool summarised)
{
    const struct review_decision *decision = decided->decisions.chosen;
    const struct review *review = decided->review;
    const struct review_request *request = &review->requests[0];

    print_decision(output, "decided", decision);
    print_policy_version(output, decided->policy_version, "was");
    if (review->stuck_count > 0) out_line(output, "  stuck", "%s", review->stuck[0].why);
    out_line(output, "  note", "the following review is as it was just before %s",
             decided->size < decision->index ? "the batch of that record" : "that record");
    out_line(output, NULL, "%s", "");
    if (summarised)
        print_folded_page(output, request);
    else
        print_page(output, request);
    if (decision->kind == REVIEW_PROMOTION && !review_meets_policy(request))
        out_line(output, "  note",
                 "the rules allowed the promotion; these lines do not count its recipe, its "
                 "signers or its batch");
}

static void print_now(struct output *output, const struct decided_review *decided)
{
    const struct review_decisions *decisions = &decided->decisions;
    const struct decided_since *since = &decided->since;

    out_line(output, "now", "the version %s run in %s: %s", since->may_run ? "may" : "may not",
             decisions->chosen->environment, since->why);
    for (size_t i = 0; i < since->warnings_count; i++)
        out_line(output, "  warning", "%s: %s", since->warnings[i].type,
                 since->warnings[i].text);
    if (since->policy_version != decided->policy_version)
        print_policy_version(output, since->policy_version, "is");
    if (since->live_stopped != NULL)
        out_line(output, "  live", "%s is live there, but may not run: %s", since->version_live,
                 since->live_stopped);
    else if (since->version_live != NULL)
        out_line(output, "  live", "%s is live there", since->version_live);
    print_since(output, &since->records);
    for (size_t i = 0; i < decisions->count; i++)
        if (&decisions->items[i] != decisions->chosen)
            print_decision(output, "  other", &decisions->items[i]);
    if (decisions->count > 1)
        out_line(output, "", "add --record=N to see the review as it was at one of those");
}

enum tally_err decided_print(struct output *output, const struct decided_review *decided,
                             bool summarised, struct tally_diag *diag)
{
    struct output with_names = output_with_names(output, decided->review);

    print_then(&with_names, decided, summarised);
    out_line(output, NULL, "%s", "");
    print_now(&with_names, decided);
    return review_names_error(decided->review->names, diag);
}
