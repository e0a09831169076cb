/* Encodes what subjects were registered with, the settings of models and environments, and the
 * links of incidents (registration.h).
 *
 * A field that a later feature level added is written at the end of its value, and only if it
 * is set, so the values of older levels keep their bytes. Overlapping data is the exception:
 * it is marked by a kind of its own. Status proofs contain such values, so a decoder checks
 * every count. */
#include "governance/state/registration.h"

#include "base/count.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "governance/state/subject.h"

/* ---- corrections ----------------------------------------------------------------------- */

void value_corrections(struct value_reader *reader, struct corrections *ret_corrections)
{
    ret_corrections->items =
        value_list(reader, sizeof *ret_corrections->items, &ret_corrections->count);
    for (uint32_t i = 0; i < ret_corrections->count; i++) {
        struct correction *correction = &ret_corrections->items[i];

        correction->index = bytes_get_u64(&reader->bytes);
        correction->licence = value_string(reader);
        correction->kind = bytes_get_u8(&reader->bytes);
    }
}

void value_put_corrections(struct bytes_writer *writer, const struct corrections *corrections)
{
    value_put_count(writer, corrections->count);
    for (uint32_t i = 0; i < corrections->count; i++) {
        bytes_put_u64(writer, corrections->items[i].index);
        value_put_string(writer, corrections->items[i].licence);
        bytes_put_u8(writer, corrections->items[i].kind);
    }
}

/* ---- registrations --------------------------------------------------------------------- */

static void decode_registration(struct value_reader *reader, void *ret)
{
    struct registration *registration = ret;

    registration->index = bytes_get_u64(&reader->bytes);
    registration->kind = bytes_get_u8(&reader->bytes);
    if (registration->kind == KIND_OVERLAPPING_DATA) {
        registration->kind = 0;
        value_hashes(reader, &registration->shared);
        value_hashes(reader, &registration->overlaps);
        registration->named_count = bytes_get_u16(&reader->bytes);
    }
    value_hash(reader, &registration->root);
    value_hashes(reader, &registration->keys);
    registration->own_count = bytes_get_u16(&reader->bytes);
    if (registration->own_count > registration->keys.count) reader->bytes.bad = true;
    value_names(reader, &registration->inputs);
    if (value_ends(reader)) return;
    value_hash(reader, &registration->behaviour);
    registration->shares_results = value_flag(reader);
    value_names(reader, &registration->authors);
    value_names(reader, &registration->origins);
    if (!value_ends(reader)) registration->hosted = value_string(reader);
    if (!value_ends(reader)) registration->is_application = value_flag(reader);
    if (!value_ends(reader)) registration->paired_count = bytes_get_u16(&reader->bytes);
    if (registration->paired_count > registration->own_count ||
        (registration->is_application && registration->own_count == 0))
        reader->bytes.bad = true;
    registration->hosted = text_or_null(registration->hosted);
}

static void encode_registration(struct bytes_writer *writer, const void *from)
{
    const struct registration *registration = from;

    bytes_put_u64(writer, registration->index);
    if (registration->shared.count + registration->overlaps.count == 0) {
        bytes_put_u8(writer, registration->kind);
    } else {
        bytes_put_u8(writer, KIND_OVERLAPPING_DATA);
        value_put_hashes(writer, &registration->shared);
        value_put_hashes(writer, &registration->overlaps);
        bytes_put_u16(writer, registration->named_count);
    }
    value_put_hash(writer, &registration->root);
    value_put_hashes(writer, &registration->keys);
    bytes_put_u16(writer, (uint16_t)registration->own_count);
    value_put_names(writer, &registration->inputs);
    if (hash_is_zero(&registration->behaviour) && registration->authors.count == 0) return;
    value_put_hash(writer, &registration->behaviour);
    bytes_put_u8(writer, registration->shares_results);
    value_put_names(writer, &registration->authors);
    value_put_names(writer, &registration->origins);
    if (registration->hosted == NULL && !registration->is_application) return;
    value_put_string(writer, registration->hosted == NULL ? "" : registration->hosted);
    if (!registration->is_application) return;
    bytes_put_u8(writer, true);
    bytes_put_u16(writer, (uint16_t)registration->paired_count);
}

enum tally_err registration_get(const struct entries *entries, const char *path,
                                struct registration *ret_registration)
{
    *ret_registration = (struct registration){.index = 0};
    return value_get(entries, KEY_OF_TEXT('O', path), "registration", decode_registration,
                     ret_registration);
}

enum tally_err registration_put(const struct entries *entries, const char *path,
                                const struct registration *registration)
{
    return value_put(entries, KEY_OF_TEXT('O', path), encode_registration, registration);
}

bool registration_behaves_differently(const struct registration *a,
                                      const struct registration *b)
{
    if (hash_equal(&a->root, &b->root)) return false;
    if (a->hosted != NULL && b->hosted != NULL && a->is_application != b->is_application)
        return true;
    return !hash_is_zero(&a->behaviour) && !hash_is_zero(&b->behaviour) &&
           !hash_equal(&a->behaviour, &b->behaviour);
}

bool registration_same_behaviour(const struct registration *a, const struct registration *b)
{
    const struct hashes own = registration_own(b);

    if (a->is_application != b->is_application && hash_equal(&a->root, &b->root)) return true;
    for (uint32_t i = 0; i < a->own_count; i++)
        if (hashes_have(&own, &a->keys.items[i]))
            return !registration_behaves_differently(a, b);
    return false;
}

bool registration_has_source(const struct registration *registration)
{
    for (uint32_t i = 0; i < registration->inputs.count; i++)
        if (bytes_begin_with(text_bytes(registration->inputs.items[i]), text_bytes("model/")))
            return true;
    return false;
}

bool registration_untraced(const struct registration *registration)
{
    return !registration_has_source(registration) &&
           (registration->kind == REGISTRATION_MERGE ||
            registration->kind == REGISTRATION_QUANTISED);
}

enum tally_err registration_attached(struct arena *arena,
                                     const struct registration *registration,
                                     struct hashes *ret_keys)
{
    *ret_keys = registration_own(registration);
    if (registration->shared.count == 0) return TALLY_OK;
    *ret_keys = (struct hashes){.count = 0};
    const enum tally_err err = hashes_add_all(arena, ret_keys, registration_own(registration));

    return err == TALLY_OK ? hashes_add_all(arena, ret_keys, registration->shared) : err;
}

/* ---- from an event to its subject ------------------------------------------------------ */

enum tally_err registered_path_get(const struct entries *entries,
                                   const struct tally_hash *event, const char **ret_path)
{
    *ret_path = NULL;
    return value_get(entries, KEY_OF_HASH('B', event), "subject of a registration",
                     value_decode_string, ret_path);
}

enum tally_err registered_path_put(const struct entries *entries,
                                   const struct tally_hash *event, const char *path)
{
    return entry_put(entries, KEY_OF_HASH('B', event), bytes_of(path, strlen(path) + 1));
}

/* ---- models and environments ----------------------------------------------------------- */

static void decode_setting(struct value_reader *reader, void *ret)
{
    struct setting *setting = ret;

    setting->grade = bytes_get_u8(&reader->bytes);
    value_findings(reader, &setting->incidents);
    if (!value_ends(reader)) value_corrections(reader, &setting->corrections);
    if (!value_ends(reader)) setting->archived_index = bytes_get_u64(&reader->bytes);
}

static void encode_setting(struct bytes_writer *writer, const void *from)
{
    const struct setting *setting = from;

    bytes_put_u8(writer, setting->grade);
    value_put_findings(writer, &setting->incidents);
    if (setting->corrections.count > 0 || setting->archived_index != 0)
        value_put_corrections(writer, &setting->corrections);
    if (setting->archived_index != 0) bytes_put_u64(writer, setting->archived_index);
}

static enum tally_err get_setting(const struct entries *entries, struct bytes path,
                                  struct setting *ret_setting)
{
    *ret_setting = (struct setting){.grade = 0};
    return value_get(entries, KEY_OF_BYTES('N', path.data, path.size),
                     "state of a model or an environment", decode_setting, ret_setting);
}

enum tally_err setting_get(const struct entries *entries, const char *path,
                           struct setting *ret_setting)
{
    return get_setting(entries, text_bytes(path), ret_setting);
}

enum tally_err setting_of_environment(const struct entries *entries, struct bytes name,
                                      struct setting *ret_setting)
{
    uint8_t path[sizeof "environment/" + LIMIT_NAME_SIZE];
    struct bytes_writer writer = bytes_writer(path, sizeof path);

    bytes_put_text(&writer, "environment/");
    bytes_put(&writer, name.data, name.size); /* a name that does not fit is not registered */
    return get_setting(entries, bytes_of(path, writer.at), ret_setting);
}

enum tally_err setting_put(const struct entries *entries, const char *path,
                           const struct setting *setting)
{
    return value_put(entries, KEY_OF_TEXT('N', path), encode_setting, setting);
}

const char *environment_kind_word(uint8_t kind)
{
    static const char *const words[] = {"", "development", "test", "staging", "production"};

    return kind < COUNT(words) ? words[kind] : "";
}

/* ---- incidents ------------------------------------------------------------------------- */

static void decode_links(struct value_reader *reader, void *ret)
{
    struct incident_links *links = ret;

    links->index = bytes_get_u64(&reader->bytes);
    links->setting = value_string(reader);
    value_hashes(reader, &links->keys);
}

static void encode_links(struct bytes_writer *writer, const void *from)
{
    const struct incident_links *links = from;

    bytes_put_u64(writer, links->index);
    value_put_string(writer, links->setting);
    value_put_hashes(writer, &links->keys);
}

enum tally_err incident_links_get(const struct entries *entries, const char *path,
                                  struct incident_links *ret_links)
{
    *ret_links = (struct incident_links){.setting = ""};
    return value_get(entries, KEY_OF_TEXT('I', path), "list of links of an incident",
                     decode_links, ret_links);
}

enum tally_err incident_links_put(const struct entries *entries, const char *path,
                                  const struct incident_links *links)
{
    return value_put(entries, KEY_OF_TEXT('I', path), encode_links, links);
}

/* ---- the first name of code ------------------------------------------------------------- */

#define CODE_KEY(root) KEY_OF_PARTS('J', text_bytes("c"), hash_bytes(root))

enum tally_err code_first_get(const struct entries *entries, const char *path,
                              const char **ret_first)
{
    struct subject_state code;
    const enum tally_err err = subject_state_of(entries, path, &code);

    *ret_first = path;
    if (err != TALLY_OK || !code.has_bytes) return err;
    return value_get(entries, CODE_KEY(&code.manifest_root), "first name of code",
                     value_decode_string, ret_first);
}

enum tally_err code_first_add(const struct entries *entries, const char *path,
                              const struct tally_hash *root)
{
    const char *first = NULL;

    const struct entry_key *key = CODE_KEY(root);
    const enum tally_err err =
        value_get(entries, key, "first name of code", value_decode_string, &first);

    if (err != TALLY_OK || first != NULL) return err;
    return entry_put(entries, key, bytes_of(path, strlen(path) + 1));
}
