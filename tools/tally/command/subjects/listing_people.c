/* The rows of principals. auditor/status/staff.h knows their roles and keys, and this file adds
 * what a compromised key has cancelled, as compromise_check_principal() does for the rules. */
#include <jansson.h>

#include "auditor/status/staff.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "command/subjects/listing.h"
#include "crypto/pubkey.h"
#include "formats/event/event_inputs.h"
#include "governance/policy/policy_words.h"

enum { STATE, KIND, KEYS, ROLES };

struct enrolment {
    const struct history_event *item;
    struct bytes key;
};

struct enrolments {
    struct region *region;
    const struct history_event *item; /* that is being read */
    MAP_OF(struct enrolment) by_id;   /* the newest of each key */
};

static enum tally_err take_key(void *context, const char *, struct bytes key)
{
    struct enrolments *enrolments = context;
    struct tally_hash id;

    pubkey_id(key, &id);
    *REGION_MAP_PUT(enrolments->region, &enrolments->by_id, OUT_HEX(id.bytes)) =
        (struct enrolment){enrolments->item, region_copy(enrolments->region, key)};
    return TALLY_OK;
}

static void put_keys(const struct listing *listing, struct listing_row *row,
                     const struct staff_principal *person, const struct enrolments *enrolments)
{
    json_t *keys = json_array();
    size_t usable = 0;

    MAP_EACH (&person->keys, is_valid) {
        const struct enrolment *enrolment = MAP_GET(&enrolments->by_id, map_key(is_valid));

        if (!*is_valid || enrolment == nullptr) continue;
        const bool is_cancelled = listing_is_cancelled(listing, enrolment->item);

        usable += !is_cancelled;
        out_push_pack(keys, "{s:s, s:s, s:b, s:b, s:o}", "id", map_key(is_valid), "type",
                      pubkey_type_name(pubkey_type(enrolment->key)), "passkey",
                      pubkey_is_passkey(enrolment->key), "compromised", is_cancelled, "index",
                      out_json_number(enrolment->item->index));
    }
    row->cells[KEYS] = region_printf(listing->cli->region, "%zu", usable);
    out_put(row->json, "keys", keys);
}

static const char *role_state(const struct listing *listing, const struct listing_row *row,
                              const struct staff_role *role)
{
    for (uint32_t i = 0; listing->authorities != nullptr && i < row->history.count; i++) {
        const struct history_event *item = &row->history.events[i];

        if (item->index == role->index && listing_is_cancelled(listing, item))
            return "compromised";
    }
    const uint64_t expires_ms = role->grant.expires_ms;

    return expires_ms != 0 && expires_ms <= listing->now_ms ? "expired" : "held";
}

static void put_roles(const struct listing *listing, struct listing_row *row,
                      const struct staff_principal *person)
{
    json_t *roles = json_array();

    MAP_EACH (&person->roles, role) {
        if (role->revoked) continue;
        const struct identity_role *grant = &role->grant;
        const char *state = role_state(listing, row, role);
        char words[2 * LIMIT_SUBJECT_SIZE];
        struct text text = text_begin(words, sizeof words);

        text_put(&text, "%s", grant->name);
        if (grant->scope[0] != '\0') text_put(&text, " for %s", grant->scope);
        if (!text_same(state, "held"))
            text_put(&text, " (%s)", state);
        else if (grant->expires_ms != 0)
            text_put(&text, " until %.10s", OUT_TIME_MS(grant->expires_ms));
        listing_append(listing, &row->cells[ROLES], words);
        out_push_pack(roles, "{s:s, s:s, s:o, s:s, s:o}", "role", grant->name, "scope",
                      grant->scope, "expires", out_json_time_or_null(grant->expires_ms),
                      "state", state, "index", out_json_number(role->index));
    }
    out_put(row->json, "roles", roles);
}

static bool is_newest_cancelled(const struct listing *listing, const struct listing_row *row,
                                enum event_type type)
{
    const struct history_event *item = history_newest(&row->history, type);

    return item != nullptr && listing_is_cancelled(listing, item);
}

static void put_state(const struct listing *listing, struct listing_row *row,
                      const struct staff_principal *person)
{
    const struct history_event *suspension =
        history_newest(&row->history, EVENT_PRINCIPAL_SUSPENDED);
    const bool is_suspended =
        person->suspended || is_newest_cancelled(listing, row, EVENT_PRINCIPAL_REINSTATED);
    const bool is_placed = !is_newest_cancelled(listing, row, EVENT_PRINCIPAL_UPDATED);
    const char *kind = policy_word_text(POLICY_WORD_ACTOR, person->kind);
    const char *responsible = text_or_null(person->responsible);

    row->cells[STATE] = is_suspended ? "suspended" : "active";
    if (listing_is_cancelled(listing, row->registration)) row->cells[STATE] = "compromised";
    row->cells[KIND] = responsible == nullptr
                           ? kind
                           : region_printf(listing->cli->region, "%s of %s", kind,
                                           text_last_segment(responsible));
    row->json = out_extended(row->json,
                             json_pack("{s:s, s:s, s:o?, s:s?, s:s?, s:s?}", "kind", kind,
                                       "state", row->cells[STATE], "suspension",
                                       is_suspended && suspension != nullptr
                                           ? out_json_hash(suspension->event.hash.bytes)
                                           : nullptr,
                                       "unit", is_placed ? text_or_null(person->unit) : nullptr,
                                       "site", is_placed ? text_or_null(person->site) : nullptr,
                                       "responsible", responsible));
}

enum tally_err listing_describe_people(struct listing *listing)
{
    struct enrolments enrolments = {.region = listing->cli->region};
    struct staff staff = {.region = listing->cli->region};

    TRY(staff_add_history(&staff, &listing->history));
    for (uint32_t i = 0; i < listing->history.count; i++) {
        enrolments.item = &listing->history.events[i];
        TRY(event_each_key(&enrolments.item->event, take_key, &enrolments));
    }
    MAP_EACH (&listing->rows, row) {
        const struct staff_principal *person =
            MAP_GET(&staff.principals, text_last_segment(map_key(row)));

        if (!listing_needs(listing, row)) continue;
        put_state(listing, row, person);
        put_roles(listing, row, person);
        put_keys(listing, row, person, &enrolments);
    }
    return TALLY_OK;
}
