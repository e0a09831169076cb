#include "client/build/register/register_names.h"

#include <stdio.h>
#include <string.h>

#include "client/build/workflow.h"

/* Strip "MODEL/" or "model/MODEL/KIND/" from a version or run of this model. */
static const char *name_in_model(const char *model, enum event_subject_kind kind,
                                 const char *text)
{
    char prefix[2 * LIMIT_SUBJECT_SIZE];

    if (text == NULL) return NULL;
    if (event_subject_kind(text, NULL) == kind)
        (void)snprintf(prefix, sizeof prefix, "model/%s/%s/", model, event_subject_word(kind));
    else
        (void)snprintf(prefix, sizeof prefix, "%s/", model);
    const size_t size = strlen(prefix);

    return strncmp(text, prefix, size) == 0 && event_segment_valid(text + size) ? text + size
                                                                                : text;
}

struct register_names register_names(const struct command_context *context)
{
    const char *model = workflow_bare_name(SUBJECT_MODEL, context_text(context, "model"));

    return (struct register_names){
        .model = model,
        .version = name_in_model(model, SUBJECT_VERSION, context_text(context, "version")),
        .run = name_in_model(model, SUBJECT_RUN, context_text(context, "run"))};
}

static enum tally_err fail_invalid(const struct command_context *context, const char *option,
                                   enum tally_err err)
{
    return context_failf(
        context, err,
        "--%s=%.200s is not a valid name; use a-z 0-9 . _ - (at most %d characters)", option,
        context_text(context, option), LIMIT_NAME_SIZE);
}

static enum tally_err fail_other_model(const struct command_context *context,
                                       const char *option, const char *model)
{
    return context_failf(
        context, TALLY_E_INVALID,
        "--%s=%.200s does not name a %s of model/%s; give its bare name, or %s/NAME", option,
        context_text(context, option), option, model, model);
}

enum tally_err register_names_check(const struct command_context *context)
{
    const struct register_names names = register_names(context);

    if (!event_segment_valid(names.model))
        return fail_invalid(context, "model", TALLY_E_INVALID);
    if (names.version == NULL) return fail_invalid(context, "version", TALLY_E_INVALID);
    if (strchr(names.version, '/') != NULL)
        return fail_other_model(context, "version", names.model);
    if (!event_segment_valid(names.version))
        return fail_invalid(context, "version", TALLY_E_INVALID);
    if (names.run != NULL && strchr(names.run, '/') != NULL)
        return fail_other_model(context, "run", names.model);
    if (names.run != NULL && !event_segment_valid(names.run))
        return fail_invalid(context, "run", TALLY_E_MALFORMED);
    return TALLY_OK;
}
