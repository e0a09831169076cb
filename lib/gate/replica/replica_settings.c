/* Decides, for every kind of gate, whether it records what it runs, and at which endpoint.
 *
 * Only the saved values of a context count. Variables could pair an endpoint with the key of a
 * person, who would then sign without knowing it. */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <tally/replica.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/os/file.h"
#include "base/os/saved_context.h"
#include "base/os/setting.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "gate/replica/replica.h"
#include "wire/http/server_address.h"

static bool is_same_file(const char *a, const char *b)
{
    char first[PATH_MAX], second[PATH_MAX];

    return text_same(a, b) || (file_resolve(a, false, first) &&
                               file_resolve(b, false, second) && text_same(first, second));
}

/* A gate that has joined needs no advice to join, if other settings hide its context. */
static enum tally_err fail_without_context(bool has_other, struct tally_diag *diag)
{
    char current[SAVED_CONTEXT_NAME_MAX + 1];

    if (!has_other && setting_in(nullptr, "TALLY_CONTEXT") == nullptr &&
        saved_context_current(current, nullptr) == TALLY_OK && current[0] != '\0')
        return fail(
            diag, TALLY_E_NOT_FOUND,
            "it ignores the current context, as it does whenever it is given an "
            "address or a trust file; if that context is a gate's, set TALLY_CONTEXT=%s",
            current);
    return fail(diag, TALLY_E_NOT_FOUND,
                "it has no gate's context; to appear in 'tally status', run 'tally join LINK "
                "--as=NAME --endpoint=NAME'");
}

enum tally_err tally_replica_settings_find(const char *context, const char *key_file,
                                           const char *endpoint,
                                           struct tally_replica_settings *ret_settings,
                                           struct tally_diag *diag)
{
    const struct saved_context *saved = nullptr;

    TRY(saved_context_read(context, false, &saved, diag));
    const char *own_endpoint = saved_context_value(saved, "TALLY_ENDPOINT"),
               *own_key = saved_context_value(saved, "TALLY_KEY"),
               *cluster = saved_context_value(saved, "TALLY_CLUSTER");

    if (own_endpoint == nullptr || own_key == nullptr)
        return fail_without_context(saved != nullptr, diag);
    own_endpoint = text_last_segment(own_endpoint);
    if (key_file == nullptr) key_file = setting_in(saved, "TALLY_KEY");
    if (!is_same_file(key_file, own_key))
        return fail(diag, TALLY_E_MISMATCH,
                    "it uses another key than that of its context; unset TALLY_KEY, and give "
                    "no key");
    if (endpoint != nullptr && !text_same(text_last_segment(endpoint), own_endpoint))
        return fail(diag, TALLY_E_MISMATCH,
                    "it checks for the endpoint %.64s, but its context is for %.64s",
                    text_last_segment(endpoint), own_endpoint);
    *ret_settings = (struct tally_replica_settings){
        .endpoint = own_endpoint,
        .key_file = own_key,
        .server = server_is_address(cluster) ? cluster : nullptr,
        .name = setting_in(nullptr, "TALLY_REPLICA")};
    return TALLY_OK;
}

/* A gate may only check, but the answer for any artifact names the endpoint's environment. */
enum tally_err tally_replica_confirm(struct tally_client *client, const char *endpoint,
                                     const char *environment, struct tally_diag *diag)
{
    static const uint8_t any_root[TALLY_HASH_BYTES] = {1};
    const struct tally_check_result *answer = nullptr;
    char subject[LIMIT_SUBJECT_SIZE + 1];
    const struct tally_check_query query = {.manifest_root = any_root, .endpoint = subject};
    enum tally_err err = TALLY_OK;

    (void)snprintf(subject, sizeof subject, "endpoint/%s", text_last_segment(endpoint));
    TRY(tally_client_check(client, &query, &answer, diag));
    if (!text_same(answer->environment, text_last_segment(environment)))
        err = fail(diag, TALLY_E_MISMATCH, "it checks for %.64s, but %.80s is in %.64s",
                   text_last_segment(environment), subject, answer->environment);
    tally_client_result_free(answer);
    return err;
}

bool tally_replica_is_left_to_exec(const char *path)
{
    const char *observed = setting_in(nullptr, REPLICA_OBSERVED_DIR);
    char resolved[PATH_MAX];

    return observed != nullptr && path != nullptr && file_resolve(path, false, resolved) &&
           (is_same_file(resolved, observed) || text_is_below(resolved, observed));
}
