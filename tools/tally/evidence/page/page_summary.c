/* Writes the summary below the verdict: what changed, why, and what happened afterwards. */
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "crypto/hash.h"
#include "evidence/page/page.h"

enum { ENTRIES_MAX = 8 }; /* of a row that lists only its newest entries */

/* How a record relates to the pack's version. */
enum part {
    PART_NONE,
    PART_OWN,
    PART_RUN,
    PART_INPUT,
    PART_TEST_DATA,
    PART_CHANGE,
    PART_DEPLOYS
};

struct summary {
    struct page *page;
    struct replay_item *item;
    uint8_t *parts; /* enum part, by position */
    char model[LIMIT_SUBJECT_SIZE + 1], run[LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE + 8];
};

static void mark_references(struct summary *summary, const struct event *event)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const uint32_t position = page_find(summary->page, &event->refs[i].event_hash);
        const enum event_rel rel = event->refs[i].rel;

        if (position == UINT32_MAX || summary->parts[position] == PART_INPUT) continue;
        const struct page_event *other = &summary->page->events[position];
        const bool makes =
            event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED;

        if (other->type == EVENT_CHANGE_REQUESTED)
            summary->parts[position] = PART_CHANGE;
        else if (makes && (rel == REL_BASE || rel == REL_TRAINED_ON || rel == REL_MERGES ||
                           other->type == EVENT_CODE_REGISTERED))
            summary->parts[position] = PART_INPUT;
        else if (rel == REL_TESTED_ON && summary->parts[position] == PART_NONE)
            summary->parts[position] = PART_TEST_DATA;
    }
}

static bool is_proven_input(const struct pack *pack, const char *subject)
{
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        for (uint32_t k = 0; k < pack->verdicts[i].inputs_count; k++)
            if (strcmp(pack->verdicts[i].inputs[k].subject, subject) == 0) return true;
    return false;
}

/* From edition 3 on, the inputs include the inherited ones, which the verdict names. */
static void mark_proven_inputs(struct summary *summary)
{
    const struct page *page = summary->page;

    for (uint32_t i = 0; i < page->pack->count && page->pack->edition >= 3; i++) {
        const struct page_event *event = &page->events[i];
        const bool registers = event->type == EVENT_BASE_MODEL_REGISTERED ||
                               event->type == EVENT_DATASET_REGISTERED ||
                               event->type == EVENT_VERSION_REGISTERED;

        if (event->allowed && registers && is_proven_input(page->pack, event->subject))
            summary->parts[i] = PART_INPUT;
    }
}

/* A pack can also have deployments of other artifacts. */
static enum tally_err find_deployments(struct summary *summary, const struct tally_hash *root)
{
    struct page *page = summary->page;
    const struct event_deployment *deployment = &summary->item->event.deployment;

    for (uint32_t i = 0; i < page->pack->count; i++) {
        const enum event_type type = page->events[i].type;

        if (type != EVENT_DEPLOYMENT_ACTIVATED && type != EVENT_DEPLOYMENT_ROLLED_BACK &&
            type != EVENT_DEPLOYMENT_RETIRED)
            continue;
        const enum tally_err err = page_item(page, i, summary->item);
        if (err != TALLY_OK) return err;
        if (hash_equal(&deployment->manifest_root, root) ||
            hash_equal(&deployment->to_root, root))
            summary->parts[i] = PART_DEPLOYS;
    }
    return TALLY_OK;
}

/* Reads backwards, because the version's registration names the run, which is older. */
static enum tally_err find_parts(struct summary *summary)
{
    struct page *page = summary->page;
    const struct event *event = &summary->item->event;
    const struct event_artifact *artifact = NULL;

    for (uint32_t i = page->pack->count; i-- > 0;) {
        const bool own = strcmp(page->events[i].subject, page->pack->question.subject) == 0;

        if (!page->events[i].allowed ||
            (!own && strcmp(page->events[i].subject, summary->run) != 0))
            continue;
        const enum tally_err err = page_item(page, i, summary->item);
        if (err != TALLY_OK) return err;
        summary->parts[i] = own ? PART_OWN : PART_RUN;
        mark_references(summary, event);
        if (event->type != EVENT_VERSION_REGISTERED) continue;
        artifact = page->events[i].artifact;
        (void)snprintf(summary->run, sizeof summary->run, "%s/run/%s", summary->model,
                       event->version_registered.run);
    }
    mark_proven_inputs(summary);
    return artifact == NULL ? TALLY_OK : find_deployments(summary, &artifact->manifest_root);
}

/* ---- the rows of a version ---- */

enum row {
    ROW_NONE,
    ROW_MODEL,
    ROW_CHANGE,
    ROW_OTHER_CHANGE,
    ROW_VERSION,
    ROW_INPUT,
    ROW_TEST_DATA,
    ROW_RISK,
    ROW_RECIPE,
    ROW_REVIEW,
    ROW_DEPLOYMENT,
    ROW_INCIDENT,
    ROW_DENIED,
    ROWS,
};

static const struct {
    const char *label;
    const char *none; /* NULL: an empty row is left out */
    bool newest;      /* it lists at most ENTRIES_MAX records */
} rows[ROWS] = {
    [ROW_MODEL] = {"Model", NULL, true},
    [ROW_CHANGE] = {"Change request", "This pack links none to this version.", false},
    [ROW_OTHER_CHANGE] = {"Other requests for the model", NULL, true},
    [ROW_VERSION] = {"Version", NULL, false},
    [ROW_INPUT] = {"Built from", NULL, false},
    [ROW_TEST_DATA] = {"Tested on", NULL, false},
    [ROW_RISK] = {"Risk", NULL, true},
    [ROW_RECIPE] = {"Recipe", NULL, false},
    [ROW_REVIEW] = {"Review", "This pack has no request and no vote.", true},
    [ROW_DEPLOYMENT] = {"Deployment", "This pack has no deployment.", true},
    [ROW_INCIDENT] = {"Incidents", NULL, true},
    [ROW_DENIED] = {"Denied attempts", NULL, true},
};

static bool uses_recipe(const struct summary *summary, const char *recipe)
{
    const struct page *page = summary->page;

    for (uint32_t i = 0; i < page->pack->count; i++)
        if (summary->parts[i] == PART_OWN && page->events[i].recipe != NULL &&
            strcmp(page->events[i].recipe, recipe) == 0)
            return true;
    return false;
}

static enum row row_of(const struct summary *summary, uint32_t position)
{
    const struct page_event *event = &summary->page->events[position];
    const enum part part = summary->parts[position];

    if (!event->allowed)
        return strcmp(event->subject, summary->page->pack->question.subject) == 0 ? ROW_DENIED
                                                                                  : ROW_NONE;
    if (part == PART_INPUT) return ROW_INPUT;
    if (part == PART_TEST_DATA) return ROW_TEST_DATA;
    switch (event->type) {
    case EVENT_MODEL_CREATED:
    case EVENT_MODEL_UPDATED:
    case EVENT_MODEL_ARCHIVED:
        return strcmp(event->subject, summary->model) == 0 ? ROW_MODEL : ROW_NONE;
    case EVENT_CHANGE_REQUESTED:
        if (part == PART_CHANGE) return ROW_CHANGE;
        return strcmp(event->model, summary->model) == 0 ? ROW_OTHER_CHANGE : ROW_NONE;
    case EVENT_VERSION_REGISTERED:
    case EVENT_RUN_STARTED:
        return part == PART_NONE ? ROW_NONE : ROW_VERSION;
    case EVENT_RECIPE_PROPOSED:
    case EVENT_RECIPE_APPROVED:
    case EVENT_RECIPE_WITHDRAWN:
        return uses_recipe(summary, event->subject) ? ROW_RECIPE : ROW_NONE;
    case EVENT_RISK_ASSESSED:
        return part == PART_OWN ? ROW_RISK : ROW_NONE;
    case EVENT_APPROVAL_REQUESTED:
    case EVENT_APPROVAL_GRANTED:
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
    case EVENT_STAGE_TRANSITIONED:
        return part == PART_OWN ? ROW_REVIEW : ROW_NONE;
    case EVENT_DEPLOYMENT_ACTIVATED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
    case EVENT_DEPLOYMENT_RETIRED:
        return part == PART_DEPLOYS ? ROW_DEPLOYMENT : ROW_NONE;
    case EVENT_INCIDENT_OPENED:
    case EVENT_INCIDENT_CLOSED:
        return ROW_INCIDENT;
    default:
        return ROW_NONE;
    }
}

static enum tally_err put_corrections(struct summary *summary, uint32_t registration)
{
    struct page *page = summary->page;

    for (uint32_t i = registration + 1; i < page->pack->count; i++) {
        if (!page->events[i].corrects_licence ||
            strcmp(page->events[i].subject, page->events[registration].subject) != 0)
            continue;
        const enum tally_err err = page_item(page, i, summary->item);

        if (err != TALLY_OK) return err;
        page_phrase(page, summary->item, "; the licence was corrected to {licence}");
        page_mark(page, page->events[i].index);
    }
    return TALLY_OK;
}

static enum tally_err put_entry(struct summary *summary, enum row row, uint32_t position)
{
    struct page *page = summary->page;
    enum tally_err err = page_item(page, position, summary->item);

    if (err != TALLY_OK) return err;
    (void)fputs("<dd>", page->to);
    if (row != ROW_INPUT && row != ROW_TEST_DATA) {
        page_sentence(page, summary->item);
    } else if (page->events[position].type == EVENT_VERSION_REGISTERED) {
        page_phrase(page, summary->item, "{subject}");
    } else {
        page_phrase(page, summary->item, "{subject}[, with the declared licence {licence}]");
        if (!page_has_field(page, summary->item, "licence"))
            (void)fputs(", with no declared licence", page->to);
    }
    page_mark(page, page->events[position].index);
    if (row == ROW_INPUT || row == ROW_TEST_DATA) err = put_corrections(summary, position);
    page_quotes(page, position);
    (void)fputs("</dd>\n", page->to);
    return err;
}

static enum tally_err put_row(struct summary *summary, enum row row)
{
    struct page *page = summary->page;
    enum tally_err err = TALLY_OK;
    uint32_t left = 0;

    for (uint32_t i = 0; i < page->pack->count; i++) left += row_of(summary, i) == row;
    if (left == 0 && rows[row].none == NULL) return TALLY_OK;
    (void)fprintf(page->to, "<dt>%s</dt>\n", rows[row].label);
    if (left == 0) (void)fprintf(page->to, "<dd class=hint>%s</dd>\n", rows[row].none);
    if (rows[row].newest && left > ENTRIES_MAX)
        (void)fprintf(page->to, "<dd class=hint>The newest %d of %u records:</dd>\n",
                      ENTRIES_MAX, left);
    for (uint32_t i = 0; i < page->pack->count && err == TALLY_OK; i++)
        if (row_of(summary, i) == row && (left-- <= ENTRIES_MAX || !rows[row].newest))
            err = put_entry(summary, row, i);
    return err;
}

static enum tally_err put_version(struct page *page)
{
    struct summary summary = {.page = page,
                              .item = malloc(sizeof *summary.item),
                              .parts = calloc(page->pack->count + 1, 1)};
    enum tally_err err =
        summary.item == NULL || summary.parts == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    (void)report_model_of(page->pack->question.subject, summary.model);
    if (err == TALLY_OK) err = find_parts(&summary);
    for (enum row row = ROW_MODEL; row < ROWS && err == TALLY_OK; row++)
        err = put_row(&summary, row);
    free(summary.item);
    free(summary.parts);
    return err;
}

/* ---- the rows of an environment ---- */

static void put_environment(struct page *page)
{
    static const struct {
        const char *label;
        enum event_type type;
    } totals[] = {
        {"Requests", EVENT_APPROVAL_REQUESTED},
        {"Rejections", EVENT_APPROVAL_REJECTED},
        {"Approvals", EVENT_STAGE_TRANSITIONED},
        {"Deployments", EVENT_DEPLOYMENT_ACTIVATED},
        {"Rollbacks", EVENT_DEPLOYMENT_ROLLED_BACK},
        {"Incidents", EVENT_INCIDENT_OPENED},
        {"Emergency access", EVENT_BREAKGLASS_OPENED},
    };

    for (size_t k = 0; k < CLI_COUNT(totals); k++) {
        uint32_t count = 0, automatic = 0;

        for (uint32_t i = 0; i < page->pack->count; i++) {
            const struct page_event *event = &page->events[i];

            if (event->type != totals[k].type || !event->allowed) continue;
            count++;
            automatic += event->recipe != NULL;
        }
        (void)fprintf(page->to, "<dt>%s</dt><dd>", totals[k].label);
        page_amount(page->to, count, "record");
        (void)fputs(" in this pack", page->to);
        if (automatic > 0) (void)fprintf(page->to, ", %u of them automatic", automatic);
        (void)fputs("</dd>\n", page->to);
    }
}

enum tally_err page_summary(struct page *page)
{
    enum tally_err err = TALLY_OK;

    (void)fputs("<section id=summary>\n<h2>Summary</h2>\n<dl class=facts>\n", page->to);
    if (event_subject_kind(page->pack->question.subject, NULL) == SUBJECT_VERSION)
        err = put_version(page);
    else
        put_environment(page);
    (void)fputs("</dl>\n</section>\n", page->to);
    return err;
}
