#include "submit/still_running.h"

#include <jansson.h>

#include "client/workflow/forms/running.h"
#include "output/out.h"

static json_t *tell(const struct submit *submit)
{
    struct output *output = submit->output;

    (void)fflush(output->out); /* the outcome must not wait for the search */
    json_t *forms = running_forms(cluster_of(submit->client), &submit->pending.event,
                                  !submit->options.dry_run);
    const char *remark = out_text_or_null(forms, "remark");

    JSON_EACH (json_object_get(forms, "items"), item)
        output_note(output, "warning: %s", out_text_in(item, "text"));
    if (remark != NULL) output_note(output, "%s", remark);
    return forms;
}

void still_running_print(const struct submit *submit)
{
    json_decref(tell(submit));
}

void still_running_add_json(json_t *object, const struct submit *submit)
{
    json_t *forms = tell(submit);

    if (forms != NULL) out_put(object, "forms", forms);
}
