/* The report `access`: who had which keys, roles and delegations, and when. */
#include <jansson.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/delegations.h"
#include "crypto/sign.h"
#include "ledger/views/delegations.h"
#include "output/out.h"
#include "program/region.h"
#include "report/report.h"

enum { KEY_SIZE = 2 * LIMIT_SUBJECT_SIZE + 128 };

/* The period during which a key, role, delegation or suspension applies. It may still be
 * open. */
struct span {
    json_t *row; /* owned; see access_close() */
    uint64_t from_index, from_ms, until_ms;
    struct span *next;
};

struct access {
    MAP_OF(struct span *) open; /* by name; NULL once it has ended */
    struct span *first, *last;
    uint64_t now_index, now_ms;
    const char *actor;
    char name[KEY_SIZE];
};

/* The columns that say what a span is about. */
struct holding {
    const char *what, *principal, *name, *scope;
    uint64_t expires_ms; /* 0: never */
};

/* Returns the name of a span, which lives until the next call. */
static const char *name_of(struct report *report, const char *what, const char *a,
                           const char *b, const char *c)
{
    struct access *access = report->state;

    (void)snprintf(access->name, sizeof access->name, "%s %s %s %s", what, a, b, c);
    return access->name;
}

static void begin_span(struct report *report, const char *name, struct holding holding)
{
    struct access *access = report->state;
    struct span **open = REGION_MAP_PUT(report->region, &access->open, name);
    struct span *span = region_alloc(report->region, sizeof *span);
    const bool expires = holding.expires_ms != 0;
    json_t *row =
        json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:s, s:o, s:s, s:s, s:s, s:s}", "what",
                  holding.what, "principal", holding.principal, "name", holding.name, "scope",
                  holding.scope, "from_index", out_json_number(access->now_index), "from",
                  out_json_time(access->now_ms), "from_by", access->actor, "expires",
                  expires ? out_json_time(holding.expires_ms) : json_string(""), "until_index",
                  "", "until", "", "until_by", "", "note", "");

    *span = (struct span){row, access->now_index, access->now_ms,
                          expires ? holding.expires_ms : UINT64_MAX, NULL};
    *(access->last == NULL ? &access->first : &access->last->next) = span;
    *open = access->last = span;
}

/* Ends a span; does nothing if the span is not open. */
static void end_span(struct report *report, const char *name, const char *note)
{
    const struct access *access = report->state;
    struct span **open = MAP_GET(&access->open, name), *span = open == NULL ? NULL : *open;

    if (span == NULL) return;
    if (access->now_ms < span->until_ms) span->until_ms = access->now_ms;
    out_put(span->row, "until_index", out_json_number(access->now_index));
    out_put(span->row, "until", out_json_time(access->now_ms));
    out_put(span->row, "until_by", json_string(access->actor));
    out_put(span->row, "note", json_string(note));
    *open = NULL;
}

static void begin_principal(struct report *report, const char *principal, uint32_t kind)
{
    static const char *const kinds[] = {"?", "human", "service", "robot"};

    begin_span(report, name_of(report, "principal", principal, "", ""),
               (struct holding){"principal", principal, kinds[kind < 4 ? kind : 0], "", 0});
}

/* `what` is "key", or "root key" for a key that belongs to no principal. */
static void begin_key(struct report *report, const char *what, const char *principal,
                      struct bytes public_key)
{
    char hex[OUT_HEX_SIZE];
    struct tally_hash key_id;

    pubkey_id(public_key, &key_id);
    begin_span(report, name_of(report, what, out_hex(key_id.bytes, hex), "", ""),
               (struct holding){what, principal, hex, "", 0});
}

static void revoke_key(struct report *report, const struct event *event)
{
    char note[64] = "revoked";

    if (event->key_revoked.compromised)
        (void)snprintf(note, sizeof note, "revoked; compromised since record %llu",
                       (unsigned long long)event->key_revoked.compromised_since);
    end_span(report, name_of(report, "key", OUT_HEX(event->key_revoked.key_id.bytes), "", ""),
             note);
}

static void begin_role(struct report *report, const char *principal, const char *role,
                       const char *scope, uint64_t expires_ms)
{
    const char *name = name_of(report, "role", principal, role, scope);

    end_span(report, name, "granted again"); /* a repeated grant replaces the expiry */
    begin_span(report, name,
               (struct holding){"role", principal, role,
                                scope[0] == '\0' ? "everything" : scope, expires_ms});
}

static void begin_delegation(struct report *report, const struct event *event)
{
    const struct event_delegation *terms = &event->delegation_granted;
    char types[DELEGATIONS_TEXT_SIZE], scopes[DELEGATIONS_TEXT_SIZE];

    begin_span(report,
               name_of(report, "delegation", event->subject, OUT_HEX(event->hash.bytes), ""),
               (struct holding){"delegation", event->subject,
                                delegations_join(terms->types, terms->types_count, types),
                                delegations_join(terms->scopes, terms->scopes_count, scopes),
                                terms->expires_ms});
}

/* End the delegations whose giver a principal.updated replaces. */
static void end_delegations(struct report *report, const struct event *event)
{
    const struct access *access = report->state;
    char prefix[KEY_SIZE];

    (void)snprintf(prefix, sizeof prefix, "delegation %s ", event->subject);
    MAP_EACH (&access->open, span)
        if (*span != NULL && text_begins(map_key(span), prefix) &&
            access->now_ms < (*span)->until_ms &&
            !out_is((*span)->row, "from_by", event->principal_updated.responsible))
            end_span(report, map_key(span), "the responsible person changed");
}

/* They replace the previous ones. */
static void begin_root_keys(struct report *report, const uint8_t (*keys)[SIGN_PUBLIC_BYTES],
                            uint32_t count)
{
    const struct access *access = report->state;

    MAP_EACH (&access->open, span)
        if (text_begins(map_key(span), "root key")) end_span(report, map_key(span), "rotated");
    for (uint32_t i = 0; i < count; i++)
        begin_key(report, "root key", "", bytes_of(keys[i], sizeof keys[i]));
}

static void begin_genesis(struct report *report, const struct event_genesis *genesis)
{
    begin_root_keys(report, genesis->root_keys, genesis->root_keys_count);

    for (uint32_t i = 0; i < genesis->principals_count; i++) {
        const struct event_principal *from = &genesis->principals[i];
        char principal[LIMIT_SUBJECT_SIZE + 1];

        (void)snprintf(principal, sizeof principal, "principal/%s", from->id);
        begin_principal(report, principal, from->kind);
        for (uint32_t k = 0; k < from->keys_count; k++)
            begin_key(report, "key", principal,
                      bytes_of(from->public_keys[k], SIGN_PUBLIC_BYTES));
        for (uint32_t r = 0; r < from->roles_count; r++)
            begin_role(report, principal, from->roles[r], "", 0);
    }
}

static enum tally_err access_record(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const char *subject = event->subject;
    struct access *access = report->state;

    access->now_index = item->record.index;
    access->now_ms = item->record.time_ms;
    access->actor = event->type == EVENT_LEDGER_GENESIS ? "genesis" : out_actor(event->actor);
    switch (event->type) {
    case EVENT_LEDGER_GENESIS:
        begin_genesis(report, &event->genesis);
        break;
    case EVENT_ROOT_ROTATED:
        begin_root_keys(report, event->root_rotated.keys, event->root_rotated.keys_count);
        break;
    case EVENT_PRINCIPAL_REGISTERED:
        begin_principal(report, subject, event->principal_registered.kind);
        break;
    case EVENT_KEY_ENROLLED:
        begin_key(report, "key", subject, event->key_enrolled.public_key);
        break;
    case EVENT_KEY_ROTATED:
        end_span(report,
                 name_of(report, "key", OUT_HEX(event->key_enrolled.old_key_id.bytes), "", ""),
                 "rotated");
        begin_key(report, "key", subject, event->key_enrolled.public_key);
        break;
    case EVENT_KEY_REVOKED:
        revoke_key(report, event);
        break;
    case EVENT_PRINCIPAL_SUSPENDED:
        /* A suspension disables all of the principal's keys and roles while it lasts. */
        begin_span(report, name_of(report, "suspension", subject, "", ""),
                   (struct holding){"suspension", subject, "", "everything", 0});
        break;
    case EVENT_PRINCIPAL_REINSTATED:
        end_span(report, name_of(report, "suspension", subject, "", ""), "reinstated");
        break;
    case EVENT_ROLE_GRANTED:
        begin_role(report, subject, event->role.role, event->role.scope,
                   event->role.expires_ms);
        break;
    case EVENT_DELEGATION_GRANTED:
        begin_delegation(report, event);
        break;
    case EVENT_DELEGATION_REVOKED:
        end_span(report,
                 name_of(report, "delegation", subject,
                         OUT_HEX(event->delegation_revoked.delegation.bytes), ""),
                 "revoked");
        break;
    case EVENT_PRINCIPAL_UPDATED:
        end_delegations(report, event);
        break;
    case EVENT_ROLE_REVOKED:
        end_span(report, name_of(report, "role", subject, event->role.role, event->role.scope),
                 "revoked");
        break;
    default:
        break;
    }
    return TALLY_OK;
}

/* Mark the rows that do not count: lapsed delegations, and whatever depends on a compromised
 * key until it is confirmed. */
static enum tally_err access_state(struct report *report)
{
    const struct access *access = report->state;
    enum tally_err err = TALLY_OK;

    for (struct span *span = access->first; span != NULL && err == TALLY_OK;
         span = span->next) {
        struct delegation_validity delegation = {.lapsed = false};
        struct tally_diag diag;
        bool compromised = false;

        if (out_is(span->row, "what", "delegation"))
            err = delegation_view(report_entries(report), out_text_in(span->row, "principal"),
                                  span->from_index, report_now(report), &delegation);
        if (err == TALLY_OK && delegation.lapsed) /* the ledger does not store since when */
            out_putf(span->row, "note", "lapsed, because its giver %s",
                     delegation_lapse_text(delegation.status));
        if (err == TALLY_OK)
            err = replay_compromised(report->replay, span->from_index, &compromised, &diag);
        const char *note = out_text_in(span->row, "note");

        if (compromised)
            out_putf(span->row, "note", "%s%sdepends on a compromised key", note,
                     note[0] == '\0' ? "" : "; ");
    }
    return err;
}

/* Keeps only the spans that overlap the interval. */
static enum tally_err access_end(struct report *report)
{
    const struct access *access = report->state;
    enum tally_err err = TALLY_OK;

    for (struct span *span = access->first; span != NULL && err == TALLY_OK;
         span = span->next) {
        if (report->has_to && span->from_ms >= report->to_ms) continue;
        if (report->has_from && span->until_ms <= report->from_ms) continue;
        err = report_add(report, json_incref(span->row));
    }
    return err;
}

static void access_close(struct report *report)
{
    const struct access *access = report->state;

    for (struct span *span = access->first; span != NULL; span = span->next)
        json_decref(span->row);
}

static const enum event_type types[] = {EVENT_LEDGER_GENESIS,       EVENT_ROOT_ROTATED,
                                        EVENT_PRINCIPAL_REGISTERED, EVENT_PRINCIPAL_UPDATED,
                                        EVENT_PRINCIPAL_SUSPENDED,  EVENT_PRINCIPAL_REINSTATED,
                                        EVENT_KEY_ENROLLED,         EVENT_KEY_ROTATED,
                                        EVENT_KEY_REVOKED,          EVENT_ROLE_GRANTED,
                                        EVENT_ROLE_REVOKED,         EVENT_DELEGATION_GRANTED,
                                        EVENT_DELEGATION_REVOKED,   0};
static const char *const access_columns[] = {
    "principal",  "what",    "name",    "scope",       "from",     "until", "note",
    "from_index", "from_by", "expires", "until_index", "until_by", NULL};
const struct report_kind report_access = {.command = "report access",
                                          .columns = access_columns,
                                          .head = 7,
                                          .state_size = sizeof(struct access),
                                          .types = types,
                                          .record = access_record,
                                          .state = access_state,
                                          .end = access_end,
                                          .close = access_close};
