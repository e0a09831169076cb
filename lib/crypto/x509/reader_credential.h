/* reader_credential - A short-lived bearer credential that the key of a reader certificate
 * signs for one web origin (docs/reference/witness.md, "Reader certificates").
 *
 * Unlike a certificate in TLS, it passes proxies, and makes no browser ask its user for a
 * certificate. Times are seconds since 1970. Thread-safe. */
#ifndef X509_READER_CREDENTIAL_H
#define X509_READER_CREDENTIAL_H

#include "crypto/x509/issuer.h"

#define READER_CREDENTIAL_PREFIX "tally_reader."

enum {
    READER_CREDENTIAL_SIZE = 4096,
    READER_CREDENTIAL_LIFE_S = 10 * 60, /* a server allows its clock to differ by as much */
    READER_ORIGIN_SIZE = 288,
};

/* Signs for an origin such as "https://tally.example". Returns false if the PEM texts are
 * unusable. The credential is a secret. */
TALLY_NODISCARD bool reader_credential_sign(const char *certificate, const char *key,
                                            const char *origin, uint64_t now_s,
                                            char ret_text[READER_CREDENTIAL_SIZE]);

struct reader_credential {
    struct issued reader; /* its access is "full" or "gate" */
    char origin[READER_ORIGIN_SIZE];
};

/* Verifies the signature, the times, and that one of the PEM `authorities` issued the
 * certificate. The caller checks the origin and revocations. Returns NULL, or a static sentence
 * with the cause of the refusal. */
const char *reader_credential_verify(const char *text, struct bytes authorities, uint64_t now_s,
                                     struct reader_credential *ret_credential);

#endif
