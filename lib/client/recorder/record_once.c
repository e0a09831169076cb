/* Implements tally_service_record_once(), which repeats a workflow until its event is recorded
 * or found (once.h). */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <tally/record.h>
#include <tally/service.h>
#include <tally/workflow.h>

#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "client/recorder/recorder.h"
#include "client/workflow/once.h"

bool once_has_lost_race(const struct tally_recorded *recorded)
{
    if (recorded == NULL) return false;
    return recorded->err == TALLY_E_CONFLICT ||
           (recorded->failed_rules_count == 1 &&
            strcmp(tally_rule(recorded->failed_rules[0]).name, "head_mismatch") == 0);
}

static enum tally_err record_or_find(struct tally_service *service, struct tally_client *client,
                                     const struct tally_workflow *workflow,
                                     const struct tally_recorded **ret_recorded,
                                     struct tally_diag *diag)
{
    struct tally_hash hash;
    char *text = NULL;
    enum tally_err err = tally_workflow_make(client, workflow, &text, diag);

    if (err != TALLY_OK) return err;
    json_t *made = json_tree_of(text_bytes(text));

    if (made == NULL)
        err = TALLY_E_NO_MEMORY;
    else if (out_hash_in(made, "event_hash", &hash))
        err = recorder_await_found(service, (uint64_t)out_number_in(made, "recorded"), &hash,
                                   ret_recorded, diag);
    else
        err = tally_service_record(service, text, ret_recorded, diag);
    json_decref(made);
    tally_event_free(text);
    return err;
}

enum tally_err tally_service_record_once(struct tally_service *service,
                                         struct tally_client *client,
                                         const struct tally_workflow *workflow,
                                         const struct tally_recorded **ret_recorded,
                                         struct tally_diag *diag)
{
    struct tally_option *options = calloc(workflow->options_count + 2, sizeof *options);
    struct tally_workflow once = *workflow;
    enum tally_err err = TALLY_OK;

    *ret_recorded = NULL;
    if (options == NULL) return TALLY_E_NO_MEMORY;
    options[0] = (struct tally_option){"once", ""};
    options[1] = (struct tally_option){"detect-races", ""};
    once.options = options;
    once.options_count = 2;
    for (size_t i = 0; i < workflow->options_count; i++)
        if (!workflow_word_in("once detect-races", workflow->options[i].name))
            options[once.options_count++] = workflow->options[i];
    for (uint32_t n = 0; n < ONCE_ATTEMPTS_MAX; n++) {
        tally_recorded_free(*ret_recorded);
        *ret_recorded = NULL;
        err = record_or_find(service, client, &once, ret_recorded, diag);
        if (!once_has_lost_race(*ret_recorded)) break;
    }
    free(options);
    return err;
}
