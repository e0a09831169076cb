#include "governance/state/subject.h"

#include <stdio.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "governance/state/value.h"

enum { ID_SIZE = 16, ABOUT_VERSION = 1 };
enum {
    SUBJECT_STATE_HEAD = 1,
    SUBJECT_STATE_REGISTERED = 2,
    SUBJECT_STATE_BYTES = 4,
    SUBJECT_STATE_ENDED = 8,
    SUBJECT_STATE_FAILED = 16
};

/* ---- subject state ---- */

void subject_state_key(const char *path, size_t size, struct entry_key *ret_key)
{
    entry_key_make('s', path, size, ret_key);
}

void subject_state_key_type(uint32_t type, struct entry_key *ret_key)
{
    ASSERT(type <= UINT16_MAX);
    entry_key_numbered('t', NULL, 0, type, 2, ret_key);
}

size_t subject_state_encode(const struct subject_state *subject_state,
                            uint8_t ret_value[SUBJECT_STATE_SIZE_MAX])
{
    struct bytes_writer writer = bytes_writer(ret_value, SUBJECT_STATE_SIZE_MAX);

    bytes_put_u8(&writer, (uint8_t)((subject_state->has_head ? SUBJECT_STATE_HEAD : 0) |
                                    (subject_state->registered ? SUBJECT_STATE_REGISTERED : 0) |
                                    (subject_state->has_bytes ? SUBJECT_STATE_BYTES : 0) |
                                    (subject_state->ended ? SUBJECT_STATE_ENDED : 0) |
                                    (subject_state->failed ? SUBJECT_STATE_FAILED : 0)));
    bytes_put_u64(&writer, subject_state->list);
    bytes_put_u64(&writer, subject_state->events);
    bytes_put_u64(&writer, subject_state->records);
    if (subject_state->records > 0) bytes_put(&writer, subject_state->story.bytes, 32);
    if (subject_state->has_head) {
        bytes_put_u64(&writer, subject_state->head_index);
        bytes_put(&writer, subject_state->head.bytes, 32);
    }
    if (subject_state->registered) bytes_put(&writer, subject_state->registration.bytes, 32);
    if (subject_state->has_bytes) bytes_put(&writer, subject_state->manifest_root.bytes, 32);
    bytes_put_u64(&writer, subject_state->count);
    bytes_put(&writer, subject_state->tail,
              subject_state->count % LIST_CHUNK * LIST_ENTRY_SIZE);
    ASSERT(!writer.bad);
    return writer.at;
}

bool subject_state_decode(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct subject_state *subject_state = ret;
    const uint8_t flags = bytes_get_u8(&reader);

    *subject_state =
        (struct subject_state){.has_head = (flags & SUBJECT_STATE_HEAD) != 0,
                               .registered = (flags & SUBJECT_STATE_REGISTERED) != 0,
                               .has_bytes = (flags & SUBJECT_STATE_BYTES) != 0,
                               .ended = (flags & SUBJECT_STATE_ENDED) != 0,
                               .failed = (flags & SUBJECT_STATE_FAILED) != 0};
    if (flags >= 2 * SUBJECT_STATE_FAILED) reader.bad = true;
    subject_state->list = bytes_get_u64(&reader);
    subject_state->events = bytes_get_u64(&reader);
    subject_state->records = bytes_get_u64(&reader);
    if (subject_state->records > 0) bytes_get_copy(&reader, subject_state->story.bytes, 32);
    if (subject_state->has_head) {
        subject_state->head_index = bytes_get_u64(&reader);
        bytes_get_copy(&reader, subject_state->head.bytes, 32);
    }
    if (subject_state->registered)
        bytes_get_copy(&reader, subject_state->registration.bytes, 32);
    if (subject_state->has_bytes)
        bytes_get_copy(&reader, subject_state->manifest_root.bytes, 32);
    subject_state->count = bytes_get_u64(&reader);
    bytes_get_copy(&reader, subject_state->tail,
                   subject_state->count % LIST_CHUNK * LIST_ENTRY_SIZE);
    return bytes_reader_done(&reader);
}

struct bytes subject_state_head(struct bytes value)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t flags = bytes_get_u8(&reader);
    size_t hashes = 1; /* the chain over its records */

    (void)bytes_get(&reader, 2 * 8);
    if (bytes_get_u64(&reader) == 0) return (struct bytes){0};
    if ((flags & SUBJECT_STATE_HEAD) != 0) hashes++;
    if ((flags & SUBJECT_STATE_REGISTERED) != 0) hashes++;
    if ((flags & SUBJECT_STATE_BYTES) != 0) hashes++;
    (void)bytes_get(&reader, hashes * 32 + ((flags & SUBJECT_STATE_HEAD) != 0 ? 8 : 0));
    return bytes_of(value.data, reader.bad ? 0 : reader.at);
}

void subject_state_add_leaf(struct subject_state *subject_state, const struct tally_hash *leaf)
{
    struct hash_state state;

    hash_begin(&state);
    hash_update(&state, subject_state->story.bytes, sizeof subject_state->story.bytes);
    hash_update(&state, leaf->bytes, sizeof leaf->bytes);
    hash_finish(&state, &subject_state->story);
    subject_state->records++;
}

enum tally_err subject_state_get(const struct entries *entries, const struct entry_key *key,
                                 bool *ret_found, struct subject_state *ret_subject_state)
{
    enum tally_err err;

    if (entries->subject != NULL)
        return entries->subject(entries->context, key, ret_found, ret_subject_state,
                                entries->diag);
    err =
        entry_read(entries, key, "subject", subject_state_decode, ret_subject_state, ret_found);
    if (!*ret_found) *ret_subject_state = (struct subject_state){0};
    return err;
}

enum tally_err subject_state_find(const struct entries *entries, const char *path, size_t size,
                                  bool *ret_found, struct subject_state *ret_subject_state)
{
    struct entry_key key;

    /* Callers copy fields before they return an error. */
    *ret_found = false;
    *ret_subject_state = (struct subject_state){.registered = false};
    subject_state_key(path, size, &key);
    return subject_state_get(entries, &key, ret_found, ret_subject_state);
}

enum tally_err subject_state_of(const struct entries *entries, const char *path,
                                struct subject_state *ret_subject_state)
{
    bool found;

    return subject_state_find(entries, path, strlen(path), &found, ret_subject_state);
}

static size_t top_size(const char *path)
{
    const char *name = strchr(path, '/');

    return name == NULL ? strlen(path) : (size_t)(name + 1 - path) + strcspn(name + 1, "/");
}

const char *subject_top(struct arena *arena, const char *path)
{
    return (const char *)arena_copy(arena, bytes_of(path, top_size(path))).data;
}

const char *subject_top_copy(const char *path, char to[LIMIT_SUBJECT_SIZE + 1])
{
    (void)snprintf(to, LIMIT_SUBJECT_SIZE + 1, "%.*s", (int)top_size(path), path);
    return to;
}

bool subject_same_top(const char *a, const char *b)
{
    return bytes_equal(bytes_of(a, top_size(a)), bytes_of(b, top_size(b)));
}

enum tally_err owning_subject_of(const struct entries *entries, const char *subject,
                                 uint64_t *ret_owning_subject)
{
    struct subject_state subject_state;
    bool found;
    const enum tally_err err =
        subject_state_find(entries, subject, top_size(subject), &found, &subject_state);

    *ret_owning_subject = subject_state.registered ? subject_state.list : 0;
    return err;
}

/* ---- further facts about a subject ---- */

static void code_about(struct codec *codec, void *value)
{
    struct about *about = value;

    value_check(codec, value_number(codec, ABOUT_VERSION, 1) == ABOUT_VERSION);
    VALUE_NUMBER(codec, about->tier, 1);
    VALUE_NUMBER(codec, about->kind, 1);
    VALUE_NUMBER(codec, about->severity, 1);
    value_check(codec, about->tier <= 3 && about->severity <= 4);
    value_flag(codec, &about->deprecated);
    value_sized(codec, &about->owner, 2);
    value_sized(codec, &about->environment, 2);
    VALUE_NUMBER(codec, about->authors_count, 1);
    if (!value_check(codec, about->authors_count <= ABOUT_AUTHORS_MAX)) return;
    for (uint32_t i = 0; i < about->authors_count; i++)
        value_sized(codec, &about->authors[i], 2);
}

enum tally_err about_get(const struct entries *entries, const char *path, size_t size,
                         struct about *ret_about)
{
    struct entry_key key;

    *ret_about = (struct about){0};
    entry_key_make('w', path, size, &key);
    return value_get(entries, &key, "description of a subject", code_about, ret_about);
}

enum tally_err about_put(const struct entries *entries, const char *path,
                         const struct about *about)
{
    ASSERT(about->authors_count <= ABOUT_AUTHORS_MAX);
    return value_put(entries, KEY_OF_TEXT('w', path), code_about, about);
}

/* ---- events ---- */

static void code_position(struct codec *codec, void *value)
{
    struct event_position *position = value;

    VALUE_NUMBER(codec, position->index, 8);
    value_flag(codec, &position->allowed);
    VALUE_NUMBER(codec, position->type, 2);
    VALUE_NUMBER(codec, position->list, 8);
}

enum tally_err event_position_get(const struct entries *entries, const struct tally_hash *event,
                                  bool *ret_found, struct event_position *ret_position)
{
    struct entry_key key;

    entry_key_make('e', event->bytes, sizeof event->bytes, &key);
    return value_find(entries, &key, "location of an event", code_position, ret_position,
                      ret_found);
}

enum tally_err event_position_put(const struct entries *entries, const struct tally_hash *event,
                                  const struct event_position *position)
{
    struct entry_key key;

    entry_key_make('e', event->bytes, sizeof event->bytes, &key);
    return value_put(entries, &key, code_position, position);
}

enum tally_err retracted_get(const struct entries *entries, const struct tally_hash *event,
                             bool *ret_retracted, uint64_t *ret_index)
{
    uint64_t index = 0;
    struct entry_key key;

    entry_key_make('r', event->bytes, sizeof event->bytes, &key);
    const enum tally_err err = entry_read(entries, &key, "retraction of an event",
                                          entry_decode_number, &index, ret_retracted);

    if (ret_index != NULL) *ret_index = index;
    return err;
}

enum tally_err retracted_put(const struct entries *entries, const struct tally_hash *event,
                             uint64_t index)
{
    return entry_put_number(entries, KEY_OF_HASH('r', event), index);
}

/* ---- event ids ---- */

/* Without "principal/"; root keys have none. */
static struct bytes id_of(const char *actor)
{
    const size_t size = strlen(actor);
    const size_t skip = size > PRINCIPAL_PREFIX_SIZE ? PRINCIPAL_PREFIX_SIZE : 0;

    return bytes_of(actor + skip, size - skip);
}

static void key_of_id(const uint8_t id[ID_SIZE], const char *actor, struct entry_key *ret_key)
{
    uint8_t name[ID_SIZE + LIMIT_SUBJECT_SIZE];
    const struct bytes who = id_of(actor);

    ASSERT(who.size <= LIMIT_SUBJECT_SIZE);
    memcpy(name, id, ID_SIZE);
    memcpy(name + ID_SIZE, who.data, who.size);
    entry_key_make('i', name, ID_SIZE + who.size, ret_key);
}

/* Read the largest event id that the actor has used; zeros if there is none. Ids begin with
 * their creation time, so almost every new event has a larger one and needs no further look-up
 * to prove that it is new. */
static enum tally_err newest_get(const struct entries *entries, const char *actor,
                                 struct entry_key *ret_key, uint8_t ret_id[ID_SIZE])
{
    const struct bytes who = id_of(actor);
    struct bytes value;

    entry_key_make('m', who.data, who.size, ret_key);
    const enum tally_err err = entry_get(entries, ret_key, &value);
    memset(ret_id, 0, ID_SIZE);
    if (err != TALLY_OK || value.data == NULL) return err;
    if (value.size != ID_SIZE) return entry_damaged(entries, "event id");
    memcpy(ret_id, value.data, ID_SIZE);
    return TALLY_OK;
}

enum tally_err event_id_get(const struct entries *entries, const uint8_t id[ID_SIZE],
                            const char *actor, struct event_id_newest *newest, bool *ret_found,
                            uint64_t *ret_index)
{
    struct entry_key key;

    *ret_found = false;
    if (newest->actor == NULL || strcmp(newest->actor, actor) != 0) {
        const enum tally_err err = newest_get(entries, actor, &key, newest->id);

        newest->actor = err == TALLY_OK ? actor : NULL;
        if (err != TALLY_OK) return err;
    }
    if (memcmp(id, newest->id, ID_SIZE) > 0) return TALLY_OK;
    key_of_id(id, actor, &key);
    return entry_read(entries, &key, "event id", entry_decode_number, ret_index, ret_found);
}

enum tally_err event_id_put(const struct entries *entries, const uint8_t id[ID_SIZE],
                            const char *actor, uint64_t index)
{
    uint8_t newest[ID_SIZE] = {0};
    struct entry_key key;

    key_of_id(id, actor, &key);
    enum tally_err err = entry_put_number(entries, &key, index);
    if (err == TALLY_OK) err = newest_get(entries, actor, &key, newest);
    if (err != TALLY_OK || memcmp(id, newest, ID_SIZE) <= 0) return err;
    return entry_put(entries, &key, bytes_of(id, ID_SIZE));
}
