/* The command 'tally pending', which lists the approval requests and tasks that are waiting for
 * one principal or for anyone, and shows the review page of a request. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "diff/diff_print.h"
#include "formats/event/event_types.h"
#include "review/concerns.h"
#include "review/document_view.h"
#include "review/dossier_print.h"
#include "review/review.h"

enum { TEXT_LINES_MAX = 40 };

/* The label of a line that continues the previous one. */
#define CONTINUED "           "

/* ---- questions and answers --------------------------------------------------------------- */

static void print_entry(struct output *output, const json_t *list, const json_t *entry)
{
    const char *answers = out_text_in(entry, "answers"), *file = out_text_in(entry, "file");
    char name[64] = "to an earlier comment";

    JSON_EACH (list, other) {
        if (answers[0] == '\0' ? other == entry : out_is(other, "event", answers))
            (void)snprintf(name, sizeof name, "%s%lld", answers[0] == '\0' ? "" : "to ",
                           out_number_in(other, "index"));
    }
    out_line(output, answers[0] == '\0' ? "  question" : "  reply", "%s%s, by %s at %s%s%s",
             name, json_is_false(json_object_get(entry, "answered")) ? ", unanswered" : "",
             out_text_in(entry, "by"), out_text_in(entry, "time"),
             file[0] == '\0' ? "" : ", about the file ", file);
    if (json_object_get(entry, "comment") != NULL)
        document_view_print(output->out, CONTINUED, json_object_get(entry, "comment"),
                            TEXT_LINES_MAX);
}

/* Returns "m/1 --environment=production". */
static const char *arguments_of(const json_t *row)
{
    const char *options = out_text_in(row, "options");

    return options + (text_begins(options, "--version=") ? strlen("--version=") : 0);
}

/* Prints the whole discussion, or with `brief` only the number of unanswered questions. */
static void print_discussion(struct output *output, const json_t *row, bool brief)
{
    const json_t *list = json_object_get(row, "discussion");
    const long long unanswered = out_number_in(row, "unanswered");

    for (size_t i = 0; !brief && i < json_array_size(list); i++)
        print_entry(output, list, json_array_get(list, i));
    if (unanswered == 0) return;
    if (json_object_get(row, "to_answer") == NULL)
        out_line(output, "  waiting", "%lld question%s no answer yet", unanswered,
                 unanswered == 1 ? " has" : "s have");
    else
        out_line(output, "  waiting",
                 "%lld question%s no answer yet: tally answer %s --comment=TEXT", unanswered,
                 unanswered == 1 ? " has" : "s have", arguments_of(row));
}

/* ---- the table of metrics ---------------------------------------------------------------- */

static const char *text_or(const json_t *metric, const char *key, const char *absent)
{
    return out_text_in(metric, key)[0] == '\0' ? absent : out_text_in(metric, key);
}

static const char *outcome_text(const json_t *metric)
{
    const char *outcome = out_text_in(metric, "outcome");
    const char *threshold = out_text_in(metric, "threshold");
    const bool is_relative =
        strcmp(threshold, "max_drop") == 0 || strcmp(threshold, "max_rise") == 0;

    if (strcmp(outcome, "met") == 0)
        return is_relative && out_text_in(metric, "value_in_use")[0] == '\0'
                   ? "not judged (no version is in use)"
                   : "met";
    if (strcmp(outcome, "too_few") == 0) return "TOO FEW";
    if (strcmp(outcome, "lacking") == 0) return "NOT MEASURED";
    return strcmp(outcome, "no_baseline") == 0 ? "NOTHING TO COMPARE WITH" : "MISSED";
}

static json_t *cells_of(const json_t *metric)
{
    const char *threshold = out_text_in(metric, "threshold");
    const char *group =
        strcmp(threshold, "max_gap") == 0 ? "gap" : out_text_in(metric, "group");
    char limit[320] = "-", *underscore = NULL;

    if (threshold[0] != '\0')
        (void)snprintf(limit, sizeof limit, "%s %s: %s", threshold,
                       out_text_in(metric, "limit"), outcome_text(metric));
    if ((underscore = strchr(limit, '_')) != NULL) *underscore = ' ';
    return json_pack("[s++, s+++, s, s, s]", out_text_in(metric, "category"), " ",
                     out_text_in(metric, "suite"), out_text_in(metric, "name"),
                     group[0] == '\0' ? "" : " (", group, group[0] == '\0' ? "" : ")",
                     text_or(metric, "value", "-"), text_or(metric, "value_in_use", "-"),
                     limit);
}

static void print_metrics(struct output *output, const json_t *row)
{
    const json_t *metrics = json_object_get(row, "metrics");
    const long long omitted = out_number_in(row, "metrics_omitted");

    if (json_array_size(metrics) == 0) return;
    json_t *table = json_pack("[[sssss]]", "TEST", "METRIC", "VALUE", "IN USE", "THRESHOLD");

    JSON_EACH (metrics, metric) out_push(table, cells_of(metric));
    out_table(output, "  metrics", table);
    if (omitted > 0)
        out_line(output, "",
                 "up to %lld more metrics are not shown; see the evaluation's report", omitted);
    if (out_text_in(row, "version_in_use")[0] != '\0')
        out_line(output, "", "the values in use are those of %s",
                 out_text_in(row, "version_in_use"));
}

/* ---- the review page --------------------------------------------------------------------- */

static void print_licences(struct output *output, const json_t *dossier)
{
    JSON_EACH (json_object_get(dossier, "licences"), item) {
        const char *input = out_text_or_null(item, "input");
        const char *licence = out_text_or_null(item, "licence");
        const char *by = out_text_or_null(item, "stated_by");

        if (licence == NULL)
            out_line(output, "  licence", "%s: none is recorded", input);
        else if (strcmp(input, by) == 0)
            out_line(output, "  licence", "%s: %s", input, licence);
        else
            out_line(output, "  licence", "%s: %s, as stated for the same content in %s", input,
                     licence, by);
    }
}

/* `changes` begins with the summary, which diff_print() prints itself. */
static void print_active(struct output *output, const json_t *row)
{
    const json_t *active = json_object_get(row, "active"), *diff = json_object_get(row, "diff");
    const json_t *changes = json_object_get(active, "changes");
    json_t *summary = diff_summary(diff);

    if (active == NULL)
        out_line(output, "  in use", "no other version");
    else
        out_line(output, "  in use", "%s%s%s", out_text_in(active, "version"),
                 out_text_in(active, "endpoint")[0] == '\0' ? "" : " at ",
                 out_text_in(active, "endpoint"));
    for (size_t i = json_array_size(summary); i < json_array_size(changes); i++)
        if (!diff_prints_change(diff, json_array_get(changes, i)))
            out_line(output, "  changes", "%s", json_string_value(json_array_get(changes, i)));
    json_decref(summary);
    diff_print(output->out, diff, DIFF_REVIEW);
    diff_print_origins(output, diff);
}

static void print_last_approval(struct output *output, const json_t *row)
{
    const json_t *last = json_object_get(row, "last_approval"),
                 *since = json_object_get(last, "since"),
                 *active = json_object_get(row, "active");
    const bool renews = out_true_in(row, "renewal"), unchanged = out_true_in(last, "unchanged");
    const char *recipe = out_text_in(last, "recipe");

    if (last == NULL) return;
    out_line(output, renews ? "  renewal" : "  earlier", "%s approved there at %s%s%s; %s",
             unchanged ? "nothing has changed in its files since it was" : "the version was",
             out_text_in(last, "time"), recipe[0] == '\0' ? "" : ", by the recipe ", recipe,
             renews ? "this replaces that approval" : "that approval was withdrawn");
    if (unchanged && !out_is(json_object_get(row, "facts"), "hosted", ""))
        out_line(output, "", "Tally cannot see whether the provider has changed the model");
    if (!out_is(last, "stopped", ""))
        out_line(output, "", "it may not run there now: %s", out_text_in(last, "stopped"));
    if (!out_is(active, "endpoint", "") || (!unchanged && active != NULL))
        out_line(output, "", "%s is in use there%s", out_text_in(active, "version"),
                 unchanged ? " too" : ", and the changes below are those from it");
    if (json_array_size(since) == 0 && json_object_get(last, "limits") == NULL)
        out_line(output, "  since",
                 "no evaluation, monitoring report, incident or finding was found");
    JSON_EACH (since, entry) {
        out_line(output, "  since", "%s, by %s at %s", out_text_in(entry, "text"),
                 out_actor(out_text_in(entry, "by")), out_text_in(entry, "time"));
        if (out_number_in(entry, "count") > 1)
            out_line(output, "", "the newest of %lld such records",
                     out_number_in(entry, "count"));
    }
    JSON_EACH (json_object_get(last, "limits"), limit)
        out_line(output, "  note", "%s", json_string_value(limit));
}

/* Prints the facts of the request that need no look-up of the version. */
static void print_asked(struct output *output, const json_t *row)
{
    out_line(output, "request", "%s for %s", out_text_in(row, "version"),
             out_text_in(row, "environment"));
    out_line(output, "  asked", "by %s at %s%s%s", out_text_in(row, "by"),
             out_text_in(row, "time"), out_text_in(row, "expires")[0] == '\0' ? "" : ", until ",
             out_text_in(row, "expires"));
}

static void print_warnings(struct output *output, const json_t *row)
{
    json_t *warnings = concerns_warnings(row);

    JSON_EACH (warnings, text) out_line(output, "  warning", "%s", json_string_value(text));
    json_decref(warnings);
}

/* Prints why the version is proposed. */
static void print_purpose(struct output *output, const json_t *row)
{
    const json_t *reason = json_object_get(row, "reason"),
                 *change = json_object_get(row, "change");

    if (json_object_get(row, "documents") == NULL) return; /* the store was not read */
    if (reason == NULL)
        out_line(output, "  reason", "the request gives none");
    else
        document_view_print(output->out, "  reason   ", reason, TEXT_LINES_MAX);
    if (change != NULL)
        out_line(output, "  change", "%s: %s for %s, by %s at %s",
                 out_text_in(change, "subject"), out_text_in(change, "kind"),
                 out_text_in(change, "model"), out_text_in(change, "by"),
                 out_text_in(change, "time"));
    if (json_object_get(change, "rationale") != NULL)
        document_view_print(output->out, CONTINUED, json_object_get(change, "rationale"),
                            TEXT_LINES_MAX);
    dossier_print_documents(output, "  attached ", row);
}

static void print_card(struct output *output, const json_t *row)
{
    const json_t *card = json_object_get(row, "model_card");

    if (json_object_get(row, "documents") == NULL) return;
    if (card == NULL) {
        out_line(output, "  card", "the registration names no model card");
    } else if (out_true_in(card, "template") && out_true_in(card, "proven")) {
        out_line(output, "  card", "README.md is a template with unfilled sections");
    } else if (json_object_get(card, "proven") == NULL) {
        document_view_print(output->out, "  card     ", card, TEXT_LINES_MAX);
    } else {
        out_line(output, "  card", "%s",
                 out_true_in(card, "proven")
                     ? "README.md, verified as a file of the artifact"
                     : "named by the registration, but not verified as a file of the artifact");
        document_view_print(output->out, CONTINUED, card, TEXT_LINES_MAX);
    }
    if (out_is(json_object_get(row, "reason"), "state", "missing") ||
        out_is(card, "state", "missing"))
        out_line(output, "  note",
                 "the author may use another document store; ask them to run 'tally documents "
                 "upload', or name the team's store with --documents or " DOCUMENTS_VARIABLE);
}

/* Prints the comment of this event, if it has one, and removes it from `comments`. */
static void print_comment_of(struct output *output, json_t *comments, const json_t *event)
{
    for (size_t i = 0; i < json_array_size(comments); i++) {
        const json_t *item = json_array_get(comments, i);

        if (!out_is(item, "event", out_text_in(event, "event"))) continue;
        document_view_print(output->out, CONTINUED, json_object_get(item, "comment"),
                            TEXT_LINES_MAX);
        (void)json_array_remove(comments, i);
        return;
    }
}

/* Prints what other people decided and wrote about the version. */
static void print_opinions(struct output *output, const json_t *row)
{
    json_t *comments = json_copy(json_object_get(row, "comments"));

    JSON_EACH (json_object_get(json_object_get(row, "facts"), "rejections"), item) {
        out_line(output, "  rejected", "earlier by %s at %s: %s", out_text_in(item, "by"),
                 out_text_in(item, "time"), out_text_in(item, "cause"));
        print_comment_of(output, comments, item);
    }
    JSON_EACH (json_object_get(row, "approvals"), item) {
        out_line(output, "  approved", "by %s at %s", out_text_in(item, "by"),
                 out_text_in(item, "time"));
        print_comment_of(output, comments, item);
        if (out_text_in(item, "lost")[0] != '\0')
            out_line(output, "  lost", "%s", out_text_in(item, "lost"));
    }
    JSON_EACH (comments, item) {
        const char *type = out_text_in(item, "type");

        out_line(output, "  comment", "on %s by %s at %s",
                 strcmp(type, "approval.commented") == 0 ? "another request" : type,
                 out_text_in(item, "by"), out_text_in(item, "time"));
        document_view_print(output->out, CONTINUED, json_object_get(item, "comment"),
                            TEXT_LINES_MAX);
    }
    json_decref(comments);
}

static void print_page(struct output *output, const json_t *row)
{
    const json_t *facts = json_object_get(row, "facts");
    bool lacks_more = false;

    print_asked(output, row);
    print_warnings(output, row);
    print_last_approval(output, row);
    print_purpose(output, row);
    if (!out_true_in(json_object_get(row, "last_approval"), "unchanged"))
        print_active(output, row);
    print_card(output, row);
    dossier_print_origin(output, facts);
    print_licences(output, facts);
    dossier_print_results(output, facts, json_array_size(json_object_get(row, "metrics")) > 0);
    dossier_print_history(output, facts);
    print_metrics(output, row);
    print_opinions(output, row);
    print_discussion(output, row, false);
    if (out_text_in(row, "tier")[0] != '\0')
        out_line(output, "  tier", "%s: this risk tier selects the policy's requirements",
                 out_text_in(row, "tier"));
    JSON_EACH (json_object_get(row, "policy_asks"), item) {
        const char *lacks =
            json_string_value(json_array_get(json_object_get(row, "policy_lacks"), item_at));

        out_line(output, "  policy", "requires %s%s%s", json_string_value(item),
                 lacks[0] == '\0' ? "" : ": ", lacks);
        lacks_more |= lacks[0] != '\0';
    }
    if (out_true_in(row, "ready"))
        out_line(output, "  next", "no approval is missing%s: tally promote %s",
                 lacks_more ? "; once the other requirements are met" : "", arguments_of(row));
    if (out_text_in(row, "not_for_you")[0] != '\0') {
        out_line(output, "  note", "%s", out_text_in(row, "not_for_you"));
        return;
    }
    out_line(output, "  answer", "tally approve %s", arguments_of(row));
    out_line(output, "  or", "tally reject %s --cause=CAUSE", arguments_of(row));
}

static void print_stuck(struct output *output, const json_t *row)
{
    print_asked(output, row);
    out_line(output, "  stuck", "%s; the request cannot be completed", out_text_in(row, "why"));
    if (out_true_in(row, "again"))
        out_line(output, "  next", "request again: tally request %s", arguments_of(row));
    else
        out_line(output, "  next", "the requester can withdraw it: tally withdraw %s",
                 arguments_of(row));
}

/* Prints a request as an entry of a list. */
static void print_brief(struct output *output, const json_t *row)
{
    const long long missing = out_number_in(row, "approvals_missing");

    print_asked(output, row);
    print_warnings(output, row);
    if (json_object_get(row, "reason") != NULL)
        document_view_print(output->out, "  reason   ", json_object_get(row, "reason"), 1);
    if (missing == 0)
        out_line(output, "  votes", "no approval is missing");
    else
        out_line(output, "  votes", "%lld approval%s missing", missing,
                 missing == 1 ? " is" : "s are");
    print_discussion(output, row, true);
    if (out_text_in(row, "not_for_you")[0] != '\0')
        out_line(output, "  note", "%s", out_text_in(row, "not_for_you"));
    out_line(output, "  review", "tally pending %s", arguments_of(row));
}

/* Print a request that has `facts` as a review page, and any other as an entry of a list.
 * The principals in `review` are replaced with their names. */
static void print_review(struct output *output, const struct review_query *query,
                         json_t *review)
{
    const json_t *requests = json_object_get(review, "requests");
    const json_t *others = json_object_get(review, "others"),
                 *stuck = json_object_get(review, "stuck");
    const long long hidden = out_number_in(review, "hidden");

    document_view_rename(review, json_object_get(review, "names"));
    JSON_EACH (requests, item) {
        if (item_at > 0) out_line(output, NULL, "%s", "");
        if (json_object_get(item, "facts") != NULL)
            print_page(output, item);
        else
            print_brief(output, item);
    }
    JSON_EACH (others, item) {
        out_line(output, "due", "%s of %s by %s; respond by %s", out_text_in(item, "event"),
                 out_text_in(item, "subject"), out_text_in(item, "by"),
                 out_text_in(item, "due"));
        out_line(output, "  answer", "%s", out_text_in(item, "answer"));
    }
    if (query->version != NULL && json_array_size(requests) + json_array_size(stuck) == 0)
        out_line(output, NULL, "%s has no open request%s%s", query->version,
                 query->environment == NULL ? "" : " for ",
                 query->environment == NULL ? "" : query->environment);
    else if (query->version == NULL && json_array_size(requests) + json_array_size(others) == 0)
        out_line(output, NULL, "nothing is pending for %s",
                 query->person[0] == '\0' ? "anyone" : query->person);
    JSON_EACH (stuck, item) print_stuck(output, item);
    if (hidden > 0)
        out_line(output, NULL, "%lld other %s not waiting for you; use --all to show %s",
                 hidden, hidden == 1 ? "request is" : "requests are",
                 hidden == 1 ? "it" : "them");
}

/* ---- the command ------------------------------------------------------------------------- */

static enum tally_err run(struct cli *cli)
{
    struct review_query query = {.environment = workflow_environment(&cli->context),
                                 .all = cli_flag(cli, "all"),
                                 .brief = !cli_flag(cli, "json"),
                                 .with_documents = !cli_flag(cli, "no-documents"),
                                 .documents = cli_text(cli, "documents"),
                                 .documents_client = cli->context.documents};
    char me[LIMIT_SUBJECT_SIZE + 1] = "";
    struct tally_diag diag = {""};
    json_t *review = NULL;

    if (cli_flag(cli, "key") && cli_flag(cli, "principal"))
        return cli_invalid(cli, "give either --key or --principal, but not both");
    enum tally_err err = options_use_key(cli);

    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_PRINCIPAL, &query.person);
    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_VERSION, &query.version);
    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "key")) (void)snprintf(me, sizeof me, "principal/%s", cli->key.name);
    if (query.person == NULL) query.person = me;
    err = review_read(cli->cluster.client, &query, &review, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (cli_flag(cli, "json")) return out_json(cli->output, review);
    print_review(cli->output, &query, cli_keep(cli, review));
    return TALLY_OK;
}

static const struct cli_option options[] = {
    OPTION_TEXT("key", "FILE",
                "show the items that are pending for the owner of this secret key, which also "
                "opens the document store's server (default: for anyone)"),
    OPTION_TEXT("principal", "NAME",
                "show the items that are pending for this principal, instead of --key"),
    OPTION_TEXT("version", "MODEL/VERSION",
                "show the review page of each open request for this version"),
    OPTION_TEXT("environment", "NAME", "show only the requests for this environment"),
    OPTION_FLAG(
        "all", "also show requests that you have approved or for which your approval would not "
               "count"),
    CLI_DOCUMENTS,
    OPTION_FLAG("no-documents",
                "do not read the document store, and show no reasons, comments, model cards, "
                "files or names"),
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the key file does not exist, or the version is not registered"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
};
const struct cli_command command_pending = {
    .name = "pending",
    CLI_OPTIONS(options),
    .summary = "list the approval requests and tasks that are waiting for you",
    .description =
        "The command lists the open approval requests, followed by the emergencies that have "
        "not been reviewed and the erasures that are due.\n\n"
        "With a version, or if only one request is listed, it prints the review page, which "
        "docs/reference/review.md describes. --json always has all of its facts. Your own "
        "requests that can no longer be completed are listed separately.\n\n"
        "The output is an unverified response from one node. 'tally report bundle' proves "
        "the same facts from the whole log.",
    .examples = "tally pending --key=alice\ntally pending credit-scorer/7",
    CLI_EXITS(exits),
    .run = run,
};
