/* reader_rule - One entry of a node's `readers` with the contents of its files, or one access
 * level of the authorities that the ledger records.
 *
 * OpenSSL verifies the certificates. A rule is immutable and thread-safe. */
#ifndef NET_READER_RULE_H
#define NET_READER_RULE_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "config/node_config.h"
#include "crypto/x509/expiry.h"

struct reader_rule {
    const struct node_config_reader *config;
    X509_STORE *store;    /* the issuers and their revocation lists; NULL: none */
    uint32_t checksum;    /* of the files' contents, the names and the access level */
    struct expiry expiry; /* of the issuer that is announced first */
};

/* Read the rule's files. `config` must outlive the rule. Errors: TALLY_E_IO (`diag` names the
 * unusable file). */
TALLY_NODISCARD enum tally_err reader_rule_load(const struct node_config_reader *config,
                                                struct reader_rule *ret_rule,
                                                struct tally_diag *diag);
/* Make a rule for the issuers in a PEM text. If that is unusable, the rule admits nobody. */
struct reader_rule reader_rule_of(const struct node_config_reader *config,
                                  struct bytes issuers);
/* Return a copy that shares the store. Release each copy once. */
struct reader_rule reader_rule_hold(const struct reader_rule *rule);
void reader_rule_release(struct reader_rule *rule); /* a zeroed rule is accepted */

/* Return X509_V_OK if the rule admits `chain`, whose first certificate is the client's, at
 * `now_s` (seconds since 1970). *ret_end_s is then the earliest expiry in the verified chain.
 * Otherwise return OpenSSL's error, which is X509_V_ERR_HOSTNAME_MISMATCH if the certificate is
 * valid but has none of the rule's names. */
int reader_rule_match(const struct reader_rule *rule, STACK_OF(X509) * chain, uint64_t now_s,
                      uint64_t *ret_end_s);

/* Does the certificate have one of the alternative names of `config`? */
bool reader_rule_names(const struct node_config_reader *config, const X509 *cert);

/* Returns true if the ledger has revoked the certificate with this serial number. */
typedef bool reader_revoked(void *context, uint64_t serial);
/* Does `rule` revoke a certificate of one of `recorded`'s issuers that the ledger has not? */
bool reader_rule_revokes_more(const struct reader_rule *rule,
                              const struct reader_rule *recorded, reader_revoked *revoked,
                              void *context);

#endif
