#include "auditor/log/snapshot_manifest.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/log/export_dir.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "output/out.h"

#define NAME "snapshot.json"

enum { SIZE_MAX_BYTES = 64 * 1024 };

static bool parse_lost(const json_t *list, struct snapshot_manifest *manifest)
{
    if (json_array_size(list) > min_u64(SNAPSHOT_LOST_MAX, manifest->documents_missing))
        return false;
    JSON_EACH (list, hex) {
        if (!json_is_string(hex) ||
            !bytes_unhex(json_string_value(hex), json_string_length(hex),
                         manifest->lost[manifest->lost_count++].bytes, TALLY_HASH_BYTES))
            return false;
    }
    return true;
}

static json_t *lost_json(const struct snapshot_manifest *manifest)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < manifest->lost_count; i++)
        out_push(list, out_json_hash(manifest->lost[i].bytes));
    return list;
}

static bool parse(json_t *object, const struct checkpoint *checkpoint,
                  struct snapshot_manifest *manifest)
{
    json_int_t current_ms = 0, missing = 0, server = 0, server_ms = 0;
    const char *root = NULL, *digest = NULL;
    int confirmed = 0;

    if (json_unpack(object, "{s:s, s:b, s:I, s:I, s:I, s:I, s:s}", "root", &root, "confirmed",
                    &confirmed, "current_ms", &current_ms, "documents_missing", &missing,
                    "server", &server, "server_ms", &server_ms, "server_digest",
                    &digest) != 0 ||
        current_ms < 0 || missing < 0 || server < 0 || server_ms < 0)
        return false;
    *manifest = (struct snapshot_manifest){
        .exists = true,
        .confirmed = confirmed != 0 && strcmp(root, OUT_HEX(checkpoint->root.bytes)) == 0,
        .current_ms = (uint64_t)current_ms,
        .documents_missing = (uint64_t)missing,
        .server = (uint64_t)server,
        .server_ms = (uint64_t)server_ms,
        .has_waiting = out_true_in(object, "server_signature_requests")};
    return parse_lost(json_object_get(object, "documents_lost"), manifest) &&
           bytes_unhex(digest, strlen(digest), manifest->server_digest.bytes, TALLY_HASH_BYTES);
}

enum tally_err snapshot_manifest_read(const char *directory,
                                      const struct checkpoint *checkpoint,
                                      struct snapshot_manifest *ret_manifest,
                                      struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;

    *ret_manifest = (struct snapshot_manifest){0};
    (void)snprintf(path, sizeof path, "%s/" NAME, directory);
    if (!disk_exists(path)) return TALLY_OK;
    const enum tally_err err = file_read(path, SIZE_MAX_BYTES, &data, &size, diag);
    if (err != TALLY_OK) return err == TALLY_E_TOO_LARGE ? TALLY_E_MALFORMED : err;
    json_t *object = json_loadb((const char *)data, size, 0, NULL);
    const bool valid = parse(object, checkpoint, ret_manifest);

    json_decref(object);
    free(data);
    if (valid) return TALLY_OK;
    *ret_manifest = (struct snapshot_manifest){0};
    return fail(diag, TALLY_E_MALFORMED,
                "'%.120s' is damaged; remove it, and save the snapshot again", path);
}

enum tally_err snapshot_manifest_write(const char *directory,
                                       const struct checkpoint *checkpoint,
                                       const struct snapshot_manifest *manifest,
                                       struct tally_diag *diag)
{
    json_t *object = json_pack(
        "{s:o, s:o, s:b, s:o, s:o, s:o, s:o, s:o, s:b, s:o}", "size",
        out_json_number(checkpoint->size), "root", out_json_hash(checkpoint->root.bytes),
        "confirmed", manifest->confirmed, "current_ms", out_json_number(manifest->current_ms),
        "documents_missing", out_json_number(manifest->documents_missing), "server",
        out_json_number(manifest->server), "server_ms", out_json_number(manifest->server_ms),
        "server_digest", out_json_hash(manifest->server_digest.bytes),
        "server_signature_requests", manifest->has_waiting, "documents_lost",
        lost_json(manifest));
    char *text = json_dumps(object, JSON_INDENT(2));
    const enum tally_err err =
        export_file_write_synced(directory, NAME, text_bytes(text), diag);

    free(text);
    json_decref(object);
    return err;
}

bool snapshot_needs(const struct documents *store, const struct inventory_entry *entry)
{
    return !entry->erased && !entry->withheld && !documents_has(store, &entry->id);
}

uint64_t snapshot_unacknowledged(const struct snapshot_manifest *manifest,
                                 const struct inventory *inventory,
                                 const struct documents *store, uint64_t missing)
{
    for (uint32_t i = 0; i < inventory->count && missing > 0; i++) {
        const struct inventory_entry *entry = &inventory->entries[i];

        if (hash_among(&entry->id.hash, manifest->lost, manifest->lost_count) &&
            snapshot_needs(store, entry))
            missing--;
    }
    return missing;
}

json_t *snapshot_manifest_json(const struct snapshot_manifest *manifest, json_t *object)
{
    (void)json_object_update_new(
        object, json_pack("{s:b, s:o?, s:o?}", "confirmed", manifest->confirmed, "current_at",
                          manifest->current_ms > 0 ? out_json_time(manifest->current_ms) : NULL,
                          "server_state_at",
                          manifest->server > 0 ? out_json_time(manifest->server_ms) : NULL));
    out_put(object, "documents_lost", lost_json(manifest));
    return object;
}

static void print_lost(struct output *output, const struct snapshot_manifest *manifest)
{
    for (uint32_t i = 0; i < manifest->lost_count; i++)
        out_line(output, "lost", "document %s, as the operator has acknowledged",
                 OUT_HEX(manifest->lost[i].bytes));
}

void snapshot_manifest_print(struct output *output, const struct snapshot_manifest *manifest)
{
    if (manifest->confirmed)
        out_line(output, "current", "at %s, as a quorum confirmed",
                 OUT_TIME_MS(manifest->current_ms));
    else
        out_line(output, "current", "unconfirmed");
    if (manifest->server > 0)
        out_line(output, "server", "its state of %s is included",
                 OUT_TIME_MS(manifest->server_ms));
    else
        out_line(output, "server", "no state of a server is included (see --server-config)");
    if (manifest->server > 0 && !manifest->has_waiting)
        out_line(output, "server",
                 "an older release saved it, without the events that wait for a signature");
    print_lost(output, manifest);
}

void snapshot_manifest_print_losses(struct output *output,
                                    const struct snapshot_manifest *manifest)
{
    (output->verbose ? snapshot_manifest_print : print_lost)(output, manifest);
}

void snapshot_manifest_warn(struct output *output, const struct snapshot_manifest *manifest)
{
    if (manifest->confirmed) return;
    output_note(output,
                "warning: the snapshot is unconfirmed: no quorum confirmed that it was current "
                "when it was saved, so it may lack records%s%s; if another node is left, save "
                "from that one too",
                manifest->current_ms > 0 ? " that were committed after " : "",
                manifest->current_ms > 0 ? OUT_TIME_MS(manifest->current_ms) : "");
}
