/* Selects the live version at an endpoint that a command applies to. */
#include <jansson.h>
#include <string.h>

#include "base/text/out_values.h"
#include "client/build/defaults/find.h"
#include "client/build/defaults/rollback_target.h"
#include "formats/event/level.h"

/* The deployment name with which an artifact that was only observed is retired. */
static const char observed[] = "observed";

/* Returns whether the item is live and matches the root in the payload's `field`, the name of
 * --deployment and `version`. A value that is absent matches any item. */
static bool fits(const struct workflow_run *run, const char *field, const char *version,
                 const struct tally_serving *item)
{
    const char *root = json_string_value(json_object_get(run->payload, field));
    const char *name = json_string_value(json_object_get(run->payload, "deployment"));
    char hex[OUT_HEX_SIZE], own[LIMIT_SUBJECT_SIZE + 1];

    return item->how == TALLY_SERVING_LIVE &&
           (root == NULL || strcmp(root, out_hex(item->manifest_root, hex)) == 0) &&
           (name == NULL || strcmp(name, item->name) == 0) &&
           (version == NULL || strcmp(version, item->version) == 0 ||
            strcmp(version, find_short_version(item->version, own)) == 0);
}

/* The only live version that fits the options; NULL if none does. If several do, they are
 * listed as values of `option`: TALLY_E_INVALID. It sets run->serving. */
static enum tally_err choose(struct workflow_run *run, const char *field, const char *option,
                             const struct tally_serving **ret_item)
{
    const struct tally_serving_query query = {.endpoint = run->subject,
                                              .without_answers = true};
    struct tally_diag diag = {""};
    const char *named = context_text(run->context, option);
    char version[LIMIT_SUBJECT_SIZE + 1];
    uint32_t count = 0, listed = 0;
    const enum tally_err err =
        run->cluster.calls->serving(run->cluster.client, &query, &run->serving, &diag);

    *ret_item = NULL;
    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    for (size_t i = 0; i < run->serving->items_count; i++) {
        const struct tally_serving *item = &run->serving->items[i];

        if (!fits(run, field, NULL, item)) continue;
        *ret_item = item;
        /* One artifact can be live as several versions. */
        if (named != NULL && fits(run, field, named, item)) return TALLY_OK;
        count++;
    }
    if (count <= 1) return TALLY_OK;
    for (size_t i = 0; i < run->serving->items_count && listed < FIND_CHOICES_MAX; i++) {
        const struct tally_serving *item = &run->serving->items[i];

        if (!fits(run, field, NULL, item)) continue;
        context_note(run->context, "--%s=%s: deployment %s", option,
                     find_short_version(item->version, version), item->name);
        listed++;
    }
    return context_failf(run->context, TALLY_E_INVALID,
                         "%u versions are live at %s: choose one with --%s=MODEL/VERSION",
                         count, run->subject, option);
}

static enum tally_err fail_not_live(struct workflow_run *run)
{
    return context_failf(
        run->context, TALLY_E_NOT_FOUND,
        "no matching deployment is live at %s; 'tally status' lists what is serving",
        run->subject);
}

enum tally_err take_version(struct workflow_run *run)
{
    const char *text = context_text(run->context, "version");
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct tally_hash root;

    if (text == NULL) return TALLY_OK;
    if (workflow_has(run, "manifest_root"))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--version and --root both name the artifact: give only one of them");
    enum tally_err err =
        workflow_subject(run->context, "version", SUBJECT_VERSION, text, subject);
    if (err == TALLY_OK) err = find_root(run, subject, &root);
    return err == TALLY_OK ? workflow_set_hash(run, "manifest_root", root.bytes) : err;
}

/* An observation of the artifact that the options name, if possible one that names no replica;
 * or NULL. */
static const struct tally_serving *observation(const struct workflow_run *run)
{
    const char *root = json_string_value(json_object_get(run->payload, "manifest_root"));
    const struct tally_serving *found = NULL;
    char hex[OUT_HEX_SIZE];

    for (size_t i = 0; root != NULL && i < run->serving->items_count; i++) {
        const struct tally_serving *item = &run->serving->items[i];

        if (item->how == TALLY_SERVING_OBSERVED && (found == NULL || item->name[0] == '\0') &&
            strcmp(root, out_hex(item->manifest_root, hex)) == 0)
            found = item;
    }
    return found;
}

enum tally_err find_retired(struct workflow_run *run)
{
    const struct tally_serving *item = NULL;
    enum tally_err err = choose(run, "manifest_root", "version", &item);

    if (err != TALLY_OK) return err;
    if (item != NULL)
        return find_set_deployment(run, item->name, "manifest_root", item->manifest_root);
    item = observation(run);
    if (item == NULL) return fail_not_live(run);
    if (item->name[0] != '\0')
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "the artifact is not deployed at %s, but replica %s serves it; stop "
            "the replica, or if it is gone, run 'tally observe --stopped "
            "--replica=%s'",
            run->subject, item->name, item->name);
    err = find_require_level(run, LEVEL_ELIGIBILITY,
                             "retiring an artifact that was only observed");
    return err != TALLY_OK || workflow_has(run, "deployment")
               ? err
               : workflow_set(run, "deployment", json_string(observed));
}

enum tally_err find_rolled_back(struct workflow_run *run)
{
    const struct tally_serving *item = NULL;
    struct tally_diag diag = {""};
    struct rollback_target target;
    enum tally_err err = choose(run, "from_root", "from", &item);

    if (err != TALLY_OK) return err;
    if (item == NULL) return fail_not_live(run);
    err = find_set_deployment(run, item->name, "from_root", item->manifest_root);
    if (err != TALLY_OK || workflow_has(run, "to_root")) return err;
    err = rollback_target_find(run->cluster, item, run->arena, &target, &diag);
    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    if (!target.found)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "cannot find a rollback target: %s was live at %s before; name the "
            "target with --to=MODEL/VERSION",
            target.same_model ? "no suitable version of this model" : "nothing", run->subject);
    if (target.skipped)
        context_note(run->context,
                     "the version that was live before may not run, so the target is an "
                     "earlier one%s%s; --to names another",
                     target.version[0] == '\0' ? "" : ", ", target.version);
    return workflow_set_hash(run, "to_root", target.manifest_root.bytes);
}

enum tally_err find_monitored(struct workflow_run *run)
{
    const struct tally_serving *item = NULL;
    enum tally_err err = find_end_now(run);

    if (err != TALLY_OK || workflow_has(run, "manifest_root")) return err;
    err = choose(run, "manifest_root", "version", &item);
    if (err != TALLY_OK) return err;
    if (item == NULL)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "no deployment is live at %s; name the served artifact with --root=DIR",
            run->subject);
    return workflow_set_hash(run, "manifest_root", item->manifest_root);
}
