#include "governance/rules/legacy/weights.h"

#include "crypto/hash.h"
#include "governance/rules/govern.h"
#include "governance/state/legacy/weights.h"

/* Add makers without duplicates. Those that do not fit are dropped. */
static void add_makers(struct weights *weights, const struct bytes *makers, uint32_t count)
{
    for (uint32_t i = 0; i < count && weights->makers_count < ABOUT_AUTHORS_MAX; i++) {
        bool known = false;

        for (uint32_t k = 0; k < weights->makers_count && !known; k++)
            known = bytes_equal(weights->makers[k], makers[i]);
        if (!known) weights->makers[weights->makers_count++] = makers[i];
    }
}

/* The run's authors are the makers of its output, regardless of who registers it later and
 * under which name. */
static enum tally_err keep_output(const struct entries *entries, const struct event *event)
{
    struct tally_hash name;
    struct weights weights;
    struct about run;
    bool found = false;
    enum tally_err err = weights_in(entries, &event->run_completed.output_root, &name);

    if (err == TALLY_OK) err = weights_get(entries, &name, &found, &weights);
    if (err != TALLY_OK || found) return err;
    err = about_get(entries, event->subject, strlen(event->subject), &run);
    add_makers(&weights, run.authors, run.authors_count);
    return err == TALLY_OK ? weights_put(entries, &name, &weights) : err;
}

/* The first registration determines which weights an artifact contains. */
static enum tally_err find_weights(const struct entries *entries,
                                   const struct event_artifact *artifact,
                                   const struct weights *of_root, struct tally_hash *ret_name)
{
    const enum tally_err err = weights_in(entries, &artifact->manifest_root, ret_name);

    if (err != TALLY_OK || hash_is_zero(&artifact->weights) || of_root->registered ||
        !hash_equal(ret_name, &artifact->manifest_root))
        return err;
    weights_named(&artifact->weights, ret_name);
    return weights_in_put(entries, &artifact->manifest_root, ret_name);
}

/* Record that the weights also belong to this model, whose path is written to `path`. */
static enum tally_err add_model(const struct entries *entries, const struct event *event,
                                char path[LIMIT_SUBJECT_SIZE + 1], struct weights *weights)
{
    struct about model;
    uint8_t known = 0;
    enum tally_err err;

    if (event->type != EVENT_VERSION_REGISTERED || !subject_parent(event, path))
        return TALLY_OK;
    err = weights_tier(entries, weights, &known);
    if (err == TALLY_OK) err = about_get(entries, path, strlen(path), &model);
    if (err != TALLY_OK) return err;
    if (weights->model.size == 0 || model.tier > known) weights->model = text_bytes(path);
    weights->tier = model.tier > known ? model.tier : known;
    return TALLY_OK;
}

static enum tally_err keep_registered(const struct entries *entries, const struct event *event,
                                      const struct event_artifact *artifact)
{
    struct tally_hash name;
    struct weights of_root, weights;
    struct about about;
    char model[LIMIT_SUBJECT_SIZE + 1];
    bool found = false;
    enum tally_err err = weights_get(entries, &artifact->manifest_root, &found, &of_root);

    if (err == TALLY_OK) err = find_weights(entries, artifact, &of_root, &name);
    if (err == TALLY_OK) err = weights_get(entries, &name, &found, &weights);
    if (err == TALLY_OK)
        err = about_get(entries, event->subject, strlen(event->subject), &about);
    if (err == TALLY_OK) err = add_model(entries, event, model, &weights);
    if (err != TALLY_OK) return err;
    if (!of_root.registered) add_makers(&weights, of_root.makers, of_root.makers_count);
    if (!weights.registered) add_makers(&weights, about.authors, about.authors_count);
    weights.registered = true;
    return weights_put(entries, &name, &weights);
}

enum tally_err weights_change(struct govern *govern, const struct event *event)
{
    const struct event_artifact *artifact = NULL;

    switch (event->type) {
    case EVENT_RUN_COMPLETED:
        return keep_output(&govern->entries, event);
    case EVENT_BASE_MODEL_REGISTERED:
    case EVENT_DATASET_REGISTERED:
    case EVENT_VERSION_REGISTERED:
        artifact = event_artifact(event, event_type_info(event->type)->artifact);
        break;
    default:
        break;
    }
    return artifact == NULL ? TALLY_OK : keep_registered(&govern->entries, event, artifact);
}
