#include "review/request_licences.h"

#include <jansson.h>
#include <string.h>

#include "output/out.h"

enum tally_err request_licences_add(const struct tally_approvals_result *result,
                                    json_t *dossier)
{
    json_t *list = json_array();

    for (size_t i = 0; i < result->licences_count; i++) {
        const struct tally_input_licence *item = &result->licences[i];
        const bool stated = item->licence[0] != '\0';

        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:s*, s:s*}", "input", item->input,
                                              "licence", stated ? item->licence : NULL,
                                              "stated_by", stated ? item->stated_by : NULL));
    }
    return json_object_set_new(dossier, "licences", list) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

void request_licences_print(struct output *output, const json_t *dossier)
{
    const json_t *item = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(dossier, "licences"), i, item)
    {
        const char *input = json_string_value(json_object_get(item, "input"));
        const char *licence = json_string_value(json_object_get(item, "licence"));
        const char *by = json_string_value(json_object_get(item, "stated_by"));

        if (licence == NULL)
            out_line(output, "  licence", "%s: none is recorded", input);
        else if (strcmp(input, by) == 0)
            out_line(output, "  licence", "%s: %s", input, licence);
        else
            out_line(output, "  licence", "%s: %s, as stated for the same content in %s", input,
                     licence, by);
    }
}
