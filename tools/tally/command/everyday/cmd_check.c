/* `tally check` reports whether an artifact may run in an environment. */
#include <ctype.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "base/count.h"
#include "base/os/disk.h"
#include "base/scoped.h"
#include "cli/cli.h"
#include "command/everyday/follow.h"
#include "command/everyday/recording.h"
#include "command/everyday/roots_file.h"
#include "gate/supervisor/supervisor.h"

enum { TURN_MS = 500 }; /* how soon a change of the mode is noticed; a no is noticed at once */

static const int ending_signals[] = {SIGHUP, SIGINT, SIGTERM};
static atomic_int deferred_signal; /* the one that has arrived, or 0 */

static void defer_signal(int number)
{
    deferred_signal = number;
}

/* Lets the watch record its end first. A second signal of the same kind acts at once. */
static void defer_signals(void)
{
    const struct sigaction deferred = {.sa_handler = defer_signal,
                                       .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    struct sigaction present;

    for (size_t i = 0; i < COUNT(ending_signals); i++)
        if (sigaction(ending_signals[i], NULL, &present) == 0 && present.sa_handler != SIG_IGN)
            (void)sigaction(ending_signals[i], &deferred, NULL);
}

/* Returns the status of the block, or TALLY_OK after a signal. */
static enum tally_err keep_watching(struct follow *follow, struct recording *recording,
                                    struct observer *observer)
{
    if (observer != NULL) defer_signals();
    for (uint32_t wait_ms = 0; deferred_signal == 0; wait_ms = TURN_MS) {
        if (!follow_next(follow, wait_ms)) {
            observer_set_mode(observer, follow->mode);
            if (follow_has_seen_changes(follow) && cli_flag(follow->check.cli, "roots"))
                roots_file_outdate(follow->check.cli, cli_text(follow->check.cli, "roots"));
            return follow_report(follow);
        }
        recording_tell(follow->check.cli, recording);
        follow_observe(follow, observer, recording->observes_tolerated);
    }
    return TALLY_OK;
}

static enum tally_err watch(struct cli *cli)
{
    struct observer *observer = NULL;
    struct recording recording;
    struct follow follow;

    supervisor_default_signals();
    TRY(recording_read(cli, &recording));
    enum tally_err err = follow_open(cli, cli_flag(cli, "gate"), &follow);

    if (err == TALLY_OK) err = follow_check(&follow);
    if (err == TALLY_OK) err = recording_open(cli, &recording, &observer);
    if (err == TALLY_OK) err = keep_watching(&follow, &recording, observer);
    /* After a no, the exit tells a wrapper to stop the model. */
    const bool observer_closed = observer_close(
        observer, err == TALLY_OK ? OBSERVER_CLOSE_MS : OBSERVER_URGENT_CLOSE_MS);
    const bool closed = follow_close(&follow) && observer_closed;

    if (err == TALLY_OK) {
        (void)raise(deferred_signal);
        _exit(128 + deferred_signal); /* PID 1 survives its own signals */
    }
    if (!closed) _exit((int)err);
    return err;
}

static enum tally_err check_once(struct cli *cli)
{
    struct check_use use = {.watches = false};
    struct check check;
    enum tally_err err =
        cli_flag(cli, "gate") ? check_open_switch(cli, &use.mode_switch) : TALLY_OK;

    if (err != TALLY_OK) return err;
    err = check_run(cli, cli->arguments[0], use, &check);
    if (err == TALLY_OK && check.assessment.outcome != TALLY_OUTCOME_YES)
        check_print_tolerated(cli, check.mode, &check.assessment);
    check_close(&check);
    tally_switch_close(use.mode_switch);
    return err;
}

static enum tally_err run_check(struct cli *cli)
{
    const char *directory = cli->arguments[0];

    if (cli_any(cli, "enforcement", "enforcement-file") && !cli_flag(cli, "gate"))
        return cli_invalid(cli, "a mode never changes the answer of a check; add --gate if the "
                                "exit status is to say whether to run the artifact");
    if (cli_flag(cli, "monitoring") && !cli_flag(cli, "watch"))
        return cli_invalid(cli, "--monitoring requires --watch");
    if (cli_flag(cli, "watch")) return watch(cli);
    const enum tally_err err = check_once(cli);

    if (err == TALLY_E_NOT_FOUND && directory != NULL && !cli_flag(cli, "version") &&
        isalnum((unsigned char)directory[0]) && strchr(directory, '/') != NULL &&
        !disk_exists(directory))
        cli_note(cli, "a single argument is always DIR; to check a version without reading its "
                      "files, use --version=MODEL/VERSION");
    return err;
}

static const struct cli_option check_options[] = {
    CHECK_OPTIONS,
    OPTION_TEXT("save-roots", "FILE",
                "if the answer is yes, write the roots of DIR and --base for a later --roots; "
                "exits with 30 if a loader could use files that they do not cover"),
    OPTION_TEXT("report-roots", "FILE",
                "with --save-roots, also write the roots without the weight digests, which may "
                "not fit into a container's termination message"),
    OPTION_TEXT("roots", "FILE",
                "check the artifact and the base that --save-roots wrote, without reading "
                "them; --watch follows DIR and --base for changes"),
    OPTION_FLAG("watch", "keep running while the answer is yes, check changed files again, and "
                         "exit with the status of the first no"),
    MONITORING_OPTION("with --watch: "),
    OPTION_FLAG("gate", "print the same answer, but go on and exit with 0 if the enforcement "
                        "mode tolerates the lack of a yes"),
    ENFORCEMENT_OPTIONS("with --gate: "),
};
static const struct cli_exit check_exits[] = {CHECK_FIRST_EXITS, CHECK_EXITS};
const struct cli_command command_check = {
    .name = "check",
    .arguments = "[DIR]",
    CLI_OPTIONS(check_options),
    .summary = "check whether an artifact may run in an environment",
    .description =
        "Checks whether the artifact (a model's files) in DIR may currently run in an "
        "environment. Use it by hand, in deployment scripts or in init containers. The "
        "artifact is identified by its content, so no model name is needed. Exit status 0 "
        "means yes, and 20 to 23 and 27 to 30 mean no. Any other status means that the check "
        "could not be completed, and the artifact should not run.\n\n"
        "A yes needs a trust file, against which its proof is verified, with the cosignatures "
        "of "
        "any outside witnesses. The answer ends with a line 'verified' or 'unverified'. A yes "
        "lists "
        "its warnings, each on a line that begins with 'but', and the time at which it "
        "expires.\n\n"
        "An adapter is approved for one base model, which the answer names. With --base, the "
        "answer is no for any other base. With --copy, --save-roots, --gate or --watch, the "
        "base "
        "is always checked; it defaults to the one that the adapter's configuration names. "
        "With --hosted, the artifact is a model at a provider "
        "together with the prompts and settings in DIR.\n\n"
        "A process that can write to DIR could change the files between the check and the "
        "load. To prevent this, have model servers load the copy that --copy makes.\n\n"
        "Under a gate's context ('tally help join'), --watch records that the artifact runs. "
        "docs/reference/check.md describes proofs, caches and watches.",
    .examples =
        "tally check --environment=production ./credit-scorer-lora\n"
        "tally check --environment=production --copy=/models/scorer ./credit-scorer-lora\n"
        "tally check credit-scorer/7 --endpoint=scoring --base=./llama --strict "
        "./credit-scorer-lora\n"
        "tally check --environment=production --version=credit-scorer/7 --quiet",
    CLI_EXITS(check_exits),
    .run = run_check,
};
