#include "base/trap.h"

#include <setjmp.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"

struct frame {
    struct trap trap; /* first, so that leave() can find the rest */
    struct tally_diag *diag;
    bool was_left;
    jmp_buf start;
};

static void leave(struct trap *trap, const char *why)
{
    struct frame *frame = (struct frame *)trap;

    (void)trap_suspend();
    tally_diag_set(frame->diag, "%s", why);
    frame->was_left = true;
    longjmp(frame->start, 1);
}

/* The frame belongs to the caller, because longjmp() leaves the changed variables of this
 * function undefined. */
static enum tally_err enter(struct frame *frame, trap_body *body, void *context)
{
    if (setjmp(frame->start) != 0) return TALLY_E_FAULT;
    return body(context);
}

enum tally_err trap_run(trap_body *body, void *context, struct tally_diag *diag)
{
    struct frame frame = {.trap.leave = leave, .diag = diag};
    struct trap *outer = trap_suspend();
    struct arena_scope scope;

    arena_scope_begin(&scope);
    trap_resume(&frame.trap);
    const enum tally_err err = enter(&frame, body, context);

    trap_resume(outer);
    arena_scope_end(&scope, frame.was_left);
    return err;
}

void trap_setup_server(void)
{
    const char *assertions = getenv("TALLY_ASSERTIONS");

    trap_assertions(assertions == NULL || strcmp(assertions, "abort") != 0);
}
