#include "server/console/search_reasons.h"

#include <inttypes.h>
#include <string.h>

#include "base/os/clock.h"
#include "client/workflow/notes.h"
#include "formats/event/event_documents.h"
#include "server/api/document_lookup.h"

/* A store can be slow, and a reason that a library attached can be large. */
enum { PAGE_MS = 1500, PAGE_BYTES = 8 * 1024 * 1024 };

static bool contains(struct document *reason, const struct search_text *text,
                     struct region *scratch)
{
    /* A NUL would hide the rest. */
    for (uint64_t i = 0; i < reason->size; i++)
        if (reason->data[i] == '\0') reason->data[i] = ' ';
    return strstr(search_text_fold((const char *)reason->data, scratch), text->folded) != NULL;
}

enum tally_err search_reasons_match(struct call *call, struct search_reasons *reasons,
                                    const struct search_text *text, const struct event *event,
                                    struct region *scratch, bool *ret_matches)
{
    struct event_documents named;
    struct document reason = {0};
    enum lookup_finding finding;
    enum tally_err err = event_documents(event, region_arena(scratch), &named);

    *ret_matches = false;
    if (err != TALLY_OK || event_document(&named, NOTES_REASON) == NULL) return err;
    struct document_id id = event_document(&named, NOTES_REASON)->id;

    if (reasons->until_ms == 0) reasons->until_ms = clock_monotonic_ms() + PAGE_MS;
    err = lookup_locate(call, &id, &finding);
    if (err == TALLY_OK && finding == LOOKUP_PRESENT)
        err = lookup_read(call, &id, &reason, &finding);
    if (err != TALLY_OK) return err;
    if (finding == LOOKUP_PRESENT && reason.data != NULL) {
        *ret_matches = contains(&reason, text, scratch);
        reasons->searched++;
        reasons->bytes += reason.size;
    } else if (finding == LOOKUP_OUT_OF_SCOPE) {
        reasons->out_of_scope++;
    } else if (finding == LOOKUP_MISSING || finding == LOOKUP_ERASED) {
        reasons->missing++;
    } else {
        reasons->damaged++;
    }
    document_free(&reason);
    return TALLY_OK;
}

bool search_reasons_enough(const struct search_reasons *reasons)
{
    return reasons->bytes >= PAGE_BYTES ||
           (reasons->until_ms != 0 && clock_monotonic_ms() >= reasons->until_ms);
}

void search_reasons_print(const struct search_reasons *reasons, FILE *out)
{
    (void)fprintf(out,
                  "{\"searched\":%" PRIu64 ",\"missing\":%" PRIu64 ",\"out_of_scope\":%" PRIu64
                  ",\"damaged\":%" PRIu64 "}",
                  reasons->searched, reasons->missing, reasons->out_of_scope, reasons->damaged);
}
