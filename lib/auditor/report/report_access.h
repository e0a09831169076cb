/* report_access - The credentials that `report access` lists although the log lacks them. */
#ifndef REPORT_REPORT_ACCESS_H
#define REPORT_REPORT_ACCESS_H

#include "base/bytes.h"

/* A reader certificate, a token or an account. A text that does not apply is "". */
struct read_credential {
    const char *file; /* that lists it */
    const char *name, *person;
    const char *scope;              /* its access level, and a token's scope */
    uint64_t issued_ms, expires_ms; /* 0: unknown, never */
    const char *authority;          /* the result of authority_label(); NULL for a token */
    uint64_t serial;
    bool in_revocation_list; /* of its authority */
    /* `name` is then its `sub`, and `scope` its issuer. Without a person, it is blocked. */
    bool is_account;
};

struct read_credentials {
    struct read_credential *items;
    size_t count;
    const char *authorities, *token_files,
        *account_files; /* the paths that were read; or NULL */
};

#endif
