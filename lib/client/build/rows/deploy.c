/* The workflow commands of the help group "Deploy and monitor". */
#include "client/build/defaults/find.h"
#include "client/build/result_file.h"
#include "client/build/rows/rows.h"

#define LIVE_VERSION                                                                           \
    {.name = "version",                                                                        \
     .argument = "MODEL/VERSION",                                                              \
     .text = "the version, if several are live at the endpoint"}

static const struct workflow_option emergency[] = {WORKFLOW_EMERGENCY, {.name = ""}};

static const struct workflow_option retired[] = {
    LIVE_VERSION, WORKFLOW_EMERGENCY, {.name = ""}};

static const struct workflow_option monitored[] = {
    LIVE_VERSION,
    {.name = "suite",
     .argument = "NAME",
     .text = "the task to read, if the report has several"},
    RESULT_FILE_OPTIONS,
    {.name = ""},
};

const struct workflow workflow_rows_deploy[] = {
    {.name = "environment register",
     .type = EVENT_ENVIRONMENT_REGISTERED,
     .summary = "register an environment, for which versions can be approved",
     .text = "",
     .example = "--environment=production --kind=production"},
    {.name = "endpoint register",
     .type = EVENT_ENDPOINT_REGISTERED,
     .summary = "register an endpoint that serves models",
     .text = "",
     .example = "--endpoint=scoring-eu --environment=production --kind=online"},
    {.name = "alias set",
     .type = EVENT_ALIAS_SET,
     .found = "new_root old_root",
     .find = find_alias,
     .summary = "point an alias of a model to a version",
     .text = "",
     .example = "--model=credit-scorer --alias=champion --version=credit-scorer/7"},
    {.name = "alias remove",
     .type = EVENT_ALIAS_REMOVED,
     .found = "old_root",
     .find = find_alias,
     .summary = "remove an alias of a model",
     .text = "",
     .example = "--model=credit-scorer --alias=champion"},
    {.name = "deploy start",
     .type = EVENT_DEPLOYMENT_STARTED,
     .found = "manifest_root transition",
     .filled = "deployment",
     .find = find_started,
     .next = "tally deploy activate --endpoint={endpoint} --root=DIR with the artifact that "
             "the endpoint serves, or tally deploy fail",
     .summary = "record the start of a version's deployment to an endpoint",
     .text = "",
     .example = "--endpoint=scoring-eu --version=credit-scorer/7"},
    {.name = "deploy activate",
     .type = EVENT_DEPLOYMENT_ACTIVATED,
     .filled = "deployment",
     .find = find_under_way,
     .summary = "record that the version being deployed is live",
     .text =
         "--root is the directory that the endpoint serves, or its manifest root as computed "
         "there with 'tally adapter root'. Any artifact other than the approved one is "
         "denied.\n\nThe version replaces everything that is live at the endpoint. With --add "
         "it is served beside the other versions, up to 1,024 (from feature level 4 on).",
     .example = "--endpoint=scoring-eu --root=/srv/model"},
    {.name = "deploy fail",
     .type = EVENT_DEPLOYMENT_FAILED,
     .found = "manifest_root",
     .filled = "deployment",
     .find = find_under_way,
     .summary = "record that a deployment failed",
     .text = "",
     .example = "--endpoint=scoring-eu --cause=health"},
    {.name = "deploy rollback",
     .type = EVENT_DEPLOYMENT_ROLLED_BACK,
     .filled = "deployment from_root to_root",
     .find = find_rolled_back,
     .more = emergency,
     .summary = "record that an earlier version is live again",
     .text =
         "A rollback replaces one live version. If several are live, --from selects the one to "
         "replace.\n\nThe target is the version that was live before, unless --to names "
         "another. At an endpoint that has served several versions at once, it is the previous "
         "version of the same model that was not itself rolled back. If that version may not "
         "run, "
         "the newest earlier one of the same model that may run is preferred. The target must "
         "have been "
         "approved for the environment, and must not be revoked or in quarantine.",
     .example = "--endpoint=scoring-eu --cause=safety"},
    {.name = "deploy retire",
     .type = EVENT_DEPLOYMENT_RETIRED,
     .filled = "deployment manifest_root",
     .more = retired,
     .take = take_version,
     .find = find_retired,
     .summary = "record that a version is no longer live",
     .text = "If several versions are live, --version or --root names the one to remove. They "
             "can also name an artifact that was only observed at the endpoint (from feature "
             "level 4 on).",
     .example = "--endpoint=scoring-eu"},
    {.name = "observe",
     .type = EVENT_DEPLOYMENT_OBSERVED,
     .filled = "observed_ms",
     .take = take_observed,
     .find = find_observed,
     .summary = "record which artifact an endpoint serves",
     .text =
         "--root is the directory that is served, or its manifest root as computed there "
         "with 'tally adapter root'.\n\nThe observation replaces the endpoint's earlier "
         "observations. With --add it is kept beside them, up to 1,024 (from feature level "
         "4 on).\n\nFrom feature level 5 on, --replica names one server process. The "
         "command then changes only that replica's observations, and records nothing if they "
         "would stay the same. --stopped ends the observation of --root, or without --root "
         "all observations of the replica, such as one that is gone for good. No deployment "
         "changes.",
     .example = "--endpoint=scoring-eu --method=files --root=/srv/model"},
    {.name = "monitor",
     .type = EVENT_MONITORING_REPORTED,
     .filled = "manifest_root to_ms outcome",
     .more = monitored,
     .take = take_monitoring,
     .find = find_monitored,
     .summary = "record the result of monitoring an endpoint over a period",
     .text = "The report is about the live version. If several are live, --version or --root "
             "selects one. The period ends at the current time, unless --to gives its end.\n\n"
             "Without --metrics, the metrics are read from the report if it is a result file, "
             "as in 'tally evaluate'. Without --outcome, the outcome is 'measured', and the "
             "policy's thresholds decide.",
     .example = "--endpoint=scoring-eu --kind=drift --outcome=within --from=-1d "
                "--report=drift.json --metrics=psi=0.04"},
    {.name = "anchor",
     .type = EVENT_OPLOG_ANCHORED,
     .filled = "to_ms previous_root",
     .find = find_previous_segment,
     .summary = "record the hash of a segment of an operational log",
     .text = "The log itself stays off the ledger. Segments of the same kind form a chain, and "
             "the command finds the previous segment automatically.",
     .example = "--endpoint=scoring-eu --kind=inference --root=./log-2026-03 --from=-30d "
                "--entries-count=9120"},
    {0},
};
