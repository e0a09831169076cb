/* Encodes what subjects were registered with, the settings of models and environments, and the
 * links of incidents (registration.h).
 *
 * A field that a later feature level added is written at the end of its value, and only if it
 * is set, so the values of older levels keep their bytes. Overlapping data is the exception:
 * it is marked by a kind of its own. Status proofs contain such values, so a decoder checks
 * every count. */
#include "governance/state/registration.h"

#include <stdlib.h>

#include "base/count.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "governance/state/cap.h"
#include "governance/state/subject.h"

/* ---- corrections ----------------------------------------------------------------------- */

void value_corrections(struct codec *codec, struct corrections *corrections)
{
    VALUE_LIST(codec, corrections->items, corrections->count);
    for (uint32_t i = 0; i < corrections->count; i++) {
        struct correction *correction = &corrections->items[i];

        VALUE_NUMBER(codec, correction->index, 8);
        value_long_string(codec, &correction->licence);
        VALUE_NUMBER(codec, correction->kind, 1);
    }
}

/* ---- registrations --------------------------------------------------------------------- */

#define COMMON_KEY(hash) KEY_OF_PARTS('O', text_bytes(""), hash_bytes(hash))

enum { HAS_NAMED = 0x4000, HAS_COMMON_KEYS = 0x8000 }; /* are added to the stored named_count */
enum { COMMON_KEYS_MAX = 64 };                         /* the bits of the mask */
/* So many shared keys do not justify a new common list. No answer depends on this number. */
#define UNCOMMON_KEYS_MAX CAP(12, 1)

/* Reading leaves the common keys out of `shared`. */
static void code_overlaps(struct codec *codec, struct registration *data)
{
    struct hashes further = data->shared;

    if (data->common_count > 0)
        further = (struct hashes){further.count - data->common_count,
                                  further.items + data->common_count};
    value_hashes(codec, &further);
    value_hashes(codec, &data->overlaps);
    const uint64_t named =
        value_number(codec,
                     data->named_count | (data->common_count > 0 ? HAS_COMMON_KEYS : 0U) |
                         (data->named.count > 0 ? HAS_NAMED : 0U),
                     2);

    if ((named & HAS_COMMON_KEYS) != 0) {
        value_hash(codec, &data->common);
        VALUE_NUMBER(codec, data->common_mask, 8);
    }
    if ((named & HAS_NAMED) != 0) value_hashes(codec, &data->named);
    if (!codec->reads) return;
    data->shared = further;
    data->named_count = (uint16_t)(named % HAS_NAMED);
}

static void code_common(struct codec *codec, void *value)
{
    struct hashes *keys = value;

    value_hashes(codec, keys);
    value_check(codec, keys->count <= COMMON_KEYS_MAX);
}

static enum tally_err get_common(const struct entries *entries, const struct tally_hash *hash,
                                 struct hashes *ret_keys)
{
    *ret_keys = (struct hashes){.count = 0};
    return value_require(entries, COMMON_KEY(hash), "list of the shared files of a data set",
                         code_common, ret_keys);
}

static enum tally_err add_common(const struct entries *entries, struct registration *data)
{
    struct hashes all;
    enum tally_err err = get_common(entries, &data->common, &all);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < all.count; i++)
        if ((data->common_mask >> i & 1) != 0) all.items[data->common_count++] = all.items[i];
    all.count = data->common_count;
    for (uint32_t i = 0; i < data->shared.count && err == TALLY_OK; i++)
        err = ARENA_APPEND(entries->arena, all.items, all.count, data->shared.items[i]);
    data->shared = all;
    return err;
}

/* Move the shared keys that the list has to the front. */
static enum tally_err use_common(struct arena *arena, struct hashes list,
                                 struct registration *data)
{
    struct hashes ordered = {.count = 0};
    enum tally_err err = TALLY_OK;

    data->common_mask = 0;
    for (uint32_t i = 0; i < list.count && err == TALLY_OK; i++) {
        if (!hashes_have(&data->shared, &list.items[i])) continue;
        data->common_mask |= UINT64_C(1) << i;
        err = ARENA_APPEND(arena, ordered.items, ordered.count, list.items[i]);
    }
    data->common_count = ordered.count;
    if (err == TALLY_OK) err = hashes_add_all(arena, &ordered, data->shared);
    data->shared = ordered;
    return err;
}

enum tally_err registration_put_common(const struct entries *entries, struct registration *data)
{
    struct registration source = {.index = 0};
    struct hashes list = {.count = 0};
    enum tally_err err = TALLY_OK;

    if (data->shared.count <= UNCOMMON_KEYS_MAX) return TALLY_OK;
    if (data->inputs.count > 0) err = registration_get(entries, data->inputs.items[0], &source);
    if (err == TALLY_OK && source.common_count > 0)
        err = get_common(entries, &source.common, &list);
    if (err == TALLY_OK) err = use_common(entries->arena, list, data);
    data->common = source.common;
    if (err != TALLY_OK || data->shared.count - data->common_count <= UNCOMMON_KEYS_MAX)
        return err;
    list = data->shared;
    qsort(list.items, list.count, sizeof *list.items, hash_compare);
    if (list.count > COMMON_KEYS_MAX) list.count = COMMON_KEYS_MAX;
    hash_tagged("tally/shared/v1", list.items, list.count * sizeof *list.items, &data->common);
    err = value_put(entries, COMMON_KEY(&data->common), code_common, &list);
    return err == TALLY_OK ? use_common(entries->arena, list, data) : err;
}

static void code_registration(struct codec *codec, void *value)
{
    struct registration *registration = value;
    const bool overlaps = registration->shared.count + registration->overlaps.count > 0;
    const bool is_retracted = registration->retracted_index != 0;
    uint8_t kind = overlaps ? (uint8_t)KIND_OVERLAPPING_DATA : registration->kind;
    const char *hosted = registration->hosted == NULL ? "" : registration->hosted;

    VALUE_NUMBER(codec, registration->index, 8);
    VALUE_NUMBER(codec, kind, 1);
    if (codec->reads ? kind == KIND_OVERLAPPING_DATA : overlaps) {
        code_overlaps(codec, registration);
    } else if (codec->reads) {
        registration->kind = kind;
    }
    value_hash(codec, &registration->root);
    value_hashes(codec, &registration->keys);
    VALUE_NUMBER(codec, registration->own_count, 2);
    value_check(codec, registration->own_count <= registration->keys.count);
    value_names(codec, &registration->inputs);
    if (!value_continues(codec, !hash_is_zero(&registration->behaviour) ||
                                    registration->authors.count > 0 || is_retracted))
        return;
    value_hash(codec, &registration->behaviour);
    value_flag(codec, &registration->shares_results);
    value_names(codec, &registration->authors);
    value_names(codec, &registration->origins);
    if (!value_continues(codec, registration->hosted != NULL || registration->is_application ||
                                    is_retracted))
        return;
    value_string(codec, &hosted);
    if (codec->reads) registration->hosted = text_or_null(hosted);
    if (!value_continues(codec, registration->is_application || is_retracted)) return;
    value_flag(codec, &registration->is_application);
    if (value_continues(codec, true)) VALUE_NUMBER(codec, registration->paired_count, 2);
    value_check(codec, registration->paired_count <= registration->own_count);
    value_check(codec, !registration->is_application || registration->own_count > 0);
    if (!value_continues(codec, is_retracted)) return;
    VALUE_NUMBER(codec, registration->retracted_index, 8);
    value_flag(codec, &registration->retraction_is_void);
}

enum tally_err registration_get(const struct entries *entries, const char *path,
                                struct registration *ret_registration)
{
    *ret_registration = (struct registration){.index = 0};
    const enum tally_err err = value_get(entries, KEY_OF_TEXT('O', path), "registration",
                                         code_registration, ret_registration);

    if (err != TALLY_OK || hash_is_zero(&ret_registration->common)) return err;
    return add_common(entries, ret_registration);
}

enum tally_err registration_put(const struct entries *entries, const char *path,
                                const struct registration *registration)
{
    return value_put(entries, KEY_OF_TEXT('O', path), code_registration, registration);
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
    if (registration_has_source(registration)) return false;
    return registration->kind == REGISTRATION_MERGE ||
           registration->kind == REGISTRATION_QUANTISED;
}

enum tally_err registration_attached(struct arena *arena,
                                     const struct registration *registration,
                                     struct hashes *ret_keys)
{
    *ret_keys = registration_own(registration);
    if (registration->shared.count + registration->named.count == 0) return TALLY_OK;
    *ret_keys = (struct hashes){.count = 0};
    enum tally_err err = hashes_add_all(arena, ret_keys, registration_own(registration));

    if (err == TALLY_OK) err = hashes_add_all(arena, ret_keys, registration->shared);
    return err == TALLY_OK ? hashes_add_all(arena, ret_keys, registration->named) : err;
}

/* ---- from an event to its subject ------------------------------------------------------ */

enum tally_err registered_path_get(const struct entries *entries,
                                   const struct tally_hash *event, const char **ret_path)
{
    *ret_path = NULL;
    return value_get(entries, KEY_OF_HASH('B', event), "subject of a registration",
                     value_code_string, ret_path);
}

enum tally_err registered_path_put(const struct entries *entries,
                                   const struct tally_hash *event, const char *path)
{
    return value_put(entries, KEY_OF_HASH('B', event), value_code_string, &path);
}

/* ---- models and environments ----------------------------------------------------------- */

static void code_setting(struct codec *codec, void *value)
{
    struct setting *setting = value;

    VALUE_NUMBER(codec, setting->grade, 1);
    value_findings(codec, &setting->incidents);
    if (value_continues(codec, setting->corrections.count > 0 || setting->archived_index != 0))
        value_corrections(codec, &setting->corrections);
    if (value_continues(codec, setting->archived_index != 0))
        VALUE_NUMBER(codec, setting->archived_index, 8);
}

static enum tally_err get_setting(const struct entries *entries, struct bytes path,
                                  struct setting *ret_setting)
{
    *ret_setting = (struct setting){.grade = 0};
    return value_get(entries, KEY_OF_BYTES('N', path.data, path.size),
                     "state of a model or an environment", code_setting, ret_setting);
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
    return value_put(entries, KEY_OF_TEXT('N', path), code_setting, setting);
}

const char *environment_kind_word(uint8_t kind)
{
    static const char *const words[] = {"", "development", "test", "staging", "production"};

    return kind < COUNT(words) ? words[kind] : "";
}

/* ---- incidents ------------------------------------------------------------------------- */

static void code_links(struct codec *codec, void *value)
{
    struct incident_links *links = value;

    VALUE_NUMBER(codec, links->index, 8);
    value_string(codec, &links->setting);
    value_hashes(codec, &links->keys);
}

enum tally_err incident_links_get(const struct entries *entries, const char *path,
                                  struct incident_links *ret_links)
{
    *ret_links = (struct incident_links){.setting = ""};
    return value_get(entries, KEY_OF_TEXT('I', path), "list of links of an incident",
                     code_links, ret_links);
}

enum tally_err incident_links_put(const struct entries *entries, const char *path,
                                  const struct incident_links *links)
{
    return value_put(entries, KEY_OF_TEXT('I', path), code_links, links);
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
                     value_code_string, ret_first);
}

enum tally_err code_first_add(const struct entries *entries, const char *path,
                              const struct tally_hash *root)
{
    const char *first = NULL;

    const struct entry_key *key = CODE_KEY(root);
    const enum tally_err err =
        value_get(entries, key, "first name of code", value_code_string, &first);

    if (err != TALLY_OK || first != NULL) return err;
    return value_put(entries, key, value_code_string, &path);
}
