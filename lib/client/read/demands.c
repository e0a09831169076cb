#include "client/read/demands.h"

#include <jansson.h>
#include <string.h>
#include <tally/client.h>

#include "base/text/text.h"

/* A node sends only the text of a clause. That of a clause about votes begins with their
 * number, as in "2 approvals", in every release (policy_text_clause()). */
static bool asks_for_votes(const char *text)
{
    return text_begins(text + strspn(text, "0123456789"), " approval");
}

struct json_t *demands_unmet(const struct tally_approval *approval)
{
    json_t *list = json_array();

    for (size_t i = 0; i < approval->demands_count; i++) {
        const struct tally_demand *demand = &approval->demands[i];

        if (demand->lacks[0] == '\0' || asks_for_votes(demand->text)) continue;
        if (json_array_append_new(list, json_sprintf("the policy still requires %s: %s",
                                                     demand->text, demand->lacks)) == 0)
            continue;
        json_decref(list);
        return NULL;
    }
    return list;
}
