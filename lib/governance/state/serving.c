/* Encodes what endpoints and aliases serve, and maintains the index of endpoints (serving.h).
 *
 * An endpoint's entry is the whole list of what it serves, and grows with it. The index has
 * one small entry for the environment and one for each deployed artifact, so that a status
 * proof need not contain that list. The index is derived from the list. */
#include "governance/state/serving.h"

#include "base/fail.h"
#include "crypto/hash.h"
#include "governance/state/subject.h"
#include "governance/state/value.h"

/* ---- what is served -------------------------------------------------------------------- */

static void code_served(struct codec *codec, void *value)
{
    struct served *served = value;

    VALUE_NUMBER(codec, served->how, 1);
    value_check(codec, served->how <= SERVED_ALIAS);
    value_string(codec, &served->version);
    value_string(codec, &served->name);
    value_hash(codec, &served->manifest_root);
    VALUE_NUMBER(codec, served->index, 8);
    VALUE_NUMBER(codec, served->time_ms, 8);
}

/* ---- endpoints ------------------------------------------------------------------------- */

static void code_endpoint(struct codec *codec, void *value)
{
    struct endpoint *endpoint = value;

    VALUE_LIST(codec, endpoint->items, endpoint->count);
    for (uint32_t i = 0; i < endpoint->count; i++) code_served(codec, &endpoint->items[i]);
    if (value_continues(codec, endpoint->turnovers != 0))
        VALUE_NUMBER(codec, endpoint->turnovers, 8);
}

enum tally_err endpoint_get(const struct entries *entries, const char *path,
                            struct endpoint *ret_endpoint)
{
    *ret_endpoint = (struct endpoint){.count = 0};
    return value_get(entries, KEY_OF_TEXT('d', path), "endpoint", code_endpoint, ret_endpoint);
}

enum tally_err endpoint_put(const struct entries *entries, const char *path,
                            const struct endpoint *endpoint)
{
    return value_put(entries, KEY_OF_TEXT('d', path), code_endpoint, endpoint);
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

/* ---- aliases --------------------------------------------------------------------------- */

#define ALIAS_KEY(model, environment, alias)                                                   \
    KEY_OF_PARTS('j', text_bytes(model), text_bytes(environment), text_bytes(alias))

enum tally_err alias_get(const struct entries *entries, const char *model,
                         const char *environment, const char *alias, struct served *ret_target)
{
    *ret_target = (struct served){.how = SERVED_ALIAS, .version = "", .name = ""};
    return value_get(entries, ALIAS_KEY(model, environment, alias), "alias", code_served,
                     ret_target);
}

enum tally_err alias_put(const struct entries *entries, const char *model,
                         const char *environment, const char *alias,
                         const struct served *target)
{
    return value_put(entries, ALIAS_KEY(model, environment, alias), code_served, target);
}

/* ---- the time at which an artifact began to serve -------------------------------------- */

#define SERVICE_KEY(root, environment) KEY_OF_PARTS('U', hash_bytes(root), environment)

static void code_service(struct codec *codec, void *value)
{
    struct service *service = value;

    VALUE_NUMBER(codec, service->index, 8);
    VALUE_NUMBER(codec, service->time_ms, 8);
    VALUE_NUMBER(codec, service->rollouts, 4);
    value_flag(codec, &service->confirmed);
}

enum tally_err service_get(const struct entries *entries, const struct tally_hash *root,
                           struct bytes environment, struct service *ret_service)
{
    *ret_service = (struct service){.index = 0};
    return value_get(entries, SERVICE_KEY(root, environment), "serving history of an artifact",
                     code_service, ret_service);
}

enum tally_err service_put(const struct entries *entries, const struct tally_hash *root,
                           struct bytes environment, const struct service *service)
{
    return value_put(entries, SERVICE_KEY(root, environment), code_service, service);
}

/* ---- the index of endpoints ------------------------------------------------------------ */

/* `root` is NULL for the entry of the environment. Returns false if the path is longer than
 * that of any endpoint. */
static bool key_of_index(const char *endpoint, const struct tally_hash *root,
                         struct entry_key *ret_key)
{
    const struct bytes parts[] = {text_bytes(endpoint),
                                  root == NULL ? text_bytes("") : hash_bytes(root)};

    if (parts[0].size > strlen("endpoint/") + LIMIT_NAME_SIZE) return false;
    entry_key_parts('E', parts, root == NULL ? 1 : 2, ret_key);
    return true;
}

/* An absent entry gives "". */
static enum tally_err index_get(const struct entries *entries, const char *endpoint,
                                const struct tally_hash *root, const char **ret_text)
{
    struct entry_key key;

    *ret_text = "";
    if (!key_of_index(endpoint, root, &key)) return TALLY_OK;
    return value_get(entries, &key, "index of an endpoint", value_code_string, ret_text);
}

/* An unchanged text is not written, so an artifact that was never deployed has no entry. */
static enum tally_err index_set(const struct entries *entries, const char *endpoint,
                                const struct tally_hash *root, const char *text)
{
    struct entry_key key;
    const char *old;
    const enum tally_err err = index_get(entries, endpoint, root, &old);

    if (err != TALLY_OK || strcmp(old, text) == 0) return err;
    if (!key_of_index(endpoint, root, &key))
        return entry_damaged(entries, "path of an endpoint");
    return value_put(entries, &key, value_code_string, &text);
}

struct summary {
    const char *environment; /* "": the endpoint is not registered */
    enum endpoint_past past;
};

static void code_summary(struct codec *codec, void *value)
{
    struct summary *summary = value;

    value_string(codec, &summary->environment);
    if (!value_continues(codec, summary->past != ENDPOINT_PAST_UNKNOWN)) return;
    VALUE_NUMBER(codec, summary->past, 1);
    value_check(codec,
                summary->past == ENDPOINT_NEVER_DEPLOYED || summary->past == ENDPOINT_DEPLOYED);
}

static enum tally_err summary_get(const struct entries *entries, const char *endpoint,
                                  struct summary *ret_summary)
{
    struct entry_key key;

    *ret_summary = (struct summary){.environment = ""};
    if (!key_of_index(endpoint, NULL, &key)) return TALLY_OK;
    return value_get(entries, &key, "index of an endpoint", code_summary, ret_summary);
}

enum tally_err endpoint_index_past(const struct entries *entries, const char *endpoint,
                                   enum endpoint_past *ret_past)
{
    struct summary summary;
    const enum tally_err err = summary_get(entries, endpoint, &summary);

    *ret_past = summary.past;
    return err;
}

enum tally_err endpoint_index_environment(const struct entries *entries, const char *endpoint,
                                          const char **ret_environment)
{
    struct summary summary;
    const enum tally_err err = summary_get(entries, endpoint, &summary);

    *ret_environment = summary.environment;
    if (err != TALLY_OK || (*ret_environment)[0] != '\0') return err;
    return fail(entries->diag, TALLY_E_NOT_FOUND, "%s is not registered", endpoint);
}

enum tally_err endpoint_index_model(const struct entries *entries, const char *endpoint,
                                    const struct tally_hash *root, const char **ret_model)
{
    const enum tally_err err = index_get(entries, endpoint, root, ret_model);

    if ((*ret_model)[0] == '\0') *ret_model = NULL;
    return err;
}

enum tally_err endpoint_index_read_marker(const struct entries *entries, const char *endpoint)
{
    static const struct tally_hash zeros;
    const char *unused;

    return index_get(entries, endpoint, &zeros, &unused);
}

void endpoint_index_artifacts_prefix(const char *endpoint, struct entry_key *ret_key)
{
    entry_key_make('E', endpoint, strlen(endpoint) + 1, ret_key);
}

enum tally_err endpoint_index_register(const struct entries *entries, const char *endpoint,
                                       const char *environment, enum endpoint_past past)
{
    const struct summary summary = {environment, past};
    struct entry_key key;

    if (!key_of_index(endpoint, NULL, &key))
        return entry_damaged(entries, "path of an endpoint");
    return value_put(entries, &key, code_summary, &summary);
}

enum tally_err endpoint_index_update(const struct entries *entries, const char *endpoint,
                                     const struct endpoint *next, const struct served *item)
{
    const char *model;

    if (item->how == SERVED_OBSERVED) return TALLY_OK;
    const enum tally_err err = endpoint_model(entries, next, &item->manifest_root, &model);

    return err == TALLY_OK
               ? index_set(entries, endpoint, &item->manifest_root, model == NULL ? "" : model)
               : err;
}

/* ---- what endpoints served earlier ------------------------------------------------------ */

/* The path begins with "endpoint/", and no other key of this tag with its first letter. */
#define TURNOVER_KEY(endpoint, number)                                                         \
    entry_key_numbered('H', endpoint, strlen(endpoint) + 1, number, 8, NEW_KEY)

static void code_turnover(struct codec *codec, void *value)
{
    struct turnover *turnover = value;

    VALUE_NUMBER(codec, turnover->time_ms, 8);
    value_hashes(codec, &turnover->arrived);
    value_hashes(codec, &turnover->left);
    if (!value_continues(codec, turnover->observed.count > 0)) return;
    VALUE_NUMBER(codec, turnover->observed_ms, 8);
    value_hashes(codec, &turnover->observed);
}

enum tally_err turnover_add(const struct entries *entries, const char *path,
                            struct endpoint *endpoint, const struct turnover *turnover)
{
    if (turnover->arrived.count + turnover->left.count + turnover->observed.count == 0)
        return TALLY_OK;
    const uint64_t number = endpoint->turnovers++;

    return value_put(entries, TURNOVER_KEY(path, number), code_turnover, turnover);
}

enum tally_err turnover_roots_at(const struct entries *entries, const char *path,
                                 uint64_t time_ms, struct hashes *ret_roots)
{
    struct endpoint endpoint;
    struct hashes observed = {.count = 0};
    enum tally_err err = endpoint_get(entries, path, &endpoint);
    const uint64_t count = time_ms == 0 ? 0 : endpoint.turnovers;

    *ret_roots = (struct hashes){.count = 0};
    for (uint32_t i = 0; i < endpoint.count && err == TALLY_OK; i++)
        err = hashes_add(entries->arena, ret_roots, &endpoint.items[i].manifest_root);
    for (uint64_t i = 1; i <= count && i <= TURNOVERS_UNDONE_MAX && err == TALLY_OK; i++) {
        struct turnover turnover = {.time_ms = 0};

        err = value_get(entries, TURNOVER_KEY(path, count - i), "history of an endpoint",
                        code_turnover, &turnover);
        if (err != TALLY_OK || turnover.time_ms < time_ms) break;
        for (uint32_t k = ret_roots->count; k > 0 && turnover.time_ms > time_ms; k--)
            if (hashes_have(&turnover.arrived, &ret_roots->items[k - 1]))
                ret_roots->items[k - 1] = ret_roots->items[--ret_roots->count];
        err = hashes_add_all(entries->arena, ret_roots, turnover.left);
        if (err == TALLY_OK && turnover.observed_ms <= time_ms)
            err = hashes_add_all(entries->arena, &observed, turnover.observed);
    }
    return err == TALLY_OK ? hashes_add_all(entries->arena, ret_roots, observed) : err;
}
