#include "explorer/world.h"

#include <string.h>

#include "base/text/text.h"
#include "crypto/hash.h"
#include "explorer/notation.h"
#include "explorer/policies.h"
#include "explorer/trouble.h"
#include "formats/event/level.h"
#include "program/allocated.h"

const struct vocabulary causes = {CAUSES,
                                  {[CAUSE_SAFETY] = "safety",
                                   [CAUSE_FAIRNESS] = "fairness",
                                   [CAUSE_LICENCE] = "licence",
                                   [CAUSE_QUALITY] = "quality"}};

/* ---- the file ---- */

#define WORD(row, key) CONFIG_KEY(#key, struct row, key, TEXT, .max = 64)
#define NAME(row)      CONFIG_KEY("name", struct row, name, TEXT, .required = true, .max = 64)
#define LIST(row, key) CONFIG_KEY(#key, struct row, key, TEXTS, .max = ACTIONS_MAX)
#define ROWS(key, of)                                                                          \
    CONFIG_KEY(#key, struct file, key, MAPS, .max = HISTORY_SET_MAX, .table = &(of))

struct person_row {
    struct config_location location;
    struct config_text name;
    struct config_texts roles;
    struct config_number service;
};
static const struct config_field person_fields[] = {
    NAME(person_row),
    LIST(person_row, roles),
    CONFIG_KEY("service", struct person_row, service, BOOL, .max = 1),
};
static const struct config_table person_table = CONFIG_TABLE(person_fields, struct person_row);

struct subject_row {
    struct config_location location;
    struct config_text name, files_of, weights_of, environment;
    struct config_texts inputs;
};
static const struct config_field subject_fields[] = {
    NAME(subject_row),
    WORD(subject_row, files_of),
    WORD(subject_row, weights_of),
    WORD(subject_row, environment),
    LIST(subject_row, inputs),
};
static const struct config_table subject_table =
    CONFIG_TABLE(subject_fields, struct subject_row);

struct start_row {
    struct config_location location;
    struct config_text name, from;
    struct config_texts actions;
};
static const struct config_field start_fields[] = {
    NAME(start_row),
    WORD(start_row, from),
    LIST(start_row, actions),
};
static const struct config_table start_table = CONFIG_TABLE(start_fields, struct start_row);

struct search_row {
    struct config_location location;
    struct config_text name;
    struct config_texts policies, starts, questions, actions, attempts;
    struct config_number level, depth, delays;
};
static const struct config_field search_fields[] = {
    NAME(search_row),
    LIST(search_row, policies),
    LIST(search_row, starts),
    LIST(search_row, actions),
    LIST(search_row, attempts),
    CONFIG_KEY("questions", struct search_row, questions, TEXTS, .required = true, .min = 1,
               .max = HISTORY_QUESTIONS_MAX),
    CONFIG_KEY("level", struct search_row, level, NUMBER, .min = 5, .max = LEVEL_NEWEST),
    CONFIG_KEY("delays", struct search_row, delays, NUMBER, .min = 1, .max = DELAY_MAX),
    CONFIG_KEY("depth", struct search_row, depth, NUMBER, .required = true, .min = 1,
               .max = DEPTH_MAX),
};
static const struct config_table search_table = CONFIG_TABLE(search_fields, struct search_row);

struct file {
    struct config_location location;
    struct config_texts roles, environments, tests, models, publications;
    struct config_maps people, subjects, policies, starts, searches;
};
static const struct config_field file_fields[] = {
    LIST(file, roles),
    LIST(file, environments),
    LIST(file, tests),
    LIST(file, models),
    LIST(file, publications),
    ROWS(people, person_table),
    ROWS(subjects, subject_table),
    ROWS(policies, policy_row_table),
    ROWS(starts, start_table),
    CONFIG_KEY("searches", struct file, searches, MAPS, .max = SEARCHES_MAX,
               .table = &search_table),
};
static const struct config_table file_table = CONFIG_TABLE(file_fields, struct file);

/* ---- names and lists ---- */

int vocabulary_find(const struct vocabulary *vocabulary, const char *name)
{
    for (int i = 0; i < vocabulary->count; i++)
        if (strcmp(vocabulary->names[i], name) == 0) return i;
    return -1;
}

int vocabulary_number(const struct vocabulary *vocabulary, const char *name)
{
    const int number = vocabulary_find(vocabulary, name);

    if (number >= 0) return number;
    char known[1024];
    struct text text = text_begin(known, sizeof known);

    for (int i = 0; i < vocabulary->count; i++) text_put(&text, " %s", vocabulary->names[i]);
    trouble("'%s' is unknown; use one of:%s", name, known);
}

static int add_name_up_to(struct vocabulary *vocabulary, const char *name, int count_max)
{
    if (vocabulary_find(vocabulary, name) >= 0) trouble("'%s' is defined twice", name);
    if (vocabulary->count == count_max) trouble("'%s' exceeds %d names", name, count_max);
    vocabulary->names[vocabulary->count] = name;
    return vocabulary->count++;
}

static int add_name(struct vocabulary *vocabulary, const char *name)
{
    return add_name_up_to(vocabulary, name, HISTORY_SET_MAX);
}

static void add_names(struct vocabulary *vocabulary, struct config_texts names)
{
    for (uint32_t i = 0; i < names.count; i++) (void)add_name(vocabulary, names.items[i].text);
}

static uint32_t set_of(const struct vocabulary *vocabulary, struct config_texts names)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < names.count; i++)
        set |= 1U << vocabulary_number(vocabulary, names.items[i].text);
    return set;
}

void actions_add(struct actions *actions, const struct action *action)
{
    if (actions->count == ACTIONS_MAX) trouble("'%s' exceeds ACTIONS_MAX", action->text);
    actions->items[actions->count++] = action;
}

static void parse_actions(struct world *world, struct config_texts texts,
                          struct actions *actions)
{
    for (uint32_t i = 0; i < texts.count; i++)
        actions_add(actions, notation_action(world, texts.items[i].text));
}

/* ---- the parts of the world ---- */

static void add_model(struct world *world, const char *name)
{
    const char *path = arena_printf(world->arena, "model/%s", name);

    ALLOCATED(path != NULL);
    world->model_path[add_name(&world->models, name)] = path;
}

static void add_person(struct world *world, const struct person_row *row)
{
    struct person *person = &world->person[add_name(&world->people, row->name.text)];
    struct tally_hash seed;

    person->roles = set_of(&world->roles, row->roles);
    person->is_service = row->service.value != 0;
    hash_sha256(row->name.text, strlen(row->name.text), &seed);
    sign_keypair_from_seed(seed.bytes, &person->keys[0]);
    seed.bytes[0]++;
    sign_keypair_from_seed(seed.bytes, &person->keys[1]);
}

static void add_subject(struct world *world, const struct subject_row *row)
{
    const char *name = row->name.text;
    const int number = add_name(&world->subjects, name);
    struct history_subject *subject = &world->subject[number];

    subject->inputs = set_of(&world->subjects, row->inputs);
    subject->files = subject->weights = number;
    if (row->files_of.text != NULL)
        subject->files = subject->weights =
            vocabulary_number(&world->subjects, row->files_of.text);
    if (row->weights_of.text != NULL)
        subject->weights = vocabulary_number(&world->subjects, row->weights_of.text);
    subject->is_endpoint = row->environment.text != NULL;
    if (subject->is_endpoint)
        subject->environment = vocabulary_number(&world->environments, row->environment.text);
    hash_sha256(name, strlen(name), &world->root[number]);
    world->path[number] = name;
    for (int model = 1; model < world->models.count; model++) {
        if (!text_is_below(name, world->models.names[model])) continue;
        subject->model = model;
        world->path[number] = arena_printf(world->arena, "%s/version/%s",
                                           world->model_path[model], text_last_segment(name));
        ALLOCATED(world->path[number] != NULL);
    }
}

static void add_policy(struct world *world, const struct policy_row *row)
{
    world->policy[add_name(&world->policies, row->name.text)] = policies_translate(world, row);
}

static void add_start(struct world *world, const struct start_row *row)
{
    struct actions *actions = &world->start[add_name(&world->starts, row->name.text)];

    if (row->from.text != NULL)
        *actions = world->start[vocabulary_number(&world->starts, row->from.text)];
    parse_actions(world, row->actions, actions);
}

static void add_earlier_actions(const struct world *world, struct search *search)
{
    bool added[ACTIONS_MAX] = {false};

    for (const struct search *earlier = world->search; earlier < search; earlier++) {
        for (int i = 0; i < earlier->actions.count; i++) {
            const struct action *action = earlier->actions.items[i];

            if (!added[action->number] && action->delay == 0)
                actions_add(&search->actions, action);
            added[action->number] = true;
        }
    }
}

static void add_delayed_actions(struct world *world, int delays, struct actions *actions)
{
    const int count = actions->count;

    for (int delay = 1; delay <= delays; delay++) {
        for (int i = 0; i < count; i++) {
            const struct action *action = actions->items[i];

            if (action->type == NULL || action->delay > 0) continue;
            const char *text = arena_printf(world->arena, "%s delayed-%d", action->text, delay);

            ALLOCATED(text != NULL);
            actions_add(actions, notation_action(world, text));
        }
    }
}

static void add_search(struct world *world, const struct search_row *row, int delays)
{
    struct search *search =
        &world->search[add_name_up_to(&world->searches, row->name.text, SEARCHES_MAX)];

    *search = (struct search){.name = row->name.text,
                              .policies = set_of(&world->policies, row->policies),
                              .starts = set_of(&world->starts, row->starts),
                              .level = row->level.value == 0 ? LEVEL_NEWEST
                                                             : (uint32_t)row->level.value,
                              .depth = (int)row->depth.value,
                              .required = (int)row->actions.count,
                              .questions_count = (int)row->questions.count};
    if (row->actions.count == 0) add_earlier_actions(world, search);
    parse_actions(world, row->actions, &search->actions);
    parse_actions(world, row->attempts, &search->actions);
    add_delayed_actions(world, delays == 0 ? (int)row->delays.value : delays, &search->actions);
    for (int i = 0; i < search->questions_count; i++) {
        search->question_texts[i] = row->questions.items[i].text;
        search->questions[i] = notation_question(world, search->question_texts[i]);
    }
}

void world_open(const char *path, int delays, struct world *ret_world)
{
    struct world *world = ret_world;
    struct tally_diag diag = {""};
    struct file file;

    *world =
        (struct world){.file = path, .models = {1, {""}}, .subjects = {1, {""}}, .path = {""}};
    must(arena_open(0, &world->arena), NULL);
    if (config_open(path, &world->config, &diag) != TALLY_OK)
        trouble("%s; run it at the top of the source tree, or pass --world", diag.text);
    if (config_read(world->config, &file_table, &file) != TALLY_OK)
        trouble("%s", config_faults(world->config));
    const struct person_row *people = file.people.items;
    const struct subject_row *subjects = file.subjects.items;
    const struct policy_row *policies = file.policies.items;
    const struct start_row *starts = file.starts.items;
    const struct search_row *searches = file.searches.items;

    add_names(&world->roles, file.roles);
    add_names(&world->environments, file.environments);
    add_names(&world->tests, file.tests);
    for (uint32_t i = 0; i < file.models.count; i++)
        add_model(world, file.models.items[i].text);
    for (uint32_t i = 0; i < file.people.count; i++) add_person(world, &people[i]);
    for (uint32_t i = 0; i < file.subjects.count; i++) add_subject(world, &subjects[i]);
    for (uint32_t i = 0; i < file.policies.count; i++) add_policy(world, &policies[i]);
    for (uint32_t i = 0; i < file.starts.count; i++) add_start(world, &starts[i]);
    for (uint32_t i = 0; i < file.searches.count; i++) add_search(world, &searches[i], delays);
    parse_actions(world, file.publications, &world->publications);
}

void world_close(struct world *world)
{
    config_close(world->config);
    arena_close(world->arena);
}
