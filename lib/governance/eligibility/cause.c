#include "governance/eligibility/cause.h"

#include "base/count.h"
#include "base/text/text.h"

struct tally_cause cause_of_kind(const char *kind)
{
    return CAUSE(kind, 0, .subject = "", .suite = "", .runs_on = "", .unmet = "");
}

struct tally_cause cause_of_version(const struct tally_answer *answer, const char *kind)
{
    struct tally_cause cause = cause_of_kind(kind);

    cause.subject = answer->check.version;
    return cause;
}

enum tally_err cause_copy(struct arena *arena, struct tally_cause from,
                          struct tally_cause *ret_cause)
{
    const char **const texts[] = {&from.kind, &from.subject, &from.suite, &from.runs_on,
                                  &from.unmet};

    for (size_t i = 0; i < COUNT(texts); i++) {
        *texts[i] = text_or_null(*texts[i]) == NULL ? "" : arena_strdup(arena, *texts[i]);
        if (*texts[i] == NULL) return TALLY_E_NO_MEMORY;
    }
    *ret_cause = from;
    return TALLY_OK;
}

bool cause_is_withdrawal(const struct tally_answer *answer)
{
    if (answer->check.answer != TALLY_E_NOT_APPROVED) return false;
    return cause_is_lost_stop(answer) ? text_same(answer->reason, "not_approved")
                                      : text_same(answer->cause.kind, CAUSE_APPROVAL_WITHDRAWN);
}

bool cause_is_lost_stop(const struct tally_answer *answer)
{
    return text_same(answer->cause.kind, CAUSE_LOST_STOP);
}

struct tally_cause cause_of_strict(const struct tally_cause *warning)
{
    struct tally_cause cause = *warning;

    cause.kind = "warning";
    return cause;
}

enum tally_err cause_add_warning(struct arena *arena, struct tally_cause cause,
                                 const char *text, struct tally_answer *answer)
{
    const size_t count = answer->warnings_count;
    struct tally_warning *warnings = arena_zalloc(arena, count + 1, sizeof *warnings);
    struct tally_cause *causes = arena_zalloc(arena, count + 1, sizeof *causes);

    if (warnings == NULL || causes == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = cause_copy(arena, cause, &causes[count]);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < count; i++) {
        warnings[i] = answer->warnings[i];
        causes[i] = answer->warning_causes[i];
    }
    warnings[count] = (struct tally_warning){causes[count].kind, text, cause.record};
    answer->warnings = warnings;
    answer->warning_causes = causes;
    answer->warnings_count = count + 1;
    return TALLY_OK;
}
