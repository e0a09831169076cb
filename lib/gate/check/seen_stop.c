#include "gate/check/seen_stop.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"

static void hash_text(struct hash_state *state, const char *text)
{
    hash_update(state, text, strlen(text) + 1);
}

void seen_stop_prefix(const struct seen_stop *stop, char to[SEEN_STOP_PREFIX_SIZE])
{
    struct hash_state state;
    struct tally_hash hash;

    hash_begin(&state);
    hash_update(&state, &stop->ledger_id, sizeof stop->ledger_id);
    hash_text(&state, stop->subject);
    if (stop->record == 0) { /* only the answer tells it from another stop */
        hash_update(&state, &stop->root, sizeof stop->root);
        hash_text(&state, stop->environment);
        hash_text(&state, stop->reason);
    }
    hash_finish(&state, &hash);
    (void)snprintf(to, SEEN_STOP_PREFIX_SIZE, "%" PRIu64 "-%.16s-", stop->record,
                   OUT_HEX(hash.bytes));
}

void seen_stop_name(const struct seen_stop *stop, char to[SEEN_STOP_NAME_SIZE])
{
    const char *const texts[] = {stop->version, stop->environment, stop->endpoint, stop->reason,
                                 stop->label};
    /* After a recovery, another stop of the subject can have the same index. */
    const uint8_t facts[] = {stop->with_digests, stop->cause, stop->only_at_endpoint};
    char prefix[SEEN_STOP_PREFIX_SIZE];
    struct hash_state state;
    struct tally_hash hash;

    hash_begin(&state);
    hash_update(&state, &stop->root, sizeof stop->root);
    hash_update(&state, facts, sizeof facts);
    for (size_t i = 0; i < COUNT(texts); i++) hash_text(&state, texts[i]);
    hash_finish(&state, &hash);
    seen_stop_prefix(stop, prefix);
    (void)snprintf(to, SEEN_STOP_NAME_SIZE, "%s%.32s", prefix, OUT_HEX(hash.bytes));
}

json_t *seen_stop_to_json(const struct seen_stop *stop)
{
    return json_pack("{ss ss ss ss ss ss sb si ss ss ss ss sI sb sI sI sb si}", "ledger_id",
                     OUT_HEX(stop->ledger_id.bytes), "root", OUT_HEX(stop->root.bytes), "input",
                     OUT_HEX(stop->input.bytes), "version", stop->version, "environment",
                     stop->environment, "endpoint", stop->endpoint, "with_digests",
                     stop->with_digests, "code", (int)stop->code, "reason", stop->reason,
                     "subject", stop->subject, "label", stop->label, "why", stop->why.text,
                     "record", (json_int_t)stop->record, "proven", stop->proven, "since_ms",
                     (json_int_t)stop->since_ms, "size", (json_int_t)stop->size,
                     "only_at_endpoint", stop->only_at_endpoint, "cause", (int)stop->cause);
}

bool seen_stop_from_json(const json_t *json, struct seen_stop *ret_stop)
{
    const long long code = out_number_in(json, "code");
    struct seen_stop *to = ret_stop;

    if (code <= TALLY_OK || code > UINT8_MAX) return false;
    *to = (struct seen_stop){.with_digests = out_true_in(json, "with_digests"),
                             .code = (enum tally_err)code,
                             .record = (uint64_t)out_number_in(json, "record"),
                             .only_at_endpoint = out_true_in(json, "only_at_endpoint"),
                             .cause = (uint8_t)out_number_in(json, "cause"),
                             .proven = out_true_in(json, "proven"),
                             .since_ms = (uint64_t)out_number_in(json, "since_ms"),
                             .size = (uint64_t)out_number_in(json, "size")};
    inert_hold(to->version, sizeof to->version, out_text_in(json, "version"));
    inert_hold(to->environment, sizeof to->environment, out_text_in(json, "environment"));
    inert_hold(to->endpoint, sizeof to->endpoint, out_text_in(json, "endpoint"));
    inert_hold(to->reason, sizeof to->reason, out_text_in(json, "reason"));
    inert_hold(to->subject, sizeof to->subject, out_text_in(json, "subject"));
    inert_hold(to->label, sizeof to->label, out_text_in(json, "label"));
    inert_hold(to->why.text, sizeof to->why.text, out_text_in(json, "why"));
    return out_hash_in(json, "ledger_id", &to->ledger_id) &&
           out_hash_in(json, "root", &to->root) && out_hash_in(json, "input", &to->input);
}
