/* Reads the dossier of a version from a node.
 *
 * A dossier has the version's own records, and what the node's views know of its inputs and
 * results. Only the history of its weights under other names needs a search of the ledger. Each
 * search is bounded by RECORDS_SCAN_MAX, and a list that may be incomplete says so, because an
 * approver must not take silence for absence. */
#include "review/dossier.h"

#include <fnmatch.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/history.h"
#include "client/read/mistakes.h"
#include "client/workflow/defaults/defaults.h"
#include "diff/diff.h"
#include "diff/diff_print.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "formats/event/json/event_json.h"
#include "formats/event/level.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/provenance.h"
#include "governance/state/subject.h"
#include "log/cluster.h"
#include "output/out.h"
#include "program/allocated.h"
#include "review/dossier_work.h"
#include "review/retractions.h"

/* ---- templates of model cards ------------------------------------------------------------ */

/* Recognises the model cards that PEFT, the Hugging Face hub and its Trainer generate.
 *
 * A template is not shown to the approver, so one line that a person may have written is enough
 * to make a card an ordinary one. */

enum { LINE_SIZE = 512, PLACEHOLDERS_MIN = 3 };

static const char *const placeholders[] = {"\\[More Information Needed]",
                                           "- \\*\\*[A-Z]*:\\*\\* \\[More Information Needed]",
                                           "More information needed"};

static const char *const sentences[] = {
    "Users (both direct and downstream) should be * for further recommendations.",
    "Use the code below to get started with the model.",
    "Carbon emissions can be estimated using *1910.09700).",
    "This is the model card of a * has been automatically generated.",
    "\\*\\*BibTeX:\\*\\*",
    "\\*\\*APA:\\*\\*",
    "This model is a fine-tuned version of \\[*](*) on an unknown dataset.",
    "This model is a fine-tuned version of \\[*](*) on the * dataset.",
    "This model is a fine-tuned version of \\[*](*) on the * datasets.",
    "This model was trained from scratch on * dataset.",
    "This model was trained from scratch on * datasets."};

/* A generated list or table follows each of these lines. */
static const char *const before_lists[] = {
    "It achieves the following results on the evaluation set:",
    "The following hyperparameters were used during training:",
    "The following `bitsandbytes` quantization config was used during training:",
    "### Training results", "### Framework versions"};

static const char headings[] =
    "|Model Details|Model Description|Model Sources|Uses|Direct Use|Downstream Use"
    "|Out-of-Scope Use|Bias, Risks, and Limitations|Recommendations"
    "|How to Get Started with the Model|Training Details|Training Data|Training Procedure"
    "|Preprocessing|Training Hyperparameters|Speeds, Sizes, Times|Evaluation"
    "|Testing Data, Factors & Metrics|Testing Data|Factors|Metrics|Results|Summary"
    "|Model Examination|Environmental Impact|Technical Specifications"
    "|Model Architecture and Objective|Compute Infrastructure|Hardware|Software|Citation"
    "|Glossary|More Information|Model Card Authors|Model Card Contact|Model description"
    "|Intended uses & limitations|Training and evaluation data|Training procedure"
    "|Training hyperparameters|";

static bool matches(const char *const *patterns, size_t count, const char *line)
{
    for (size_t i = 0; i < count; i++)
        if (fnmatch(patterns[i], line, 0) == 0) return true;
    return false;
}

static bool is_heading(const char *line)
{
    const char *title = line + strspn(line, "#"), *optional = strstr(title, " [optional]");
    char entry[LINE_SIZE + 2];

    if (title == line || *title++ != ' ') return false;
    if (optional == NULL || optional < title || strcmp(optional, " [optional]") != 0)
        optional = title + strlen(title);
    (void)snprintf(entry, sizeof entry, "|%.*s|", (int)(optional - title), title);
    return strstr(headings, entry) != NULL;
}

/* Copies the next line without HTML comments and trailing spaces. False: it is too long. */
static bool take_line(const char **text, char line[LINE_SIZE])
{
    const char *at = *text, *end = NULL;
    size_t size = 0;

    while (*at != '\0' && *at != '\n') {
        if (text_begins(at, "<!--")) {
            end = strstr(at, "-->");
            if (end == NULL) return false;
            at = end + strlen("-->");
        } else if (size + 1 < LINE_SIZE) {
            line[size++] = *at++;
        } else {
            return false;
        }
    }
    while (size > 0 && line[size - 1] == ' ') size--;
    line[size] = '\0';
    *text = *at == '\0' ? at : at + 1;
    return true;
}

/* "- learning_rate: 5e-05", "- PEFT 0.21.2" or a row of a table. */
static bool is_list_item(const char *line)
{
    return line[0] == '|' || fnmatch("- *: *", line, 0) == 0 ||
           fnmatch("- * [0-9]*", line, 0) == 0;
}

bool dossier_card_is_template(const char *text)
{
    const char *body = strncmp(text, "---\n", 4) == 0 ? strstr(text, "\n---\n") : NULL;
    bool in_list = false, titled = false;
    unsigned count = 0;
    char line[LINE_SIZE];

    if (body != NULL) text = body + strlen("\n---\n");
    while (text[0] != '\0') {
        if (!take_line(&text, line)) return false;
        if (line[0] == '\0' || (in_list && is_list_item(line))) continue;
        const bool is_placeholder = matches(placeholders, COUNT(placeholders), line);
        const bool is_title = !titled && strncmp(line, "# ", 2) == 0;

        in_list = matches(before_lists, COUNT(before_lists), line);
        if (!is_placeholder && !is_title && !in_list && !is_heading(line) &&
            !matches(sentences, COUNT(sentences), line))
            return false;
        count += is_placeholder;
        titled |= is_title;
    }
    return count >= PLACEHOLDERS_MIN;
}

/* ---- comparing two dossiers ------------------------------------------------------------ */

/* Formats a value as a string that the caller must free(). Returns NULL if memory runs out. */
static char *text_of(const json_t *value)
{
    char number[DOSSIER_DECIMAL_SIZE];

    if (value == NULL) return strdup("none");
    if (json_is_object(value)) { /* the only objects of a configuration are decimals */
        dossier_decimal(value, number);
        return strdup(number);
    }
    return json_is_string(value) ? strdup(json_string_value(value))
                                 : json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
}

static void add_change(json_t *changes, const char *what, const json_t *before,
                       const json_t *after)
{
    if (before == after || json_equal(before, after)) return;
    char *old = text_of(before), *new = text_of(after);

    if (old != NULL && new != NULL) out_pushf(changes, "%s: %s -> %s", what, old, new);
    free(old);
    free(new);
}

/* ---- configuration ------------------------------------------------------------------- */

/* Compares the members of both configurations, except digests and hints, which do not help a
 * reader. */
static void compare_config(json_t *changes, const json_t *before, const json_t *after)
{
    json_t *all = json_object();
    const char *key = NULL;
    json_t *value = NULL;

    (void)json_object_update(all, (json_t *)before);
    (void)json_object_update(all, (json_t *)after);
    json_object_foreach(all, key, value)
    {
        if (strcmp(key, "raw_digest") == 0 || text_begins(key, "base_")) continue;
        add_change(changes, key, json_object_get(before, key), json_object_get(after, key));
    }
    json_decref(all);
}

/* ---- results ------------------------------------------------------------------------- */

/* A missed threshold overrules the verdict that was recorded. */
static const json_t *verdict_of(const json_t *result)
{
    return json_object_get(result, out_is(result, "outcome", "failed") ? "outcome" : "result");
}

static void compare_result(json_t *changes, const json_t *before, const json_t *after)
{
    const char *suite = out_text_or_null(after, "suite");
    const char *kind = out_text_or_null(after, "kind");
    json_t *metrics = json_object_get(after, "metrics"), *value = NULL;
    const char *name = NULL;
    char what[256];

    (void)snprintf(what, sizeof what, "%s%s%s", kind, suite == NULL ? "" : " ",
                   suite == NULL ? "" : suite);
    add_change(changes, what, verdict_of(before), verdict_of(after));
    if (!out_same(before, after, "suite_digest")) {
        out_pushf(changes, "%s: the tests differ, so no metric is compared", what);
        return;
    }
    json_object_foreach(metrics, name, value)
    {
        const json_t *old = json_object_get(json_object_get(before, "metrics"), name);

        (void)snprintf(what, sizeof what, "%s of %s", name, suite == NULL ? kind : suite);
        if (old != NULL) add_change(changes, what, old, value);
    }
}

void dossier_compare(const struct json_t *dossier, const struct json_t *other,
                     const struct json_t *inputs, struct json_t *changes)
{
    const json_t *base = json_object_get(json_object_get(dossier, "base"), "subject"),
                 *old_base = json_object_get(json_object_get(other, "base"), "subject");

    add_change(changes, "base", old_base, base);
    JSON_EACH (json_object_get(inputs, "items"), input) {
        const json_t *name = json_object_get(input, "subject");

        /* The versions' own bases are left out, because the line above compares them. */
        if (!json_equal(name, base) && !json_equal(name, old_base))
            out_push(changes, diff_input_change(input));
    }
    add_change(changes, "data class", json_object_get(other, "data_class"),
               json_object_get(dossier, "data_class"));
    compare_config(changes, json_object_get(other, "config"),
                   json_object_get(dossier, "config"));
    /* Whether a result that only one version has matters is left to the policy. */
    JSON_EACH (json_object_get(dossier, "results"), after)
        JSON_EACH (json_object_get(other, "results"), before)
            if (out_same(before, after, "kind") && out_same(before, after, "suite"))
                compare_result(changes, before, after);
}

/* ---- what the dossier*.c files share ----------------------------------------------------- */

json_t *dossier_act(const struct history_event *item)
{
    return json_pack("{s:s, s:o, s:o}", "by", item->event.actor, "time",
                     out_json_time(item->time_ms), "event",
                     out_json_hash(item->event.hash.bytes));
}

json_t *dossier_decision(const struct history_event *item, struct arena *arena)
{
    json_t *act = dossier_act(item);

    out_set_text(act, "cause", event_value_text(item->event.bytes, "cause", arena));
    return act;
}

/* ---- the inputs of a version ------------------------------------------------------------- */

/* Lists the direct and the inherited inputs of a version.
 *
 * The records tell through which input another one is inherited. Only the node's view knows the
 * inputs that the ledger attributes to the weights, and the findings under other names, so its
 * list is added afterwards and its states prevail. */

/* As in a node's response. An input with a finding is listed even beyond this limit. */
enum { INPUTS_MAX = 4096 };

/* The latest status of a base model, a data set or a source version under this subject. Only
 * the node knows whether an override is valid. `checked` means that it reports the subject's
 * findings, which it never does for a deprecation. No override returns a version to service. */
static const char *state_of(const struct history *history, bool checked, struct arena *arena)
{
    const char *state = history->count == 0 ? "not registered" : "fine", *doubt = NULL;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const char *finding = NULL;

        if (event->type == EVENT_VERSION_DEPRECATED) state = "deprecated";
        if (event->type == EVENT_VERSION_RETIRED || event->type == EVENT_VERSION_REVOKED)
            state = "retired";
        if (event->type == EVENT_BASE_MODEL_STATUS)
            finding = event_value_text(event->bytes, "status", arena);
        if (event->type == EVENT_VERSION_REVOKED) finding = "revoked";
        if (event->type == EVENT_DATASET_CONSENT_WITHDRAWN) finding = "consent withdrawn";
        if ((event->type == EVENT_DATASET_QUARANTINED ||
             event->type == EVENT_VERSION_QUARANTINED) &&
            !history_is_answered(history, &event->hash, EVENT_DATASET_RELEASED) &&
            !history_is_answered(history, &event->hash, EVENT_VERSION_RELEASED))
            finding = "in quarantine";
        if (finding == NULL) continue;
        if (!find_has_ended(history, event))
            state = finding;
        else if (!checked || text_same(finding, "deprecated"))
            doubt = finding;
        if (text_same(state, "in quarantine")) return state;
    }
    if (doubt == NULL || text_same(doubt, state)) return state;
    return text_same(state, "fine")
               ? arena_printf(arena, "%s unless its override is valid", doubt)
               : arena_printf(arena, "%s, and %s unless its override is valid", state, doubt);
}

void dossier_add_state(struct tally_client *client, struct arena *arena, json_t *object)
{
    const char *subject = out_text_in(object, "subject"), *environment = NULL;
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);
    json_t *list = NULL, *state = NULL;
    struct history history;

    if (kind != SUBJECT_VERSION && kind != SUBJECT_BASE && kind != SUBJECT_DATASET) return;
    enum tally_err err =
        search_without_results(cluster_of(client), subject, arena, &history, NULL);
    const char *own = err == TALLY_OK ? state_of(&history, false, arena) : NULL;

    if (err == TALLY_OK && mistakes_have(&history, subject))
        out_append(object, "state", json_string("retracted"));
    if (own != NULL && strcmp(own, "fine") != 0) out_append(object, "state", json_string(own));
    if (kind != SUBJECT_VERSION)
        out_append(object, "state",
                   json_string("findings under other names are not included; 'tally show "
                               "MODEL/VERSION' says whether a version may run"));
    else if (err == TALLY_OK)
        err = catalog_read(cluster_of(client), subject, NULL, false, &list, NULL);
    json_object_foreach(
        json_object_get(json_array_get(json_object_get(list, "versions"), 0), "environments"),
        environment, state)
    {
        if (!text_same(own, out_text_in(state, "state")))
            out_append(object, "state",
                       json_sprintf("%s in %s", out_text_in(state, "state"), environment));
    }
    if (err != TALLY_OK) out_append(object, "state", json_string("unknown"));
    json_decref(list);
}

/* Returns the state that a finding with this reason gives an input. */
static const char *state_for(const char *reason)
{
    static const char *const states[][2] = {{"input_revoked", "revoked"},
                                            {"input_quarantined", "in quarantine"},
                                            {"data_quarantined", "in quarantine"},
                                            {"data_withdrawn", "consent withdrawn"},
                                            {"evaluation_failed", "failed an evaluation"}};

    for (size_t i = 0; i < COUNT(states); i++)
        if (strcmp(states[i][0], reason) == 0) return states[i][1];
    return reason;
}

/* A breadth-first search, so that an input is described by its shortest connection. */
struct walk {
    struct dossier_work *work;
    struct records records; /* its arena is reset for each input */
    json_t *reasons;        /* of the inputs that the node lists, by subject; "": no finding */
    json_t *seen;           /* the set of the subjects and the referenced hashes so far */
    json_t *found;          /* the inputs, in the order in which they were found */
    size_t visited;
    const char *how, *from; /* of the inputs that are being added; NULL: they are direct */
};

static void add_input(struct walk *walk, const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    if ((kind != SUBJECT_DATASET && kind != SUBJECT_BASE && kind != SUBJECT_VERSION) ||
        json_object_get(walk->seen, subject) != NULL ||
        strcmp(subject, out_text_in(walk->work->dossier, "version")) == 0)
        return;
    if (json_array_size(walk->found) >= INPUTS_MAX && out_is(walk->reasons, subject, "")) {
        out_set_text(walk->work->dossier, "inputs_incomplete", "the list of inputs is cut");
        return;
    }
    json_t *input = json_pack("{s:s}", "subject", subject);

    if (walk->how != NULL)
        out_put_pack(input, "inherited", "{s:s, s:s*}", "how", walk->how, "from", walk->from);
    out_push(walk->found, input);
    out_put(walk->seen, subject, json_true());
}

static enum tally_err add_referred(struct walk *walk, const struct event *event)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const enum event_rel rel = event->refs[i].rel;
        const char *hash = OUT_HEX(event->refs[i].event_hash.bytes);
        struct history_event named;

        if (rel != REL_BASE && rel != REL_TRAINED_ON && rel != REL_MERGES) continue;
        if (json_object_get(walk->seen, hash) != NULL) continue;
        out_put(walk->seen, hash, json_true());
        const enum tally_err err =
            history_event(walk->records.cluster, &event->refs[i].event_hash,
                          walk->records.arena, &named, walk->records.diag);
        if (err != TALLY_OK) return err;
        add_input(walk, named.event.subject);
    }
    return TALLY_OK;
}

/* Adds the inputs that a version's registration and its run name. */
static enum tally_err add_named(struct walk *walk, const struct event *registered)
{
    struct history run;

    add_input(walk, registered->version_registered.base);
    enum tally_err err = add_referred(walk, registered);

    for (uint32_t i = 0; i < registered->version_registered.merged_count; i++)
        add_input(walk, registered->version_registered.merged[i].version);
    if (err == TALLY_OK) err = records_of_run(walk->records, registered, &run);
    const struct history_event *started =
        err == TALLY_OK ? history_newest(&run, EVENT_RUN_STARTED) : NULL;

    return started == NULL ? err : add_referred(walk, &started->event);
}

/* Reads the state of each new input, and adds what it inherits from. */
static enum tally_err visit_new(struct walk *walk)
{
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && walk->visited < json_array_size(walk->found)) {
        json_t *input = json_array_get(walk->found, walk->visited++);
        const struct event *registered = NULL;
        struct history history;

        arena_reset(walk->records.arena);
        walk->from = out_text_in(input, "subject");
        err = records_of_subject(walk->records, walk->from, &history, &registered);
        if (err != TALLY_OK) break;
        const char *reason = json_string_value(json_object_get(walk->reasons, walk->from));

        out_set_text(input, "state",
                     reason != NULL && reason[0] != '\0'
                         ? state_for(reason)
                         : state_of(&history, reason != NULL, walk->records.arena));
        if (out_is(input, "state", "fine") && mistakes_have(&history, walk->from))
            out_set_text(input, "state", "retracted");
        if (registered == NULL) continue;
        if (registered->type == EVENT_VERSION_REGISTERED) {
            walk->how = "source";
            err = add_named(walk, registered);
        } else if (registered->type == EVENT_DATASET_REGISTERED) {
            walk->how = "derived";
            for (uint32_t i = 0; i < registered->derived_from.count; i++)
                add_input(walk, registered->derived_from.items[i]);
        }
    }
    return err;
}

static enum tally_err add_attributed(struct walk *walk, const char *subject)
{
    walk->how = "attributed";
    walk->from = NULL;
    add_input(walk, subject);
    return visit_new(walk);
}

/* Only the node knows the attributed inputs. An older node lists no inputs, but its licences
 * name the bases and the data sets. */
static enum tally_err add_known(struct walk *walk, const struct tally_approvals_result *known)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < known->inputs_count && err == TALLY_OK; i++)
        err = add_attributed(walk, known->inputs[i].subject);
    for (size_t i = 0; known->inputs_count == 0 && i < known->licences_count; i++)
        if (err == TALLY_OK) err = add_attributed(walk, known->licences[i].input);
    if (known->inputs_count == 0 && known->licences_count > 0)
        out_set_text(walk->work->dossier, "inputs_incomplete",
                     "the node is too old to list all inherited inputs");
    if (err != TALLY_OK || known->inputs_count < PROVENANCE_BY_MAKER_MAX) return err;
    uint32_t level = 0;

    err = cluster_level(walk->records.cluster, &level, walk->records.diag);
    if (level < LEVEL_AGEING || known->inputs_count >= INPUTS_MAX)
        out_set_text(walk->work->dossier, "inputs_incomplete", "the list of inputs may be cut");
    return err;
}

/* Add `base`, `data` and `sources`. */
static enum tally_err dossier_inputs_add(struct dossier_work *work,
                                         const struct event *registered,
                                         const struct tally_approvals_result *known)
{
    struct walk walk = {.work = work,
                        .records = {work->records.cluster, arena_or_stop(), work->records.diag},
                        .reasons = json_object(),
                        .seen = json_object(),
                        .found = json_array()};

    for (size_t i = 0; i < known->inputs_count; i++)
        out_put(walk.reasons, known->inputs[i].subject, json_string(known->inputs[i].reason));
    enum tally_err err = add_named(&walk, registered);

    if (err == TALLY_OK) err = visit_new(&walk);
    if (err == TALLY_OK) err = add_known(&walk, known);
    out_put(work->dossier, "sources", json_array());
    out_put(work->dossier, "data", json_array());
    JSON_EACH (walk.found, input) {
        const char *subject = out_text_in(input, "subject");

        if (strcmp(subject, registered->version_registered.base) == 0)
            (void)json_object_set(work->dossier, "base", input);
        else
            out_append(work->dossier,
                       event_subject_kind(subject, NULL) == SUBJECT_DATASET ? "data"
                                                                            : "sources",
                       json_incref(input));
    }
    json_decref(walk.found);
    json_decref(walk.seen);
    json_decref(walk.reasons);
    arena_close(walk.records.arena);
    return err;
}

/* ---- the dossier --------------------------------------------------------------------- */

/* The media type of an artifact can name the location from which it was fetched. */
static void read_location(struct dossier_work *work, const struct event *event)
{
    static const char external[] = "message/external-body; access-type=URL; URL=\"";
    json_t *json = event_json_tree(event->bytes, work->records.arena);
    const char *type =
        out_text_in(json_array_get(json_object_get(json, "artifacts"), 0), "media_type");

    if (text_begins(type, external))
        out_put(work->dossier, "location",
                json_stringn(type + strlen(external), strcspn(type + strlen(external), "\"")));
    json_decref(json);
}

static enum tally_err read_version(struct dossier_work *work, const struct history *history)
{
    const struct history_event *item = history_newest(history, EVENT_VERSION_REGISTERED);
    const struct event_artifact *artifact =
        item == NULL ? NULL : event_artifact(&item->event, "adapter");

    if (artifact == NULL)
        return fail(work->records.diag, TALLY_E_NOT_FOUND,
                    "the subject is not a registered version");
    json_t *payload = event_json_payload(&item->event, work->records.arena);

    work->dossier =
        json_pack("{s:s, s:s, s:o, s:o, s:o}", "version", item->event.subject, "registered_by",
                  item->event.actor, "registered", out_json_time(item->time_ms), "event",
                  out_json_hash(item->event.hash.bytes), "manifest_root",
                  out_json_hash(artifact->manifest_root.bytes));
    out_set_text(work->dossier, "kind",
                 event_value_text(item->event.bytes, "kind", work->records.arena));
    if (event_is_hosted(&item->event))
        out_set_text(work->dossier, "hosted", item->event.hosted);
    if (out_true_in(payload, "pickle")) out_put(work->dossier, "pickle", json_true());
    (void)json_object_set(work->dossier, "config", json_object_get(payload, "config"));
    json_decref(payload);
    if (work->dossier == NULL) return TALLY_E_NO_MEMORY;
    read_location(work, &item->event);
    out_put(work->dossier, "rejections", json_array());
    for (item = history->events; item < history->events + history->count; item++)
        if (item->event.type == EVENT_APPROVAL_REJECTED)
            out_append(work->dossier, "rejections",
                       dossier_decision(item, work->records.arena));
    return TALLY_OK;
}

/* Add `licences`: [{input, licence, stated_by}], where the last two are absent if no licence is
 * recorded. The list is empty if the node is too old. */
static void add_licences(const struct tally_approvals_result *result, json_t *dossier)
{
    json_t *list = json_array();

    for (size_t i = 0; i < result->licences_count; i++) {
        const struct tally_input_licence *item = &result->licences[i];

        out_push_pack(list, "{s:s, s:s*, s:s*}", "input", item->input, "licence",
                      text_or_null(item->licence), "stated_by",
                      item->licence[0] == '\0' ? NULL : item->stated_by);
    }
    out_put(dossier, "licences", list);
}

/* Add `data_class` and `data_classes`: [{input, data_class, stated_by}]. A node that sends no
 * class is too old for a ledger that has any. */
static void add_classes(const struct tally_approvals_result *result, json_t *dossier)
{
    const bool sent = result->data_class != NULL && result->data_class[0] != '\0';
    json_t *list = json_array();

    for (size_t i = 0; i < result->classes_count; i++) {
        const struct tally_input_class *item = &result->classes[i];

        out_push_pack(list, "{s:s, s:s, s:s*}", "input", item->input, "data_class",
                      item->data_class, "stated_by", text_or_null(item->stated_by));
    }
    out_set_text(dossier, "data_class", sent ? result->data_class : class_word(0));
    out_put(dossier, "data_classes", list);
}

/* Adds to each retraction what is recorded against the inputs that were claimed. */
static enum tally_err add_claimed_states(struct dossier_work *work)
{
    const struct records records = work->records;

    JSON_EACH (json_object_get(work->dossier, "retractions"), row) {
        JSON_EACH (json_object_get(row, "inputs"), input) {
            const char *subject = json_string_value(input);
            struct history history;
            const enum tally_err err = search_without_results(
                records.cluster, subject, records.arena, &history, records.diag);

            if (err != TALLY_OK) return err;
            const char *state = state_of(&history, false, records.arena);

            if (state == NULL) return TALLY_E_NO_MEMORY;
            if (strcmp(state, "fine") != 0)
                out_append(row, "input_states", json_sprintf("%s: %s", subject, state));
        }
    }
    return TALLY_OK;
}

/* Adds what the node's eligibility answer is based on, which the version's own records lack. */
static enum tally_err read_known(struct dossier_work *work, const struct dossier_name *own,
                                 const char *environment, bool with_history)
{
    const struct tally_approvals_query query = {.version = own->registered->subject,
                                                .environment = environment};
    const struct tally_approvals_result *result = NULL;
    enum tally_err err = work->records.cluster.calls->approvals(
        work->records.cluster.client, &query, &result, work->records.diag);

    if (err != TALLY_OK) return err;
    err = dossier_inputs_add(work, own->registered, result);
    add_licences(result, work->dossier);
    add_classes(result, work->dossier);
    if (err == TALLY_OK) err = dossier_retractions_add(work->records, result, work->dossier);
    if (err == TALLY_OK) err = add_claimed_states(work);
    if (err == TALLY_OK) err = dossier_results_add(work, result);
    if (err == TALLY_OK && with_history) err = dossier_history_add(work, own, result);
    out_put(work->dossier, "authors", json_array());
    for (size_t i = 0; i < result->authors_count; i++)
        out_append(work->dossier, "authors", json_string(result->authors[i]));
    work->records.cluster.calls->free_result(result);
    return err;
}

/* Prompts run with the configuration of the version that they are for. */
static enum tally_err read_source(struct dossier_work *work, const struct event *registered)
{
    const struct event *source = NULL;
    const enum tally_err err = records_of_source(work->records, registered, &source);

    if (err != TALLY_OK || source == NULL || source->type != EVENT_VERSION_REGISTERED)
        return err;
    json_t *payload = event_json_payload(source, work->records.arena);

    work->source = source;
    (void)json_object_set(work->dossier, "config", json_object_get(payload, "config"));
    json_decref(payload);
    return TALLY_OK;
}

enum tally_err dossier_read(struct tally_client *client, const char *version,
                            const char *environment, bool with_history, struct arena *arena,
                            struct json_t **ret_dossier, struct tally_diag *diag)
{
    struct dossier_work work = {.records = {cluster_of(client), arena, diag}};
    struct dossier_name own;
    enum tally_err err =
        records_of_subject(work.records, version, &own.history, &own.registered);

    if (err == TALLY_OK) err = read_version(&work, &own.history);
    if (err == TALLY_OK) err = read_source(&work, own.registered);
    if (err == TALLY_OK) err = read_known(&work, &own, environment, with_history);
    if (err == TALLY_OK)
        *ret_dossier = work.dossier;
    else
        json_decref(work.dossier);
    return err;
}

enum tally_err dossier_diff(struct tally_client *client, const char *from, const char *to,
                            const struct documents *store, bool restricted,
                            struct json_t **ret_diff, struct tally_diag *diag)
{
    enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };
    const char *const versions[] = {from, to};
    json_t *dossiers[] = {NULL, NULL};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &arena);

    for (size_t i = from == NULL ? 1 : 0; err == TALLY_OK && i < 2; i++) {
        err = dossier_read(client, i == 0 ? from : to, NULL, i == 1, arena, &dossiers[i], diag);
        if (err == TALLY_E_NOT_FOUND)
            tally_diag_set(diag, "%s is not registered; check the model and the version",
                           versions[i]);
    }
    const struct diff_query query = {dossiers[0], dossiers[1], store, restricted};

    if (err == TALLY_OK) err = diff_read(client, &query, arena, ret_diff, diag);
    json_decref(dossiers[0]);
    json_decref(dossiers[1]);
    arena_close(arena);
    return err;
}

/* ---- the version that is in use ---------------------------------------------------------- */

struct search {
    struct records records;
    const char *version, *environment;
    struct dossier_usage *usage;
    bool others_serve;
    json_t *checked; /* the set of the versions that are retired or were asked about */
};

/* Is `subject` another version of the same model? */
static bool is_sibling(const char *subject, const char *version)
{
    const size_t model = (size_t)(strrchr(version, '/') - version) + 1;

    return strncmp(subject, version, model) == 0 && strcmp(subject, version) != 0;
}

/* Finds the version that most recently became live in the environment. */
static enum tally_err find_live(struct search *search)
{
    struct pages pages = {search->records.cluster, .diag = search->records.diag};
    struct dossier_usage *usage = search->usage;
    const struct tally_serving_query query = {.environment = search->environment,
                                              .without_answers = true};
    uint64_t newest = 0;

    while (pages_serving(&pages, query)) {
        for (size_t i = 0; i < pages.serving->items_count; i++) {
            const struct tally_serving *item = &pages.serving->items[i];
            const bool is_live = item->how == TALLY_SERVING_LIVE;

            if (strcmp(item->version, search->version) == 0)
                usage->itself |= is_live || item->how == TALLY_SERVING_ALIAS;
            if (!is_sibling(item->version, search->version)) continue;
            search->others_serve = true;
            if (!is_live || item->index < newest) continue;
            newest = item->index + 1;
            json_decref(usage->active);
            usage->active =
                json_pack("{s:s, s:s}", "version", item->version, "endpoint", item->subject);
        }
    }
    return pages.err;
}

enum tally_err dossier_check(struct records records, const struct event *approved,
                             const struct tally_answer **ret_answer)
{
    const struct tally_question question = {
        .check = {.manifest_root = approved->transition.manifest_root.bytes,
                  .environment = approved->environment,
                  .version = approved->subject}};

    return records.cluster.calls->answer(records.cluster.client, &question, ret_answer,
                                         records.diag);
}

/* Takes the version that this event approved, if it may still run. The newest events come
 * first, so the many retired versions of an old model need no check. */
static enum tally_err take_approved(void *context, const struct history_event *item,
                                    bool *ret_stop)
{
    const struct search *search = context;
    const struct event *event = &item->event;
    const struct tally_answer *answer = NULL;

    if (event->type == EVENT_VERSION_RETIRED) {
        out_put(search->checked, event->subject, json_true());
        return TALLY_OK;
    }
    if (strcmp(event->environment, search->environment) != 0) return TALLY_OK;
    if (strcmp(event->subject, search->version) == 0)
        search->usage->itself |= !search->others_serve;
    if (!is_sibling(event->subject, search->version) ||
        json_object_get(search->checked, event->subject) != NULL)
        return TALLY_OK;
    out_put(search->checked, event->subject, json_true());
    const enum tally_err err = dossier_check(search->records, event, &answer);

    if (err != TALLY_OK) return err;
    *ret_stop = answer->check.answer == TALLY_OK;
    if (*ret_stop) search->usage->active = json_pack("{s:s}", "version", event->subject);
    search->records.cluster.calls->free_result(answer);
    return TALLY_OK;
}

/* Without a live version, it searches for the newest approved one. */
enum tally_err dossier_active(struct records records, const char *version,
                              const char *environment, struct dossier_usage *ret_usage)
{
    struct search search = {
        .records = records, .version = version, .environment = environment, .usage = ret_usage};
    const struct history_search approvals = {
        .subject = SUBJECT_TOP(version),
        .types = SEARCH_TYPES(EVENT_STAGE_TRANSITIONED, EVENT_VERSION_RETIRED),
        .context = &search};

    *ret_usage = (struct dossier_usage){0};
    enum tally_err err = find_live(&search);

    search.checked = json_object();
    if (err == TALLY_OK && ret_usage->active == NULL)
        err = search_each(records.cluster, &approvals, take_approved, records.diag);
    json_decref(search.checked);
    return err;
}
