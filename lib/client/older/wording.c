#include "client/older/wording.h"

#include <stdlib.h>
#include <string.h>

#include "base/text/moment.h"
#include "base/text/text.h"
#include "governance/eligibility/cause.h"

/* Returns what follows the last occurrence of a phrase, or NULL. Users' text, such as the name
 * of a metric, comes before the phrases that are searched for in this way. */
static const char *after_last(const char *text, const char *phrase)
{
    const char *found = NULL;

    while ((text = strstr(text, phrase)) != NULL) found = text += strlen(phrase);
    return found;
}

/* ---- answers up to release 0.7 ---- */

uint64_t wording_record(const char *text)
{
    const char *record = after_last(text, " (record ");

    return record == NULL ? 0 : strtoull(record, NULL, 10);
}

bool wording_is_withdrawal(enum tally_err code, const char *why)
{
    /* The second text is that of a withdrawal that only a question's weight digests reveal. */
    return code == TALLY_E_NOT_APPROVED &&
           (strstr(why, "not approved for this environment: the approval of ") != NULL ||
            strstr(why, " was withdrawn (record ") != NULL);
}

/* Returns the subject with which `text` begins, or "". Returns NULL without memory. */
static const char *subject_at(struct arena *arena, const char *text)
{
    const size_t size = text == NULL ? 0 : strcspn(text, " ,;)");

    if (size == 0 || memchr(text, '/', size) == NULL) return "";
    return arena_printf(arena, "%.*s", (int)size, text);
}

/* Returns the time that follows a phrase, in milliseconds since 1970; or 0. */
static uint64_t time_after_phrase(const char *text, const char *phrase)
{
    const char *at = after_last(text, phrase);
    char moment[sizeof "2026-03-01 12:00:05"] = "";
    uint64_t time_ms = 0;

    if (at != NULL) memcpy(moment, at, strnlen(at, sizeof moment - 1));
    return moment_parse(moment, &time_ms) ? time_ms : 0;
}

static uint64_t deadline_in(const char *text)
{
    static const char *const phrases[] = {" expired at ", "; the grace period ended at ",
                                          "the artifact may run only until "};
    uint64_t time_ms = 0;

    for (size_t i = 0; i < sizeof phrases / sizeof *phrases && time_ms == 0; i++)
        time_ms = time_after_phrase(text, phrases[i]);
    return time_ms;
}

/* Where a text names the subject of its record, or NULL. */
static const char *find_subject(const char *kind, const char *text)
{
    const char *about = after_last(text, ", about ");
    const char *covering = after_last(text, " was withdrawn with that of ");

    if (text_same(kind, "stopped_application")) return after_last(text, "the caller may be ");
    if (about != NULL) return about;
    if (covering != NULL) return covering;
    if (text_same(kind, CAUSE_APPROVAL_WITHDRAWN)) return after_last(text, "the approval of ");
    if (text_same(kind, "monitoring_breach")) return after_last(text, "monitoring of ");
    if (text_same(kind, "rejected")) return after_last(text, " rejected ");
    return text_same(kind, "untraced") || strstr(text, " (record ") != NULL ? text : NULL;
}

static enum tally_err read_cause(struct arena *arena, const char *kind, const char *text,
                                 struct tally_cause *ret_cause)
{
    struct tally_cause cause = cause_of_kind(kind);

    cause.record = wording_record(text);
    cause.deadline_ms = deadline_in(text);
    cause.subject = subject_at(arena, find_subject(kind, text));
    cause.runs_on = subject_at(arena, after_last(text, "; this version runs on "));
    if (cause.subject == NULL || cause.runs_on == NULL) return TALLY_E_NO_MEMORY;
    *ret_cause = cause;
    return TALLY_OK;
}

enum tally_err wording_read_causes(struct arena *arena, struct tally_answer *answer)
{
    const struct tally_check_result *check = &answer->check;
    struct tally_cause *causes = arena_zalloc(arena, answer->warnings_count, sizeof *causes);
    enum tally_err err = causes == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (size_t i = 0; i < answer->warnings_count && err == TALLY_OK; i++) {
        err = read_cause(arena, answer->warnings[i].type, answer->warnings[i].text, &causes[i]);
        causes[i].record = answer->warnings[i].index;
    }
    if (err != TALLY_OK) return err;
    answer->warning_causes = causes;
    if (check->answer == TALLY_OK) {
        answer->cause = cause_of_kind("");
    } else if (check->answer == TALLY_E_WARNING && answer->warnings_count > 0) {
        answer->cause = cause_of_strict(&causes[0]);
    } else {
        const bool is_withdrawal = wording_is_withdrawal(check->answer, check->why);

        err = read_cause(arena, is_withdrawal ? CAUSE_APPROVAL_WITHDRAWN : answer->reason,
                         check->why, &answer->cause);
    }
    return err;
}
