#include "review/concerns.h"

#include <jansson.h>
#include <string.h>

#include "base/text/out_values.h"
#include "client/workflow/result_file.h"
#include "diff/diff_print.h"
#include "formats/event/event.h"
#include "log/cluster.h"
#include "review/review.h"

/* Appends a text to a list. Without memory the list becomes NULL, so that no warning is lost
 * unnoticed. */
static void add(json_t **list, json_t *text)
{
    if (json_array_append_new(*list, text) == 0) return;
    json_decref(*list);
    *list = NULL;
}

/* Tensor files are left out, because the weights have a statement of their own. */
static void add_unseen(json_t **list, json_t **unseen, const json_t *diff, const char *whose)
{
    const json_t *files = json_object_get(diff, "files");
    size_t count = 0;

    if (out_is(files, "state", "unknown"))
        add(list, json_sprintf("this review cannot show which files%s change", whose));
    JSON_EACH (json_object_get(files, "changes"), file) {
        count += json_object_get(file, "metadata") == NULL && out_is(file, "renamed_to", "") &&
                 out_is(diff_shown_content(file), "state", "unknown");
    }
    if (count > 0)
        add(unseen, json_sprintf("this review cannot show what changes in %zu file%s%s", count,
                                 count == 1 ? "" : "s", whose));
}

static void add_findings(const json_t *request, json_t **list)
{
    JSON_EACH (json_object_get(request, "warnings"), item)
        add(list, json_sprintf("%s: %s", out_text_in(item, "type"), out_text_in(item, "text")));
    JSON_EACH (json_object_get(json_object_get(request, "facts"), "results"), item) {
        if (strstr(out_text_in(item, "measured_model"), MEASURED_RUN_WARNING) != NULL)
            add(list, json_sprintf("the result of %s may be about another model",
                                   out_text_in(item, "suite")));
    }
}

static void add_remarks(const json_t *request, json_t **list)
{
    const json_t *facts = json_object_get(request, "facts");

    if (out_true_in(facts, "pickle"))
        add(list, json_string("a file can run code when it is loaded"));
    JSON_EACH (json_object_get(facts, "retractions"), row)
        if (!out_true_in(row, "void"))
            add(list, json_sprintf(
                          "the claims of %s about content of %s were retracted (record %lld)",
                          out_text_in(row, "subject"), out_text_in(row, "content_of"),
                          out_number_in(row, "index")));
    JSON_EACH (json_object_get(facts, "limits"), limit) add(list, json_incref(limit));
}

/* The warnings about listed files whose content is not shown go to `unseen`. */
static void add_warnings(const json_t *request, json_t **list, json_t **unseen)
{
    const json_t *diff = json_object_get(request, "diff");

    add_findings(request, list);
    add_unseen(list, unseen, diff, "");
    add_unseen(list, unseen, json_object_get(diff, "runs_on"), " of the source");
}

struct json_t *concerns_warnings(const struct json_t *request)
{
    json_t *list = json_array();

    add_warnings(request, &list, &list);
    return list;
}

/* Can a file of a model folder with these changes affect the prompts? Only files that are known
 * to hold none are exempt, unless a key such as "chat_template" changes in them. */
static bool may_hold_prompts(const json_t *file)
{
    const char *path = out_text_in(file, "path");
    const json_t *metadata = json_object_get(file, "metadata");

    if (metadata == NULL && strcmp(path, "adapter_config.json") != 0)
        return strcmp(path, "README.md") != 0;
    if (out_is(metadata, "state", "unknown")) return true;
    JSON_EACH (json_object_get(metadata != NULL ? metadata : diff_shown_content(file), "keys"),
               key) {
        if (strstr(out_text_in(key, "key"), "template") != NULL ||
            strstr(out_text_in(key, "key"), "prompt") != NULL)
            return true;
    }
    return false;
}

struct json_t *concerns_summary(const struct json_t *request)
{
    const json_t *diff = json_object_get(request, "diff"),
                 *files = json_object_get(diff, "files"),
                 *active = json_object_get(request, "active");
    const long long unanswered = out_number_in(request, "unanswered");
    json_t *warnings = json_array(), *remarks = json_array();

    /* If no other version is in use, a binary or long file hides no change. */
    add_warnings(request, &warnings, active == NULL ? &remarks : &warnings);
    if (unanswered > 0)
        add(&warnings, json_sprintf("%lld question%s no answer yet", unanswered,
                                    unanswered == 1 ? " has" : "s have"));
    if (json_object_get(diff, "runs_on") != NULL && !out_is(files, "state", "same"))
        add(&warnings, json_string("the prompts are new or have changed"));
    else if (active != NULL)
        JSON_EACH (json_object_get(files, "changes"), file)
            if (may_hold_prompts(file))
                add(&warnings,
                    json_sprintf("%s is %s, which may change the prompts",
                                 out_text_in(file, "path"), out_text_in(file, "change")));
    add_remarks(request, &remarks);
    JSON_EACH (json_object_get(active, "changes"), change)
        add(&remarks, json_sprintf("compared with %s: %s", out_text_in(active, "version"),
                                   json_string_value(change)));
    return json_pack("{s:s, s:s, s:s*, s:o, s:o}", "request", out_text_in(request, "request"),
                     "by", out_text_in(request, "by"), "tier",
                     out_text_or_null(request, "tier"), "warnings", warnings, "remarks",
                     remarks);
}

/* ---- at the moment of a vote or a promotion ---- */

static void add_request(const json_t *request, json_t **list)
{
    add_findings(request, list);
    if (out_text_in(request, "by")[0] == '\0' && json_object_get(request, "tier") == NULL)
        add(list, json_string("a node of an earlier release warns only of an open request"));
    add_remarks(request, list);
    JSON_EACH (json_object_get(request, "discussion"), entry) {
        const char *text = out_text_in(json_object_get(entry, "comment"), "text");

        if (json_is_false(json_object_get(entry, "answered")))
            add(list, json_sprintf("the question of %s in record %lld has no answer yet%s%s",
                                   out_text_in(entry, "by"), out_number_in(entry, "index"),
                                   text[0] == '\0' ? "" : ": ", text));
    }
}

struct json_t *concerns_unknown(const char *cause)
{
    return json_pack("[s+]", "cannot read the warnings and the open questions: ", cause);
}

/* A rejection is a stop, so it waits for no search and no document, and briefly for a node. It
 * names its request, but no environment. */
struct json_t *concerns_now(struct tally_client *client, const struct event *event,
                            const char *documents, struct documents_client *remote)
{
    enum { REJECTION_TIMEOUT_MS = 2000 };
    const bool rejects = event->type == EVENT_APPROVAL_REJECTED;
    const struct client_terms terms = cluster_terms(cluster_of(client));
    struct review_query query = {.version = event->subject,
                                 .environment = rejects ? NULL : event->environment,
                                 .unrequested = !rejects,
                                 .without_facts = rejects,
                                 .with_documents = !rejects,
                                 .documents = documents,
                                 .documents_client = remote};
    struct tally_diag diag = {"out of memory"};
    json_t *review = NULL, *list = json_array();

    if (rejects && terms.timeout_ms > REJECTION_TIMEOUT_MS)
        cluster_set_terms(cluster_of(client),
                          (struct client_terms){REJECTION_TIMEOUT_MS, terms.fresh});
    enum tally_err err = review_read(client, &query, &review, &diag);

    cluster_set_terms(cluster_of(client), terms);
    if (err != TALLY_OK && err != TALLY_E_TIMEOUT && query.with_documents) {
        add(&list, json_sprintf("the warnings may be incomplete: %s", diag.text));
        query.with_documents = false;
        err = review_read(client, &query, &review, &diag);
    }
    JSON_EACH (json_object_get(review, "requests"), request)
        if (!rejects || out_is(request, "request", OUT_HEX(event->transition.request.bytes)))
            add_request(request, &list);
    json_decref(review);
    if (err == TALLY_OK) return list;
    json_decref(list);
    return concerns_unknown(diag.text);
}
