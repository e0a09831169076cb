#include "ledger/effects/unseen.h"

#include <stdio.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/authority/person.h"
#include "governance/policy/policy.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"
#include "ledger/storage/entries.h"

enum { ITEMS_MAX = 256, KEY_SIZE = 2 * (LIMIT_SUBJECT_SIZE + 1) };

/* Counts the stop, and copies it if there is space. A text is NULL if memory ran out. */
static enum tally_err add_stop(struct unseen_search *search, struct tally_unseen_stop stop)
{
    const char **const texts[] = {&stop.subject, &stop.environment, &stop.endpoint, &stop.text};

    search->total++;
    if (search->count == ITEMS_MAX) return TALLY_OK;
    for (size_t i = 0; i < COUNT(texts); i++) {
        *texts[i] = *texts[i] == NULL ? NULL : arena_strdup(search->arena, *texts[i]);
        if (*texts[i] == NULL) return TALLY_E_NO_MEMORY;
    }
    return ARENA_APPEND(search->arena, search->items, search->count, stop);
}

static struct entries scratch_entries(const struct unseen_search *search)
{
    arena_reset(search->scratch);
    return entries_stored(search->pairs->store, search->scratch, search->pairs->diag);
}

/* ---- gates ---- */

/* `endpoint` is "" if the gate has none. */
static enum tally_err add_gate(struct unseen_search *search, const char *principal,
                               const char *endpoint)
{
    const char *text =
        endpoint[0] == '\0'
            ? arena_printf(search->scratch,
                           "Stops the models of any gate that reads the ledger with the key "
                           "of %s.",
                           principal)
            : arena_printf(search->scratch,
                           "Stops the models of the gate %s at %s, if it reads the ledger "
                           "with its key.",
                           principal, endpoint);

    return add_stop(search, (struct tally_unseen_stop){principal, "", endpoint, 0, text});
}

/* The ledger does not know how a gate reads. A service counts as a gate if it has a role at an
 * endpoint, if it may record observations, or if it has no role and so can only check. */
static enum tally_err add_gates(struct unseen_search *search, const char *subject,
                                const struct principal *service)
{
    MAP_OF(bool) endpoints = {0};
    bool has_role = false, deploys = false;

    for (uint32_t i = 0; i < service->roles_count; i++) {
        const struct held_role *role = &service->roles[i];

        if (!role_is_live(role, search->pairs->overlay->time_ms)) continue;
        has_role = true;
        deploys |= role->role == ROLE_DEPLOYER;
        if (!bytes_begin_with(role->scope, text_bytes("endpoint/"))) continue;
        const char *scope = (const char *)arena_copy(search->scratch, role->scope).data;

        if (scope == NULL || MAP_PUT(search->scratch, &endpoints, scope) == NULL)
            return TALLY_E_NO_MEMORY;
    }
    MAP_EACH (&endpoints, each) TRY(add_gate(search, subject, map_key(each)));
    if (endpoints.map.count > 0 || (has_role && !deploys)) return TALLY_OK;
    return add_gate(search, subject, "");
}

static enum tally_err compare_principal(struct unseen_search *search, const char *subject)
{
    const struct entries stored = scratch_entries(search);
    struct principal *sides = arena_zalloc(search->scratch, 2, sizeof *sides);

    if (sides == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < 2; i++) {
        struct overlay_view view = {search->pairs->overlay, &stored, .after = i == 1};
        const struct entries entries = overlay_entries(&view);
        bool found = false;

        TRY(principal_get(&entries, subject, &found, &sides[i]));
    }
    const struct principal *before = &sides[0], *after = &sides[1];

    if (before->kind == POLICY_ACTOR_HUMAN || before->suspended || before->keys_count == 0 ||
        (!after->suspended && after->keys_count >= before->keys_count))
        return TALLY_OK;
    return add_gates(search, subject, before);
}

/* ---- versions ---- */

static const char *key_of(const char *version, const char *environment, char to[KEY_SIZE])
{
    (void)snprintf(to, KEY_SIZE, "%s %s", version, environment);
    return to;
}

enum tally_err unseen_exclude(struct unseen_search *search, const char *version,
                              const char *environment)
{
    char key[KEY_SIZE];

    return MAP_PUT(search->arena, &search->seen, key_of(version, environment, key)) == NULL
               ? TALLY_E_NO_MEMORY
               : TALLY_OK;
}

/* Returns when the event ends a yes that would have lasted, or UINT64_MAX. */
static uint64_t end_of_yes(const struct answer_pairs *pairs)
{
    const struct tally_answer *before = &pairs->pair.before, *after = &pairs->pair.after;

    if (!pairs->pair.touched || before->check.answer != TALLY_OK) return UINT64_MAX;
    if (after->check.answer != TALLY_OK) return pairs->time_ms;
    const bool is_shortened =
        after->valid_until_ms != 0 &&
        (before->valid_until_ms == 0 || after->valid_until_ms < before->valid_until_ms);

    return is_shortened ? after->valid_until_ms : UINT64_MAX;
}

static enum tally_err compare_version(struct unseen_search *search, const char *version,
                                      const char *environment)
{
    const struct overlay *overlay = search->pairs->overlay;
    struct eligibility_question question = {.environment = text_bytes(environment),
                                            .version = version,
                                            .time_ms = overlay->time_ms};

    TRY(answer_pairs_find(search->pairs, &question, false));
    uint64_t end_ms = end_of_yes(search->pairs);

    if (overlay->later_ms != 0 && overlay->later_ms < end_ms) {
        question.time_ms = overlay->later_ms;
        TRY(answer_pairs_find(search->pairs, &question, false));
        end_ms = min_u64(end_ms, end_of_yes(search->pairs));
    }
    if (end_ms == UINT64_MAX) return TALLY_OK;
    const uint64_t from_ms = end_ms == overlay->time_ms ? 0 : end_ms;
    const char *text = arena_printf(
        search->scratch, "Stops %s/%s in %s%s%s. No gate reports it, but it may be running.",
        text_last_segment(SUBJECT_TOP(version)), text_last_segment(version), environment,
        from_ms == 0 ? "" : " at ", from_ms == 0 ? "" : OUT_TIME_S(from_ms / 1000));

    return add_stop(search,
                    (struct tally_unseen_stop){version, environment, "", from_ms, text});
}

static enum tally_err compare_stage(struct unseen_search *search, struct bytes key,
                                    struct bytes value)
{
    const struct entries stored = scratch_entries(search);
    struct bytes version_bytes, environment_bytes;
    struct subject_state state;
    struct stage stage;
    char name[KEY_SIZE];

    if (!stage_read(key, value, &version_bytes, &environment_bytes, &stage))
        return entry_damaged(&stored, "stage of a version");
    if (!stage.approved || stage.live > 0) return TALLY_OK;
    const char *version = (const char *)arena_copy(search->scratch, version_bytes).data;
    const char *environment = (const char *)arena_copy(search->scratch, environment_bytes).data;

    if (version == NULL || environment == NULL) return TALLY_E_NO_MEMORY;
    if (MAP_GET(&search->seen, key_of(version, environment, name)) != NULL) return TALLY_OK;
    TRY(subject_state_of(&stored, version, &state));
    /* Most versions of an old ledger are retired, and no event changes their no. */
    return state.ended ? TALLY_OK : compare_version(search, version, environment);
}

struct stage_scan {
    struct unseen_search *search;
    enum tally_err err;
};

static bool visit_stage(void *context, struct bytes key, struct bytes value)
{
    struct stage_scan *scan = context;
    const struct ledger_effects_options *options = scan->search->options;

    scan->search->expired = options->expired != NULL && options->expired(options->context);
    if (scan->search->expired) return false;
    scan->err = compare_stage(scan->search, key, value);
    return scan->err == TALLY_OK;
}

enum tally_err unseen_find(struct unseen_search *search, const char *subject)
{
    const struct overlay *overlay = search->pairs->overlay;
    const struct bytes stages = text_bytes("xmodel/");
    struct stage_scan scan = {search, TALLY_OK};

    if (event_subject_kind(subject, NULL) == SUBJECT_PRINCIPAL)
        TRY(compare_principal(search, subject));
    if (overlay->readable_count == 0 || overlay->ends_no_yes) return TALLY_OK;
    TRY(store_scan(search->pairs->store, STORE_STATE, stages, stages, visit_stage, &scan,
                   search->pairs->diag));
    return scan.err;
}
