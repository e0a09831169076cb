/* `tally cluster recover`: audits the longest copy of the log, has the root keys sign its
 * recovery, and writes the files from which a new cluster continues the ledger.
 *
 * The holders of the root keys may sign on different machines. Until all have signed, the
 * event stays in recovery.pending, and a repeated command must reproduce it byte for byte,
 * so that nobody signs for one snapshot and recovers another. The trust file is written only
 * when all have signed. */
#include <jansson.h>

#include "auditor/cluster/publication.h"
#include "auditor/log/audit/audit.h"
#include "auditor/log/export/fork.h"
#include "auditor/log/snapshot_manifest.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "command/options.h"
#include "command/readers/reader_folder.h"
#include "crypto/hash.h"
#include "formats/event/member_line.h"
#include "program/region.h"
#include "submit/recovery_build.h"

/* ---- what the recovery does not carry over --------------------------------------------- */

/* These run after recovery_build_end(). `event` is the ledger.recovered event. */

enum { LOSSES_MAX = NEW_TRUST_LOSSES_MAX + 3 };

static uint32_t list_losses(const struct recovery_build *build,
                            const char *ret_losses[LOSSES_MAX])
{
    uint32_t count = 0;

    for (; count < build->trust.losses_count; count++)
        ret_losses[count] = build->trust.losses[count].text;
    if (publication_is_custom(&build->former, build->past.stolen_keys))
        ret_losses[count++] = "the custom publication policy named former members, so the new "
                              "members have the default one";
    ret_losses[count++] =
        "the nodes' configuration files are not in the snapshot; copy any `leader_priority`, "
        "`readers`, `rate_limits`, `tls` and `watch` settings into the new files before you "
        "start the nodes";
    if (build->reader_authorities.size > 0) return count;
    ret_losses[count++] =
        build->restricted
            ? "reading stays restricted, but changes of its rules after the snapshot are lost; "
              "only --authority keeps them"
            : "the snapshot records no restriction of reading, so anyone can read from a new "
              "node that has no `readers` setting";
    return count;
}

/* Warns if the snapshot's rules for reading will apply. It needs only the audit. */
static void warn_of_readers(const struct recovery_build *build, struct output *output)
{
    if (build->reader_authorities.size > 0) return;
    output_note(
        output,
        "warning: the recovered ledger has the snapshot's rules for reading, as of %s: %s, "
        "start no node from this recovery; delete its files, and repeat the command with "
        "--authority=DIR[,DIR], naming only the authorities that are current",
        OUT_TIME_MS(build->newest_ms),
        build->restricted ? "it is restricted, but admits readers and authorities that were "
                            "revoked or retired later. If there are any"
                          : "it is open to anyone. If reading was restricted later");
}

/* Prints the requirements and settings that the operator must restore. */
static void print_settings(const struct recovery_build *build, struct output *output)
{
    const struct trust *trust = build->trust.trust;
    const char *losses[LOSSES_MAX];
    const uint32_t count = list_losses(build, losses);

    if (trust_outsiders(trust) != 0)
        out_line(output, "outside", "%u of %d witnesses must also cosign, as before",
                 trust_outsiders_needed(trust), __builtin_popcount(trust_outsiders(trust)));
    for (uint32_t i = 0; i < count; i++) out_line(output, "not kept", "%s", losses[i]);
    (void)fputc('\n', output->out);
}

/* Prints nothing if the trust file has no outside witnesses. */
static void print_witnesses(const struct recovery_build *build, const struct event *event,
                            struct output *output)
{
    const struct trust *trust = build->trust.trust;

    if (trust_outsiders(trust) == 0) return;
    (void)fputs(
        "\nPoint the tile server at the new nodes. These outside witnesses cosign nothing "
        "new until\ntheir operators act:\n",
        output->out);
    for (uint32_t i = 0; i < trust->witnesses_count; i++)
        if (!trust_is_member(trust, &trust->witnesses[i].key))
            out_line(output, NULL, "    %s%s%s", trust->witnesses[i].name,
                     trust->witnesses[i].url[0] != '\0' ? " at " : "", trust->witnesses[i].url);
    (void)fputs(
        "The operator of a 'tally witness' waits for its alert 'recovery', confirms this "
        "id with the\nholders of the root keys, runs this command, and restarts the "
        "witness:\n",
        output->out);
    out_line(output, NULL, "    tally witness accept --recovery=%s DIR",
             OUT_HEX(event->hash.bytes));
    (void)fprintf(
        output->out,
        "For any other witness, run 'tally trust update' when the new nodes are up. Its "
        "operator\nreplaces the log's key with the one in that file's `log` line. If "
        "the witness has cosigned\nmore than %llu records, they also reset it to that size "
        "and the root above.\n",
        (unsigned long long)build->size);
}

/* Adds the same facts to the command's result, which may be NULL. */
static void add_steps_json(const struct recovery_build *build, const struct event *event,
                           json_t *object)
{
    const struct trust *trust = build->trust.trust;
    json_t *witnesses = json_array();
    const char *losses[LOSSES_MAX];
    const uint32_t count = list_losses(build, losses);

    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        const struct trust_witness *witness = &trust->witnesses[i];

        if (trust_is_member(trust, &witness->key)) continue;
        out_push_pack(witnesses, "{s:s, s:s?}", "name", witness->name, "url",
                      text_or_null(witness->url));
    }
    out_put(object, "recovery_id", out_json_hash(event->hash.bytes));
    out_put(object, "witnesses", witnesses);
    out_put(object, "witnesses_needed", json_integer(trust_outsiders_needed(trust)));
    out_put(object, "not_kept", out_json_texts(losses, count));
}

struct copy {
    char directory[DISK_PATH_MAX];
    struct source source;
    unsigned long long size; /* of its checkpoint; 0 if that cannot be read */
    enum tally_err err;      /* why it is not verified */
};

struct recover {
    struct cli *cli;
    char genesis_path[DISK_PATH_MAX], trust_path[DISK_PATH_MAX], pending_path[DISK_PATH_MAX];
    uint32_t signers_count;
    struct signer signers[LIMIT_EVENT_SIGNERS];
    size_t copies_count;
    struct copy *copies, *taken;
    struct snapshot_manifest manifest;
    struct recovery_build build;
    struct pending pending;
};

/* ---- the input ------------------------------------------------------------------------- */

static enum tally_err take_paths(struct recover *recover)
{
    const char *directory = cli_text_or(recover->cli, "out", "recovered");
    struct tally_diag diag = {""};

    (void)snprintf(recover->genesis_path, DISK_PATH_MAX, "%s/ledger.genesis", directory);
    (void)snprintf(recover->trust_path, DISK_PATH_MAX, "%s/ledger.trust", directory);
    (void)snprintf(recover->pending_path, DISK_PATH_MAX, "%s/recovery.pending", directory);
    if (disk_exists(recover->genesis_path) || disk_exists(recover->trust_path))
        return cli_failf(
            recover->cli, TALLY_E_CONFLICT,
            "'%s' already contains ledger.genesis or ledger.trust; start the nodes "
            "from it, or give another directory in --out",
            directory);
    return cli_status(recover->cli, export_dir_make(directory, &diag), &diag);
}

_Static_assert((int)CLI_ARGUMENTS_MAX == LIMIT_VOTERS, "each LINE becomes a voter");

static enum tally_err take_members(struct recover *recover)
{
    struct ledger_config *config = &recover->build.config;
    struct tally_diag diag = {""};

    for (uint32_t i = 0; i < recover->cli->arguments_count; i++) {
        struct ledger_member member;

        if (member_line_take(recover->cli->arguments[i], &member, &diag) != TALLY_OK)
            return cli_fail(recover->cli, TALLY_E_INVALID, &diag);
        if (ledger_config_named(config, member.name) != NULL ||
            ledger_config_has_key_of(config, &member))
            return cli_invalid(recover->cli,
                               "the node '%s' has the name or a key of another LINE; list each "
                               "node once",
                               member.name);
        member.voter = true;
        config->members[config->members_count++] = member;
    }
    return TALLY_OK;
}

static enum tally_err take_signers(struct recover *recover, const char *option)
{
    const char *list = cli_text(recover->cli, option);
    enum tally_err err = TALLY_OK;
    char path[DISK_PATH_MAX];

    while (err == TALLY_OK && text_part(&list, path, sizeof path)) {
        if (recover->signers_count == LIMIT_EVENT_SIGNERS)
            return cli_invalid(recover->cli,
                               "--%s lists too many keys; at most %d can sign a recovery",
                               option, LIMIT_EVENT_SIGNERS);
        err = signers_load(recover->cli->output, NULL, option, path,
                           &recover->signers[recover->signers_count++]);
    }
    return err;
}

static enum tally_err take_authorities(struct recover *recover)
{
    const char *folders = cli_text(recover->cli, "authority");
    struct recovery_build *build = &recover->build;
    struct tally_diag diag = {""};

    if (folders == NULL) return TALLY_OK;
    const enum tally_err err =
        reader_folder_public(folders, recover->cli->arena, "a recovery",
                             &build->reader_authorities, &build->revoked_readers, &diag);

    if (err != TALLY_OK) return cli_fail(recover->cli, err, &diag);
    if (build->reader_authorities.size > 0) return TALLY_OK;
    return cli_invalid(recover->cli, "--authority names no directory");
}

/* ---- the copies of the log ------------------------------------------------------------- */

/* The signatures of events are left to the audit of the copy that is taken. A fault of the
 * copy is stored in it. Only a failure of this machine, such as a full disk, is returned. */
static enum tally_err open_copy(struct cli *cli, bool replays, struct copy *copy)
{
    const struct audit_options audit = {.output = cli->output,
                                        .source = &copy->source,
                                        .threads = options_threads(cli),
                                        .skip_signatures = true};
    struct audit_result result = {0};

    copy->source = (struct source){.asked = SOURCE_EARLIER, .latest = true};
    copy->err = options_open_source(cli, source_open_directory, copy->directory, &copy->source);
    copy->size = copy->source.checkpoint.checkpoint.size;
    const enum tally_err err =
        copy->err == TALLY_OK && replays ? audit_run(&audit, &result) : TALLY_OK;

    if (err != TALLY_OK) copy->err = cli_fail(cli, err, &result.diag);
    if (err != TALLY_OK && result.err == TALLY_OK) return err;
    if (copy->err != TALLY_OK)
        cli_note(cli, "warning: the copy '%s' fails verification with the error above",
                 copy->directory);
    return TALLY_OK;
}

/* Only a copy whose checkpoint matches a prefix of the taken log has no further records. */
static enum tally_err check_prefix(struct cli *cli, const struct copy *copy,
                                   const struct copy *taken)
{
    const struct fork_history *history =
        fork_history_of(taken->directory, NULL, taken->size, cli->arena, NULL);
    struct tally_hash root = {{0}};

    if (history == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    if (copy->size > 0 && copy->size <= taken->size) {
        const enum tally_err err = merkle_root_at(&history->tree, copy->size, &root);

        if (err != TALLY_OK) return cli_failf(cli, err, "cannot read '%s'", taken->directory);
        if (hash_equal(&root, &copy->source.checkpoint.checkpoint.root)) return TALLY_OK;
    }
    if (copy->err == TALLY_OK)
        return cli_failf(
            cli, TALLY_E_SPLIT_VIEW,
            "'%s' (%llu records) is not a prefix of '%s' (%llu records); keep both as "
            "evidence. If the ledger was recovered before, leave out the copies with records "
            "that the recovery dropped, even if they are longer",
            copy->directory, copy->size, taken->directory, taken->size);
    if (copy->size > 0)
        cli_note(cli, "the checkpoint of '%s' states %llu records", copy->directory,
                 copy->size);
    cli_note(cli,
             "'%s' may have records that the longest verified copy, '%s' with %llu records, "
             "lacks; correct the error above, or leave that copy out to accept their loss",
             copy->directory, taken->directory, taken->size);
    return copy->err;
}

/* Takes the first of the longest verified copies. One directory may have commas in its name. */
static enum tally_err take_longest(struct recover *recover)
{
    struct cli *cli = recover->cli;
    const char *list = cli_text(cli, "snapshot");
    struct copy *taken = NULL;
    size_t count = 1;

    if (!disk_exists(list))
        for (const char *at = list; *at != '\0'; at++) count += *at == ',';
    struct copy *copies = arena_zalloc(cli->arena, count, sizeof *copies);

    if (copies == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    recover->copies = copies;
    recover->copies_count = count;
    for (struct copy *copy = copies; copy < copies + count; copy++) {
        if (count == 1 || !text_part(&list, copy->directory, DISK_PATH_MAX))
            (void)snprintf(copy->directory, DISK_PATH_MAX, "%s", list);
        if (open_copy(cli, count > 1, copy) != TALLY_OK) return copy->err;
        if (copy->err == TALLY_OK && (taken == NULL || copy->size > taken->size)) taken = copy;
    }
    if (taken == NULL) return copies[0].err;
    enum tally_err err = TALLY_OK;

    for (const struct copy *copy = copies; copy < copies + count && err == TALLY_OK; copy++)
        if (copy != taken) err = check_prefix(cli, copy, taken);
    recover->taken = taken;
    return err;
}

/* Takes the tail that reaches furthest beyond the taken copy. It may be another copy's. */
static enum tally_err take_tail(struct recover *recover)
{
    struct snapshot_tail *longest = &recover->build.tail;
    const char *owner = "";

    for (size_t i = 0; i < recover->copies_count; i++) {
        const struct copy *copy = &recover->copies[i];
        struct tally_diag diag = {""};
        struct snapshot_tail tail;
        const enum tally_err err = snapshot_tail_read(
            copy->directory, &copy->source.checkpoint.checkpoint, recover->taken->size,
            recover->taken->source.arena, &tail, &diag);

        if (err != TALLY_OK) return cli_fail(recover->cli, err, &diag);
        if (bytes_begin_with(longest->records, tail.records)) continue;
        if (!bytes_begin_with(tail.records, longest->records))
            return cli_failf(recover->cli, TALLY_E_SPLIT_VIEW,
                             "'%s/tail' and '%s/tail' have different records; keep both as "
                             "evidence, and leave out the copy that you do not trust",
                             owner, copy->directory);
        *longest = tail;
        owner = copy->directory;
    }
    return TALLY_OK;
}

/* ---- the event ------------------------------------------------------------------------- */

/* A repeated command continues with the event of the first run, which it must reproduce. */
static enum tally_err resume_event(struct recover *recover, struct tally_diag *diag)
{
    const struct event *event = &recover->pending.event;
    struct arena *arena = recover->taken->source.arena;
    struct tally_hash ids[LIMIT_EVENT_SIGNERS];
    struct pending again = {0};
    enum tally_err err = pending_read(recover->pending_path, arena, &recover->pending, diag);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < event->signers_count; i++) ids[i] = event->signers[i].key_id;
    if (event->claimed_time_ms > recover->build.newest_ms)
        err = recovery_build_event(&recover->build, event->claimed_time_ms, ids,
                                   event->signers_count, &again, diag);
    if (err != TALLY_OK || bytes_equal(again.event.bytes, event->bytes)) return err;
    return fail(diag, TALLY_E_CONFLICT,
                "'%.100s' was made for another snapshot, other nodes or other readers; "
                "repeat the first "
                "command exactly, or remove the file to start again",
                recover->pending_path);
}

static enum tally_err sign_event(struct recover *recover, struct tally_diag *diag)
{
    struct tally_hash ids[LIMIT_EVENT_SIGNERS];

    for (uint32_t i = 0; i < recover->signers_count; i++)
        pubkey_id(pubkey_unwrap(recover->signers[i].public_key.bytes), &ids[i]);
    enum tally_err err =
        disk_exists(recover->pending_path)
            ? resume_event(recover, diag)
            : recovery_build_event(&recover->build, clock_wall_ms(), ids,
                                   recover->signers_count, &recover->pending, diag);

    for (uint32_t i = 0; i < recover->signers_count && err == TALLY_OK; i++)
        if (recover->signers[i].signs_now)
            err = pending_sign(&recover->pending, &recover->signers[i].key.signer, NULL, diag);
    if (err != TALLY_OK || recover->pending.signers_count > 0) return err;
    return fail(diag, TALLY_E_SIGNERS,
                "--key and --with name only public keys, but a recovery begins with a "
                "signature; give one secret root key in --key");
}

/* ---- the output ------------------------------------------------------------------------ */

static enum tally_err print_json(struct recover *recover, bool complete, const char *urls,
                                 json_t *sites)
{
    const struct recovery_build *build = &recover->build;
    json_t *members = json_array(), *copies = json_array();

    for (size_t i = 0; i < recover->copies_count; i++) {
        const struct copy *copy = &recover->copies[i];

        out_push_pack(copies, "{s:o?, s:o, s:b, s:b}", "directory",
                      json_string(copy->directory), "size", out_json_number(copy->size),
                      "verified", copy->err == TALLY_OK, "taken", copy == recover->taken);
    }
    for (uint32_t i = 0; i < build->config.members_count; i++)
        out_push_pack(members, "{s:i, s:s}", "id", (int)build->config.members[i].id, "name",
                      build->config.members[i].name);
    json_t *object = json_pack(
        "{s:b, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:s, s:s*, s:s*, s:s*, s:o, s:b}", "complete",
        complete, "name", build->past.name, "ledger_id", out_json_hash(build->ledger_id.bytes),
        "size", out_json_number(build->size), "root", out_json_hash(build->root.bytes),
        "newest_ms", out_json_number(build->newest_ms), "config",
        out_json_number(build->config.version), "members", members, "cluster", urls, "genesis",
        complete ? recover->genesis_path : NULL, "trust", complete ? recover->trust_path : NULL,
        "pending", complete ? NULL : recover->pending_path, "missing",
        submit_json_missing(&recover->pending), REQUIREMENT_KEY,
        former_members_need_proofs(&build->past, recover->taken->source.trust));

    out_put(object, "sites", sites);
    out_put(object, "copies", copies);
    out_put(object, "tail", out_json_number(build->tail.count));
    if (complete) add_steps_json(build, &recover->pending.event, object);
    return out_json(recover->cli->output, snapshot_manifest_json(&recover->manifest, object));
}

static enum tally_err print(struct recover *recover, bool complete)
{
    const struct ledger_config *config = &recover->build.config;
    struct cli *cli = recover->cli;
    char urls[LIMIT_VOTERS * (LIMIT_URL_SIZE + 1)];
    struct text url = text_begin(urls, sizeof urls);
    struct publication_margin margin;

    publication_margin(config, recover->build.past.stolen_keys, NULL, &margin);
    if (recover->build.trust.trust != NULL && trust_needs_outsiders(recover->build.trust.trust))
        publication_require_witnesses(&margin);
    for (uint32_t i = 0; i < config->members_count; i++)
        text_put(&url, "%s%s", i == 0 ? "" : ",", config->members[i].client_url);
    if (cli_flag(cli, "json"))
        return print_json(recover, complete, urls, publication_sites_json(&margin));
    for (size_t i = 0; i < recover->copies_count; i++) {
        const struct copy *copy = &recover->copies[i];

        cli_line(cli, copy == recover->taken ? "taken" : "copy", "%s: %llu records%s",
                 copy->directory, copy->size, copy->err == TALLY_OK ? "" : ", not verified");
    }
    if (recover->build.tail.count > 0)
        cli_line(cli, "tail", "records after the checkpoint, audited but not cosigned: %llu",
                 (unsigned long long)recover->build.tail.count);
    recovery_print(cli->output, &recover->pending.event, recover->taken->source.arena);
    cli_line(cli, "lost", "all records after %s", OUT_TIME_MS(recover->build.newest_ms));
    publication_print_risks(cli->output, &margin);
    submit_print_missing(cli->output, &recover->pending);
    if (!complete) return TALLY_OK;
    cli_line(cli, "genesis", "%s (the ledger's history, for the new nodes)",
             recover->genesis_path);
    cli_line(cli, "trust", "%s (a trust file for the new and the former members)",
             recover->trust_path);
    requirement_print(
        cli->output,
        former_members_need_proofs(&recover->build.past, recover->taken->source.trust),
        recover->build.past.feature_level);
    print_settings(&recover->build, cli->output);
    cli_printf(
        cli, "Copy the genesis next to each node's configuration file, and start the node:\n");
    for (uint32_t i = 0; i < config->members_count; i++)
        cli_line(cli, NULL, "    tallyd run --config=%s.yaml", config->members[i].name);
    cli_printf(cli, "Then record any lost revocations again, and acknowledge the recovery:\n");
    cli_line(cli, NULL, "    export TALLY_CLUSTER=%s", urls);
    cli_line(cli, NULL, "    tally cluster acknowledge --ledger=%s --key=ADMIN",
             recover->build.past.name);
    cli_printf(cli,
               "Keep the former nodes off, and replace or update every trust file, because an "
               "older\nfile still accepts them:\n");
    cli_line(cli, NULL, "    tally trust update --trust=FILE");
    cli_printf(cli, "If you run 'tally serve', put the new URLs under `cluster` in its "
                    "configuration, and\nrestart it.\n");
    print_witnesses(&recover->build, &recover->pending.event, cli->output);
    return TALLY_OK;
}

static enum tally_err sign_and_write(struct recover *recover)
{
    struct cli *cli = recover->cli;
    struct tally_diag diag = {""};
    enum tally_err err = sign_event(recover, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (recover->pending.signers_count < recover->pending.event.signers_count) {
        err = pending_write(recover->pending_path, &recover->pending,
                            recover->taken->source.arena, &diag);
        if (err != TALLY_OK) return cli_fail(cli, err, &diag);
        err = print(recover, false);
        if (err != TALLY_OK) return err;
        return cli_failf(cli, TALLY_E_SIGNERS,
                         "signatures are missing; each holder of a root key runs 'tally sign "
                         "--key=FILE %s', and you then repeat this command",
                         recover->pending_path);
    }
    err = recovery_build_end(&recover->build, &recover->pending, &diag);
    if (err == TALLY_OK)
        err = file_create(recover->trust_path, recover->build.trust.text, 0644, &diag);
    if (err == TALLY_OK) err = disk_remove(recover->pending_path, &diag);
    return err == TALLY_OK ? print(recover, true) : cli_fail(cli, err, &diag);
}

/* A damaged manifest must not prevent a recovery. */
static void warn_of_newer(struct recover *recover)
{
    const struct trust *trust = recover->taken->source.trust;
    struct tally_diag diag = {""};

    if (snapshot_manifest_read(recover->taken->source.directory,
                               &recover->taken->source.checkpoint.checkpoint,
                               &recover->manifest, &diag) != TALLY_OK)
        cli_note(recover->cli, "%s", diag.text);
    snapshot_manifest_warn(recover->cli->output, &recover->manifest);
    if (recover->copies_count == 1)
        cli_note(recover->cli,
                 "only one copy was given; if the server or another service has a copy of the "
                 "log, start no node, and recover again with all copies in --snapshot");
    if (trust->has_checkpoint && trust->checkpoint_size > recover->build.size)
        cli_note(recover->cli,
                 "the trust file has seen %llu records, but the snapshot has only %llu; if a "
                 "newer snapshot or export exists, recover from that one",
                 (unsigned long long)trust->checkpoint_size,
                 (unsigned long long)recover->build.size);
}

static enum tally_err run(struct cli *cli)
{
    struct recover *recover = region_zalloc(cli->region, 1, sizeof *recover);

    recover->cli = cli;
    enum tally_err err = take_members(recover);

    if (err == TALLY_OK) err = take_signers(recover, "key");
    if (err == TALLY_OK) err = take_signers(recover, "with");
    if (err == TALLY_OK) err = take_longest(recover);
    if (err == TALLY_OK) err = take_tail(recover);
    if (err == TALLY_OK) err = take_authorities(recover);
    if (err == TALLY_OK) err = take_paths(recover);
    if (err == TALLY_OK)
        err = recovery_build_audit(&recover->build, cli->output, &recover->taken->source,
                                   options_threads(cli), recover->genesis_path);
    if (err == TALLY_OK) warn_of_newer(recover);
    if (err == TALLY_OK) warn_of_readers(&recover->build, cli->output);
    if (err == TALLY_OK) err = sign_and_write(recover);
    recovery_build_close(&recover->build);
    for (size_t i = 0; i < recover->copies_count; i++) source_close(&recover->copies[i].source);
    for (uint32_t i = 0; i < recover->signers_count; i++)
        keyfile_user_wipe(&recover->signers[i].key);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("snapshot", "DIR[,DIR]",
                "every copy of the log: snapshots, exports, and the server's copy",
                .required = true),
    CLI_TRUST("trust file that the snapshot's checkpoint must satisfy", .required = true),
    OPTION_TEXT(
        "key", "FILE",
        "a root key: a secret key signs immediately, and the owner of a FILE.pub signs later",
        .required = true),
    OPTION_TEXT("with", "FILE[,FILE]",
                "further root keys, as for --key, so that at least the threshold sign"),
    OPTION_TEXT(
        "authority", "DIR[,DIR]",
        "restrict reading to the authorities whose current readers.ca and readers.crl are "
        "in these directories (default: the rules of the snapshot)"),
    OPTION_TEXT("out", "DIR", "directory for the new files (default: recovered)"),
    AUDIT_JOBS,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a LINE is invalid or has a key of a former member, or there are too few "
                      "nodes for the number of compromised keys that the ledger tolerates"},
    {TALLY_E_SPLIT_VIEW, "the copies are not prefixes of one history"},
    {TALLY_E_NOT_FOUND, "a file does not exist"},
    {TALLY_E_CONFLICT, "an output file exists, or the pending file is for another recovery"},
    {TALLY_E_QUORUM, "the snapshot's checkpoint does not satisfy the trust file"},
    {TALLY_E_STALE, "the trust file has expired; 'tally trust --expires' makes a new one"},
    {TALLY_E_SIGNERS, "the keys are not the threshold of the snapshot's root keys, or "
                      "signatures are still missing"},
};
const struct cli_command command_cluster_recover = {
    .name = "cluster recover",
    .arguments = "LINE...",
    CLI_OPTIONS(options),
    .summary = "continue the ledger on new nodes from a snapshot, after losing a majority",
    .description =
        "Each LINE is what 'tallyd setup' printed on a new node. The command needs no running "
        "node. It takes the longest verified copy as the snapshot, and audits it. It fails as "
        "'tally audit' does if a copy that may have further records is invalid. The threshold "
        "of the root keys that are current in the snapshot then signs a "
        "ledger.recovered event, which names the snapshot and the new members.\n\n"
        "If signatures are missing, the command writes recovery.pending for 'tally sign', and "
        "you repeat it when all have signed. It then writes ledger.genesis, from which the new "
        "nodes start, and a trust file for them, which keeps the outside witnesses and the "
        "other requirements of the given one. The ledger keeps its id and its history, and is "
        "raised to the newest feature level.\n\n"
        "If reading is restricted, pass --authority. Otherwise the snapshot's rules apply, "
        "which admit readers that were revoked later, or anyone if the restriction began "
        "later.\n\n"
        "Records after the snapshot are lost, including revocations. Every client that sees "
        "the signed event stops trusting the former members, so never use the real root keys "
        "for a drill.",
    .examples =
        "tally cluster recover --snapshot=acme-snapshot,server-log --key=root $(cat lines)\n"
        "tally cluster recover --snapshot=acme-snapshot --key=r1 --with=r2.pub "
        "$(cat lines)",
    CLI_EXITS(exits),
    .run = run,
};
