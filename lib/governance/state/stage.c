#include "governance/state/stage.h"

#include "base/assert.h"
#include "governance/state/value.h"

enum { REQUEST_VERSION = 1, APPROVAL_VERSION = 1, STAGE_VERSION = 2, CONSENT_VERSION = 1 };
_Static_assert(REQUEST_APPROVALS_MAX <= 32, "each vote has a bit in `counted`");
_Static_assert(sizeof(struct tally_hash) == 32, "a list of hashes is read in place");
_Static_assert(_Alignof(struct tally_hash) == 1, "a hash can be read at any address");

/* ---- requests and approvals ---- */

static void code_evidence(struct codec *codec, const struct tally_hash **items, uint32_t *count)
{
    VALUE_NUMBER(codec, *count, 2);
    if (codec->reads)
        *items = (const void *)bytes_get(&codec->in, *count * sizeof **items);
    else
        bytes_put(&codec->out, *items, *count * sizeof **items);
}

static void code_request(struct codec *codec, void *value)
{
    struct request *request = value;

    value_check(codec, value_number(codec, REQUEST_VERSION, 1) == REQUEST_VERSION);
    VALUE_NUMBER(codec, request->state, 1);
    value_check(codec, request->state <= REQUEST_DONE);
    VALUE_NUMBER(codec, request->list, 8);
    VALUE_NUMBER(codec, request->time_ms, 8);
    VALUE_NUMBER(codec, request->expires_ms, 8);
    value_hash(codec, &request->manifest_root);
    value_hash(codec, &request->policy_digest);
    value_sized(codec, &request->environment, 2);
    value_parties(codec, &request->by);
    VALUE_NUMBER(codec, request->approvals_count, 2);
    value_check(codec, request->approvals_count <= REQUEST_APPROVALS_MAX);
    code_evidence(codec, &request->evidence, &request->evidence_count);
    if (codec->reads) request->has_counted = false;
    if (!value_continues(codec, request->has_counted)) return;
    value_flag(codec, &request->has_counted);
    VALUE_NUMBER(codec, request->counted, 4);
}

static enum tally_err request_read(const struct entries *entries, bool *ret_found,
                                   struct request *request)
{
    return value_find(entries, KEY_OF_HASH('q', &request->name), "request", code_request,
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
    if (err != TALLY_OK || !*ret_found) return err;
    return request_read(entries, ret_found, ret_request);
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
    ASSERT(request->approvals_count <= REQUEST_APPROVALS_MAX);
    return value_put(entries, KEY_OF_HASH('q', &request->name), code_request, request);
}

static void code_approval(struct codec *codec, void *value)
{
    struct approval *approval = value;

    value_check(codec, value_number(codec, APPROVAL_VERSION, 1) == APPROVAL_VERSION);
    value_hash(codec, &approval->event);
    value_hash(codec, &approval->key_id);
    VALUE_NUMBER(codec, approval->time_ms, 8);
    VALUE_NUMBER(codec, approval->index, 8);
    value_sized(codec, &approval->by, 2);
    if (codec->reads) approval->reviewed = (struct reviewed){.tier = 0};
    if (!value_continues(codec, approval->reviewed.tier != 0)) return;
    VALUE_NUMBER(codec, approval->reviewed.tier, 1);
    value_hash(codec, &approval->reviewed.inputs);
    if (value_continues(codec, approval->reviewed.data_class != 0))
        VALUE_NUMBER(codec, approval->reviewed.data_class, 1);
}

enum tally_err approval_at(const struct entries *entries, const struct tally_hash *request,
                           uint32_t number, struct approval *ret_approval)
{
    return value_require(entries, KEY_OF_HASH_AND('q', request, number, 2), "approval",
                         code_approval, ret_approval);
}

/* The request and the number under which an event's vote is stored. */
struct approval_position {
    struct tally_hash request;
    uint16_t number;
};

static void code_position(struct codec *codec, void *value)
{
    struct approval_position *position = value;

    value_hash(codec, &position->request);
    VALUE_NUMBER(codec, position->number, 2);
}

enum tally_err approval_get(const struct entries *entries, const struct tally_hash *event,
                            bool *ret_found, struct tally_hash *ret_request,
                            struct approval *ret_approval)
{
    struct approval_position position;
    enum tally_err err;

    err = value_find(entries, KEY_OF_HASH('c', event), "approval", code_position, &position,
                     ret_found);
    if (err != TALLY_OK || !*ret_found) return err;
    *ret_request = position.request;
    return approval_at(entries, &position.request, position.number, ret_approval);
}

enum tally_err approval_put(const struct entries *entries, const struct tally_hash *request,
                            uint32_t number, const struct approval *approval)
{
    const struct approval_position position = {*request, (uint16_t)number};
    const enum tally_err err =
        value_put(entries, KEY_OF_HASH_AND('q', request, number, 2), code_approval, approval);

    if (err != TALLY_OK) return err;
    return value_put(entries, KEY_OF_HASH('c', &approval->event), code_position, &position);
}

/* ---- stages ---- */

static void code_stage(struct codec *codec, void *value)
{
    struct stage *stage = value;

    value_check(codec, value_number(codec, STAGE_VERSION, 1) == STAGE_VERSION);
    value_flag(codec, &stage->approved);
    VALUE_NUMBER(codec, stage->live, 4);
    value_hash(codec, &stage->transition);
    VALUE_NUMBER(codec, stage->index, 8);
    VALUE_NUMBER(codec, stage->time_ms, 8);
    VALUE_NUMBER(codec, stage->policy, 8);
    value_hash(codec, &stage->request);
}

bool stage_read(struct bytes key, struct bytes value, struct bytes *ret_version,
                struct bytes *ret_environment, struct stage *ret_stage)
{
    const uint8_t *version = key.data + 1, *end = memchr(version, 0, key.size - 1);
    struct codec codec = {.reads = true, .in = bytes_reader(value.data, value.size)};

    if (end == NULL) return false;
    code_stage(&codec, ret_stage);
    if (!bytes_reader_done(&codec.in)) return false;
    *ret_version = bytes_of(version, (size_t)(end - version));
    *ret_environment = bytes_of(end + 1, (size_t)(key.data + key.size - end) - 1);
    return true;
}

enum tally_err stage_get(const struct entries *entries, const char *version,
                         struct bytes environment, struct stage *ret_stage)
{
    *ret_stage = (struct stage){.approved = false};
    return value_get(entries, KEY_OF_PARTS('x', text_bytes(version), environment),
                     "stage of a version", code_stage, ret_stage);
}

enum tally_err stage_put(const struct entries *entries, const char *version,
                         struct bytes environment, const struct stage *stage)
{
    return value_put(entries, KEY_OF_PARTS('x', text_bytes(version), environment), code_stage,
                     stage);
}

/* ---- consent ---- */

static void code_consent(struct codec *codec, void *value)
{
    struct consent *consent = value;

    value_check(codec, value_number(codec, CONSENT_VERSION, 1) == CONSENT_VERSION);
    VALUE_NUMBER(codec, consent->votes_count, 1);
    if (!value_check(codec, consent->votes_count <= REQUEST_APPROVALS_MAX)) return;
    for (uint32_t i = 0; i < consent->votes_count; i++) {
        value_hash(codec, &consent->votes[i].event);
        VALUE_NUMBER(codec, consent->votes[i].index, 8);
        value_sized(codec, &consent->votes[i].by, 2);
    }
    code_evidence(codec, &consent->evidence, &consent->evidence_count);
}

enum tally_err consent_get(const struct entries *entries, const char *version,
                           struct bytes environment, struct consent *ret_consent)
{
    ret_consent->votes_count = ret_consent->evidence_count = 0;
    return value_get(entries, KEY_OF_PARTS('V', text_bytes(version), environment),
                     "list of votes and evidence of an approval", code_consent, ret_consent);
}

enum tally_err consent_put(const struct entries *entries, const char *version,
                           struct bytes environment, const struct consent *consent)
{
    return value_put(entries, KEY_OF_PARTS('V', text_bytes(version), environment), code_consent,
                     consent);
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
