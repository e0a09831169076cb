#include "review/request_discussion.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "client/build/discussion.h"
#include "output/out.h"
#include "review/document_view.h"

enum { TEXT_LINES_MAX = 40 };

static bool is_by(const struct history_event *item, const char *me)
{
    return item != NULL && me[0] != '\0' &&
           (strcmp(item->event.actor, me) == 0 || strcmp(item->event.on_behalf_of, me) == 0);
}

static json_t *entry_of(const struct history_event *item, bool answered)
{
    const struct event *event = &item->event;
    const struct event_ref *question = event_ref(event, REL_CAUSED_BY);
    const char *file = event->transition.file;

    return json_pack(
        "{s:o, s:o, s:s, s:o, s:s*, s:o}", "event",
        out_json_hex(event->hash.bytes, TALLY_HASH_BYTES), "index",
        out_json_number(item->index), "by", event->actor, "time", out_json_time(item->time_ms),
        "file", file[0] == '\0' ? NULL : file, question == NULL ? "answered" : "answers",
        question == NULL ? json_boolean(answered)
                         : out_json_hex(question->event_hash.bytes, TALLY_HASH_BYTES));
}

static enum tally_err add_thread(const struct history *history,
                                 const struct history_event *request, const char *me,
                                 json_t *row)
{
    const bool is_author =
        is_by(request, me) || is_by(history_newest(history, EVENT_VERSION_REGISTERED), me);
    json_t *list = json_array();
    json_int_t unanswered = 0;
    int status = 0;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct history_event *item = &history->events[i];

        if (!discussion_has(history, request, &item->event)) continue;
        const bool waits = event_ref(&item->event, REL_CAUSED_BY) == NULL &&
                           !discussion_is_answered(history, request, &item->event);

        status |= json_array_append_new(list, entry_of(item, !waits));
        unanswered += waits ? 1 : 0;
        if (waits && is_author && !is_by(item, me))
            status |= json_object_set_new(row, "to_answer", json_true());
    }
    if (json_array_size(list) > 0) {
        status |= json_object_set(row, "discussion", list);
        status |= json_object_set_new(row, "unanswered", json_integer(unanswered));
    }
    json_decref(list);
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

enum tally_err request_discussion_add(struct cluster cluster, const char *me,
                                      struct arena *arena, struct json_t *row,
                                      struct tally_diag *diag)
{
    const char *version = out_text_in(row, "version");
    struct history history;
    struct tally_hash request;
    enum tally_err err =
        history_read(cluster, version, EVENT_APPROVAL_COMMENTED, arena, &history, diag);

    if (err != TALLY_OK || history.count == 0 || !out_hash_in(row, "request", &request))
        return err;
    err = history_read(cluster, version, 0, arena, &history, diag);
    return err == TALLY_OK ? add_thread(&history, history_find(&history, &request), me, row)
                           : err;
}

/* ---- text ---- */

static void print_entry(struct output *output, const json_t *list, const json_t *entry)
{
    const char *answers = out_text_in(entry, "answers"), *file = out_text_in(entry, "file");
    char name[64] = "to an earlier comment";

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *other = json_array_get(list, i);

        if (answers[0] == '\0' ? other == entry
                               : strcmp(out_text_in(other, "event"), answers) == 0)
            (void)snprintf(name, sizeof name, "%s%lld", answers[0] == '\0' ? "" : "to ",
                           (long long)json_integer_value(json_object_get(other, "index")));
    }
    out_line(output, answers[0] == '\0' ? "  question" : "  reply", "%s%s, by %s at %s%s%s",
             name, json_is_false(json_object_get(entry, "answered")) ? ", unanswered" : "",
             out_text_in(entry, "by"), out_text_in(entry, "time"),
             file[0] == '\0' ? "" : ", about the file ", file);
    if (json_object_get(entry, "comment") != NULL)
        document_view_print(output->out, "           ", json_object_get(entry, "comment"),
                            TEXT_LINES_MAX);
}

void request_discussion_print(struct output *output, const struct json_t *row, bool brief)
{
    const json_t *list = json_object_get(row, "discussion");
    const json_int_t unanswered = json_integer_value(json_object_get(row, "unanswered"));

    for (size_t i = 0; !brief && i < json_array_size(list); i++)
        print_entry(output, list, json_array_get(list, i));
    if (unanswered == 0) return;
    if (json_object_get(row, "to_answer") == NULL)
        out_line(output, "  waiting", "%lld question%s no answer yet", (long long)unanswered,
                 unanswered == 1 ? " has" : "s have");
    else
        out_line(output, "  waiting",
                 "%lld question%s no answer yet: tally answer %s --comment=TEXT",
                 (long long)unanswered, unanswered == 1 ? " has" : "s have",
                 out_text_in(row, "options"));
}
