#include "auditor/review/review_answer.h"

#include <stdio.h>
#include <string.h>

#include "auditor/review/concerns.h"
#include "auditor/review/dossier_print.h"
#include "base/text/text.h"
#include "output/out.h"

enum {
    LINE_SIZE = 1024,
    SHOWN_MAX = 3, /* lines of one kind; any further ones are counted in one more line */
};

static const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

static void print_each(struct output *output, const char *label,
                       const struct dossier_texts *texts)
{
    for (size_t i = 0; i < texts->count; i++) out_line(output, label, "%s", texts->items[i]);
}

static void print_some(struct output *output, const char *label,
                       const struct dossier_texts *texts)
{
    const size_t shown = texts->count > SHOWN_MAX + 1 ? SHOWN_MAX : texts->count;

    for (size_t i = 0; i < shown; i++) out_line(output, label, "%s", texts->items[i]);
    if (shown < texts->count)
        out_line(output, label, "and %zu more; its review shows them", texts->count - shown);
}

/* ---- what is missing ---- */

/* A finding is listed as a stop instead. */
static struct dossier_texts unmet_of(const struct review_request *request,
                                     struct region *region)
{
    struct dossier_texts unmet = {0};

    for (size_t i = 0; i < request->demands_count; i++) {
        const struct review_demand *demand = &request->demands[i];

        if (demand->lacks != NULL && !review_demand_is_finding(demand))
            dossier_texts_add(&unmet, region, "%s: %s", demand->text, demand->lacks);
    }
    return unmet;
}

/* Counts the unmet requirements other than a number of approvals. */
static size_t count_shortfalls(const struct review_request *request)
{
    size_t count = 0;

    for (size_t i = 0; i < request->demands_count; i++) {
        const struct review_demand *demand = &request->demands[i];

        count += demand->lacks != NULL && !review_demand_is_of_votes(demand);
    }
    return count;
}

static const char *needs_text(const struct review_request *request, struct region *region)
{
    const size_t votes = request->votes_missing, others = count_shortfalls(request);
    const char *of_votes =
        votes == 0 ? "needs no more approvals"
                   : region_printf(region, "needs %zu more approval%s", votes, plural(votes));

    if (others == 0) return of_votes;
    return region_printf(region, "%s; fails %zu other requirement%s", of_votes, others,
                         plural(others));
}

/* ---- stops and warnings ---- */

struct lines {
    struct dossier_texts stops;
    struct dossier_texts named;    /* one for each of the request's `warnings` */
    struct dossier_texts others;   /* of which there are only a few */
    struct dossier_texts foldable; /* of which each file or data set can have one */
};

static struct lines lines_of(const struct review_request *request, struct region *region)
{
    const struct review_concerns concerns = concerns_of(request, region);
    const uint32_t others = CONCERN_BIT(CONCERN_FAILED_EVALUATION) |
                            CONCERN_BIT(CONCERN_OTHER_MODEL) | CONCERNS_UNSEEN |
                            CONCERN_BIT(CONCERN_PICKLE) | CONCERN_BIT(CONCERN_SETBACKS);
    const uint32_t foldable = CONCERN_BIT(CONCERN_FAILED_DATA_CHECK) |
                              CONCERN_BIT(CONCERN_OPEN_QUESTIONS) |
                              CONCERN_BIT(CONCERN_PROMPTS_CHANGED);

    return (struct lines){
        .stops = concerns_lines(&concerns, CONCERNS_STOPS, region),
        .named = concerns_lines(&concerns, CONCERN_BIT(CONCERN_NAMED_WARNING), region),
        .others = concerns_lines(&concerns, others, region),
        .foldable = concerns_lines(&concerns, foldable, region),
    };
}

static size_t count_warnings(const struct lines *lines)
{
    return lines->named.count + lines->others.count + lines->foldable.count;
}

/* Counts the warnings in [from, to) that have the type of the one at `at`. */
static size_t count_type(const struct review_request *request, size_t at, size_t from,
                         size_t to)
{
    size_t count = 0;

    for (size_t i = from; i < to; i++)
        count += strcmp(request->warnings[i].type, request->warnings[at].type) == 0;
    return count;
}

/* If there are many warnings, the first of each type stands for the others. */
static void print_warnings(struct output *output, const struct review_request *request,
                           const struct lines *lines)
{
    const size_t typed = request->warnings_count;
    const bool folds = typed > SHOWN_MAX + 1;

    for (size_t i = 0; i < typed; i++) {
        if (folds && count_type(request, i, 0, i) > 0) continue;
        const size_t more = folds ? count_type(request, i, i + 1, typed) : 0;

        out_line(output, "  warning", "%s", lines->named.items[i]);
        if (more > 0)
            out_line(output, "", "and %zu more of this type; its review shows them", more);
    }
    print_each(output, "  warning", &lines->others);
    print_some(output, "  warning", &lines->foldable);
}

/* ---- one request ---- */

void review_answer_print(struct output *output, const struct review_request *request)
{
    struct region *region = region_open();
    const struct dossier_texts unmet = unmet_of(request, region);
    const struct lines lines = lines_of(request, region);

    /* Several lines can describe one stop, so they are not counted. */
    out_line(output, "  summary", "%s; %s, %zu warning%s", needs_text(request, region),
             lines.stops.count > 0 ? "stopped" : "no stop", count_warnings(&lines),
             plural(count_warnings(&lines)));
    print_each(output, "  stop", &lines.stops);
    print_each(output, "  missing", &unmet);
    print_each(output, "  warning", &lines.named);
    print_each(output, "  warning", &lines.others);
    print_each(output, "  warning", &lines.foldable);
    region_close(region);
}

void review_answer_print_others(struct output *output, const struct review_request *request)
{
    const struct review_people *others = &request->advice.others;
    const size_t count = others->names.count;
    const char *step =
        request->advice.waits_for == REVIEW_FOR_VOTES ? "approve it" : "promote it";
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (request->advice.waits_for == REVIEW_FOR_NOBODY) return;
    if (count == 0 && others->is_complete) {
        out_line(output, "  waiting", "nobody else can %s at present", step);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const char *separator = i + 1 == count && others->is_complete ? " or " : ", ";

        text_put(&text, "%sprincipal/%s", i == 0 ? "" : separator, others->names.items[i]);
    }
    if (!others->is_complete) text_put(&text, "%sanother person", count == 0 ? "" : " or ");
    out_line(output, "  waiting", "for %s to %s", line, step);
}

static void print_list_steps(struct output *output, const struct review_request *request)
{
    if (request->advice.promote != NULL)
        out_line(output, "  next", "%s", request->advice.promote);
    review_answer_print_others(output, request);
}

void review_answer_print_unlisted(struct output *output, const struct review_request *request)
{
    struct region *region = region_open();
    const struct lines lines = lines_of(request, region);

    out_line(output, request->advice.promote != NULL ? "ready" : "yours", "%s: %s",
             request->heading.arguments, needs_text(request, region));
    print_some(output, "  stop", &lines.stops);
    print_warnings(output, request, &lines);
    print_list_steps(output, request);
    region_close(region);
}

void review_answer_print_runs(struct output *output, const struct dossier *facts)
{
    enum { SUITES_MAX = 5 };
    struct region *region = region_open();
    size_t shown = 0, left = 0, left_with_misses = 0;

    for (int with_misses = 1; with_misses >= 0; with_misses--) {
        for (size_t i = 0; i < facts->history.suites_count; i++) {
            const struct dossier_suite *suite = &facts->history.suites[i];

            if ((suite->misses > 0) != with_misses) continue;
            if (suite->runs_count == 1 && !with_misses) continue;
            if (shown++ < SUITES_MAX) {
                out_line(output, "  history", "%s", dossier_suite_counts(suite, region));
            } else {
                left++;
                left_with_misses += suite->misses > 0;
            }
        }
    }
    if (left > 0)
        out_line(output, "", "and %zu more suite%s, %zu of them with misses", left,
                 plural(left), left_with_misses);
    region_close(region);
}

/* ---- a list ---- */

static bool has_concerns(const struct review_request *request)
{
    struct region *region = region_open();
    const struct lines lines = lines_of(request, region);
    const bool found = lines.stops.count + count_warnings(&lines) > 0;

    region_close(region);
    return found;
}

void review_answer_print_totals(struct output *output, const struct review *review)
{
    size_t concerned = 0, failing = 0, voted = 0;
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    for (size_t i = 0; i < review->requests_count; i++) {
        concerned += has_concerns(&review->requests[i]);
        failing += count_shortfalls(&review->requests[i]) > 0;
        voted += review->requests[i].votes_missing == 0;
    }
    text_put(&text, "%zu request%s", review->requests_count, plural(review->requests_count));
    if (review->requests_count > 0)
        text_put(&text,
                 ": %zu with warnings or stops, %zu failing a requirement, %zu with "
                 "enough approvals",
                 concerned, failing, voted);
    if (review->duties_count > 0)
        text_put(&text, "; %zu task%s", review->duties_count, plural(review->duties_count));
    if (review->stuck_count > 0)
        text_put(&text, "; %zu stuck request%s", review->stuck_count,
                 plural(review->stuck_count));
    out_line(output, "pending", "%s", line);
    if (review->requests_count > 0 && review->requests[0].facts == NULL)
        out_line(output, "  note",
                 "this list is too long to search each version's history, so a review can "
                 "have further warnings");
}

static void print_entry(struct output *output, const struct review_request *request)
{
    struct region *region = region_open();
    const struct lines lines = lines_of(request, region);

    out_line(output, "request", "%s: %s", request->heading.arguments,
             needs_text(request, region));
    print_some(output, "  stop", &lines.stops);
    print_warnings(output, request, &lines);
    if (request->advice.answer != NULL)
        out_line(output, "  waiting", "%s", request->advice.answer);
    if (request->turn != REVIEW_WAITS)
        out_line(output, "  note", "%s", review_turn_text(request->turn));
    print_list_steps(output, request);
    region_close(region);
}

void review_answer_print_group(struct output *output, const struct review_request *first)
{
    const struct review_group *group = first->group;
    const struct review_advice *advice = &first->advice;

    out_line(output, "group", "the next %zu requests are for forms of %s", group->count,
             group->source);
    if (advice->approve_group != NULL)
        out_line(output, "  answer", "%s", advice->approve_group);
    if (advice->promote_group != NULL) out_line(output, "  next", "%s", advice->promote_group);
}

void review_answer_print_list(struct output *output, const struct review *review)
{
    for (int concerned = 1; concerned >= 0; concerned--) {
        for (size_t at = 0, count = 0; at < review->requests_count; at += count) {
            const struct review_request *first = &review->requests[at];
            bool has_any = false;

            count = first->group == NULL ? 1 : first->group->count;
            for (size_t i = 0; i < count; i++) has_any |= has_concerns(&first[i]);
            if (has_any != concerned) continue;
            if (first->group != NULL) review_answer_print_group(output, first);
            for (size_t i = 0; i < count; i++) print_entry(output, &first[i]);
        }
    }
}
