#include "auditor/evidence/pack/pack_hunks.h"

#include <jansson.h>
#include <stdlib.h>

#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "program/region.h"

enum { KEY_SIZE = 2 * OUT_HEX_SIZE };

enum tally_err pack_hunks_read(struct pack_hunks *hunks, const struct pack *pack)
{
    const char *path = PACK_FILE(pack->directory, PACK_DIFF);
    struct tally_diag diag = {""};

    if (!disk_exists(path)) return TALLY_OK;
    const enum tally_err err =
        disk_read(path, PACK_DIFF_SIZE_MAX, region_arena(pack->region), &hunks->file, &diag);

    if (err != TALLY_OK) return pack_fault(pack, PACK_DIFF, err, "%s", diag.text);
    hunks->given = json_loadb((const char *)hunks->file.data, hunks->file.size,
                              JSON_REJECT_DUPLICATES, NULL);
    if (json_object_size(hunks->given) > 0) return TALLY_OK;
    return pack_changed(pack, PACK_DIFF, TALLY_E_MALFORMED);
}

/* Returns a writer's hunks if they fit into the file, or else NULL. */
static json_t *propose(struct pack_hunks *hunks, struct bytes from, struct bytes to)
{
    enum { PUNCTUATION_SIZE = 8 };
    json_t *list = hunks->proposer->hunks(hunks->proposer->context, from, to);
    const size_t size = KEY_SIZE + PUNCTUATION_SIZE + json_dumpb(list, NULL, 0, JSON_COMPACT);

    if (hunks->size + size > PACK_DIFF_SIZE_MAX) {
        json_decref(list);
        return NULL;
    }
    hunks->size += size;
    return list;
}

static json_t *hunks_of(void *context, struct bytes from, struct bytes to)
{
    struct pack_hunks *hunks = context;
    char key[KEY_SIZE];
    struct tally_hash digests[2];

    if (from.size == 0 || to.size == 0) return compare_lines(from, to, NULL);
    hash_sha256(from.data, from.size, &digests[0]);
    hash_sha256(to.data, to.size, &digests[1]);
    (void)snprintf(key, sizeof key, "%s %s", OUT_HEX(digests[0].bytes),
                   OUT_HEX(digests[1].bytes));
    json_t *list = json_incref(json_object_get(hunks->used, key));

    if (list != NULL) return list;
    list = hunks->proposer != NULL ? propose(hunks, from, to)
                                   : json_incref(json_object_get(hunks->given, key));
    if (hunks->used == NULL) hunks->used = json_object();
    if (compare_hunks_apply(list, from, to) && json_object_set(hunks->used, key, list) == 0)
        return list;
    json_decref(list);
    return compare_lines(from, to, NULL);
}

struct line_method pack_hunks_method(struct pack_hunks *hunks)
{
    return (struct line_method){.hunks = hunks_of, .context = hunks};
}

enum tally_err pack_hunks_file(struct pack_hunks *hunks, struct arena *arena,
                               struct bytes *ret_file)
{
    *ret_file = hunks->file;
    if (hunks->proposer == NULL || json_object_size(hunks->used) == 0) return TALLY_OK;
    char *text = json_dumps(hunks->used, JSON_COMPACT);

    if (text != NULL) *ret_file = arena_copy(arena, text_bytes(text));
    free(text);
    return ret_file->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err pack_hunks_check(const struct pack_hunks *hunks, const struct pack *pack)
{
    if (hunks->given == NULL || json_equal(hunks->given, hunks->used)) return TALLY_OK;
    return pack_fault(pack, PACK_DIFF, TALLY_E_MISMATCH,
                      "the file was changed: it has hunks that do not turn an old text of this "
                      "pack into its new one");
}

void pack_hunks_free(struct pack_hunks *hunks)
{
    json_decref(hunks->given);
    json_decref(hunks->used);
}
