/* The workflow commands of the help group "Operate a cluster". */
#include "client/build/defaults/find.h"
#include "client/build/rows/rows.h"

const struct workflow workflow_rows_cluster[] = {
    {.name = "cluster acknowledge",
     .type = EVENT_RECOVERY_ACKNOWLEDGED,
     .filled = "recovery",
     .find = find_recovery,
     .summary = "confirm that the records which a recovery may have lost were dealt with",
     .text = "After 'tally cluster recover', 'tally status' and 'tally cluster status' warn "
             "until an administrator runs this command. First record again every revocation, "
             "quarantine and suspension that was made after the snapshot. The role admin is "
             "enough, whatever the policy is. By default the newest recovery is acknowledged.",
     .example = "--ledger=acme"},
    {0},
};
