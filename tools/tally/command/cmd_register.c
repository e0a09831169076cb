#include "command/commands.h"
#include "submit/signers.h"
#include "submit/submit_workflow.h"

static enum tally_err run(struct cli *cli)
{
    struct submit_workflow made;
    enum tally_err err = submit_workflow_open(cli, &workflow_register, &made);

    if (err == TALLY_OK)
        err = signers_append(&made.submit, EVENT_VERSION_REGISTERED, made.run.event);
    submit_workflow_close(&made);
    return err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_KEY("secret key of the author"),
    SIGNERS_WITH,
    {.name = "model",
     .type = CLI_TEXT,
     .required = true,
     .argument = "M",
     .text = "model that the adapter is a version of"},
    {.name = "version",
     .type = CLI_TEXT,
     .required = true,
     .argument = "V",
     .text = "its version"},
    {.name = "base",
     .type = CLI_TEXT,
     .argument = "base/NAME",
     .text = "registered base model that it was trained on; required"},
    {.name = "trained-on",
     .type = CLI_TEXT,
     .argument = "DATASET[,...]",
     .text = "registered data sets that it was trained on"},
    {.name = "merges",
     .type = CLI_TEXT,
     .argument = "MODEL/VERSION[,...]",
     .text = "registered versions that were merged into it; implies the kind merge"},
    {.name = "quantises",
     .type = CLI_TEXT,
     .argument = "MODEL/VERSION",
     .text = "registered version that it is a quantised copy of; implies the kind quantised"},
    {.name = "run",
     .type = CLI_TEXT,
     .argument = "RUN",
     .text = "the training run of the model that made it, which must be completed"},
    {.name = "kind",
     .type = CLI_TEXT,
     .argument = "KIND",
     .text = "adapter, full, merge, quantised or distilled (default: what the files show)"},
    {.name = "any-files",
     .type = CLI_FLAG,
     .text = "take DIR as it is, also when files seem to be missing: the record is for good"},
    SUBMIT_RECEIPT,
    SUBMIT_ACK,
    SUBMIT_TRUST,
    SUBMIT_DENIAL,
    CLI_CA,
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID,
     "a name, no registered base, or files that no adapter may have or that are "
     "missing: what mends it is said"},
    {TALLY_E_MALFORMED,
     "adapter_config.json is no JSON object, or a file of weights is damaged"},
    {TALLY_E_NOT_FOUND, "the base model or another input is not registered, or no file in DIR"},
    {TALLY_E_TIMEOUT, "the outcome is unknown; run the same command again"},
    {TALLY_E_CONFLICT, "FILE.pending holds another event"},
    {TALLY_E_QUORUM, "recorded; too few cosignatures for the trust file came in time"},
    SUBMIT_DENIED,
    {TALLY_E_UNKNOWN_KEY, "refused: the key is not enrolled"},
    {TALLY_E_TOO_LARGE, "adapter_config.json"},
    {TALLY_E_SIGNERS, "signatures are missing; FILE.pending goes to who must sign next"},
};
const struct cli_command command_register = {
    .name = "register",
    .arguments = "DIR",
    .arguments_min = 1,
    .arguments_max = 1,
    .options = options,
    .options_count = CLI_COUNT(options),
    .summary = "record an adapter directory as a version of a model, and get its receipt",
    .description =
        "Computes the manifest root of DIR, reads what 'tally adapter show' shows of it, and "
        "appends version.registered for model/M/version/V, with the view of its configuration "
        "and a flag if some file can run code when it is loaded.\n\n"
        "The files show whether DIR is an adapter or a whole model; --kind says how that came "
        "to be, and may not deny what they show.\n\n"
        "A merge or a quantised copy inherits the findings and inputs of the versions that "
        "--merges or --quantises names. A merge without a source version is recorded, but the "
        "default policy keeps it out of production.\n\n"
        "The base model must be registered, since a name or a path does not say which bytes "
        "it was trained on. What the configuration calls it is kept as a hint, shown beside "
        "the chosen one, with a warning if they look like two models.\n\n"
        "The receipt, FILE.pending and repeated runs work as in 'tally append'.",
    .examples = "tally register --cluster=tls+tcp://10.0.0.1:7500 --ca=nodes.pem --key=alice "
                "--trust=acme.trust --model=credit-scorer --version=7 "
                "--base=base/tiny-llama-1.1b --out=v7.tlog-proof ./credit-scorer-lora",
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run,
};
