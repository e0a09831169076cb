/* settings - The section `access.oidc` of a server's configuration.
 *
 * docs/reference/sign-in.md describes the keys. The values belong to the configuration. */
#ifndef SIGN_IN_SETTINGS_H
#define SIGN_IN_SETTINGS_H

#include "config/config.h"

enum {
    SIGN_IN_ISSUERS_MAX = 16,
    SIGN_IN_RULES_MAX = 256, /* of an issuer */
    SIGN_IN_LIST_MAX = 16,   /* claims of a rule, scopes or algorithms */
    SIGN_IN_TEXT_MAX = 1024, /* in bytes */
};

struct claim_rule {
    struct config_location location;
    struct config_texts claims;  /* names and values in turn */
    struct config_text platform; /* whose triggers are checked: github, gitlab or none */
    struct config_text access, scope, person, person_claim, person_suffix;
    bool without_documents; /* not a key: see claim_rule_without_documents() */
};

struct issuer_settings {
    struct config_location location;
    struct config_text issuer, ca, keys, audience, client_id, client_secret;
    struct config_texts algorithms, scopes;
    struct config_number user_info; /* a Boolean; true if absent */
    struct config_maps rules;       /* of struct claim_rule */
};

struct sign_in_settings {
    struct config_location location;
    struct config_text session_secret, session_lifetime;
    struct config_text accounts; /* the file of accounts.h; the default is filled in */
    struct config_maps issuers;  /* of struct issuer_settings */

    /* These come from the rest of the file. */
    const char *public_url; /* or NULL */
    const char *folder;     /* for the issuers' last keys, and the copy of the accounts */
    bool console;

    uint64_t lifetime_ms; /* of a session */
};

extern const struct config_table sign_in_table;

/* Adds the faults that the table cannot express, and fills in the defaults. */
void sign_in_settings_check(struct config *file, struct sign_in_settings *settings);
/* The part of that check which concerns one issuer and its rules. */
void sign_in_issuer_check(struct config *file, const struct issuer_settings *issuer);
/* `settings` may be NULL. */
bool sign_in_has_issuer(const struct sign_in_settings *settings, const char *url);

#endif
