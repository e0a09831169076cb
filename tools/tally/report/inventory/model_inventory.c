/* Selects the models, and builds their items. */
#include <ctype.h>
#include <jansson.h>

#include "base/fail.h"
#include "governance/policy/policy_words.h"
#include "governance/state/subject.h"
#include "governance/state/terms.h"
#include "ledger/views/keys.h"
#include "output/out.h"
#include "report/inventory/survey.h"

/* An approval that ends within this time needs attention. */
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
                                        .tier = tier,
                                        .serving = serving,
                                        .incidents = incidents,
                                        .attention = out_true_in(values, "attention")};
    return err;
}

static uint32_t count_refused(struct survey *survey, struct model_uses *model, uint32_t enough)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < model->serving_count && count < enough; i++)
        count += use_is_refused(survey, &model->uses.items[i]);
    return count;
}

static bool has_incident(struct survey *survey, struct model_uses *model)
{
    if (json_object_size(survey->incidents) == 0) return false;
    json_t *set = json_object();

    uses_complete(survey, model);
    incidents_of_model(survey, model, set);
    const bool found = json_object_size(set) > 0;

    json_decref(set);
    return found;
}

/* The yes of a serving version can also end with the grace period of a withdrawal. */
static bool ends_soon(struct survey *survey, struct use *use)
{
    const uint64_t now_ms = report_moment(survey->report);
    struct terms terms = {.expires_ms = 0};

    if (use->target != NULL)
        return !use_is_refused(survey, use) && use->until_ms != 0 &&
               use->until_ms <= now_ms + notice_ms;
    (void)survey_ok(survey, terms_get(survey_entries(survey), use->version,
                                      text_bytes(use->environment), &terms));
    return terms.expires_ms > now_ms && terms.expires_ms <= now_ms + notice_ms;
}

/* Does a use need attention? Incidents are examined separately. */
static bool has_urgent_use(struct survey *survey, struct model_uses *model)
{
    uses_complete(survey, model);
    for (uint32_t i = 0; i < model->uses.count; i++) {
        struct use *use = &model->uses.items[i];

        if (use->differs || use_is_refused(survey, use) || ends_soon(survey, use)) return true;
    }
    return false;
}

static bool contains(const char *text, const char *part)
{
    for (size_t i = 0; part[i] != '\0';) {
        if (text[i] == '\0') return false;
        if (text[i] == tolower((unsigned char)part[i])) {
            i++;
        } else {
            text++;
            i = 0;
        }
    }
    return true;
}

static bool matches_facts(struct survey *survey, const char *model)
{
    const struct model_filter *filter = survey->filter;
    const bool by_about = filter->owner != NULL || filter->tier != 0;
    struct about about;

    if (filter->model != NULL && strcmp(filter->model, model) != 0) return false;
    if (model[0] == '\0') return filter->name == NULL && !by_about;
    if (filter->name != NULL && !contains(model + strlen("model/"), filter->name)) return false;
    return !by_about ||
           (survey_ok(survey,
                      about_get(survey_entries(survey), model, strlen(model), &about)) &&
            (filter->tier == 0 || filter->tier == about.tier) &&
            (filter->owner == NULL || bytes_equal(text_bytes(filter->owner), about.owner)));
}

/* The conditions are in the order of their cost. */
static bool matches(struct survey *survey, struct model_uses *model)
{
    const struct model_filter *filter = survey->filter;

    if ((filter->serving != SERVING_ANY &&
         (model->serving_count == 0) != (filter->serving == SERVING_NO)) ||
        !matches_facts(survey, model->model) ||
        (filter->serving == SERVING_REFUSED && count_refused(survey, model, 1) == 0))
        return false;
    if (filter->environment != NULL && model->uses.count == 0) {
        uses_complete(survey, model);
        if (model->uses.count == 0) return false;
    }
    if (filter->incidents != INCIDENTS_ANY &&
        has_incident(survey, model) != (filter->incidents == INCIDENTS_OPEN))
        return false;
    return !filter->attention || has_urgent_use(survey, model) || has_incident(survey, model);
}

/* ---- an item ---- */

/* What may not run comes first, so that a shortened list has it. */
static json_t *uses_json(struct survey *survey, struct model_uses *model, uint32_t uses_max)
{
    json_t *list = json_array();

    for (int rank = 0; rank < 3; rank++) {
        for (uint32_t i = 0; i < model->uses.count && survey->err == TALLY_OK; i++) {
            struct use *use = &model->uses.items[i];
            const int its = use_is_refused(survey, use) ? 0 : use->differs ? 1 : 2;

            if (its == rank && (uses_max == 0 || json_array_size(list) < uses_max))
                survey_append(survey, list, use_json(survey, use));
        }
    }
    return list;
}

static json_t *values_of(struct survey *survey, json_t *object)
{
    json_t *list = json_array(), *value;
    const char *key;

    json_object_foreach(object, key, value) survey_append(survey, list, json_incref(value));
    json_decref(object);
    return list;
}

static json_t *people_json(struct survey *survey, const json_t *item)
{
    const json_t *uses = json_object_get(item, "uses");
    const char *owner = out_text_in(item, "owner");
    json_t *people = json_object();

    if (owner[0] != '\0') survey_set(survey, people, owner, texts_person(survey, owner));
    for (size_t i = 0; i < json_array_size(uses); i++) {
        const json_t *approvers = json_object_get(json_array_get(uses, i), "approvers");

        for (size_t k = 0; k < json_array_size(approvers); k++) {
            const char *approver = json_string_value(json_array_get(approvers, k));

            survey_set(survey, people, approver, texts_person(survey, approver));
        }
    }
    return values_of(survey, people);
}

/* Sets the members that the model's own events state. */
static void put_facts(struct survey *survey, const struct model_uses *model, json_t *item)
{
    const struct entries *entries = survey_entries(survey);
    const size_t size = strlen(model->model);
    struct subject_state state;
    struct about about;
    bool found = false;

    if (!survey_ok(survey, subject_state_find(entries, model->model, size, &found, &state)) ||
        !survey_ok(survey, about_get(entries, model->model, size, &about)))
        return;
    const struct replay_item *created = survey_event(survey, &state.registration);

    if (created == NULL) return;
    json_t *payload = report_payload(created);

    (void)survey_has(survey, payload);
    survey_merge(survey, item,
                 json_pack("{s:s, s:s, s:s, s:o, s:b}", "name", out_text_in(payload, "name"),
                           "owner", survey_copy(survey, entries->arena, about.owner), "tier",
                           policy_word_text(POLICY_WORD_TIER, about.tier), "created",
                           out_json_time(created->record.time_ms), "archived", state.ended));
    json_decref(payload);
}

static const char *status_of(struct survey *survey, struct model_uses *model, uint32_t refused)
{
    struct eligibility eligibility;

    if (model->serving_count > 0) return refused > 0 ? "refused" : "serving";
    if (model->uses.count == 0) return "empty";
    if (model->uses.items[0].environment[0] == '\0') return "registered";
    for (uint32_t i = 0; i < model->uses.count; i++)
        if (use_answer(survey, &model->uses.items[i], &eligibility) &&
            eligibility.answer.check.answer == TALLY_OK)
            return "approved";
    return "ineligible";
}

static json_t *item_json(struct survey *survey, struct model_uses *model, uint32_t uses_max)
{
    json_t *incidents = json_object();

    uses_complete(survey, model);
    incidents_of_model(survey, model, incidents);
    const uint32_t refused = count_refused(survey, model, UINT32_MAX);
    const bool attention = json_object_size(incidents) > 0 || has_urgent_use(survey, model);
    const char *status = status_of(survey, model, refused);
    json_t *uses = uses_json(survey, model, uses_max);
    const json_int_t omitted = (json_int_t)(model->uses.count - json_array_size(uses));
    json_t *item = json_pack(
        "{s:s, s:s, s:s, s:b, s:s, s:s, s:n, s:b, s:n, s:I, s:I, s:I, s:I, s:I, s:o, s:o}",
        "model", model->model, "name", "", "status", status, "attention", attention, "owner",
        "", "tier", "", "created", "archived", false, "purpose", "versions_count",
        (json_int_t)model->versions_count, "serving_count", (json_int_t)model->serving_count,
        "refused_count", (json_int_t)refused, "older_approvals",
        (json_int_t)model->older_approvals, "uses_omitted", omitted, "uses", uses, "incidents",
        values_of(survey, incidents));

    if (model->model[0] != '\0') {
        put_facts(survey, model, item);
        survey_set(survey, item, "purpose", texts_purpose(survey, model->model, uses_max != 0));
    }
    survey_set(survey, item, "people", people_json(survey, item));
    return item;
}

/* ---- the list ---- */

static void add_item(struct survey *survey, struct model_uses *model,
                     const struct model_page *page)
{
    json_t *item = item_json(survey, model, page->uses_max);

    if (survey_has(survey, item))
        (void)survey_ok(survey, page->take(survey->report, item));
    else
        json_decref(item);
}

static bool is_registered(struct survey *survey, const char *path)
{
    struct subject_state state;
    bool found = false;

    return survey_ok(survey, subject_state_find(survey_entries(survey), path, strlen(path),
                                                &found, &state)) &&
           found && state.registered;
}

static bool is_model(struct survey *survey, const char *path)
{
    return strchr(path + strlen("model/"), '/') == NULL && is_registered(survey, path);
}

/* A mistyped owner must not look like a person who owns nothing. */
static void require_owner(struct survey *survey, const char *owner)
{
    if (is_registered(survey, owner) || survey->err != TALLY_OK) return;
    survey->err =
        fail(&survey->report->refusal, TALLY_E_NOT_FOUND,
             "the owner %s is not a registered principal at the inventory's moment", owner);
}

/* Every model has a tier, and therefore a setting. So do some runs, and any name that an
 * incident is about. */
static void add_models(struct survey *survey, struct model_page *page)
{
    struct report *report = survey->report;
    struct state_keys paths;
    uint32_t taken = 0;

    (void)survey_ok(survey, state_keys_read(report->replay, 'N', text_bytes("model/"),
                                            report->arena, &paths, &report->refusal));
    for (uint32_t i = 0; i < paths.count; i++) {
        struct model_uses model = uses_of_model(survey, (const char *)paths.items[i].data);

        if (!survey_ok(survey, report_continues(survey->report))) return;
        arena_reset(survey->of_model, 0);
        if (!is_model(survey, model.model) || !matches(survey, &model)) continue;
        page->total++;
        if (i < page->first || page->next != 0) continue;
        if (page->limit == 0 || taken++ < page->limit)
            add_item(survey, &model, page);
        else
            page->next = i;
    }
    struct model_uses others = uses_of_model(survey, "");

    if (others.uses.count > 0 && matches(survey, &others)) add_item(survey, &others, page);
}

enum tally_err model_inventory_read(struct report *report, const struct documents *store,
                                    const struct model_filter *filter, struct model_page *page)
{
    struct survey survey = {.report = report,
                            .store = store,
                            .filter = filter,
                            .size = replay_size(report->replay),
                            .entries = *replay_entries(report->replay, &report->refusal),
                            .incidents = json_object(),
                            .incidents_of = json_object(),
                            .people = json_object()};

    page->next = page->total = 0;
    survey.entries.arena = NULL;
    if (survey_ok(&survey, arena_open(0, &survey.entries.arena)) &&
        survey_ok(&survey, arena_open(0, &survey.of_model))) {
        uses_read_serving(&survey);
        incidents_read_open(&survey);
        add_models(&survey, page);
        if (page->total == 0 && filter->owner != NULL) require_owner(&survey, filter->owner);
    }
    json_decref(survey.incidents);
    json_decref(survey.incidents_of);
    json_decref(survey.people);
    arena_close(survey.entries.arena);
    arena_close(survey.of_model);
    return survey.err;
}

const json_t *model_inventory_person(const json_t *item, const char *principal)
{
    const json_t *person;
    size_t i;

    json_array_foreach(json_object_get(item, "people"), i, person)
    {
        if (out_is(person, "principal", principal)) return person;
    }
    return NULL;
}
