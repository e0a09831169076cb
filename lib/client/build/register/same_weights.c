#include "client/build/register/same_weights.h"

#include <stdio.h>
#include <string.h>

#include "artifact/weights.h"
#include "client/build/register/differences.h"
#include "crypto/hash.h"

enum tally_err same_weights_find(struct cluster cluster, const char *environment,
                                 const char *directory, const struct tally_manifest *manifest,
                                 struct tally_same_weights *ret_same, struct tally_diag *diag)
{
    static const struct tally_hash none;
    struct tally_hash digests[WEIGHTS_DIGESTS_MAX + 1];
    struct tally_question question = {
        .check = {.manifest_root = manifest->root.bytes, .environment = environment},
        .weights = digests};
    const struct tally_answer *answer = NULL;
    struct weight_digests weights;
    enum tally_err err = weights_read(directory, manifest, NULL, NULL, &weights, diag);

    if (err != TALLY_OK) return err;
    /* A version that was registered below feature level 4 has only the alias "weights". */
    question.weights_count = weights.primary_count;
    memcpy(digests, weights.digests, weights.primary_count * sizeof *digests);
    if (!hash_equal(&weights.name, &none)) digests[question.weights_count++] = weights.name;
    err = cluster.calls->answer(cluster.client, &question, &answer, diag);
    if (err != TALLY_OK) return err;
    (void)snprintf(ret_same->version, sizeof ret_same->version, "%s", answer->same_weights);
    cluster.calls->free_result(answer);
    /* The version is worth naming even if its files cannot be compared. */
    if (ret_same->version[0] == '\0' ||
        differences_describe(cluster, ret_same->version, directory, manifest,
                             ret_same->differences, NULL) != TALLY_OK)
        ret_same->differences[0] = '\0';
    return TALLY_OK;
}

enum tally_err tally_client_same_weights(struct tally_client *client, const char *environment,
                                         const char *directory,
                                         const struct tally_manifest *manifest,
                                         struct tally_same_weights *ret_same,
                                         struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};

    return same_weights_find(cluster, environment, directory, manifest, ret_same, diag);
}
