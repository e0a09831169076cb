/* Collects the remarks of a dry run, and makes those about grants, names and inputs.
 *
 * Grants and names are judged by the stored state. The event is then applied to an overlay, one
 * function for its type judges the state after it, and changes.c compares the two states. If a
 * flush overtakes the overlay, the collection starts again. A remark never changes a decision,
 * so a failure of the search becomes a remark too. Each scan and the list have a limit. */
#include "ledger/remarks/remarks.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/text/duration.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_fields.h"
#include "formats/event/event_values.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/person.h"
#include "governance/eligibility/corrected.h"
#include "governance/rule_table/rules.h"
#include "ledger/storage/codec.h"
#include "ledger/views/version_inputs.h"

/* ---- roles, holds, erasures and recipes that achieve nothing ---- */

static void tell_if_ended(struct remarks *remarks, const char *what, uint64_t until_ms)
{
    if (until_ms != 0 && until_ms <= remarks->govern->time_ms)
        remarks_add(remarks, "%s ends at a time that has already passed, so it has no effect",
                    what);
}

/* A role can be granted with several scopes, and a revocation takes only one of them. */
static void tell_role_kept(struct remarks *remarks)
{
    const struct principal *principal = &remarks->facts->target;
    const char *name = remarks->event->role.role, *scope = remarks->event->role.scope;

    for (uint32_t i = 0; i < principal->roles_count; i++) {
        const struct held_role *role = &principal->roles[i];

        if (!bytes_equal(role->name, text_bytes(name)) || role_is(role, name, scope) ||
            !role_is_live(role, remarks->govern->time_ms) ||
            (scope[0] != '\0' && !role_covers(role->scope, scope)))
            continue;
        remarks_add(remarks, "%s keeps the role %s through another grant, %s%.*s",
                    remarks->event->subject, name,
                    role->scope.size == 0 ? "which has no scope" : "with the scope ",
                    (int)role->scope.size, (const char *)role->scope.data);
    }
}

static bool accepts_recipes(const struct in_force *in_force)
{
    for (uint32_t i = 0; in_force->version > 0 && i < in_force->policy.rules_count; i++)
        for (uint32_t k = 0; k < in_force->policy.rules[i].clauses_count; k++)
            if (in_force->policy.rules[i].clauses[k].type == POLICY_CLAUSE_RECIPE) return true;
    return false;
}

static enum tally_err tell_unerasable(struct remarks *remarks)
{
    struct decide_erasure erasure = remarks->facts->facts.erasure;
    const enum tally_err err = erasures_duties(&remarks->before, remarks->event->subject,
                                               remarks->govern->time_ms, true, &erasure);
    const char *why = erasure.held       ? "a hold covers the subject"
                      : erasure.retained ? "a retention period covers the subject"
                      : erasure.early    ? "its earliest time is in the future"
                                         : NULL;

    if (why != NULL) remarks_add(remarks, "the erasure cannot be executed at present: %s", why);
    return err;
}

static enum tally_err remarks_of_grant(struct remarks *remarks)
{
    const struct event *event = remarks->event;

    switch (event->type) {
    case EVENT_ROLE_GRANTED:
        tell_if_ended(remarks, "the role", event->role.expires_ms);
        break;
    case EVENT_ROLE_REVOKED:
        tell_role_kept(remarks);
        break;
    case EVENT_HOLD_PLACED:
        tell_if_ended(remarks, "the hold", event->hold_placed.until_ms);
        break;
    case EVENT_RETENTION_SET:
        tell_if_ended(remarks, "the retention period", event->retention_set.keep_until_ms);
        break;
    case EVENT_ERASURE_REQUESTED:
        return tell_unerasable(remarks);
    case EVENT_RECIPE_PROPOSED:
    case EVENT_RECIPE_APPROVED:
        if (!accepts_recipes(&remarks->govern->policy))
            remarks_add(remarks, "no policy in force accepts recipes, so the recipe cannot "
                                 "approve a version at present");
        break;
    default:
        break;
    }
    return TALLY_OK;
}

/* ---- names that are not registered ---- */

/* The rules allow such names, because a subject may be registered later, but most of them are
 * typing mistakes. */

enum { PATH_SIZE = 2 * LIMIT_SUBJECT_SIZE, TYPO_STEPS = 2 };

struct search {
    const char *path; /* that is looked for */
    const char *stem; /* comes between the tag and the rest of a key */
    bool any;         /* stop at the first registered subject */
    bool found;       /* with `any`: there is one, or too many keys to tell */
    uint32_t seen;
    size_t steps; /* from `path` to `nearest` */
    char nearest[PATH_SIZE];
};

static bool visit_subject(void *context, struct bytes key, struct bytes value)
{
    struct search *search = context;
    struct subject_state state = {.registered = true};
    char path[PATH_SIZE];

    if (search->seen++ == REMARKS_SCAN_MAX) {
        search->found = true;
        return false;
    }
    if (key.data[0] == 's' && (!subject_state_decode(value, &state) || !state.registered))
        return true;
    search->found = true;
    (void)snprintf(path, sizeof path, "%s%.*s", search->stem, (int)key.size - 1,
                   (const char *)key.data + 1);
    const size_t steps = text_distance(search->path, path, search->steps);

    if (steps < search->steps) {
        search->steps = steps;
        memcpy(search->nearest, path, sizeof path);
    }
    return !search->any;
}

/* Visit the subjects that begin with `prefix`. Principals have entries of their own, which
 * include those of the genesis. */
static enum tally_err scan_subjects(const struct remarks *remarks, struct bytes prefix,
                                    struct search *search)
{
    const bool principals = bytes_skip(&prefix, text_bytes("principal/"));

    search->stem = principals ? "principal/" : "";
    return remarks_scan(remarks, principals ? 'p' : 's', prefix, visit_subject, search);
}

static enum tally_err is_registered(const struct remarks *remarks, const char *path,
                                    bool *ret_registered)
{
    const enum event_subject_kind kind = event_subject_kind(path, NULL);
    struct subject_state state;

    if (kind == SUBJECT_PRINCIPAL) {
        struct principal *principal = arena_alloc(remarks->before.arena, sizeof *principal);

        if (principal == NULL) return TALLY_E_NO_MEMORY;
        return principal_get(&remarks->before, path, ret_registered, principal);
    }
    const enum tally_err err = subject_state_of(&remarks->before, path, &state);
    /* No event registers these two kinds, and the genesis can contain a policy. */
    *ret_registered = state.registered || kind == SUBJECT_POLICY ||
                      (kind == SUBJECT_LEDGER && state.events > 0);
    return err;
}

/* Does a subject, a scope, or a scope that ends in '*' cover anything that is registered? A
 * scope such as `dataset` or `model/m/version` stands for a whole kind of subjects. */
static enum tally_err covers_any(const struct remarks *remarks, const char *path,
                                 bool *ret_covers)
{
    const size_t size = strlen(path);
    struct search search = {.path = path, .any = true};
    char other[PATH_SIZE];

    *ret_covers = false;
    if (size > LIMIT_SUBJECT_SIZE) return TALLY_OK;
    if (path[size - 1] == '*') {
        const enum tally_err err = scan_subjects(remarks, bytes_of(path, size - 1), &search);

        *ret_covers = search.found || path[size - 2] == '/';
        return err;
    }
    (void)snprintf(other, sizeof other, "%s/x", path);
    if (event_subject_kind(other, NULL) == SUBJECT_NONE)
        return is_registered(remarks, path, ret_covers);
    *strrchr(other, '/') = '\0';
    char *last = strrchr(other, '/');

    *ret_covers = last == NULL;
    if (last == NULL) return TALLY_OK;
    *last = '\0';
    return is_registered(remarks, other, ret_covers);
}

/* Append "; did you mean ...?" if a registered subject resembles `path`. */
static enum tally_err put_nearest(const struct remarks *remarks, const char *path,
                                  struct text *text)
{
    struct search search = {.path = path, .steps = TYPO_STEPS + 1};
    const size_t kind_size = strcspn(path, "/");
    enum tally_err err = TALLY_OK;

    if (kind_size < LIMIT_SUBJECT_SIZE && path[kind_size] == '/')
        err = scan_subjects(remarks, bytes_of(path, kind_size + 1), &search);
    if (search.nearest[0] != '\0') text_put(text, "; did you mean %s?", search.nearest);
    return err;
}

/* `what` says in which capacity the event names `path`. */
static enum tally_err check_name(struct remarks *remarks, const char *what, const char *path)
{
    char nearest[PATH_SIZE + 32];
    struct text text = text_begin(nearest, sizeof nearest);
    bool covers = true;
    enum tally_err err = path[0] == '\0' ? TALLY_OK : covers_any(remarks, path, &covers);

    if (err != TALLY_OK || covers) return err;
    err = put_nearest(remarks, path, &text);
    remarks_add(remarks, "%s: %s %s, so the name has no effect at present%s", what, path,
                strchr(path, '*') == NULL ? "is not registered"
                                          : "matches nothing that is registered",
                text.at > 0 ? nearest : "; check its spelling");
    return err;
}

static enum tally_err check_name_in(struct remarks *remarks, const char *what, const char *kind,
                                    const char *name)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", kind, name);
    return check_name(remarks, what, path);
}

/* ---- the names in an event ---- */

/* Every single field that holds a subject or a scope. */
static enum tally_err check_fields(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    const struct event_message *message = event_payload(event->type);
    struct event_value values[POLICY_FIELDS_MAX];
    uint32_t count = 0;
    enum tally_err err =
        event_values(event->bytes, remarks->before.arena, values, POLICY_FIELDS_MAX, &count);

    for (size_t i = 0; i < message->fields_count && err == TALLY_OK; i++) {
        const struct event_field *field = &message->fields[i];

        if (field->form != FORM_SUBJECT && field->form != FORM_SCOPE) continue;
        for (uint32_t k = 0; k < count && err == TALLY_OK; k++)
            if (strcmp(values[k].name, field->name) == 0 && values[k].text != NULL)
                err = check_name(remarks, field->name, values[k].text);
    }
    if (err != TALLY_OK || event->environment == NULL || event->environment[0] == '\0')
        return err;
    return check_name_in(remarks, "environment", "environment", event->environment);
}

static enum tally_err check_recipe(struct remarks *remarks, const struct recipe *recipe)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < recipe->models.count && err == TALLY_OK; i++)
        err = check_name_in(remarks, "models", "model", recipe->models.items[i]);
    /* A pattern for data sets is meant for those that will be registered. */
    for (uint32_t i = 0; i < recipe->datasets.count && err == TALLY_OK; i++)
        if (strpbrk(recipe->datasets.items[i], "{*") == NULL)
            err = check_name_in(remarks, "datasets", "dataset", recipe->datasets.items[i]);
    for (uint32_t i = 0; i < recipe->registrars.count && err == TALLY_OK; i++)
        err = check_name(remarks, "registrars", recipe->registrars.items[i]);
    for (uint32_t i = 0; i < recipe->suites_count && err == TALLY_OK; i++)
        err = check_name(remarks, "evaluator", recipe->suites[i].evaluator);
    return err;
}

static bool is_environment_kind(const char *name)
{
    for (uint8_t kind = 1; environment_kind_word(kind)[0] != '\0'; kind++)
        if (strcmp(environment_kind_word(kind), name) == 0) return true;
    return false;
}

static void tell_replaced_policy(struct remarks *remarks)
{
    const struct governance *governance = &remarks->facts->governance;
    const struct in_force *in_force = &remarks->govern->policy;
    const uint64_t delay_ms = remarks->event->policy_published.delay_ms;
    struct tally_hash digest;

    if (!level_has(governance->level, FEATURE_PENDING_POLICY_REPLACED) ||
        governance->effective_ms <= remarks->govern->time_ms)
        return;
    policy_digest(remarks->event->policy_published.policy, &digest);
    if (in_force->version != 0 && hash_equal(&digest, &in_force->digest))
        remarks_add(remarks,
                    "the event cancels the pending version %llu of the policy; the rules in "
                    "force stay the same",
                    (unsigned long long)governance->newest);
    else
        remarks_add(remarks,
                    "the event replaces the pending version %llu of the policy, which never "
                    "takes effect; the new version takes effect %s%s",
                    (unsigned long long)governance->newest,
                    delay_ms == 0 ? "at once, because it has no delay"
                                  : DURATION_TEXT(delay_ms),
                    delay_ms == 0 ? "" : " after this event");
}

static enum tally_err check_policy(struct remarks *remarks)
{
    struct policy policy;
    char what[LIMIT_SUBJECT_SIZE];
    enum tally_err err = policy_decode(remarks->event->policy_published.policy,
                                       remarks->before.arena, &policy, remarks->before.diag);

    tell_replaced_policy(remarks);
    for (uint32_t i = 0; err == TALLY_OK && i < policy.environments_count; i++)
        if (!is_environment_kind(policy.environments[i]))
            err = check_name_in(remarks, "the policy's environments", "environment",
                                policy.environments[i]);
    for (uint32_t i = 0; err == TALLY_OK && i < policy.rules_count; i++) {
        const struct policy_rule *rule = &policy.rules[i];

        (void)snprintf(what, sizeof what, "the subjects of the rule %s", rule->name);
        for (uint32_t k = 0; k < rule->match.subjects_count && err == TALLY_OK; k++)
            err = check_name(remarks, what, rule->match.subjects[k]);
    }
    return err;
}

/* Any suite may be recorded, so only one that resembles a required suite gets a remark. */
static void check_suite(struct remarks *remarks, const char *suite)
{
    const struct policy *policy = &remarks->govern->policy.policy;
    const char *near = NULL;

    for (uint32_t i = 0; remarks->govern->policy.version > 0 && i < policy->rules_count; i++) {
        for (uint32_t k = 0; k < policy->rules[i].clauses_count; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (clause->type != POLICY_CLAUSE_EVIDENCE ||
                text_bytes(clause->evidence.suite).size == 0)
                continue;
            if (strcmp(clause->evidence.suite, suite) == 0) return;
            if (text_distance(suite, clause->evidence.suite, TYPO_STEPS + 1) <= TYPO_STEPS)
                near = clause->evidence.suite;
        }
    }
    if (near != NULL)
        remarks_add(remarks,
                    "suite: the policy in force does not name the suite %s; did you mean %s?",
                    suite, near);
}

static enum tally_err remarks_of_names(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    struct subject_state state = remarks->facts->subject;

    subjects_change_state(event, remarks->govern->index, &state);
    enum tally_err err =
        state.registered ? TALLY_OK : check_name(remarks, "subject", event->subject);

    /* Removing what a mistyped name created needs the same name. */
    if (event->type == EVENT_ROLE_REVOKED || event->type == EVENT_ALIAS_REMOVED) return err;
    if (err == TALLY_OK) err = check_fields(remarks);
    if (err != TALLY_OK) return err;
    if (event->type == EVENT_RECIPE_PROPOSED) return check_recipe(remarks, &event->recipe);
    if (event->type == EVENT_POLICY_PUBLISHED) return check_policy(remarks);
    if (event->type == EVENT_EVALUATION_RECORDED) check_suite(remarks, event->judged.suite);
    if (event->type != EVENT_DELEGATION_GRANTED) return TALLY_OK;
    for (uint32_t i = 0; i < event->delegation_granted.scopes_count && err == TALLY_OK; i++)
        err = check_name(remarks, "scope", event->delegation_granted.scopes[i]);
    return err;
}

/* ---- inputs with findings ---- */

static void tell_inherited(struct remarks *remarks, const struct concerns *concerns,
                           const struct concern *concern)
{
    static const char *const states[] = {[FINDING_REVOCATION] = "revoked",
                                         [FINDING_QUARANTINE] = "in quarantine",
                                         [FINDING_WITHDRAWAL] = "withdrawn"};
    const struct finding *finding = concern->finding;
    const char *subject = remarks->event->subject;
    char line[2 * LIMIT_SUBJECT_SIZE + 80];
    struct text advice = text_begin(line, sizeof line);

    if (level_has(remarks->facts->governance.level, FEATURE_DATA_SET_OVERRIDES))
        text_put(&advice,
                 ", or have two people exempt it with 'tally override --subject=%s --for=%s'",
                 finding->subject, subject);
    remarks_add(remarks,
                "%s %s %s, which is %s (record %llu), so it inherits that finding; "
                "leave these data out%s",
                subject,
                concern->item == concerns->provenance.items ? "has data of"
                : concern->item->what == ITEM_DATA          ? "is derived from data of"
                                                            : "is derived from",
                finding->subject, states[finding->kind], (unsigned long long)finding->index,
                line);
}

static void tell_if_long(struct remarks *remarks, const struct provenance *provenance)
{
    const uint32_t level = remarks->facts->governance.level;
    char advice[PROVENANCE_ADVICE_SIZE];

    if (level_has(level, FEATURE_FINDING_AUTHORITY) &&
        provenance_advice(provenance_counted(provenance, level), level, advice))
        remarks_add(remarks, "%s %s", remarks->event->subject, advice);
}

/* The findings that a new data set or version inherits from its inputs. */
static enum tally_err remarks_of_data_set(struct remarks *remarks)
{
    const char *subject = remarks->event->subject;
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(&remarks->after, remarks->govern->time_ms, &inquiry);

    if (err == TALLY_OK) err = concerns_find(&inquiry, subject, NULL, &concerns);
    if (err == TALLY_OK) tell_if_long(remarks, &concerns.provenance);
    for (uint32_t i = 0; i < concerns.count && err == TALLY_OK; i++)
        if (version_inputs_inherited(&concerns, i))
            tell_inherited(remarks, &concerns, &concerns.items[i]);
    return err;
}

/* Describe the first quarantine or withdrawal of an input that is in effect. *ret_text is NULL
 * if there is none. */
static enum tally_err find_unusable(const struct entries *entries, uint64_t time_ms,
                                    const char *subject,
                                    const struct registration *registration,
                                    const char **ret_text)
{
    const uint32_t unusable =
        REASON(INPUT_QUARANTINED) | REASON(DATA_QUARANTINED) | REASON(DATA_WITHDRAWN);
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(entries, time_ms, &inquiry);

    *ret_text = NULL;
    if (err != TALLY_OK || !level_has(inquiry.governance.level, FEATURE_FINDING_AUTHORITY))
        return err;
    err = concerns_find(&inquiry, subject, registration, &concerns);
    for (uint32_t i = 0; i < concerns.count && err == TALLY_OK && *ret_text == NULL; i++)
        if ((unusable >> concerns.items[i].reason & 1U) != 0 &&
            concern_in_effect(&concerns.items[i], time_ms))
            *ret_text = concern_text(&inquiry, &concerns, &concerns.items[i]);
    return inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

static enum tally_err remarks_of_version(struct remarks *remarks)
{
    const char *version = remarks->event->subject, *text = NULL;
    struct registration registration;
    enum tally_err err = registration_get(&remarks->after, version, &registration);

    tell_if_long(remarks, &remarks->facts->usage.provenance);
    if (err == TALLY_OK && registration.index != 0)
        err = find_unusable(&remarks->after, remarks->govern->time_ms, version, &registration,
                            &text);
    if (err == TALLY_OK && text != NULL)
        remarks_add(remarks, "%s cannot be approved at present: %s", version, text);
    return err == TALLY_OK ? remarks_of_training_class(remarks) : err;
}

/* ---- the inputs for which an event is denied ---- */

static enum tally_err put_unusable(const struct remarks *remarks, struct text *text)
{
    const struct event *event = remarks->event;
    struct registration registration = remarks->facts->registration;
    const char *cause = NULL;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_STAGE_TRANSITIONED)
        err = registration_get(&remarks->before, event->subject, &registration);
    else if (event->type != EVENT_RUN_STARTED)
        return TALLY_OK;
    if (err == TALLY_OK)
        err = find_unusable(&remarks->before, remarks->govern->time_ms, event->subject,
                            &registration, &cause);
    if (cause != NULL) text_put(text, "%s%s", text->at == 0 ? "" : "; ", cause);
    return err;
}

static enum tally_err put_unknown(const struct remarks *remarks,
                                  const struct event_subjects *named, struct text *text)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < named->count && err == TALLY_OK; i++) {
        struct registration data;

        err = registration_get(&remarks->before, named->items[i], &data);
        if (err != TALLY_OK || data.index != 0) continue;
        text_put(text, "%s%s is not registered", text->at == 0 ? "" : "; ", named->items[i]);
        err = put_nearest(remarks, named->items[i], text);
    }
    return err;
}

enum tally_err remarks_name_inputs(struct store *store, const struct govern *govern,
                                   const struct event *event, const struct facts *facts,
                                   const struct ledger_event_result *result,
                                   const char **ret_text)
{
    const struct remarks remarks = {.store = store,
                                    .govern = govern,
                                    .event = event,
                                    .facts = facts,
                                    .before = govern->entries};
    char joined[2048];
    struct text text = text_begin(joined, sizeof joined);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < result->failed_rules_count && err == TALLY_OK; i++) {
        if (result->failed_rules[i] == RULE_INPUT_WITHDRAWN)
            err = put_unusable(&remarks, &text);
        if (result->failed_rules[i] != RULE_DATASET_UNKNOWN) continue;
        err = put_unknown(&remarks, &event->derived_from, &text);
        if (err == TALLY_OK) err = put_unknown(&remarks, &event->shares_files_with, &text);
    }
    *ret_text = NULL;
    if (err != TALLY_OK || text.at == 0) return err;
    *ret_text = arena_strdup(govern->entries.arena, joined);
    return *ret_text == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- collecting ---- */

enum { REMARK_SIZE = 960, TRIES = 8 };

/* Returns a copy that lives as long as the result. NULL becomes "". */
static const char *keep(struct remarks *remarks, const char *text)
{
    struct bytes whole = text_bytes(text == NULL ? "" : text);

    while (!bytes_utf8(whole.data, whole.size)) whole.size--; /* a character was cut */
    const char *copy = (const char *)arena_copy(remarks->govern->entries.arena, whole).data;

    if (copy == NULL) remarks->out_of_memory = true;
    return copy;
}

__attribute__((format(printf, 3, 0))) static void
add_remark(struct remarks *remarks, const struct tally_remark_facts *facts, const char *format,
           va_list arguments)
{
    const uint32_t index = remarks->count++;
    char text[REMARK_SIZE];

    if (index >= REMARKS_MAX) return;
    (void)vsnprintf(text, sizeof text, format, arguments);
    remarks->items[index] = keep(remarks, text);
    remarks->item_facts[index] = (struct tally_remark_facts){
        .kind = facts->kind,
        .stops = facts->stops,
        .subject = keep(remarks, facts->subject),
        .environment = keep(remarks, facts->environment),
    };
}

void remarks_add(struct remarks *remarks, const char *format, ...)
{
    const struct tally_remark_facts facts = {.kind = REMARK_ADVICE};
    va_list arguments;

    va_start(arguments, format);
    add_remark(remarks, &facts, format, arguments);
    va_end(arguments);
}

void remarks_add_incomplete(struct remarks *remarks, const char *format, ...)
{
    const struct tally_remark_facts facts = {.kind = REMARK_ADVICE, .stops = true};
    va_list arguments;

    va_start(arguments, format);
    add_remark(remarks, &facts, format, arguments);
    va_end(arguments);
}

void remarks_add_change(struct remarks *remarks, const struct tally_remark_facts *facts,
                        const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    add_remark(remarks, facts, format, arguments);
    va_end(arguments);
}

enum tally_err remarks_scan(const struct remarks *remarks, char tag, struct bytes prefix,
                            store_visit *visit, void *context)
{
    const struct bytes key = codec_bytes(KEY_OF_BYTES(tag, prefix.data, prefix.size));

    return store_scan(remarks->store, STORE_STATE, key, key, visit, context,
                      remarks->before.diag);
}

/* A correction that makes an environment less strict. */
static enum tally_err judge_kind(struct remarks *remarks)
{
    const char *subject = remarks->event->subject;
    const uint8_t after = (uint8_t)remarks->event->correction_recorded.kind;
    struct setting setting;
    uint8_t before = 0;
    enum tally_err err = setting_get(&remarks->before, subject, &setting);

    if (err == TALLY_OK) err = corrected_kind(&remarks->before, &setting, UINT64_MAX, &before);
    if (err == TALLY_OK && after < before)
        remarks_add(
            remarks,
            "the correction lowers the kind of %s from %s to %s, so new approvals there "
            "are no longer subject to the rules that match it only by its former kind",
            subject, environment_kind_word(before), environment_kind_word(after));
    return err;
}

/* Judge the event by the state after it. */
static enum tally_err judge_outcome(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    switch (event->type) {
    case EVENT_APPROVAL_REQUESTED:
    case EVENT_APPROVAL_GRANTED:
        return remarks_of_request(remarks);
    case EVENT_STAGE_TRANSITIONED:
    case EVENT_ALIAS_SET:
    case EVENT_DEPLOYMENT_STARTED:
    case EVENT_DEPLOYMENT_ACTIVATED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return remarks_of_start(remarks);
    case EVENT_CORRECTION_RECORDED:
        if (event->correction_recorded.kind != 0) return judge_kind(remarks);
        if (event->correction_recorded.data_class != 0)
            return remarks_of_class(remarks, event->correction_recorded.data_class);
        if (!bytes_begin_with(text_bytes(event->correction_recorded.field),
                              text_bytes(EVENT_OVERRIDE)))
            return TALLY_OK;
        return remarks_of_clearing(remarks);
    case EVENT_VERSION_RELEASED:
    case EVENT_DATASET_RELEASED:
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_EVALUATION_RECORDED:
    case EVENT_ATTESTATION_ATTACHED:
        return remarks_of_clearing(remarks);
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_REVOKED:
    case EVENT_VERSION_RETIRED:
    case EVENT_DATASET_QUARANTINED:
        return remarks_of_stop(remarks);
    case EVENT_MODEL_ARCHIVED:
        return remarks_of_archive(remarks);
    case EVENT_INCIDENT_OPENED:
        return remarks_of_incident(remarks);
    case EVENT_BREAKGLASS_REVIEWED:
        return remarks_of_review(remarks);
    case EVENT_DATASET_REGISTERED: {
        const enum tally_err err = remarks_of_class(remarks, event->stated_class);

        return err == TALLY_OK ? remarks_of_data_set(remarks) : err;
    }
    case EVENT_RETENTION_SET:
        if (event->retention_set.data_class != 0 &&
            level_has(remarks->facts->governance.level, FEATURE_DATA_CLASSES))
            remarks_add(remarks,
                        "the data class of a retention period has no effect on approvals "
                        "or the inventory; 'tally correct' sets the class of a data set");
        return TALLY_OK;
    case EVENT_RUN_STARTED:
        tell_if_long(remarks, &remarks->facts->usage.provenance);
        return remarks_of_training_class(remarks);
    case EVENT_VERSION_REGISTERED:
        return remarks_of_version(remarks);
    case EVENT_BASE_MODEL_STATUS:
        if (event_releases(event)) return remarks_of_clearing(remarks);
        return event->bytes_changed.status >= STATUS_REVOKED ? remarks_of_stop(remarks)
                                                             : TALLY_OK;
    case EVENT_MONITORING_REPORTED:
        return event->monitoring.outcome != OUTCOME_BREACH ? remarks_of_report(remarks)
                                                           : TALLY_OK;
    default:
        return TALLY_OK;
    }
}

/* TALLY_E_BUSY: a flush has overtaken the overlay, and the caller may start again. */
static enum tally_err find_remarks(struct remarks *remarks, const struct batch *batch)
{
    const struct entries *before = &remarks->before;
    struct overlay overlay = {.count = 0};

    remarks->count = 0;
    remarks->changes_approved = false;
    arena_reset(before->arena);
    struct overlay_view *view = arena_zalloc(before->arena, 1, sizeof *view);
    enum tally_err err = view == NULL ? TALLY_E_NO_MEMORY : remarks_of_names(remarks);

    if (remarks->facts->failure_text != NULL &&
        remarks->event->type != EVENT_STAGE_TRANSITIONED)
        remarks_add(remarks, "%s; your own roles allow the event, so it has its usual effect",
                    remarks->facts->failure_text);
    if (remarks->facts->facts.trust.lock_out)
        remarks_add(remarks,
                    "after this declaration, the remaining administrators may be unable "
                    "to publish a policy or to declare another key compromised; the "
                    "root keys can appoint others with --as-root");
    if (err == TALLY_OK) err = remarks_of_grant(remarks);
    if (err == TALLY_OK)
        err = overlay_build(remarks->store, batch, remarks->options.decided,
                            remarks->govern->time_ms, before->arena, &overlay, before->diag);
    if (err != TALLY_OK || overlay.count == 0) return err; /* it may be denied by now */
    view->overlay = &overlay;
    view->stored = before;
    view->after = true;
    remarks->after = overlay_entries(view);
    err = judge_outcome(remarks);
    if (err == TALLY_OK) err = remarks_of_stoppers(remarks);
    if (err == TALLY_OK) err = remarks_of_permissions(remarks);
    if (err == TALLY_OK) remarks_of_consents(remarks, &overlay);
    return err == TALLY_OK ? remarks_of_changes(remarks, &overlay) : err;
}

enum tally_err remarks_find(struct store *store, const struct ledger_effects_options *options,
                            const struct govern *govern, const struct batch *batch,
                            const struct facts *facts, struct ledger_event_result *result)
{
    struct remarks *remarks = arena_alloc(govern->entries.arena, sizeof *remarks);

    if (remarks == NULL) return TALLY_E_NO_MEMORY;
    *remarks = (struct remarks){.store = store,
                                .govern = govern,
                                .event = batch->events,
                                .facts = facts,
                                .before = govern->entries};
    if (options != NULL) remarks->options = *options;
    enum tally_err err = arena_open(0, &remarks->before.arena);

    if (err != TALLY_OK) return err;
    err = TALLY_E_BUSY;
    for (int i = 0; i < TRIES && err == TALLY_E_BUSY; i++) err = find_remarks(remarks, batch);
    arena_close(remarks->before.arena);
    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK) /* the decision is still valid */
        remarks_add_incomplete(
            remarks, "the node could not determine whether the event achieves its purpose: %s",
            tally_err_text(err));
    if (remarks->count > REMARKS_MAX) {
        const uint32_t more = remarks->count - (REMARKS_MAX - 1);

        remarks->count = REMARKS_MAX - 1;
        remarks_add_incomplete(remarks, "%u more remarks are left out", more);
    }
    if (remarks->out_of_memory) return TALLY_E_NO_MEMORY;
    result->remarks = remarks->items;
    result->remark_facts = remarks->item_facts;
    result->remarks_count = remarks->count;
    result->changes_approved = remarks->changes_approved;
    return TALLY_OK;
}
