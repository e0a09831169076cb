/* Remarks on names that are not registered. The rules allow them, because a subject may be
 * registered later, but most of them are typing mistakes. */
#include <stdio.h>

#include "base/text/text.h"
#include "formats/event/event_fields.h"
#include "formats/event/event_values.h"
#include "ledger/remarks/remarks.h"

enum { PATH_SIZE = 2 * LIMIT_SUBJECT_SIZE, TYPO_STEPS = 2 };

/* ---- searching the registered subjects ---- */

struct search {
    const char *path; /* that is looked for */
    const char *stem; /* comes between the tag and the rest of a key */
    bool any;         /* stop at the first registered subject */
    bool found;       /* with `any`: there is one, or too many keys to tell */
    uint32_t seen;
    size_t steps; /* from `path` to `nearest` */
    char nearest[PATH_SIZE];
};

static bool look_at(void *context, struct bytes key, struct bytes value)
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
static enum tally_err scan(const struct remarks *remarks, struct bytes prefix,
                           struct search *search)
{
    const bool principals = bytes_begin_with(prefix, text_bytes("principal/"));

    search->stem = principals ? "principal/" : "";
    if (!principals) return remarks_scan(remarks, 's', prefix, look_at, search);
    return remarks_scan(
        remarks, 'p',
        bytes_of(prefix.data + PRINCIPAL_PREFIX_SIZE, prefix.size - PRINCIPAL_PREFIX_SIZE),
        look_at, search);
}

static enum tally_err is_registered(const struct remarks *remarks, const char *path,
                                    bool *ret_registered)
{
    const enum event_subject_kind kind = event_subject_kind(path, NULL);
    struct subject_state state;
    bool found = false;
    enum tally_err err;

    if (kind == SUBJECT_PRINCIPAL) {
        struct principal *principal = arena_alloc(remarks->before.arena, sizeof *principal);

        if (principal == NULL) return TALLY_E_NO_MEMORY;
        return principal_get(&remarks->before, path, ret_registered, principal);
    }
    err = subject_state_find(&remarks->before, path, strlen(path), &found, &state);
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
        const enum tally_err err = scan(remarks, bytes_of(path, size - 1), &search);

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

enum tally_err remarks_put_nearest(const struct remarks *remarks, const char *path,
                                   struct text *text)
{
    struct search search = {.path = path, .steps = TYPO_STEPS + 1};
    const size_t kind_size = strcspn(path, "/");
    enum tally_err err = TALLY_OK;

    if (kind_size < LIMIT_SUBJECT_SIZE && path[kind_size] == '/')
        err = scan(remarks, bytes_of(path, kind_size + 1), &search);
    if (search.nearest[0] != '\0') text_put(text, "; did you mean %s?", search.nearest);
    return err;
}

/* `what` says in which capacity the event names `path`. */
static enum tally_err check(struct remarks *remarks, const char *what, const char *path)
{
    char nearest[PATH_SIZE + 32];
    struct text text = text_begin(nearest, sizeof nearest);
    bool covers = true;
    enum tally_err err = path[0] == '\0' ? TALLY_OK : covers_any(remarks, path, &covers);

    if (err != TALLY_OK || covers) return err;
    err = remarks_put_nearest(remarks, path, &text);
    remarks_add(remarks, "%s: %s %s, so the name has no effect at present%s", what, path,
                strchr(path, '*') == NULL ? "is not registered"
                                          : "matches nothing that is registered",
                text.at > 0 ? nearest : "; check its spelling");
    return err;
}

static enum tally_err check_in(struct remarks *remarks, const char *what, const char *kind,
                               const char *name)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", kind, name);
    return check(remarks, what, path);
}

/* ---- the names in an event ---- */

static enum tally_err check_subject(struct remarks *remarks)
{
    struct subject_state state = remarks->facts->subject;

    subjects_change_state(remarks->event, remarks->govern->index, &state);
    return state.registered ? TALLY_OK : check(remarks, "subject", remarks->event->subject);
}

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
                err = check(remarks, field->name, values[k].text);
    }
    if (err != TALLY_OK || event->environment == NULL || event->environment[0] == '\0')
        return err;
    return check_in(remarks, "environment", "environment", event->environment);
}

static enum tally_err check_recipe(struct remarks *remarks, const struct recipe *recipe)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < recipe->models.count && err == TALLY_OK; i++)
        err = check_in(remarks, "models", "model", recipe->models.items[i]);
    /* A pattern for data sets is meant for those that will be registered. */
    for (uint32_t i = 0; i < recipe->datasets.count && err == TALLY_OK; i++)
        if (strpbrk(recipe->datasets.items[i], "{*") == NULL)
            err = check_in(remarks, "datasets", "dataset", recipe->datasets.items[i]);
    for (uint32_t i = 0; i < recipe->registrars.count && err == TALLY_OK; i++)
        err = check(remarks, "registrars", recipe->registrars.items[i]);
    for (uint32_t i = 0; i < recipe->suites_count && err == TALLY_OK; i++)
        err = check(remarks, "evaluator", recipe->suites[i].evaluator);
    return err;
}

static bool is_environment_kind(const char *name)
{
    for (uint8_t kind = 1; environment_kind_word(kind)[0] != '\0'; kind++)
        if (strcmp(environment_kind_word(kind), name) == 0) return true;
    return false;
}

static enum tally_err check_policy(struct remarks *remarks)
{
    struct policy policy;
    char what[LIMIT_SUBJECT_SIZE];
    enum tally_err err = policy_decode(remarks->event->policy_published.policy,
                                       remarks->before.arena, &policy, remarks->before.diag);

    for (uint32_t i = 0; err == TALLY_OK && i < policy.environments_count; i++)
        if (!is_environment_kind(policy.environments[i]))
            err = check_in(remarks, "the policy's environments", "environment",
                           policy.environments[i]);
    for (uint32_t i = 0; err == TALLY_OK && i < policy.rules_count; i++) {
        const struct policy_rule *rule = &policy.rules[i];

        (void)snprintf(what, sizeof what, "the subjects of the rule %s", rule->name);
        for (uint32_t k = 0; k < rule->match.subjects_count && err == TALLY_OK; k++)
            err = check(remarks, what, rule->match.subjects[k]);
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

enum tally_err remarks_of_names(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    enum tally_err err = check_subject(remarks);

    /* Removing what a mistyped name created needs the same name. */
    if (event->type == EVENT_ROLE_REVOKED || event->type == EVENT_ALIAS_REMOVED) return err;
    if (err == TALLY_OK) err = check_fields(remarks);
    if (err != TALLY_OK) return err;
    if (event->type == EVENT_RECIPE_PROPOSED) return check_recipe(remarks, &event->recipe);
    if (event->type == EVENT_POLICY_PUBLISHED) return check_policy(remarks);
    if (event->type == EVENT_EVALUATION_RECORDED) check_suite(remarks, event->judged.suite);
    if (event->type != EVENT_DELEGATION_GRANTED) return TALLY_OK;
    for (uint32_t i = 0; i < event->delegation_granted.scopes_count && err == TALLY_OK; i++)
        err = check(remarks, "scope", event->delegation_granted.scopes[i]);
    return err;
}
