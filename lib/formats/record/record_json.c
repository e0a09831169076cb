/* A record as JSON. */
#include "formats/record/record_json.h"

#include <jansson.h>

#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/event.h"
#include "formats/event/json/event_json.h"
#include "formats/record/record.h"
#include "ledger.pb-c.h"

/* Spell out the flags in the assertions of passkeys. Returns false without memory. */
static bool add_passkeys(json_t *signers, const struct record *record)
{
    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const struct webauthn_assertion *assertion = record->event.signers[i].assertion;

        if (assertion == NULL) continue;
        json_t *flags = json_pack(
            "{s:b, s:b}", "user_verified", webauthn_has_flag(assertion, WEBAUTHN_USER_VERIFIED),
            "backup_eligible", webauthn_has_flag(assertion, WEBAUTHN_BACKUP_ELIGIBLE));

        if (json_object_set_new(json_array_get(signers, i), "passkey", flags) != 0)
            return false;
    }
    return true;
}

/* Name the rules that failed, if there are any. Returns false without memory. */
static bool add_rule_names(json_t *body, const struct record_decision *decision,
                           const char *(*rule_name)(uint16_t number))
{
    if (decision->failed_rules_count == 0) return true;
    json_t *names = json_array();

    if (json_object_set_new(body, "failed_rule_names", names) != 0) return false;
    for (uint32_t i = 0; i < decision->failed_rules_count; i++)
        if (json_array_append_new(names, json_string(rule_name(decision->failed_rules[i]))) !=
            0)
            return false;
    return true;
}

/* Add the derived values that readers need beside an event record's fields. */
static enum tally_err add_event_facts(json_t *json, const struct record *record,
                                      const char *(*rule_name)(uint16_t number),
                                      struct arena *arena, struct tally_diag *diag)
{
    json_t *body = json_object_get(json, "event");
    struct event event;
    enum tally_err err = record_event(record, arena, &event, diag);

    if (err != TALLY_OK) return err;
    if (json_object_set_new(body, "event", event_json_tree(event.bytes, arena)) != 0)
        return TALLY_E_NO_MEMORY;
    if (!add_passkeys(json_object_get(body, "signers"), record)) return TALLY_E_NO_MEMORY;
    if (json_object_set_new(body, "event_hash", out_json_hex(event.hash.bytes, 32)) != 0)
        return TALLY_E_NO_MEMORY;
    if (event.type != 0 &&
        json_object_set_new(body, "type", json_string(event_type_name(event.type))) != 0)
        return TALLY_E_NO_MEMORY;
    if (!add_rule_names(body, &record->event.decision, rule_name)) return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

enum tally_err record_json_encode(struct bytes record, bool pretty,
                                  const char *(*rule_name)(uint16_t number),
                                  struct arena *arena, struct bytes *ret_json,
                                  struct tally_diag *diag)
{
    ProtobufCMessage *message = NULL;
    struct tally_hash leaf_hash;
    struct record view;
    enum tally_err err = record_decode(record, arena, &view, diag);

    if (err == TALLY_OK) {
        err = canon_unpack(&tally__record__descriptor, record, arena, &message, diag);
    }
    if (err != TALLY_OK) return err;
    json_t *json = json_pack("{s:I}", "index", (json_int_t)view.index); /* 0 is shown, too */

    hash_leaf(record.data, record.size, &leaf_hash);
    if (json_object_update_new(json, message_json(message)) != 0 ||
        json_object_set_new(json, "leaf_hash", out_json_hex(leaf_hash.bytes, 32)) != 0)
        err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK && view.kind == RECORD_EVENT)
        err = add_event_facts(json, &view, rule_name, arena, diag);
    if (err != TALLY_OK) {
        json_decref(json);
        return err;
    }
    return message_json_text(json, pretty, arena, ret_json);
}
