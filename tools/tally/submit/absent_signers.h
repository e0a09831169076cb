/* absent_signers - Leaves a partly signed event or batch on the server (pending/waiting.h), and
 * tells the user how the missing signers complete it.
 *
 * The server is only a convenience. If it is unknown or fails, the .pending file remains the
 * way to the signers, and the command's result is the same. One thread. */
#ifndef SUBMIT_ABSENT_SIGNERS_H
#define SUBMIT_ABSENT_SIGNERS_H

#include "pending/batch_file.h"
#include "submit/submit.h"

/* Shortens a time limit for the server, or its default 0, if the event is a stop. */
uint32_t absent_signers_timeout_ms(const struct event *event, uint32_t timeout_ms);
/* Sends the file and submit->comment to the server, and sets submit->on_server. The file gains
 * the signatures that the server has, and may then be complete. A failure is only noted. */
void absent_signers_offer(struct submit *submit, struct batch_file *file);
/* Prints who must sign and how, and sets submit->sign_command. `path` is that of the .pending
 * file, or NULL if there is none. */
void absent_signers_tell(struct submit *submit, const struct batch_file *file,
                         const char *path);
/* Returns "carol and dan" in the file's region, or NULL unless a node knows a principal for
 * each missing signature. */
const char *absent_signers_names(struct tally_client *client, const struct batch_file *file);
/* Adds `on_server` and `next` to the JSON result of such a command, and returns it. */
struct json_t *absent_signers_json(const struct submit *submit, struct json_t *object);

#endif
