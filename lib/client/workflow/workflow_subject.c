/* Reads a subject from its short forms, and proposes a spelling for one that is invalid. */
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "client/workflow/subject_remedy.h"
#include "client/workflow/workflow.h"

enum { EXPANDED_SIZE = 2 * LIMIT_SUBJECT_SIZE };

/* Writes the whole subject for which `text` stands, which may be invalid. */
static const char *expand(enum event_subject_kind kind, const char *text,
                          char subject[EXPANDED_SIZE])
{
    const bool below_model = kind == SUBJECT_VERSION || kind == SUBJECT_RUN;
    const char *form = event_subject_form(kind);
    const char *slash = strchr(text, '/');

    if (event_subject_fits(kind, event_subject_kind(text, NULL)) ||
        (event_subject_fits(kind, SUBJECT_INCIDENT) && text_begins(text, "incident/")))
        (void)snprintf(subject, EXPANDED_SIZE, "%s", text);
    else if (below_model && slash != NULL)
        (void)snprintf(subject, EXPANDED_SIZE, "model/%.*s/%s/%s", (int)(slash - text), text,
                       event_subject_word(kind), slash + 1);
    else
        (void)snprintf(subject, EXPANDED_SIZE, "%.*s/%s", (int)strcspn(form, "/"), form, text);
    if (text_begins(subject, "incident/")) { /* ticket systems write ids in capitals */
        for (char *c = subject; *c != '\0'; c++)
            if (*c >= 'A' && *c <= 'Z') *c = (char)(*c - 'A' + 'a');
    }
    return subject;
}

const char *workflow_subject_remedy(enum event_subject_kind kind, const char *text,
                                    char to[SPELLING_REMEDY_SIZE])
{
    char spelling[LIMIT_SUBJECT_SIZE + 1], subject[EXPANDED_SIZE];

    if (strchr(text, ',') != NULL || !spelling_of_path(text, spelling) ||
        text_same(spelling, text) ||
        !event_subject_fits(kind, event_subject_kind(expand(kind, spelling, subject), NULL)))
        return "";
    return spelling_remedy(spelling, to);
}

enum tally_err workflow_subject(const struct command_context *context, const char *option,
                                enum event_subject_kind kind, const char *text,
                                char ret_subject[LIMIT_SUBJECT_SIZE + 1])
{
    const char *why = "";
    char subject[EXPANDED_SIZE], remedy[SPELLING_REMEDY_SIZE];

    if (!event_subject_fits(kind, event_subject_kind(expand(kind, text, subject), &why)))
        return context_failf(
            context, TALLY_E_INVALID, "--%s=%.200s: the value must be %s%s%s%s%s", option, text,
            kind == SUBJECT_VERSION ? "MODEL/VERSION or "
            : kind == SUBJECT_RUN   ? "MODEL/RUN or "
                                    : "",
            kind == SUBJECT_ANY ? "a subject, such as model/credit-scorer"
                                : event_subject_form(kind),
            why[0] == '\0' ? "" : ": ", why, workflow_subject_remedy(kind, text, remedy));
    memcpy(ret_subject, subject, strlen(subject) + 1); /* a subject fits */
    return TALLY_OK;
}
