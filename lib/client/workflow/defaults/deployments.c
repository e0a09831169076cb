/* Completes the events about what serves: deployments, aliases, observations, monitoring and
 * the incidents and emergencies under which stops are recorded.
 *
 * What is live comes from a node's state. Only the target of a rollback, the previous log
 * segment, the previous target of an alias and the uses of an emergency are read from events.
 * If several versions are live, the user must choose one. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <tally/hosted.h>
#include <time.h>

#include "artifact/prompt_layers.h"
#include "base/count.h"
#include "base/text/moment.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/command_context.h"
#include "client/read/history.h"
#include "client/read/undoing.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/register/prompts.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"
#include "formats/event/prompts.h"

/* ---- deployments in progress ------------------------------------------------------------- */

/* A new deployment is named after its time: d-20260301t120000. */
enum tally_err find_started(struct workflow_run *run)
{
    struct tm parts;
    char name[32];
    const enum tally_err err = find_transition(run, out_text_or_null(run->payload, "version"));

    if (err != TALLY_OK || workflow_has(run, "deployment")) return err;
    if (!moment_split(run->now_ms / 1000, &parts) ||
        strftime(name, sizeof name, "d-%Y%m%dt%H%M%S", &parts) == 0)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "cannot derive a deployment name from the system clock; give --deployment=NAME");
    return workflow_set(run, "deployment", json_string(name));
}

/* Set the deployment's name, and its root in `field`, unless options give them. */
static enum tally_err set_deployment(struct workflow_run *run, const char *deployment,
                                     const char *field, const uint8_t manifest_root[32])
{
    if (deployment[0] == '\0')
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "no deployment is in progress at %s; start one with 'tally deploy start'",
            run->subject);
    const enum tally_err err = workflow_default(run, "deployment", json_string(deployment));

    if (err != TALLY_OK) return err;
    return workflow_default(run, field, out_json_hex(manifest_root, TALLY_HASH_BYTES));
}

enum tally_err find_under_way(struct workflow_run *run)
{
    static const struct tally_live_endpoint idle = {.next_deployment = ""};
    const struct tally_live_query query = {.endpoint = run->subject};
    const struct tally_live_result *result = NULL;
    enum tally_err err =
        run->cluster.calls->live(run->cluster.client, &query, &result, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    const struct tally_live_endpoint *live =
        result->endpoints_count > 0 ? result->endpoints : &idle;

    err = set_deployment(run, live->next_deployment, "manifest_root", live->next_root);
    run->cluster.calls->free_result(result);
    return err;
}

/* ---- log segments ------------------------------------------------------------------------ */

struct segment_search {
    const char *kind;
    struct arena *scratch;
    json_t *root; /* of the newest segment of that kind */
};

static enum tally_err take_segment(void *context, const struct history_event *item,
                                   bool *ret_stop)
{
    struct segment_search *search = context;

    arena_reset(search->scratch);
    json_t *payload = event_json_payload(&item->event, search->scratch);

    if (payload == NULL) return TALLY_E_NO_MEMORY;
    if (out_is(payload, "kind", search->kind))
        search->root = json_incref(json_object_get(payload, "root"));
    json_decref(payload);
    *ret_stop = search->root != NULL;
    return TALLY_OK;
}

enum tally_err find_previous_segment(struct workflow_run *run)
{
    struct segment_search found = {.kind = out_text_or_null(run->payload, "kind")};
    const struct history_search anchors = {.subject = run->subject,
                                           .types = SEARCH_TYPES(EVENT_OPLOG_ANCHORED),
                                           .context = &found};
    enum tally_err err = workflow_default(run, "to_ms", out_json_number(run->now_ms));

    if (err != TALLY_OK || workflow_has(run, "previous_root")) return err;
    err = arena_open(0, &found.scratch);
    if (err == TALLY_OK) err = search_each(run->cluster, &anchors, take_segment, &run->diag);
    arena_close(found.scratch);
    return found.root == NULL ? find_checked(run, err)
                              : workflow_set(run, "previous_root", found.root);
}

/* ---- aliases ----------------------------------------------------------------------------- */

static bool is_same_alias(void *context, const struct history_event *item)
{
    const struct workflow_run *run = context;
    const char *environment = workflow_environment(run->context);

    return strcmp(item->event.alias.alias, context_text(run->context, "alias")) == 0 &&
           strcmp(item->event.environment, environment == NULL ? "" : environment) == 0;
}

enum tally_err find_alias(struct workflow_run *run)
{
    const struct history_search changes = {
        .subject = run->subject,
        .types = SEARCH_TYPES(EVENT_ALIAS_SET, EVENT_ALIAS_REMOVED),
        .accept = is_same_alias,
        .context = run};
    const char *version = out_text_or_null(run->payload, "version");
    const struct history_event *last = NULL;
    struct tally_hash root;
    enum tally_err err = find_first(run, &changes, &last);

    if (err == TALLY_OK && last != NULL && last->event.type == EVENT_ALIAS_SET)
        err = workflow_set_hash(run, "old_root", last->event.alias.new_root.bytes);
    if (err == TALLY_OK && version == NULL && !workflow_has(run, "old_root"))
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s has no alias %s, so there is nothing to remove", run->subject,
                             out_text_in(run->payload, "alias"));
    if (err != TALLY_OK || version == NULL) return err; /* alias.removed */
    err = find_root(run, version, &root);
    return err == TALLY_OK ? workflow_set_hash(run, "new_root", root.bytes) : err;
}

/* ---- the served artifact --------------------------------------------------------------- */

/* Finds the artifact that --root and --hosted name in an event about an endpoint.
 *
 * The manifest root of an application covers what it runs on, so its folder does not have that
 * root. Without --hosted, the folder is compared with the applications that are known there. */

struct search {
    struct workflow_run *run;
    struct tally_hash files;
    struct tally_hash
        found; /* the root of the artifact with these files; zeros: none is known */
    bool several;
    bool has_weights; /* the files are an Ollama model with the weights of that artifact */
};

/* Is the answer about the prompt layers of the Ollama model in --root, and its weights? */
static bool has_layers(const struct search *search, const struct tally_answer *answer)
{
    struct workflow_run *run = search->run;
    struct prompt_layers layers;
    struct tally_hash root;

    if (!hash_equal(&run->manifest.root, &search->files) || !layers_of(&run->manifest, &layers))
        return false;
    prompts_root((const void *)answer->base.manifest_root, &layers.manifest.root, &root);
    return memcmp(&root, answer->check.manifest_root, sizeof root) == 0 &&
           prompts_are_layers_for(run, answer->base.subject);
}

/* Notes the answer's artifact if it is an application with these files. */
static void compare(struct search *search, const struct tally_answer *answer)
{
    struct tally_hash weights;
    struct tally_hosted bound;

    memcpy(weights.bytes, answer->base.manifest_root, sizeof weights.bytes);
    if (tally_hosted_read(answer->hosted, &search->files, false, &bound, NULL) != TALLY_OK)
        prompts_root(&weights, &search->files, &bound.root);
    if (has_layers(search, answer)) {
        memcpy(&bound.root, answer->check.manifest_root, sizeof bound.root);
        search->has_weights = true;
    }
    if (memcmp(&bound.root, answer->check.manifest_root, sizeof bound.root) != 0) return;
    if (!hash_is_zero(&search->found) && !hash_equal(&search->found, &bound.root))
        search->several = true;
    search->found = bound.root;
}

static void search_claimed(struct search *search)
{
    const struct workflow_run *run = search->run;
    const struct tally_question question = {
        .check = {.endpoint = run->subject,
                  .version = out_text_or_null(run->payload, "claimed_version")}};
    const struct tally_answer *answer = NULL;

    if (question.check.version == NULL ||
        run->cluster.calls->answer(run->cluster.client, &question, &answer, NULL) != TALLY_OK)
        return;
    compare(search, answer);
    run->cluster.calls->free_result(answer);
}

/* Looks for the files among the artifacts at the endpoint, or among its applications. Servers
 * that may not list them still report, so a failed query changes nothing. */
static void search_endpoint(struct search *search, bool applications)
{
    const struct workflow_run *run = search->run;
    const struct tally_serving_query query = {.endpoint = run->subject,
                                              .without_answers = !applications};
    const bool ends =
        run->row->type == EVENT_DEPLOYMENT_RETIRED || workflow_has(run, "stopped");
    const struct tally_serving_result *serving = NULL;

    if (!hash_is_zero(&search->found) ||
        run->cluster.calls->serving(run->cluster.client, &query, &serving, NULL) != TALLY_OK)
        return;
    for (size_t i = 0; i < serving->items_count; i++) {
        const struct tally_serving *item = &serving->items[i];

        if (run->row->type == EVENT_DEPLOYMENT_ACTIVATED && item->how != TALLY_SERVING_ROLLOUT)
            continue;
        if (item->answer != NULL)
            compare(search, item->answer);
        else if ((ends || item->how != TALLY_SERVING_OBSERVED) &&
                 workflow_allows(run, "manifest_root", item->manifest_root))
            search->found = search->files;
    }
    run->cluster.calls->free_result(serving);
}

enum tally_err take_served(struct workflow_run *run)
{
    const char *identifier = context_text(run->context, "hosted");
    struct search search = {.run = run};
    const bool has_files = out_hash_in(run->payload, "manifest_root", &search.files);
    struct tally_hosted hosted;

    if (identifier != NULL) {
        const enum tally_err err = tally_hosted_read(
            identifier, has_files ? &search.files : NULL, false, &hosted, &run->diag);

        return err == TALLY_OK ? workflow_set_hash(run, "manifest_root", hosted.root.bytes)
                               : context_fail(run->context, err, &run->diag);
    }
    if (!has_files && run->row->type == EVENT_DEPLOYMENT_ACTIVATED)
        return context_failf(run->context, TALLY_E_INVALID, "--root is missing");
    if (!has_files) return TALLY_OK;
    search_claimed(&search);
    search_endpoint(&search, false);
    search_endpoint(&search, true);
    if (search.several)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "several applications at %s have these files; add --hosted, or give "
            "the manifest root that 'tally check' prints",
            run->subject);
    if (hash_is_zero(&search.found) || hash_equal(&search.found, &search.files))
        return TALLY_OK;
    if (!search.has_weights)
        context_note(run->context,
                     "the files are the prompts of a registered application; the model "
                     "that they run on was not compared");
    return workflow_set_hash(run, "manifest_root", search.found.bytes);
}

/* ---- one of the live versions ------------------------------------------------------------ */

/* Returns whether the item is live and matches the root in the payload's `field`, the name of
 * --deployment and `version`. A value that is absent matches any item. */
static bool fits(const struct workflow_run *run, const char *field, const char *version,
                 const struct tally_serving *item)
{
    const char *name = out_text_or_null(run->payload, "deployment");
    char own[LIMIT_SUBJECT_SIZE + 1];

    return item->how == TALLY_SERVING_LIVE &&
           workflow_allows(run, field, item->manifest_root) &&
           (name == NULL || strcmp(name, item->name) == 0) &&
           (version == NULL || strcmp(version, item->version) == 0 ||
            strcmp(version, find_short_version(item->version, own)) == 0);
}

/* Set run->serving to what serves at the endpoint. Errors are not reported. */
static enum tally_err read_serving(struct workflow_run *run)
{
    const struct tally_serving_query query = {.endpoint = run->subject,
                                              .without_answers = true};

    if (run->serving != NULL) run->cluster.calls->free_result(run->serving);
    run->serving = NULL;
    return run->cluster.calls->serving(run->cluster.client, &query, &run->serving, &run->diag);
}

/* The only live version that fits the options; NULL if none does. If several do, they are
 * listed as values of `option`: TALLY_E_INVALID. It sets run->serving. */
static enum tally_err choose_live(struct workflow_run *run, const char *field,
                                  const char *option, const struct tally_serving **ret_item)
{
    const char *named = context_text(run->context, option);
    char version[LIMIT_SUBJECT_SIZE + 1];
    uint32_t count = 0, listed = 0;
    const enum tally_err err = find_checked(run, read_serving(run));

    *ret_item = NULL;
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < run->serving->items_count; i++) {
        const struct tally_serving *item = &run->serving->items[i];

        if (!fits(run, field, NULL, item)) continue;
        *ret_item = item;
        /* One artifact can be live as several versions. */
        if (named != NULL && fits(run, field, named, item)) return TALLY_OK;
        count++;
    }
    if (count <= 1) return TALLY_OK;
    for (size_t i = 0; i < run->serving->items_count && listed < FIND_CHOICES_MAX; i++) {
        const struct tally_serving *item = &run->serving->items[i];

        if (!fits(run, field, NULL, item)) continue;
        context_note(run->context, "--%s=%s: deployment %s", option,
                     find_short_version(item->version, version), item->name);
        listed++;
    }
    return context_failf(run->context, TALLY_E_INVALID,
                         "%u versions are live at %s: choose one with --%s=MODEL/VERSION",
                         count, run->subject, option);
}

/* Did it start the deployment that the earlier attempt of a rollback names? */
static bool starts_earlier(void *context, const struct history_event *item)
{
    const struct workflow_run *run = context;
    const json_t *earlier = json_object_get(run->earlier, event_payload_name(run->row->type));

    return out_is(earlier, "deployment", item->event.deployment.deployment) &&
           workflow_allows(run, "from_root", item->event.deployment.manifest_root.bytes);
}

enum tally_err find_other_live(struct workflow_run *run, bool *ret_other)
{
    const char *named = context_text(run->context, "from");
    const json_t *earlier = json_object_get(run->earlier, event_payload_name(run->row->type));
    const struct tally_serving *item = NULL;
    const struct history_search starts = {.subject = run->subject,
                                          .types = SEARCH_TYPES(EVENT_DEPLOYMENT_STARTED),
                                          .accept = starts_earlier,
                                          .context = run};
    const struct history_event *started = NULL;

    *ret_other = false;
    if (named == NULL) return TALLY_OK;
    enum tally_err err = read_serving(run);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < run->serving->items_count && item == NULL; i++)
        if (fits(run, "from_root", named, &run->serving->items[i]))
            item = &run->serving->items[i];
    *ret_other = item != NULL && !out_is(earlier, "deployment", item->name);
    /* The same version can be live again under a new name, which must not repeat a rollback. */
    if (!*ret_other) return TALLY_OK;
    err = search_first(run->cluster, &starts, run->arena, &started, &run->diag);
    *ret_other =
        started != NULL && strcmp(started->event.deployment.version, item->version) != 0;
    return err;
}

static enum tally_err fail_not_live(struct workflow_run *run)
{
    return context_failf(
        run->context, TALLY_E_NOT_FOUND,
        "no matching deployment is live at %s; 'tally status' lists what is serving",
        run->subject);
}

enum tally_err take_version(struct workflow_run *run)
{
    const char *text = context_text(run->context, "version");
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct tally_hash root;

    if (text == NULL) return take_served(run);
    if (workflow_has(run, "manifest_root") || context_text(run->context, "hosted") != NULL)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--version and --%s both name the artifact: give only one of them",
                             workflow_has(run, "manifest_root") ? "root" : "hosted");
    enum tally_err err =
        workflow_subject(run->context, "version", SUBJECT_VERSION, text, subject);
    if (err == TALLY_OK) err = find_root(run, subject, &root);
    return err == TALLY_OK ? workflow_set_hash(run, "manifest_root", root.bytes) : err;
}

/* An observation of the artifact that the options name, if possible one that names no replica;
 * or NULL. */
static const struct tally_serving *observation(const struct workflow_run *run)
{
    const struct tally_serving *found = NULL;

    if (!workflow_has(run, "manifest_root")) return NULL;
    for (size_t i = 0; i < run->serving->items_count; i++) {
        const struct tally_serving *item = &run->serving->items[i];

        if (item->how == TALLY_SERVING_OBSERVED && (found == NULL || item->name[0] == '\0') &&
            workflow_allows(run, "manifest_root", item->manifest_root))
            found = item;
    }
    return found;
}

enum tally_err find_retired(struct workflow_run *run)
{
    const struct tally_serving *item = NULL;
    enum tally_err err = choose_live(run, "manifest_root", "version", &item);

    if (err != TALLY_OK) return err;
    if (item != NULL)
        return set_deployment(run, item->name, "manifest_root", item->manifest_root);
    item = observation(run);
    if (item == NULL) return fail_not_live(run);
    if (item->name[0] != '\0')
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "the artifact is not deployed at %s, but replica %s serves it; stop "
            "the replica, or if it is gone, run 'tally observe --stopped "
            "--replica=%s'",
            run->subject, item->name, item->name);
    err = find_require_level(run, FEATURE_LEVEL(FEATURE_OBSERVED_ARTIFACTS_RETIRED),
                             "retiring an artifact that was only observed");
    /* Such an artifact has no deployment, so this name stands for one. */
    return err == TALLY_OK ? workflow_default(run, "deployment", json_string("observed")) : err;
}

/* ---- repeated rollbacks ------------------------------------------------------------------ */

static bool changes_root(void *root, const struct history_event *item)
{
    return hash_equal(&item->event.deployment.manifest_root, root) ||
           hash_equal(&item->event.deployment.to_root, root);
}

/* Returns the endpoint's last activation or rollback that concerns the artifact, if that is a
 * rollback. A failed search gives NULL, because a stop must go on. */
static const struct history_event *last_rollback(struct workflow_run *run,
                                                 struct tally_hash root)
{
    const struct history_search changes = {
        .subject = run->subject,
        .types = SEARCH_TYPES(EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_ROLLED_BACK),
        .accept = changes_root,
        .context = &root};
    const struct history_event *last = NULL;

    if (search_first(run->cluster, &changes, run->arena, &last, NULL) != TALLY_OK) return NULL;
    return last != NULL && last->event.type == EVENT_DEPLOYMENT_ROLLED_BACK ? last : NULL;
}

/* Returns the rollback that has ended the payload's `from_root` for good, or NULL. */
static const struct history_event *rollback_from(struct workflow_run *run)
{
    const char *name = out_text_or_null(run->payload, "deployment");
    struct tally_hash from;

    if (!out_hash_in(run->payload, "from_root", &from)) return NULL;
    const struct history_event *last = last_rollback(run, from);

    if (last == NULL || hash_equal(&last->event.deployment.to_root, &from) ||
        (name != NULL && strcmp(name, last->event.deployment.deployment) != 0))
        return NULL;
    return workflow_allows(run, "to_root", last->event.deployment.to_root.bytes) ? last : NULL;
}

/* A rollback for safety or fairness also stops its artifact. One with another cause, from
 * before that feature, or whose stop may have ended, therefore cannot stand for it. */
static bool lacks_wanted_stop(struct workflow_run *run, const struct history_event *done)
{
    const char *cause = out_text_in(run->payload, "cause");
    uint32_t level = 0;
    uint64_t stops_from = 0;

    if (!text_ends(cause, "_SAFETY") && !text_ends(cause, "_FAIRNESS")) return false;
    if (cluster_level(run->cluster, &level, NULL) == TALLY_OK &&
        !level_has(level, FEATURE_STOPPING_ROLLBACKS))
        return false;
    return !event_rolls_back_for_harm(&done->event) ||
           find_level_start(run, FEATURE_LEVEL(FEATURE_STOPPING_ROLLBACKS), &stops_from) !=
               TALLY_OK ||
           done->index < stops_from ||
           stop_find_undoing(run->cluster, &done->event, done->index, true, NULL) != TALLY_OK;
}

void find_concurrent_rollback(struct workflow_run *run)
{
    const struct history_event *done = rollback_from(run);

    run->repeated = done == NULL || lacks_wanted_stop(run, done) ? NULL : done;
}

/* Completes the event like the recorded one, which the caller gets in its place. */
static enum tally_err take_recorded(struct workflow_run *run, const struct history_event *done)
{
    const struct event_deployment *rollback = &done->event.deployment;

    if (lacks_wanted_stop(run, done))
        return context_failf(
            run->context, TALLY_E_CONFLICT,
            "nothing was stopped now: record %llu has rolled the version back at "
            "%s, but for another cause or before feature level 9, or its stop may have ended; "
            "stop the version with 'tally quarantine'",
            (unsigned long long)done->index, run->subject);
    if (!context_flag(run->context, "once"))
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "record %llu already has this rollback at %s, so there is nothing "
                             "to record",
                             (unsigned long long)done->index, run->subject);
    run->repeated = done;
    const enum tally_err err =
        set_deployment(run, rollback->deployment, "from_root", rollback->manifest_root.bytes);

    return err == TALLY_OK ? workflow_set_hash(run, "to_root", rollback->to_root.bytes) : err;
}

/* Has the signer recorded this rollback with the cause that the command gives? */
static bool has_same_signer_and_cause(struct workflow_run *run,
                                      const struct history_event *done)
{
    json_t *payload = event_json_payload(&done->event, run->arena);
    const bool same = out_is(payload, "cause", out_text_in(run->payload, "cause"));

    json_decref(payload);
    return same && find_is_signer(run, done->event.actor);
}

/* A command that does not name what it replaces may repeat the rollback that made `live` live.
 * Without --to, it may also mean a further rollback, so it must not appear to succeed. */
static enum tally_err check_unnamed(struct workflow_run *run, const struct tally_serving *live)
{
    char version[LIMIT_SUBJECT_SIZE + 1];
    struct tally_hash root;

    memcpy(root.bytes, live->manifest_root, sizeof root.bytes);
    const struct history_event *done = last_rollback(run, root);

    if (done == NULL || !hash_equal(&done->event.deployment.to_root, &root)) return TALLY_OK;
    if (workflow_has(run, "to_root"))
        return workflow_allows(run, "to_root", root.bytes) ? take_recorded(run, done)
                                                           : TALLY_OK;
    if (!has_same_signer_and_cause(run, done)) return TALLY_OK;
    (void)find_short_version(live->version, version);
    return context_failf(
        run->context, TALLY_E_INVALID,
        "your rollback in record %llu has the same cause and made %s live at "
        "%s, so nothing was recorded; to roll that version back too, give "
        "--from=%s or --to=MODEL/VERSION, or end it with 'tally deploy retire'",
        (unsigned long long)done->index, version, run->subject, version);
}

enum tally_err find_rolled_back(struct workflow_run *run)
{
    const struct tally_serving *item = NULL;
    enum tally_err err = choose_live(run, "from_root", "from", &item);

    if (err != TALLY_OK) return err;
    if (item == NULL) {
        const struct history_event *done = rollback_from(run);

        return done == NULL ? fail_not_live(run) : take_recorded(run, done);
    }
    if (!workflow_has(run, "from_root") && !workflow_has(run, "deployment"))
        err = check_unnamed(run, item);
    if (err != TALLY_OK || run->repeated != NULL) return err;
    err = set_deployment(run, item->name, "from_root", item->manifest_root);
    if (err != TALLY_OK || workflow_has(run, "to_root")) return err;
    return find_rollback_target(run, item);
}

/* ---- monitoring -------------------------------------------------------------------------- */

enum tally_err find_monitored(struct workflow_run *run)
{
    const struct tally_serving *item = NULL;
    enum tally_err err = workflow_default(run, "to_ms", out_json_number(run->now_ms));

    if (err != TALLY_OK || workflow_has(run, "manifest_root")) return err;
    err = choose_live(run, "manifest_root", "version", &item);
    if (err != TALLY_OK) return err;
    if (item == NULL)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "no deployment is live at %s; name the served artifact with --root=DIR",
            run->subject);
    return workflow_set_hash(run, "manifest_root", item->manifest_root);
}

/* ---- observations ------------------------------------------------------------------------ */

static bool describes_gate(const struct workflow_run *run)
{
    return workflow_has(run, "gate_mode") || workflow_has(run, "renew_within_ms");
}

enum tally_err take_observed(struct workflow_run *run)
{
    const bool stopped = workflow_has(run, "stopped"), named = workflow_has(run, "replica");
    const enum tally_err err = take_served(run);

    if (err != TALLY_OK) return err;
    if (!stopped && !workflow_has(run, "manifest_root") && !workflow_has(run, "method"))
        return context_failf(run->context, TALLY_E_INVALID, "--root and --method are missing");
    if (!workflow_has(run, "manifest_root") && !(stopped && named))
        return context_failf(
            run->context, TALLY_E_INVALID, "--root is missing%s",
            stopped ? OPTION_WORDS(run->context, "; give it, --replica or both") : "");
    if (stopped && (workflow_has(run, "mode") || workflow_has(run, "claimed_version")))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--stopped cannot be used with --add or --claimed-version");
    if (stopped && describes_gate(run))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--stopped cannot be used with --gate-mode or --renew-within");
    if (!stopped && !workflow_has(run, "method"))
        return context_failf(run->context, TALLY_E_INVALID, "--method is missing");
    if (describes_gate(run))
        return find_require_level(run, FEATURE_LEVEL(FEATURE_OBSERVED_GATE_MODE),
                                  workflow_has(run, "gate_mode") ? "--gate-mode"
                                                                 : "--renew-within");
    if (!stopped && !named) return TALLY_OK;
    return find_require_level(run, FEATURE_LEVEL(FEATURE_REPLICA_OBSERVATIONS),
                              named ? "--replica" : "--stopped");
}

enum tally_err find_observed(struct workflow_run *run)
{
    const char *replica = out_text_in(run->payload, "replica");
    const bool stopped = workflow_has(run, "stopped");
    size_t same = 0, others = 0;
    enum tally_err err = workflow_default(run, "observed_ms", out_json_number(run->now_ms));

    if (err != TALLY_OK || (!stopped && !workflow_has(run, "replica"))) return err;
    if (describes_gate(run))
        return TALLY_OK; /* a renewal is recorded although nothing changes */
    err = find_checked(run, read_serving(run));
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < run->serving->items_count; i++) {
        const struct tally_serving *item = &run->serving->items[i];

        if (item->how != TALLY_SERVING_OBSERVED || strcmp(item->name, replica) != 0) continue;
        if (workflow_allows(run, "manifest_root", item->manifest_root))
            same++;
        else
            others++;
    }
    if (stopped && same == 0)
        (void)snprintf(run->unchanged, sizeof run->unchanged,
                       "there is no such observation %s%s",
                       replica[0] == '\0' ? "without a replica" : "of replica ", replica);
    if (!stopped && same > 0 && (others == 0 || workflow_has(run, "mode")))
        (void)snprintf(run->unchanged, sizeof run->unchanged,
                       "replica %s is already observed to serve this artifact", replica);
    return TALLY_OK;
}

/* ---- incidents and emergencies ----------------------------------------------------------- */

enum tally_err find_incident(struct workflow_run *run)
{
    const char *text = context_text(run->context, "incident");
    const enum event_type type = run->row->type;
    const bool by_ref = type == EVENT_DEPLOYMENT_ROLLED_BACK ||
                        type == EVENT_DATASET_QUARANTINED || type == EVENT_BASE_MODEL_STATUS;
    char incident[LIMIT_SUBJECT_SIZE + 1];
    struct found_subject found = {0};

    if (text == NULL || text_begins(run->subject, "incident/")) return TALLY_OK;
    const bool valid = workflow_subject(&(struct command_context){0}, "incident",
                                        SUBJECT_INCIDENT, text, incident) == TALLY_OK;
    enum tally_err err = valid ? TALLY_OK : TALLY_E_NOT_FOUND;

    /* The rules let a suspension name an incident that is not opened yet. */
    if (valid && type != EVENT_PRINCIPAL_SUSPENDED)
        err = find_subject(run->cluster, incident, &found, NULL);
    if (err == TALLY_OK && !by_ref) return workflow_set(run, "incident", json_string(incident));
    if (err == TALLY_OK) return find_add_ref(run, "REL_CAUSED_BY", &found.registered, false);
    context_note(run->context, "warning: --incident=%.200s: %s, so the event names no incident",
                 text,
                 !valid ? "an id has up to 64 letters, digits, '.', '_' and '-'"
                 : err == TALLY_E_NOT_FOUND ? "no incident has this id"
                                            : "the incident could not be read");
    return TALLY_OK;
}

enum tally_err find_emergency(struct workflow_run *run)
{
    const char *text = context_text(run->context, "emergency"),
               *related = context_text(run->context, "incident");
    char incident[LIMIT_SUBJECT_SIZE + 1], other[LIMIT_SUBJECT_SIZE + 1];
    const struct history_event *opening = NULL;
    struct history history;

    if (text == NULL) return TALLY_OK;
    enum tally_err err =
        workflow_subject(run->context, "emergency", SUBJECT_INCIDENT, text, incident);
    if (err == TALLY_OK) err = find_history(run, incident, 0, &history);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type == EVENT_BREAKGLASS_OPENED && find_is_signer(run, event->actor))
            opening = &history.events[i];
    }
    if (opening == NULL)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "you have not opened an emergency for %s; open one with 'tally breakglass open'",
            incident);
    /* The rules accept an emergency only as an event's single cause. */
    if (run->row->type == EVENT_DEPLOYMENT_ROLLED_BACK && related != NULL &&
        workflow_subject(&(struct command_context){0}, "incident", SUBJECT_INCIDENT, related,
                         other) == TALLY_OK &&
        strcmp(other, incident) != 0)
        context_note(run->context,
                     "warning: a rollback has only one cause, so it names the emergency of %s, "
                     "and not %s; record that link with 'tally incident update --comment'",
                     incident, other);
    return find_set_ref(run, "REL_CAUSED_BY", opening);
}

enum tally_err find_uses(struct workflow_run *run)
{
    static const enum event_type actions[] = {
        EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED, EVENT_VERSION_QUARANTINED};
    struct history_event opened;
    struct tally_hash opening;
    uint32_t uses = 0;

    if (workflow_has(run, "uses") || !out_hash_in(run->payload, "opening", &opening))
        return TALLY_OK;
    enum tally_err err = find_event(run, &opening, &opened);
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < COUNT(actions); i++) { /* it has no use before it was opened */
        const struct tally_log_query query = {.type = actions[i], .from = opened.index};
        struct history history;

        err = history_query(run->cluster, &query, run->arena, &history, &run->diag);
        if (err != TALLY_OK) return find_checked(run, err);
        for (uint32_t k = 0; k < history.count; k++) {
            const struct event_ref *cause = event_ref(&history.events[k].event, REL_CAUSED_BY);

            if (cause != NULL && hash_equal(&cause->event_hash, &opening)) uses++;
        }
    }
    return uses == 0 ? TALLY_OK : workflow_set(run, "uses", json_integer(uses));
}
