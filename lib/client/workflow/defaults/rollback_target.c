/* Finds the default target of a rollback.
 *
 * The target is the artifact that became live at the endpoint before the one that is rolled
 * back. Artifacts that were rolled back there, or that a rollback elsewhere stops, are skipped.
 * So are other models if the endpoint has ever served several versions at once. If the target
 * may not run, the newest such artifact before it that may run is preferred. */
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/map.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/command_context.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"

enum {
    TRIES_MAX = 32,     /* targets that are checked */
    ROLLBACKS_MAX = 16, /* the newest from or to one artifact, which are read */
};

/* What the rollbacks at the endpoint say about an artifact. */
struct past {
    bool rolled_back;
    bool cut; /* older rollbacks were not read */
};

struct rollback {
    struct workflow_run *run;
    const struct tally_serving *from;
    MAP_OF(struct past) pasts; /* by manifest root, once it is known */
    bool earlier;              /* the search has passed the last event that made `from` live */
    bool same_model; /* the endpoint is known to have served several versions at once */
    /* The roots that were deployed here as a version of the same model. They are read once
     * another model is met, so that a shared endpoint does not take a search for each event. */
    MAP_OF(bool) own_roots;
    bool has_own_roots;
    uint32_t tries;
    struct tally_hash target; /* set by the first try */
    bool skipped;             /* a newer target may not run */
    bool met_rolled_back;     /* an artifact was skipped because it was rolled back */
    bool met_stopped;         /* or because a rollback elsewhere stops it */
};

struct deployed {
    const struct tally_hash *root;
    const char *like; /* unless it is "", only versions of the same model as this one count */
    char version[LIMIT_SUBJECT_SIZE + 1];
};

static bool is_like(const char *version, const char *like)
{
    return strncmp(version, like, (size_t)(text_last_segment(like) - like)) == 0;
}

static enum tally_err take_deployed(void *context, const struct history_event *item,
                                    bool *ret_stop)
{
    struct deployed *deployed = context;
    const struct event_deployment *started = &item->event.deployment;

    *ret_stop = hash_equal(&started->manifest_root, deployed->root) &&
                is_like(started->version, deployed->like);
    if (*ret_stop)
        (void)snprintf(deployed->version, sizeof deployed->version, "%s", started->version);
    return TALLY_OK;
}

/* Sets the version as which the artifact was last deployed here, if there is one. */
static enum tally_err read_deployed(const struct rollback *rollback, struct deployed *deployed)
{
    const struct history_search starts = {.subject = rollback->from->subject,
                                          .types = SEARCH_TYPES(EVENT_DEPLOYMENT_STARTED),
                                          .terms = SEARCH_TERM(term_of_digest(deployed->root)),
                                          .context = deployed};

    return search_each(rollback->run->cluster, &starts, take_deployed, &rollback->run->diag);
}

static enum tally_err take_mode(void *context, const struct history_event *item, bool *ret_stop)
{
    struct rollback *rollback = context;

    *ret_stop = rollback->same_model = item->event.deployment.mode != 0;
    return TALLY_OK;
}

/* Sets `same_model`. This search can cover all deployments, so it runs only if needed. */
static enum tally_err read_mode(struct rollback *rollback)
{
    const struct history_search beside = {.subject = rollback->from->subject,
                                          .types = SEARCH_TYPES(EVENT_DEPLOYMENT_ACTIVATED),
                                          .terms = SEARCH_TERM(term_of_text(TERM_BESIDE)),
                                          .context = rollback};

    if (rollback->same_model) return TALLY_OK;
    return search_each(rollback->run->cluster, &beside, take_mode, &rollback->run->diag);
}

static enum tally_err take_own_root(void *context, const struct history_event *item,
                                    bool *ret_stop)
{
    struct rollback *rollback = context;
    const struct event_deployment *started = &item->event.deployment;

    *ret_stop = false;
    if (is_like(started->version, rollback->from->version) &&
        MAP_PUT(rollback->run->arena, &rollback->own_roots,
                OUT_HEX(started->manifest_root.bytes)) == NULL)
        return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

/* Was the artifact deployed here as a version of the model that is rolled back? */
static enum tally_err is_own(struct rollback *rollback, const struct tally_hash *root,
                             bool *ret_own)
{
    const char *version = rollback->from->version;
    const struct history_search starts = {
        .subject = rollback->from->subject,
        .types = SEARCH_TYPES(EVENT_DEPLOYMENT_STARTED),
        .terms = version[0] == '\0' ? NULL : SEARCH_TERM(term_of_model(version)),
        .context = rollback};
    struct deployed deployed = {.root = root, .like = version};

    if (rollback->has_own_roots) {
        *ret_own = MAP_GET(&rollback->own_roots, OUT_HEX(root->bytes)) != NULL;
        return TALLY_OK;
    }
    const enum tally_err err = read_deployed(rollback, &deployed);

    *ret_own = deployed.version[0] != '\0';
    if (err != TALLY_OK || *ret_own) return err;
    rollback->has_own_roots = true;
    return search_each(rollback->run->cluster, &starts, take_own_root, &rollback->run->diag);
}

/* A node cannot select the rollbacks from an artifact without those to it. The search is
 * therefore limited, and forgets a rollback only after many later ones to the same artifact. */
static enum tally_err was_rolled_back(struct rollback *rollback, const struct tally_hash *root,
                                      bool *ret_was)
{
    struct workflow_run *run = rollback->run;
    const struct history_search search = {.subject = rollback->from->subject,
                                          .types = SEARCH_TYPES(EVENT_DEPLOYMENT_ROLLED_BACK),
                                          .terms = SEARCH_TERM(term_of_digest(root))};
    const bool is_known = MAP_GET(&rollback->pasts, OUT_HEX(root->bytes)) != NULL;
    struct past *past = MAP_PUT(run->arena, &rollback->pasts, OUT_HEX(root->bytes));
    struct history found = {.count = 0};
    enum tally_err err = TALLY_OK;

    if (past == NULL) return TALLY_E_NO_MEMORY;
    if (!is_known)
        err = search_add(run->cluster, &search, ROLLBACKS_MAX, run->arena, &found, &past->cut,
                         &run->diag);
    for (uint32_t i = 0; i < found.count; i++)
        past->rolled_back |= hash_equal(&found.events[i].event.deployment.manifest_root, root);
    *ret_was = past->rolled_back;
    return err;
}

static enum tally_err is_candidate(struct rollback *rollback, const struct tally_hash *root,
                                   bool *ret_candidate)
{
    enum tally_err err = is_own(rollback, root, ret_candidate);
    bool was = false;

    if (err == TALLY_OK && !*ret_candidate && rollback->tries == 0) {
        err = read_mode(rollback);
        *ret_candidate = !rollback->same_model;
    }
    if (err != TALLY_OK || !*ret_candidate) return err;
    err = was_rolled_back(rollback, root, &was);
    rollback->met_rolled_back |= was;
    *ret_candidate = !was;
    return err;
}

/* A failed request must not prevent a rollback, and the rules check its target again. */
static bool is_stopped_by_rollback(struct cluster cluster,
                                   const struct tally_check_query *query)
{
    const struct tally_answer *answer = NULL;

    if (cluster.calls->answer(cluster.client, &(struct tally_question){.check = *query},
                              &answer, NULL) != TALLY_OK)
        return false;
    const bool is_stopped = text_same(answer->reason, "rolled_back");

    cluster.calls->free_result(answer);
    return is_stopped;
}

static enum tally_err try_target(struct rollback *rollback, const struct tally_hash *root,
                                 bool *ret_stop)
{
    struct workflow_run *run = rollback->run;
    const struct tally_check_query query = {.manifest_root = root->bytes,
                                            .endpoint = rollback->from->subject};
    const struct tally_check_result *result = NULL;
    const enum tally_err err =
        run->cluster.calls->check(run->cluster.client, &query, &result, &run->diag);

    if (err != TALLY_OK) return err;
    const bool runs = result->answer == TALLY_OK;
    const bool is_blocked = result->answer == TALLY_E_BLOCKED;

    run->cluster.calls->free_result(result);
    if (is_blocked && is_stopped_by_rollback(run->cluster, &query)) {
        rollback->met_stopped = true;
        return TALLY_OK;
    }
    if (runs || rollback->tries == 0) rollback->target = *root;
    rollback->skipped = rollback->met_stopped || (runs && rollback->tries > 0);
    *ret_stop = ++rollback->tries == TRIES_MAX || runs;
    return TALLY_OK;
}

/* Receives the events that made an artifact live, newest first. */
static enum tally_err take_live(void *context, const struct history_event *item, bool *ret_stop)
{
    struct rollback *rollback = context;
    const struct event_deployment *deployment = &item->event.deployment;
    const bool rolls_back = item->event.type == EVENT_DEPLOYMENT_ROLLED_BACK;
    const struct tally_hash *root =
        rolls_back ? &deployment->to_root : &deployment->manifest_root;
    const bool is_from =
        memcmp(root->bytes, rollback->from->manifest_root, sizeof root->bytes) == 0;
    bool candidate = false;

    rollback->same_model |= deployment->mode != 0;
    rollback->earlier |= is_from;
    if (is_from || !rollback->earlier) return TALLY_OK;
    const enum tally_err err = is_candidate(rollback, root, &candidate);

    return err == TALLY_OK && candidate ? try_target(rollback, root, ret_stop) : err;
}

enum tally_err find_rollback_target(struct workflow_run *run, const struct tally_serving *from)
{
    struct rollback rollback = {.run = run, .from = from};
    const struct history_search changes = {
        .subject = from->subject,
        .types = SEARCH_TYPES(EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_ROLLED_BACK),
        .context = &rollback};
    struct deployed target = {.root = &rollback.target, .like = ""};
    enum tally_err err = search_each(run->cluster, &changes, take_live, &run->diag);

    if (err == TALLY_OK && rollback.skipped) err = read_deployed(&rollback, &target);
    if (err != TALLY_OK) return find_checked(run, err);
    if (rollback.tries == 0)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "cannot find a rollback target: %s was live at %s before%s; name the "
            "target with --to=MODEL/VERSION, or end the live version with 'tally deploy "
            "retire'; if it is harmful, stop it with 'tally quarantine'",
            rollback.same_model ? "no suitable version of this model" : "nothing", run->subject,
            rollback.met_stopped       ? ", except for what was rolled back in its environment"
            : rollback.met_rolled_back ? ", except for what was rolled back there"
                                       : "");
    if (rollback.skipped)
        context_note(run->context,
                     "the version that was live before may not run, so the target is an "
                     "earlier one%s%s; --to names another",
                     target.version[0] == '\0' ? "" : ", ", target.version);
    const struct past *past = MAP_GET(&rollback.pasts, OUT_HEX(rollback.target.bytes));

    if (past != NULL && past->cut)
        context_note(run->context,
                     "warning: only the newest %d rollbacks to the target were searched, so it "
                     "may have been rolled back at %s before them; --to names another",
                     ROLLBACKS_MAX, run->subject);
    return workflow_set_hash(run, "to_root", rollback.target.bytes);
}
