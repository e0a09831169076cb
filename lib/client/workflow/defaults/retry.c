/* Compares the options of a repeated command with the event that its earlier attempt left.
 *
 * A retry reuses what that attempt looked up, unless its options describe something else. Most
 * stops do so only to get a receipt (find_completes()). An error of a static function means
 * that the options could not be compared, and it is not reported. */
#include "client/workflow/defaults/defaults.h"

#include <jansson.h>
#include <string.h>
#include <sys/stat.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/json/event_describe.h"
#include "formats/note/export_checkpoint.h"

/* Does the option's value describe the event that an earlier attempt refers to? */
static bool selects(const char *option, const char *text, const struct history_event *item)
{
    const struct event *event = &item->event;
    char subject[LIMIT_SUBJECT_SIZE + 1];

    if (workflow_word_in("event question", option)) return find_is_named(item, text);
    if (strcmp(option, "suite") == 0)
        return event->type == EVENT_EVALUATION_RECORDED &&
               strcmp(text, event->judged.suite) == 0;
    if (strcmp(option, "emergency") == 0 && event->type != EVENT_BREAKGLASS_OPENED)
        return false;
    return workflow_subject(&(struct command_context){0}, option,
                            event_subject_kind(event->subject, NULL), text,
                            subject) == TALLY_OK &&
           strcmp(subject, event->subject) == 0;
}

static enum tally_err refs_differ(struct workflow_run *run, bool *ret_differs)
{
    const json_t *refs = json_object_get(run->event, "refs");
    const bool corrects = run->row->find == find_retracted || run->row->find == find_objection;
    const struct event_ref *cause = event_ref(run->before, REL_CAUSED_BY),
                           *corrected = event_ref(run->before, REL_CORRECTS);
    const struct {
        const char *option;
        const struct event_ref *ref;
        bool applies;
    } selectors[] = {
        {"suite", corrected, corrects},
        {"event", corrected, corrects},
        {"for", event_ref(run->before, REL_APPROVES), corrects},
        {"question", cause, run->row->find == find_question},
        {"change", cause, run->row->find == find_request},
        {"emergency", cause, true},
    };
    enum tally_err err = TALLY_OK;

    /* find_incident() has already set its reference. */
    *ret_differs = refs != NULL && context_text(run->context, "emergency") == NULL &&
                   !json_equal(refs, json_object_get(run->earlier, "refs"));
    for (size_t i = 0; i < COUNT(selectors) && err == TALLY_OK && !*ret_differs; i++) {
        const char *text = context_text(run->context, selectors[i].option);
        const struct event_ref *ref = selectors[i].ref;
        struct history_event item;

        if (!selectors[i].applies || text == NULL) continue;
        if (ref != NULL)
            err = history_event(run->cluster, &ref->event_hash, run->arena, &item, &run->diag);
        if (err == TALLY_OK)
            *ret_differs = ref == NULL || !selects(selectors[i].option, text, &item);
    }
    return err;
}

/* Compares --environment and --approval with the request, vote or approval in `field`. */
static enum tally_err approval_differs(struct workflow_run *run, const char *field,
                                       bool *ret_differs)
{
    const json_t *earlier = json_object_get(run->earlier, event_payload_name(run->row->type));
    const char *environment = workflow_environment(run->context);
    const bool withdraws = run->row->find == find_withdrawn;
    struct history_event item;
    struct tally_hash hash;

    *ret_differs = false;
    if ((withdraws ? workflow_has(run, field) : environment == NULL) ||
        !out_hash_in(earlier, field, &hash))
        return TALLY_OK;
    const enum tally_err err =
        history_event(run->cluster, &hash, run->arena, &item, &run->diag);

    if (err != TALLY_OK) return err;
    *ret_differs = (environment != NULL && strcmp(environment, item.event.environment) != 0) ||
                   (withdraws && context_flag(run->context, "approval") !=
                                     (item.event.type == EVENT_STAGE_TRANSITIONED));
    return TALLY_OK;
}

/* Compares the subjects in an option's list with the earlier references of one kind. */
static enum tally_err list_differs(struct workflow_run *run, const char *option,
                                   const char *rel, enum event_subject_kind kind, bool *differs)
{
    const json_t *earlier = json_object_get(run->earlier, "refs");
    const char *at = context_text(run->context, option);
    char name[LIMIT_SUBJECT_SIZE + 1], subject[LIMIT_SUBJECT_SIZE + 1];
    struct found_subject found = {0};
    int left = 0;

    JSON_EACH (earlier, ref) left += out_is(ref, "rel", rel);
    for (; !*differs && text_part(&at, name, sizeof name); left--) {
        enum tally_err err =
            workflow_subject(&(struct command_context){0}, option, kind, name, subject);

        if (err == TALLY_OK) err = find_subject(run->cluster, subject, &found, &run->diag);
        if (err != TALLY_OK && err != TALLY_E_INVALID && err != TALLY_E_NOT_FOUND) return err;
        json_t *ref = find_ref(rel, found.registered.bytes);

        *differs = err != TALLY_OK || !out_has(earlier, ref);
        json_decref(ref);
    }
    *differs = *differs || left != 0;
    return TALLY_OK;
}

static enum tally_err inputs_differ(struct workflow_run *run, bool *differs)
{
    const char *base = context_text(run->context, "base");
    enum tally_err err =
        list_differs(run, "trained-on", "REL_TRAINED_ON", SUBJECT_DATASET, differs);

    if (err == TALLY_OK)
        err = list_differs(run, "code", "REL_PRODUCED_BY", SUBJECT_CODE, differs);
    if (err != TALLY_OK || *differs) return err;
    if (find_is_hub_id(base, false)) { /* a later revision can make the id ambiguous */
        char subject[LIMIT_SUBJECT_SIZE + 1], why[FIND_ADVICE_SIZE];

        *differs = find_base_by_id(run, base, subject, why) == TALLY_OK && subject[0] != '\0';
        return *differs ? TALLY_OK : TALLY_E_NOT_FOUND;
    }
    return list_differs(run, "base", "REL_BASE",
                        event_subject_kind(base, NULL) == SUBJECT_VERSION ? SUBJECT_VERSION
                                                                          : SUBJECT_BASE,
                        differs);
}

/* A new rollback replaces whatever is live, so another cause must not repeat a recorded one. */
static enum tally_err rollback_differs(struct workflow_run *run, bool *ret_differs)
{
    struct history_event item;
    enum tally_err err = find_other_live(run, ret_differs);

    if (err == TALLY_OK && *ret_differs) return TALLY_OK;
    if (err == TALLY_OK) err = refs_differ(run, ret_differs);
    if (err == TALLY_OK && *ret_differs) {
        if (history_event(run->cluster, &run->before->hash, run->arena, &item, NULL) ==
            TALLY_E_NOT_FOUND)
            return TALLY_OK;
        err = TALLY_E_CONFLICT;
    }
    (void)json_object_del(run->event, "refs");
    return err;
}

/* An export that has grown since the earlier attempt cannot be compared with it. */
static bool may_reread_export(struct workflow_run *run)
{
    struct export_checkpoint found;

    return export_checkpoint_read(context_text(run->context, "log"), run->arena, &found,
                                  &run->diag) == TALLY_OK &&
           found.checkpoint.size <=
               (uint64_t)out_number_in(json_object_get(run->earlier, "audit_exported"),
                                       "to_size");
}

/* A pipe cannot be read twice, and a built-in policy changes with the feature level. */
static bool may_reread_file(const struct workflow_run *run)
{
    const char *path = context_text(run->context, "file");
    struct stat status;

    return path != NULL && stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

static enum tally_err compare_options(struct workflow_run *run, bool *differs)
{
    enum tally_err err = TALLY_OK;

    switch (run->row->type) {
    case EVENT_RUN_COMPLETED: /* these lookups read only options, so a retry can repeat them */
    case EVENT_RUN_FAILED:
        *differs = true;
        return TALLY_OK;
    case EVENT_POLICY_PUBLISHED:
    case EVENT_RECIPE_PROPOSED:
    case EVENT_AUDIT_EXPORTED:
        *differs =
            run->row->find == find_exported ? may_reread_export(run) : may_reread_file(run);
        return *differs ? TALLY_OK : TALLY_E_NOT_FOUND;
    case EVENT_RUN_STARTED:
        return inputs_differ(run, differs);
    case EVENT_EVALUATION_RECORDED:
        return list_differs(run, "tested-on", "REL_TESTED_ON", SUBJECT_DATASET, differs);
    case EVENT_APPROVAL_COMMENTED: /* only an answer has a reference */
        *differs = (event_ref(run->before, REL_CAUSED_BY) != NULL) !=
                   (run->row->find == find_question);
        if (!*differs) err = approval_differs(run, "request", differs);
        break;
    case EVENT_APPROVAL_REJECTED:
        return approval_differs(run, "request", differs);
    case EVENT_APPROVAL_WITHDRAWN:
        return approval_differs(run, "withdrawn", differs);
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return rollback_differs(run, differs);
    default:
        break;
    }
    return err != TALLY_OK || *differs ? err : refs_differ(run, differs);
}

enum tally_err find_completes(struct workflow_run *run)
{
    struct history_event record;
    bool differs = false;

    if (run->row->find == NULL && event_type_info(run->row->type)->head != HEAD_CLAIMED)
        return TALLY_OK;
    enum tally_err err =
        history_event(run->cluster, &run->before->hash, run->arena, &record, &run->diag);

    if (err == TALLY_OK) err = compare_options(run, &differs);
    run->completes = err == TALLY_OK && !differs;
    return find_checked(run, err == TALLY_E_TIMEOUT ? err : TALLY_OK);
}

enum tally_err find_may_differ(struct workflow_run *run, bool *ret_differs)
{
    *ret_differs = false;
    if (run->row->find == find_policy && may_reread_file(run))
        return find_compiled(run, &(struct tally_hash){{0}});
    const enum tally_err err = compare_options(run, ret_differs);

    if (err == TALLY_OK || run->row->find == find_objection ||
        (err == TALLY_E_TIMEOUT && run->row->type == EVENT_DEPLOYMENT_ROLLED_BACK))
        return find_checked(run, err);
    *ret_differs = false;
    context_note(
        run->context, "warning: %s; check that it is the event that you mean",
        err == TALLY_E_CONFLICT
            ? "the pending rollback may be recorded, so it keeps its incident or emergency"
            : "the pending event was not compared with all options, because what they name "
              "cannot be read as before");
    return find_checked(run, TALLY_OK);
}
