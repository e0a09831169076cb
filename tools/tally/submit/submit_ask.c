#include "submit/submit_ask.h"

#include <jansson.h>
#include <string.h>

#include "log/cluster.h"
#include "output/out.h"
#include "status/denial.h"
#include "status/effects.h"
#include "submit/preview.h"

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

static enum tally_err tell_dry_run(struct submit *submit, const struct tally_ask_result *result)
{
    struct output *output = submit->output;
    const struct event *event = &submit->pending.event;
    const struct preview preview = {submit->client, submit->arena, event, result};
    const struct event_type_info *info = event_type_info(event->type);
    const char *type = info == NULL ? "?" : info->name;
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (output->json) {
        json_t *object = json_pack("{s:b, s:b, s:s, s:s}", "sent", 0, "dry_run", 1, "event",
                                   type, "subject", event->subject);

        if (json_object_update_new(object, preview_json(&preview)) == 0 &&
            (submit->extra == NULL || json_object_update_missing(object, submit->extra) == 0))
            err = out_json(output, json_incref(object));
        json_decref(object);
    } else {
        out_line(output, "event", "%s of %s by %s", type, event->subject,
                 out_actor(event->actor));
        err = preview_print(output, &preview);
    }
    return err == TALLY_OK ? preview_status(output, &preview) : output_fail(output, err, NULL);
}

static void tell_remarks(struct submit *submit, const struct tally_ask_result *result)
{
    for (size_t i = 0; i < result->remarks_count; i++) {
        output_note(submit->output, "%s", result->remarks[i]);
        if (submit->notes == NULL) submit->notes = json_array();
        (void)json_array_append_new(submit->notes, json_string(result->remarks[i]));
    }
}

static enum tally_err take_result(struct submit *submit, const struct tally_ask_result *result)
{
    submit->expects_repeat = result->outcome.repeated;
    submit->expects_denial = result->outcome.failed_rules_count > 0;
    if (result->why != NULL && result->why[0] != '\0') {
        output_note(submit->output, "%s", result->why);
        submit->causes =
            (const char *)arena_copy(submit->arena, bytes_of(result->why, strlen(result->why)))
                .data;
    }
    tell_remarks(submit, result);
    return result->slip && !submit->options.record_denial ? refuse(submit, &result->outcome)
                                                          : TALLY_OK;
}

enum tally_err submit_ask(struct submit *submit)
{
    const struct bytes event = submit->pending.event.bytes;
    const struct tally_ask_result *result = NULL;
    struct tally_diag diag = {""};
    const enum tally_err asked =
        submit->options.dry_run
            ? cluster_calls->effects(submit->client, event.data, event.size, &result, &diag)
            : cluster_foresee(cluster_of(submit->client), event, true, &result, &diag);
    enum tally_err err = TALLY_OK;

    /* An append would probably time out too, but a stop must be tried. */
    submit->unheard = asked == TALLY_E_TIMEOUT && !event_is_stop(&submit->pending.event);
    submit->why = diag;
    json_decref(submit->effects);
    submit->effects = asked == TALLY_OK ? preview_effects(result) : effects_json(NULL);
    if (submit->effects == NULL)
        err = output_fail(submit->output, TALLY_E_NO_MEMORY, NULL);
    else if (submit->options.dry_run)
        err = asked == TALLY_OK ? tell_dry_run(submit, result)
                                : cluster_fail(submit->output, asked, &diag);
    else if (asked == TALLY_OK)
        err = take_result(submit, result);
    if (asked == TALLY_OK) cluster_calls->free_result(result);
    submit->unasked = asked != TALLY_OK;
    return err;
}

void submit_print_effects(struct submit *submit)
{
    if (submit->output->json || submit->effects_told || submit->unasked ||
        submit->expects_denial || submit->expects_repeat)
        return;
    if (!effects_none(submit->effects)) effects_print(submit->output, submit->effects);
    submit->effects_told = true;
    (void)fflush(submit->output->out);
}

enum tally_err submit_settle_effects(struct submit *submit, const struct tally_outcome *outcome)
{
    static const struct tally_effects none = {.complete = true};
    struct output *output = submit->output;

    if (outcome->allowed && !submit->unasked && !submit->expects_denial) return TALLY_OK;
    json_decref(submit->effects);
    submit->effects = effects_json(outcome->allowed ? NULL : &none);
    if (submit->effects == NULL) return output_fail(output, TALLY_E_NO_MEMORY, NULL);
    if (outcome->allowed && !output->json)
        output_note(output, "the event's effects are unknown, because the dry run did not "
                            "report them; check 'tally status'");
    return TALLY_OK;
}
