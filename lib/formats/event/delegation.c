#include "formats/event/delegation.h"

#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/text/text.h"

/* Only routine work is listed, so a new type cannot be delegated by accident. Administration,
 * judgements and events that undo a finding always need a person's signature. */
bool delegation_type_allowed(const struct event_type_info *info)
{
    if (info == NULL) return false;
    switch (info->type) {
    case EVENT_BASE_MODEL_REGISTERED:
    case EVENT_DATASET_REGISTERED:
    case EVENT_DATASET_QUARANTINED:
    case EVENT_CODE_REGISTERED:
    case EVENT_ENDPOINT_REGISTERED:
    case EVENT_MODEL_CREATED:
    case EVENT_MODEL_ARCHIVED:
    case EVENT_CHANGE_REQUESTED:
    case EVENT_RUN_STARTED:
    case EVENT_RUN_COMPLETED:
    case EVENT_RUN_FAILED:
    case EVENT_VERSION_REGISTERED:
    case EVENT_ATTESTATION_ATTACHED:
    case EVENT_EVALUATION_RECORDED:
    case EVENT_APPROVAL_REQUESTED:
    case EVENT_STAGE_TRANSITIONED:
    case EVENT_ALIAS_SET:
    case EVENT_ALIAS_REMOVED:
    case EVENT_DEPLOYMENT_STARTED:
    case EVENT_DEPLOYMENT_ACTIVATED:
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
    case EVENT_DEPLOYMENT_RETIRED:
    case EVENT_DEPLOYMENT_OBSERVED:
    case EVENT_MONITORING_REPORTED:
    case EVENT_INCIDENT_OPENED:
    case EVENT_OPLOG_ANCHORED:
    case EVENT_VERSION_DEPRECATED:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_RETIRED:
    case EVENT_ANNOTATION_ADDED:
        return true;
    default:
        return false;
    }
}

/* The words for the types of a whole task. */
static const char *const tasks[][2] = {
    {"train", "base_model.registered dataset.registered code.registered model.created "
              "run.started run.completed run.failed version.registered attestation.attached"},
    {"evaluate", "evaluation.recorded"},
    {"release", "change.requested approval.requested stage.transitioned alias.set "
                "alias.removed"},
    {"deploy", "deployment.started deployment.activated deployment.failed "
               "deployment.rolled_back deployment.retired"},
    {"monitor", "deployment.observed monitoring.reported oplog.anchored incident.opened"},
    {"retire", "version.deprecated version.retired model.archived"},
};

bool delegation_word_covers(const char *word, const struct event_type_info *info)
{
    for (size_t i = 0; i < COUNT(tasks); i++)
        if (strcmp(word, tasks[i][0]) == 0)
            return text_word_in(tasks[i][1], info->name, strlen(info->name));
    return strcmp(word, info->name) == 0;
}

const char *delegation_word_hint(const char *word, char to[DELEGATION_HINT_SIZE])
{
    for (size_t i = 0; i < COUNT(tasks) && strlen(word) >= strlen("run"); i++) {
        if (strstr(tasks[i][1], word) == NULL) continue;
        (void)snprintf(to, DELEGATION_HINT_SIZE, "; did you mean %s?", tasks[i][0]);
        return to;
    }
    return "";
}

bool delegation_scope_valid(const char *scope)
{
    char completed[LIMIT_SUBJECT_SIZE + 1];
    const size_t size = strlen(scope);

    if (size == 0 || size > LIMIT_SUBJECT_SIZE) return false;
    if (scope[size - 1] != '*') return event_scope_valid(scope);
    (void)snprintf(completed, sizeof completed, "%.*sx", (int)(size - 1), scope);
    return event_scope_valid(completed);
}

bool delegation_has_type(const struct event_delegation *delegation, enum event_type type)
{
    const struct event_type_info *info = event_type_info(type);

    return info != NULL && text_among(info->name, delegation->types, delegation->types_count);
}

static bool is_inside(const struct event_delegation *delegation, const char *subject)
{
    for (uint32_t i = 0; i < delegation->scopes_count; i++) {
        const char *scope = delegation->scopes[i];
        const size_t size = strcspn(scope, "*");

        if (strncmp(subject, scope, size) == 0 &&
            (scope[size] == '*' || subject[size] == '\0' || subject[size] == '/'))
            return true;
    }
    return false;
}

const char *delegation_named(const struct event *event)
{
    if (event->type == EVENT_DEPLOYMENT_STARTED) return event->deployment.version;
    return event->type == EVENT_CHANGE_REQUESTED ? event->change_requested.model
                                                 : event->subject;
}

const char *delegation_outside(const struct event_delegation *delegation,
                               const struct event *event)
{
    const char *named = delegation_named(event);

    if (!is_inside(delegation, event->subject)) return event->subject;
    return is_inside(delegation, named) ? NULL : named;
}
