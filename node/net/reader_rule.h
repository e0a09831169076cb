/* reader_rule - One entry of a node's `readers`, with the contents of its files.
 *
 * OpenSSL verifies the certificates. A rule is immutable and thread-safe. */
#ifndef NET_READER_RULE_H
#define NET_READER_RULE_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "config/node_config_readers.h"

struct reader_rule {
    const struct node_config_reader *config;
    X509_STORE *store; /* the issuers and their revocation lists */
    uint32_t checksum; /* of the files' contents, the names and the access level */
};

/* Read the rule's files. `config` must outlive the rule. Errors: TALLY_E_IO (`diag` names the
 * unusable file). */
TALLY_NODISCARD enum tally_err reader_rule_load(const struct node_config_reader *config,
                                                struct reader_rule *ret_rule,
                                                struct tally_diag *diag);
/* Return a copy that shares the store. Release each copy once. */
struct reader_rule reader_rule_hold(const struct reader_rule *rule);
void reader_rule_release(struct reader_rule *rule); /* a zeroed rule is accepted */

/* Return X509_V_OK if the rule admits `chain`, whose first certificate is the client's, at
 * `now_s` (seconds since 1970). *ret_end_s is then the earliest expiry in the verified chain.
 * Otherwise return OpenSSL's error, which is X509_V_ERR_HOSTNAME_MISMATCH if the certificate is
 * valid but has none of the rule's names. */
int reader_rule_match(const struct reader_rule *rule, STACK_OF(X509) * chain, uint64_t now_s,
                      uint64_t *ret_end_s);

#endif
