#include "governance/state/stage.h"

#include "base/assert.h"

enum { REQUEST_VERSION = 1, APPROVAL_VERSION = 1, STAGE_VERSION = 2, CONSENT_VERSION = 1 };
_Static_assert(sizeof(struct tally_hash) == 32, "a list of hashes is read in place");
_Static_assert(_Alignof(struct tally_hash) == 1, "a hash can be read at any address");

/* ---- requests and approvals ---- */

static bool decode_request(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader), state = bytes_get_u8(&reader);
    struct request *request = ret;

    request->state = (enum request_state)state;
    request->list = bytes_get_u64(&reader);
    request->time_ms = bytes_get_u64(&reader);
    request->expires_ms = bytes_get_u64(&reader);
    bytes_get_copy(&reader, request->manifest_root.bytes, 32);
    bytes_get_copy(&reader, request->policy_digest.bytes, 32);
    request->environment = bytes_get_sized(&reader, 2);
    parties_decode(&reader, &request->by);
    request->approvals_count = bytes_get_u16(&reader);
    request->evidence_count = bytes_get_u16(&reader);
    request->evidence = (const struct tally_hash *)(const void *)bytes_get(
        &reader, (size_t)request->evidence_count * 32);
    return bytes_reader_done(&reader) && version == REQUEST_VERSION && state <= REQUEST_DONE &&
           request->approvals_count <= REQUEST_APPROVALS_MAX;
}

static enum tally_err request_read(const struct entries *entries, bool *ret_found,
                                   struct request *request)
{
    return entry_read(entries, KEY_OF_HASH('q', &request->name), "request", decode_request,
                      request, ret_found);
}

enum tally_err request_get(const struct entries *entries, const struct tally_hash *name,
                           bool *ret_found, struct request *ret_request)
{
    ret_request->name = *name;
    enum tally_err err = request_read(entries, ret_found, ret_request);
    if (err != TALLY_OK || *ret_found) return err;
    err = entry_read(entries, KEY_OF_HASH_AND('q', name, 0, 1), "repeated request",
                     entry_decode_hash, &ret_request->name, ret_found);
    return err != TALLY_OK || !*ret_found ? err : request_read(entries, ret_found, ret_request);
}

enum tally_err repetition_put(const struct entries *entries, const struct tally_hash *event,
                              const struct request *request)
{
    return entry_put(entries, KEY_OF_HASH_AND('q', event, 0, 1), hash_bytes(&request->name));
}

/* The first part has a fixed size. */
#define COMMENTS_KEY(request, by) KEY_OF_PARTS('c', hash_bytes(request), text_bytes(by))

enum tally_err comments_get(const struct entries *entries, const struct tally_hash *request,
                            const char *by, uint64_t *ret_count)
{
    *ret_count = 0;
    return entry_read(entries, COMMENTS_KEY(request, by), "number of comments",
                      entry_decode_number, ret_count, NULL);
}

enum tally_err comments_put(const struct entries *entries, const struct tally_hash *request,
                            const char *by, uint64_t count)
{
    return entry_put_number(entries, COMMENTS_KEY(request, by), count);
}

enum tally_err request_put(const struct entries *entries, const struct request *request)
{
    uint8_t value[2 + 3 * 8 + 2 * 32 + 2 + LIMIT_NAME_SIZE + PARTIES_SIZE_MAX + 2 * 2 +
                  LIMIT_REPEATED * 32];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    ASSERT(request->approvals_count <= REQUEST_APPROVALS_MAX);
    bytes_put_u8(&writer, REQUEST_VERSION);
    bytes_put_u8(&writer, (uint8_t)request->state);
    bytes_put_u64(&writer, request->list);
    bytes_put_u64(&writer, request->time_ms);
    bytes_put_u64(&writer, request->expires_ms);
    bytes_put(&writer, request->manifest_root.bytes, 32);
    bytes_put(&writer, request->policy_digest.bytes, 32);
    bytes_put_sized(&writer, request->environment, 2);
    parties_encode(&writer, &request->by);
    bytes_put_u16(&writer, (uint16_t)request->approvals_count);
    bytes_put_u16(&writer, (uint16_t)request->evidence_count);
    bytes_put(&writer, request->evidence, (size_t)request->evidence_count * 32);
    ASSERT(!writer.bad);
    return entry_put(entries, KEY_OF_HASH('q', &request->name), bytes_of(value, writer.at));
}

static bool decode_approval(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader);
    struct approval *approval = ret;

    bytes_get_copy(&reader, approval->event.bytes, 32);
    bytes_get_copy(&reader, approval->key_id.bytes, 32);
    approval->time_ms = bytes_get_u64(&reader);
    approval->index = bytes_get_u64(&reader);
    approval->by = bytes_get_sized(&reader, 2);
    approval->reviewed = (struct reviewed){.tier = 0};
    if (!bytes_reader_done(&reader)) {
        approval->reviewed.tier = bytes_get_u8(&reader);
        bytes_get_copy(&reader, approval->reviewed.inputs.bytes, 32);
    }
    return bytes_reader_done(&reader) && version == APPROVAL_VERSION;
}

enum tally_err approval_at(const struct entries *entries, const struct tally_hash *request,
                           uint32_t number, struct approval *ret_approval)
{
    return entry_require(entries, KEY_OF_HASH_AND('q', request, number, 2), "approval",
                         decode_approval, ret_approval);
}

/* The request and the number under which an event's vote is stored. */
struct approval_position {
    struct tally_hash request;
    uint16_t number;
};

static bool decode_position(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct approval_position *position = ret;

    bytes_get_copy(&reader, position->request.bytes, sizeof position->request.bytes);
    position->number = bytes_get_u16(&reader);
    return bytes_reader_done(&reader);
}

enum tally_err approval_get(const struct entries *entries, const struct tally_hash *event,
                            bool *ret_found, struct tally_hash *ret_request,
                            struct approval *ret_approval)
{
    struct approval_position position;
    enum tally_err err;

    err = entry_read(entries, KEY_OF_HASH('c', event), "approval", decode_position, &position,
                     ret_found);
    if (err != TALLY_OK || !*ret_found) return err;
    *ret_request = position.request;
    return approval_at(entries, &position.request, position.number, ret_approval);
}

enum tally_err approval_put(const struct entries *entries, const struct tally_hash *request,
                            uint32_t number, const struct approval *approval)
{
    uint8_t value[1 + 2 * 32 + 2 * 8 + 2 + LIMIT_SUBJECT_SIZE + 1 + 32], position[32 + 2];
    struct bytes_writer writer = bytes_writer(value, sizeof value);
    struct bytes_writer position_writer = bytes_writer(position, sizeof position);

    bytes_put_u8(&writer, APPROVAL_VERSION);
    bytes_put(&writer, approval->event.bytes, 32);
    bytes_put(&writer, approval->key_id.bytes, 32);
    bytes_put_u64(&writer, approval->time_ms);
    bytes_put_u64(&writer, approval->index);
    bytes_put_sized(&writer, approval->by, 2);
    if (approval->reviewed.tier != 0) {
        bytes_put_u8(&writer, approval->reviewed.tier);
        bytes_put(&writer, approval->reviewed.inputs.bytes, 32);
    }
    ASSERT(!writer.bad);
    const enum tally_err err = entry_put(entries, KEY_OF_HASH_AND('q', request, number, 2),
                                         bytes_of(value, writer.at));
    bytes_put(&position_writer, request->bytes, sizeof request->bytes);
    bytes_put_u16(&position_writer, (uint16_t)number);
    return err == TALLY_OK ? entry_put(entries, KEY_OF_HASH('c', &approval->event),
                                       bytes_of(position, sizeof position))
                           : err;
}

/* ---- stages ---- */

static bool decode_stage(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader), approved = bytes_get_u8(&reader);
    struct stage *stage = ret;

    stage->approved = approved == 1;
    stage->live = bytes_get_u32(&reader);
    bytes_get_copy(&reader, stage->transition.bytes, 32);
    stage->index = bytes_get_u64(&reader);
    stage->time_ms = bytes_get_u64(&reader);
    stage->policy = bytes_get_u64(&reader);
    bytes_get_copy(&reader, stage->request.bytes, 32);
    return bytes_reader_done(&reader) && version == STAGE_VERSION && approved <= 1;
}

bool stage_read(struct bytes key, struct bytes value, struct bytes *ret_version,
                struct bytes *ret_environment, struct stage *ret_stage)
{
    const uint8_t *version = key.data + 1, *end = memchr(version, 0, key.size - 1);

    if (end == NULL || !decode_stage(value, ret_stage)) return false;
    *ret_version = bytes_of(version, (size_t)(end - version));
    *ret_environment = bytes_of(end + 1, (size_t)(key.data + key.size - end) - 1);
    return true;
}

enum tally_err stage_get(const struct entries *entries, const char *version,
                         struct bytes environment, struct stage *ret_stage)
{
    *ret_stage = (struct stage){.approved = false};
    return entry_read(entries, KEY_OF_PARTS('x', text_bytes(version), environment),
                      "stage of a version", decode_stage, ret_stage, NULL);
}

enum tally_err stage_put(const struct entries *entries, const char *version,
                         struct bytes environment, const struct stage *stage)
{
    uint8_t value[2 + 4 + 3 * 8 + 2 * 32];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    bytes_put_u8(&writer, STAGE_VERSION);
    bytes_put_u8(&writer, stage->approved ? 1 : 0);
    bytes_put_u32(&writer, stage->live);
    bytes_put(&writer, stage->transition.bytes, 32);
    bytes_put_u64(&writer, stage->index);
    bytes_put_u64(&writer, stage->time_ms);
    bytes_put_u64(&writer, stage->policy);
    bytes_put(&writer, stage->request.bytes, 32);
    ASSERT(!writer.bad && writer.at == sizeof value);
    return entry_put(entries, KEY_OF_PARTS('x', text_bytes(version), environment),
                     bytes_of(value, sizeof value));
}

/* ---- consent ---- */

static bool decode_consent(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader);
    struct consent *consent = ret;

    consent->votes_count = bytes_get_u8(&reader);
    if (consent->votes_count > REQUEST_APPROVALS_MAX) return false;
    for (uint32_t i = 0; i < consent->votes_count; i++) {
        bytes_get_copy(&reader, consent->votes[i].event.bytes, 32);
        consent->votes[i].index = bytes_get_u64(&reader);
        consent->votes[i].by = bytes_get_sized(&reader, 2);
    }
    consent->evidence_count = bytes_get_u16(&reader);
    consent->evidence = (const struct tally_hash *)(const void *)bytes_get(
        &reader, (size_t)consent->evidence_count * 32);
    return bytes_reader_done(&reader) && version == CONSENT_VERSION;
}

enum tally_err consent_get(const struct entries *entries, const char *version,
                           struct bytes environment, struct consent *ret_consent)
{
    ret_consent->votes_count = ret_consent->evidence_count = 0;
    return entry_read(entries, KEY_OF_PARTS('V', text_bytes(version), environment),
                      "list of votes and evidence of an approval", decode_consent, ret_consent,
                      NULL);
}

enum tally_err consent_put(const struct entries *entries, const char *version,
                           struct bytes environment, const struct consent *consent)
{
    const size_t capacity = 4 +
                            consent->votes_count * (size_t)(32 + 8 + 2 + LIMIT_SUBJECT_SIZE) +
                            consent->evidence_count * (size_t)32;
    uint8_t *value = arena_alloc(entries->arena, capacity);
    struct bytes_writer writer = bytes_writer(value, capacity);

    if (value == NULL) return TALLY_E_NO_MEMORY;
    bytes_put_u8(&writer, CONSENT_VERSION);
    bytes_put_u8(&writer, (uint8_t)consent->votes_count);
    for (uint32_t i = 0; i < consent->votes_count; i++) {
        bytes_put(&writer, consent->votes[i].event.bytes, 32);
        bytes_put_u64(&writer, consent->votes[i].index);
        bytes_put_sized(&writer, consent->votes[i].by, 2);
    }
    bytes_put_u16(&writer, (uint16_t)consent->evidence_count);
    bytes_put(&writer, consent->evidence, (size_t)consent->evidence_count * 32);
    ASSERT(!writer.bad);
    return entry_put(entries, KEY_OF_PARTS('V', text_bytes(version), environment),
                     bytes_of(value, writer.at));
}

/* The environment follows the root without a separator. */
static struct entry_key *key_of_approved(const struct tally_hash *root,
                                         struct bytes environment, struct entry_key *ret_key)
{
    uint8_t name[1 + 32 + LIMIT_NAME_SIZE] = {0};
    struct bytes_writer writer = bytes_writer(name + 1, sizeof name - 1);

    bytes_put(&writer, root->bytes, sizeof root->bytes);
    bytes_put(&writer, environment.data, environment.size);
    ASSERT(!writer.bad);
    return entry_key_make('x', name, 1 + writer.at, ret_key);
}

enum tally_err approved_get(const struct entries *entries, const struct tally_hash *root,
                            struct bytes environment, struct bytes *ret_version)
{
    return entry_get(entries, key_of_approved(root, environment, NEW_KEY), ret_version);
}

/* The new version links to the one approved before it. Each version is approved in an
 * environment only once. */
enum tally_err approved_put(const struct entries *entries, const struct tally_hash *root,
                            struct bytes environment, const char *version)
{
    struct bytes before;
    enum tally_err err = approved_get(entries, root, environment, &before);

    if (err == TALLY_OK && before.data != NULL)
        err = entry_put(entries, KEY_OF_PARTS('X', text_bytes(version), environment), before);
    return err == TALLY_OK ? entry_put(entries, key_of_approved(root, environment, NEW_KEY),
                                       text_bytes(version))
                           : err;
}

enum tally_err approved_before(const struct entries *entries, struct bytes version,
                               struct bytes environment, struct bytes *ret_version)
{
    return entry_get(entries, KEY_OF_PARTS('X', version, environment), ret_version);
}
