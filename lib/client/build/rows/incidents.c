/* The workflow commands of the help group "Handle incidents and emergencies". */
#include "client/build/defaults/find.h"
#include "client/build/rows/rows.h"

const struct workflow workflow_rows_incidents[] = {
    {.name = "incident open",
     .type = EVENT_INCIDENT_OPENED,
     .next = "tally incident update --incident={incident}, and finally tally incident close",
     .summary = "open an incident",
     .text = "",
     .example = "--incident=2026-17 --severity=high --kind=discrimination "
                "--about=endpoint/scoring-eu"},
    {.name = "incident update",
     .type = EVENT_INCIDENT_UPDATED,
     .summary = "update the severity or status of an incident",
     .text = "",
     .example = "--incident=2026-17 --severity=serious --status=contained"},
    {.name = "incident close",
     .type = EVENT_INCIDENT_CLOSED,
     .summary = "close an incident and record its resolution",
     .text = "",
     .example = "--incident=2026-17 --resolution=fixed --report=closing.pdf"},
    {.name = "breakglass open",
     .type = EVENT_BREAKGLASS_OPENED,
     .next = "run tally quarantine, tally deploy rollback or tally deploy retire with "
             "--emergency={incident}, then tally breakglass close; somebody else must review "
             "the emergency before the review is due",
     .summary = "open an emergency, which bypasses the policy for a limited time",
     .text = "The emergency applies to one environment, and only to the actions that --actions "
             "lists.",
     .example = "--incident=2026-17 --environment=production --actions=roll-back,quarantine "
                "--expires=4h --uses-max=2 --review-due=3d"},
    {.name = "breakglass close",
     .type = EVENT_BREAKGLASS_CLOSED,
     .filled = "opening uses",
     .answers_field = "opening",
     .answers = EVENT_BREAKGLASS_OPENED,
     .find = find_uses,
     .summary = "close an emergency",
     .text =
         "The command counts how often the emergency was used, unless --uses gives the number.",
     .example = "--incident=2026-17"},
    {.name = "breakglass review",
     .type = EVENT_BREAKGLASS_REVIEWED,
     .filled = "opening",
     .answers_field = "opening",
     .answers = EVENT_BREAKGLASS_OPENED,
     .summary = "review the actions that others took in an emergency",
     .text = "",
     .example = "--incident=2026-17 --finding=justified --report=review.pdf"},
    {0},
};
