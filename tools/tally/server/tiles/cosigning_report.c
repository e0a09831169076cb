#include "server/tiles/cosigning_report.h"

#include <inttypes.h>

#include "base/count.h"
#include "server/runtime/metrics.h"
#include "server/runtime/plain.h"

#define PREFIX "tally_tiles_witness"

static const char *remedy_of_refusal(unsigned status)
{
    if (status == 403) return "give its operator the key in the trust file's 'log' line";
    if (status == 404)
        return "check its URL, and give its operator the key in the trust file's 'log' line";
    if (status / 100 == 3) return "redirects are not followed, so give it the final URL";
    return "check its URL, or ask its operator";
}

static void put_conflict(struct text *text, const struct cosigning_call *call)
{
    struct tally_diag diag = {"out of memory"};
    char path[TILES_PATH_SIZE];

    text_put(text, "; it may have cosigned another history of this log");
    if (cosigning_call_save(call, path, &diag) == TALLY_OK)
        text_put(text, "; the request and the answer are saved as %s", path);
    else
        text_put(text, "; the request and the answer were not saved: %s", diag.text);
}

void cosigning_report_failure(struct output *output, const struct cosigning_call *call,
                              enum cosigning_outcome outcome, bool recovering,
                              uint64_t pause_ms)
{
    const struct cosigning_answer *answer = &call->answer;
    char line[DELIVERY_TEXT_SIZE], excerpt[81];
    struct text text = text_begin(line, sizeof line);

    if (answer->status == 0) {
        text_put(&text, "%s", call->diag.text);
    } else if (outcome == COSIGNING_BAD_SIGNATURE) {
        text_put(&text, "its answer has no valid cosignature; check its key in the trust file");
    } else if (outcome == COSIGNING_BAD_TIME) {
        text_put(&text, "its cosignature is dated more than %d minutes %s; check both clocks",
                 COSIGNING_CLOCK_SKEW_S / 60,
                 answer->signed_s > answer->wall_s ? "ahead" : "ago");
    } else {
        text_put(&text, "it answered size %" PRIu64 " with status %u", answer->size,
                 answer->status);
        (void)snprintf(excerpt, sizeof excerpt, "%s", call->reply.body);
        excerpt[strcspn(excerpt, "\r\n")] = '\0';
        if (excerpt[0] != '\0') delivery_put_quoted(&text, " and ", excerpt);
    }
    if (recovering && (answer->status == 403 || outcome == COSIGNING_CONFLICT))
        text_put(&text, "; " COSIGNING_RECOVERY_REMEDY);
    else if (outcome == COSIGNING_REFUSED)
        text_put(&text, "; %s", remedy_of_refusal(answer->status));
    if (outcome == COSIGNING_CONFLICT) put_conflict(&text, call);
    output_note(output, "%switness %s: %s; next attempt in %" PRIu64 " s",
                cosigning_outcome_alerts(outcome) ? "alert: " : "", call->witness->name, line,
                (pause_ms + 999) / 1000);
}

void cosigning_report_metrics(FILE *out, const struct cosigning_status *statuses, size_t count)
{
    static const struct metrics_family rows[] = {
        {"size", "Latest tree size that the witness is known to have cosigned."},
        {"last_success_timestamp_seconds", "Time of its last cosignature, or 0."},
        {"http_status", "Status of its last answer, or 0 if there was none."},
        {"alert", "1 from an alert until the witness cosigns again."},
        {"requests_total", "Requests to the witness that have ended."},
        {"failures_total", "Requests that ended in an alert or a backoff."},
    };
    static const struct metrics_family states = {
        "state", "1 for the meaning of the witness's last answer."};

    if (count == 0) return;
    for (size_t row = 0; row < CLI_COUNT(rows); row++) {
        metrics_begin(out, PREFIX, &rows[row]);
        for (const struct cosigning_status *at = statuses; at < statuses + count; at++) {
            const uint64_t values[] = {at->size,  at->success_s, at->http_status,
                                       at->alert, at->requests,  at->failures};

            metrics_put_series(out, PREFIX, &rows[row],
                               (const char *[]){"witness", at->name, NULL}, values[row]);
        }
    }
    metrics_begin(out, PREFIX, &states);
    for (const struct cosigning_status *at = statuses; at < statuses + count; at++) {
        for (enum cosigning_outcome state = 0; state < COSIGNING_OUTCOMES; state++) {
            const char *labels[] = {"witness", at->name, "state", cosigning_outcome_name(state),
                                    NULL};

            metrics_put_series(out, PREFIX, &states, labels, at->outcome == state);
        }
    }
}
