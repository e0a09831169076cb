#include "submit/preview.h"

#include <jansson.h>

#include "output/out.h"
#include "status/denial.h"
#include "status/effects.h"

enum { TEXT_SIZE = 2048 };

json_t *preview_effects(const struct tally_ask_result *result)
{
    return effects_json(result->outcome.repeated ? NULL : result->effects);
}

static const char *why_of(const struct tally_ask_result *result)
{
    return result->why == NULL || result->why[0] == '\0' ? NULL : result->why;
}

/* NULL if there are no remarks. */
static json_t *notes_of(const struct tally_ask_result *result)
{
    json_t *notes = result->remarks_count == 0 ? NULL : json_array();

    for (size_t i = 0; i < result->remarks_count; i++)
        (void)json_array_append_new(notes, json_string(result->remarks[i]));
    return notes;
}

json_t *preview_json(const struct preview *preview)
{
    const struct tally_ask_result *result = preview->result;
    const struct tally_outcome *outcome = &result->outcome;

    return json_pack("{s:s, s:b, s:s*, s:o, s:o, s:o*}", "verdict",
                     outcome->allowed ? "allow" : "deny", "repeated", outcome->repeated, "why",
                     why_of(result), "failed_rules",
                     denial_json(preview->client, preview->arena, preview->event, outcome),
                     "effects", preview_effects(result), "notes", notes_of(result));
}

enum tally_err preview_print(struct output *output, const struct preview *preview)
{
    const struct tally_outcome *outcome = &preview->result->outcome;
    char decision[TEXT_SIZE];

    (void)denial_decision(preview->client, preview->arena, preview->event, outcome, decision,
                          sizeof decision);
    if (outcome->repeated)
        out_line(output, "dry run", "the event is already record %llu, and was %s",
                 (unsigned long long)outcome->index, decision);
    else
        out_line(output, "dry run", "the event would be %s", decision);
    if (why_of(preview->result) != NULL) out_line(output, "", "%s", preview->result->why);
    for (size_t i = 0; i < preview->result->remarks_count; i++)
        output_note(output, "%s", preview->result->remarks[i]);
    if (outcome->repeated || !outcome->allowed) return TALLY_OK;
    json_t *effects = preview_effects(preview->result);

    if (effects == NULL) return TALLY_E_NO_MEMORY;
    effects_print(output, effects);
    json_decref(effects);
    return TALLY_OK;
}

enum tally_err preview_status(struct output *output, const struct preview *preview)
{
    const struct tally_outcome *outcome = &preview->result->outcome;

    if (outcome->allowed) return (enum tally_err)OUTPUT_DONE;
    output_note(output, "the event would be denied; nothing was recorded");
    denial_tell(output, preview->client, preview->arena, preview->event, outcome);
    return TALLY_E_DENIED;
}
