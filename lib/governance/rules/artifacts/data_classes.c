#include "governance/rules/artifacts/data_classes.h"

#include "governance/state/classes.h"
#include "governance/state/data_files.h"

/* ---- the entries of contents ---- */

static enum tally_err add_owner(const struct entries *entries, const struct tally_hash *key,
                                const char *path, const struct stated_class *stated)
{
    struct stated_class highest = {.index = 0};
    struct classed_content content;
    enum tally_err err = classed_content_get(entries, key, &content);

    if (err != TALLY_OK) return err;
    if (stated->corrections_count > 0) {
        err = names_add(entries->arena, &content.corrected, path);
    } else {
        if (content.highest[0] != '\0')
            err = class_of_subject(entries, content.highest, &highest);
        if (stated->data_class <= highest.data_class) return err;
        content.highest = path;
    }
    return err == TALLY_OK ? classed_content_put(entries, key, &content) : err;
}

static enum tally_err add_lister(const struct entries *entries, const struct tally_hash *file,
                                 const char *path, uint64_t index)
{
    struct classed_content content;
    const enum tally_err err = classed_content_get(entries, file, &content);

    if (err != TALLY_OK) return err;
    if (content.lister_index != 0 && content.lister_index <= index) return err;
    content.lister = path;
    content.lister_index = index;
    return classed_content_put(entries, file, &content);
}

/* Add a data set to the entries of its keys and files: those in `only`, or all if it is
 * NULL. */
static enum tally_err add_data_set(const struct entries *entries, const char *path,
                                   struct hash_index *only)
{
    struct hashes files = {.count = 0};
    struct stated_class stated;
    enum tally_err err = class_of_subject(entries, path, &stated);

    if (err != TALLY_OK || stated.index == 0) return err;
    err = data_files_get(entries, path, &files);
    for (uint32_t i = 0; i < stated.keys.count && err == TALLY_OK; i++)
        if (only == NULL || hash_index_has(only, &stated.keys.items[i]))
            err = add_owner(entries, &stated.keys.items[i], path, &stated);
    for (uint32_t i = 0; i < files.count && err == TALLY_OK; i++)
        if (only == NULL || hash_index_has(only, &files.items[i]))
            err = add_lister(entries, &files.items[i], path, stated.index);
    return err;
}

/* If the corrected data set had the highest class, find the owner that it has hidden. */
static enum tally_err replace_highest(const struct entries *entries,
                                      const struct tally_hash *key, const char *corrected)
{
    struct classed_content content;
    struct names owners;
    uint8_t highest = 0;
    enum tally_err err = classed_content_get(entries, key, &content);

    if (err != TALLY_OK || strcmp(content.highest, corrected) != 0) return err;
    content.highest = "";
    err = classed_owners(entries, key, &owners);
    for (uint32_t i = 0; i < owners.count && err == TALLY_OK; i++) {
        struct registration registration;
        struct stated_class stated;

        err = class_of_subject(entries, owners.items[i], &stated);
        if (err != TALLY_OK || stated.corrections_count > 0 || stated.data_class <= highest)
            continue;
        err = registration_get(entries, owners.items[i], &registration);
        if (err != TALLY_OK || !registration_counts(&registration)) continue;
        highest = stated.data_class;
        content.highest = owners.items[i];
    }
    return err == TALLY_OK ? classed_content_put(entries, key, &content) : err;
}

/* ---- events ---- */

static enum tally_err add_correction(const struct event *event, const struct facts *facts,
                                     struct stated_class *stated)
{
    const struct entries *entries = facts->entries;
    struct provenance provenance;
    struct input_classes before;
    enum tally_err err = provenance_read_current(entries, facts->governance.level,
                                                 event->subject, NULL, NULL, &provenance);

    if (err == TALLY_OK) err = input_classes_find(entries, &provenance, &before);
    if (err != TALLY_OK) return err;
    const struct class_correction correction = {.index = facts->govern->index,
                                                .data_class =
                                                    (uint8_t)event_stated_class(event),
                                                .covered = before.inherited};

    return ARENA_APPEND(entries->arena, stated->corrections, stated->corrections_count,
                        correction);
}

enum tally_err data_classes_change(const struct event *event, const struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const bool corrects = event->type == EVENT_CORRECTION_RECORDED;
    struct registration registration;
    struct stated_class stated;

    if (event_stated_class(event) == 0) return TALLY_OK;
    enum tally_err err = class_of_subject(entries, event->subject, &stated);

    if (err == TALLY_OK) err = registration_get(entries, event->subject, &registration);
    if (err != TALLY_OK) return err;
    stated.index = registration.index;
    stated.keys = registration_own(&registration);
    if (corrects)
        err = add_correction(event, facts, &stated);
    else
        stated.data_class = (uint8_t)event->stated_class;
    if (err == TALLY_OK)
        err = class_put(entries, event->subject, &stated, facts->govern->index);
    for (uint32_t i = 0; corrects && i < stated.keys.count && err == TALLY_OK; i++)
        err = replace_highest(entries, &stated.keys.items[i], event->subject);
    return err == TALLY_OK ? add_data_set(entries, event->subject, NULL) : err;
}

enum tally_err data_classes_rebuild(const struct entries *entries,
                                    const struct catalogue *catalogue,
                                    const struct catalogued *subject)
{
    static const struct classed_content empty = {.highest = "", .lister = ""};
    struct hashes keys = {.count = 0};
    struct stated_class stated;

    if (subject->kind != SUBJECT_DATASET) return TALLY_OK;
    enum tally_err err = class_of_subject(entries, subject->path, &stated);

    if (err != TALLY_OK || stated.index == 0) return err;
    err = data_files_get(entries, subject->path, &keys);
    if (err == TALLY_OK) err = hashes_add_all(entries->arena, &keys, stated.keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = classed_content_put(entries, &keys.items[i], &empty);
    struct hash_index emptied = hash_index_of(entries->arena, &keys);
    struct entries scratch = *entries; /* lists of files are long, so their memory is reused */

    if (err == TALLY_OK) err = arena_open(0, &scratch.arena);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < catalogue->count && err == TALLY_OK; i++) {
        const struct catalogued *each = &catalogue->items[i];

        if (each->kind != SUBJECT_DATASET || !each->counts) continue;
        err = add_data_set(&scratch, each->path, &emptied);
        arena_reset(scratch.arena);
    }
    arena_close(scratch.arena);
    return err;
}
