#include "governance/state/serving.h"

#include "crypto/hash.h"
#include "governance/state/subject.h"
#include "governance/state/value.h"

static void decode_served(struct value_reader *reader, void *ret)
{
    struct served *served = ret;
    const uint8_t how = bytes_get_u8(&reader->bytes);

    if (how > SERVED_ALIAS) reader->bytes.bad = true;
    served->how = (enum served_how)how;
    served->version = value_string(reader);
    served->name = value_string(reader);
    value_hash(reader, &served->manifest_root);
    served->index = bytes_get_u64(&reader->bytes);
    served->time_ms = bytes_get_u64(&reader->bytes);
}

static void encode_served(struct bytes_writer *writer, const void *from)
{
    const struct served *served = from;

    bytes_put_u8(writer, (uint8_t)served->how);
    value_put_string(writer, served->version);
    value_put_string(writer, served->name);
    value_put_hash(writer, &served->manifest_root);
    bytes_put_u64(writer, served->index);
    bytes_put_u64(writer, served->time_ms);
}

/* ---- endpoints ---- */

static void decode_endpoint(struct value_reader *reader, void *ret)
{
    struct endpoint *endpoint = ret;

    endpoint->items = value_list(reader, sizeof *endpoint->items, &endpoint->count);
    for (uint32_t i = 0; i < endpoint->count; i++) decode_served(reader, &endpoint->items[i]);
}

static void encode_endpoint(struct bytes_writer *writer, const void *from)
{
    const struct endpoint *endpoint = from;

    value_put_count(writer, endpoint->count);
    for (uint32_t i = 0; i < endpoint->count; i++) encode_served(writer, &endpoint->items[i]);
}

enum tally_err endpoint_get(const struct entries *entries, const char *path,
                            struct endpoint *ret_endpoint)
{
    struct entry_key key;

    *ret_endpoint = (struct endpoint){.count = 0};
    entry_key_make('d', path, strlen(path), &key);
    return value_get(entries, &key, "endpoint", decode_endpoint, ret_endpoint);
}

enum tally_err endpoint_put(const struct entries *entries, const char *path,
                            const struct endpoint *endpoint)
{
    struct entry_key key;

    entry_key_make('d', path, strlen(path), &key);
    return value_put(entries, &key, encode_endpoint, endpoint);
}

const struct served *endpoint_find(const struct endpoint *endpoint, enum served_how how,
                                   const struct tally_hash *root)
{
    for (uint32_t i = endpoint->count; i > 0; i--) {
        const struct served *served = &endpoint->items[i - 1];

        if (served->how == how && (root == NULL || hash_equal(root, &served->manifest_root)))
            return served;
    }
    return NULL;
}

uint32_t endpoint_count(const struct endpoint *endpoint, enum served_how how)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < endpoint->count; i++) count += endpoint->items[i].how == how;
    return count;
}

enum tally_err endpoint_model(const struct entries *entries, const struct endpoint *endpoint,
                              const struct tally_hash *root, const char **ret_model)
{
    const struct served *served = endpoint_find(endpoint, SERVED_LIVE, root);

    if (served == NULL) served = endpoint_find(endpoint, SERVED_ROLLOUT, root);
    *ret_model = served == NULL ? NULL : subject_top(entries->arena, served->version);
    return served != NULL && *ret_model == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- aliases ---- */

static void key_of_alias(const char *model, const char *environment, const char *alias,
                         struct entry_key *ret_key)
{
    const struct bytes parts[] = {text_bytes(model), text_bytes(environment),
                                  text_bytes(alias)};

    entry_key_parts('j', parts, 3, ret_key);
}

enum tally_err alias_get(const struct entries *entries, const char *model,
                         const char *environment, const char *alias, struct served *ret_target)
{
    struct entry_key key;

    *ret_target = (struct served){.how = SERVED_ALIAS, .version = "", .name = ""};
    key_of_alias(model, environment, alias, &key);
    return value_get(entries, &key, "alias", decode_served, ret_target);
}

enum tally_err alias_put(const struct entries *entries, const char *model,
                         const char *environment, const char *alias,
                         const struct served *target)
{
    struct entry_key key;

    key_of_alias(model, environment, alias, &key);
    return value_put(entries, &key, encode_served, target);
}

/* ---- the time at which an artifact began to serve ---- */

static void key_of_service(const struct tally_hash *root, struct bytes environment,
                           struct entry_key *ret_key)
{
    const struct bytes parts[] = {bytes_of(root->bytes, sizeof root->bytes), environment};

    entry_key_parts('U', parts, 2, ret_key);
}

static void decode_service(struct value_reader *reader, void *ret)
{
    struct service *service = ret;

    service->index = bytes_get_u64(&reader->bytes);
    service->time_ms = bytes_get_u64(&reader->bytes);
    service->rollouts = bytes_get_u32(&reader->bytes);
    service->confirmed = value_flag(reader);
}

static void encode_service(struct bytes_writer *writer, const void *from)
{
    const struct service *service = from;

    bytes_put_u64(writer, service->index);
    bytes_put_u64(writer, service->time_ms);
    bytes_put_u32(writer, service->rollouts);
    bytes_put_u8(writer, service->confirmed ? 1 : 0);
}

enum tally_err service_get(const struct entries *entries, const struct tally_hash *root,
                           struct bytes environment, struct service *ret_service)
{
    struct entry_key key;

    *ret_service = (struct service){.index = 0};
    key_of_service(root, environment, &key);
    return value_get(entries, &key, "serving history of an artifact", decode_service,
                     ret_service);
}

enum tally_err service_put(const struct entries *entries, const struct tally_hash *root,
                           struct bytes environment, const struct service *service)
{
    struct entry_key key;

    key_of_service(root, environment, &key);
    return value_put(entries, &key, encode_service, service);
}
