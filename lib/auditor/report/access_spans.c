/* Each event begins or ends spans. An open span is found by a name that is made of what it is
 * about, so a later event ends it without a search. */
#include "auditor/report/access_spans.h"

#include <stdio.h>
#include <string.h>

#include "auditor/report/report.h"
#include "base/text/out_values.h"
#include "client/read/delegations.h"
#include "crypto/sign.h"
#include "crypto/x509/issuer.h"

const char *const held_words[] = {
    [HELD_PRINCIPAL] = "principal",
    [HELD_KEY] = "key",
    [HELD_ROOT_KEY] = "root key",
    [HELD_ROLE] = "role",
    [HELD_DELEGATION] = "delegation",
    [HELD_SUSPENSION] = "suspension",
    [HELD_AUTHORITY] = "reader authority",
    [HELD_REVOCATION] = "reader revocation",
    [HELD_CERTIFICATE] = "reader certificate",
    [HELD_TOKEN] = "token",
    [HELD_ACCOUNT] = "account",
    [HELD_BLOCKED_ACCOUNT] = "blocked account",
};

uint64_t span_end_ms(const struct span *span)
{
    const uint64_t expires_ms =
        span->holding.expires_ms == 0 ? UINT64_MAX : span->holding.expires_ms;

    if (span->until.index.present && span->until.time_ms < expires_ms)
        return span->until.time_ms;
    return expires_ms;
}

/* Returns a lasting copy of the bound that the current record sets. */
static struct bound bound_now(struct access *access)
{
    struct bound bound = access->now;

    bound.actor = region_strdup(access->region, bound.actor);
    return bound;
}

/* Returns the name of a span, which lives until the next call. */
static const char *name_of(struct access *access, enum held what, const char *a, const char *b,
                           const char *c)
{
    (void)snprintf(access->name, sizeof access->name, "%s %s %s %s", held_words[what], a, b, c);
    return access->name;
}

static void begin_span(struct access *access, const char *name, struct holding holding)
{
    struct span *span = region_alloc(access->region, sizeof *span);

    holding.principal = region_strdup(access->region, holding.principal);
    holding.name = region_strdup(access->region, holding.name);
    holding.scope = region_strdup(access->region, holding.scope);
    *span = (struct span){.holding = holding, .from = bound_now(access), .note = ""};

    if (access->last == NULL)
        access->first = span;
    else
        access->last->next = span;
    access->last = span;
    *REGION_MAP_PUT(access->region, &access->open, name) = span;
}

/* Ends a span; does nothing if the span is not open. */
static void end_span(struct access *access, const char *name, const char *note)
{
    struct span **open = MAP_GET(&access->open, name);

    if (open == NULL || *open == NULL) return;
    (*open)->until = bound_now(access);
    (*open)->note = region_strdup(access->region, note);
    *open = NULL;
}

static void begin_principal(struct access *access, const char *principal, uint32_t kind)
{
    static const char *const kinds[] = {"?", "human", "service", "robot"};

    begin_span(access, name_of(access, HELD_PRINCIPAL, principal, "", ""),
               (struct holding){HELD_PRINCIPAL, principal, kinds[kind < 4 ? kind : 0], "", 0});
}

/* `what` is HELD_KEY, or HELD_ROOT_KEY for a key that belongs to no principal. */
static void begin_key(struct access *access, enum held what, const char *principal,
                      struct bytes public_key)
{
    char hex[OUT_HEX_SIZE];
    struct tally_hash key_id;

    pubkey_id(public_key, &key_id);
    begin_span(access, name_of(access, what, out_hex(key_id.bytes, hex), "", ""),
               (struct holding){what, principal, hex, "", 0});
}

static void revoke_key(struct access *access, const struct event *event)
{
    char note[64] = "revoked";

    if (event->key_revoked.compromised)
        (void)snprintf(note, sizeof note, "revoked; compromised since record %llu",
                       (unsigned long long)event->key_revoked.compromised_since);
    end_span(access,
             name_of(access, HELD_KEY, OUT_HEX(event->key_revoked.key_id.bytes), "", ""), note);
}

static void begin_role(struct access *access, const char *principal, const char *role,
                       const char *scope, uint64_t expires_ms)
{
    const char *name = name_of(access, HELD_ROLE, principal, role, scope);
    struct span **earlier = MAP_GET(&access->open, name);

    if (earlier != NULL && *earlier != NULL) (*earlier)->is_renewed = true;
    end_span(access, name, "granted again"); /* a repeated grant replaces the expiry */
    begin_span(access, name,
               (struct holding){HELD_ROLE, principal, role,
                                scope[0] == '\0' ? "everything" : scope, expires_ms});
}

/* It disables all of the principal's keys and roles. A further one continues the span, because
 * a reinstatement ends them all. */
static void begin_suspension(struct access *access, const char *principal)
{
    const char *name = name_of(access, HELD_SUSPENSION, principal, "", "");
    struct span **open = MAP_GET(&access->open, name);

    if (open != NULL && *open != NULL) return;
    begin_span(access, name, (struct holding){HELD_SUSPENSION, principal, "", "everything", 0});
}

static void begin_delegation(struct access *access, const struct event *event)
{
    const struct event_delegation *terms = &event->delegation_granted;
    char types[DELEGATIONS_TEXT_SIZE], scopes[DELEGATIONS_TEXT_SIZE];

    begin_span(access,
               name_of(access, HELD_DELEGATION, event->subject, OUT_HEX(event->hash.bytes), ""),
               (struct holding){HELD_DELEGATION, event->subject,
                                delegations_join(terms->types, terms->types_count, types),
                                delegations_join(terms->scopes, terms->scopes_count, scopes),
                                terms->expires_ms});
}

/* End the delegations whose giver a principal.updated replaces. */
static void end_delegations(struct access *access, const struct event *event)
{
    MAP_EACH (&access->open, open) {
        const struct span *span = *open;

        if (span == NULL || span->holding.what != HELD_DELEGATION) continue;
        if (strcmp(span->holding.principal, event->subject) != 0) continue;
        if (access->now.time_ms >= span_end_ms(span)) continue; /* it has expired */
        if (strcmp(span->from.actor, event->principal_updated.responsible) != 0)
            end_span(access, map_key(open), "the responsible person changed");
    }
}

/* They replace the previous ones. */
static void begin_root_keys(struct access *access, const uint8_t (*keys)[SIGN_PUBLIC_BYTES],
                            uint32_t count)
{
    MAP_EACH (&access->open, span)
        if (*span != NULL && (*span)->holding.what == HELD_ROOT_KEY)
            end_span(access, map_key(span), "rotated");
    for (uint32_t i = 0; i < count; i++)
        begin_key(access, HELD_ROOT_KEY, "", bytes_of(keys[i], sizeof keys[i]));
}

const struct span *access_open_span(struct access *access, enum held what, const char *name)
{
    struct span *const *open = MAP_GET(&access->open, name_of(access, what, name, "", ""));

    return open == NULL ? NULL : *open;
}

/* They replace the previous ones. Without any, reading is open. */
static void begin_authorities(struct access *access, struct bytes certificates)
{
    char label[AUTHORITY_LABEL_SIZE];
    text_set admitted = {0};

    access->restricted = certificates.size > 0;
    if (!access->lists_authorities) return;
    for (size_t n = 0; authority_label(certificates, n, label); n++) {
        (void)text_set_add(access->region, &admitted, label);
        if (access_open_span(access, HELD_AUTHORITY, label) == NULL)
            begin_span(access, name_of(access, HELD_AUTHORITY, label, "", ""),
                       (struct holding){HELD_AUTHORITY, "", label, "", 0});
    }
    MAP_EACH (&access->open, span)
        if (*span != NULL && (*span)->holding.what == HELD_AUTHORITY &&
            MAP_GET(&admitted, (*span)->holding.name) == NULL)
            end_span(access, map_key(span),
                     access->restricted ? "no longer admitted"
                                        : "reading was opened to anyone");
}

const char *access_serial_text(struct access *access, uint64_t serial)
{
    return region_printf(access->region, "%016llx", (unsigned long long)serial);
}

static void begin_revocations(struct access *access, struct bytes serials)
{
    struct bytes_reader reader = bytes_reader(serials.data, serials.size);

    for (size_t i = 0; i < serials.size / sizeof(uint64_t); i++) {
        const char *serial = access_serial_text(access, bytes_get_u64(&reader));

        if (access_open_span(access, HELD_REVOCATION, serial) != NULL) continue;
        begin_span(access, name_of(access, HELD_REVOCATION, serial, "", ""),
                   (struct holding){HELD_REVOCATION, "", serial, "", 0});
    }
}

static void change_reading(struct access *access, const struct event *event)
{
    if (event->type == EVENT_LEDGER_RECOVERED) {
        if (event->recovered.reader_authorities.size > 0)
            begin_authorities(access, event->recovered.reader_authorities);
        begin_revocations(access, event->recovered.revoked_readers);
    } else if (event->type == EVENT_READING_CHANGED) {
        begin_authorities(access, event->reading.authorities);
        begin_revocations(access, event->reading.revoked);
    } else if (event->type == EVENT_READER_REVOKED) {
        begin_revocations(access, event->reading.revoked);
    }
}

static void begin_genesis(struct access *access, const struct event_genesis *genesis)
{
    begin_root_keys(access, genesis->root_keys, genesis->root_keys_count);

    for (uint32_t i = 0; i < genesis->principals_count; i++) {
        const struct event_principal *from = &genesis->principals[i];
        char principal[LIMIT_SUBJECT_SIZE + 1];

        (void)snprintf(principal, sizeof principal, "principal/%s", from->id);
        begin_principal(access, principal, from->kind);
        for (uint32_t k = 0; k < from->keys_count; k++)
            begin_key(access, HELD_KEY, principal,
                      bytes_of(from->public_keys[k], SIGN_PUBLIC_BYTES));
        for (uint32_t r = 0; r < from->roles_count; r++)
            begin_role(access, principal, from->roles[r], "", 0);
    }
    begin_authorities(access, genesis->reader_authorities);
}

void access_add(struct access *access, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const char *subject = event->subject;

    access->now.index = (struct optional_number){true, item->record.index};
    access->now.time_ms = item->record.time_ms;
    access->now.actor =
        event->type == EVENT_LEDGER_GENESIS ? "genesis" : out_actor(event->actor);
    switch (event->type) {
    case EVENT_LEDGER_GENESIS:
        begin_genesis(access, &event->genesis);
        break;
    case EVENT_ROOT_ROTATED:
        begin_root_keys(access, event->root_rotated.keys, event->root_rotated.keys_count);
        break;
    case EVENT_PRINCIPAL_REGISTERED:
        begin_principal(access, subject, event->principal_registered.kind);
        break;
    case EVENT_KEY_ENROLLED:
        begin_key(access, HELD_KEY, subject, event->key_enrolled.public_key);
        break;
    case EVENT_KEY_ROTATED:
        end_span(
            access,
            name_of(access, HELD_KEY, OUT_HEX(event->key_enrolled.old_key_id.bytes), "", ""),
            "rotated");
        begin_key(access, HELD_KEY, subject, event->key_enrolled.public_key);
        break;
    case EVENT_KEY_REVOKED:
        revoke_key(access, event);
        break;
    case EVENT_PRINCIPAL_SUSPENDED:
        begin_suspension(access, subject);
        break;
    case EVENT_PRINCIPAL_REINSTATED:
        end_span(access, name_of(access, HELD_SUSPENSION, subject, "", ""), "reinstated");
        break;
    case EVENT_ROLE_GRANTED:
        begin_role(access, subject, event->role.role, event->role.scope,
                   event->role.expires_ms);
        break;
    case EVENT_DELEGATION_GRANTED:
        begin_delegation(access, event);
        break;
    case EVENT_DELEGATION_REVOKED:
        end_span(access,
                 name_of(access, HELD_DELEGATION, subject,
                         OUT_HEX(event->delegation_revoked.delegation.bytes), ""),
                 "revoked");
        break;
    case EVENT_PRINCIPAL_UPDATED:
        end_delegations(access, event);
        break;
    case EVENT_ROLE_REVOKED:
        end_span(access,
                 name_of(access, HELD_ROLE, subject, event->role.role, event->role.scope),
                 "revoked");
        break;
    default:
        change_reading(access, event);
        break;
    }
}

void access_add_credential(struct access *access, struct holding holding, uint64_t issued_ms)
{
    access->now = (struct bound){.time_ms = issued_ms, .actor = ""};
    begin_span(access, name_of(access, holding.what, holding.name, "", ""), holding);
}

const enum event_type access_types[] = {EVENT_LEDGER_GENESIS,
                                        EVENT_ROOT_ROTATED,
                                        EVENT_PRINCIPAL_REGISTERED,
                                        EVENT_PRINCIPAL_UPDATED,
                                        EVENT_PRINCIPAL_SUSPENDED,
                                        EVENT_PRINCIPAL_REINSTATED,
                                        EVENT_KEY_ENROLLED,
                                        EVENT_KEY_ROTATED,
                                        EVENT_KEY_REVOKED,
                                        EVENT_ROLE_GRANTED,
                                        EVENT_ROLE_REVOKED,
                                        EVENT_DELEGATION_GRANTED,
                                        EVENT_DELEGATION_REVOKED,
                                        EVENT_READING_CHANGED,
                                        EVENT_READER_REVOKED,
                                        EVENT_LEDGER_RECOVERED,
                                        0};
