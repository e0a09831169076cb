#include "command/everyday/recording.h"

#include <string.h>
#include <tally/replica.h>

#include "base/os/saved_context.h"
#include "base/text/text.h"
#include "command/options.h"

/* An observation states files, which a version's name or a model under any prompt lacks. */
static bool knows_files(const struct cli *cli)
{
    return (cli->arguments[0] != nullptr || cli_any(cli, "store", "root", "roots", "hosted")) &&
           !cli_flag(cli, "any-prompt");
}

/* Returns false if the context is not a gate's. */
static bool read_context(struct cli *cli, struct recording *recording)
{
    struct observer_options *options = &recording->options;
    struct tally_replica_settings settings;
    const enum tally_err err = tally_replica_settings_find(
        cli->saved == nullptr ? SAVED_CONTEXT_NONE : cli->saved->folder, nullptr,
        options->endpoint, &settings, &recording->why_not);

    if (err == TALLY_E_NOT_FOUND && cli_flag(cli, "quiet")) recording->why_not.text[0] = '\0';
    if (err != TALLY_OK) return err != TALLY_E_NOT_FOUND;
    if (!knows_files(cli)) {
        tally_diag_set(&recording->why_not, "it is not given the artifact's files or root");
        return true;
    }
    if (tally_replica_is_left_to_exec(cli->arguments[0])) return true;
    options->by_context = true;
    options->endpoint = settings.endpoint;
    options->environment = cli_text(cli, "environment");
    options->key_file = settings.key_file;
    options->server = settings.server;
    if (options->replica == nullptr) options->replica = settings.name;
    return true;
}

enum tally_err recording_read(struct cli *cli, struct recording *ret_recording)
{
    char buffer[16];
    const char *variable = text_variable("TALLY_OBSERVE_TOLERATED", buffer, sizeof buffer);
    const char *needs_key = cli_first_given(cli, "replica", "observe-tolerated");

    *ret_recording = (struct recording){
        .options = {.cluster = options_cluster(cli),
                    .key_file = cli_text_if_any(cli, "key"),
                    .endpoint = cli_text(cli, "endpoint"),
                    .replica = cli_text_if_any(cli, "replica")},
        .observes_tolerated = cli_any(cli, "observe-tolerated") || text_same(variable, "1")};
    if (cli_any(cli, "key") && !cli_flag(cli, "endpoint"))
        return cli_invalid(cli,
                           "--key records what an endpoint serves; give --endpoint instead of "
                           "--environment");
    if (!cli_any(cli, "key") && !read_context(cli, ret_recording) && needs_key != nullptr)
        return cli_invalid(cli, "--%s requires --key or a gate's context, which records it",
                           needs_key);
    if (variable != nullptr && cli_has(cli, "observe-tolerated") &&
        !text_word_in("0 1", variable, strlen(variable)))
        return cli_invalid(cli, "TALLY_OBSERVE_TOLERATED is '%s'; set it to 0 or 1", variable);
    return TALLY_OK;
}

enum tally_err recording_open(struct cli *cli, struct recording *recording,
                              struct observer **ret_observer)
{
    struct tally_diag diag = {""};

    *ret_observer = nullptr;
    if (recording->options.key_file == nullptr) return TALLY_OK;
    const enum tally_err err =
        observer_open(cli->output, &recording->options, ret_observer, &diag);

    if (err == TALLY_OK || !recording->options.by_context) return cli_status(cli, err, &diag);
    recording->why_not = diag;
    return TALLY_OK;
}

void recording_tell(struct cli *cli, struct recording *recording)
{
    if (recording->why_not.text[0] != '\0')
        cli_note(cli, OBSERVER_RECORDS_NOTHING, recording->why_not.text);
    recording->why_not.text[0] = '\0';
}
