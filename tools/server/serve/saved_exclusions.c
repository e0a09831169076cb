/* The file names the inode and the change time of a second, empty file. No program that copies
 * files can preserve those. */
#include "server/serve/saved_exclusions.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/text/text.h"
#include "output/out.h"
#include "program/allocated.h"

#define FORMAT "tally/exclusions/v1" /* it fixes the numbers of enum exclusion */
#define SAVED  "%s/exclusions"
#define ANCHOR "%s/exclusions.anchor"

/* Returns NULL if the anchor is missing. */
static const char *anchor_of(struct region *region, const char *folder)
{
    struct stat status;

    if (stat(region_printf(region, ANCHOR, folder), &status) != 0) return NULL;
    return region_printf(region, "%llu %lld.%09ld", (unsigned long long)status.st_ino,
                         (long long)status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
}

static json_t *json_of(const exclusion_map *map)
{
    json_t *object = allocated(json_object());

    MAP_EACH (map, entry)
        out_put_pack(object, map_key(entry), "[iI]", (int)entry->exclusion,
                     (json_int_t)entry->spared_from_ms);
    return object;
}

/* The anchor is replaced first, which makes every earlier version of the file unusable. */
enum tally_err exclusions_save(const char *folder, const struct exclusions *exclusions,
                               struct tally_diag *diag)
{
    if (folder == NULL) return TALLY_OK;
    struct region *region = region_open();
    const char *path = region_printf(region, SAVED, folder);
    enum tally_err err =
        file_write(region_printf(region, ANCHOR, folder), text_bytes(""), 0600, diag);
    json_t *file = allocated(json_pack(
        "{ss ss? so so}", "format", FORMAT, "anchor", anchor_of(region, folder), "people",
        json_of(&exclusions->people), "signers", json_of(&exclusions->signers)));
    char *text = allocated(json_dumps(file, JSON_COMPACT));

    if (err == TALLY_OK) err = file_write(path, text_bytes(text), 0600, diag);
    if (err != TALLY_OK) (void)unlink(path);
    free(text);
    json_decref(file);
    region_close(region);
    return err;
}

static bool take_map(struct region *region, json_t *object, exclusion_map *map)
{
    for (void *at = json_object_iter(object); at != NULL;
         at = json_object_iter_next(object, at)) {
        json_int_t spared_from_ms = 0;
        int exclusion = 0;

        if (json_unpack(json_object_iter_value(at), "[iI]", &exclusion, &spared_from_ms) != 0)
            return false;
        *REGION_MAP_PUT(region, map, json_object_iter_key(at)) =
            (struct exclusion_entry){(enum exclusion)exclusion, (uint64_t)spared_from_ms};
    }
    return json_is_object(object);
}

struct exclusions exclusions_load(const char *folder)
{
    if (folder == NULL) return (struct exclusions){0};
    struct region *region = region_open();
    struct exclusions loaded = {.region = region};
    json_t *file = json_load_file(region_printf(region, SAVED, folder), 0, NULL);
    const char *anchor = anchor_of(region, folder);
    const bool usable = text_same(out_text_or_null(file, "format"), FORMAT) && anchor != NULL &&
                        text_same(out_text_or_null(file, "anchor"), anchor) &&
                        take_map(region, json_object_get(file, "people"), &loaded.people) &&
                        take_map(region, json_object_get(file, "signers"), &loaded.signers);

    json_decref(file);
    if (usable) return loaded;
    region_close(region);
    return (struct exclusions){0};
}
