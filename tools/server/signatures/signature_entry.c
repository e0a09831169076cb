#include "server/signatures/signature_entry.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/base64.h"
#include "crypto/hash.h"
#include "output/out.h"
#include "pending/waiting.h"

enum tally_err signature_entry_parse(const json_t *entry, struct region *region,
                                     struct batch_file *ret_file, struct tally_diag *diag)
{
    const char *text = out_text_in(entry, "pending");
    const size_t size = base64_decoded_size(text, strlen(text));
    uint8_t *data = region_alloc(region, size + 1);

    if (!base64_decode(text, strlen(text), data))
        return fail(diag, TALLY_E_MALFORMED, "'pending' is not base64");
    return batch_file_parse(bytes_of(data, size), region, ret_file, diag);
}

static bool has_signed(const struct pending *signing, const struct tally_hash *key_id)
{
    for (uint32_t i = 0; i < signing->signers_count; i++)
        if (hash_equal(&signing->signers[i].key_id, key_id)) return true;
    return false;
}

void signature_entry_update(json_t *entry, const struct batch_file *file,
                            const struct signature_owners *owners)
{
    const struct event *first = &file->events[0];
    const struct bytes content = batch_file_encode(file);

    ALLOCATED(content.data != NULL);
    char *text = region_zalloc(file->region, BASE64_TEXT_SIZE(content.size) + 1, 1);

    base64_encode(content.data, content.size, text);
    out_set_text(entry, "pending", text);
    out_put(entry, "signed_by", json_array());
    out_put(entry, "waiting_for", json_array());
    for (uint32_t i = 0; i < first->signers_count; i++) {
        const bool done = has_signed(&file->signing, &first->signers[i].key_id);

        if (owners->of[i] != NULL)
            out_append(entry, done ? "signed_by" : "waiting_for", json_string(owners->of[i]));
    }
}

static json_t *describe(const struct event *event)
{
    return allocated(json_pack(
        "{s:o, s:s, s:s, s:s}", "event_hash", out_json_hash(event->hash.bytes), "type",
        event_type_name(event->type), "subject", event->subject, "actor", event->actor));
}

json_t *signature_entry_new(const struct batch_file *file,
                            const struct signature_owners *owners)
{
    const uint64_t expires_ms = file->events[0].claimed_time_ms + SIGNATURE_REQUEST_LIFE_MS;
    json_t *entry = describe(&file->events[0]);

    for (uint32_t i = 0; file->count > 1 && i < file->count; i++)
        out_append(entry, "events", describe(&file->events[i]));
    out_put(entry, "expires_ms", out_json_number(expires_ms));
    out_put(entry, "expires", out_json_time(expires_ms));
    signature_entry_update(entry, file, owners);
    return entry;
}

json_t *signature_entry_notice(const json_t *entry, const char *cause, const char *reason)
{
    static const char *const kept[] = {"event_hash", "type", "subject", "actor", "signed_by"};
    const uint64_t now_ms = clock_wall_ms(), expires_ms = now_ms + SIGNATURE_NOTICE_LIFE_MS;
    const size_t batch_size = json_array_size(json_object_get(entry, "events"));
    json_t *notice = allocated(json_object());

    for (size_t i = 0; i < COUNT(kept); i++)
        out_put(notice, kept[i], json_deep_copy(json_object_get(entry, kept[i])));
    out_put(notice, "missing", json_deep_copy(json_object_get(entry, "waiting_for")));
    if (batch_size > 0) out_put(notice, "batch_size", out_json_number(batch_size));
    out_set_text(notice, "cause", cause);
    out_set_text(notice, "reason", reason);
    out_put(notice, "dropped_ms", out_json_number(now_ms));
    out_put(notice, "dropped", out_json_time(now_ms));
    out_put(notice, "expires_ms", out_json_number(expires_ms));
    out_put(notice, "expires", out_json_time(expires_ms));
    return notice;
}
