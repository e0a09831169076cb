/* Lists the users of an input, and explains how each one uses it.
 *
 * The state has no index from an input to its users, because findings are never propagated. So
 * every version's provenance is read, and input_reach_find() decides whether it uses the input.
 * The registrations and contents are copied first, since two scans cost far less than several
 * lookups for each version, unless they exceed the memory budget. A path is rebuilt only for
 * the users that are shown. */
#include "auditor/report/impact/impact.h"

#include <stdlib.h>

#include "auditor/report/observations.h"
#include "auditor/report/report.h"
#include "base/assert.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "governance/rules/subjects.h"
#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"
#include "ledger/views/keys.h"
#include "ledger/views/place.h"
#include "ledger/views/serving.h"
#include "store/budget.h"

/* ---- where the users serve --------------------------------------------------------------- */

static bool is_same_place(const struct impact_place *a, const struct impact_place *b)
{
    return a->how == b->how && strcmp(a->name, b->name) == 0 &&
           strcmp(a->environment, b->environment) == 0;
}

static void add_place(struct impact *impact, const struct place *at,
                      const struct served *served)
{
    const char *key =
        served->how == SERVED_OBSERVED ? OUT_HEX(served->manifest_root.bytes) : served->version;
    struct impact_places *list = REGION_MAP_PUT(impact->region, &impact->places, key);
    struct impact_place place = {
        .environment = at->environment,
        .name = at->subject,
        .how = (enum tally_serving_how)served->how,
        .served = &at->served,
    };

    if (at->alias != NULL)
        place.name = region_printf(impact->region, "%s@%s", at->subject, at->alias);
    /* Several deployments of a version at an endpoint are one place. */
    if (list->count > 0 && is_same_place(&list->items[list->count - 1], &place)) return;
    REGION_APPEND(impact->region, list->items, list->count, place);
}

/* Fills impact->places. */
static enum tally_err read_places(struct impact *impact)
{
    struct places places = {.count = 0};
    const enum tally_err err = places_read(impact->query.replay, region_arena(impact->region),
                                           &places, impact->query.diag);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < places.count; i++) {
        const struct endpoint *served = &places.items[i].served;

        for (uint32_t k = 0; k < served->count; k++)
            if (!served_is_repeat(served, &served->items[k]))
                add_place(impact, &places.items[i], &served->items[k]);
    }
    return TALLY_OK;
}

/* These return NULL if there is no such place. */
static const struct impact_places *deployed_at(const struct impact *impact, const char *version)
{
    return MAP_GET(&impact->places, version);
}

static const struct impact_places *observed_at(const struct impact *impact,
                                               const struct tally_hash *root)
{
    return MAP_GET(&impact->places, OUT_HEX(root->bytes));
}

bool impact_is_serving(const struct impact *impact, const char *version,
                       const struct tally_hash *root)
{
    return deployed_at(impact, version) != NULL || observed_at(impact, root) != NULL;
}

/* ---- code that was registered below feature level 5 -------------------------------------- */

void impact_code_learn(struct ran_code *ran_code, const char *code,
                       const struct replay_item *item)
{
    const struct event *event = &item->event;
    char run[LIMIT_SUBJECT_SIZE + 1], hex[OUT_HEX_SIZE];
    const char *key = NULL;

    if (!report_allowed(item)) return;
    if (event->type == EVENT_CODE_REGISTERED && strcmp(event->subject, code) == 0)
        key = out_hex(event->hash.bytes, hex);
    for (uint32_t i = 0; event->type == EVENT_RUN_STARTED && i < event->refs_count; i++)
        if (event->refs[i].rel == REL_PRODUCED_BY &&
            MAP_GET(&ran_code->known, out_hex(event->refs[i].event_hash.bytes, hex)) != NULL)
            key = event->subject;
    if (key != NULL) (void)REGION_MAP_PUT(ran_code->region, &ran_code->known, key);
    if (event->type != EVENT_VERSION_REGISTERED || !subject_run(event, run)) return;
    const bool *known = MAP_GET(&ran_code->known, run);

    if (known == NULL) return;
    const char **of_version = REGION_MAP_PUT(ran_code->region, &ran_code->runs, event->subject);

    *of_version = map_key(known);
}

/* Returns the version's run if that names the code, or else "". */
static const char *run_of(const struct ran_code *ran_code, const char *version)
{
    const char **run = ran_code == NULL ? NULL : MAP_GET(&ran_code->runs, version);

    return run == NULL ? "" : *run;
}

struct search {
    struct needs *needs;
    const char *code;
    struct ran_code *ran_code;
    text_set prefixes; /* of the versions of each model with such a run */
};

static void learn_from_mirror(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct event *event = &item->event;
    char prefix[2 * LIMIT_SUBJECT_SIZE];

    impact_code_learn(search->ran_code, search->code, item);
    if (event->type == EVENT_CODE_REGISTERED)
        needs_each(search->needs,
                   (struct mirror_query){MIRROR_INPUT_HASH, .hash = &event->hash,
                                         .type = EVENT_RUN_STARTED, .allowed = true},
                   learn_from_mirror, search);
    if (event->type != EVENT_RUN_STARTED) return;
    (void)snprintf(prefix, sizeof prefix, "%s/version/", SUBJECT_TOP(event->subject));
    (void)text_set_add(search->ran_code->region, &search->prefixes, prefix);
}

void impact_code_read(struct needs *needs, struct ledger_replay *replay, const char *code,
                      struct ran_code *ran_code)
{
    struct mirror_query query = {MIRROR_SUBJECT, .text = code, .type = EVENT_CODE_REGISTERED,
                                 .allowed = true};
    struct registration registration;

    if (!needs_ok(needs,
                  registration_get(replay_entries(replay, needs->diag), code, &registration)) ||
        registration.index != 0)
        return;
    struct search search = {.needs = needs, .code = code, .ran_code = ran_code};

    needs_each(needs, query, learn_from_mirror, &search);
    query.type = EVENT_VERSION_REGISTERED;
    query.prefix = true;
    MAP_EACH (&search.prefixes, prefix) {
        query.text = map_key(prefix);
        needs_each(needs, query, learn_from_mirror, &search);
    }
}

/* ---- a copy of the entries that provenances read ----------------------------------------- */

struct impact_entry {
    struct bytes key, value;
};

static bool copy_entry(void *context, struct bytes key, struct bytes value)
{
    struct impact *impact = context;
    const struct impact_entry entry = {arena_copy(impact->copies, key),
                                       arena_copy(impact->copies, value)};

    if (entry.key.data != NULL && entry.value.data != NULL &&
        ARENA_APPEND(impact->copies, impact->copied, impact->copied_count, entry) == TALLY_OK &&
        arena_used(impact->copies) <= budget_get().write_buffers)
        return true;
    arena_close(impact->copies);
    impact->copies = NULL;
    return false;
}

static const char copied_tags[] = {'O', 'W'}; /* ascending: registration.h, content.h */

static enum tally_err copy_entries(struct impact *impact)
{
    enum tally_err err = arena_open(0, &impact->copies);

    for (size_t i = 0; i < sizeof copied_tags && err == TALLY_OK && impact->copies != NULL; i++)
        err = replay_scan(impact->query.replay, bytes_of(&copied_tags[i], 1), copy_entry,
                          impact, impact->query.diag);
    return err;
}

static int compare_entries(const void *a, const void *b)
{
    const struct impact_entry *x = a, *y = b;

    return bytes_compare(x->key, y->key);
}

static enum tally_err get_entry(void *context, const struct entry_key *key, struct arena *arena,
                                struct bytes *ret_value, struct tally_diag *diag)
{
    const struct impact *impact = context;
    const struct impact_entry wanted = {.key = bytes_of(key->data, key->size)}, *found = NULL;

    if (impact->copies == NULL || key->family != ENTRY_STATE ||
        memchr(copied_tags, key->data[0], sizeof copied_tags) == NULL) {
        const struct entries *all = replay_entries(impact->query.replay, diag);

        return all->get(all->context, key, arena, ret_value, diag);
    }
    if (impact->copied_count > 0)
        found = bsearch(&wanted, impact->copied, impact->copied_count, sizeof wanted,
                        compare_entries);
    *ret_value = found == NULL ? wanted.value : found->value;
    return TALLY_OK;
}

/* ---- the users --------------------------------------------------------------------------- */

static bool has_run_code(const void *ran_code, const char *version)
{
    return run_of(ran_code, version)[0] != '\0';
}

enum tally_err impact_provenance(struct impact *impact, const char *subject,
                                 struct provenance *ret_provenance)
{
    region_reset(impact->scratch);
    return version_provenance(&impact->entries, subject, ret_provenance);
}

const char *const impact_relation_words[IMPACT_RELATIONS] = {
    [IMPACT_BY_INPUT] = "",
    [IMPACT_BY_RETRACTED] = "retracted",
    [IMPACT_BY_RETRACTED_WEIGHTS] = "retracted_weights",
    [IMPACT_BY_TEST] = "tested",
};

static void add_user(struct impact *impact, const char *version,
                     const struct registration *registration, enum impact_relation relation)
{
    const struct impact_user user = {version, registration->index,
                                     impact_is_serving(impact, version, &registration->root),
                                     relation};

    impact->serving_count += user.serving;
    REGION_APPEND(impact->region, impact->users, impact->count, user);
}

/* Adds a version whose lineage has the subject. Any other is appended to `others`. */
static enum tally_err add_if_user(struct impact *impact, const char *version,
                                  struct names *others)
{
    struct provenance provenance;
    const enum tally_err err = impact_provenance(impact, version, &provenance);

    if (err != TALLY_OK) return err;
    const struct registration *registration = &provenance.items[0].registration;

    if (input_reach_find(&impact->reach, &provenance) == NULL) {
        REGION_APPEND(impact->region, others->items, others->count, version);
        return TALLY_OK;
    }
    const bool counts = registration_counts(registration);

    add_user(impact, version, registration, counts ? IMPACT_BY_INPUT : IMPACT_BY_RETRACTED);
    for (uint32_t i = 0; i < registration->own_count && !counts; i++)
        *REGION_MAP_PUT(impact->region, &impact->retracted,
                        OUT_HEX(registration->keys.items[i].bytes)) = version;
    return TALLY_OK;
}

/* Returns the first item that has weights of a retracted user, and sets that user; or NULL. */
static const struct provenance_item *find_retracted(const struct impact *impact,
                                                    const struct provenance *provenance,
                                                    const char **ret_user)
{
    for (uint32_t i = 0; i < provenance->count && impact->retracted.map.count > 0; i++) {
        const struct hashes *keys = &provenance->items[i].registration.keys;

        for (uint32_t k = 0; k < keys->count; k++) {
            const char **user = MAP_GET(&impact->retracted, OUT_HEX(keys->items[k].bytes));

            if (user == NULL) continue;
            *ret_user = *user;
            return &provenance->items[i];
        }
    }
    return NULL;
}

/* Notes the artifacts of versions that were evaluated on a data set. The subject itself takes
 * the place of any other set. */
static enum tally_err note_tested(struct impact *impact, const text_set *versions,
                                  const char *set)
{
    if (versions == NULL) return TALLY_OK;
    MAP_EACH (versions, each) {
        struct registration registration;

        region_reset(impact->scratch);
        const enum tally_err err =
            registration_get(&impact->entries, map_key(each), &registration);

        if (err != TALLY_OK) return err;
        const char **known =
            REGION_MAP_PUT(impact->region, &impact->tested, OUT_HEX(registration.root.bytes));

        /* An audit and a mirror learn the sets in different orders. */
        if (*known != NULL && strcmp(*known, impact->query.subject) == 0) continue;
        if (*known == NULL || strcmp(set, impact->query.subject) == 0 ||
            strcmp(set, *known) < 0)
            *known = set;
    }
    return TALLY_OK;
}

/* Fills impact->tested. */
static enum tally_err find_tested(struct impact *impact)
{
    const struct tested_on *index = impact->query.tested_on;

    if (index == NULL) return TALLY_OK;
    MAP_EACH (&index->sets, hashes) {
        struct provenance provenance;
        enum tally_err err = impact_provenance(impact, map_key(hashes), &provenance);

        if (err == TALLY_OK && input_reach_find(&impact->reach, &provenance) == NULL) continue;
        for (uint32_t i = 0; i < hashes->count && err == TALLY_OK; i++)
            err =
                note_tested(impact, MAP_GET(&index->versions, OUT_HEX(hashes->items[i].bytes)),
                            map_key(hashes));
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

static enum tally_err add_if_related(struct impact *impact, const char *version)
{
    struct provenance provenance;
    const char *retracted = NULL;
    const enum tally_err err = impact_provenance(impact, version, &provenance);

    if (err != TALLY_OK) return err;
    const struct registration *registration = &provenance.items[0].registration;

    if (find_retracted(impact, &provenance, &retracted) != NULL)
        add_user(impact, version, registration, IMPACT_BY_RETRACTED_WEIGHTS);
    else if (MAP_GET(&impact->tested, OUT_HEX(registration->root.bytes)) != NULL)
        add_user(impact, version, registration, IMPACT_BY_TEST);
    return TALLY_OK;
}

static enum tally_err find_users(struct impact *impact)
{
    const struct impact_query *query = &impact->query;
    struct names others = {.count = 0};
    struct state_keys keys;
    enum tally_err err = state_keys_read(query->replay, 'O', text_bytes("model/"),
                                         region_arena(impact->region), &keys, query->diag);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *subject = (const char *)keys.items[i].data;

        if (event_subject_kind(subject, NULL) == SUBJECT_VERSION &&
            strcmp(subject, query->subject) != 0)
            err = add_if_user(impact, subject, &others);
    }
    if (err == TALLY_OK) err = find_tested(impact);
    if (impact->retracted.map.count == 0 && impact->tested.map.count == 0) return err;
    for (uint32_t i = 0; i < others.count && err == TALLY_OK; i++)
        err = add_if_related(impact, others.items[i]);
    return err;
}

static int compare_users(const void *a, const void *b)
{
    const struct impact_user *x = a, *y = b;

    if (x->serving != y->serving) return x->serving ? -1 : 1;
    return (x->index < y->index) - (x->index > y->index);
}

bool impact_accepts(const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    return kind == SUBJECT_BASE || kind == SUBJECT_DATASET || kind == SUBJECT_CODE ||
           kind == SUBJECT_VERSION;
}

enum tally_err impact_open(const struct impact_query *query, struct impact *impact)
{
    *impact = (struct impact){
        .query = *query, .entries = {.get = get_entry, .context = impact, .diag = query->diag}};
    impact->region = region_open();
    impact->scratch = region_open();
    impact->entries.arena = region_arena(impact->scratch);
    if (query->without_users) return read_places(impact);
    enum tally_err err = copy_entries(impact);
    struct entries lasting = impact->entries;

    lasting.arena = region_arena(impact->region);
    if (err == TALLY_OK) err = input_reach_read(&lasting, query->subject, &impact->reach);
    impact->reach.ran_code = has_run_code;
    impact->reach.context = query->ran_code;
    if (err == TALLY_OK) err = read_places(impact);
    if (err == TALLY_OK) err = find_users(impact);
    if (err == TALLY_OK && impact->count > 1)
        qsort(impact->users, impact->count, sizeof *impact->users, compare_users);
    return err;
}

void impact_close(struct impact *impact)
{
    region_close(impact->scratch);
    arena_close(impact->copies);
    region_close(impact->region);
    *impact = (struct impact){.count = 0};
}

/* ---- the description of a user ----------------------------------------------------------- */

/* Appends the steps from a version, through its run, to the code that is the subject. */
static void add_code_steps(const struct impact *impact, const struct provenance_item *version,
                           struct region *region, struct impact_path *path)
{
    const struct names *origins = &version->registration.origins; /* a run, then its code */
    const char *subject = impact->query.subject;
    const char *first_name = impact->reach.first_code;
    const bool in_state = names_have(origins, first_name);
    const char *run =
        in_state ? origins->items[0] : run_of(impact->query.ran_code, version->subject);

    impact_path_add(region, path, impact_step(version->subject, IMPACT_RUN, run));
    if (in_state && !names_have(origins, subject)) {
        /* The run named the same files under another name. */
        impact_path_add(region, path, impact_step(run, IMPACT_CODE, first_name));
        impact_path_add(region, path, impact_step(first_name, IMPACT_SAME_CODE, subject));
    } else {
        impact_path_add(region, path, impact_step(run, IMPACT_CODE, subject));
    }
}

/* Appends the steps from an item that input_reach_find() returned to the subject. */
static void add_last_steps(const struct impact *impact, const struct provenance_item *item,
                           struct region *region, struct impact_path *path)
{
    const char *subject = impact->query.subject;

    if (strcmp(item->subject, subject) == 0) return;
    if (impact->reach.first_code != NULL)
        add_code_steps(impact, item, region, path);
    else if (item->what == ITEM_DATA || event_subject_kind(subject, NULL) == SUBJECT_DATASET)
        impact_path_add(region, path, impact_step(item->subject, IMPACT_SHARES_DATA, subject));
    else
        impact_path_add(region, path, impact_step(item->subject, IMPACT_SAME_WEIGHTS, subject));
}

/* Appends the path to the subject from something that has the subject in its lineage, and sets
 * the link. */
static enum tally_err add_lineage(struct impact *impact, const char *from,
                                  struct region *region, struct impact_item *item)
{
    struct provenance provenance;
    const enum tally_err err = impact_provenance(impact, from, &provenance);

    if (err != TALLY_OK) return err;
    const struct provenance_item *found = input_reach_find(&impact->reach, &provenance);

    ASSERT(found != NULL); /* it made the version a user, and the replay has not advanced */
    const struct impact_path path = impact_path_to(region, &provenance, found);

    item->link = found->link;
    for (uint32_t i = 0; i < path.count; i++)
        REGION_APPEND(region, item->path.steps, item->path.count, path.steps[i]);
    add_last_steps(impact, found, region, &item->path);
    return TALLY_OK;
}

/* Sets the root, the link and the path. */
static enum tally_err add_path(struct impact *impact, struct region *region,
                               struct impact_item *item)
{
    const char *through = item->version;
    struct provenance provenance;
    const enum tally_err err = impact_provenance(impact, item->version, &provenance);

    if (err != TALLY_OK) return err;
    item->manifest_root = provenance.items[0].registration.root;
    if (item->relation == IMPACT_BY_TEST) {
        through = *MAP_GET(&impact->tested, OUT_HEX(item->manifest_root.bytes));
        impact_path_add(region, &item->path,
                        impact_step(item->version, IMPACT_TESTED_ON, through));
    } else if (item->relation == IMPACT_BY_RETRACTED_WEIGHTS) {
        const struct provenance_item *copy = find_retracted(impact, &provenance, &through);

        ASSERT(copy != NULL);
        item->path = impact_path_to(region, &provenance, copy);
        if (strcmp(copy->subject, through) != 0)
            impact_path_add(region, &item->path,
                            impact_step(copy->subject, IMPACT_SAME_WEIGHTS, through));
    }
    return add_lineage(impact, through, region, item);
}

static void add_serving(const struct impact_places *places, struct region *region,
                        struct impact_item *item)
{
    if (places == NULL) return;
    for (uint32_t i = 0; i < places->count; i++)
        REGION_APPEND(region, item->serving.items, item->serving.count, places->items[i]);
}

static enum tally_err add_last_word(const struct impact_query *query,
                                    const struct tally_hash *root, uint64_t time_ms,
                                    struct impact_place *place)
{
    struct observed_last last = {.confirmed_ms = 0};

    if (place->how != TALLY_SERVING_OBSERVED) return TALLY_OK;
    if (query->reader != NULL)
        TRY(observations_read_last(query->reader, place->served, root, &last, query->diag));
    else
        last = observed_periods_last(query->observed, place->name, root);
    place->confirmed_ms = last.confirmed_ms;
    if (observed_is_overdue(last, time_ms)) place->overdue_since_ms = last.overdue_from_ms;
    return TALLY_OK;
}

/* Lists in the scratch region the environments in which the version serves, and then the others
 * in which it was ever approved. */
static enum tally_err list_environments(struct impact *impact, const struct impact_item *item,
                                        struct names *environments)
{
    struct arena *scratch = region_arena(impact->scratch);
    const size_t size = strlen(item->version) + 1; /* the environment follows it in a key */
    struct state_keys keys;
    enum tally_err err =
        state_keys_read(impact->query.replay, 'x', bytes_of(item->version, size), scratch,
                        &keys, impact->query.diag);

    for (uint32_t i = 0; i < item->serving.count && err == TALLY_OK; i++)
        err = names_add(scratch, environments, item->serving.items[i].environment);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *environment = (const char *)keys.items[i].data + size;
        struct stage stage;

        err = stage_get(&impact->entries, item->version, text_bytes(environment), &stage);
        if (err == TALLY_OK && stage.index != 0)
            err = names_add(scratch, environments, environment);
    }
    return err;
}

static enum tally_err add_answer(const struct impact *impact, const char *environment,
                                 uint64_t time_ms, struct region *region,
                                 struct impact_item *item)
{
    const struct eligibility_question question = {
        .root = item->manifest_root,
        .version = item->version,
        .environment = text_bytes(environment),
        .time_ms = time_ms,
    };
    struct answer_copier copier = {.arena = region_arena(region)};
    struct eligibility eligibility;
    const enum tally_err err =
        replay_eligibility(impact->query.replay, &question, &eligibility, impact->query.diag);

    if (err != TALLY_OK) return err;
    const struct impact_answer answer = {
        .environment = region_strdup(region, environment),
        .answer = answer_copy(&copier, &eligibility.answer),
    };

    if (copier.no_memory) return TALLY_E_NO_MEMORY;
    REGION_APPEND(region, item->answers, item->answers_count, answer);
    return TALLY_OK;
}

enum tally_err impact_describe(struct impact *impact, const struct impact_user *user,
                               uint64_t time_ms, struct region *region,
                               struct impact_item *ret_item)
{
    struct names environments = {.count = 0};

    *ret_item = (struct impact_item){
        .version = user->version, .index = user->index, .relation = user->relation};
    enum tally_err err = add_path(impact, region, ret_item);

    if (err != TALLY_OK) return err;
    ret_item->use = impact_path_sentence(region, &ret_item->path);

    add_serving(deployed_at(impact, user->version), region, ret_item);
    add_serving(observed_at(impact, &ret_item->manifest_root), region, ret_item);
    for (uint32_t i = 0; i < ret_item->serving.count; i++)
        TRY(add_last_word(&impact->query, &ret_item->manifest_root, time_ms,
                          &ret_item->serving.items[i]));
    err = list_environments(impact, ret_item, &environments);
    for (uint32_t i = 0; i < environments.count && err == TALLY_OK; i++)
        err = add_answer(impact, environments.items[i], time_ms, region, ret_item);
    return err;
}
