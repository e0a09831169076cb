/* Selects the models, and builds their items.
 *
 * A filter and the member of an item that it refers to are computed by the same function, from
 * the same uses, so a model is selected exactly if its item says so. The models that serve
 * something which may not run come first. That order depends only on the replay's size and the
 * moment, which a cursor fixes, so pages neither skip nor repeat a model.
 *
 * Whatever depends on the moment lowers survey->changes_ms, until which the selection holds. */
#include <jansson.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/inquiry.h"
#include "governance/policy/policy_words.h"
#include "governance/state/subject.h"
#include "ledger/views/keys.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"
#include "report/inventory/survey.h"

enum { TIER_HIGH = 3 }; /* of RiskTier */

/* A yes that ends within this time needs attention. */
static const uint64_t notice_ms = UINT64_C(45) * 24 * 60 * 60 * 1000;

/* ---- the filter ---- */

/* *ret_number is the position of the word, counted from 1; or 0 if the member is absent. */
static enum tally_err read_word(const json_t *values, const char *prefix, const char *name,
                                const char *const words[3], uint32_t *ret_number,
                                struct tally_diag *diag)
{
    const char *text = out_text_or_null(values, name);

    *ret_number = 0;
    for (uint32_t i = 0; text != NULL && i < 3 && words[i] != NULL; i++)
        if (strcmp(text, words[i]) == 0) *ret_number = i + 1;
    if (text == NULL || *ret_number > 0) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID, "%s%s=%.64s is not valid; use %s%s%s or %s", prefix,
                name, text, words[0], words[2] == NULL ? "" : ", ",
                words[2] == NULL ? "" : words[1], words[words[2] == NULL ? 1 : 2]);
}

static enum tally_err check_class(const char *text, struct tally_diag *diag)
{
    if (text == NULL ||
        strcmp(text, class_word((uint8_t)policy_word_value(POLICY_WORD_CLASS, text))) == 0)
        return TALLY_OK;
    return fail(
        diag, TALLY_E_INVALID,
        "'%.64s' is not a data class; use public, internal, confidential, personal or unknown",
        text);
}

enum tally_err model_filter_read(const json_t *values, const char *prefix,
                                 struct model_filter *ret_filter, struct tally_diag *diag)
{
    static const char *const tiers[3] = {"low", "medium", "high"};
    static const char *const servings[3] = {"yes", "no", "refused"};
    static const char *const states[3] = {"open", "none"};
    uint32_t tier = 0, serving = 0, incidents = 0;
    enum tally_err err = read_word(values, prefix, "tier", tiers, &tier, diag);

    if (err == TALLY_OK) err = read_word(values, prefix, "serving", servings, &serving, diag);
    if (err == TALLY_OK) err = read_word(values, prefix, "incidents", states, &incidents, diag);
    *ret_filter = (struct model_filter){.name = out_text_or_null(values, "name"),
                                        .owner = out_text_or_null(values, "owner"),
                                        .data_class = out_text_or_null(values, "data_class"),
                                        .tier = tier,
                                        .serving = serving,
                                        .incidents = incidents,
                                        .attention = out_true_in(values, "attention")};
    return err == TALLY_OK ? check_class(ret_filter->data_class, diag) : err;
}

/* ---- facts about a model ---- */

/* Counts the uses that serve but may not run. */
static uint32_t count_refused(struct survey *survey, struct model_uses *model)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < model->serving_count; i++)
        count += use_is_refused(survey, &model->uses.items[i]);
    return count;
}

/* Lists the open incidents. A superseded approval is judged only if it would add one. */
static struct names incidents_of(struct survey *survey, struct model_uses *model)
{
    const struct incident_query query = {.model = model->model};
    struct names found = {.count = 0};

    if (survey->incidents.all.map.count == 0) return found;
    uses_complete(survey, model);
    (void)survey_ok(survey, incidents_find(&survey->incidents, survey_entries(survey), &query,
                                           region_arena(survey->of_model), &found));
    for (uint32_t i = 0; i < model->uses.count && survey->err == TALLY_OK; i++) {
        const uint32_t count = found.count;

        use_incidents(survey, &model->uses.items[i], &found);
        if (found.count > count && !use_is_listed(survey, &model->uses.items[i]))
            found.count = count;
    }
    return found;
}

/* Is `tier` the highest one that applies to the model or to any of its uses? */
static bool has_tier(struct survey *survey, struct model_uses *model, uint32_t tier)
{
    uint32_t highest = model->tier;

    if (highest <= tier) uses_complete(survey, model);
    for (uint32_t i = 0; i < model->uses.count && highest <= tier && highest < TIER_HIGH; i++) {
        const uint32_t applied = use_tier(survey, &model->uses.items[i]);

        if (applied > highest && use_is_listed(survey, &model->uses.items[i]))
            highest = applied;
    }
    return highest == tier;
}

static bool has_class(struct survey *survey, struct model_uses *model, const char *data_class)
{
    uses_complete(survey, model);
    for (uint32_t i = 0; i < model->uses.count; i++) {
        struct use *use = &model->uses.items[i];

        if (strcmp(use_data_class(survey, use), data_class) == 0 && use_is_listed(survey, use))
            return true;
    }
    return false;
}

/* Returns why nobody can act as the model's owner, or NULL if somebody can. */
static const char *owner_missing(struct survey *survey, const struct model_uses *model)
{
    struct principal owner;
    bool found = false;

    if (model->model[0] == '\0' ||
        !survey_ok(survey, principal_get(survey_entries(survey), model->owner, &found, &owner)))
        return NULL;
    if (!found) return "unregistered";
    if (owner.suspended) return "suspended";
    return owner.had_key && owner.keys_count == 0 ? "keys_revoked" : NULL;
}

static bool ends_soon(struct survey *survey, const struct tally_answer *answer)
{
    if (answer->valid_until_ms == 0) return false;
    if (answer->valid_until_ms <= report_moment(survey->report) + notice_ms) return true;
    survey->changes_ms = time_earlier(survey->changes_ms, answer->valid_until_ms - notice_ms);
    return false;
}

static bool use_needs_attention(struct survey *survey, struct use *use)
{
    const struct tally_answer *answer = use_answer(survey, use);

    return answer != NULL && use_is_listed(survey, use) &&
           (use->differs || answer->check.answer != TALLY_OK || answer->warnings_count > 0 ||
            ends_soon(survey, answer) || use_monitoring_is_overdue(survey, use));
}

static bool needs_attention(struct survey *survey, struct model_uses *model)
{
    if (owner_missing(survey, model) != NULL) return true;
    uses_complete(survey, model);
    for (uint32_t i = 0; i < model->uses.count; i++)
        if (use_needs_attention(survey, &model->uses.items[i])) return true;
    return incidents_of(survey, model).count > 0;
}

/* ---- selecting ---- */

/* Applies the conditions that need no state. */
static bool matches_name(const struct model_filter *filter, const struct model_uses *model)
{
    if (filter->model != NULL && strcmp(filter->model, model->model) != 0) return false;
    if (filter->serving != SERVING_ANY &&
        (model->serving_count == 0) != (filter->serving == SERVING_NO))
        return false;
    return filter->name == NULL ||
           (model->model[0] != '\0' &&
            strcasestr(model->model + strlen("model/"), filter->name) != NULL);
}

static bool is_registered(struct survey *survey, const char *path)
{
    struct subject_state state;

    return survey_ok(survey, subject_state_of(survey_entries(survey), path, &state)) &&
           state.registered;
}

/* Reads the owner and the tier. Returns false if the path is not that of a registered model. */
static bool read_model(struct survey *survey, struct model_uses *model)
{
    const char *path = model->model;
    struct about about;

    if (strchr(path + strlen("model/"), '/') != NULL || !is_registered(survey, path) ||
        !survey_ok(survey, about_get(survey_entries(survey), path, strlen(path), &about)))
        return false;
    model->tier = about.tier;
    model->owner = survey_copy(survey->of_model, about.owner);
    return true;
}

/* Applies the other conditions, in the order of their cost. `refused` selects the models that
 * serve something which may not run, or else the others. */
static bool matches(struct survey *survey, struct model_uses *model, bool refused)
{
    const struct model_filter *filter = survey->filter;

    if ((filter->owner != NULL && strcmp(filter->owner, model->owner) != 0) ||
        (count_refused(survey, model) > 0) != refused)
        return false;
    if (filter->environment != NULL && model->uses.count == 0) {
        uses_complete(survey, model);
        if (model->uses.count == 0) return false;
    }
    if (filter->tier != 0 && !has_tier(survey, model, filter->tier)) return false;
    if (filter->data_class != NULL && !has_class(survey, model, filter->data_class))
        return false;
    if (filter->incidents != INCIDENTS_ANY &&
        (incidents_of(survey, model).count > 0) != (filter->incidents == INCIDENTS_OPEN))
        return false;
    return !filter->attention || needs_attention(survey, model);
}

/* ---- an item ---- */

/* Drops the uses that are not listed, and returns their number. */
static uint32_t drop_unlisted(struct survey *survey, struct model_uses *model)
{
    const uint32_t count = model->uses.count;

    model->uses.count = 0;
    for (uint32_t i = 0; i < count; i++)
        if (use_is_listed(survey, &model->uses.items[i]))
            model->uses.items[model->uses.count++] = model->uses.items[i];
    return count - model->uses.count;
}

enum rank {
    RANK_SERVES_REFUSED,
    RANK_DIFFERS,
    RANK_REFUSED,
    RANK_UNMONITORED,
    RANK_OTHER,
    RANKS
};

static enum rank rank_of(struct survey *survey, struct use *use)
{
    if (use_is_refused(survey, use))
        return use->target != NULL ? RANK_SERVES_REFUSED : RANK_REFUSED;
    if (use->differs) return RANK_DIFFERS;
    return use_monitoring_is_overdue(survey, use) ? RANK_UNMONITORED : RANK_OTHER;
}

/* What may not run comes first, so that a shortened list has it. */
static json_t *uses_json(struct survey *survey, struct model_uses *model, uint32_t uses_max)
{
    json_t *list = json_array();

    for (enum rank rank = 0; rank < RANKS; rank++) {
        for (uint32_t i = 0; i < model->uses.count && survey->err == TALLY_OK; i++) {
            struct use *use = &model->uses.items[i];

            if (rank_of(survey, use) == rank &&
                (uses_max == 0 || json_array_size(list) < uses_max))
                survey_append(survey, list, use_json(survey, use));
        }
    }
    return list;
}

static json_t *incidents_json(struct survey *survey, struct model_uses *model)
{
    static const char *const severities[] = {"", "low", "medium", "high", "serious"};
    const struct names found = incidents_of(survey, model);
    json_t *list = json_array();

    for (uint32_t i = 0; i < found.count; i++) {
        const struct incident *open = MAP_GET(&survey->incidents.all, found.items[i]);

        out_push_pack(
            list, "{s:s, s:s, s:s, s:o, s:o}", "incident", found.items[i], "about", open->about,
            "severity", severities[open->severity < COUNT(severities) ? open->severity : 0],
            "opened", out_json_time(open->time_ms), "index", out_json_number(open->index));
    }
    return list;
}

static void add_person(struct survey *survey, json_t *item, const char *principal)
{
    if (principal[0] != '\0' && model_inventory_person(item, principal) == NULL)
        survey_append(survey, json_object_get(item, "people"), texts_person(survey, principal));
}

static void put_people(struct survey *survey, json_t *item)
{
    survey_set(survey, item, "people", json_array());
    add_person(survey, item, out_text_in(item, "owner"));
    JSON_EACH (json_object_get(item, "uses"), use)
        JSON_EACH (json_object_get(use, "approvers"), each)
            add_person(survey, item, json_string_value(each));
}

/* Sets the members that the model's own events state. */
static void put_facts(struct survey *survey, const struct model_uses *model, json_t *item)
{
    const char *missing = owner_missing(survey, model);
    struct subject_state state;

    if (!survey_ok(survey, subject_state_of(survey_entries(survey), model->model, &state)))
        return;
    const struct replay_item *created = survey_event(survey, &state.registration);

    if (created == NULL) return;
    json_t *payload = report_payload(created);

    (void)survey_has(survey, payload);
    survey_merge(survey, item,
                 json_pack("{s:s, s:s, s:s*, s:s, s:o, s:b}", "name",
                           out_text_in(payload, "name"), "owner", model->owner, "owner_missing",
                           missing, "tier", policy_word_text(POLICY_WORD_TIER, model->tier),
                           "created", out_json_time(created->record.time_ms), "archived",
                           state.ended));
    json_decref(payload);
}

static const char *status_of(struct survey *survey, struct model_uses *model, uint32_t refused)
{
    if (model->serving_count > 0) return refused > 0 ? "refused" : "serving";
    if (model->uses.count == 0) return "empty";
    if (model->uses.items[0].environment[0] == '\0') return "registered";
    for (uint32_t i = 0; i < model->uses.count; i++)
        if (!use_is_refused(survey, &model->uses.items[i])) return "approved";
    return "ineligible";
}

static json_t *item_json(struct survey *survey, struct model_uses *model, uint32_t uses_max)
{
    uses_complete(survey, model);
    const uint32_t older = drop_unlisted(survey, model), refused = count_refused(survey, model);
    const bool attention = needs_attention(survey, model);
    const char *status = status_of(survey, model, refused);
    json_t *uses = uses_json(survey, model, uses_max);
    const json_int_t omitted = (json_int_t)(model->uses.count - json_array_size(uses));
    json_t *item = json_pack(
        "{s:s, s:s, s:s, s:b, s:s, s:s, s:n, s:b, s:n, s:I, s:I, s:I, s:I, s:I, s:o, s:o}",
        "model", model->model, "name", "", "status", status, "attention", attention, "owner",
        "", "tier", "", "created", "archived", false, "purpose", "versions_count",
        (json_int_t)model->versions_count, "serving_count", (json_int_t)model->serving_count,
        "refused_count", (json_int_t)refused, "older_approvals", (json_int_t)older,
        "uses_omitted", omitted, "uses", uses, "incidents", incidents_json(survey, model));

    if (model->model[0] != '\0') {
        put_facts(survey, model, item);
        survey_set(survey, item, "purpose", texts_purpose(survey, model->model, uses_max != 0));
    }
    put_people(survey, item);
    return item;
}

/* ---- the list ---- */

static void add_item(struct survey *survey, struct model_uses *model,
                     const struct model_page *page)
{
    json_t *item = item_json(survey, model, page->uses_max);

    if (survey_has(survey, item) && survey_ok(survey, survey->naming.err))
        (void)survey_ok(survey, page->take(survey->report, item));
    else
        json_decref(item);
}

/* Adds the matching models that serve something which may not run, or else the others. A
 * position counts the paths of both passes. */
static void add_models(struct survey *survey, const struct state_keys *paths, bool refused,
                       struct model_page *page)
{
    for (uint32_t i = 0;
         i < paths->count && survey_ok(survey, report_continues(survey->report)); i++) {
        struct model_uses model = uses_of_model(survey, (const char *)paths->items[i].data);
        const uint64_t position = refused ? i : (uint64_t)paths->count + i;
        bool *selected = &page->selection.selected[position];

        region_reset(survey->of_model);
        if (survey->selecting)
            *selected = (!refused || model.serving_count > 0) &&
                        matches_name(survey->filter, &model) && read_model(survey, &model) &&
                        matches(survey, &model, refused);
        if (!*selected) continue;
        page->total++;
        if (position < page->first || page->next != 0) continue;
        if (page->limit != 0 && survey->taken++ >= page->limit)
            page->next = position;
        else if (survey->selecting || read_model(survey, &model))
            add_item(survey, &model, page);
    }
}

/* Every model has a tier, and therefore a setting. So do some runs, and any name that an
 * incident is about. */
static void add_items(struct survey *survey, struct model_page *page)
{
    struct report *report = survey->report;
    struct model_uses unknown = uses_of_model(survey, "");
    struct model_selection *selection = &page->selection;
    struct state_keys paths;

    (void)survey_ok(survey, state_keys_read(report->replay, 'N', text_bytes("model/"),
                                            report->arena, &paths, &report->refusal));
    if (survey->selecting) {
        selection->count = 2 * (size_t)paths.count;
        selection->selected = arena_zalloc(report->arena, selection->count, sizeof(bool));
    }
    if (!survey_has(survey, selection->selected)) return;
    ASSERT(selection->count == 2 * (size_t)paths.count);
    add_models(survey, &paths, true, page);
    if (unknown.uses.count > 0 && matches_name(survey->filter, &unknown) &&
        matches(survey, &unknown, count_refused(survey, &unknown) > 0))
        add_item(survey, &unknown, page);
    if (survey->filter->serving != SERVING_REFUSED) add_models(survey, &paths, false, page);
    if (!survey->selecting) return;
    selection->from_ms = report_moment(report);
    selection->until_ms = time_earlier(survey->changes_ms, UINT64_MAX);
}

enum tally_err model_inventory_read(struct report *report, const struct documents *store,
                                    const struct model_filter *filter, struct model_page *page)
{
    struct survey survey = {.report = report,
                            .store = store,
                            .filter = filter,
                            .size = replay_size(report->replay),
                            .entries = *report_entries(report),
                            .selecting = page->selection.selected == NULL,
                            .incidents.arena = report->arena,
                            .naming = {.load = texts_load_subject, .context = &survey},
                            .people = json_object()};

    page->next = page->total = 0;
    survey.entries.arena = arena_or_stop();
    survey.of_model = region_open();
    uses_read_serving(&survey);
    survey_read_incidents(&survey);
    add_items(&survey, page);
    /* A mistyped owner must not look like a person who owns nothing. */
    if (page->total == 0 && filter->owner != NULL && !is_registered(&survey, filter->owner) &&
        survey.err == TALLY_OK)
        survey.err =
            fail(&report->refusal, TALLY_E_NOT_FOUND,
                 "the owner %s is not a registered principal at the inventory's moment",
                 filter->owner);
    naming_free(&survey.naming);
    json_decref(survey.people);
    arena_close(survey.entries.arena);
    region_close(survey.of_model);
    return survey.err;
}

const json_t *model_inventory_person(const json_t *item, const char *principal)
{
    return out_find(json_object_get(item, "people"), "principal", principal);
}
