/* client_data_forms - Prints what both parsers of crypto/webauthn.h find in each line of
 * hex: for the prefix and then for JSON, "-" or "CHALLENGE:ORIGIN" in hex. */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/limits.h"
#include "base/text/json_scan.h"
#include "crypto/webauthn.h"

static void print_string(struct bytes written, char after)
{
    uint8_t decoded[LIMIT_CLIENT_DATA_SIZE];
    char hex[2 * LIMIT_CLIENT_DATA_SIZE + 1];

    bytes_hex(decoded, json_string_decode(written, decoded), hex);
    (void)printf("%s%c", hex, after);
}

static void print_members(bool valid, const struct client_data *members, char after)
{
    if (!valid) {
        (void)printf("-%c", after);
        return;
    }
    print_string(members->challenge, ':');
    print_string(members->origin, after);
}

int main(void)
{
    char line[2 * LIMIT_CLIENT_DATA_SIZE + 2];
    uint8_t data[LIMIT_CLIENT_DATA_SIZE];

    while (fgets(line, sizeof line, stdin) != NULL) {
        const size_t size = strcspn(line, "\n") / 2;
        const bool read = bytes_unhex(line, 2 * size, data, size);
        struct client_data members;

        ASSERT(read);
        print_members(client_data_parse_prefix(bytes_of(data, size), &members), &members, ' ');
        print_members(client_data_parse_json(bytes_of(data, size), &members) == NULL, &members,
                      '\n');
    }
    return 0;
}
