/* The public form of wire/trust_holder.h. */
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>

#include "wire/trust_holder.h"

enum tally_err tally_trust_read(const char *path, char **ret_text, struct tally_diag *diag)
{
    struct buffer *content = NULL;
    const enum tally_err err = trust_holder_read(path, &content, diag);

    if (content == NULL) return err;
    const struct bytes text = buffer_bytes(content);
    char *copy = strndup((const char *)text.data, text.size);

    buffer_release(content);
    if (copy == NULL) return TALLY_E_NO_MEMORY;
    *ret_text = copy;
    return TALLY_OK;
}

void tally_trust_free(char *text)
{
    free(text);
}
