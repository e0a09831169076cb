/* Reads a review in three passes: the list of requests, the facts of their versions, and the
 * documents. The length of the list decides whether the facts are read, and the facts decide
 * which documents are. */
#include "auditor/review/review.h"

#include <jansson.h>
#include <string.h>

#include "auditor/compromise/screening.h"
#include "auditor/diff/diff.h"
#include "auditor/log/cluster.h"
#include "auditor/log/rehearsal.h"
#include "auditor/review/review_names.h"
#include "auditor/review/review_work.h"
#include "base/text/text.h"
#include "formats/event/fact_kinds.h"

/* ---- reading ---- */

static enum tally_err choose_store(struct review_work *work)
{
    const struct review_query *query = work->query;

    work->store = query->store;
    if (query->store != NULL || !query->with_documents) return TALLY_OK;
    struct documents *space = region_zalloc(work->region, 1, sizeof *space);

    return diff_choose_store(work->client, query->documents_client, query->documents, space,
                             &work->store, work->records.diag);
}

static bool is_list(const struct review_query *query, const struct review *review)
{
    return query->brief && query->version == NULL && review->requests_count > 1;
}

static bool is_brief(const struct review_query *query, const struct review *review)
{
    enum { SUMMARISED_MAX = 25 }; /* requests of a list whose histories are searched */

    if (query->without_facts) return true;
    return is_list(query, review) &&
           (!query->summarised || review->requests_count > SUMMARISED_MAX);
}

static enum tally_err for_each_request(const struct review_work *work, struct review *review,
                                       review_step *step)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < review->requests_count && err == TALLY_OK; i++) {
        arena_reset(work->records.arena);
        err = cluster_tolerate(work->records.cluster, step(work, &review->requests[i]));
    }
    return err;
}

static enum tally_err read_authorities(struct review_work *work)
{
    const struct survivors_source source = {work->records.cluster, work->region,
                                            work->records.diag};
    bool possible = true;
    /* The cluster of a decided review is only asked for the records of a subject or a type. */
    const enum tally_err err =
        work->asked == NULL ? survivors_are_possible(source, &possible) : TALLY_OK;

    if (err != TALLY_OK || !possible) return err;
    return authorities_read(source, NULL, &work->authorities);
}

static enum tally_err add_facts(struct review_work *work, struct review *review)
{
    if (review->requests_count == 0) return TALLY_OK;
    enum tally_err err = read_authorities(work);

    if (err == TALLY_OK) err = for_each_request(work, review, review_add_facts);
    return err == TALLY_OK ? for_each_request(work, review, review_add_compromises) : err;
}

/* A single request would get a page, which its requester does not need. */
static void unlist_only_request(struct review *review)
{
    REGION_APPEND(review->region, review->unlisted, review->unlisted_count,
                  review->requests[0]);
    review->requests_count = 0;
    review->hidden++;
}

/* The caller has set the query, the client and the source of the records. */
static enum tally_err read_passes(struct review_work work, struct review **ret_review)
{
    struct review_query own = *work.query;
    const struct review_query *query = &own;

    work.query = query;
    work.region = region_open();
    work.me = query->person == NULL ? "" : query->person;
    struct review *review = region_zalloc(work.region, 1, sizeof *review);

    *ret_review = NULL;
    review->region = work.region;
    enum tally_err err = arena_open(RECORDS_ARENA_SIZE_MAX, &work.records.arena);

    if (err == TALLY_OK) err = review_list(&work, review);
    if (review->requests_count == 1 && review_is_own_entry(query, &review->requests[0]))
        unlist_only_request(review);
    own.only_concerns |= query->summarised && is_list(query, review);
    if (err == TALLY_OK && is_list(query, review))
        err = review_group_conversions(&work, review);
    if (err == TALLY_OK) err = choose_store(&work);
    if (err == TALLY_OK && query->with_documents)
        review->names = review_names_open(cluster_of(work.client), work.store);
    work.store = rehearsal_store(work.records.cluster, work.store);
    if (err == TALLY_OK && !is_brief(query, review)) err = add_facts(&work, review);
    if (err == TALLY_OK && query->with_documents)
        err = for_each_request(&work, review, review_add_documents);
    if (work.known != NULL) work.records.cluster.calls->free_result(work.known);
    arena_close(work.records.arena);
    err = cluster_refuse_partial(work.records.cluster, err);
    if (err != TALLY_OK) {
        review_close(review);
        return err;
    }
    *ret_review = review;
    return TALLY_OK;
}

struct reading {
    struct review_work work;
    struct review **ret_review;
};

static enum tally_err read_or_rehearse(void *context, bool is_rehearsal)
{
    const struct reading *reading = context;
    struct review_work work = reading->work;
    struct tally_diag diag = {""};
    struct review *discarded = NULL;

    if (!is_rehearsal) return read_passes(work, reading->ret_review);
    work.records.diag = &diag;
    const enum tally_err err = read_passes(work, &discarded);

    review_close(discarded);
    return err;
}

enum tally_err review_read(struct tally_client *client, const struct review_query *query,
                           struct review **ret_review, struct tally_diag *diag)
{
    const struct review_work work = {
        .query = query,
        .client = client,
        .records = {.cluster = cluster_of(client), .diag = diag},
    };
    struct reading reading = {work, ret_review};

    return rehearse_and_read(work.records.cluster, query->documents_client, read_or_rehearse,
                             &reading);
}

enum tally_err review_read_past(struct tally_client *client, struct cluster past,
                                const struct dossier_act *asked,
                                const struct review_query *query, struct review **ret_review,
                                struct tally_diag *diag)
{
    const struct cluster present = cluster_of(client);
    const struct review_work work = {
        .query = query,
        .client = client,
        .records = {.cluster = past, .diag = diag, .present = &present},
        .asked = asked,
    };

    return read_passes(work, ret_review);
}

void review_close(struct review *review)
{
    if (review == NULL) return;
    for (size_t i = 0; i < review->requests_count; i++) json_decref(review->requests[i].diff);
    review_names_close(review->names);
    region_close(review->region);
}

void review_warn(const struct review_work *work, struct review_request *request,
                 struct review_warning warning)
{
    REGION_APPEND(work->region, request->warnings, request->warnings_count, warning);
}

const char *review_optional_text(const struct review_work *work, const char *text)
{
    return text_or_null(text) == NULL ? NULL : region_strdup(work->region, text);
}

/* ---- questions about a request ---- */

const char *review_arguments(const char *version, const char *environment,
                             struct region *region)
{
    const char *model = version + strlen("model/");

    return region_printf(region, "%.*s/%s --environment=%s", (int)strcspn(model, "/"), model,
                         text_last_segment(version), environment);
}

bool review_has_pages(const struct review_query *query, const struct review *review)
{
    return review->requests_count == 1 || query->version != NULL;
}

bool review_is_own_entry(const struct review_query *query, const struct review_request *request)
{
    return query->brief && query->version == NULL && !query->all &&
           request->turn != REVIEW_WAITS && !request->discussion.to_answer &&
           text_same(request->heading.act.by, query->person);
}

bool review_meets_policy(const struct review_request *request)
{
    for (size_t i = 0; i < request->demands_count; i++)
        if (request->demands[i].lacks != NULL) return false;
    return true;
}

const char *review_turn_text(enum review_turn turn)
{
    static const char *const texts[] = {
        [REVIEW_WAITS] = NULL,
        [REVIEW_ALREADY_APPROVED] = "you have already approved it",
        [REVIEW_OWN_REQUEST] = "you made this request",
        [REVIEW_WOULD_NOT_COUNT] = "your approval would not count",
    };

    return texts[turn];
}

bool review_demand_is_finding(const struct review_demand *demand)
{
    return demand->lacks != NULL && text_same(demand->facts.kind, DEMAND_FINDING);
}

bool review_demand_is_of_votes(const struct review_demand *demand)
{
    return text_same(demand->facts.kind, DEMAND_APPROVALS);
}

const struct review_vote *review_vote_of(const struct review_heading *heading,
                                         const char *person)
{
    for (size_t i = 0; i < heading->votes_count; i++)
        if (strcmp(heading->votes[i].act.by, person) == 0) return &heading->votes[i];
    return NULL;
}

bool review_is_unchanged(const struct review_request *request)
{
    return request->last_approval != NULL && request->last_approval->is_unchanged;
}
