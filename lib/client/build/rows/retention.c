/* The workflow commands of the help group "Retain and erase data". */
#include "client/build/defaults/find.h"
#include "client/build/rows/rows.h"

const struct workflow workflow_rows_retention[] = {
    {.name = "erase request",
     .type = EVENT_ERASURE_REQUESTED,
     .filled = "target commitments",
     .find = find_committed,
     .next = "destroy each file and its FILE.salt outside the document store, then run: tally "
             "erase execute "
             "--subject={subject} --method=destroyed",
     .summary = "request the destruction of data that is kept off the ledger",
     .text = "The request covers the commitments of one event of the subject, such as the "
             "files of --commit. From feature level 4 on, it can also cover a document that "
             "the event names by its digest, and does so if the event has no commitments. To "
             "choose the documents, list the files or their hashes with --commitments.",
     .example = "--subject=dataset/loans-2025 --ground=consent-withdrawn --due=30d"},
    {.name = "erase execute",
     .type = EVENT_ERASURE_EXECUTED,
     .filled = "request commitments",
     .answers_field = "request",
     .answers = EVENT_ERASURE_REQUESTED,
     .find = find_requested,
     .summary = "record that the data of an erasure request was destroyed",
     .text =
         "Once the ledger has allowed the event, the command deletes the documents and their "
         "salts from the document store. A document that another event also names is kept, "
         "with a warning. Run 'tally documents purge' on every other copy of the store.",
     .example = "--subject=dataset/loans-2025 --method=destroyed --protocol=protocol.pdf"},
    {.name = "hold place",
     .type = EVENT_HOLD_PLACED,
     .next = "tally hold release --hold={hold} --order=FILE ends the hold",
     .summary = "place a legal hold, which forbids erasure within a scope",
     .text = "",
     .example =
         "--hold=2026-1 --scope=model/credit-scorer --authority=court --order=order.pdf"},
    {.name = "hold release",
     .type = EVENT_HOLD_RELEASED,
     .summary = "release a legal hold",
     .text = "",
     .example = "--hold=2026-1 --order=order.pdf"},
    {.name = "retention set",
     .type = EVENT_RETENTION_SET,
     .summary = "set the retention period of a subject's off-ledger data",
     .text = "",
     .example = "--subject=model/credit-scorer --retention=ten-years"},
    {0},
};
