/* client_data - Parses the client data of a WebAuthn assertion, in its two forms.
 *
 * Feature level 4 requires a fixed prefix, and ignores what follows it. Later levels require
 * strict JSON. Most browsers write data that has both forms, and both parsers then return the
 * same members. Replicas must agree on every input, so the rules are part of the format
 * (docs/reference/formats.md, "Passkeys"), and tools/console/verify/client_data.js has the
 * same.
 *
 * Pure; thread-safe. Nothing is allocated, and results borrow from the input. */
#ifndef CRYPTO_CLIENT_DATA_H
#define CRYPTO_CLIENT_DATA_H

#include "base/bytes.h"

/* The contents of two JSON strings, with their escapes. Compare them with json_string_is(). */
struct client_data {
    struct bytes challenge, origin;
};

/* Returns whether the data begins with the prefix of an assertion from a top-level page. */
bool client_data_parse_prefix(struct bytes data, struct client_data *ret_members);

/* Returns NULL if the data is the JSON of an assertion from a top-level page. Otherwise returns
 * the reason, as a static string. */
const char *client_data_parse_json(struct bytes data, struct client_data *ret_members);

#endif
