/* receipt_list - Finds the file list that the command has written beside a receipt. */
#ifndef REGISTER_RECEIPT_LIST_H
#define REGISTER_RECEIPT_LIST_H

#include <tally/manifest.h>

#include "base/arena.h"
#include "formats/event/event.h"

/* Read the list of the folder with this root into the arena. It is expected under the default
 * name of the event's receipt, in $TALLY_RECEIPTS or the working directory. Errors, not
 * reported: those of file_list_read(). One thread. */
TALLY_NODISCARD enum tally_err receipt_list_read(const struct event *event,
                                                 const struct tally_hash *root,
                                                 struct arena *arena,
                                                 struct tally_manifest *ret_list);

#endif
