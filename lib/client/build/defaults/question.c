/* Looks up the request of a question, and the question of an answer. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "client/build/defaults/find.h"
#include "client/build/discussion.h"
#include "formats/event/level.h"

static enum tally_err find_discussed(struct workflow_run *run,
                                     const struct tally_approval **ret_row)
{
    const enum tally_err err =
        find_require_level(run, LEVEL_EVIDENCE, "a question or an answer");

    return err == TALLY_OK ? find_open_request(run, ret_row) : err;
}

enum tally_err find_asked(struct workflow_run *run)
{
    const struct tally_approval *row = NULL;

    return find_discussed(run, &row);
}

enum tally_err find_question(struct workflow_run *run)
{
    const char *name = context_text(run->context, "question");
    const struct history_event *found = NULL;
    const struct tally_approval *row = NULL;
    char person[LIMIT_NAME_SIZE + 16];
    struct find_choice choice = {0};
    struct tally_hash hash;
    struct history history;
    enum tally_err err = find_discussed(run, &row);

    if (err == TALLY_OK) err = find_history(run, run->subject, 0, &history);
    if (err != TALLY_OK) return err;
    (void)snprintf(person, sizeof person, "principal/%s", run->signer->name);
    memcpy(hash.bytes, row->request, sizeof hash.bytes);
    const struct history_event *request = history_find(&history, &hash);

    for (uint32_t i = 0; i < history.count; i++) {
        const struct history_event *item = &history.events[i];

        if (!discussion_has(&history, request, &item->event) ||
            event_ref(&item->event, REL_CAUSED_BY) != NULL)
            continue;
        if (name != NULL ? find_is_named(item, name)
                         : strcmp(item->event.actor, person) != 0 &&
                               !discussion_is_answered(&history, request, &item->event))
            find_add(&choice, item);
    }
    err = find_choose(run, &choice, "question",
                      name != NULL ? "--question names no question about the open request; "
                                     "'tally pending' shows their numbers"
                                   : "no question of another person is unanswered; to add to "
                                     "a question, name it with --question",
                      &found);
    if (err != TALLY_OK) return err;
    return find_set_refs(run, TALLY_OK,
                         json_pack("[o]", find_ref("REL_CAUSED_BY", found->event.hash.bytes)));
}
