/* workflow_find: which of the versions that are live at an endpoint a command is about. */
#include <jansson.h>
#include <string.h>

#include "workflow/activations.h"
#include "workflow/out_values.h"
#include "workflow/workflow_find.h"

/* The deployment name with which an artifact that was only observed is retired. */
static const char observed[] = "observed";

static enum tally_err read_activations(struct workflow_run *run, struct activations *ret_all)
{
    struct tally_diag diag = {""};
    const enum tally_err err =
        activations_read(run->cluster, run->subject, run->arena, ret_all, &diag);

    return err == TALLY_OK ? TALLY_OK : cluster_refused(run->talk, err, &diag);
}

/* Is it live, with the root in the payload's field `field` and the name of --deployment? */
static bool fits(const struct workflow_run *run, const char *field,
                 const struct activation *item)
{
    const char *root = json_string_value(json_object_get(run->payload, field));
    const char *name = json_string_value(json_object_get(run->payload, "deployment"));
    char hex[OUT_HEX_SIZE];

    if (!item->live) return false;
    if (root != NULL) return strcmp(root, out_hex(item->manifest_root.bytes, hex)) == 0;
    return name == NULL || strcmp(name, item->deployment) == 0;
}

/* The only live version that fits the options; NULL if none does. If several do, they are
 * listed as values of `option`: TALLY_E_INVALID. */
static enum tally_err choose(struct workflow_run *run, const struct activations *all,
                             const char *field, const char *option,
                             const struct activation **ret_item)
{
    char hex[OUT_HEX_SIZE], version[LIMIT_SUBJECT_SIZE + 1];
    uint32_t count = 0, listed = 0;

    *ret_item = NULL;
    for (uint32_t i = 0; i < all->count; i++) {
        if (!fits(run, field, &all->items[i])) continue;
        *ret_item = &all->items[i];
        count++;
    }
    if (count <= 1) return TALLY_OK;
    for (uint32_t i = 0; i < all->count && listed < FIND_CHOICES_MAX; i++) {
        const struct activation *item = &all->items[i];

        if (!fits(run, field, item)) continue;
        talk_note(run->talk, "--%s=%s: deployment %s", option,
                  item->version[0] == '\0' ? out_hex(item->manifest_root.bytes, hex)
                                           : find_short_version(item->version, version),
                  item->deployment);
        listed++;
    }
    return talk_failf(run->talk, TALLY_E_INVALID,
                      "%u versions are live at %s: choose one with --%s=MODEL/VERSION", count,
                      run->subject, option);
}

static enum tally_err fail_not_live(struct workflow_run *run)
{
    return talk_failf(run->talk, TALLY_E_NOT_FOUND,
                      "there is no such deployment at %s; 'tally status' lists what is serving",
                      run->subject);
}

enum tally_err take_version(struct workflow_run *run)
{
    const char *text = talk_text(run->talk, "version");
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct tally_hash root;

    if (text == NULL) return TALLY_OK;
    if (workflow_has(run, "manifest_root"))
        return talk_failf(run->talk, TALLY_E_INVALID,
                          "--version and --root both name the artifact: give only one of them");
    enum tally_err err = workflow_subject(run->talk, "version", SUBJECT_VERSION, text, subject);
    if (err == TALLY_OK) err = find_root(run, subject, &root);
    return err == TALLY_OK ? workflow_set_hash(run, "manifest_root", root.bytes) : err;
}

enum tally_err find_retired(struct workflow_run *run)
{
    const struct activation *item = NULL;
    struct activations all;
    enum tally_err err = read_activations(run, &all);

    if (err == TALLY_OK) err = choose(run, &all, "manifest_root", "version", &item);
    if (err != TALLY_OK) return err;
    if (item != NULL)
        return find_set_deployment(run, item->deployment, "manifest_root",
                                   item->manifest_root.bytes);
    if (!workflow_has(run, "manifest_root")) return fail_not_live(run);
    return workflow_has(run, "deployment")
               ? TALLY_OK
               : workflow_set(run, "deployment", json_string(observed));
}

enum tally_err find_rolled_back(struct workflow_run *run)
{
    const struct activation *item = NULL;
    struct activations all;
    enum tally_err err = read_activations(run, &all);

    if (err == TALLY_OK) err = choose(run, &all, "from_root", "from", &item);
    if (err != TALLY_OK) return err;
    if (item == NULL) return fail_not_live(run);
    err = find_set_deployment(run, item->deployment, "from_root", item->manifest_root.bytes);
    if (err != TALLY_OK || workflow_has(run, "to_root")) return err;
    const struct activation *before = activations_before(&all, item);
    if (before == NULL)
        return talk_failf(
            run->talk, TALLY_E_NOT_FOUND, "%s was live at %s before: say --to=MODEL/VERSION",
            all.added ? "no other version of this model" : "nothing", run->subject);
    return workflow_set_hash(run, "to_root", before->manifest_root.bytes);
}

enum tally_err find_monitored(struct workflow_run *run)
{
    const struct activation *item = NULL;
    struct activations all;
    enum tally_err err = find_end_now(run);

    if (err != TALLY_OK || workflow_has(run, "manifest_root")) return err;
    err = read_activations(run, &all);
    if (err == TALLY_OK) err = choose(run, &all, "manifest_root", "version", &item);
    if (err != TALLY_OK) return err;
    if (item == NULL)
        return talk_failf(run->talk, TALLY_E_NOT_FOUND,
                          "no deployment is live at %s: say --root=DIR with what is served",
                          run->subject);
    return workflow_set_hash(run, "manifest_root", item->manifest_root.bytes);
}
