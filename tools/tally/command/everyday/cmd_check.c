/* The command 'tally check', which reports whether an artifact may run in an environment. */
#include "cli/cli.h"
#include "command/everyday/follow.h"
#include "server/supervisor/supervisor.h"

enum { WAIT_MS = 60 * 60 * 1000 }; /* between two looks at the expiry of credentials */

static enum tally_err watch(struct cli *cli)
{
    struct follow follow;

    supervisor_default_signals();
    enum tally_err err = follow_open(cli, &follow);
    while (err == TALLY_OK)
        if (!follow_next(&follow, WAIT_MS)) err = follow_report(&follow);
    follow_close(&follow);
    return err;
}

static enum tally_err run(struct cli *cli)
{
    struct check check;

    if (cli_flag(cli, "watch")) return watch(cli);
    const enum tally_err err =
        check_run(cli, cli->arguments_count > 0 ? cli->arguments[0] : NULL, false, &check);

    check_close(&check);
    return err;
}

static const struct cli_option options[] = {
    CHECK_OPTIONS,
    OPTION_TEXT("save-roots", "FILE",
                "if the answer is yes, write the roots of DIR and --base for a later --roots; "
                "exits with 30 if a loader could use files that they do not cover"),
    OPTION_TEXT("report-roots", "FILE",
                "with --save-roots, also write the roots without the weight digests, which may "
                "not fit into a container's termination message"),
    OPTION_TEXT(
        "roots", "FILE",
        "check the artifact and the base that --save-roots wrote, without reading them"),
    OPTION_FLAG(
        "watch",
        "keep running while the answer is yes, and exit with the status of the first no"),
};
static const struct cli_exit exits[] = {CHECK_EXITS};
const struct cli_command command_check = {
    .name = "check",
    .arguments = "[DIR]",
    CLI_OPTIONS(options),
    .summary = "check whether an artifact may run in an environment",
    .description =
        "Checks whether the artifact (a model's files) in DIR may currently run in an "
        "environment. Use it by hand, in deployment scripts or in init containers. The "
        "artifact is identified by its content, so no model name is needed. Exit status 0 "
        "means yes, and 20 to 23 and 27 to 30 mean no. Any other status means that the check "
        "could not be completed, and the artifact should not run.\n\n"
        "Any node answers, after it has caught up with the leader, so the answer reflects even "
        "a revocation that has just been recorded. A node's no is final. A yes needs a status "
        "proof that satisfies the trust file. Without a trust file, or if an older trust file "
        "allows it, the command accepts a yes that it cannot verify. The answer ends with a "
        "line 'verified' or 'unverified'. With --out, the command also writes the proof, with "
        "which anyone can verify the answer as of that time.\n\n"
        "If the trust file requires outside witnesses, a yes also needs a status proof that "
        "they cosigned, from the tile server that the file names. The command waits for it "
        "until the timeout. A no needs no witness.\n\n"
        "With --cache, a server can start while the ledger is down. If no node answers before "
        "the timeout, the command verifies the cached status proof again, answers from it and "
        "reports its age. A cached yes cannot show a later revocation, so --max-age limits its "
        "age. A no replaces every older yes for the same artifact and environment. The option "
        "requires DIR, --root, --roots or --hosted.\n\n"
        "With --hosted, the artifact is a model at a provider together with the prompts and "
        "settings in DIR. Without DIR, only a version that has no files matches, unless "
        "--any-prompt is given.\n\n"
        "With --watch, the command prints the yes and each change of it, and never exits with "
        "0. It ends at the first no, or when no node has confirmed the yes for --max-age. With "
        "--json, each answer is one line. 'tally exec' also stops a server then.\n\n"
        "A process that can write to DIR could change the files between the check and the "
        "load. To prevent this, use --copy with a directory that only this command writes to, "
        "and have servers load the copy. If the copy already exists, the command verifies "
        "it.\n\n"
        "An adapter is approved for one base model, which the answer names. With --base, the "
        "answer is no for any other base. If there is no such path, --base=NAME names a "
        "registered base, unless --quiet, --strict, --copy, --cache or --watch is given. No "
        "files of "
        "the base are read "
        "then, and the answer says so. A yes also lists its warnings, each on a line that "
        "begins with 'but', and the time at which it expires. If DIR is not registered but its "
        "weights are, the answer names the version with those weights and the files that "
        "differ.",
    .examples =
        "tally check --environment=production ./credit-scorer-lora\n"
        "tally check --environment=production --copy=/models/scorer ./credit-scorer-lora\n"
        "tally check --endpoint=scoring --base=./llama --strict ./credit-scorer-lora\n"
        "tally check --environment=production --version=credit-scorer/7 --quiet",
    CLI_EXITS(exits),
    .run = run,
};
