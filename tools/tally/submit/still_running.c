#include "submit/still_running.h"

#include <jansson.h>

#include "auditor/status/next_steps.h"
#include "client/workflow/forms/running.h"
#include "output/out.h"
#include "program/region.h"

/* The same stop of another form needs as many signers. A quarantine needs only one. */
static void warn_of_form(const struct submit *submit, const json_t *item)
{
    const char *with = submit->options.with;
    const bool needs_others =
        submit->pending.event.signers_count > 1 && running_repeats_stop(&submit->pending.event);
    json_t *values = json_pack("{s:s}", "with", with != NULL ? with : "SIGNERS");
    struct region *region = region_open();

    output_note(submit->output, "warning: %s%s", out_text_in(item, "text"),
                needs_others ? next_steps_fill(" --with={with}", values, region) : "");
    region_close(region);
    json_decref(values);
}

static json_t *tell(const struct submit *submit, const struct tally_ask_result *foreseen)
{
    struct output *output = submit->output;

    (void)fflush(output->out); /* the outcome must not wait for the search */
    json_t *forms = running_forms(cluster_of(submit->client), &submit->pending.event,
                                  !submit->options.dry_run, foreseen);
    const char *remark = out_text_or_null(forms, "remark");

    JSON_EACH (json_object_get(forms, "items"), item) warn_of_form(submit, item);
    if (remark != NULL) output_note(output, "%s", remark);
    return forms;
}

void still_running_print(const struct submit *submit, const struct tally_ask_result *foreseen)
{
    json_decref(tell(submit, foreseen));
}

void still_running_add_json(json_t *object, const struct submit *submit,
                            const struct tally_ask_result *foreseen)
{
    json_t *forms = tell(submit, foreseen);

    if (forms != NULL) out_put(object, "forms", forms);
}
