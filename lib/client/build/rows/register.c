/* The workflow commands of the help group "Register models and their inputs". */
#include "client/build/defaults/find.h"
#include "client/build/register/contents_take.h"
#include "client/build/rows/rows.h"

static const struct workflow_option run_inputs[] = {
    {.name = "base",
     .required = true,
     .argument = "NAME",
     .text = "the registered base model that the run starts from, or a version as "
             "model/M/version/V"},
    {.name = "trained-on",
     .argument = "DATASET[,...]",
     .text = "registered data sets that the run trains on"},
    {.name = "code", .argument = "NAME", .text = "the registered code that the run executes"},
    {.name = ""},
};

static const struct workflow_option effort[] = {
    {.name = "flop",
     .required = true,
     .argument = "NUMBER",
     .text = "floating-point operations that the run used, such as 1.2e21"},
    {.name = "energy",
     .max = INT64_MAX,
     .argument = "WH",
     .text = "energy in watt-hours, if it was measured"},
    {.name = "duration",
     .argument = "DURATION",
     .text = "how long the run took, such as 3h20m"},
    {.name = ""},
};

static const struct workflow_option base_options[] = {
    {.name = "withhold",
     .argument = CONTENTS_WITHHOLD_ARGUMENT,
     .text = CONTENTS_WITHHOLD_TEXT},
    {.name = ""},
};

const struct workflow workflow_rows_register[] = {
    {.name = "base register",
     .type = EVENT_BASE_MODEL_REGISTERED,
     .found = "files_root",
     .filled = "name",
     .more = base_options,
     .find = find_name,
     .next = "tally register --model=MODEL --version=VERSION --base={subject} ADAPTER_DIR",
     .summary = "register a base model by its manifest root",
     .text = "DIR may also be a hub id, ORG/NAME[@REVISION], of a model in the local Hugging "
             "Face cache. The command downloads nothing, and refuses an unfinished download. "
             "With --hosted, the base is a model at a provider, and needs no DIR.",
     .example = "--base=tiny-llama-1.1b --name=TinyLlama/TinyLlama-1.1B --licence=apache-2.0 "
                "./tiny-llama"},
    {.name = "dataset register",
     .type = EVENT_DATASET_REGISTERED,
     .filled = "name",
     .find = find_name,
     .summary = "register a data set by its manifest root",
     .text = "DIR may also be one file, which counts as a directory with only that "
             "file.\n\nFrom feature level 5 on, a data set inherits the withdrawals and "
             "quarantines of every data set that has one of its data files. The command finds "
             "these itself, and prints them. Use --derived-from for data that were filtered, "
             "converted or otherwise changed. Separate several names with commas.",
     .example = "--dataset=loans-2025 --licence=cc-by-4.0 ./loans"},
    {.name = "code register",
     .type = EVENT_CODE_REGISTERED,
     .filled = "name",
     .find = find_name,
     .summary = "register training or evaluation code by its manifest root",
     .text = "",
     .example = "--code=trainer-1.2 --revision=8b1f2c ./trainer"},
    {.name = "model create",
     .type = EVENT_MODEL_CREATED,
     .filled = "name",
     .find = find_name,
     .next = "tally register --model={model} --version=1 --base=NAME ADAPTER_DIR",
     .summary = "create a model, with an owner and a risk tier",
     .text = "",
     .example = "--model=credit-scorer --owner=p7f3 --risk-tier=high"},
    {.name = "model update",
     .type = EVENT_MODEL_UPDATED,
     .summary = "change the owner or the risk tier of a model",
     .text = "An omitted option keeps its current value.",
     .example = "--model=credit-scorer --owner=p9a1"},
    {.name = "model archive",
     .type = EVENT_MODEL_ARCHIVED,
     .summary = "archive a model, so that nothing new can be registered under it",
     .text = "This cannot be undone.",
     .example = "--model=credit-scorer --cause=replaced --successor=credit-scorer-2"},
    {.name = "change request",
     .type = EVENT_CHANGE_REQUESTED,
     .summary = "request a change to a model",
     .text = "The rationale stays off the ledger; its SHA-256 is recorded.",
     .example = "--request=2026-4 --model=credit-scorer --kind=new-data --rationale=why.md"},
    {.name = "run start",
     .type = EVENT_RUN_STARTED,
     .more = run_inputs,
     .find = find_run_inputs,
     .next = "tally run complete --run={run}, or tally run fail",
     .summary = "record the start of a training run, with its base and data sets",
     .text = "",
     .example = "--run=credit-scorer/r12 --base=tiny-llama-1.1b --trained-on=loans-2025 "
                "--method=lora --hyper-parameters=config.yaml --seed=42"},
    {.name = "run complete",
     .type = EVENT_RUN_COMPLETED,
     .found = "effort",
     .more = effort,
     .find = find_effort,
     .next = "tally register --run={run} registers the output as a version",
     .summary = "record the output of a training run and the compute that it used",
     .text = "",
     .example =
         "--run=credit-scorer/r12 --output-root=./adapter --flop=1.2e18 --duration=3h20m"},
    {.name = "run fail",
     .type = EVENT_RUN_FAILED,
     .found = "effort",
     .more = effort,
     .find = find_effort,
     .summary = "record that a training run ended without a result",
     .text = "The compute that the run used is still counted.",
     .example = "--run=credit-scorer/r12 --cause=diverged --flop=3e17"},
    {0},
};
