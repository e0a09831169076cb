/* signer_config - Reads the configuration of `tally signer`, its trust file and its keys.
 *
 * docs/reference/signer.md describes the file. A loaded configuration never changes, so all
 * threads may read it. */
#ifndef SIGNER_SIGNER_CONFIG_H
#define SIGNER_SIGNER_CONFIG_H

#include "crypto/keys/keyfile.h"
#include "formats/event/event.h"
#include "server/runtime/runtime.h"
#include "server/sign_in/settings.h"
#include "server/signer/platforms.h"

/* A key file. The rules that name the same path share one. */
struct service_key {
    const char *path;
    struct user_key key;
    struct tally_hash id;
    uint32_t index; /* among all keys */
};

struct job_rule {
    uint32_t line;              /* in the file; the log names a rule by it */
    struct config_texts claims; /* names and values in turn */
    const char *service;        /* without "principal/" */
    const struct service_key *key;
    struct event_delegation allowed; /* its scopes and types, in any order */
    struct event_subjects authors;   /* principal/<name>, for a platform without starters */
};

struct job_issuer {
    struct issuer_settings oidc; /* with the signer's audience, and without rules */
    const struct platform *platform;
    const char *web_url;        /* without a final slash; NULL if the platform has no pages */
    struct config_texts people; /* ids of accounts and names of principals in turn */
    uint32_t rules_count;
    struct job_rule *rules;
};

struct signer_config {
    struct http_listen listen; /* `public_url` is the audience */
    struct runtime_settings runtime;
    struct tally_hash ledger_id;
    uint32_t signatures_per_minute; /* of one job */
    uint32_t issuers_count, keys_count;
    struct job_issuer *issuers;
    struct service_key **keys;

    struct config *file; /* these two own the memory */
    struct region *region;
};

/* Loads the file, and decrypts its encrypted keys. Close the result even after an error.
 * Errors, printed: TALLY_E_MALFORMED (every fault of the file), TALLY_E_INVALID, and those of
 * config_open(), trust_parse() and keyfile_user_load(). */
TALLY_NODISCARD enum tally_err signer_config_load(struct output *output, const char *path,
                                                  struct signer_config *ret_config);
/* Checks the YAML mapping of one rule, but not its key file. Returns the lines of
 * config_faults(). */
const char *signer_config_rule_faults(struct region *region, const struct platform *platform,
                                      const char *text);
/* Wipes the keys, and frees everything. */
void signer_config_close(struct signer_config *config);

#endif
