#include "submit/submit_ask.h"

#include <jansson.h>
#include <string.h>

#include "cli/out.h"
#include "client/workflow/workflow.h"
#include "log/cluster.h"
#include "query/denial.h"

enum { TEXT_SIZE = 2048 };

static enum tally_err refuse(struct submit *submit, const struct tally_outcome *outcome)
{
    struct output *output = submit->output;
    char decision[TEXT_SIZE];
    enum tally_err err = TALLY_OK;

    if (output->json)
        err = out_json(output, json_pack("{s:b, s:s, s:s*, s:o}", "sent", 0, "verdict", "deny",
                                         "why", submit->causes, "failed_rules",
                                         denial_json(submit->client, submit->arena,
                                                     &submit->pending.event, outcome)));
    if (err != TALLY_OK) return err;
    output_note(output, "the event was not recorded, because it would be %s",
                denial_decision(submit->client, submit->arena, &submit->pending.event, outcome,
                                decision, sizeof decision));
    denial_tell(output, submit->client, submit->arena, &submit->pending.event, outcome);
    if (submit->has_pending)
        output_note(output, "the event is kept in %s; delete that file to abandon the event",
                    submit->pending_path);
    output_note(output, "to record the denied attempt anyway, pass --record-denial");
    return TALLY_E_DENIED;
}

static void tell_remarks(struct submit *submit, const struct tally_ask_result *result)
{
    for (size_t i = 0; i < result->remarks_count; i++) {
        output_note(submit->output, "%s", result->remarks[i]);
        if (submit->notes == NULL) submit->notes = json_array();
        (void)json_array_append_new(submit->notes, json_string(result->remarks[i]));
    }
}

enum tally_err submit_ask(struct submit *submit)
{
    const struct bytes event = submit->pending.event.bytes;
    const bool record_denial = submit->options.record_denial;
    const struct tally_ask_result *result = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    if (record_denial && (submit->run == NULL || submit->run->staged == NULL)) return TALLY_OK;
    err = cluster_calls->ask(submit->client, event.data, event.size, &result, &diag);
    submit->unheard = err == TALLY_E_TIMEOUT; /* an append would time out too */
    submit->why = diag;
    if (err != TALLY_OK) return TALLY_OK;
    submit->expects_denial = result->outcome.failed_rules_count > 0;
    if (result->why != NULL && result->why[0] != '\0') {
        output_note(submit->output, "%s", result->why);
        submit->causes =
            (const char *)arena_copy(submit->arena, bytes_of(result->why, strlen(result->why)))
                .data;
    }
    tell_remarks(submit, result);
    if (result->slip && !record_denial) err = refuse(submit, &result->outcome);
    cluster_calls->free_result(result);
    return err;
}
