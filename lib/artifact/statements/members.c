#include "artifact/statements/members.h"

#include <jansson.h>

#include "artifact/object.h"

/* Returns NULL, with the reason in the diag, if the value is not JSON or has a nested duplicate
 * member. */
static json_t *load(const struct member *member, struct tally_diag *diag)
{
    const size_t quote = member->kind == JSON_KIND_STRING ? 1 : 0;
    json_error_t error;
    json_t *value =
        json_loadb((const char *)member->text.data - quote, member->text.size + 2 * quote,
                   JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &error);

    if (value == NULL) tally_diag_set(diag, "'%s': %.160s", member->name, error.text);
    return value;
}

enum tally_err members_read(struct bytes json, const char *const *wanted, struct arena *arena,
                            json_t **ret_object, struct tally_diag *diag)
{
    struct object object;
    enum tally_err err = object_read(json, arena, &object, diag);
    json_t *members = NULL;

    if (err != TALLY_OK) return err;
    members = json_object();
    for (; *wanted != NULL && err == TALLY_OK; wanted++) {
        const struct member *member = object_find(&object, *wanted);

        if (member == NULL || member->text.data == NULL) continue; /* null or a boolean */
        json_t *value = load(member, diag);
        if (value == NULL)
            err = TALLY_E_MALFORMED;
        else if (json_object_set_new(members, *wanted, value) != 0)
            err = TALLY_E_NO_MEMORY;
    }
    if (err == TALLY_OK)
        *ret_object = members;
    else
        json_decref(members);
    return err;
}
