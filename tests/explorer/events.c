#include "explorer/events.h"

#include <ctype.h>
#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "base/map.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "explorer/trouble.h"
#include "formats/event/draft.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/level.h"
#include "program/allocated.h"

enum { CACHED_MAX = 8192, JSON_SIZE = 16384, LIST_SIZE = 1024 };

void events_open(const struct world *world, const struct fixture *fixture,
                 struct events *ret_events)
{
    *ret_events =
        (struct events){.world = world, .fixture = fixture, .cached = undo_map_open()};
    must(arena_open(0, &ret_events->arena), NULL);
    must(arena_open(0, &ret_events->scratch), NULL);
}

void events_close(struct events *events)
{
    undo_map_close(events->cached);
    arena_close(events->arena);
    arena_close(events->scratch);
}

/* ---- the variables of verbs.c ---- */

struct writer {
    const struct world *world;
    const struct fixture *fixture;
    const struct action *action;
    const struct particulars *particulars;
    struct arena *arena;
    MAP_OF(char *) variables;
};

/* Returns the variable's copy of the value. */
static char *define(struct writer *writer, const char *name, const char *value)
{
    char **variable = MAP_PUT(writer->arena, &writer->variables, name);

    ALLOCATED(variable != NULL && value != NULL);
    *variable = arena_strdup(writer->arena, value);
    ALLOCATED(*variable != NULL);
    return *variable;
}

static const char *hex_of(const struct writer *writer, const void *data, size_t size)
{
    char *hex = arena_alloc(writer->arena, 2 * size + 1);

    ALLOCATED(hex != NULL);
    bytes_hex(data, size, hex);
    return hex;
}

static void define_hash(struct writer *writer, const char *name, struct tally_hash hash)
{
    define(writer, name, hex_of(writer, hash.bytes, sizeof hash.bytes));
}

static void define_in_capitals(struct writer *writer, const char *name, const char *value)
{
    for (char *letter = define(writer, name, value); *letter != '\0'; letter++)
        *letter = (char)toupper((unsigned char)*letter);
}

static const uint8_t *key_of(const struct writer *writer, int person)
{
    const bool rotated = set_has(writer->particulars->rotated, person);

    return writer->world->person[person].keys[rotated ? 1 : 0].public_key;
}

static void define_words(struct writer *writer)
{
    const struct world *world = writer->world;
    const struct action *action = writer->action;
    const struct step *step = &action->step;
    const struct history_subject *subject = &world->subject[step->version];
    const char *environment = world->environments.names[step->environment];

    define(writer, "subject", world->path[step->version]);
    define(writer, "person", world->people.names[step->person]);
    define(writer, "role", world->roles.names[step->role]);
    define(writer, "scope",
           action->model == 0 ? world->path[action->endpoint]
                              : world->model_path[action->model]);
    define(writer, "test", world->tests.names[step->test]);
    define(writer, "environment", environment);
    define_in_capitals(writer, "kind", environment);
    define_in_capitals(writer, "cause", causes.names[step->cause]);
    define_hash(writer, "restored", world->root[world->subject[step->restored].files]);
    define_hash(writer, "root", world->root[subject->files]);
    define_hash(writer, "weights", fixture_hash(100 + (uint64_t)subject->weights));
    define_hash(writer, "behaviour", fixture_hash(200 + (uint64_t)subject->weights));
    define_hash(writer, "document", fixture_hash(300));
}

static void define_particulars(struct writer *writer)
{
    const struct particulars *particulars = writer->particulars;
    char listed[LIST_SIZE];
    struct text text = text_begin(listed, sizeof listed);

    define(writer, "number", arena_printf(writer->arena, "%" PRIu64, particulars->number));
    define(writer, "until", arena_printf(writer->arena, "%" PRIu64, particulars->until_ms));
    define_hash(writer, "target", particulars->target);
    define_hash(writer, "head", particulars->head);
    define_hash(writer, "digest", particulars->policy_digest);
    for (uint32_t i = 0; i < particulars->listed_count; i++)
        text_put(&text, "%s'%s'", i == 0 ? "" : ", ",
                 hex_of(writer, &particulars->listed[i], TALLY_HASH_BYTES));
    define(writer, "listed", listed);
}

static void define_inputs(struct writer *writer)
{
    const struct world *world = writer->world;
    char references[LIST_SIZE];
    struct text text = text_begin(references, sizeof references);
    int count = 0;

    for (int i = 0; i < world->subjects.count; i++) {
        if (!set_has(world->subject[writer->action->step.subject].inputs, i)) continue;
        const char *relation = "MERGES";

        if (text_begins(world->path[i], "base/")) {
            relation = "BASE";
            define(writer, "base", world->path[i]);
            define_hash(writer, "base_root", world->root[world->subject[i].files]);
        } else if (text_begins(world->path[i], "dataset/")) {
            relation = "TRAINED_ON";
            define_hash(writer, "data_root", world->root[world->subject[i].files]);
        }
        ASSERT(count < LISTED_MAX);
        text_put(&text, "%s{'rel': 'REL_%s', 'event_hash': '%s'}", count == 0 ? "" : ", ",
                 relation,
                 hex_of(writer, &writer->particulars->listed[count], TALLY_HASH_BYTES));
        count++;
    }
    define(writer, "inputs", references);
}

static void define_administration(struct writer *writer)
{
    const struct action *action = writer->action;
    const struct sign_key *keys = writer->world->person[action->step.person].keys;
    const struct bytes policy = writer->world->policy[action->policy].compiled;
    struct tally_hash id;

    sign_key_id(action->old_key ? keys[0].public_key : key_of(writer, action->step.person),
                &id);
    define_hash(writer, "key", id);
    define(writer, "successor", hex_of(writer, keys[1].public_key, SIGN_PUBLIC_BYTES));
    define(writer, "policy", hex_of(writer, policy.data, policy.size));
    if (action->step.kind != STEP_UPGRADE) return;
    uint8_t message[LEVEL_MESSAGE_BYTES], signature[SIGN_SIGNATURE_BYTES];

    level_message(&writer->fixture->ledger_id, (uint32_t)writer->particulars->number, message);
    sign_detached(&writer->fixture->members[0].peer, message, sizeof message, signature);
    define(writer, "support", hex_of(writer, signature, sizeof signature));
}

/* ---- encoding ---- */

static void expand(const struct writer *writer, const char *template, struct text *json)
{
    for (const char *mark = strchr(template, '$'); mark != NULL; mark = strchr(template, '$')) {
        const int size = (int)strspn(mark + 1, "abcdefghijklmnopqrstuvwxyz_");
        char name[32];

        (void)snprintf(name, sizeof name, "%.*s", size, mark + 1);
        char *const *value = MAP_GET(&writer->variables, name);

        if (value == NULL) trouble("'%s' has no %s", writer->action->text, name);
        text_put(json, "%.*s%s", (int)(mark - template), template, *value);
        template = mark + 1 + size;
    }
    text_put(json, "%s", template);
}

static void write_json(struct writer *writer, char ret_json[JSON_SIZE])
{
    const struct action *action = writer->action;
    struct text json = text_begin(ret_json, JSON_SIZE);

    define_words(writer);
    define_particulars(writer);
    define_inputs(writer);
    define_administration(writer);
    text_put(&json, "{'event_id': '018bcfe5680070008000%06x%06x', 'subject': '%s', '%s': {",
             writer->particulars->action, writer->particulars->repetition, action->path,
             event_payload_name(action->type->type));
    expand(writer, action->verb->payload, &json);
    text_put(&json, "}");
    if (action->type->head == HEAD_CLAIMED) expand(writer, ", 'expected_head': '$head'", &json);
    if (action->verb->envelope != NULL) {
        text_put(&json, ", ");
        expand(writer, action->verb->envelope, &json);
    }
    text_put(&json, "}");
    for (char *quote = strchr(ret_json, '\''); quote != NULL; quote = strchr(quote, '\''))
        *quote = '"';
}

/* The actor is first. Those who sign with a service take responsibility for it. */
static uint32_t list_signers(const struct writer *writer,
                             struct tally_signer ret_signers[HISTORY_SET_MAX])
{
    const struct world *world = writer->world;
    const struct step *step = &writer->action->step;
    const char *meaning = world->person[step->actor].is_service ? "responsibility" : NULL;
    uint32_t count = 1;

    ret_signers[0] = (struct tally_signer){.name = world->people.names[step->actor],
                                           .public_key = key_of(writer, step->actor)};
    for (int i = 0; i < world->people.count; i++)
        if (i != step->actor && set_has(step->signers, i))
            ret_signers[count++] =
                (struct tally_signer){.public_key = key_of(writer, i), .meaning = meaning};
    return count;
}

static const struct event *encode(struct events *events, const struct particulars *particulars)
{
    struct writer writer = {.world = events->world,
                            .fixture = events->fixture,
                            .action = events->world->parsed.items[particulars->action],
                            .particulars = particulars,
                            .arena = events->scratch};
    struct tally_signer signers[HISTORY_SET_MAX];
    const struct draft_fill fill = {.ledger_id = &events->fixture->ledger_id,
                                    .signers = signers,
                                    .signers_count = list_signers(&writer, signers),
                                    .time_ms = particulars->drafted_ms};
    struct event *event = arena_alloc(events->arena, sizeof *event);
    struct tally_diag diag = {""};
    char json[JSON_SIZE];
    struct bytes encoded;
    json_t *draft = NULL;

    ALLOCATED(event != NULL);
    arena_reset(events->scratch);
    write_json(&writer, json);
    if (draft_parse(text_bytes(json), &draft, &diag) != TALLY_OK ||
        draft_encode(draft, &fill, events->arena, &encoded, &diag) != TALLY_OK ||
        event_decode(encoded, events->arena, event, &diag) != TALLY_OK)
        trouble("'%s' gives a malformed event: %s\n%s", writer.action->text, diag.text, json);
    json_decref(draft);
    return event;
}

const struct event *events_get(struct events *events, const struct particulars *particulars)
{
    const struct bytes key = bytes_of(particulars, sizeof *particulars);
    const struct bytes cached = undo_map_get(events->cached, key);
    const struct event *event;

    if (cached.data != NULL) {
        memcpy(&event, cached.data, sizeof event);
        return event;
    }
    if (undo_map_writes(events->cached) == CACHED_MAX) {
        undo_map_keep(events->cached, 0);
        arena_reset(events->arena);
    }
    event = encode(events, particulars);
    undo_map_put(events->cached, key, bytes_of(&event, sizeof event));
    return event;
}
