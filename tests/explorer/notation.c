#include "explorer/notation.h"

#include <stdlib.h>
#include <string.h>

#include "base/text/text.h"
#include "explorer/trouble.h"
#include "program/allocated.h"

static bool read_name(const struct vocabulary *vocabulary, const char *word, int *number)
{
    const int found = vocabulary_find(vocabulary, word);

    if (found >= 0) *number = found;
    return found >= 0;
}

static bool read_subject(const struct world *world, const char *word, struct action *action)
{
    int subject;

    if (!read_name(&world->subjects, word, &subject)) return false;
    if (world->subject[subject].is_endpoint) {
        action->endpoint = subject;
        action->step.environment = world->subject[subject].environment;
    } else {
        action->step.subject = subject;
    }
    return true;
}

static int delay_of(const char *word)
{
    char *end;

    if (!text_begins(word, "delayed-")) return 0;
    const long steps = strtol(word + strlen("delayed-"), &end, 10);

    return *end == '\0' && steps <= DEPTH_MAX ? (int)steps : 0;
}

static void read_word(const struct world *world, const char *word, struct action *action)
{
    struct step *step = &action->step;
    char *unit;
    const uint64_t days = strtoull(word, &unit, 10);

    if (read_subject(world, word, action) || read_name(&world->people, word, &step->person) ||
        read_name(&world->roles, word, &step->role) ||
        read_name(&world->environments, word, &step->environment) ||
        read_name(&world->tests, word, &step->test) ||
        read_name(&world->models, word, &action->model) ||
        read_name(&world->policies, word, &action->policy))
        return;
    if (vocabulary_find(&causes, word) >= 0)
        step->cause = (enum cause)vocabulary_find(&causes, word);
    else if (verb_named(word) != NULL)
        action->target = verb_named(word);
    else if (days > 0 && strcmp(unit, "d") == 0)
        action->duration_ms = days * DAY_MS;
    else if (delay_of(word) > 0)
        action->delay = delay_of(word);
    else if (strcmp(word, "from") == 0)
        step->only_for = step->subject;
    else if (strcmp(word, "to") == 0)
        step->version = step->subject;
    else if (strcmp(word, "oldest") == 0)
        action->oldest = true;
    else if (strcmp(word, "last-signature") == 0)
        action->last_signature = true;
    else if (strcmp(word, "old-key") == 0)
        action->old_key = true;
    else
        trouble("'%s' has the unknown word '%s'", action->text, word);
}

static void read_signers(const struct world *world, char *names, struct step *step)
{
    while (names != NULL) {
        const int person = vocabulary_number(&world->people, strsep(&names, "+"));

        if (step->signers == 0) step->actor = step->person = person;
        step->signers |= 1U << person;
    }
}

/* The words name versions, but a deployment and the override of a rollback have an endpoint as
 * their subject. */
static void place_versions(const struct world *world, struct action *action)
{
    struct step *step = &action->step;

    if (step->version != 0)
        step->restored = step->subject;
    else
        step->version = step->subject;
    if (text_same(action->verb->path, "model/") && action->model == 0)
        action->model = world->subject[step->version].model;
    if (action->endpoint != 0 && action->verb->path == NULL) step->subject = action->endpoint;
}

static const char *path_of(const struct world *world, const struct action *action)
{
    const char *path = action->verb->path;
    const char *name = world->environments.names[action->step.environment];

    if (path == NULL) return world->path[action->step.subject];
    if (!text_ends(path, "/")) return path;
    if (strcmp(path, "principal/") == 0) name = world->people.names[action->step.person];
    if (strcmp(path, "model/") == 0) name = world->models.names[action->model];
    path = arena_printf(world->arena, "%s%s", path, name);
    ALLOCATED(path != NULL);
    return path;
}

static uint32_t scope_of(const struct world *world, const struct action *action)
{
    uint32_t scope = 0;

    if (action->endpoint != 0) return 1U << action->endpoint;
    if (action->model == 0) return EVERY_SUBJECT;
    for (int i = 0; i < world->subjects.count; i++)
        if (world->subject[i].model == action->model) scope |= 1U << i;
    return scope;
}

const struct action *notation_action(struct world *world, const char *text)
{
    for (int i = 0; i < world->parsed.count; i++)
        if (strcmp(world->parsed.items[i]->text, text) == 0) return world->parsed.items[i];
    struct action *action = arena_zalloc(world->arena, 1, sizeof *action);
    char *words = arena_strdup(world->arena, text);

    ALLOCATED(action != NULL && words != NULL);
    struct step *step = &action->step;

    action->number = world->parsed.count;
    action->text = text;
    if (!text_begins(text, "wait ")) read_signers(world, strsep(&words, " "), step);
    const struct verb *verb = words == NULL ? NULL : verb_named(strsep(&words, " "));

    if (verb == NULL) trouble("'%s' has none of the verbs of verbs.c", text);
    action->verb = verb;
    if (verb->type != NULL) action->type = event_type_named(verb->type);
    if (verb->target != NULL) action->target = verb_named(verb->target);
    while (words != NULL) read_word(world, strsep(&words, " "), action);
    place_versions(world, action);
    action->path = path_of(world, action);
    step->kind = verb->kind;
    step->entirely = verb->entirely;
    step->by_recipe = verb->by_recipe;
    step->in_emergency = verb->in_emergency;
    step->scope = scope_of(world, action);
    if (step->kind == STEP_PUBLISH) step->policy = &world->policy[action->policy].described;
    actions_add(&world->parsed, action);
    return action;
}

struct history_question notation_question(const struct world *world, const char *text)
{
    struct action read = {.text = text};
    char *words = arena_strdup(world->arena, text);

    ALLOCATED(words != NULL);
    while (words != NULL) read_word(world, strsep(&words, " "), &read);
    return (struct history_question){.files = world->subject[read.step.subject].files,
                                     .environment = read.step.environment,
                                     .model = read.model,
                                     .endpoint = read.endpoint};
}
