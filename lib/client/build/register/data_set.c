#include "client/build/register/data_set.h"
#include "formats/event/event_documents.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/weights.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/build/defaults/find.h"
#include "client/build/register/inherited.h"
#include "client/build/register/model_card.h"
#include "client/build/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/level.h"

static const char shares_field[] = "shares_files_with";

enum { NAMES_SHOWN = 5 };

static json_t *artifact_of(const struct workflow_run *run)
{
    return json_array_get(json_object_get(run->event, "artifacts"), 0);
}

/* Later registrations compare their files with this list. */
static enum tally_err commit_list(struct workflow_run *run)
{
    const struct bytes list = file_list_of(&run->manifest, run->arena);
    struct documents store;

    if (list.data != NULL && workflow_store(run, &store, NULL) == TALLY_OK)
        return workflow_commit(run, MODEL_CARD_FILES, list, false);
    context_note(run->context,
                 "warning: the list of files cannot be stored, so later data sets are compared "
                 "with only %d of them",
                 OVERLAPS_LISTED_MAX);
    return TALLY_OK;
}

/* A retry must be identical, whatever has been registered since. */
static enum tally_err take_again(struct workflow_run *run)
{
    json_t *named =
        json_object_get(json_object_get(run->earlier, "dataset_registered"), shares_field);
    const json_t *given = json_object_get(run->payload, shares_field);
    struct event_documents documents;
    size_t kept = 0;

    for (size_t i = 0; i < json_array_size(named); i++)
        kept += json_equal(json_array_get(named, i), json_array_get(given, kept)) != 0;
    if (named != NULL && kept == json_array_size(given) &&
        json_object_set(run->payload, shares_field, named) != 0)
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = event_documents(run->before, run->arena, &documents);

    if (err != TALLY_OK) return context_fail(run->context, err, NULL);
    return event_document(&documents, MODEL_CARD_FILES) != NULL ? commit_list(run) : TALLY_OK;
}

static enum tally_err list_files(struct workflow_run *run, const struct overlaps *overlaps)
{
    json_t *aliases = json_object_get(artifact_of(run), "aliases");

    for (size_t i = 0; i < overlaps->files.count; i++) {
        const struct tally_hash *digest = &overlaps->files.digests[i];

        if (!overlaps->listed[i] || run->manifest.files_count == 1) continue;
        if (json_array_append_new(
                aliases, json_pack("{s:s, s:o}", "kind", EVENT_ALIAS_DATA_FILE, "digest",
                                   out_json_hex(digest->bytes, TALLY_HASH_BYTES))) != 0)
            return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    }
    return overlaps->files.count >= OVERLAPS_LISTED_MAX ? commit_list(run) : TALLY_OK;
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* If not all names fit, those that the user gave come first, and then those with findings. */
static enum tally_err name_data_sets(struct workflow_run *run, const struct overlaps *overlaps)
{
    const char *names[LIMIT_REPEATED], *subject;
    size_t count = 0;
    json_t *given;

    for (int pass = 0; pass < 3; pass++) {
        json_object_foreach(overlaps->to_name, subject, given)
        {
            const bool flagged = json_object_get(overlaps->flagged, subject) != NULL;
            const int rank = json_is_string(given) ? 0 : 2 - flagged;

            if (rank == pass && count < LIMIT_REPEATED) names[count++] = subject;
        }
    }
    if (count == 0) return TALLY_OK;
    if (count < json_object_size(overlaps->to_name))
        context_note(run->context,
                     "warning: a registration can name only %d data sets, so findings do not "
                     "pass between this one and %zu others that have some of its files",
                     LIMIT_REPEATED, json_object_size(overlaps->to_name) - count);
    qsort(names, count, sizeof *names, compare_texts);
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++)
        if (json_array_append_new(list, json_string(names[i])) != 0) {
            json_decref(list);
            return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
        }
    return workflow_set(run, shares_field, list);
}

static void tell_related(const struct workflow_run *run, json_t *related)
{
    char line[NAMES_SHOWN * (LIMIT_SUBJECT_SIZE + 2) + 32];
    struct text text = text_begin(line, sizeof line);
    const char *subject;
    size_t count = 0;
    json_t *value;

    json_object_foreach(related, subject, value)
    {
        if (count++ < NAMES_SHOWN) text_put(&text, "%s%s", count == 1 ? "" : ", ", subject);
    }
    if (count > NAMES_SHOWN) text_put(&text, " and %zu more", count - NAMES_SHOWN);
    if (count > 0)
        context_note(run->context,
                     "%s has files in common with %s; a withdrawal or a quarantine on either "
                     "side also applies to the other",
                     run->subject, line);
}

static enum tally_err describe(struct workflow_run *run, struct overlaps *overlaps)
{
    const json_t *given = json_object_get(run->payload, shares_field);
    struct weight_digests weights = {.count = 0};
    enum tally_err err = data_files_of(&run->manifest, run->arena, &overlaps->files);

    if (err == TALLY_OK && run->manifest.files_count > 0)
        err = weights_of_data(&run->manifest, &weights);
    overlaps->primary = weights.digests[0];
    (void)out_hash_in(artifact_of(run), "manifest_root", &overlaps->root);
    for (size_t i = 0; i < json_array_size(given) && err == TALLY_OK; i++) {
        json_t *name = json_array_get(given, i);

        if (json_object_set(overlaps->related, json_string_value(name), name) != 0 ||
            json_object_set(overlaps->to_name, json_string_value(name), name) != 0)
            err = TALLY_E_NO_MEMORY;
    }
    return err == TALLY_OK ? TALLY_OK : context_fail(run->context, err, NULL);
}

static enum tally_err connect_data_set(struct workflow_run *run)
{
    struct overlaps overlaps = {.flagged = json_object(),
                                .related = json_object(),
                                .to_name = json_object(),
                                .uncompared = json_object()};
    enum tally_err err = inherited_find_flagged(run, overlaps.flagged);

    if (err == TALLY_OK) err = describe(run, &overlaps);
    if (err == TALLY_OK) err = overlaps_find(run, &overlaps);
    if (err == TALLY_OK) err = list_files(run, &overlaps);
    if (err == TALLY_OK) err = name_data_sets(run, &overlaps);
    if (err == TALLY_OK) tell_related(run, overlaps.related);
    if (err == TALLY_OK) err = inherited_tell_uncompared(run, &overlaps);
    json_decref(overlaps.flagged);
    json_decref(overlaps.related);
    json_decref(overlaps.to_name);
    json_decref(overlaps.uncompared);
    return err;
}

enum tally_err data_set_take(struct workflow_run *run)
{
    const struct event_artifact *earlier =
        run->earlier == NULL ? NULL : event_artifact(run->before, "data");
    struct tally_hash root = {{0}};
    uint32_t level = 0;

    (void)out_hash_in(artifact_of(run), "manifest_root", &root);
    if (earlier != NULL && hash_equal(&earlier->manifest_root, &root)) return take_again(run);
    const enum tally_err err = find_level(run, &level);

    if (err != TALLY_OK) return err;
    if (level >= LEVEL_EVIDENCE) return connect_data_set(run);
    if (workflow_has(run, "derived_from"))
        return find_require_level(run, LEVEL_EVIDENCE, "--derived-from");
    return workflow_has(run, shares_field)
               ? find_require_level(run, LEVEL_EVIDENCE, "--shares-files-with")
               : TALLY_OK;
}
