/* Requests, approves or promotes the versions of a CSV file, or a version and its conversions.
 *
 * Each row gets the event and the dry run that the command would make for that version alone.
 * The events are then signed as one batch, and the ledger decides each by itself. A row that
 * the ledger shows to be done gets no event, so the command can be repeated at any time. Nor
 * does a row whose other cells describe something else than the ledger has under its name.
 *
 * An approver first sees the table. A row's `digest` covers its request and its warnings, and
 * she confirms those digests. The rows are examined again before she signs, and one whose
 * digest has changed is left out. Each vote names its request, so a change after that makes the
 * ledger deny it. */
#include "command/version_list.h"

#include <ctype.h>
#include <jansson.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/review/concerns.h"
#include "auditor/review/review.h"
#include "auditor/status/denial.h"
#include "base/fail.h"
#include "base/map.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/read/demands.h"
#include "client/sign_batch.h"
#include "client/workflow/workflow_documents.h"
#include "command/list_columns.h"
#include "command/list_rows.h"
#include "command/options.h"
#include "crypto/hash.h"
#include "formats/event/event_leaks.h"
#include "formats/event/fact_kinds.h"
#include "governance/rule_table/rules.h"
#include "program/allocated.h"
#include "submit/submit_receipt.h"

enum { PROOF_WAIT_MS = 10 * 1000 };

enum state { READY, RECORDED, UNCHANGED, LEFT_OUT, DENIED, FAILED, STATES };
static const char *const state_words[STATES] = {"ready",    "recorded", "unchanged",
                                                "left out", "denied",   "failed"};

/* What the table and --json say about a row. Each examination starts them again. */
struct row_facts {
    const char *why;                /* the reason for its state, or NULL */
    struct dossier_texts notes;     /* from comparing its cells and from building its event */
    const char *causes;             /* the text of a dry run that denied it, or NULL */
    struct denial_why causes_parts; /* the parts of that text */
    struct dossier_texts reasons, remedies; /* of its denial; only the table has them */

    bool has_needs;             /* the next two are known */
    struct dossier_texts needs; /* the unmet requirements that votes do not meet */
    uint32_t votes_missing;

    bool has_request;             /* it was reviewed for a vote, which sets the next four */
    struct tally_hash request;    /* the hash of the open request */
    const char *requested_by;     /* principal/<id> */
    const char *tier;             /* the risk tier, or NULL */
    struct dossier_texts remarks; /* of the review */

    bool has_warnings; /* they were read, for a vote or for a promotion */
    struct dossier_texts warnings;

    uint64_t index;      /* of its record; 0 until it has one */
    const char *receipt; /* the path of its saved receipt, or NULL */
};

struct row {
    struct region *region;             /* holds the texts of its facts */
    const char *version, *environment; /* as the table shows them */
    const char *source, *origin;       /* as in struct list_entry */
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct table_row *lines; /* of the file that name this version and environment */
    uint32_t lines_count;
    bool included; /* --include names it */
    bool is_new;   /* its event opens a request */
    bool is_head;  /* its event is expected to become the version's head */
    enum state state;
    struct row_facts facts;
    struct tally_hash digest;
    uint32_t votes_then; /* that are missing after the signer has voted */
    struct event event;  /* if the row is ready */
};

struct list {
    struct cli *cli;
    const struct workflow *workflow;
    struct submit submit;
    struct list_rows given;
    bool of_conversions; /* the command has --conversions */
    MAP_OF(struct row) rows;
    struct history_policy policy;
    struct arena *scratch;           /* of one row */
    char me[LIMIT_SUBJECT_SIZE + 1]; /* the signer, as principal/<id> */
    bool signs;                      /* this pass prepares the events that are sent */
    char confirmation[OUT_HEX_SIZE]; /* of the table that an approver sees, or "" */
};

static size_t count_rows(const struct list *list, enum state state)
{
    size_t count = 0;

    MAP_EACH (&list->rows, row) count += row->state == state;
    return count;
}

static json_t *texts_json(const struct dossier_texts *texts)
{
    return out_json_texts(texts->items, texts->count);
}

/* ---- reading the list -------------------------------------------------------------------- */

/* Adds a row for each of a cell's environments that --environment allows. */
static enum tally_err add_rows(struct list *list, const struct list_entry *entry)
{
    struct cli *cli = list->cli;
    const struct table_row *line = entry->line;
    const char *version = entry->version;
    const char *only = workflow_environment(&cli->context);
    char subject[LIMIT_SUBJECT_SIZE + 1], *rest = arena_strdup(cli->arena, entry->environments);

    if (rest == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    (void)inert_copy(text_bytes(rest), true, rest);
    for (char *c = rest; *c != '\0'; c++) *c = (char)tolower((unsigned char)*c);
    for (const char *name; (name = strsep(&rest, ", \n")) != NULL;) {
        name = workflow_bare_name(SUBJECT_ENVIRONMENT, name);
        if (name[0] == '\0' || (only != NULL && strcmp(name, only) != 0)) continue;
        if (workflow_subject(&(struct command_context){0}, "version", SUBJECT_VERSION, version,
                             subject) != TALLY_OK)
            return cli_invalid(cli, "line %u of the list: '%.200s' is not MODEL/VERSION",
                               line == NULL ? 0 : line->line, version);
        const char *key = arena_printf(cli->arena, "%s %s", subject, name);
        struct row *row = key == NULL ? NULL : MAP_PUT(cli->arena, &list->rows, key);

        if (row == NULL || (line != NULL && ARENA_APPEND(cli->arena, row->lines,
                                                         row->lines_count, *line) != TALLY_OK))
            return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
        row->region = cli->region;
        row->version = version;
        row->environment = name;
        row->source = entry->source;
        row->origin = entry->origin;
        memcpy(row->subject, subject, sizeof subject);
        if (list->rows.map.count > LIST_ROWS_MAX)
            return cli_failf(cli, TALLY_E_TOO_LARGE,
                             "the list has more than %d rows with an environment; split it",
                             LIST_ROWS_MAX);
    }
    return TALLY_OK;
}

static enum tally_err take_included(struct list *list)
{
    const char *rest = cli_text_if_any(list->cli, "include");
    char name[2 * LIMIT_SUBJECT_SIZE], subject[LIMIT_SUBJECT_SIZE + 1];

    while (text_part(&rest, name, sizeof name)) {
        const enum tally_err err =
            workflow_subject(&list->cli->context, "include", SUBJECT_VERSION, name, subject);
        bool found = false;

        if (err != TALLY_OK) return err;
        MAP_EACH (&list->rows, row)
            if (strcmp(row->subject, subject) == 0) found = row->included = true;
        if (!found)
            return cli_invalid(list->cli, "--include: the list has no row for %s", name);
    }
    return TALLY_OK;
}

/* The rows are read once, so a conversion that is registered later gets no event. */
static enum tally_err read_rows(struct list *list)
{
    struct cli *cli = list->cli;
    enum tally_err err =
        list->of_conversions
            ? list_rows_of_conversions(cli, cluster_of(list->submit.client), &list->given)
            : list_rows_of_file(cli, &list->given);

    for (uint32_t i = 0; err == TALLY_OK && i < list->given.count; i++)
        err = add_rows(list, &list->given.entries[i]);
    if (err != TALLY_OK) return err;
    if (list->rows.map.count > 0) return take_included(list);
    return cli_invalid(cli, "%s: no row has both a version and %s environment",
                       cli_text(cli, "list"), cli_any(cli, "environment") ? "that" : "an");
}

/* ---- examining a row --------------------------------------------------------------------- */

static void settle(struct row *row, enum state state, const char *why)
{
    row->state = state;
    if (text_or_null(why) != NULL) row->facts.why = region_strdup(row->region, why);
}

/* Receives the messages of the code that builds a row's event. */
static void hear(void *context, enum tally_err err, const char *text)
{
    struct row *row = context;

    if (err != TALLY_OK)
        settle(row, FAILED, text);
    else
        dossier_texts_add(&row->facts.notes, row->region, "%s", text);
}

/* The row's needs have what the policy requires, except the wait that a new request starts. */
static void hear_remark(struct row *row, const char *remark, const char *kind)
{
    static const char opening[] = "the policy still requires ";
    const bool is_wait = text_same(kind, REMARK_WAIT);

    if (is_wait && row->is_new)
        dossier_texts_add(&row->facts.needs, row->region, "%s",
                          text_begins(remark, opening) ? remark + strlen(opening) : remark);
    else if (!row->facts.has_needs || !(is_wait || text_same(kind, REMARK_REQUIREMENT)))
        hear(row, TALLY_OK, remark);
}

static void note_uncompared(void *context, const char *column)
{
    struct row *row = context;

    dossier_texts_add(&row->facts.notes, row->region,
                      "the column %s was not compared with the ledger", column);
}

/* Leaves out a row unless each of its lines describes the version that the ledger has. */
static enum tally_err compare_lines(struct list *list, struct row *row, struct tally_diag *diag)
{
    struct list_line line = {
        .path = list->given.path,
        .table = &list->given.table,
        .version = row->subject,
        .not_compared = note_uncompared,
        .context = row,
    };
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && i < row->lines_count; i++) {
        line.row = &row->lines[i];
        err = list_columns_compare(cluster_of(list->submit.client), &line, diag);
    }
    if (err != TALLY_E_MISMATCH) return err;
    settle(row, LEFT_OUT, diag->text);
    return TALLY_OK;
}

/* Leaves out a row without an approval or a request if it was promoted before. The withdrawal
 * itself may be an event of another version, of which this one is a copy. */
static enum tally_err skip_withdrawn(struct list *list, struct row *row,
                                     struct tally_diag *diag)
{
    struct history history;
    const enum tally_err err =
        history_read(cluster_of(list->submit.client), row->subject, EVENT_STAGE_TRANSITIONED,
                     list->scratch, &history, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++)
        if (strcmp(history.events[i].event.environment, row->environment) == 0)
            settle(row, LEFT_OUT,
                   list->workflow->type == EVENT_APPROVAL_REQUESTED
                       ? "its approval was withdrawn; to request it again, name it in --include"
                       : "its approval was withdrawn; request it again");
    return err;
}

/* Nobody chose the rows of --conversions one by one, so a stopped version gets no event. */
static enum tally_err skip_stopped(struct list *list, struct row *row, struct tally_diag *diag)
{
    static const char stops[] = "revoked quarantined input_revoked input_quarantined retired "
                                "data_quarantined data_withdrawn evaluation_failed";
    const struct tally_question question = {
        .check = {.version = row->subject, .environment = row->environment}};
    const struct tally_answer *answer = NULL;
    const enum tally_err err =
        cluster_calls->answer(list->submit.client, &question, &answer, diag);

    if (err != TALLY_OK) return err;
    /* A rollback closes all requests, so somebody has chosen a version that has one again. */
    if (workflow_word_in(stops, answer->reason) ||
        (text_same(answer->reason, "rolled_back") &&
         list->workflow->type == EVENT_APPROVAL_REQUESTED))
        settle(row, LEFT_OUT, answer->check.why);
    cluster_calls->free_result(answer);
    return TALLY_OK;
}

static void take_needs(struct row *row, const struct demands *demands)
{
    row->facts.has_needs = true;
    row->facts.votes_missing = demands->votes_missing;
    for (size_t i = 0; i < demands->unmet_count; i++) {
        const struct unmet_demand *demand = &demands->unmet[i];

        if (demand->by_votes) continue;
        /* The new request starts the wait, which its dry run reports to hear_remark(). */
        if (row->is_new && demand->by_request) continue;
        dossier_texts_add(&row->facts.needs, row->region, "%s", demand->text);
    }
}

/* Reads what the policy needs, and settles a row that is done or has no request to vote on. */
static enum tally_err read_standing(struct list *list, struct row *row, struct tally_diag *diag)
{
    const enum event_type type = list->workflow->type;
    const struct tally_approvals_query query = {row->subject, row->environment,
                                                .person = list->me};
    const struct tally_check_query check = {.version = row->subject,
                                            .environment = row->environment};
    const struct tally_check_result *answer = NULL;
    struct demands demands;

    if (!event_segment_valid(row->environment))
        return fail(diag, TALLY_E_INVALID, "this is not the name of an environment%s",
                    NAME_REMEDY(row->environment));
    enum tally_err err = demands_read(cluster_of(list->submit.client), &query, &list->policy,
                                      list->scratch, &demands, diag);

    if (err == TALLY_OK && !demands.is_open && demands.was_promoted &&
        !(type == EVENT_APPROVAL_REQUESTED && row->included))
        err = cluster_calls->check(list->submit.client, &check, &answer, diag);
    if (err == TALLY_OK && !demands.is_open && !demands.was_promoted &&
        (type == EVENT_STAGE_TRANSITIONED ||
         (type == EVENT_APPROVAL_REQUESTED && !row->included)))
        err = skip_withdrawn(list, row, diag);
    row->votes_then = demands.votes_missing_then;
    row->is_new = type == EVENT_APPROVAL_REQUESTED && !demands.is_open;
    if (answer != NULL && answer->answer == TALLY_OK)
        settle(row, UNCHANGED, "it is already approved");
    else if (!demands.is_open && type == EVENT_APPROVAL_GRANTED)
        settle(row, LEFT_OUT, demands.stuck != NULL ? demands.stuck : "no request is open");
    else if (err == TALLY_OK)
        take_needs(row, &demands);
    if (err == TALLY_OK && row->state == READY && type == EVENT_STAGE_TRANSITIONED &&
        list->of_conversions && !demands.is_open && demands.votes_missing > 0 &&
        !cli_any(list->cli, "recipe"))
        settle(row, LEFT_OUT, demands.stuck != NULL ? demands.stuck : "no request is open");
    if (demands.is_open && type == EVENT_APPROVAL_REQUESTED)
        settle(row, UNCHANGED, "a request is open");
    if (answer != NULL) cluster_calls->free_result(answer);
    return err;
}

/* Settles the row of a request that does not wait for the actor. */
static void settle_without_vote(const struct list *list, struct row *row,
                                const struct review_request *request)
{
    const struct review_vote *vote = review_vote_of(&request->heading, list->me);

    if (request->votes_missing == 0)
        settle(row, UNCHANGED, "no vote is missing");
    else if (vote != NULL && vote->lost == NULL)
        settle(row, UNCHANGED, review_turn_text(request->turn));
    else
        settle(row, LEFT_OUT, review_turn_text(request->turn));
}

/* Adds the request and what its review page warns of, and settles a row that gets no vote. */
static void take_request(const struct list *list, struct row *row,
                         const struct review_request *request)
{
    const struct concerns_summary concerns = concerns_summarise(request, list->cli->region);

    row->facts.has_request = true;
    row->facts.request = request->heading.act.event;
    row->facts.requested_by = region_strdup(row->region, request->heading.act.by);
    if (request->tier != NULL) row->facts.tier = region_strdup(row->region, request->tier);
    row->facts.remarks = concerns.remarks;
    row->facts.has_warnings = true;
    row->facts.warnings = concerns.warnings;
    if (request->turn != REVIEW_WAITS)
        settle_without_vote(list, row, request);
    else if (concerns.warnings.count > 0 && !row->included)
        settle(row, LEFT_OUT, "review it with 'tally pending', and name it in --include");
}

static enum tally_err read_review(struct list *list, struct row *row, struct tally_diag *diag)
{
    const struct review_query query = {.person = list->me,
                                       .version = row->subject,
                                       .environment = row->environment,
                                       .forms =
                                           list->of_conversions ? &list->given.forms : NULL,
                                       .with_documents = true,
                                       .documents = cli_text(list->cli, "documents"),
                                       .documents_client = list->cli->context.documents};
    struct review *review = NULL;
    const enum tally_err err = review_read(list->submit.client, &query, &review, diag);

    if (err != TALLY_OK) return err;
    if (review->requests_count == 0)
        settle(row, LEFT_OUT, "no request is open");
    else
        take_request(list, row, &review->requests[0]);
    review_close(review);
    return TALLY_OK;
}

/* The hashed text is JSON, which keeps the texts apart. It is part of --confirm. */
static void take_digest(struct row *row)
{
    json_t *shown = json_pack("[s, o]", OUT_HEX(row->facts.request.bytes),
                              texts_json(&row->facts.warnings));
    char *text = allocated(json_dumps(shown, JSON_COMPACT));
    const struct tally_hash before = row->digest;

    json_decref(shown);
    hash_sha256(text, strlen(text), &row->digest);
    free(text);
    if (!hash_is_zero(&before) && !hash_equal(&before, &row->digest))
        settle(row, LEFT_OUT, "it has changed since the table was shown");
}

static void deny(struct list *list, struct row *row, const struct tally_outcome *outcome)
{
    char decision[OUTPUT_MESSAGE_SIZE];

    if (list->cli->output->json) {
        const char *overtaken =
            denial_overtaken(list->submit.client, list->scratch, &row->event, outcome);

        if (overtaken != NULL) hear(row, TALLY_OK, overtaken);
    } else {
        const struct denial denial = {
            .event = &row->event, .outcome = outcome, .why = row->facts.causes_parts};
        const struct denial_words words =
            denial_words(list->submit.client, &denial, row->region);

        row->facts.reasons =
            (struct dossier_texts){.items = words.reasons.items, .count = words.reasons.count};
        row->facts.remedies = (struct dossier_texts){.items = words.remedies.items,
                                                     .count = words.remedies.count};
    }
    settle(row, DENIED,
           denial_decision(list->submit.client, list->scratch, &row->event, outcome, decision,
                           sizeof decision));
}

/* No rule of a policy permits an event in an unknown environment, but the cause is a mistake in
 * the list. */
static bool is_mistake(const struct tally_ask_result *result)
{
    for (size_t i = 0; i < result->outcome.failed_rules_count; i++)
        if (result->outcome.failed_rules[i] == RULE_ENVIRONMENT_ABSENT) return true;
    return result->slip;
}

static enum tally_err encode_event(struct list *list, struct row *row, struct workflow_run *run)
{
    struct bytes event = {0};
    enum tally_err err = workflow_encode(run, 1, run->ledger_id, &event, &run->diag);

    if (err == TALLY_OK) err = event_screen(&event, run->arena, &run->diag);
    if (err == TALLY_OK) event = arena_copy(list->cli->arena, event);
    if (err == TALLY_OK && event.data == NULL) err = TALLY_E_NO_MEMORY;
    return err == TALLY_OK ? event_decode(event, list->cli->arena, &row->event, &run->diag)
                           : err;
}

/* As for one version, a denial is recorded unless only a precondition fails. The dry run needs
 * the present head, but the signed event needs the head that the earlier rows leave. */
static enum tally_err try_event(struct list *list, struct row *row, struct workflow_run *run)
{
    const struct tally_ask_result *result = NULL;
    const struct event *head = NULL;
    enum tally_err err = encode_event(list, row, run);

    if (err == TALLY_OK)
        err = cluster_foresee(run->cluster, row->event.bytes, false, &result, &run->diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    if (row->event.type == EVENT_STAGE_TRANSITIONED) {
        row->facts.has_warnings = true;
        row->facts.warnings =
            concerns_now(list->submit.client, &row->event, list->submit.options.documents,
                         list->cli->context.documents, list->cli->region);
    }
    if (text_or_null(result->why) != NULL) {
        hear(row, TALLY_OK, result->why);
        if (!result->outcome.allowed)
            row->facts.causes = region_strdup(row->region, result->why);
        row->facts.causes_parts = denial_why_copy(result, region_arena(row->region));
    }
    for (size_t i = 0; i < result->remarks_count; i++)
        hear_remark(row, result->remarks[i], result->remark_facts[i].kind);
    if (result->outcome.allowed && list->signs) err = workflow_store_staged(run, false);
    if (!result->outcome.allowed &&
        (list->submit.options.dry_run ||
         (is_mistake(result) && !list->submit.options.record_denial)))
        deny(list, row, &result->outcome);
    MAP_EACH (&list->rows, other)
        if (other->is_head && strcmp(other->subject, row->subject) == 0) head = &other->event;
    if (err == TALLY_OK && head != NULL) {
        out_put(run->event, "expected_head", out_json_hash(head->hash.bytes));
        err = encode_event(list, row, run);
        if (err != TALLY_OK) hear(row, err, run->diag.text);
    }
    row->is_head = err == TALLY_OK && result->outcome.allowed && row->event.has_expected_head;
    cluster_calls->free_result(result);
    return err;
}

/* Builds the event from the command's options, completed with those of the row. */
static enum tally_err make_event(struct list *list, struct row *row)
{
    const struct submit *submit = &list->submit;
    const char *request = OUT_HEX(row->facts.request.bytes);
    struct cli own = *list->cli;
    struct workflow_run run = {.context = &own.context,
                               .row = list->workflow,
                               .cluster = cluster_of(submit->client),
                               .arena = list->scratch,
                               .signer = &submit->actor,
                               .ledger_id = &submit->ledger_id};

    for (size_t i = 0; i < own.command->options_count; i++) /* it names only the first row */
        if (text_same(own.options[i].name, "version")) own.options[i].value = NULL;
    cli_default(&own, "version", row->subject);
    cli_default(&own, "environment", row->environment);
    if (cli_has(&own, "request"))
        cli_default(&own, "request", row->facts.has_request ? request : NULL);
    own.context.options = own.options;
    own.context.say = hear;
    own.context.progress = NULL;
    own.context.context = row;
    enum tally_err err = workflow_begin(&run);

    if (err == TALLY_OK) err = workflow_make(&run);
    /* A request that --once finds refused concerns only this row. */
    if (err != TALLY_OK && run.repeated != NULL && run.row->type == EVENT_APPROVAL_REQUESTED)
        err = TALLY_E_INVALID;
    if (err == TALLY_OK && run.unchanged[0] != '\0') settle(row, UNCHANGED, run.unchanged);
    if (err == TALLY_OK && row->state == READY) err = try_event(list, row, &run);
    workflow_end(&run);
    return err;
}

/* An error that concerns only this row, such as an unknown version, settles it. */
static enum tally_err examine(struct list *list, struct row *row)
{
    const bool votes = list->workflow->type == EVENT_APPROVAL_GRANTED;
    struct tally_diag diag = {""};

    arena_reset(list->scratch);
    row->facts = (struct row_facts){0};
    if (row->origin != NULL) hear(row, TALLY_OK, row->origin);
    enum tally_err err =
        list->of_conversions ? skip_stopped(list, row, &diag) : compare_lines(list, row, &diag);

    if (err == TALLY_OK && row->state == READY) err = read_standing(list, row, &diag);
    if (err == TALLY_OK && row->state == READY && votes) err = read_review(list, row, &diag);
    if (err == TALLY_OK && row->state == READY && votes) take_digest(row);
    if (err != TALLY_OK) settle(row, FAILED, diag.text);
    if (row->state == READY) err = make_event(list, row);
    if (err != TALLY_OK) row->state = FAILED;
    if (err == TALLY_OK || err == TALLY_E_NOT_FOUND || err == TALLY_E_INVALID ||
        err == TALLY_E_FAULT)
        return TALLY_OK;
    return cli_failf(list->cli, err, "nothing was recorded; %s: %s", row->version,
                     row->facts.why == NULL ? "" : row->facts.why);
}

typedef enum tally_err row_step(struct list *list, struct row *row);

/* Applies a step to the rows that are in a state, and shows the progress. */
static enum tally_err for_rows(struct list *list, enum state state, row_step *step)
{
    struct progress progress = output_progress(list->cli->output, PROGRESS_RECORDS);
    const size_t total = count_rows(list, state);
    enum tally_err err = TALLY_OK;
    size_t done = 0;

    MAP_EACH (&list->rows, row) {
        if (err != TALLY_OK || row->state != state) continue;
        err = step(list, row);
        progress_show(&progress, ++done, total);
    }
    progress_end(&progress);
    return err;
}

/* ---- the table --------------------------------------------------------------------------- */

static void put_state(struct text *text, const struct row *row)
{
    const struct row_facts *facts = &row->facts;

    if (facts->why == NULL)
        text_put(text, "%s", state_words[row->state]);
    else if (row->state == DENIED) /* its `why` begins with that word */
        text_put(text, "%s", facts->why);
    else
        text_put(text, "%s: %s", state_words[row->state], facts->why);
    if (facts->index > 0) text_put(text, " in record %llu", (unsigned long long)facts->index);
    if (facts->votes_missing == 1) text_put(text, "; 1 vote is missing");
    if (facts->votes_missing > 1)
        text_put(text, "; %u votes are missing", facts->votes_missing);
}

static json_t *cells_of(const struct row *row, bool votes)
{
    const struct row_facts *facts = &row->facts;
    char state[2 * OUTPUT_MESSAGE_SIZE], request[13] = "";
    struct text text = text_begin(state, sizeof state);

    put_state(&text, row);
    if (!votes) return json_pack("[sss]", row->version, row->environment, state);
    if (facts->has_request)
        (void)snprintf(request, sizeof request, "%.12s", OUT_HEX(facts->request.bytes));
    return json_pack("[sssss]", row->version, row->environment, request,
                     facts->tier == NULL ? "" : facts->tier, state);
}

/* Adds a line to the table for each text. Returns false if one could not be added. */
static bool add_details(json_t *table, const char *label, const struct dossier_texts *texts)
{
    for (size_t i = 0; i < texts->count; i++) {
        json_t *line = json_sprintf("  %-8s %s", label, texts->items[i]);

        if (json_array_append_new(table, line) != 0) return false;
    }
    return true;
}

/* Returns the notes that the reasons of a denial do not replace. */
static struct dossier_texts notes_to_print(const struct row *row)
{
    const struct row_facts *facts = &row->facts;
    struct dossier_texts notes = {.count = 0};

    for (size_t i = 0; i < facts->notes.count; i++)
        if (facts->reasons.count == 0 || !text_same(facts->causes, facts->notes.items[i]))
            REGION_APPEND(row->region, notes.items, notes.count, facts->notes.items[i]);
    return notes;
}

/* An approver must not get a table that lacks a line. */
static enum tally_err print_table(const struct list *list)
{
    const bool votes = list->workflow->type == EVENT_APPROVAL_GRANTED;
    json_t *table = json_pack("[[s, s, s*, s*, s]]", "VERSION", "ENVIRONMENT",
                              votes ? "REQUEST" : NULL, votes ? "TIER" : NULL, "STATE");
    bool complete = true;

    MAP_EACH (&list->rows, row) {
        const struct dossier_texts notes = notes_to_print(row);

        complete &= json_array_append_new(table, cells_of(row, votes)) == 0;
        complete &= add_details(table, "reason", &row->facts.reasons);
        complete &= add_details(table, "next", &row->facts.remedies);
        complete &= add_details(table, "warning", &row->facts.warnings);
        complete &= add_details(table, "needs", &row->facts.needs);
        complete &= add_details(table, "note", &row->facts.remarks);
        complete &= add_details(table, "note", &notes);
    }
    out_table(list->cli->output, NULL, table);
    return complete ? TALLY_OK : cli_fail(list->cli, TALLY_E_NO_MEMORY, NULL);
}

static json_t *row_json(const struct row *row)
{
    const struct row_facts *facts = &row->facts;
    json_t *object = json_object();

    out_set_text(object, "version", row->subject);
    out_set_text(object, "environment", row->environment);
    if (row->source != NULL) out_set_text(object, "converts", row->source);
    if (facts->has_needs) {
        out_put(object, "needs", texts_json(&facts->needs));
        out_put(object, "votes_missing", out_json_number(facts->votes_missing));
    }
    if (facts->has_request) {
        out_put(object, "request", out_json_hash(facts->request.bytes));
        out_put(object, "by", json_string(facts->requested_by));
        out_set_text(object, "tier", facts->tier);
    }
    if (facts->has_warnings) out_put(object, "warnings", texts_json(&facts->warnings));
    if (facts->has_request) out_put(object, "remarks", texts_json(&facts->remarks));
    if (facts->notes.count > 0) out_put(object, "notes", texts_json(&facts->notes));
    if (facts->index > 0) out_put(object, "index", out_json_number(facts->index));
    out_set_text(object, "why", facts->why);
    out_set_text(object, "receipt", facts->receipt);
    out_set_text(object, "state", state_words[row->state]);
    return object;
}

static json_t *list_json(const struct list *list)
{
    json_t *rows = json_array();

    MAP_EACH (&list->rows, row) out_push(rows, row_json(row));
    return json_pack("{s:o, s:s*}", "rows", rows, "confirm", text_or_null(list->confirmation));
}

/* `err` is that of recording the rows and getting their receipts. */
static void print_summary(const struct list *list, enum tally_err err)
{
    const enum event_type type = list->workflow->type;
    const size_t recorded = count_rows(list, RECORDED);
    const char *noun = type == EVENT_APPROVAL_REQUESTED ? "request"
                       : type == EVENT_APPROVAL_GRANTED ? "vote"
                                                        : "approval";
    size_t rows = 0;

    for (enum state state = READY; state < STATES; state++) rows += count_rows(list, state);
    if (recorded > 0)
        cli_line(list->cli, NULL, "Recorded the %s for %zu of %zu %s%s.", noun, recorded, rows,
                 rows == 1 ? "row" : "rows",
                 err == TALLY_OK && list->submit.has_trust && list->submit.out != NULL
                     ? ""
                     : " (unverified)");
    else if (err == TALLY_OK) /* after an error, the outcome can be unknown */
        cli_line(list->cli, NULL, "No %s has been added.", noun);
}

/* Prints the result, and returns `err` or else the status of the rows. */
static enum tally_err report(const struct list *list, enum tally_err err)
{
    struct output *output = list->cli->output;
    const size_t undone =
        count_rows(list, LEFT_OUT) + count_rows(list, DENIED) + count_rows(list, FAILED);
    char line[256];
    struct text total = text_begin(line, sizeof line);

    for (enum state state = READY; state < STATES; state++) {
        const size_t count = count_rows(list, state);

        if (count > 0)
            text_put(&total, "%s%zu %s", line[0] == '\0' ? "" : ", ", count,
                     state_words[state]);
    }
    if (!output->json) print_summary(list, err);
    const enum tally_err printed =
        output->json ? out_json(output, list_json(list)) : print_table(list);

    if (!output->json) out_line(output, "total", "%s", line);
    if (!output->json && count_rows(list, RECORDED) > 0 &&
        list->workflow->type != EVENT_STAGE_TRANSITIONED)
        out_line(output, "next", "tally %s %s",
                 list->workflow->type == EVENT_APPROVAL_REQUESTED ? "approve" : "promote",
                 list->given.arguments);
    if (err == TALLY_OK) err = printed;
    return err == TALLY_OK && undone > 0 ? TALLY_E_DENIED : err;
}

/* ---- confirming -------------------------------------------------------------------------- */

/* Sets list->confirmation. The hash of a request also determines its ledger. */
static void take_confirmation(struct list *list)
{
    struct tally_hash chain[2] = {0};

    MAP_EACH (&list->rows, row) {
        if (row->state != READY) continue;
        chain[1] = row->digest;
        hash_sha256(chain, sizeof chain, &chain[0]);
        (void)out_hex(chain[0].bytes, list->confirmation);
    }
}

/* Errors, reported together with the table: TALLY_E_CONFLICT, TALLY_E_SIGNERS. */
static enum tally_err confirm(struct list *list)
{
    struct cli *cli = list->cli;
    const char *given = cli_text(cli, "confirm");
    const bool asks = given == NULL && !cli->output->json && !cli_flag(cli, "dry-run") &&
                      isatty(STDIN_FILENO) && isatty(fileno(cli->output->out));
    char answer[8] = "";

    if (!cli_flag(cli, "dry-run") && text_same(given, list->confirmation)) return TALLY_OK;
    const enum tally_err status = report(list, TALLY_OK);

    if (status == TALLY_E_NO_MEMORY) return status;
    if (asks) {
        cli_printf(cli, "Sign a vote for each row that is ready? Type yes: ");
        (void)fflush(cli->output->out);
        if (fgets(answer, sizeof answer, stdin) != NULL && strcmp(answer, "yes\n") == 0)
            return TALLY_OK;
        return cli_failf(cli, TALLY_E_SIGNERS, "nothing was signed");
    }
    (void)fflush(cli->output->out);
    cli_note(cli, "%snothing was signed; to vote for the rows that are ready, add --confirm=%s",
             given == NULL || text_same(given, list->confirmation)
                 ? ""
                 : "this is not the table that you confirmed, so ",
             list->confirmation);
    if (cli_flag(cli, "dry-run"))
        return status == TALLY_OK ? (enum tally_err)OUTPUT_DONE : status;
    return given == NULL ? TALLY_E_SIGNERS : TALLY_E_CONFLICT;
}

/* ---- recording --------------------------------------------------------------------------- */

static enum tally_err save_receipt(struct list *list, struct row *row)
{
    struct submit *submit = &list->submit;
    const uint64_t index = row->facts.index,
                   deadline_ms = clock_monotonic_ms() + submit->options.cluster.timeout_ms;
    const struct tally_prove_result *proved = NULL;
    struct tally_diag diag = {""};
    struct cli own = *list->cli;
    const char *path = own.receipt;
    const struct submit_claim claim = {&row->event.hash, row->state == RECORDED};
    bool unwitnessed = false;

    if (index == 0) return TALLY_OK;
    enum tally_err err =
        cluster_calls->prove(submit->client, index, 0, PROOF_WAIT_MS, &proved, &diag);

    if (err != TALLY_OK) return cluster_fail(own.output, err, &diag);
    struct bytes proof = bytes_of(proved->proof.data, proved->proof.size);

    arena_reset(list->scratch);
    options_name_receipt(&own, row->subject, row->event.type, UINT32_MAX);
    if (submit->has_trust)
        err = submit_check(own.output, submit->client, submit->trust, index, &claim,
                           deadline_ms, list->scratch, &proof, &unwitnessed);
    if (err == TALLY_OK && receipt_file_refresh(path, proof, &diag) != TALLY_OK)
        err = cli_fail(&own, TALLY_E_IO, &diag);
    if (err == TALLY_OK) row->facts.receipt = region_strdup(row->region, path);
    if (err == TALLY_OK && unwitnessed && !submit->unwitnessed) { /* give up only once */
        err = submit_await_witnesses(own.output, own.context.documents, submit->trust, proof,
                                     path, deadline_ms, list->scratch);
        submit->unwitnessed = err == TALLY_E_QUORUM;
        if (submit->unwitnessed) err = TALLY_OK;
    }
    cluster_calls->free_result(proved);
    return err;
}

static void take_outcome(struct list *list, struct row *row,
                         const struct tally_outcome *outcome)
{
    row->facts.index = outcome->index;
    row->state = RECORDED;
    arena_reset(list->scratch);
    if (!outcome->allowed)
        deny(list, row, outcome);
    else if (row->event.type == EVENT_APPROVAL_GRANTED)
        row->facts.votes_missing = row->votes_then;
}

/* The table is printed only after the events are recorded. */
static void print_warnings(const struct list *list, const struct row *row)
{
    const struct row_facts *facts = &row->facts;

    for (size_t i = 0; i < facts->warnings.count; i++)
        cli_note(list->cli, "%s in %s: warning: %s", row->version, row->environment,
                 facts->warnings.items[i]);
    for (size_t i = 0; i < facts->notes.count; i++)
        if (note_is_warning(facts->notes.items[i]))
            cli_note(list->cli, "%s in %s: %s", row->version, row->environment,
                     facts->notes.items[i]);
}

/* Signs the events of the rows that are ready, with one signature, and records them. */
static enum tally_err record(struct list *list)
{
    struct cli *cli = list->cli;
    struct submit *submit = &list->submit;
    struct bytes events[LIST_ROWS_MAX];
    const struct tally_append_result *result = NULL;
    struct tally_diag diag = {""};
    struct batch batch;
    uint32_t count = 0;

    MAP_EACH (&list->rows, row) {
        if (row->state != READY) continue;
        print_warnings(list, row);
        events[count++] = row->event.bytes;
    }
    if (count == 0) return TALLY_OK;
    enum tally_err err = sign_batch(events, count, &submit->key.signer, 1, &submit->ledger_id,
                                    cli->arena, &batch, &diag);

    if (err == TALLY_OK)
        err = cluster_calls->append(submit->client, batch.bytes.data, batch.bytes.size,
                                    TALLY_ACK_COMMITTED, &result, &diag);
    if (err != TALLY_OK) {
        (void)cluster_fail(cli->output, err, &diag);
        cli_note(cli, "%s",
                 err == TALLY_E_FAULT
                     ? "no row was recorded; remove the row of that event, or split the list"
                     : "it is safe to run the command again, which skips what was recorded");
        return err;
    }
    if (result->outcomes_count != count)
        err = cli_failf(cli, TALLY_E_MALFORMED, "the node's response lacks the outcomes");
    count = 0;
    MAP_EACH (&list->rows, row)
        if (err == TALLY_OK && row->state == READY)
            take_outcome(list, row, &result->outcomes[count++]);
    cluster_calls->free_result(result);
    if (err != TALLY_OK || submit->ack == TALLY_ACK_COMMITTED) return err;
    err = for_rows(list, RECORDED, save_receipt);
    if (err == TALLY_OK) err = for_rows(list, DENIED, save_receipt);
    if (err != TALLY_OK)
        cli_note(cli, "the node reports the results below, but receipts are missing; --json "
                      "lists the records, and 'tally prove' gets their receipts");
    else if (submit->unwitnessed)
        cli_note(cli, "the same applies to the later receipts, which --json lists");
    return submit_status(submit, err);
}

/* ---- the command ------------------------------------------------------------------------- */

static enum tally_err run_rows(struct list *list)
{
    const bool dry_run = list->submit.options.dry_run,
               votes = list->workflow->type == EVENT_APPROVAL_GRANTED;
    struct tally_diag diag = {""};
    enum tally_err err = history_policy_now(cluster_of(list->submit.client), list->cli->arena,
                                            &list->policy, &diag);

    if (err != TALLY_OK) return cluster_fail(list->cli->output, err, &diag);
    list->signs = !dry_run && !votes;
    err = for_rows(list, READY, examine);
    if (err == TALLY_OK && votes && count_rows(list, READY) > 0) {
        take_confirmation(list);
        err = confirm(list);
        list->signs = true;
        list->confirmation[0] = '\0';
        if (err == TALLY_OK) err = for_rows(list, READY, examine);
    }
    return err == TALLY_OK ? report(list, dry_run ? TALLY_OK : record(list)) : err;
}

enum tally_err version_list_run(struct cli *cli, const struct workflow *workflow)
{
    struct list list = {
        .cli = cli, .workflow = workflow, .of_conversions = cli_flag(cli, "conversions")};
    const char *of_one = cli_first_given(cli, list.of_conversions ? "list" : "version",
                                         "request", "out", "with", "draft", "as-root");
    struct cli opener = *cli; /* a submission needs the name of a receipt */

    if (of_one != NULL)
        return cli_usage(cli, "--%s cannot be used with --%s", of_one,
                         list.of_conversions ? "conversions" : "list");
    enum tally_err err = list.of_conversions ? TALLY_OK : read_rows(&list);

    if (err != TALLY_OK) return err;
    options_name_receipt(&opener, "list", workflow->type, UINT32_MAX);
    err = options_open_submit(&opener, &list.submit);
    (void)snprintf(list.me, sizeof list.me, "principal/%s", list.submit.key.name);
    const char *folder = list.submit.out == NULL ? NULL : dirname(opener.receipt);

    if (err == TALLY_OK && folder != NULL && !cli_flag(cli, "dry-run") &&
        access(folder, W_OK | X_OK) != 0)
        err = cli_failf(
            cli, TALLY_E_IO,
            "nothing was recorded, because '%s' cannot be written; TALLY_RECEIPTS names "
            "the folder for receipts, and --ack=committed does without them",
            folder);
    if (err == TALLY_OK) err = submit_ledger(&list.submit);
    if (err == TALLY_OK && list.of_conversions) err = read_rows(&list);
    if (err == TALLY_OK && arena_open(0, &list.scratch) != TALLY_OK)
        err = cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    if (err == TALLY_OK) err = run_rows(&list);
    arena_close(list.scratch);
    submit_close(&list.submit);
    return err;
}

size_t version_list_options(enum event_type type, struct cli_option *to)
{
    static const struct cli_option options[] = {
        OPTION_TEXT("list", "FILE",
                    "CSV file (- for standard input) with the columns 'version' and "
                    "'environment', whose rows are "
                    "signed together; the status is 16 if one is denied, left out or fails"),
        OPTION_FLAG("conversions",
                    "treat the version and all versions of its model that were converted from "
                    "it as the rows of a list; the policy decides each separately"),
        OPTION_TEXT("include", "VERSION[,VERSION]",
                    "versions of the list to approve despite their warnings, or to request "
                    "although they are approved or their approval was withdrawn"),
        OPTION_TEXT(
            "confirm", "HASH",
            "sign for the table of the list that ended with this hash, without a question"),
    };
    const size_t count = type == EVENT_APPROVAL_GRANTED     ? 4
                         : type == EVENT_APPROVAL_REQUESTED ? 3
                         : type == EVENT_STAGE_TRANSITIONED ? 2
                                                            : 0;

    memcpy(to, options, count * sizeof *to);
    return count;
}
