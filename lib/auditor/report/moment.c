#include "auditor/report/moment.h"

#include <string.h>

#include "auditor/report/report.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/duration.h"
#include "base/text/moment.h"

enum { DAY_MS = 24 * 60 * 60 * 1000 };

/* A month, such as 2026-03, means its start. */
static bool parse_month(const char *text, uint64_t *ret_time_ms)
{
    enum { MONTH_LENGTH = sizeof "2026-03" - 1 };
    char date[] = "YYYY-MM-01";

    if (strlen(text) != MONTH_LENGTH) return false;
    memcpy(date, text, MONTH_LENGTH);
    return moment_parse(date, ret_time_ms);
}

enum tally_err report_time_read(const char *prefix, const char *name, const char *text,
                                bool *ret_has, uint64_t *ret_time_ms, struct tally_diag *diag)
{
    const uint64_t now_ms = clock_wall_ms();
    uint64_t offset_ms = 0;

    *ret_has = text != NULL;
    if (text == NULL || moment_parse(text, ret_time_ms) || parse_month(text, ret_time_ms))
        return TALLY_OK;
    /* An offset needs its sign. In the other commands, 30d lies in the future, which would give
     * an empty report to a reader who meant the past. */
    if ((text[0] == '-' || text[0] == '+') && duration_parse(text + 1, &offset_ms) &&
        (text[0] == '+' || offset_ms < now_ms)) {
        *ret_time_ms = text[0] == '+' ? now_ms + offset_ms : now_ms - offset_ms;
        return TALLY_OK;
    }
    return fail(diag, TALLY_E_INVALID,
                "%s%s=%.64s is not a valid date or time; use the form 2026-03-01, "
                "2026-03-01T12:00 (UTC) or 2026-03-01T12:00+01:00, or an offset from now "
                "with its sign, such as -30d",
                prefix, name, text);
}

enum tally_err report_moment_read(const char *prefix, const char *at, const char *on,
                                  bool *ret_has, uint64_t *ret_time_ms, struct tally_diag *diag)
{
    if (on == NULL) return report_time_read(prefix, "at", at, ret_has, ret_time_ms, diag);
    if (at != NULL)
        return fail(diag, TALLY_E_INVALID, "pass either %sat or %son, not both", prefix,
                    prefix);
    if (strlen(on) != strlen("2026-03-01") || !moment_parse(on, ret_time_ms))
        return fail(diag, TALLY_E_INVALID,
                    "%son=%.64s is not a valid date; use the form 2026-03-01", prefix, on);
    *ret_has = true;
    *ret_time_ms += DAY_MS;
    return TALLY_OK;
}

enum tally_err report_period_read(struct report *report, const char *from, const char *to,
                                  struct tally_diag *diag)
{
    TRY(report_time_read("--", "from", from, &report->has_from, &report->from_ms, diag));
    return report_time_read("--", "to", to, &report->has_to, &report->to_ms, diag);
}

bool report_period_is_empty(const struct report *report)
{
    return report->has_from && report->has_to && report->from_ms >= report->to_ms;
}
