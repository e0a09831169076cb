/* The rules for recipes, and the comparison of a version with the recipe that is to approve it
 * automatically (recipes.h). The origin of each data set and run, and of each version that
 * names a run, is stored here for that comparison, whether or not a recipe exists.
 *
 * People approve a recipe once, and a service then applies it, so nothing that the service
 * controls alone may decide the match: neither a name, nor a repeated test, nor a baseline.
 * The comparison covers the scope, the approvers, and the version's origin, results and
 * history. A mismatch is not an error. It is a sentence in the facts about the event, and the
 * first sentence of each rule is kept. */
#include "governance/rules/recipes/recipes.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/hosted.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/adverse.h"
#include "governance/eligibility/concerns.h"
#include "governance/eligibility/requirements.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_thresholds.h"
#include "governance/rules/artifacts/applications.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/govern.h"
#include "governance/rules/recipes/earlier_results.h"
#include "governance/rules/release/approval_terms.h"
#include "governance/rules/release/requests.h"
#include "governance/state/data_files.h"
#include "governance/state/recipe.h"
#include "governance/state/result_marks.h"
#include "governance/state/terms.h"

/* The recipe of one event, and what was found out about it. */
struct recipe_facts {
    const char *path; /* recipe/<name> */
    struct recipe_entry entry;
    struct event proposal; /* decoded from the entry */
    struct principal service;
    uint32_t position; /* recipe.approved: where the approval is stored */

    /* stage.transitioned: */
    struct policy_recipe_approval approvals[RECIPE_APPROVALS_MAX]; /* as in the entry */
    uint32_t counted; /* bit n: approval n counts for a clause that holds */
    struct approval_pass passes[RECIPE_SUITES_MAX]; /* the result that met each suite */
};

struct match {
    const struct entries *entries;
    const struct event *event;
    struct facts *facts;
    const struct recipe *recipe;
    struct inquiry inquiry;          /* holds the sentences */
    char model[LIMIT_NAME_SIZE + 1]; /* the name of the version's model */
};

/* Fail a rule with a sentence, unless it has failed already. */
#define MATCH_FAULT(match, rule, ...)                                                          \
    match_fault(match, rule, inquiry_text(&(match)->inquiry, __VA_ARGS__))
static void match_fault(struct match *match, enum rule rule, const char *text)
{
    ASSERT(rule >= RULE_RECIPE_ABSENT && rule <= RULE_RECIPE_OTHER);
    const char **fault = &match->facts->facts.recipe.faults[rule - RULE_RECIPE_ABSENT];

    if (*fault == NULL) *fault = text;
}

/* ---- storing origins ------------------------------------------------------------------- */

static enum tally_err add_code(const struct entries *entries, const struct event *event,
                               struct hashes *code)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++) {
        struct tally_hash root;

        if (event->refs[i].rel != REL_PRODUCED_BY) continue;
        err = code_root_get(entries, &event->refs[i].event_hash, &root);
        if (err == TALLY_OK) err = hashes_add(entries->arena, code, &root);
    }
    return err;
}

/* Store the origin of the subject of an allowed event, if a recipe can constrain it. */
static enum tally_err store_origin(const struct event *event, const struct facts *facts)
{
    char run[LIMIT_SUBJECT_SIZE + 1];
    const bool has_run = subject_run(event, run);
    struct ledger_key key = {.line = 0};
    struct origin origin;

    if (event->type == EVENT_CODE_REGISTERED)
        return code_root_put(facts->entries, &event->hash, artifacts_used(event));
    if (!has_run && event->type != EVENT_DATASET_REGISTERED &&
        event->type != EVENT_RUN_STARTED && event->type != EVENT_RUN_COMPLETED)
        return TALLY_OK;
    enum tally_err err = origin_get(facts->entries, event->subject, &origin);
    if (err == TALLY_OK) err = key_get(facts->entries, facts->actor_key.bytes, NULL, &key);
    if (err == TALLY_OK && event->type == EVENT_RUN_STARTED)
        err = add_code(facts->entries, event, &origin.code);
    if (err != TALLY_OK) return err;
    *(event->type == EVENT_RUN_COMPLETED ? &origin.completed : &origin.registered) =
        (struct origin_step){event->actor, {.line = key.line, .index = facts->govern->index}};
    if (has_run) {
        origin.run = run;
        origin.pickle = event->version_registered.pickle;
        origin.uninspected =
            level_has(facts->governance.level, FEATURE_RECIPES_NEED_INSPECTION) &&
            event_is_uninspected(event);
    }
    return origin_put(facts->entries, event->subject, &origin);
}

/* ---- matching the origin --------------------------------------------------------------- */

#define ORIGIN_FAULT(match, ...) MATCH_FAULT(match, RULE_RECIPE_ORIGIN, __VA_ARGS__)

/* The approval trusts this step, so it depends on the key that signed it. */
static enum tally_err check_step(struct match *match, const struct origin_step *step,
                                 const struct recipe_texts *actors, const char *subject,
                                 const char *verb)
{
    uint64_t since = UINT64_MAX;

    if (!text_among(step->actor, actors->items, actors->count)) {
        ORIGIN_FAULT(match, "%s was %s by %s, which the recipe does not name for that", subject,
                     verb, step->actor[0] == '\0' ? "an unknown principal" : step->actor);
        return TALLY_OK;
    }
    const enum tally_err err = key_compromise_get(match->entries, step->signature.line, &since);
    if (step->signature.index >= since)
        ORIGIN_FAULT(match, "%s was %s with a compromised key", subject, verb);
    authorisation_add_signature(match->facts, &step->signature);
    return err;
}

/* From feature level 5 on, a name that fits several models is for the longest of them.
 * Otherwise "{model}.*" would let model/acme use the data of model/acme.eu. *ret_model is the
 * longer model for which the name is, or NULL. */
static enum tally_err find_longer_model(struct match *match, const char *name,
                                        const char **ret_model)
{
    static const char prefix[] = "model/";
    enum tally_err err = TALLY_OK;

    *ret_model = NULL;
    if (!inquiry_has(&match->inquiry, FEATURE_RECIPE_DATA_OF_LONGEST_MODEL) ||
        recipe_patterns_match_any_model(&match->recipe->datasets, name))
        return TALLY_OK;
    for (size_t size = strlen(name);
         size > strlen(match->model) && err == TALLY_OK && *ret_model == NULL; size--) {
        char model[sizeof prefix + LIMIT_NAME_SIZE];
        struct subject_state state;
        bool found = false;

        (void)snprintf(model, sizeof model, "%s%.*s", prefix, (int)size, name);
        if (!recipe_patterns_match(&match->recipe->datasets, model + strlen(prefix), name))
            continue;
        err = subject_state_find(match->entries, model, strlen(model), &found, &state);
        if (err == TALLY_OK && found) *ret_model = inquiry_text(&match->inquiry, "%s", model);
    }
    return err;
}

/* Does the recipe permit the name for this model? If the name is for another model instead,
 * *ret_other is set to that model. ret_other may be NULL. */
static enum tally_err judge_name(struct match *match, const char *subject, bool *ret_named,
                                 const char **ret_other)
{
    static const char prefix[] = "dataset/";
    const char *other = NULL;

    *ret_named = false;
    if (!text_begins(subject, prefix) ||
        !recipe_patterns_match(&match->recipe->datasets, match->model,
                               subject + strlen(prefix)))
        return TALLY_OK;
    const enum tally_err err = find_longer_model(match, subject + strlen(prefix), &other);

    *ret_named = err == TALLY_OK && other == NULL;
    if (ret_other != NULL) *ret_other = other;
    return err;
}

/* Is it a data set that the recipe permits by its name or its manifest root? */
static enum tally_err is_permitted(struct match *match, const char *subject,
                                   bool *ret_permitted)
{
    const struct recipe *recipe = match->recipe;
    struct registration registration;
    enum tally_err err = registration_get(match->entries, subject, &registration);

    if (err == TALLY_OK) err = judge_name(match, subject, ret_permitted, NULL);
    if (err == TALLY_OK && !*ret_permitted)
        *ret_permitted =
            hash_among(&registration.root, recipe->data_roots, recipe->data_roots_count);
    return err;
}

/* A file belongs to the first data set that had it, and to the one that consists of it. Data
 * sets that copy it later do not matter. */
static enum tally_err check_files(struct match *match, const char *dataset, struct hashes keys)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *first = "";
        bool permitted = false, named = true;
        struct content content;

        err = content_get(match->entries, &keys.items[i], &content);
        if (err == TALLY_OK) err = data_file_first_get(match->entries, &keys.items[i], &first);
        if (err == TALLY_OK && first[0] == '\0') first = content.first;
        if (err != TALLY_OK || first[0] == '\0') continue;
        err = is_permitted(match, first, &permitted);
        if (err == TALLY_OK && !permitted && content.first[0] != '\0')
            err = judge_name(match, content.first, &named, NULL);
        if (err == TALLY_OK && !named) err = is_permitted(match, content.first, &permitted);
        if (!permitted)
            ORIGIN_FAULT(match, "%s has a file of %s, which the recipe does not permit",
                         dataset, first);
    }
    return err;
}

/* A name proves nothing by itself. The data must have been registered by a principal that the
 * approvers named, and must not be other data under a new name. */
static enum tally_err check_named_data(struct match *match, const char *dataset,
                                       const struct registration *registration)
{
    struct origin origin;
    enum tally_err err = origin_get(match->entries, dataset, &origin);

    if (err == TALLY_OK)
        err = check_step(match, &origin.registered, &match->recipe->registrars, dataset,
                         "registered");
    for (uint32_t i = 0; i < registration->keys.count && err == TALLY_OK; i++) {
        struct content content;
        bool named = true;

        err = content_get(match->entries, &registration->keys.items[i], &content);
        if (err == TALLY_OK && content.first[0] != '\0')
            err = judge_name(match, content.first, &named, NULL);
        if (!named)
            ORIGIN_FAULT(match, "%s has the content of %s, which the recipe does not permit",
                         dataset, content.first);
    }
    if (err == TALLY_OK) err = check_files(match, dataset, registration_own(registration));
    if (err == TALLY_OK) err = check_files(match, dataset, registration->shared);
    return err == TALLY_OK ? check_files(match, dataset, registration->overlaps) : err;
}

/* *has_data is set if the input is a data set. The sources of one that is permitted only by its
 * name are added to `inputs`. */
static enum tally_err check_input(struct match *match, const char *input, struct names *inputs,
                                  bool *has_data)
{
    const struct recipe *recipe = match->recipe;
    const enum event_subject_kind kind = event_subject_kind(input, NULL);
    const char *other = NULL;
    bool named = false;
    struct registration registration;
    enum tally_err err = registration_get(match->entries, input, &registration);

    if (err != TALLY_OK) return err;
    if (kind == SUBJECT_BASE) {
        if (!hash_among(&registration.root, recipe->base_roots, recipe->base_roots_count))
            ORIGIN_FAULT(match, "%s does not have the manifest root of a base in the recipe",
                         input);
        return TALLY_OK;
    }
    if (kind != SUBJECT_DATASET) {
        ORIGIN_FAULT(match,
                     "the version is built from %s, but a recipe permits no source version",
                     input);
        return TALLY_OK;
    }
    *has_data = true;
    if (hash_among(&registration.root, recipe->data_roots, recipe->data_roots_count))
        return TALLY_OK;
    err = judge_name(match, input, &named, &other);
    if (other != NULL)
        ORIGIN_FAULT(match, "the recipe does not permit %s, whose name is for %s", input,
                     other);
    if (!named) {
        ORIGIN_FAULT(match, "the recipe does not permit %s", input);
        return err;
    }
    err = names_add_all(match->entries->arena, inputs, &registration.inputs);
    return err == TALLY_OK ? check_named_data(match, input, &registration) : err;
}

static enum tally_err check_run(struct match *match, const char *path,
                                const struct registration *version)
{
    const struct recipe *recipe = match->recipe;
    const struct recipe_texts service = {1, &recipe->service};
    struct registration run = {.index = 0};
    struct origin origin;
    struct names inputs = {.count = 0};
    bool has_data = false;
    enum tally_err err = origin_get(match->entries, path, &origin);

    if (err == TALLY_OK) err = registration_get(match->entries, path, &run);
    if (err == TALLY_OK) err = check_step(match, &origin.registered, &service, path, "started");
    if (err == TALLY_OK)
        err = check_step(match, &origin.completed, &service, path, "completed");
    if (err != TALLY_OK) return err;
    if (origin.code.count == 0) ORIGIN_FAULT(match, "%s names no training code", path);
    for (uint32_t i = 0; i < origin.code.count; i++)
        if (!hash_among(&origin.code.items[i], recipe->code_roots, recipe->code_roots_count))
            ORIGIN_FAULT(match, "%s ran code that does not have a manifest root in the recipe",
                         path);
    /* The inputs of a version include those of its run. */
    err = names_add_all(match->entries->arena, &inputs, &version->inputs);
    for (uint32_t i = 0; i < inputs.count && err == TALLY_OK; i++)
        err = check_input(match, inputs.items[i], &inputs, &has_data);
    for (uint32_t i = 0; i < version->inputs.count; i++)
        if (!names_have(&run.inputs, version->inputs.items[i]))
            ORIGIN_FAULT(match, "the version names %s, but its run does not",
                         version->inputs.items[i]);
    if (!has_data) ORIGIN_FAULT(match, "%s names no data set", path);
    return err;
}

/* Weights that were registered before have a history that the run does not explain, such as a
 * rejection under another name. Only a copy of an input may be among them. */
static void check_weights(struct match *match, const struct provenance_item *version)
{
    const struct registration *registration = &version->registration;

    for (uint32_t i = 0; i < registration->keys.count; i++) {
        const struct content *content = &version->contents[i];
        /* An application without files has the manifest root of its base. */
        const bool own = i < registration->own_count && !registration->is_application;

        if (!own && names_have(&registration->inputs, content->first)) continue;
        if (content->first[0] != '\0' && strcmp(content->first, version->subject) != 0)
            ORIGIN_FAULT(match, "the version has weights that were first registered as %s",
                         content->first);
        for (uint32_t k = 0; k < content->claims_count; k++)
            if (!names_have(&registration->inputs, content->claims[k].input))
                ORIGIN_FAULT(match,
                             "another run or version of %s names %s as an input of the weights",
                             content->claims[k].model, content->claims[k].input);
    }
}

/* The base of a hosted version is only the service's statement. */
static void check_identifier(struct match *match, const struct provenance *provenance)
{
    const char *identifier = provenance->items[0].registration.hosted;

    if (identifier == NULL || !inquiry_has(&match->inquiry, FEATURE_RECIPE_CHECKS_IDENTIFIER) ||
        provenance->count < 2)
        return;
    const struct provenance_item *base = &provenance->items[1];

    if (base->registration.hosted == NULL ||
        !hosted_shows_base(identifier, base->registration.hosted))
        ORIGIN_FAULT(match, "the identifier %s does not show that the model is built on %s",
                     identifier, base->subject);
}

/* Check how the version was made: RULE_RECIPE_ORIGIN. `version` is the first item of its
 * provenance. */
static enum tally_err match_origin(struct match *match, const struct provenance_item *version)
{
    const struct recipe_texts service = {1, &match->recipe->service};
    const uint8_t kind = version->registration.kind;
    struct origin origin;
    enum tally_err err = origin_get(match->entries, version->subject, &origin);

    if (err != TALLY_OK) return err;
    if (origin.run[0] == '\0') {
        ORIGIN_FAULT(match, "the version names no training run; register it with --run");
        return TALLY_OK;
    }
    if (kind != POLICY_KIND_ADAPTER && kind != POLICY_KIND_FULL)
        ORIGIN_FAULT(match, "a recipe covers only versions of the kinds adapter and full");
    if (origin.pickle)
        ORIGIN_FAULT(match, "a file of the version can run code when it is loaded");
    if (origin.uninspected)
        ORIGIN_FAULT(match, "the version's files were not inspected, so one may run code when "
                            "it is loaded; register the folder, or send its inspection");
    err = check_step(match, &origin.registered, &service, version->subject, "registered");
    if (err == TALLY_OK) err = check_run(match, origin.run, &version->registration);
    check_weights(match, version);
    return err;
}

/* ---- matching the results -------------------------------------------------------------- */

#define RESULTS_FAULT(match, ...) MATCH_FAULT(match, RULE_RECIPE_RESULTS, __VA_ARGS__)

/* From feature level 7 on, a renewal ignores failures. One that is open denies any
 * promotion. */
static bool is_renewal(const struct match *match)
{
    return inquiry_has(&match->inquiry, FEATURE_RECIPE_RENEWAL_AFTER_FAILURE) &&
           match->facts->stage.approved;
}

/* The evidence clause that a policy would have for the same test. */
static struct policy_evidence_need need_of(const struct recipe_suite *suite)
{
    return (struct policy_evidence_need){.kind = (enum policy_evidence_kind)suite->category,
                                         .suite = suite->suite,
                                         .at_least = POLICY_VERDICT_PASSED,
                                         .count = 1,
                                         .thresholds = suite->thresholds,
                                         .test_data = POLICY_TEST_DATA_NOT_TRAINING};
}

static bool is_by(const struct policy_view *view, const struct policy_result *result,
                  const char *principal)
{
    return result->by != POLICY_NOBODY && strcmp(view->persons[result->by].id, principal) == 0;
}

/* Copy the view with only the baselines that the suite's evaluator recorded. Otherwise the
 * service could lower the value that its new version is compared with. */
static enum tally_err narrow_baselines(const struct match *match,
                                       const struct recipe_suite *suite,
                                       struct policy_view *ret_view)
{
    const struct policy_view *view = &match->facts->view.view;
    struct policy_result *baselines =
        arena_zalloc(match->entries->arena, view->baselines_count, sizeof *baselines);

    if (baselines == NULL) return TALLY_E_NO_MEMORY;
    *ret_view = *view;
    ret_view->baselines = baselines;
    ret_view->baselines_count = 0;
    for (uint32_t i = 0; i < view->baselines_count; i++)
        if (is_by(view, &view->baselines[i], suite->evaluator))
            baselines[ret_view->baselines_count++] = view->baselines[i];
    return TALLY_OK;
}

/* Why a result of the test does not qualify; NULL if it does. A miss fails the rule at once,
 * so that neither a retraction nor another attempt can hide it. */
static const char *judge_result(struct match *match, const struct recipe_suite *suite,
                                const struct policy_view *view,
                                const struct policy_result *result)
{
    const struct policy_evidence_need need = need_of(suite);
    struct threshold_miss miss;
    char text[THRESHOLD_TEXT_SIZE];

    if (policy_result_incomplete(result) && !view->inconclusive_fails)
        return "the result is inconclusive";
    if (result->verdict == POLICY_VERDICT_FAILED && is_renewal(match))
        return "the result is not a pass";
    if (policy_thresholds_judge(&need, view, result, &miss) == THRESHOLD_MISSED)
        RESULTS_FAULT(match, "in the suite %s, %s (record %" PRIu64 ")", suite->suite,
                      threshold_miss_text(&miss, text), result->index);
    if (miss.outcome == THRESHOLD_NO_BASELINE && view->versions_in_use_count > 1)
        return inquiry_text(&match->inquiry, "%s; evaluate %s with the same suite and tests",
                            threshold_miss_text(&miss, text),
                            policy_deciding_view(&need, view, result).version_in_use);
    if (miss.outcome != THRESHOLD_MET)
        return inquiry_text(&match->inquiry, "%s", threshold_miss_text(&miss, text));
    if (result->stopped_data != NULL)
        return inquiry_text(
            &match->inquiry,
            "the result was measured on %s, which has quarantined or withdrawn data",
            result->stopped_data);
    if (result->training_data != NULL)
        return inquiry_text(&match->inquiry,
                            "the result counts as measured on the training data %s",
                            result->training_data);
    if (result->verdict == POLICY_VERDICT_PASSED || result->measured) return NULL;
    return "the result is not a pass";
}

/* Set *pass to the newest result that qualifies. */
static enum tally_err check_suite(struct match *match, const struct recipe_suite *suite,
                                  const struct tally_hash *list, struct approval_pass *pass)
{
    const struct policy_evidence_need need = need_of(suite);
    struct facts *facts = match->facts;
    const char *lack = NULL, *earlier = NULL;
    struct policy_view view = {.results_count = 0};
    enum tally_err err = narrow_baselines(match, suite, &view);

    for (uint32_t i = 0; i < view.results_count && err == TALLY_OK; i++) {
        struct policy_result *result = &facts->view.results[i];
        const struct tally_hash *event = &facts->view.result_events[i];
        struct event_position position = {.list = 0};

        if (!policy_evidence_about(&need, result) ||
            !hash_equal(&result->test_digest, &suite->digest))
            continue;
        if (inquiry_has(&match->inquiry, FEATURE_EVIDENCE_BY_CLAUSES))
            policy_evidence_limit(&need, &view, result);
        const char *why = judge_result(match, suite, &view, result);
        if (why == NULL && facts->view.result_reuses[i])
            why = "the report was already recorded for a model that behaves differently";
        err = event_position_get(match->entries, event, NULL, &position);
        if (result->retracted || position.list != facts->subject.list ||
            !is_by(&view, result, suite->evaluator))
            continue;
        if (lack == NULL) lack = why;
        if (err != TALLY_OK || why != NULL || result->index < pass->index) continue;
        *pass = (struct approval_pass){.event = *event,
                                       .index = result->index,
                                       .kind = (uint8_t)result->kind,
                                       .suite = suite->suite};
        err = counted_results_keep_baselines(match->entries->arena, &need, &view, result, pass);
    }
    if (err == TALLY_OK && inquiry_has(&match->inquiry, FEATURE_RESULT_ARCHIVES))
        err = earlier_results_judge(
            &match->inquiry,
            &(struct recipe_test){list, &suite->digest, &need, &view, is_renewal(match)},
            &earlier);
    if (earlier != NULL) match_fault(match, RULE_RECIPE_RESULTS, earlier);
    if (pass->index != 0) return err;
    if (lack != NULL) RESULTS_FAULT(match, "in the suite %s, %s", suite->suite, lack);
    RESULTS_FAULT(
        match,
        "%s has recorded no result with metrics for the %s suite %s on the recipe's tests",
        suite->evaluator, policy_word_text(POLICY_WORD_EVIDENCE, suite->category),
        suite->suite);
    return err;
}

/* Check the version's results, RULE_RECIPE_RESULTS, and set the passes. */
static enum tally_err match_results(struct match *match, const struct tally_hash *list)
{
    const struct policy_view *view = &match->facts->view.view;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < match->recipe->suites_count && err == TALLY_OK; i++)
        err = check_suite(match, &match->recipe->suites[i], list,
                          &match->facts->recipe->passes[i]);
    if (view->results_count >= RESULTS_OF_ONE_MAX &&
        !inquiry_has(&match->inquiry, FEATURE_RESULT_ARCHIVES))
        RESULTS_FAULT(match,
                      "the artifact has %d or more results, so a miss may have been replaced",
                      RESULTS_OF_ONE_MAX);
    for (uint32_t i = 0; i < view->results_count && !is_renewal(match); i++)
        if (view->results[i].verdict == POLICY_VERDICT_FAILED)
            RESULTS_FAULT(match, "the artifact has failed a %s test (record %" PRIu64 ")",
                          policy_word_text(POLICY_WORD_EVIDENCE, view->results[i].kind),
                          view->results[i].index);
    return err;
}

/* ---- one match ------------------------------------------------------------------------- */

static struct match match_of(const struct event *event, struct facts *facts)
{
    return (struct match){.entries = facts->entries,
                          .event = event,
                          .facts = facts,
                          .recipe =
                              facts->recipe == NULL ? NULL : &facts->recipe->proposal.recipe,
                          .inquiry = facts_inquiry(facts)};
}

static enum tally_err match_end(const struct match *match, enum tally_err err)
{
    return err == TALLY_OK && match->inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

/* ---- proposals and approvals ----------------------------------------------------------- */

static enum tally_err check_proposal(struct match *match)
{
    const struct recipe *recipe = &match->event->recipe;
    const uint64_t now_ms = match->inquiry.time_ms;
    struct principal *service = &match->facts->view.person;
    bool found = false, known = false;
    enum tally_err err = principal_get(match->entries, recipe->service, &found, service);

    if (err == TALLY_OK)
        err = subject_environment(match->entries, match->event->environment, &known);
    if (!known)
        MATCH_FAULT(match, RULE_RECIPE_INVALID, "environment/%s is not registered",
                    match->event->environment);
    if (!found || service->kind == POLICY_ACTOR_HUMAN)
        MATCH_FAULT(match, RULE_RECIPE_INVALID, "%s is not a registered service or robot",
                    recipe->service);
    if (recipe->expires_ms <= now_ms ||
        recipe->expires_ms - now_ms > RECIPE_DAYS_MAX * UINT64_C(86400000))
        MATCH_FAULT(match, RULE_RECIPE_INVALID, "the recipe must expire within %d days",
                    RECIPE_DAYS_MAX);
    return err;
}

/* facts->recipe stays NULL if there is no such recipe. */
static enum tally_err load_recipe(struct match *match, const char *path)
{
    const struct entries *entries = match->entries;
    struct recipe_facts *recipe = arena_zalloc(entries->arena, 1, sizeof *recipe);
    bool found;

    if (recipe == NULL) return TALLY_E_NO_MEMORY;
    recipe->path = path;
    enum tally_err err = recipe_entry_get(entries, path, &recipe->entry);
    if (err != TALLY_OK || recipe->entry.proposal.size == 0) return err;
    err = event_decode(recipe->entry.proposal, entries->arena, &recipe->proposal, NULL);
    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK || recipe->proposal.type != EVENT_RECIPE_PROPOSED)
        return entry_damaged(entries, "recipe");
    match->facts->recipe = recipe;
    match->recipe = &recipe->proposal.recipe;
    return principal_get(entries, match->recipe->service, &found, &recipe->service);
}

static void check_expiry(struct match *match)
{
    if (match->inquiry.time_ms < match->recipe->expires_ms) return;
    MATCH_FAULT(match, RULE_RECIPE_OVER, "%s expired at %s", match->facts->recipe->path,
                inquiry_date(&match->inquiry, match->recipe->expires_ms));
}

/* A person's new approval replaces that person's earlier one. */
static void check_approval(struct match *match)
{
    struct recipe_facts *recipe = match->facts->recipe;
    const struct recipe_entry *entry = &recipe->entry;
    const struct bytes actor = text_bytes(match->event->actor);

    check_expiry(match);
    while (recipe->position < entry->approvals_count &&
           !bytes_equal(entry->approvals[recipe->position].by, actor))
        recipe->position++;
    if (match->facts->actor.kind != POLICY_ACTOR_HUMAN)
        MATCH_FAULT(match, RULE_RECIPE_APPROVER, "only a person can approve a recipe");
    if (bytes_equal(recipe->service.responsible, actor))
        MATCH_FAULT(match, RULE_RECIPE_APPROVER, "%s is responsible for %s",
                    match->event->actor, match->recipe->service);
    if (recipe->position == RECIPE_APPROVALS_MAX)
        MATCH_FAULT(match, RULE_RECIPE_APPROVER, "%d other people have approved the recipe",
                    RECIPE_APPROVALS_MAX);
}

/* The rules about subjects deny an event about a recipe that is absent or withdrawn. */
static enum tally_err check_answer(struct match *match)
{
    const struct event *event = match->event;
    const enum tally_err err = load_recipe(match, event->subject);

    if (err != TALLY_OK || match->facts->recipe == NULL) return err;
    if (!hash_equal(&event->recipe_answer.proposal, &match->facts->subject.registration))
        MATCH_FAULT(match, RULE_RECIPE_OTHER, "%s was proposed by another event",
                    event->subject);
    if (event->type == EVENT_RECIPE_APPROVED) check_approval(match);
    return TALLY_OK;
}

static enum tally_err check_named(struct match *match)
{
    const char *path =
        inquiry_text(&match->inquiry, RECIPE_PREFIX "%s", match->event->transition.recipe);
    struct subject_state state = {.ended = false};

    if (match->inquiry.out_of_memory) return TALLY_E_NO_MEMORY;
    enum tally_err err = load_recipe(match, path);
    if (err != TALLY_OK) return err;
    if (match->facts->recipe == NULL) {
        MATCH_FAULT(match, RULE_RECIPE_ABSENT, "%s was never proposed", path);
        return TALLY_OK;
    }
    err = subject_state_of(match->entries, path, &state);
    if (state.ended)
        MATCH_FAULT(match, RULE_RECIPE_OVER, "%s was withdrawn (record %" PRIu64 ")", path,
                    state.head_index);
    check_expiry(match);
    return err;
}

enum tally_err recipes_gather(const struct event *event, struct facts *facts)
{
    const bool answers =
        event->type == EVENT_RECIPE_APPROVED || event->type == EVENT_RECIPE_WITHDRAWN;

    if (!answers && event->type != EVENT_RECIPE_PROPOSED && event_recipe(event) == NULL)
        return TALLY_OK;
    struct match match = match_of(event, facts);
    if (event->type == EVENT_RECIPE_PROPOSED) return match_end(&match, check_proposal(&match));
    return match_end(&match, answers ? check_answer(&match) : check_named(&match));
}

/* ---- the policy's view ----------------------------------------------------------------- */

/* Does this person answer for the service, or for this transition? */
static bool is_interested(const struct facts *facts, struct bytes person)
{
    for (uint32_t i = 0; i < facts->parties.count; i++)
        if (bytes_equal(facts->parties.items[i], person)) return true;
    return bytes_equal(facts->recipe->service.responsible, person);
}

static enum tally_err view_approval(struct view_maker *maker, const struct approval *approval,
                                    struct policy_recipe_approval *to)
{
    struct ledger_key key;
    bool found = false, compromised = false;
    enum tally_err err = key_get(maker->entries, approval->key_id.bytes, &found, &key);

    *to = (struct policy_recipe_approval){.time_ms = approval->time_ms};
    if (err == TALLY_OK)
        err = compromise_check_record(maker->entries, &maker->facts->compromises,
                                      approval->index, &compromised);
    if (err == TALLY_OK) err = view_person(maker, (const char *)approval->by.data, &to->person);
    if (err != TALLY_OK || to->person == POLICY_NOBODY) return err;
    /* An approval that does not count is left without roles. */
    if (!found || compromised) return TALLY_OK;
    if (key.revoked && !key.rotated) return TALLY_OK;
    if (is_interested(maker->facts, approval->by)) return TALLY_OK;
    return votes_roles_kept(maker, approval, to->person, &to->roles);
}

const struct approval *recipes_counted(const struct recipe_facts *recipe, uint32_t number)
{
    return (recipe->counted >> number & 1) != 0 ? &recipe->entry.approvals[number] : NULL;
}

enum tally_err recipes_view(struct view_maker *maker)
{
    struct recipe_facts *recipe = maker->facts->recipe;
    struct policy_view *view = &maker->to->view;
    enum tally_err err = TALLY_OK;

    if (recipe == NULL || event_recipe(maker->event) == NULL) return TALLY_OK;
    for (uint32_t i = 0; i < recipe->entry.approvals_count && err == TALLY_OK; i++)
        err = view_approval(maker, &recipe->entry.approvals[i], &recipe->approvals[i]);
    for (uint32_t i = 0; i < recipe->proposal.recipe.suites_count && err == TALLY_OK; i++) {
        const struct recipe_suite *suite = &recipe->proposal.recipe.suites[i];
        const struct tally_hash test =
            test_id_of((uint8_t)suite->category, text_bytes(suite->suite), &suite->digest);

        err = hashes_add(maker->entries->arena, &maker->recipe_tests, &test);
    }
    if (err != TALLY_OK) return err;
    view->by_recipe = true;
    view->recipe_approvals = recipe->approvals;
    view->recipe_approvals_count = recipe->entry.approvals_count;
    return view_parties(maker, recipe->entry.by.items, recipe->entry.by.count,
                        &view->requesters);
}

/* ---- automatic approvals --------------------------------------------------------------- */

static void check_scope(struct match *match, const struct policy_view *view)
{
    const struct recipe *recipe = match->recipe;
    const struct event *event = match->event;
    const char *environment = match->facts->recipe->proposal.environment;

    if (strcmp(event->actor, recipe->service) != 0)
        MATCH_FAULT(match, RULE_RECIPE_SCOPE, "only %s may use the recipe", recipe->service);
    if (strcmp(event->environment, environment) != 0)
        MATCH_FAULT(match, RULE_RECIPE_SCOPE, "the recipe is for environment/%s", environment);
    if (!recipe_patterns_match(&recipe->models, "", match->model))
        MATCH_FAULT(match, RULE_RECIPE_SCOPE, "the recipe does not cover model/%s",
                    match->model);
    if (view->tier == 0 || (uint32_t)view->tier > recipe->tier)
        MATCH_FAULT(match, RULE_RECIPE_SCOPE,
                    "the version has the risk tier %s, but the recipe's highest tier is %s",
                    policy_word_text(POLICY_WORD_TIER, view->tier),
                    policy_word_text(POLICY_WORD_TIER, recipe->tier));
}

static enum tally_err check_approvers(struct match *match,
                                      const struct decide_governed *governed)
{
    struct recipe_facts *recipe = match->facts->recipe;
    char why[POLICY_TEXT_SIZE];
    enum tally_err err = TALLY_OK;

    recipe->counted = policy_recipe_counted(governed->policy, governed->view, why);
    if (recipe->counted == 0) MATCH_FAULT(match, RULE_RECIPE_UNAPPROVED, "%s", why);
    for (uint32_t i = 0; i < recipe->entry.approvals_count && err == TALLY_OK; i++)
        if ((recipe->counted >> i & 1) != 0)
            err = authorisation_add_record(match->facts, recipe->entry.approvals[i].index);
    return err;
}

/* A renewal would otherwise let the service replace a result that somebody else retracted. */
static enum tally_err check_retractions(struct match *match, const struct registration *version,
                                        const struct terms *terms)
{
    const struct tally_hash *list = registration_results(version);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < terms->passes_count && err == TALLY_OK; i++) {
        const struct approval_pass *pass = &terms->passes[i];
        struct result result;
        uint32_t number;
        bool retracted = false;

        err = retracted_get(match->entries, &pass->event, &retracted, NULL);
        if (err != TALLY_OK || !retracted) continue;
        err = result_find(match->entries, list, &pass->event, &result, &number);
        if (result.index == 0 && inquiry_has(&match->inquiry, FEATURE_RESULT_ARCHIVES))
            result.retractor = "somebody";
        if (result.retractor[0] != '\0' && strcmp(result.retractor, match->event->actor) != 0)
            MATCH_FAULT(match, RULE_RECIPE_HISTORY,
                        "%s retracted a result that the version's approval depends on "
                        "(record %" PRIu64 ")",
                        result.retractor, pass->index);
    }
    return err;
}

/* A recipe never reverses what people have decided or reported about the version. */
static enum tally_err check_history(struct match *match, const struct registration *version,
                                    const struct concerns *concerns)
{
    static const char *const reports[FINDING_KIND_LAST + 1] = {
        [FINDING_DEPRECATION] = "a deprecation",
        [FINDING_REJECTION] = "a rejection",
        [FINDING_ROLLBACK] = "a rollback",
        [FINDING_BREACH] = "a monitoring breach",
        [FINDING_INCIDENT] = "an open incident",
        [FINDING_APPROVAL_WITHDRAWN] = "the withdrawal of an approval",
        [FINDING_RETIREMENT] = "a retirement",
        [FINDING_STOPPING_ROLLBACK] = "a rollback"};
    const struct event *event = match->event;
    struct terms terms;
    uint64_t withdrawal = 0;
    enum tally_err err =
        terms_get(match->entries, event->subject, text_bytes(event->environment), &terms);

    if (err == TALLY_OK)
        err =
            twins_newest_finding(match->entries, event->subject, text_bytes(event->environment),
                                 1U << FINDING_APPROVAL_WITHDRAWN, &withdrawal);
    if (err == TALLY_OK) err = check_retractions(match, version, &terms);
    if (err == TALLY_OK && terms.changed_index != 0 && !terms_automatic(&terms))
        MATCH_FAULT(match, RULE_RECIPE_HISTORY,
                    "the version's approval was %s (record %" PRIu64 ")",
                    match->facts->stage.approved ? "given without a recipe" : "withdrawn",
                    terms.changed_index);
    if (withdrawal != 0)
        MATCH_FAULT(match, RULE_RECIPE_HISTORY,
                    "the approval of a version with the same behaviour was withdrawn (record "
                    "%" PRIu64 ")",
                    withdrawal);
    for (uint32_t i = 0; i < concerns->count && err == TALLY_OK; i++) {
        const struct concern *concern = &concerns->items[i];
        const struct finding *finding = concern->finding;
        bool spared = concern->item != concerns->provenance.items;

        if (provenance_runs_on(&concerns->provenance, concern->item) &&
            !concern->of_other_behaviour)
            err = adverse_answered(&match->inquiry, concerns, concern,
                                   text_bytes(event->environment), 0, &spared);
        if (!spared && reports[finding->kind] != NULL)
            MATCH_FAULT(match, RULE_RECIPE_HISTORY,
                        "%s concerns the version's weights (record %" PRIu64 ")",
                        reports[finding->kind], finding->index);
    }
    return err;
}

static enum tally_err check_version(struct match *match, const struct decide_governed *governed)
{
    const char *version = match->event->subject, *model = version + strlen("model/");
    struct registration registration;
    struct concerns concerns = {.count = 0};
    const char *sibling = NULL;
    enum tally_err err = registration_get(match->entries, version, &registration);

    (void)snprintf(match->model, sizeof match->model, "%.*s", (int)strcspn(model, "/"), model);
    check_scope(match, governed->view);
    if (err == TALLY_OK)
        err = concerns_find(&match->inquiry, version, &registration, &concerns);
    if (err == TALLY_OK) err = check_approvers(match, governed);
    if (err == TALLY_OK) err = match_origin(match, concerns.provenance.items);
    if (err == TALLY_OK) check_identifier(match, &concerns.provenance);
    if (err == TALLY_OK) err = match_results(match, registration_results(&registration));
    /* One changed byte makes another application, so people must judge if it is a remedy. */
    if (err == TALLY_OK)
        err = applications_faulted(&match->inquiry, version, &registration, &sibling);
    if (sibling != NULL) match_fault(match, RULE_RECIPE_HISTORY, sibling);
    return err == TALLY_OK ? check_history(match, &registration, &concerns) : err;
}

enum tally_err recipes_gather_match(const struct event *event, struct facts *facts)
{
    const struct decide_governed *governed = &facts->facts.governed;

    if (facts->recipe == NULL || event_recipe(event) == NULL || !facts->subject.registered)
        return TALLY_OK;
    struct match match = match_of(event, facts);
    if (governed->policy != NULL && !governed->too_many)
        return match_end(&match, check_version(&match, governed));
    match_fault(&match, RULE_RECIPE_UNAPPROVED, "no policy decides the event");
    return TALLY_OK;
}

bool recipes_matched(const struct decide_recipe *recipe)
{
    for (uint32_t i = 0; i < RECIPE_RULES; i++)
        if (recipe->faults[i] != NULL) return false;
    return true;
}

void recipes_decide(const struct decide_recipe *recipe, struct failures *failures)
{
    for (uint32_t i = 0; i < RECIPE_RULES; i++)
        deny_if(failures, recipe->faults[i] != NULL, (enum rule)(RULE_RECIPE_ABSENT + i));
}

/* ---- state changes --------------------------------------------------------------------- */

enum tally_err recipes_terms(const struct facts *facts, struct terms *terms)
{
    struct recipe_facts *recipe = facts->recipe;
    struct arena *arena = facts->entries->arena;

    if (recipe == NULL) return TALLY_OK;
    terms->recipe = recipe->path;
    terms->premises.tier_max = (uint8_t)recipe->proposal.recipe.tier;
    terms->voters = arena_zalloc(arena, RECIPE_APPROVALS_MAX, sizeof *terms->voters);
    if (terms->voters == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < recipe->entry.approvals_count; i++) {
        const struct approval *approval = &recipe->entry.approvals[i];

        if ((recipe->counted >> i & 1) != 0)
            terms->voters[terms->voters_count++] =
                (struct voter){(const char *)approval->by.data, approval->index};
    }
    for (uint32_t i = 0; i < recipe->proposal.recipe.suites_count; i++) {
        const struct recipe_suite *suite = &recipe->proposal.recipe.suites[i];
        const struct policy_clause clause = {POLICY_CLAUSE_EVIDENCE,
                                             .evidence = need_of(suite)};
        struct requirements *all = &terms->requirements;

        /* Each suite adds one requirement. */
        recipe->passes[i].requirement = (uint16_t)(all->count + 1);
        if (terms_add_pass(arena, terms, &recipe->passes[i]) != TALLY_OK ||
            requirements_add(&facts->in_force->policy, &clause, arena, all) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
        struct requirement *added = &all->items[all->count - 1];

        added->recorder = suite->evaluator;
        added->tests = suite->digest;
        added->need = NULL; /* match_results() has found its result */
    }
    return TALLY_OK;
}

enum tally_err recipes_change(const struct event *event, struct facts *facts)
{
    struct recipe_facts *recipe = facts->recipe;

    if (event->type == EVENT_RECIPE_PROPOSED) {
        const struct recipe_entry entry = {.proposal = event->bytes, .by = facts->parties};

        return recipe_entry_put(facts->entries, event->subject, &entry);
    }
    if (event->type != EVENT_RECIPE_APPROVED) return store_origin(event, facts);
    recipe->entry.approvals[recipe->position] =
        (struct approval){.event = event->hash,
                          .key_id = facts->actor_key,
                          .time_ms = facts->govern->time_ms,
                          .index = facts->govern->index,
                          .by = text_bytes(event->actor)};
    if (recipe->position == recipe->entry.approvals_count) recipe->entry.approvals_count++;
    return recipe_entry_put(facts->entries, event->subject, &recipe->entry);
}
