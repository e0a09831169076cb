#include "submit/key_codes.h"

#include <jansson.h>

#include "base/text/text.h"
#include "crypto/keys/public_file.h"
#include "formats/event/event_inputs.h"

struct telling {
    struct output *output;
    json_t *object;
};

static enum tally_err tell_key(void *context, const char *owner, struct bytes key)
{
    const struct telling *telling = context;
    const struct public_file file = {.key = pubkey_of(key)};
    char code[PUBLIC_FILE_CODE_SIZE];

    (void)public_file_code(&file, code);
    if (telling->output->json)
        out_append(telling->object, "key_codes", json_string(code));
    else
        out_line(telling->output, NULL, "Compare the key's code with %s by telephone: %s",
                 text_same(owner, "root") ? "its holder" : text_last_segment(owner), code);
    return TALLY_OK;
}

void key_codes_tell(struct output *output, const struct event *event, struct json_t *object)
{
    (void)!event_each_key(event, tell_key, &(struct telling){output, object});
}
