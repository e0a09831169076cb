/* The workflow commands of the help group "Audit the log". */
#include "client/build/defaults/find.h"
#include "client/build/rows/rows.h"

static const struct workflow_option exported[] = {
    {.name = "log",
     .required = true,
     .argument = "DIR",
     .text = "the directory that 'tally export' wrote"},
    {.name = ""},
};

const struct workflow workflow_rows_audit[] = {
    {.name = "export record",
     .type = EVENT_AUDIT_EXPORTED,
     .found = "to_size root",
     .more = exported,
     .find = find_exported,
     .summary = "record that the log was exported, and for whom",
     .text = "",
     .example = "--ledger=acme --log=acme-log --purpose=external-audit --recipient=acme"},
    {0},
};
