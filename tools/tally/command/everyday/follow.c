/* Invariant: the gate follows the answer for every content that its files have had since the
 * last check, and does what the worst of them demands. */
#include "command/everyday/follow.h"

#include <unistd.h>

#include "artifact/location.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "command/everyday/gate_metrics.h"
#include "crypto/hash.h"
#include "output/relay.h"

/* ---- output ---- */

/* Without `terminals`, a terminal stays as it is, so that it shows the progress of hashing. */
static enum tally_err open_relays(struct follow *follow, struct output *output, bool terminals)
{
    const bool shared = output->out == output->err;
    enum tally_err err = TALLY_OK;

    if (follow->err == NULL && (terminals || isatty(fileno(output->err)) == 0))
        err = relay_open(&output->err, &follow->err);
    if (shared)
        output->out = output->err;
    else if (err == TALLY_OK && follow->out == NULL &&
             (terminals || isatty(fileno(output->out)) == 0))
        err = relay_open(&output->out, &follow->out);
    if (err == TALLY_OK) return err;
    return output_failf(output, err,
                        "cannot create a pipe and a thread for the output; check the process "
                        "limits");
}

enum tally_err follow_report(struct follow *follow)
{
    struct followed *worst = follow->worst;
    const enum tally_err end = followed_print_end(worst);

    ASSERT(worst->known.code != TALLY_OK);
    if (end != TALLY_OK) return end;
    cli_note(follow->check.cli, "blocked: %s", worst->known.why.text);
    return worst->known.code;
}

/* ---- changed files ---- */

static struct replacements_folder folder_of(const struct check *check,
                                            const struct question_artifact *checked,
                                            const char *copy_option, const char *name)
{
    const char *copy = cli_text(check->cli, copy_option);

    if (check->copied && copy != NULL)
        return (struct replacements_folder){copy, {&checked->manifest, .is_copy = true}};
    if (checked->directory != NULL)
        return (struct replacements_folder){name, {.manifest = &checked->manifest}};
    return (struct replacements_folder){name, {.listing = checked->listing}};
}

/* Returns the name by which a loader finds the base, also one that does not exist yet; or NULL
 * if the base has no files. */
static const char *name_of_base(const struct follow *follow)
{
    const struct question_artifact *base = &follow->check.question.base;

    if (follow->base_name == NULL) return text_or_null(follow->check.adapter.name);
    return base->directory != NULL || !hash_is_zero(&base->listing) ||
                   location_is_given(follow->base_name)
               ? follow->base_name
               : NULL;
}

/* Makes a folder follow the path that was checked. Returns true if that differs from its
 * name. */
static bool pin(struct replacements_folder *folder, const struct question_artifact *checked,
                struct region *region)
{
    const char *name = folder->name, *path = checked->directory;

    if (name == NULL || path == NULL || folder->origin.is_copy) return false;
    folder->name = path;
    if (text_begins(name, "./")) name += 2;
    const char *absolute = changes_anchor(name, region_arena(region));

    return strcmp(name, path) != 0 && !text_same(absolute, path);
}

/* A server may load a folder by its name, which a link or a download can move, or by the path
 * that the gate gave it. The gate follows both. */
static enum tally_err follow_files(struct follow *follow)
{
    struct check *check = &follow->check;
    const struct question *question = &check->question;
    struct cli *cli = check->cli;
    const bool is_unverified = cli_flag(cli, "unverified") && !cli_flag(cli, "trust");
    struct replacements_options options = {
        .watch = followed_watch_options(check),
        .question = followed_question(&follow->contents[0]),
        .artifact = folder_of(check, &question->artifact, "copy", follow->artifact_name),
        .base = folder_of(check, &question->base, "copy-base", name_of_base(follow)),
        .waivers = (is_unverified ? TALLY_WAIVE_PROOF : 0U) |
                   (cli_flag(cli, "any-base") ? TALLY_WAIVE_BASE : 0U),
        .base_name = text_or_null(check->adapter.name)};
    struct tally_diag diag = {""};

    if (!check->can_repeat) return TALLY_OK;
    TRY(cli_status(cli, replacements_open(&options, &follow->by_name, &diag), &diag));
    const bool is_resolved = pin(&options.artifact, &question->artifact, cli->region);

    if (!pin(&options.base, &question->base, cli->region) && !is_resolved) return TALLY_OK;
    return cli_status(cli, replacements_open(&options, &follow->by_folder, &diag), &diag);
}

static struct followed *find_content(struct follow *follow, const struct replacement *new)
{
    for (size_t i = 0; i < follow->count; i++)
        if (follow->contents[i].was_read &&
            replacement_is_of(new, followed_question(&follow->contents[i])))
            return &follow->contents[i];
    return NULL;
}

/* The last place takes the refusal of every content that the gate cannot follow. */
static struct followed *add_content(struct follow *follow, struct replacement *new)
{
    if (follow->count >= REPLACEMENTS_MAX) replacement_refuse(new);
    if (follow->count == COUNT(follow->contents))
        (void)followed_close(&follow->contents[--follow->count], true);
    followed_open_new(&follow->check, new, &follow->contents[follow->count]);
    return &follow->contents[follow->count++];
}

static void take_replacement(struct follow *follow)
{
    struct replacement *new = replacements_take(follow->by_name);

    if (new == NULL) new = replacements_take(follow->by_folder);
    if (new == NULL) return;
    struct followed *content = find_content(follow, new);
    const bool is_news = content != follow->current;

    if (is_news) cli_note(follow->check.cli, "%s", new->what.text);
    if (content == NULL)
        content = add_content(follow, new);
    else
        replacement_free(new);
    follow->current->is_current = false;
    follow->current = content;
    content->is_current = true;
    /* After a block, the next follow_check() prints it. */
    if (is_news && follow->action != TALLY_ACTION_BLOCK) followed_print_yes(content);
}

bool follow_has_seen_changes(const struct follow *follow)
{
    return follow->count > 1;
}

bool follow_has_new_files(const struct follow *follow)
{
    return follow_has_seen_changes(follow) && follow->current->was_read;
}

bool follow_allows_new_files(const struct follow *follow)
{
    return follow_has_seen_changes(follow) && follow->current->action == TALLY_ACTION_RUN;
}

/* ---- turns ---- */

static void decide_for_all(struct follow *follow, enum tally_enforcement mode)
{
    follow->mode = mode;
    follow->worst = follow->current;
    for (size_t i = 0; i < follow->count; i++) followed_decide(&follow->contents[i], mode);
    for (size_t i = 0; i < follow->count; i++)
        if (follow->contents[i].action < follow->worst->action)
            follow->worst = &follow->contents[i];
    follow->action = follow->worst->action;
}

bool follow_next(struct follow *follow, uint32_t wait_ms)
{
    for (size_t i = 0; i < follow->count; i++) (void)followed_print_end(&follow->contents[i]);
    take_replacement(follow);
    followed_listen(follow->current, wait_ms);
    for (size_t i = 0; i < follow->count; i++)
        if (!follow->contents[i].is_current) followed_listen(&follow->contents[i], 0);
    const struct tally_switch_state mode = check_read_mode(&follow->check);

    decide_for_all(follow, mode.mode);
    const struct store_model artifact = {.root = follow->worst->root,
                                         .assessment = follow->worst->known,
                                         .action = follow->action};

    gate_metrics_publish(&(struct gate_metrics){mode, followed_max_age_ms(&follow->check),
                                                &artifact, 1,
                                                follow->action != TALLY_ACTION_BLOCK});
    if (follow->action == TALLY_ACTION_BLOCK) return false;
    cli_expiry_warn(follow->check.cli);
    return true;
}

/* ---- observations ---- */

/* Returns false if nothing can be recorded, or not yet. */
static bool begin_observing(const struct follow *follow, struct observer *observer)
{
    const struct tally_gate *gate = &follow->check.gate;

    if (observer == NULL || hash_is_zero(&follow->contents[0].root)) return false;
    /* Only the trust file keeps the key from signing for another ledger. */
    if (gate->trust == NULL && cli_flag(follow->check.cli, "trust")) return false;
    observer_begin(observer, bytes_of(gate->trust, gate->trust_size), gate->cache);
    return true;
}

void follow_catch_up(const struct follow *follow, struct observer *observer)
{
    if (begin_observing(follow, observer)) observer_catch_up(observer);
}

/* Appends the known roots of the contents with this action. */
static size_t list_roots(const struct follow *follow, enum tally_action action,
                         struct tally_hash *roots, size_t count)
{
    for (size_t i = 0; i < follow->count; i++) {
        const struct followed *content = &follow->contents[i];

        if (content->action == action && !hash_is_zero(&content->root) &&
            !hash_among(&content->root, roots, count))
            roots[count++] = content->root;
    }
    return count;
}

/* An artifact that loses its yes stays observed while it runs. */
void follow_observe(const struct follow *follow, struct observer *observer,
                    bool observes_tolerated)
{
    struct tally_hash roots[COUNT(follow->contents)];
    const size_t tolerated = list_roots(follow, TALLY_ACTION_TOLERATE, roots, 0);

    if (!begin_observing(follow, observer)) return;
    observer_set_mode(observer, follow->mode);
    if (tolerated > 0 && !observes_tolerated) {
        observer_tolerate(observer, &roots[0],
                          follow->worst->known.outcome == TALLY_OUTCOME_OUTAGE);
        observer_catch_up(observer);
    } else {
        observer_serve(observer, roots, list_roots(follow, TALLY_ACTION_RUN, roots, tolerated),
                       tolerated);
    }
}

/* ---- opening and closing ---- */

/* Without `waits`, it returns false if a thread is left. */
static bool close_contents(struct follow *follow, bool waits)
{
    bool closed = replacements_close(follow->by_name);

    closed &= replacements_close(follow->by_folder);
    follow->by_name = follow->by_folder = NULL;
    while (follow->count > 0)
        closed &= followed_close(&follow->contents[--follow->count], waits);
    return closed;
}

enum tally_err follow_check(struct follow *follow)
{
    struct check *check = &follow->check;
    struct cli *cli = check->cli;
    const struct tally_assessment earlier = follow->current->known;
    const struct tally_hash earlier_root = follow->current->root;
    const struct check_use use = {.watches = true,
                                  .mode_switch = follow->mode_switch,
                                  .in_outage = earlier.outcome == TALLY_OUTCOME_OUTAGE};

    (void)close_contents(follow, true);
    follow->current = follow->worst = &follow->contents[0];
    check_close(check);
    const enum tally_err err = check_run(cli, cli->arguments[0], use, check);

    /* The threads have their own connections, and a node limits their number. */
    if (cli->cluster.client != NULL) options_disconnect(cli);
    if (err != TALLY_OK && !check->blocked) return err;
    followed_open(check, &earlier, &earlier_root, err == TALLY_OK,
                  &follow->contents[follow->count++]);
    if (err == TALLY_OK || cli_any(cli, "wait")) TRY(follow_files(follow));
    return err == TALLY_OK ? open_relays(follow, cli->output, true) : err;
}

enum tally_err follow_open(struct cli *cli, bool has_modes, struct follow *ret_follow)
{
    *ret_follow = (struct follow){.check.cli = cli,
                                  .artifact_name = cli->arguments[0],
                                  .base_name = cli_text(cli, "base")};
    ret_follow->current = ret_follow->worst = &ret_follow->contents[0];
    cli->output->json_lines = true;
    enum tally_err err = open_relays(ret_follow, cli->output, false);

    if (err == TALLY_OK && has_modes) err = check_open_switch(cli, &ret_follow->mode_switch);
    if (err != TALLY_OK || !cli_flag(cli, "monitoring")) return err;
    err = gate_metrics_open(cli);
    ret_follow->monitored = err == TALLY_OK;
    return err;
}

bool follow_close(struct follow *follow)
{
    struct output *output = follow->check.cli->output;
    const bool shared = output->out == output->err;

    relay_close(follow->out);
    relay_close(follow->err);
    if (shared) output->out = output->err;
    (void)fflush(output->out);
    if (!close_contents(follow, false)) return false;
    tally_switch_close(follow->mode_switch);
    check_close(&follow->check);
    return !follow->monitored;
}
