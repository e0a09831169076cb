/* follow - A check, and then a watch of its yes. */
#ifndef EVERYDAY_FOLLOW_H
#define EVERYDAY_FOLLOW_H

#include "command/everyday/check.h"

/* It contains pointers into itself, so it must not be copied. */
struct follow {
    struct check check;
    struct relay *out, *err;
    struct tally_watch *watch;
    enum tally_err end;           /* TALLY_OK while the answer is yes */
    struct tally_gate_result *no; /* the answer that ended the watch, or NULL */
    struct tally_diag diag;       /* or else the reason */
};

enum tally_err follow_open(struct cli *cli, struct follow *ret_follow);
bool follow_next(struct follow *follow, uint32_t wait_ms);
enum tally_err follow_report(struct follow *follow);
void follow_close(struct follow *follow);

#endif
