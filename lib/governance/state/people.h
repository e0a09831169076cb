/* people - Stores principals, their keys and their roles (entry.h). It also stores the expiry
 * of each person's delegations.
 *
 *   key            value
 *   'A' key id     u64: the record that enrolled this Ed25519 or P-256 key inside a passkey
 *   'k' key id     struct ledger_key
 *   'p' id         struct principal; `id` is a principal without "principal/"
 *   'z' role name  struct roster
 *   'z' role name, 0, principal or nothing  the next earlier holder of the role
 *   'Z' hash       u64: the record since which a principal has a role: role_since_get()
 *   'Z' record u64 u64: the grant that this record renewed; from feature level 6 on */
#ifndef STATE_PEOPLE_H
#define STATE_PEOPLE_H

#include "crypto/pubkey.h"
#include "formats/event/roles.h"
#include "governance/state/value.h"

enum { PRINCIPAL_ROLES_MAX = 64, PRINCIPAL_PREFIX_SIZE = 10 /* "principal/" */ };

/* A role that a principal has. */
struct held_role {
    enum role role;         /* ROLE_NONE if the name is not a built-in role */
    struct bytes name;      /* as granted */
    struct bytes scope;     /* subject prefix in whole segments; empty: everything */
    uint64_t expires_ms;    /* ledger time; 0: never */
    uint64_t granted_index; /* the record of the latest grant */
};

struct principal {
    uint64_t registered_index, updated_index,
        reinstated_index;                 /* records; 0: genesis, or none */
    uint8_t kind;                         /* PrincipalKind */
    bool suspended, had_key;              /* had_key: a key was enrolled for it once */
    struct tally_hash suspension;         /* the latest suspension event; zeros: none */
    struct bytes unit, site, responsible; /* subjects, empty: none */
    uint32_t keys_count;
    struct tally_hash keys[LIMIT_PRINCIPAL_KEYS]; /* ids of those that are not revoked */
    uint32_t roles_count;
    struct held_role roles[PRINCIPAL_ROLES_MAX]; /* in the order of their granting */
};

/* `subject` is principal/<id>. Zeros when it is not found. */
TALLY_NODISCARD enum tally_err principal_get(const struct entries *entries, const char *subject,
                                             bool *ret_found, struct principal *ret_principal);
TALLY_NODISCARD enum tally_err principal_put(const struct entries *entries, const char *subject,
                                             const struct principal *principal);

/* Read the record since which the principal has held this role without interruption; 0 if it
 * has held it since genesis or never held it. A vote counts only if the voter has held the role
 * ever since. */
TALLY_NODISCARD enum tally_err role_since_get(const struct entries *entries,
                                              struct bytes principal,
                                              const struct held_role *role,
                                              uint64_t *ret_index);
TALLY_NODISCARD enum tally_err role_since_put(const struct entries *entries,
                                              struct bytes principal,
                                              const struct held_role *role, uint64_t index);
/* Read the record of the live grant that the record `grant` replaced; 0 if none is stored. */
TALLY_NODISCARD enum tally_err role_renewed_get(const struct entries *entries, uint64_t grant,
                                                uint64_t *ret_renewed);
TALLY_NODISCARD enum tally_err role_renewed_put(const struct entries *entries, uint64_t grant,
                                                uint64_t renewed);

/* An enrolled key. */
struct ledger_key {
    struct pubkey public_key;
    char principal[LIMIT_SUBJECT_SIZE + 1];
    uint32_t line; /* its key rotation chain; a replacement key inherits the number */
    uint64_t enrolled_index;
    bool revoked;
    bool rotated; /* revoked by rotation; its earlier signatures still count */
    uint64_t revoked_index;
};

TALLY_NODISCARD enum tally_err key_get(const struct entries *entries, const uint8_t key_id[32],
                                       bool *ret_found, struct ledger_key *ret_key);
TALLY_NODISCARD enum tally_err key_put(const struct entries *entries, const uint8_t key_id[32],
                                       const struct ledger_key *key);

/* The record that enrolled a passkey around the key with this id (pubkey_plain()); 0: none. */
TALLY_NODISCARD enum tally_err passkey_index_get(const struct entries *entries,
                                                 const struct tally_hash *plain_id,
                                                 uint64_t *ret_index);
TALLY_NODISCARD enum tally_err passkey_index_put(const struct entries *entries,
                                                 const struct tally_hash *plain_id,
                                                 uint64_t index);

/* The people who hold a role with a scope that covers policies. */
enum { ROSTER_MAX = 64 };
struct roster {
    uint32_t count;
    struct bytes persons[ROSTER_MAX]; /* principal/<id>; the most recent grantees */
};
TALLY_NODISCARD enum tally_err roster_get(const struct entries *entries, struct bytes role,
                                          struct roster *ret_roster);
TALLY_NODISCARD enum tally_err roster_put(const struct entries *entries, struct bytes role,
                                          const struct roster *roster);
/* The earlier holders of a role are the people whom its full roster dropped, from feature level
 * 7 on. They form a linked list, which has each person once, and from which nobody is
 * removed. */
TALLY_NODISCARD enum tally_err earlier_holders_add(const struct entries *entries,
                                                   struct bytes role, struct bytes person);
/* Advance *cursor to the next person. An empty text stands for both the start and the end. */
TALLY_NODISCARD enum tally_err earlier_holders_next(const struct entries *entries,
                                                    struct bytes role, struct bytes *cursor);

/* The parties of an event, without duplicates: its actor, then the principal on whose behalf it
 * acts, then those who signed with the meaning `responsibility`. The giver of a delegation that
 * covers the event comes last, as PARTY_GIVER "<id>". Policies exclude a giver like any other
 * party, but the giver did not sign and therefore lends no authority. Stored inside other
 * values. */
#define PARTY_GIVER "giver/"
static inline bool party_is_giver(const char *party)
{
    return strncmp(party, PARTY_GIVER, sizeof PARTY_GIVER - 1) == 0;
}
/* A named author is no party, and only loses permissions (rules/artifacts/named_authors.h). A
 * registration lists it as NAMED_AUTHOR "<actor's id>/<id>" if that actor's event names it, and
 * as NAMED_AUTHOR "<id>" if it is a party to the completion of the run. */
#define NAMED_AUTHOR "named/"
static inline bool author_is_named(const char *author)
{
    return strncmp(author, NAMED_AUTHOR, sizeof NAMED_AUTHOR - 1) == 0;
}
enum { PARTIES_MAX = LIMIT_EVENT_SIGNERS };
struct parties {
    uint32_t count;
    struct bytes items[PARTIES_MAX]; /* principal/<id> */
};
/* A count above PARTIES_MAX is corrupt. */
void value_parties(struct codec *codec, struct parties *parties);

/* ---- giver ----------------------------------------------------------------------------- */

/* Stores until when a service can depend on a delegation by each person (entry.h).
 *
 *   key                    value
 *   'H' 'g', 0, principal  u64: a ledger time; only from level 5 on
 *
 * It is the latest expiry among the person's delegations that were granted or used at that
 * level. It is not lowered when a delegation ends early. No answer reads this entry. */

/* `person` is principal/<id>. The time is 0 for a person without such a delegation. */
TALLY_NODISCARD enum tally_err giver_until_get(const struct entries *entries,
                                               struct bytes person, uint64_t *ret_until_ms);
TALLY_NODISCARD enum tally_err giver_until_put(const struct entries *entries,
                                               struct bytes person, uint64_t until_ms);

#endif
