/* people - principals, their keys, and who has which role, as they are kept (entry.h).
 *
 *   key            value
 *   'k' key id     struct ledger_key
 *   'p' id         struct principal; `id` is a principal without "principal/"
 *   'z' role name  struct roster
 *   'Z' hash       u64: the record since which a principal has a role: role_since_get() */
#ifndef ENTRY_PEOPLE_H
#define ENTRY_PEOPLE_H

#include "event/roles.h"
#include "governance/state/entry.h"

enum { PRINCIPAL_ROLES_MAX = 64, PRINCIPAL_PREFIX_SIZE = 10 /* "principal/" */ };

/* A role that a principal has. */
struct held_role {
    enum role role;         /* ROLE_NONE: a name that means nothing at this feature level */
    struct bytes name;      /* as granted */
    struct bytes scope;     /* subject prefix in whole segments; empty: everything */
    uint64_t expires_ms;    /* ledger time; 0: never */
    uint64_t granted_index; /* the record that did it last */
};

struct principal {
    uint64_t registered_index, updated_index,
        reinstated_index;                 /* records; 0: genesis, or none */
    uint8_t kind;                         /* PrincipalKind */
    bool suspended, had_key;              /* had_key: some key spoke for it once */
    struct tally_hash suspension;         /* the last event that did it; zeros: none ever did */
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

/* Since which record has it had this role without a break? 0: since genesis, or it never had
 * it. What a vote rests on must not have been away meanwhile. */
TALLY_NODISCARD enum tally_err role_since_get(const struct entries *entries,
                                              struct bytes principal,
                                              const struct held_role *role,
                                              uint64_t *ret_index);
TALLY_NODISCARD enum tally_err role_since_put(const struct entries *entries,
                                              struct bytes principal,
                                              const struct held_role *role, uint64_t index);

/* An enrolled key. */
struct ledger_key {
    uint8_t public_key[32];
    char principal[LIMIT_SUBJECT_SIZE + 1];
    uint32_t line; /* its number; the key that takes its place by rotation has the same */
    uint64_t enrolled_index;
    bool revoked;
    bool rotated; /* and so it was revoked: what it signed before counts on */
    uint64_t revoked_index;
};

TALLY_NODISCARD enum tally_err key_get(const struct entries *entries, const uint8_t key_id[32],
                                       bool *ret_found, struct ledger_key *ret_key);
TALLY_NODISCARD enum tally_err key_put(const struct entries *entries, const uint8_t key_id[32],
                                       const struct ledger_key *key);

/* Persons who have a role where policies are. */
enum { ROSTER_MAX = 64 };
struct roster {
    uint32_t count;
    struct bytes persons[ROSTER_MAX]; /* principal/<id>; the last ones who got the role */
};
TALLY_NODISCARD enum tally_err roster_get(const struct entries *entries, struct bytes role,
                                          struct roster *ret_roster);
TALLY_NODISCARD enum tally_err roster_put(const struct entries *entries, struct bytes role,
                                          const struct roster *roster);

/* Who did something: its actor first, then on whose behalf, and who signed for it with meaning
 * responsibility. Each once. A part of other values. */
enum { PARTIES_MAX = LIMIT_EVENT_SIGNERS };
struct parties {
    uint32_t count;
    struct bytes items[PARTIES_MAX]; /* principal/<id> */
};
enum { PARTIES_SIZE_MAX = 1 + PARTIES_MAX * (2 + LIMIT_SUBJECT_SIZE) };
void parties_encode(struct bytes_writer *writer, const struct parties *parties);
/* More of them than there can be make the reader bad. */
void parties_decode(struct bytes_reader *reader, struct parties *ret_parties);

#endif
