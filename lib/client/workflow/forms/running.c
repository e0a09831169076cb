/* related.h finds the candidates, and a node says whether each may run. After a recorded stop
 * of a version, that answer alone decides. Otherwise the versions that the rules will reach are
 * left out first: a dry run has stopped nothing, withdrawn data have a grace period, and a base
 * can have too many versions to ask about each. That prediction misses some of the rules,
 * so a forecast also leaves out what the node's dry run stops. */
#include "client/workflow/forms/running.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <tally/workflow.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/forms/companions.h"
#include "client/workflow/forms/likely.h"
#include "client/workflow/forms/related.h"
#include "formats/event/event_values.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/outcome.h"

enum { SEARCH_MS = 3000, ITEMS_MAX = 64, PROMOTIONS_MAX = 256, TEXT_SIZE = 2048 };

struct listing {
    struct cluster cluster;
    const struct event *stop;
    bool is_recorded;
    uint64_t deadline_ms;
    struct arena *arena;
    struct tally_diag diag;
    const char *environment;    /* of a withdrawn approval; NULL: the stop is for all */
    struct history_event input; /* the registration of a base or a data set; or zeros */
    MAP_OF(bool) bases;         /* on which other forms of the stopped adapters run */
    struct companions included; /* the conversions that a forecast retirement includes */
    json_t *items;
    const struct tally_ask_result *foreseen; /* the dry run of a forecast; or NULL */
    bool has_asked;                          /* for `foreseen`, which the listing then owns */
};

static const struct {
    const char *word, *phrase;
} relations[] = {
    [RELATION_SOURCE] = {"source", "is a source of"},
    [RELATION_CONVERSION] = {"conversion", "is a conversion of"},
    [RELATION_COPY] = {"copy", "has the weights of"},
    [RELATION_SIBLING] = {"sibling", "is another form of"},
    [RELATION_PROMPTS] = {"prompts", "adds prompts to a form of"},
    [RELATION_NAMESAKE] = {"likely", "may, by its name, be another form of"},
    [RELATION_FORMAT] = {"likely", "may, by its format, be another form of"},
    [RELATION_ADAPTERS] = {"likely", "may, by its adapters, be another form of"},
};

#define SHORT(subject) find_short_version(subject, (char[LIMIT_SUBJECT_SIZE + 1]){""})

static bool is_about_input(const struct event *stop)
{
    return stop->type == EVENT_DATASET_QUARANTINED ||
           stop->type == EVENT_DATASET_CONSENT_WITHDRAWN ||
           event_sets_base_status(stop, STATUS_QUARANTINED) ||
           event_sets_base_status(stop, STATUS_REVOKED);
}

static bool is_about_version(const struct event *stop)
{
    return stop->type == EVENT_VERSION_REVOKED || stop->type == EVENT_VERSION_QUARANTINED ||
           stop->type == EVENT_VERSION_RETIRED || stop->type == EVENT_APPROVAL_WITHDRAWN;
}

/* ---- the dry run of a forecast ---- */

/* A form is worth a warning even if the dry run fails. */
static void foresee(struct listing *listing)
{
    if (listing->foreseen != NULL || listing->has_asked) return;
    listing->has_asked = true;
    if (cluster_foresee(listing->cluster, listing->stop->bytes, true, &listing->foreseen,
                        NULL) != TALLY_OK)
        listing->foreseen = NULL;
}

/* The effects cover the versions that are live, and the remarks cover the others. */
static bool is_foreseen_to_stop(const struct tally_ask_result *foreseen, const char *version,
                                const char *environment)
{
    if (foreseen == NULL) return false;
    for (size_t i = 0; i < foreseen->remarks_count; i++) {
        const struct tally_remark_facts *facts = &foreseen->remark_facts[i];

        if (facts->stops && text_same(facts->kind, REMARK_APPROVAL_CHANGE) &&
            text_same(facts->subject, version) && text_same(facts->environment, environment))
            return true;
    }
    for (size_t i = 0; foreseen->effects != NULL && i < foreseen->effects->items_count; i++) {
        const struct tally_serving *item = &foreseen->effects->items[i].item;

        if (item->next_answer != NULL && item->next_answer->check.answer != TALLY_OK &&
            text_same(item->version, version) && text_same(item->environment, environment))
            return true;
    }
    return false;
}

/* Can the dry run stop a version without naming it? A remark that `stops` has no subject if it
 * says that the remarks are incomplete. */
static bool is_partial(const struct tally_ask_result *foreseen)
{
    const struct tally_effects *effects = foreseen == NULL ? NULL : foreseen->effects;

    if (effects == NULL || !effects->complete ||
        effects->total - effects->unseen_total > effects->items_count)
        return true;
    for (size_t i = 0; i < foreseen->remarks_count; i++)
        if (foreseen->remark_facts[i].stops && foreseen->remark_facts[i].subject[0] == '\0')
            return true;
    return false;
}

/* ---- one item ---- */

static const char *running_phrase(const struct listing *listing)
{
    if (listing->is_recorded) return "may still run in";
    return is_partial(listing->foreseen) ? "might still be allowed to run in"
                                         : "would still be allowed to run in";
}

bool running_repeats_stop(const struct event *stop)
{
    return is_about_version(stop) && stop->type != EVENT_VERSION_QUARANTINED;
}

/* The command is the same stop. Only a quarantine is as quick for an input's other forms. */
static json_t *command_for(const struct listing *listing, const char *version)
{
    const struct event *stop = listing->stop;
    const char *verb = stop->type == EVENT_VERSION_REVOKED   ? "revoke"
                       : stop->type == EVENT_VERSION_RETIRED ? "retire"
                                                             : "quarantine";

    if (stop->type == EVENT_APPROVAL_WITHDRAWN)
        return json_sprintf("tally withdraw %s --approval --environment=%s", version,
                            listing->environment);
    const char *cause = stop->type == EVENT_DATASET_CONSENT_WITHDRAWN
                            ? "privacy"
                            : event_value_text(stop->bytes, "cause", listing->arena);

    return json_sprintf("tally %s %s --cause=%s", verb, version,
                        cause == NULL ? "CAUSE" : cause);
}

/* Takes ownership of `environments` and `command`. */
static enum tally_err add_item(struct listing *listing, const char *subject,
                               enum relation relation, const char *stopped,
                               json_t *environments, json_t *command)
{
    char line[TEXT_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s %s %s, and ", SHORT(subject), relations[relation].phrase,
             SHORT(stopped));
    if (json_array_size(environments) == 0) text_put(&text, "is not revoked");
    for (size_t i = 0; i < json_array_size(environments); i++)
        text_put(&text, "%s %s", i > 0 ? "," : running_phrase(listing),
                 json_string_value(json_array_get(environments, i)));
    text_put(&text, "; to stop it, run: %s", command == NULL ? "" : json_string_value(command));
    json_t *item = json_pack("{s:s, s:s, s:s, s:o, s:o, s:s}", "subject", subject, "relation",
                             relations[relation].word, "of", stopped, "environments",
                             environments, "command", command, "text", line);

    if (json_array_size(listing->items) < ITEMS_MAX)
        return json_array_append_new(listing->items, item) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
    json_decref(item);
    return fail(&listing->diag, TALLY_E_TOO_LARGE, "only %d are listed", ITEMS_MAX);
}

/* ---- versions ---- */

static enum tally_err check_time(struct listing *listing)
{
    if (clock_monotonic_ms() <= listing->deadline_ms) return TALLY_OK;
    return fail(&listing->diag, TALLY_E_TIMEOUT, "the search took too long");
}

static enum tally_err add_if_running(struct listing *listing, const char *version,
                                     const char *environment, json_t *running)
{
    const struct cluster cluster = listing->cluster;
    const struct tally_check_query query = {.version = version, .environment = environment};
    const struct tally_check_result *result = NULL;
    enum tally_err err = check_time(listing);

    if (err == TALLY_OK)
        err = cluster.calls->check(cluster.client, &query, &result, &listing->diag);
    if (err != TALLY_OK) return err;
    const bool may_run = result->answer == TALLY_OK;

    cluster.calls->free_result(result);
    if (!may_run) return TALLY_OK;
    if (!listing->is_recorded) {
        foresee(listing);
        if (is_foreseen_to_stop(listing->foreseen, version, environment)) return TALLY_OK;
    }
    return out_insert_sorted(running, environment) ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* Asks about each environment for which the version was promoted. */
static enum tally_err find_running(struct listing *listing, const char *version,
                                   json_t *running)
{
    const struct history_search search = {version,
                                          .types = SEARCH_TYPES(EVENT_STAGE_TRANSITIONED)};
    MAP_OF(bool) asked = {0};
    struct history promotions = {0};

    if (listing->environment != NULL)
        return add_if_running(listing, version, listing->environment, running);
    enum tally_err err = check_time(listing);

    if (err == TALLY_OK)
        err = search_add(listing->cluster, &search, PROMOTIONS_MAX, listing->arena, &promotions,
                         NULL, &listing->diag);
    for (uint32_t i = 0; err == TALLY_OK && i < promotions.count; i++) {
        const char *environment = promotions.events[i].event.environment;
        bool *was_asked = MAP_PUT(listing->arena, &asked, environment);

        if (was_asked == NULL) return TALLY_E_NO_MEMORY;
        if (!*was_asked) err = add_if_running(listing, version, environment, running);
        *was_asked = true;
    }
    return err;
}

static bool is_included(const struct listing *listing, const struct form *form)
{
    for (uint32_t i = 0; i < listing->included.count; i++)
        if (listing->included.items[i].state == COMPANION_READY &&
            text_same(listing->included.items[i].subject, form->subject))
            return true;
    return false;
}

static enum tally_err examine_version(struct listing *listing, const struct form *form,
                                      const struct related *related)
{
    const bool trusts_answer = listing->is_recorded && is_about_version(listing->stop);

    if (related->relation == RELATION_NONE || is_included(listing, form)) return TALLY_OK;
    if (form->kind == KIND_ADAPTER && related->relation != RELATION_FORMAT &&
        MAP_PUT(listing->arena, &listing->bases, form->base) == NULL)
        return TALLY_E_NO_MEMORY;
    if (related->is_reached && !trusts_answer) return TALLY_OK;
    json_t *running = json_array();
    const enum tally_err err = find_running(listing, form->subject, running);

    if (err == TALLY_OK && json_array_size(running) > 0)
        return add_item(listing, form->subject, related->relation, related->stopped->subject,
                        running, command_for(listing, SHORT(form->subject)));
    json_decref(running);
    return err;
}

static enum tally_err list_versions(struct listing *listing, bool *ret_cut)
{
    const bool of_version = is_about_version(listing->stop);
    char model[LIMIT_SUBJECT_SIZE + 1];
    const struct forms_query query = {
        .model = of_version ? find_model(listing->stop->subject, model) : NULL,
        .others_ms = of_version ? listing->deadline_ms - SEARCH_MS / 2 : 0,
        .deadline_ms = listing->deadline_ms};
    struct forms forms;
    enum tally_err err =
        forms_read(listing->cluster, &query, listing->arena, &forms, &listing->diag);

    if (err != TALLY_OK) return err;
    const struct related *related =
        related_find(&forms, listing->stop, &listing->input.event.hash, listing->arena);

    if (related == NULL) return TALLY_E_NO_MEMORY;
    /* What is older than an input cannot be built from it. */
    *ret_cut = forms.is_cut && forms.count > 0 &&
               (of_version ? forms_named(&forms, listing->stop->subject) == NULL
                           : forms.items[0].index > listing->input.index);
    for (uint32_t i = 0; err == TALLY_OK && i < forms.count; i++)
        err = examine_version(listing, &forms.items[i], &related[i]);
    if (err != TALLY_OK || forms.others_err == TALLY_OK) return err;
    return fail(&listing->diag, forms.others_err,
                "the versions of other models were not all read");
}

/* ---- the list ---- */

static json_t *command_for_base(const struct listing *listing, const char *base)
{
    if (event_quarantines(listing->stop)) return command_for(listing, base);
    return json_sprintf("tally base status --base=%s --status=revoked",
                        text_last_segment(base));
}

static enum tally_err list_bases(struct listing *listing, bool *ret_cut)
{
    struct likely_bases bases;
    enum tally_err err =
        likely_bases_read(listing->cluster, &listing->input.event, &listing->bases.map,
                          listing->arena, &bases, &listing->diag);

    *ret_cut |= bases.is_cut;
    for (uint32_t i = 0; err == TALLY_OK && i < bases.count; i++)
        err = add_item(listing, bases.items[i],
                       MAP_GET(&listing->bases, bases.items[i]) != NULL ? RELATION_ADAPTERS
                                                                        : RELATION_NAMESAKE,
                       listing->stop->subject, json_array(),
                       command_for_base(listing, bases.items[i]));
    return err;
}

/* Reads the event that a withdrawal ends, or the registration of a stopped input. */
static enum tally_err read_target(struct listing *listing)
{
    const struct event *stop = listing->stop;
    struct history_event withdrawn;
    struct found_subject found;

    if (is_about_input(stop)) {
        const enum tally_err err =
            find_subject(listing->cluster, stop->subject, &found, &listing->diag);

        return err != TALLY_OK ? err
                               : history_event(listing->cluster, &found.registered,
                                               listing->arena, &listing->input, &listing->diag);
    }
    if (stop->type != EVENT_APPROVAL_WITHDRAWN) return TALLY_OK;
    const enum tally_err err = history_event(listing->cluster, &stop->transition.request,
                                             listing->arena, &withdrawn, &listing->diag);

    if (err == TALLY_OK && withdrawn.event.type == EVENT_STAGE_TRANSITIONED)
        listing->environment = withdrawn.event.environment;
    return err;
}

static enum tally_err list_all(struct listing *listing)
{
    const enum event_type type = listing->stop->type;
    bool is_cut = false;
    enum tally_err err = read_target(listing);

    if (err != TALLY_OK || (type == EVENT_APPROVAL_WITHDRAWN && listing->environment == NULL))
        return err; /* a vote or a request let nothing run */
    err = list_versions(listing, &is_cut);
    if (type == EVENT_BASE_MODEL_STATUS && err == TALLY_OK) err = list_bases(listing, &is_cut);
    if (err != TALLY_OK || !is_cut) return err;
    return fail(&listing->diag, TALLY_E_TOO_LARGE, "only the newest %d registrations were read",
                FORMS_RECORDS_MAX);
}

json_t *running_forms(struct cluster cluster, const struct event *event, bool is_recorded,
                      const struct tally_ask_result *foreseen)
{
    if (!is_about_version(event) && !is_about_input(event)) return NULL;
    const struct client_terms terms = cluster_terms(cluster);
    struct listing listing = {cluster,
                              event,
                              is_recorded,
                              clock_monotonic_ms() + SEARCH_MS,
                              .items = json_array(),
                              .foreseen = foreseen};
    enum tally_err err = arena_open(0, &listing.arena);

    cluster_set_terms(
        cluster,
        (struct client_terms){(uint32_t)min_u64(terms.timeout_ms, SEARCH_MS), terms.fresh});
    if (err == TALLY_OK && !is_recorded && event_retires(event)) {
        err = companions_take(&(struct companions_query){.cluster = cluster, .stop = event},
                              listing.arena, &listing.included);
        listing.deadline_ms = clock_monotonic_ms() + SEARCH_MS;
    }
    if (err == TALLY_OK) err = list_all(&listing);
    cluster_set_terms(cluster, terms);
    arena_close(listing.arena);
    if (listing.has_asked && listing.foreseen != NULL)
        cluster.calls->free_result(listing.foreseen);
    json_t *remark =
        err == TALLY_OK
            ? NULL
            : json_sprintf("other forms of %s may still run, because the search for them is "
                           "incomplete: %s; 'tally list' shows what is approved",
                           SHORT(event->subject),
                           listing.diag.text[0] != '\0' ? listing.diag.text
                                                        : tally_err_text(err));

    return json_pack("{s:b, s:o, s:o*}", "complete", err == TALLY_OK, "items", listing.items,
                     "remark", remark);
}

enum tally_err tally_forms_running(struct tally_client *client, const void *event, size_t size,
                                   bool is_recorded, char **ret_json, struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    struct arena *arena = NULL;
    struct event decoded;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = event_decode(bytes_of(event, size), arena, &decoded, diag);
    if (err == TALLY_OK) {
        json_t *list = is_about_version(&decoded) || is_about_input(&decoded)
                           ? running_forms(cluster, &decoded, is_recorded, NULL)
                           : json_pack("{s:b, s:[]}", "complete", 1, "items");

        *ret_json = json_tree_text(list, JSON_COMPACT);
        json_decref(list);
        if (*ret_json == NULL) err = TALLY_E_NO_MEMORY;
    }
    arena_close(arena);
    return err;
}
