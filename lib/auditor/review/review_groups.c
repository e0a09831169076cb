/* Groups the requests of a list that one command with --conversions answers together. */
#include <string.h>

#include "auditor/review/review_work.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/mistakes.h"
#include "client/workflow/forms/forms.h"

enum { VERSIONS_MAX = 1024 }; /* the newest of each model; older ones are listed alone */

struct model {
    const char *subject;
    struct forms forms;
    struct history mistakes;
};

static bool may_join(const struct review_request *request, const struct review_request *other,
                     const char *model)
{
    return other->group == NULL && text_is_below(other->heading.version, model) &&
           text_same(other->heading.environment, request->heading.environment);
}

static uint32_t position_of(const struct conversions *found, const char *version)
{
    uint32_t at = 0;

    while (at < found->count && !text_same(found->items[at]->subject, version)) at++;
    return at;
}

/* Returns the position of the nearest item from which both are made. A source is earlier. */
static uint32_t common_source(const struct conversions *found, uint32_t a, uint32_t b)
{
    while (a != b) {
        uint32_t *later = a > b ? &a : &b;

        *later = position_of(found, found->sources[*later]->subject);
    }
    return a;
}

/* Groups `request` with the others among `found`, if it is there and not alone. */
static void group_among(struct review *review, const struct review_request *request,
                        const char *model, const struct conversions *found)
{
    uint32_t source = position_of(found, request->heading.version);

    if (source == found->count || found->count == 1) return;
    struct review_group *group = region_zalloc(review->region, 1, sizeof *group);
    struct review_request **members =
        region_zalloc(review->region, found->count, sizeof(void *));

    for (size_t i = 0; i < review->requests_count && group->count < found->count; i++) {
        struct review_request *other = &review->requests[i];

        if (!may_join(request, other, model)) continue;
        const uint32_t at = position_of(found, other->heading.version);

        if (at == found->count) continue;
        source = common_source(found, source, at);
        members[group->count++] = other;
    }
    if (group->count < 2) return;
    group->source =
        region_printf(review->region, "%.*s%s", CATALOG_SHORT(found->items[source]->subject));
    for (size_t i = 0; i < group->count; i++) members[i]->group = group;
}

/* The search begins at the oldest form. A retracted version can separate the request from that,
 * so the search is then repeated from the requested version. */
static enum tally_err group_request(struct review *review, const struct review_request *request,
                                    const struct model *model, struct arena *scratch)
{
    const struct form *form = forms_named(&model->forms, request->heading.version);
    struct conversions found = {.forms = model->forms};

    if (form == NULL) return TALLY_OK;
    arena_reset(scratch);
    enum tally_err err =
        conversions_select(form_first(form), &model->mistakes, scratch, &found);

    if (err == TALLY_OK && position_of(&found, form->subject) == found.count) {
        found = (struct conversions){.forms = model->forms};
        err = conversions_select(form, &model->mistakes, scratch, &found);
    }
    if (err == TALLY_OK) group_among(review, request, model->subject, &found);
    return err;
}

static bool has_links(const struct forms *forms)
{
    for (uint32_t i = 0; i < forms->count; i++)
        if (form_first(&forms->items[i]) != &forms->items[i]) return true;
    return false;
}

static enum tally_err group_model(const struct review_work *work, struct review *review,
                                  struct model *model)
{
    const struct records *records = &work->records;
    const struct forms_query query = {model->subject, .records_max = VERSIONS_MAX};
    struct arena *scratch = NULL;

    arena_reset(records->arena);
    enum tally_err err =
        forms_read(records->cluster, &query, records->arena, &model->forms, records->diag);

    if (err != TALLY_OK || !has_links(&model->forms)) return err;
    err = mistakes_read(records->cluster, model->subject, records->arena, &model->mistakes,
                        records->diag);
    if (err == TALLY_OK) err = arena_open(0, &scratch);
    for (size_t i = 0; i < review->requests_count && err == TALLY_OK; i++)
        if (review->requests[i].group == NULL)
            err = group_request(review, &review->requests[i], model, scratch);
    arena_close(scratch);
    return err;
}

/* Moves the later members of each group behind its first. */
static void make_adjacent(struct review *review)
{
    struct review_request *requests = review->requests;

    for (size_t i = 0; i + 1 < review->requests_count; i++) {
        size_t at = i + 1;

        if (requests[i].group == NULL) continue;
        while (at < review->requests_count && requests[at].group != requests[i].group) at++;
        if (at == review->requests_count) continue;
        const struct review_request member = requests[at];

        memmove(&requests[i + 2], &requests[i + 1], (at - i - 1) * sizeof member);
        requests[i + 1] = member;
    }
}

/* A model is read only if it has two requests for one environment. If the request at `at` has
 * such a partner, this marks the model's requests in `searched`, and returns true. */
static bool begins_search(const struct review *review, size_t at, const char *model,
                          bool *searched)
{
    const struct review_request *requests = review->requests;
    bool has_pair = false;

    for (size_t i = at + 1; i < review->requests_count && !has_pair; i++)
        has_pair = may_join(&requests[at], &requests[i], model);
    for (size_t i = at; i < review->requests_count && has_pair; i++)
        searched[i] |= text_is_below(requests[i].heading.version, model);
    return has_pair;
}

enum tally_err review_group_conversions(const struct review_work *work, struct review *review)
{
    bool *searched = region_zalloc(work->region, review->requests_count, sizeof *searched);
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < review->requests_count && err == TALLY_OK; i++) {
        const char *version = review->requests[i].heading.version;
        const size_t size = strlen("model/") + strcspn(version + strlen("model/"), "/");
        struct model model = {.subject =
                                  region_printf(work->region, "%.*s", (int)size, version)};

        if (!searched[i] && begins_search(review, i, model.subject, searched))
            err = cluster_tolerate(work->records.cluster, group_model(work, review, &model));
    }
    make_adjacent(review);
    return err;
}
