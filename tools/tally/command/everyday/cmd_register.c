#include <jansson.h>

#include "client/workflow/register/contents.h"
#include "client/workflow/register/prompts.h"
#include "command/options.h"
#include "command/workflow_command.h"

static enum tally_err run(struct cli *cli)
{
    for (uint32_t yields = 0;; yields++) {
        struct submit_workflow made;
        enum tally_err err = submit_workflow_open(cli, &workflow_register, 0, yields, &made);

        if (err == TALLY_OK)
            err = made.run.repeated != NULL
                      ? submit_workflow_unchanged(cli, &made)
                      : signers_append(&made.submit, EVENT_VERSION_REGISTERED,
                                       json_incref(made.run.event));
        submit_workflow_close(&made);
        if (!made.submit.yielded) return err;
    }
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_KEY,
    SIGNERS_WITH,
    OPTION_TEXT("model", "M", "model to register the version under", .required = true),
    OPTION_TEXT("version", "V", "name of the new version", .required = true),
    OPTION_TEXT(
        "base", "NAME|DIR",
        "registered base model that the version was trained on, as NAME, its hub id or the "
        "path of its directory, such as ./llama; required unless all source versions "
        "have the same base"),
    OPTION_TEXT(
        "hosted", "PROVIDER:ID",
        "identifier of a model that runs at a provider, such as "
        "openai:ft:gpt-4o-mini:acme::abc; DIR is then optional, and holds its prompts and "
        "settings"),
    OPTION_TEXT("trained-on", "DATASET[,...]",
                "registered data sets that the version was trained on"),
    OPTION_TEXT("merges", "MODEL/VERSION[,...]",
                "registered versions that were merged into this one; implies --kind=merge"),
    OPTION_TEXT(
        "quantises", "MODEL/VERSION",
        "registered version of which this is a quantised copy; implies --kind=quantised"),
    OPTION_TEXT("converts", "MODEL/VERSION",
                "registered version that was converted to this format, such as GGUF or ONNX; "
                "it supplies the base, the kind and the inputs"),
    OPTION_TEXT(
        PROMPTS_OPTION, PROMPTS_ARGUMENT,
        "DIR holds only prompts and settings for the weights of this registered version "
        "or base; replaces --base"),
    OPTION_TEXT("run", "RUN",
                "training run that produced the version; it must belong to the model and be "
                "completed"),
    OPTION_TEXT("authors", "PRINCIPAL[,...]",
                "up to 8 registered principals who count as further authors without signing, "
                "such as the person who started the job; needs feature level 8"),
    OPTION_TEXT(
        "kind", "KIND",
        "adapter, full, merge, quantised or distilled (default: detected from the files)"),
    OPTION_FLAG("any-files",
                "register DIR even if files appear to be missing; a registration is permanent"),
    OPTION_TEXT("withhold", CONTENTS_WITHHOLD_ARGUMENT, CONTENTS_WITHHOLD_TEXT),
    OPTION_TEXT(CONTENTS_EXEMPT, CONTENTS_WITHHOLD_ARGUMENT, CONTENTS_EXEMPT_TEXT),
    WORKFLOW_ONCE,
    CLI_DOCUMENTS,
    STORE_CREDENTIALS,
    SUBMIT_OPTIONS,
    SUBMIT_DRY_RUN,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID,
     "a name is invalid, no registered base model was given, or DIR contains files that are "
     "not allowed or lacks required ones; the message gives the remedy"},
    {TALLY_E_MALFORMED,
     "adapter_config.json is not a JSON object, or a weights file is damaged"},
    {TALLY_E_NOT_FOUND,
     "the base model or another input is not registered, or DIR contains no files"},
    SUBMIT_TIMED_OUT,
    {TALLY_E_CONFLICT, "FILE.pending contains a different event"},
    SUBMIT_NOT_COSIGNED,
    SUBMIT_DENIED,
    {TALLY_E_UNKNOWN_KEY, "the event was refused because the key is not enrolled"},
    {TALLY_E_TOO_LARGE, "adapter_config.json is too large"},
    {TALLY_E_SIGNERS,
     "signatures are missing, and the output names the signers' command; or you "
     "declined to sign at a terminal"},
};
const struct cli_command command_register = {
    .name = "register",
    .arguments = "[DIR]",
    CLI_OPTIONS(options),
    .summary = "register an adapter or model directory as a version of a model",
    .description =
        "Computes the manifest root of DIR, inspects the files as 'tally adapter show' does, "
        "records a version.registered event for model/M/version/V, and saves the receipt. The "
        "event includes a summary of the configuration, and a flag if any file can run code "
        "when it is loaded.\n\n"
        "The command detects from the files whether DIR is an adapter or a whole model. --kind "
        "states how it was produced, and must not contradict the files.\n\n"
        "A version inherits the findings and inputs of the source versions that --converts, "
        "--merges or --quantises names. A merge without a source version is recorded, but the "
        "default policy keeps it out of production.\n\n"
        "If hashes prove that DIR has the output of a training run, or the weights of a "
        "version "
        "with sources, the command declares those inputs. If a link is only likely, it asks at "
        "a terminal, and otherwise warns.\n\n"
        "With --prompts-for, DIR needs no copy of the weights. The version inherits their "
        "findings and risk tier, and 'tally check' takes them as --base. Of an Ollama "
        "model that has exactly these weights, it registers only the other layers.\n\n"
        "DIR may also be one .gguf file, or ollama:NAME for a model in Ollama's store.\n\n"
        "The base model must be registered, because a name or a path does not identify the "
        "artifact that was used in training. If --base is a directory, the command hashes it, "
        "and uses the base that was registered with the same files. A value that is a valid "
        "name or begins with base/ is never read as a directory. The base model name in the "
        "configuration is recorded as a hint. The command prints it next to the base that you "
        "chose, and warns if the two appear to be different models.\n\n"
        "The command puts the lists of files and tensors and the small text files, such as "
        "prompts, templates, settings and code, into the document store, so that approvers see "
        "what changes. It names the text files; --dry-run names them and stores nothing. "
        "--withhold keeps a confidential file out.\n\n"
        "If DIR has a README.md, the command puts it into the document store as the model "
        "card, which 'tally pending' shows to approvers. This is not an attestation: a policy "
        "that requires model_card evidence still needs 'tally attest'.\n\n"
        "The receipt, FILE.pending and retries work as in 'tally append'.",
    .examples = "tally register credit-scorer/7 --base=tiny-llama-1.1b ./credit-scorer-lora",
    CLI_EXITS(exits),
    .run = run,
};
