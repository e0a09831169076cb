/* Completes the events that approve a version: recipes, requests, votes, questions and
 * promotions.
 *
 * One approvals query supplies the open requests and what each step is bound to: the artifact,
 * the stages, the results and the policy. A vote and a promotion copy those from their request,
 * so they are about exactly what was requested. If the query names an environment, its last row
 * describes a promotion without a request. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/documents/inventory.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/defaults/environment.h"
#include "client/workflow/discussion.h"
#include "client/workflow/remote.h"
#include "client/workflow/workflow.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_describe.h"

/* ---- recipes ----------------------------------------------------------------------------- */

enum { JSON_SIZE_MAX = 1024 * 1024 };

/* The library reads the payload as JSON, which is checked with the rest of the event. */
static enum tally_err read_recipe_json(struct workflow_run *run, const char *path)
{
    struct bytes text = {0};
    enum tally_err err = disk_read(path, JSON_SIZE_MAX, run->arena, &text, &run->diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    json_t *file = json_tree_of(text);
    json_t *terms = json_object_get(file, "terms");
    if (!json_is_object(terms))
        err = context_failf(
            run->context, TALLY_E_INVALID,
            "'%s' is not JSON with the key 'terms', as 'tally recipe show --json' "
            "prints it; only the command 'tally recipe propose' reads YAML",
            path);
    else if (json_object_update(run->payload, terms) != 0)
        err = context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    json_decref(file);
    return err;
}

enum tally_err find_recipe(struct workflow_run *run)
{
    const char *path = context_text(run->context, "file");
    const enum tally_err err =
        find_require_level(run, FEATURE_LEVEL(FEATURE_RECIPES), "--recipe");

    if (err != TALLY_OK) return err;
    return run->recipe == NULL ? read_recipe_json(run, path) : run->recipe(run, path);
}

enum tally_err find_proposal(struct workflow_run *run)
{
    struct history history;

    if (workflow_has(run, "proposal")) return TALLY_OK;
    const enum tally_err err = find_history(run, run->subject, EVENT_RECIPE_PROPOSED, &history);
    if (err != TALLY_OK) return err;
    if (history.count == 0)
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s was never proposed; 'tally recipe list' shows the recipes",
                             run->subject);
    return workflow_set_hash(run, "proposal", history.events[0].event.hash.bytes);
}

/* ---- documents that approvers cannot read ------------------------------------------------ */

enum { LISTED_MAX = 5 };

/* Is it the approval of another version for the request's environment? */
static bool approves_other(void *context, const struct history_event *item)
{
    const struct workflow_run *run = context;

    return strcmp(item->event.environment, workflow_environment(run->context)) == 0 &&
           strcmp(item->event.subject, run->subject) != 0;
}

/* Adds the registration and the erasures of the version that was approved before. */
static enum tally_err add_predecessor(struct workflow_run *run, struct history *shown,
                                      struct tally_diag *diag)
{
    char model[LIMIT_SUBJECT_SIZE + 1];
    const struct history_search approvals = {.subject = find_model(run->subject, model),
                                             .types = SEARCH_TYPES(EVENT_STAGE_TRANSITIONED),
                                             .accept = approves_other,
                                             .context = run};
    const struct history_event *before = NULL;
    const enum tally_err err =
        search_first(run->cluster, &approvals, run->arena, &before, diag);

    if (err != TALLY_OK || before == NULL) return err;
    const struct history_search files = {.subject = before->event.subject,
                                         .types = SEARCH_TYPES(EVENT_VERSION_REGISTERED,
                                                               EVENT_ERASURE_REQUESTED,
                                                               EVENT_ERASURE_EXECUTED)};

    return search_add(run->cluster, &files, SEARCH_ALL, run->arena, shown, NULL, diag);
}

/* Adds the version's events. A review shows no documents of superseded results. */
static enum tally_err add_reviewed(struct workflow_run *run, struct history *shown,
                                   struct tally_diag *diag)
{
    const struct tally_approvals_result *known = run->approvals;
    enum tally_err err =
        search_without_results(run->cluster, run->subject, run->arena, shown, diag);
    uint32_t kept = 0;

    for (size_t i = 0; i < known->results_count && err == TALLY_OK; i++)
        err = search_add_event(run->cluster, (const struct tally_hash *)known->results[i].data,
                               run->arena, shown, diag);
    for (size_t i = 0; i < known->judged_count && err == TALLY_OK; i++)
        if (known->judged[i].deciding || known->judged[i].blocks)
            err = search_add_record(run->cluster, known->judged[i].index, run->arena, shown,
                                    diag);
    for (uint32_t i = 0; i < shown->count; i++) /* nor does it show those of other versions */
        if (strcmp(shown->events[i].event.subject, run->subject) == 0)
            shown->events[kept++] = shown->events[i];
    shown->count = kept;
    return err;
}

/* A review shows the documents of the version and of the change request, and compares the
 * version's files with those of the one that was approved for the environment before it. */
static enum tally_err list_review(struct workflow_run *run, const struct history_event *change,
                                  struct inventory *inventory, struct tally_diag *diag)
{
    struct history shown;
    enum tally_err err = add_reviewed(run, &shown, diag);

    if (err == TALLY_OK && change != NULL)
        err =
            search_add(run->cluster, &(struct history_search){.subject = change->event.subject},
                       SEARCH_ALL, run->arena, &shown, NULL, diag);
    if (err == TALLY_OK) err = add_predecessor(run, &shown, diag);
    for (uint32_t i = 0; err == TALLY_OK && i < shown.count; i++)
        err = inventory_add(inventory, shown.events[i].index, &shown.events[i].event);
    inventory_finish(inventory);
    return err;
}

/* Asks a server about all the documents in one request. */
static void verify_together(struct documents_client *client, const struct documents *store,
                            const struct inventory *inventory)
{
    documents_client_rehearse(client, true);
    for (uint32_t i = 0; i < inventory->count; i++)
        if (!inventory->entries[i].erased)
            (void)documents_has(store, &inventory->entries[i].id);
    documents_client_rehearse(client, false);
    documents_client_fetch_missed(client);
}

static enum tally_err warn_of_inventory(struct workflow_run *run,
                                        const struct inventory *inventory,
                                        struct tally_diag *diag)
{
    uint32_t stored = run->staged == NULL ? 0 : 1, lacking = 0;
    struct documents used, store;
    enum tally_err err = workflow_store(run, &used, diag);
    const bool other =
        documents_open_named(run->context->documents, &used, run->ledger_id, &store);

    if (!other) store = used;
    const bool hides_path = run->context->remote != NULL && store.server == NULL;

    if (err == TALLY_OK && !other && store.server != NULL)
        verify_together(run->context->documents, &store, inventory);
    for (uint32_t i = 0; err == TALLY_OK && i < inventory->count; i++) {
        const struct inventory_entry *entry = &inventory->entries[i];

        if (entry->erased) continue;
        err = documents_verify(&store, &entry->id, diag);
        stored += err == TALLY_OK;
        if (err != TALLY_E_NOT_FOUND && err != TALLY_E_CORRUPT) continue;
        if (lacking++ < LISTED_MAX)
            context_note(run->context,
                         "warning: approvers cannot read the %s of record %llu, because it is "
                         "%s the document store %s (%s)",
                         entry->role, (unsigned long long)entry->index,
                         err == TALLY_E_NOT_FOUND ? "not in" : "damaged in",
                         hides_path ? "of this server" : store.path,
                         OUT_HEX(entry->id.hash.bytes));
        /* Storing the request's own documents gives the same warning. */
        if (other && run->staged == NULL && documents_has(&used, &entry->id))
            workflow_warn_of_store(run->context, &used, run->ledger_id, &entry->id);
        err = TALLY_OK;
    }
    if (err != TALLY_OK) return err;
    if (lacking > 0)
        context_note(run->context,
                     "to supply the %u lacking document%s, run 'tally documents upload' where "
                     "the events were recorded, 'tally documents restore DIR' if another "
                     "folder has them, or 'tally documents add FILE'",
                     lacking, lacking == 1 ? "" : "s");
    if (stored > 0 && !store.configured)
        context_note(run->context,
                     "warning: approvers cannot read this request's documents, because they "
                     "are only in your private folder; name the team's store with "
                     "%s, and run 'tally documents upload'",
                     DOCUMENTS_VARIABLE);
    return TALLY_OK;
}

/* Looks for the documents of the review in the store that approvers read. `change` may be NULL.
 * The request does not depend on the result, so a failure is only a further warning. */
static void warn_of_unreadable(struct workflow_run *run, const struct history_event *change)
{
    const struct command_remote *remote = run->context->remote;
    struct inventory inventory = {0};
    struct tally_diag diag = {""};

    if (remote != NULL && remote->store == NULL) return;
    enum tally_err err = list_review(run, change, &inventory, &diag);
    if (err == TALLY_OK && (inventory.count > 0 || run->staged != NULL))
        err = warn_of_inventory(run, &inventory, &diag);
    inventory_close(&inventory);
    if (err == TALLY_OK) return;
    context_note(run->context,
                 "warning: cannot check that approvers can read the documents: %s",
                 remote == NULL ? diag.text : tally_err_text(err)); /* no path of a server */
    if (run->context->documents != NULL) run->context->documents->warned = true;
}

/* ---- open requests ----------------------------------------------------------------------- */

/* Set run->approvals to the version's open requests. If an environment is given, a last row
 * describes promotion without a request. */
static enum tally_err read_approvals(struct workflow_run *run, const char *version,
                                     const char *environment)
{
    char person[LIMIT_NAME_SIZE + 16];
    const struct tally_approvals_query query = {
        .version = version, .environment = environment, .person = person};

    (void)snprintf(person, sizeof person, "principal/%s", run->signer->name);
    const enum tally_err err =
        run->cluster.calls->approvals(run->cluster.client, &query, &run->approvals, &run->diag);

    if (err == TALLY_OK && environment != NULL && run->approvals->approvals_count == 0)
        return context_failf(
            run->context, TALLY_E_MALFORMED,
            "the node did not return the approval state of %s; try another node", version);
    return find_checked(run, err);
}

static bool is_none(const uint8_t hash[32])
{
    return hash_is_zero((const struct tally_hash *)hash);
}

/* The row that describes promotion without a request is the last one. */
static const struct tally_approval *without_request(const struct workflow_run *run)
{
    return &run->approvals->approvals[run->approvals->approvals_count - 1];
}

/* Set the fields that every step repeats: manifest root, stages and, if there is one, the
 * policy. */
static enum tally_err set_bound(struct workflow_run *run, const uint8_t manifest_root[32],
                                const uint8_t policy_digest[32])
{
    enum tally_err err = workflow_set_hash(run, "manifest_root", manifest_root);

    if (err == TALLY_OK) err = workflow_default(run, "from_stage", json_string("registered"));
    if (err == TALLY_OK) err = workflow_default(run, "to_stage", json_string("approved"));
    if (err != TALLY_OK || is_none(policy_digest)) return err;
    return workflow_set_hash(run, "policy_digest", policy_digest);
}

/* ---- requesting approval ----------------------------------------------------------------- */

/* Does the row lack anything but votes? The votes are taken for one requirement. */
static bool lacks_more_than_votes(const struct tally_approval *row)
{
    size_t lacking = 0;

    for (size_t i = 0; i < row->demands_count; i++)
        if (row->demands[i].lacks[0] != '\0') lacking++;
    return lacking > (row->votes_missing > 0 ? 1U : 0U);
}

/* Suggest the next step, given the number of votes that will be missing after the event. */
static void suggest_next_step(struct workflow_run *run, const struct tally_approval *row,
                              uint32_t missing)
{
    struct text next = text_begin(run->next, sizeof run->next);
    char version[LIMIT_SUBJECT_SIZE + 1];

    (void)find_short_version(run->subject, version);
    if (missing > 0)
        text_put(&next, "%u %s missing, so an approver reviews it: tally pending %s", missing,
                 missing == 1 ? "approval is" : "approvals are", version);
    else if (lacks_more_than_votes(row))
        text_put(&next, "see what its promotion still needs: tally pending %s", version);
    else
        text_put(&next, "whoever may promote it runs: tally promote %s --environment=%s",
                 version, row->environment);
}

/* Refer to the change request of --change, which must be about the version's model. */
static enum tally_err set_change(struct workflow_run *run,
                                 const struct history_event **ret_change)
{
    const char *text = context_text(run->context, "change");
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct history history;

    if (text == NULL) return TALLY_OK;
    enum tally_err err =
        workflow_subject(run->context, "change", SUBJECT_REQUEST, text, subject);
    if (err == TALLY_OK) err = find_history(run, subject, EVENT_CHANGE_REQUESTED, &history);
    if (err != TALLY_OK) return err;
    const struct history_event *change = history_newest(&history, EVENT_CHANGE_REQUESTED);
    if (change == NULL)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "--change: %s is not recorded; record it with 'tally change request'", subject);
    *ret_change = change;
    const char *model = change->event.change_requested.model;

    if (!text_begins(run->subject, model) || run->subject[strlen(model)] != '/')
        return context_failf(run->context, TALLY_E_INVALID,
                             "--change: %s is about %s, which is not the model of %s", subject,
                             model, run->subject);
    return find_set_ref(run, "REL_CAUSED_BY", change);
}

enum tally_err find_request(struct workflow_run *run)
{
    const char *environment = workflow_environment(run->context);
    const json_int_t end_ms = out_number_in(run->payload, "expires_ms");
    const struct history_event *change = NULL;
    uint32_t level = 0;

    /* The ledger would record a request that has expired, and nobody could approve it. */
    if (end_ms != 0 && (uint64_t)end_ms <= run->now_ms)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--expires=%s is in the past; give a later time, or a duration such as 14d",
            context_text(run->context, "expires"));
    enum tally_err err = read_approvals(run, run->subject, environment);
    if (err != TALLY_OK) return err;
    const struct tally_approval *open = run->approvals->approvals, *row = without_request(run);

    err = set_bound(run, row->manifest_root, run->approvals->policy_digest);
    for (size_t i = 0;
         err == TALLY_OK && i < run->approvals->results_count && i < LIMIT_REPEATED; i++)
        err = find_add_hash(run, "evidence", run->approvals->results[i].data);
    if (err == TALLY_OK) err = set_change(run, &change);
    /* From feature level 5 on, the event repeats an open request, which keeps its votes. */
    if (err == TALLY_OK && !is_none(open->request) && open->stuck[0] == '\0')
        err = find_level(run, &level);
    if (err != TALLY_OK) return err;
    if (level_has(level, FEATURE_ONE_OPEN_REQUEST))
        suggest_next_step(run, open, open->votes_missing);
    else
        suggest_next_step(run, row, row->votes_needed);
    warn_of_unreadable(run, change);
    return TALLY_OK;
}

/* ---- approving and rejecting ------------------------------------------------------------- */

/* Did the event of --request repeat the request? A later request would have replaced it
 * otherwise. */
static bool is_repetition(struct workflow_run *run, const struct tally_approval *row)
{
    struct history_event first, later;
    struct tally_hash hash, request;
    uint32_t level = 0;

    memcpy(request.bytes, row->request, sizeof request.bytes);
    return out_hash_in(run->payload, "request", &hash) &&
           cluster_level(run->cluster, &level, NULL) == TALLY_OK &&
           level_has(level, FEATURE_ONE_OPEN_REQUEST) &&
           history_event(run->cluster, &request, run->arena, &first, NULL) == TALLY_OK &&
           history_event(run->cluster, &hash, run->arena, &later, NULL) == TALLY_OK &&
           later.event.type == EVENT_APPROVAL_REQUESTED && later.index > first.index &&
           strcmp(later.event.subject, run->subject) == 0 &&
           strcmp(later.event.environment, row->environment) == 0;
}

/* Add a request, or a vote on it, as a candidate for find_choose(). */
static enum tally_err add_candidate(struct workflow_run *run, const struct tally_approval *row,
                                    const struct tally_vote *vote, struct find_choice *choice)
{
    struct history_event *item = arena_zalloc(run->arena, 1, sizeof *item);

    if (item == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    item->event.type = vote == NULL ? EVENT_APPROVAL_REQUESTED : EVENT_APPROVAL_GRANTED;
    item->event.environment = row->environment;
    item->event.actor = vote == NULL ? row->by : vote->by;
    item->time_ms = vote == NULL ? row->time_ms : vote->time_ms;
    memcpy(item->event.hash.bytes, vote == NULL ? row->request : vote->event, 32);
    find_add(choice, item);
    return TALLY_OK;
}

/* A request that cannot be completed can still be rejected or withdrawn (`ends`) until it
 * expires. */
static bool is_open(const struct tally_approval *row, bool ends)
{
    return ends ? row->expires_ms == 0 || clock_wall_ms() < row->expires_ms
                : row->stuck[0] == '\0';
}

/* List the open requests that match the options. *ret_row is the last of them. */
static enum tally_err list_open(struct workflow_run *run, bool ends, struct find_choice *choice,
                                const struct tally_approval **ret_row)
{
    for (size_t i = 0; i < run->approvals->approvals_count; i++) {
        const struct tally_approval *row = &run->approvals->approvals[i];

        if (is_none(row->request) ||
            (!workflow_allows(run, "request", row->request) && !is_repetition(run, row)))
            continue;
        if (!is_open(row, ends)) {
            context_note(run->context, "the request for %s cannot be completed: %s",
                         row->environment, row->stuck);
            continue;
        }
        if (add_candidate(run, row, NULL, choice) != TALLY_OK) return TALLY_E_NO_MEMORY;
        *ret_row = row;
    }
    return TALLY_OK;
}

/* Select the only open request. Errors, reported: TALLY_E_NOT_FOUND if there is none. */
static enum tally_err find_open(struct workflow_run *run, bool ends,
                                const struct tally_approval **ret_row)
{
    char version[LIMIT_SUBJECT_SIZE + 1], nothing[512];
    struct find_choice choice = {0};
    enum tally_err err = read_approvals(run, run->subject, workflow_environment(run->context));

    if (err == TALLY_OK) err = list_open(run, ends, &choice, ret_row);
    if (err != TALLY_OK) return err;
    const char *name = find_short_version(run->subject, version);

    if (workflow_has(run, "request"))
        (void)snprintf(
            nothing, sizeof nothing,
            "no request is open that has this hash; 'tally pending %s' shows any other", name);
    else
        (void)snprintf(nothing, sizeof nothing,
                       "no request is open; 'tally request %s --environment=NAME' opens one",
                       name);
    err = find_choose(run, &choice, "request", nothing);
    ASSERT(err != TALLY_OK || *ret_row != NULL);
    if (err == TALLY_OK && !workflow_has(run, "request"))
        environment_tell(run, (*ret_row)->environment);
    return err;
}

/* The hash of --request stays, so that a retry builds the same event. */
static enum tally_err set_request(struct workflow_run *run, const struct tally_approval *row)
{
    return workflow_default(run, "request", out_json_hex(row->request, TALLY_HASH_BYTES));
}

/* Copy the fields that an approval and a transition repeat from their request. */
static enum tally_err copy_from_request(struct workflow_run *run,
                                        const struct tally_approval *row)
{
    enum tally_err err = set_request(run, row);

    if (err == TALLY_OK)
        err = workflow_default(run, "environment", json_string(row->environment));
    return err == TALLY_OK ? set_bound(run, row->manifest_root, row->policy_digest) : err;
}

enum tally_err find_approved(struct workflow_run *run)
{
    const struct tally_approval *row = NULL;
    enum tally_err err = find_open(run, false, &row);

    if (err == TALLY_OK) err = copy_from_request(run, row);
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < row->votes_count; i++)
        if (row->votes[i].lost[0] == '\0' && find_is_signer(run, row->votes[i].by))
            context_note(run->context,
                         "this adds no vote, because you have already voted for this request");
    suggest_next_step(run, row, row->votes_missing_then);
    return TALLY_OK;
}

enum tally_err find_rejected(struct workflow_run *run)
{
    const struct tally_approval *row = NULL;
    enum tally_err err = find_open(run, true, &row);

    if (err == TALLY_OK) err = set_request(run, row);
    return err == TALLY_OK ? workflow_set_hash(run, "manifest_root", row->manifest_root) : err;
}

/* ---- withdrawing ------------------------------------------------------------------------- */

/* Add the signer's vote on an open request, or else the request if the signer made it. */
static enum tally_err add_given(struct workflow_run *run, const struct tally_approval *row,
                                struct find_choice *choice)
{
    const struct tally_vote *vote = NULL;

    for (size_t i = 0; i < row->votes_count; i++)
        if (find_is_signer(run, row->votes[i].by)) vote = &row->votes[i];
    if (vote == NULL && !find_is_signer(run, row->by)) return TALLY_OK;
    return add_candidate(run, row, vote, choice);
}

/* The transition that approved the version in the environment. */
static enum tally_err find_approval(struct workflow_run *run)
{
    const char *environment = workflow_environment(run->context);

    if (environment == NULL || workflow_has(run, "withdrawn"))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--approval withdraws the approval for one environment: give "
                             "--environment=NAME, and no --event");
    enum tally_err err =
        find_require_level(run, FEATURE_LEVEL(FEATURE_APPROVAL_WITHDRAWAL), "--approval");
    if (err == TALLY_OK) err = read_approvals(run, run->subject, environment);
    if (err != TALLY_OK) return err;
    if (is_none(without_request(run)->transition))
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s is not approved for %s, so there is no approval to withdraw",
                             run->subject, environment);
    return workflow_set_hash(run, "withdrawn", without_request(run)->transition);
}

static bool is_own_vote_on_open_request(void *context, const struct history_event *item)
{
    const struct workflow_run *run = context;

    for (size_t i = 0; i < run->approvals->approvals_count; i++) {
        const struct tally_approval *row = &run->approvals->approvals[i];

        if (!is_none(row->request) && item->time_ms >= row->time_ms &&
            strcmp(item->event.environment, row->environment) == 0)
            return find_is_signer(run, item->event.actor);
    }
    return false;
}

/* A retry whose first attempt withdrew the signer's last vote must not go on to close the
 * request. TALLY_E_NOT_FOUND, which is not reported, says that nothing is left to withdraw. */
static enum tally_err spare_request(struct workflow_run *run, const struct find_choice *given)
{
    const json_t *earlier = json_object_get(run->earlier, event_payload_name(run->row->type));
    const struct history_search votes = {.subject = run->subject,
                                         .types = SEARCH_TYPES(EVENT_APPROVAL_GRANTED),
                                         .accept = is_own_vote_on_open_request,
                                         .context = run};
    const struct history_event *last = NULL;

    for (uint32_t i = 0; i < given->count && i < FIND_CHOICES_MAX; i++)
        if (given->items[i]->event.type == EVENT_APPROVAL_GRANTED) return TALLY_OK;
    const enum tally_err err = find_first(run, &votes, &last);

    if (err != TALLY_OK || last == NULL ||
        !out_is(earlier, "withdrawn", OUT_HEX(last->event.hash.bytes)))
        return err;
    context_note(run->context, "an earlier attempt withdrew your vote, and not the request");
    return TALLY_E_NOT_FOUND;
}

enum tally_err find_withdrawn(struct workflow_run *run)
{
    const struct tally_approval *closed = NULL;
    struct find_choice choice = {0};
    uint32_t level = 0;

    if (context_flag(run->context, "approval")) return find_approval(run);
    if (workflow_has(run, "withdrawn")) return TALLY_OK;
    enum tally_err err = read_approvals(run, run->subject, workflow_environment(run->context));
    for (size_t i = 0; err == TALLY_OK && i < run->approvals->approvals_count; i++)
        if (is_open(&run->approvals->approvals[i], true))
            err = add_given(run, &run->approvals->approvals[i], &choice);
    if (err == TALLY_OK && run->completes) err = spare_request(run, &choice);
    /* From feature level 6 on, somebody with nothing to take back closes the open request. */
    if (err == TALLY_OK && choice.count == 0 &&
        cluster_level(run->cluster, &level, NULL) == TALLY_OK &&
        level_has(level, FEATURE_APPROVERS_CLOSE_REQUESTS))
        err = list_open(run, true, &choice, &closed);
    if (err == TALLY_OK)
        err = find_choose(run, &choice, "event",
                          "you have neither made nor approved an open request; to end an "
                          "approval that is in force, add --approval --environment=NAME");
    return err == TALLY_OK
               ? workflow_set_hash(run, "withdrawn", choice.items[0]->event.hash.bytes)
               : err;
}

/* ---- promoting --------------------------------------------------------------------------- */

/* Promotion without a request needs a recipe, or a policy that requires no approvals. */
static enum tally_err promote_unasked(struct workflow_run *run)
{
    const struct tally_approval *row = without_request(run);

    if (row->votes_needed > 0 && !workflow_has(run, "recipe") && !run->explains_denial)
        context_note(
            run->context,
            "no request is open for this version, but the policy requires %u approval%s%s",
            row->votes_needed, row->votes_needed == 1 ? "" : "s",
            is_none(row->transition) ? "; open one with 'tally request'"
                                     : " of a new request to renew the earlier promotion");
    return set_bound(run, row->manifest_root, run->approvals->policy_digest);
}

enum tally_err find_promoted(struct workflow_run *run)
{
    const struct tally_approval *row = NULL;
    struct find_choice choice = {0};
    enum tally_err err = environment_infer(run);

    if (err == TALLY_OK)
        err = read_approvals(run, run->subject, out_text_in(run->payload, "environment"));
    if (err == TALLY_OK && is_none(run->approvals->policy_digest))
        err = context_failf(run->context, TALLY_E_NOT_FOUND,
                            "cannot promote a version while no policy is in force; publish one "
                            "with 'tally policy publish'");
    /* A recipe needs no request, and an open one is ignored. */
    if (err == TALLY_OK)
        err = workflow_has(run, "recipe")
                  ? find_require_level(run, FEATURE_LEVEL(FEATURE_RECIPES), "--recipe")
                  : list_open(run, false, &choice, &row);
    if (err != TALLY_OK) return err;
    if (choice.count == 0) return promote_unasked(run);
    err = find_choose(run, &choice, "request", "");
    if (err == TALLY_OK) err = copy_from_request(run, row);
    for (size_t i = 0; err == TALLY_OK && i < row->votes_count && i < LIMIT_REPEATED; i++)
        err = find_add_hash(run, "approvals", row->votes[i].event);
    return err;
}

/* ---- going live -------------------------------------------------------------------------- */

enum tally_err find_transition(struct workflow_run *run, const char *version)
{
    const struct tally_check_query query = {.version = version, .endpoint = run->subject};
    const struct tally_check_result *where = NULL;
    enum tally_err err =
        run->cluster.calls->check(run->cluster.client, &query, &where, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    err = read_approvals(run, version, where->environment);
    const struct tally_approval *row = err == TALLY_OK ? without_request(run) : NULL;

    if (err == TALLY_OK && is_none(row->transition))
        err = context_failf(run->context, TALLY_E_NOT_FOUND,
                            "%s is not approved for %s, the environment of %s; request "
                            "approval with 'tally request'",
                            version, where->environment, run->subject);
    if (err == TALLY_OK) err = workflow_set_hash(run, "transition", row->transition);
    if (err == TALLY_OK) err = workflow_set_hash(run, "manifest_root", row->manifest_root);
    run->cluster.calls->free_result(where);
    return err;
}

/* ---- questions and answers --------------------------------------------------------------- */

/* Set the field `request` to the only request that can still be completed, and return it. */
static enum tally_err find_discussed(struct workflow_run *run,
                                     const struct tally_approval **ret_row)
{
    enum tally_err err = find_require_level(run, FEATURE_LEVEL(FEATURE_REQUEST_COMMENTS),
                                            "a question or an answer");

    if (err == TALLY_OK) err = find_open(run, false, ret_row);
    return err == TALLY_OK ? set_request(run, *ret_row) : err;
}

enum tally_err find_asked(struct workflow_run *run)
{
    const struct tally_approval *row = NULL;

    return find_discussed(run, &row);
}

enum tally_err find_question(struct workflow_run *run)
{
    const char *name = context_text(run->context, "question");
    const struct tally_approval *row = NULL;
    struct find_choice choice = {0};
    struct tally_hash hash;
    struct history history;
    enum tally_err err = find_discussed(run, &row);

    if (err == TALLY_OK) err = find_without_results(run, run->subject, &history);
    if (err != TALLY_OK) return err;
    memcpy(hash.bytes, row->request, sizeof hash.bytes);
    const struct history_event *request = history_find(&history, &hash);

    for (uint32_t i = 0; i < history.count; i++) {
        const struct history_event *item = &history.events[i];

        if (!discussion_has(&history, request, &item->event) ||
            event_ref(&item->event, REL_CAUSED_BY) != NULL)
            continue;
        if (name != NULL ? find_is_named(item, name)
                         : !find_is_signer(run, item->event.actor) &&
                               !discussion_is_answered(&history, request, &item->event))
            find_add(&choice, item);
    }
    err = find_choose(run, &choice, "question",
                      name != NULL ? "--question names no question about the open request; "
                                     "'tally pending' shows their numbers"
                                   : "no question of another person is unanswered; to add to "
                                     "a question, name it with --question");
    return err == TALLY_OK ? find_set_ref(run, "REL_CAUSED_BY", choice.items[0]) : err;
}
