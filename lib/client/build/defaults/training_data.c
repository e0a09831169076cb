/* Warns the user who records an evaluation that was measured on the version's training data.
 * The ledger decides this itself; the warning only tells the user at once. */
#include <jansson.h>
#include <string.h>

#include "base/text/out_values.h"
#include "client/build/defaults/find.h"
#include "formats/event/content_key.h"

/* The training data set that has this manifest root or weight digest, or NULL. */
static const char *training_with(const struct tally_approvals_result *version,
                                 const struct tally_hash *hash)
{
    struct tally_hash key;

    content_key(hash, &key);
    for (size_t i = 0; i < version->training_count; i++)
        if (memcmp(version->training[i].hash, hash->bytes, sizeof hash->bytes) == 0 ||
            memcmp(version->training[i].hash, key.bytes, sizeof key.bytes) == 0)
            return version->training[i].data_set;
    return NULL;
}

/* The training data set that has the content of the data set in this reference, or NULL. */
static const char *training_like(struct workflow_run *run,
                                 const struct tally_approvals_result *version,
                                 const json_t *ref)
{
    const struct event_artifact *data;
    struct history_event registered;
    struct tally_hash event;
    const char *found;

    if (!out_hash_in(ref, "event_hash", &event) ||
        history_event(run->cluster, &event, run->arena, &registered, NULL) != TALLY_OK ||
        registered.event.type != EVENT_DATASET_REGISTERED)
        return NULL;
    data = event_artifact(&registered.event, "data");
    found = training_with(version, &data->manifest_root);
    if (found == NULL) found = training_with(version, &data->weights);
    for (uint32_t i = 0; i < data->digests_count && found == NULL; i++)
        found = training_with(version, &data->digests[i]);
    return found;
}

void find_warn_of_training_data(struct workflow_run *run)
{
    const struct tally_approvals_query query = {.version = run->subject};
    const json_t *refs = json_object_get(run->event, "refs");
    const struct tally_approvals_result *version = NULL;
    const char *found = NULL;
    struct tally_hash tests;

    if (run->cluster.calls->approvals(run->cluster.client, &query, &version, NULL) != TALLY_OK)
        return;
    if (out_hash_in(run->payload, "suite_digest", &tests))
        found = training_with(version, &tests);
    for (size_t i = 0;
         i < json_array_size(refs) && version->training_count > 0 && found == NULL; i++)
        found = training_like(run, version, json_array_get(refs, i));
    if (found != NULL)
        context_note(run->context,
                     "warning: this evaluation was measured on %s, on which %s was trained; "
                     "approvers and 'tally check' will see that, and the policy may not count "
                     "the result",
                     found, run->subject);
    run->cluster.calls->free_result(version);
}
