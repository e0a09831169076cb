/* Whether a finding would end is not derived from the claims. The code of a check judges each
 * subject that the retraction can reach, before and after it, and the results are compared. */
#include "governance/rules/retraction/obstacles.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/text/text.h"
#include "base/work.h"
#include "crypto/hash.h"
#include "governance/eligibility/verdict.h"
#include "governance/state/in_use.h"
#include "governance/state/retraction.h"
#include "governance/state/serving.h"
#include "governance/state/subject.h"

__attribute__((format(printf, 2, 3))) static void add(struct obstacles *obstacles,
                                                      const char *format, ...)
{
    const size_t used = strlen(obstacles->text);
    char line[sizeof obstacles->text];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    obstacles->count++;
    if (used + strlen(line) + sizeof "; " > sizeof obstacles->text) return;
    struct text rest = text_begin(obstacles->text + used, sizeof obstacles->text - used);

    text_put(&rest, "%s%s", used == 0 ? "" : "; ", line);
    obstacles->listed_count++;
}

/* List the environments in which a subject has an approval that is not withdrawn. */
static enum tally_err find_approvals(const struct entries *entries,
                                     const struct catalogued *subject,
                                     struct names *ret_environments)
{
    struct approved_artifacts approved;
    enum tally_err err = approved_with_results(entries, &subject->registration, &approved);

    *ret_environments = (struct names){.count = 0};
    for (uint32_t i = 0; i < approved.environments.count && err == TALLY_OK; i++) {
        const char *environment = approved.environments.items[i];
        struct stage stage;

        err = stage_get(entries, subject->path, text_bytes(environment), &stage);
        if (err == TALLY_OK && stage.approved)
            err = names_add(entries->arena, ret_environments, environment);
    }
    return err;
}

/* ---- uses ---- */

static enum tally_err add_approvals(const struct entries *entries,
                                    const struct catalogued *subject,
                                    struct obstacles *obstacles)
{
    struct names environments = {.count = 0};
    struct subject_state state;
    enum tally_err err = subject_state_of(entries, subject->path, &state);

    if (err == TALLY_OK && !state.ended) err = find_approvals(entries, subject, &environments);
    for (uint32_t i = 0; i < environments.count; i++)
        add(obstacles, "it is approved for %s", environments.items[i]);
    return err;
}

/* Is its artifact registered under another name that is not retracted? */
static bool has_twin(const struct catalogue *catalogue, const struct catalogued *subject)
{
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct catalogued *other = &catalogue->items[i];

        if (other != subject && other->kind != SUBJECT_RUN && other->counts &&
            hash_equal(&other->registration.root, &subject->registration.root))
            return true;
    }
    return false;
}

/* An observation names only an artifact, so it stands for the last registration. */
static enum tally_err add_endpoints(const struct entries *entries,
                                    const struct catalogued *subject, bool is_last,
                                    struct obstacles *obstacles)
{
    struct entry_keys keys;
    enum tally_err err = entry_keys(entries, KEY_OF_TEXT('d', "endpoint/"), &keys);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *path = (const char *)keys.items[i].data + 1;
        struct endpoint endpoint;

        err = endpoint_get(entries, path, &endpoint);
        if (err != TALLY_OK) return err;
        bool serves = is_last && endpoint_find(&endpoint, SERVED_OBSERVED,
                                               &subject->registration.root) != NULL;

        for (uint32_t k = 0; k < endpoint.count && !serves; k++)
            serves = strcmp(endpoint.items[k].version, subject->path) == 0;
        if (serves) add(obstacles, "it is serving at %s", path);
    }
    return err;
}

/* The key is 'j', a model, an environment and an alias (state/serving.h). */
static enum tally_err add_aliases(const struct entries *entries, const char *subject,
                                  struct obstacles *obstacles)
{
    const char *model = SUBJECT_TOP(subject);
    const struct entry_key *prefix = KEY_OF_PARTS('j', text_bytes(model), text_bytes(""));
    struct entry_keys keys;
    enum tally_err err = entry_keys(entries, prefix, &keys);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *environment = (const char *)keys.items[i].data + prefix->size;
        const char *alias = environment + strlen(environment) + 1;
        struct served target;

        if (prefix->size + strlen(environment) >= keys.items[i].size)
            return entry_damaged(entries, "name of an alias");
        err = alias_get(entries, model, environment, alias, &target);
        if (err == TALLY_OK && environment[0] != '\0' && strcmp(target.version, subject) == 0)
            add(obstacles, "it is serving behind the alias %s in %s", alias, environment);
    }
    return err;
}

enum tally_err obstacles_of_use(const struct entries *entries,
                                const struct catalogue *catalogue,
                                const struct catalogued *subject, struct obstacles *obstacles)
{
    enum tally_err err = add_approvals(entries, subject, obstacles);

    if (err == TALLY_OK)
        err = add_endpoints(entries, subject, !has_twin(catalogue, subject), obstacles);
    if (err == TALLY_OK) err = add_aliases(entries, subject->path, obstacles);
    for (uint32_t i = 0; i < catalogue->count && err == TALLY_OK; i++) {
        const struct catalogued *user = &catalogue->items[i];
        struct stated_facts stated = {.sources = user->registration.inputs};

        /* A base inherits all of its inputs, and a data set can inherit some. */
        if (!user->counts || user->kind == SUBJECT_BASE ||
            !names_have(&stated.sources, subject->path))
            continue;
        if (user->kind == SUBJECT_DATASET) err = stated_facts_get(entries, user->path, &stated);
        if (err == TALLY_OK && names_have(&stated.sources, subject->path))
            add(obstacles, "%s names it as an input", user->path);
    }
    return err;
}

/* ---- findings ---- */

static bool has_marked_input(const struct catalogue *catalogue, const bool *marks,
                             const struct names *inputs)
{
    work_compare(inputs->count);
    for (uint32_t i = 0; i < inputs->count; i++) {
        const uint32_t *position = MAP_GET(&catalogue->positions, inputs->items[i]);

        if (position != NULL && marks[*position]) return true;
    }
    return false;
}

/* Mark at least those subjects whose provenance has a changed key. A hosted version can have
 * bases that no registration names. */
static enum tally_err mark_reached(struct arena *arena, const struct catalogue *catalogue,
                                   struct hashes changed, bool *marks)
{
    struct hashes keys = {.count = 0};
    struct hash_index contents = hash_index_of(arena, &keys);
    bool has_grown = true, has_base = false;
    enum tally_err err = hash_index_add_all(&contents, changed);

    while (has_grown && err == TALLY_OK) {
        has_grown = false;
        for (uint32_t i = 0; i < catalogue->count && err == TALLY_OK; i++) {
            const struct catalogued *each = &catalogue->items[i];
            const bool may_have_base = has_base && each->registration.hosted != NULL;

            if (marks[i]) continue;
            marks[i] = may_have_base ||
                       catalogued_is_among(each, each->registration.keys.count, &contents) ||
                       has_marked_input(catalogue, marks, &each->registration.inputs);
            if (!marks[i]) continue;
            has_grown = true;
            has_base |= each->kind == SUBJECT_BASE;
            err = catalogued_add_to(each, &contents);
        }
    }
    return err;
}

/* One subject in both states. */
struct comparison {
    struct inquiry before, after;
    const struct catalogued *subject;
    struct indexes lost; /* the findings that are among the obstacles already */
    struct obstacles *obstacles;
    struct arena *arena; /* of the obstacles */
};

/* Find the concerns of an approval, or with a NULL environment those of a new one. */
static enum tally_err find_concerns(struct inquiry *inquiry, const char *subject,
                                    const char *environment, struct concerns *ret_concerns)
{
    struct verdict verdict;

    if (environment == NULL) return concerns_find(inquiry, subject, NULL, ret_concerns);
    inquiry->with_history = true; /* a summary lists only some open findings */
    const enum tally_err err =
        verdict_find(inquiry, subject, text_bytes(environment), &verdict);

    *ret_concerns = verdict.concerns;
    return err;
}

static bool is_kept(const struct concern *concern, const struct concerns *after)
{
    work_compare(after->count);
    for (uint32_t i = 0; i < after->count; i++)
        if (after->items[i].finding->index == concern->finding->index &&
            (after->items[i].binding || !concern->binding))
            return true;
    return false;
}

static const char *noun_of(const struct finding *finding)
{
    switch (finding->kind) {
    case FINDING_REVOCATION:
        return "revocation";
    case FINDING_QUARANTINE:
        return "quarantine";
    case FINDING_WITHDRAWAL:
        return "withdrawal";
    default:
        return "failure";
    }
}

/* Add the overrides, releases, retractions and passes that end a finding for the subject. */
static enum tally_err add_endings(const struct comparison *comparison,
                                  const struct finding *finding, const struct concerns *present)
{
    const struct inquiry *inquiry = &comparison->before;
    struct indexes *endings = &comparison->obstacles->endings;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < finding->endings_count && err == TALLY_OK; i++) {
        const struct ending *ending = &finding->endings[i];
        bool compromised = false;

        if (text_begins(ending->version, "model/") &&
            strcmp(ending->version, comparison->subject->path) != 0)
            continue;
        err = compromise_check_ending(inquiry->entries, &inquiry->compromises, ending->index,
                                      &compromised);
        if (err == TALLY_OK && !compromised)
            err = indexes_add(comparison->arena, endings, ending->index);
    }
    work_compare(present->clearings_count);
    for (uint32_t i = 0; i < present->clearings_count; i++) {
        const struct concern *cleared = &present->clearings[i];

        if (cleared->finding->index != finding->index) continue;
        for (uint32_t k = 0; k < cleared->remedy.passes.count && err == TALLY_OK; k++)
            err = indexes_add(comparison->arena, endings, cleared->remedy.passes.items[k]);
    }
    return err;
}

/* Find the concerns as if no finding had ended. */
static enum tally_err find_all_concerns(const struct inquiry *state, const char *subject,
                                        const char *environment, struct concerns *ret_concerns)
{
    struct inquiry inquiry = inquiry_of(state->entries, &state->governance, state->time_ms);

    inquiry.compromises.from = 1;
    inquiry.compromises.of_every_key = true;
    const enum tally_err err = find_concerns(&inquiry, subject, environment, ret_concerns);

    return inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

/* A finding that has ended is no obstacle, but its ending can turn out to be forged. */
static enum tally_err compare_ended(const struct comparison *comparison,
                                    const char *environment, const struct concerns *present)
{
    const char *subject = comparison->subject->path;
    struct concerns before, after;
    enum tally_err err = find_all_concerns(&comparison->before, subject, environment, &before);

    if (err != TALLY_OK || before.count == 0) return err;
    err = find_all_concerns(&comparison->after, subject, environment, &after);
    for (uint32_t i = 0; i < before.count && err == TALLY_OK; i++)
        if (before.items[i].reason != REASON_NONE && !is_kept(&before.items[i], &after))
            err = add_endings(comparison, before.items[i].finding, present);
    return err;
}

static enum tally_err compare_in(struct comparison *comparison, const char *environment)
{
    const char *subject = comparison->subject->path;
    struct concerns before, after;
    enum tally_err err = find_concerns(&comparison->before, subject, environment, &before);

    if (err == TALLY_OK) err = compare_ended(comparison, environment, &before);
    if (err != TALLY_OK || before.count == 0) return err;
    err = find_concerns(&comparison->after, subject, environment, &after);
    for (uint32_t i = 0; i < before.count && err == TALLY_OK; i++) {
        const struct concern *concern = &before.items[i];
        const struct finding *finding = concern->finding;

        if (concern->reason == REASON_NONE || is_kept(concern, &after) ||
            indexes_have(&comparison->lost, finding->index))
            continue;
        add(comparison->obstacles, "the %s of %s (record %" PRIu64 ") would no longer %s %s",
            noun_of(finding), finding->subject, finding->index,
            concern->binding ? "be binding for" : "concern", subject);
        err = indexes_add(comparison->before.entries->arena, &comparison->lost, finding->index);
    }
    return err;
}

/* The clauses of an approval can keep a failure open that a pass clears otherwise. */
static enum tally_err compare(struct comparison *comparison)
{
    struct names environments;
    enum tally_err err =
        find_approvals(comparison->before.entries, comparison->subject, &environments);

    if (err == TALLY_OK) err = compare_in(comparison, NULL);
    for (uint32_t i = 0; i < environments.count && err == TALLY_OK; i++)
        err = compare_in(comparison, environments.items[i]);
    return comparison->before.out_of_memory || comparison->after.out_of_memory
               ? TALLY_E_NO_MEMORY
               : err;
}

enum tally_err obstacles_of_findings(const struct inquiry *now, const struct entries *after,
                                     const struct catalogue *catalogue, struct hashes changed,
                                     struct obstacles *obstacles)
{
    bool *marks = arena_zalloc(after->arena, catalogue->count, sizeof *marks);
    struct entries old_state = *now->entries, new_state = *after;
    struct arena *scratch = NULL; /* the memory of each comparison is reused for the next */

    if (marks == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = mark_reached(after->arena, catalogue, changed, marks);

    if (err == TALLY_OK) err = arena_open(0, &scratch);
    old_state.arena = new_state.arena = scratch;
    for (uint32_t i = 0; i < catalogue->count && err == TALLY_OK; i++) {
        const struct catalogued *each = &catalogue->items[i];

        if (!marks[i] || !each->counts || each->kind == SUBJECT_RUN) continue;
        struct comparison comparison = {
            .before = inquiry_of(&old_state, &now->governance, now->time_ms),
            .after = inquiry_of(&new_state, &now->governance, now->time_ms),
            .subject = each,
            .obstacles = obstacles,
            .arena = after->arena};

        err = compare(&comparison);
        arena_reset(scratch);
    }
    arena_close(scratch);
    return err;
}
