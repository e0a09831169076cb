/* fault_rules - Faults that a test plants in the rules of `tallyd_faults`.
 *
 *   TALLY_FAULT_RULES=KIND:STEP:TEXT[,...]
 *
 * KIND is `error` (TALLY_E_INVALID), `unreadable` (TALLY_E_CORRUPT from a decoder),
 * `assert`, `overrun`, `held` (see hold()) or `counted` (see count()). STEP is one of:
 *   gather  before an event is decided
 *   change  after an allowed event has changed the state
 *   apply   the same, but not in a trial or a dry run
 *   answer  in a check, for which TEXT is the environment
 * For an event, TEXT is the name of its type or a part of its subject. Thread-safe. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/work.h"
#include "governance/eligibility/eligibility.h"
#include "governance/rules/govern.h"
#include "ledger/apply/trial.h"

/* If TALLY_FAULT_FIFO names a FIFO, wait until its writer closes it, and then fail this trial
 * and the one that confirms it. Once the writer has unlinked the FIFO, other trials pass. */
static enum tally_err hold(void)
{
    static _Thread_local bool confirms;
    const char *path = getenv("TALLY_FAULT_FIFO");
    char byte;

    if (confirms) {
        confirms = false;
        return TALLY_E_INVALID;
    }
    const int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) return TALLY_OK;
    (void)!read(fd, &byte, 1);
    (void)close(fd);
    confirms = true;
    return TALLY_E_INVALID;
}

/* Append one byte to the file that TALLY_FAULT_COUNT names, and cause no fault. */
static enum tally_err count(void)
{
    const char *path = getenv("TALLY_FAULT_COUNT");
    const int fd = path == NULL ? -1 : open(path, O_WRONLY | O_APPEND | O_CLOEXEC);

    if (fd < 0) return TALLY_OK;
    (void)!write(fd, ".", 1);
    (void)close(fd);
    return TALLY_OK;
}

static enum tally_err cause(const char *kind, const struct entries *entries)
{
    if (strcmp(kind, "counted") == 0) return count();
    if (strcmp(kind, "held") == 0) return entries->checks_writes ? hold() : TALLY_OK;
    if (strcmp(kind, "unreadable") == 0) return entry_damaged(entries, "planted value");
    if (strcmp(kind, "error") == 0) return TALLY_E_INVALID;
    if (strcmp(kind, "overrun") != 0) UNREACHABLE("planted");
    work_charge(TRIAL_BATCH_WORK + 1);
    return TALLY_OK;
}

static enum tally_err reach(const char *step, struct bytes name, const char *subject,
                            const struct entries *entries)
{
    const char *rest = getenv("TALLY_FAULT_RULES");
    char kind[16], where[16], text[128];
    int size = 0;

    while (rest != NULL &&
           sscanf(rest, "%15[^:]:%15[^:]:%127[^,]%n", kind, where, text, &size) == 3) {
        if (strcmp(where, step) == 0 &&
            (bytes_equal(name, text_bytes(text)) || strstr(subject, text) != NULL))
            return cause(kind, entries);
        rest = rest[size] == ',' ? rest + size + 1 : NULL;
    }
    return TALLY_OK;
}

static enum tally_err reach_event(const char *step, const struct event *event,
                                  const struct govern *govern)
{
    const struct event_type_info *type = event_type_info(event->type);

    return reach(step, text_bytes(type == NULL ? "" : type->name), event->subject,
                 &govern->entries);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
__typeof__(govern_gather) __real_govern_gather, __wrap_govern_gather;
__typeof__(govern_change) __real_govern_change, __wrap_govern_change;
__typeof__(eligibility_answer) __real_eligibility_answer, __wrap_eligibility_answer;

enum tally_err __wrap_govern_gather(struct govern *govern, const struct batch *batch,
                                    const struct event *event, struct facts *ret_facts)
{
    const enum tally_err err = __real_govern_gather(govern, batch, event, ret_facts);

    return err == TALLY_OK ? reach_event("gather", event, govern) : err;
}

enum tally_err __wrap_govern_change(struct govern *govern, const struct event *event,
                                    struct facts *facts)
{
    const bool applies = govern->entries.subject != NULL && !govern->entries.checks_writes;
    enum tally_err err = __real_govern_change(govern, event, facts);

    if (err == TALLY_OK) err = reach_event("change", event, govern);
    return err == TALLY_OK && applies ? reach_event("apply", event, govern) : err;
}

enum tally_err __wrap_eligibility_answer(const struct entries *entries,
                                         const struct eligibility_question *question,
                                         struct eligibility *ret_eligibility)
{
    const enum tally_err err = __real_eligibility_answer(entries, question, ret_eligibility);

    return err == TALLY_OK ? reach("answer", question->environment, "", entries) : err;
}
/* NOLINTEND(bugprone-reserved-identifier) */
