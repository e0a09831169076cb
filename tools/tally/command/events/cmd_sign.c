#include <jansson.h>
#include <stdlib.h>

#include "base/fail.h"
#include "base/text/duration.h"
#include "command/options.h"
#include "governance/policy/policy_text.h"
#include "report/rows/event_details.h"
#include "status/denial.h"
#include "status/effects.h"
#include "submit/confirm.h"
#include "submit/declaration.h"
#include "submit/pending.h"
#include "submit/recovery_build.h"

enum { ARENA_SIZE_MAX = 8 * 1024 * 1024, TIMEOUT_S = 10 };

/* ---- the dry run ---- */

/* Errors, not reported: those of opening the client and of the request. */
static enum tally_err ask(struct cli *cli, struct preview *preview, struct tally_diag *diag)
{
    const struct bytes event = preview->event->bytes;

    if (!cli_flag(cli, "cluster"))
        return fail(diag, TALLY_E_INVALID,
                    "no node was asked; pass --cluster or set TALLY_CLUSTER");
    struct cluster_options options = options_cluster(cli);

    options.timeout_ms = options_timeout_ms(cli, TIMEOUT_S);
    const enum tally_err err = cluster_connect(&options, true, &preview->client, diag);

    return err == TALLY_OK ? cluster_calls->effects(preview->client, event.data, event.size,
                                                    &preview->result, diag)
                           : err;
}

/* Prints the result, or with --json adds it to `object`. */
static enum tally_err show(struct cli *cli, const struct preview *preview, json_t *object)
{
    const struct denial denial = {.event = preview->event,
                                  .outcome = &preview->result->outcome,
                                  .why = preview->result->why};
    enum tally_err err = TALLY_OK;

    if (!denial.outcome->allowed) denial_tell(cli->output, preview->client, &denial);
    if (!cli->output->json)
        err = preview_print(cli->output, preview);
    else if (json_object_update_new(object, preview_json(preview)) != 0)
        err = TALLY_E_NO_MEMORY;
    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    (void)fflush(cli->output->out);
    if (!cli_flag(cli, "dry-run")) return confirm_changes(cli->output, preview->result);
    if (cli->output->json) {
        out_put(object, "dry_run", json_true());
        if (denial.outcome->allowed)
            declaration_add_json(object, preview->client, preview->event);
        err = out_json(cli->output, json_incref(object));
    } else if (denial.outcome->allowed) {
        declaration_print(cli->output, preview->client, preview->event);
    }
    return err == TALLY_OK ? preview_status(cli->output, preview) : err;
}

/* A signer may be offline, so a failed request ends only a command with --dry-run. */
static enum tally_err dry_run(struct cli *cli, const struct event *event, json_t *object)
{
    struct preview preview = {.arena = cli->arena, .event = event};
    struct tally_diag diag = {""};
    enum tally_err err = ask(cli, &preview, &diag);

    out_put(object, "warnings",
            submit_warn(cli->output, preview.client, event, NULL, cli->context.documents,
                        err == TALLY_OK ? NULL : diag.text));
    if (err == TALLY_OK) {
        err = show(cli, &preview, object);
        cluster_calls->free_result(preview.result);
    } else if (cli_flag(cli, "dry-run")) {
        err = cluster_fail(cli->output, err, &diag);
    } else {
        if (!cli->output->json) cli_line(cli, "effects", "unknown: %s", diag.text);
        err = TALLY_OK;
    }
    if (preview.client != NULL) cluster_calls->close(preview.client);
    return err;
}

/* ---- a policy ---- */

/* Prints the names whose bits are set, on one line. */
static void print_set(FILE *out, const char *key, const char *const *names, uint32_t count,
                      const uint64_t *bits)
{
    uint32_t printed = 0;

    for (uint32_t i = 0; i < count; i++) {
        if ((bits[i / 64] >> (i % 64) & 1) == 0) continue;
        if (printed++ == 0) (void)fprintf(out, "  %-8s", key);
        (void)fprintf(out, "%s %s", printed == 1 ? "" : ",", names[i]);
    }
    if (printed > 0) (void)fputc('\n', out);
}

static void print_words(FILE *out, const char *key, enum policy_word kind, uint64_t bits)
{
    const char *names[32];

    for (uint32_t i = 0; i < COUNT(names); i++) names[i] = policy_word_text(kind, i);
    print_set(out, key, names, COUNT(names), &bits);
}

static void print_rule(struct cli *cli, const struct policy *policy,
                       const struct policy_rule *rule)
{
    const struct policy_match *match = &rule->match;
    const char *events[POLICY_EVENTS_COUNT];
    char text[POLICY_TEXT_SIZE];
    FILE *out = cli->output->out;

    for (uint32_t i = 0; i < COUNT(events); i++) events[i] = policy_event(i)->name;
    cli_line(cli, "rule", "%u %s: %s", rule->id,
             policy_word_text(POLICY_WORD_EFFECT, rule->effect), rule->name);
    print_set(out, "events", events, COUNT(events), match->events);
    print_set(out, "subjects", match->subjects, match->subjects_count, &(uint64_t){UINT64_MAX});
    print_set(out, "environments", policy->environments, policy->environments_count,
              &match->environments);
    if (match->tier_max != 0)
        cli_line(cli, "  tiers", "%s to %s",
                 policy_word_text(POLICY_WORD_TIER, match->tier_min),
                 policy_word_text(POLICY_WORD_TIER, match->tier_max));
    print_words(out, "kinds", POLICY_WORD_KIND, match->kinds);
    print_words(out, "data_classes", POLICY_WORD_CLASS, match->classes);
    print_words(out, "actors", POLICY_WORD_ACTOR, match->actors);
    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const size_t size = strlen(policy_text_clause(policy, &rule->clauses[i], text));

        cli_line(cli, "  clause", "%s%s", text,
                 size + 1 == sizeof text ? "... (truncated)" : "");
    }
}

/* Returns false, and prints nothing, if the policy cannot be decoded. */
static bool print_policy(struct cli *cli, struct bytes encoded)
{
    struct tally_hash digest;
    struct policy policy;

    if (policy_decode(encoded, cli->arena, &policy, NULL) != TALLY_OK) return false;
    policy_digest(encoded, &digest);
    for (uint32_t i = 0; i < policy.rules_count; i++)
        print_rule(cli, &policy, &policy.rules[i]);
    if (policy.keep_withdrawn_ms != 0)
        cli_line(cli, "policy", "keep_withdrawn: %s", DURATION_TEXT(policy.keep_withdrawn_ms));
    cli_line(cli, "policy", "%s, digest %s", policy.name, OUT_HEX(digest.bytes));
    return true;
}

/* ---- signing ---- */

/* The fields do not go through cli_line(), which truncates a long value. */
static void print_event(struct cli *cli, const struct event *event, json_t *details)
{
    const char *key;
    json_t *value;

    if (event->type == EVENT_LEDGER_RECOVERED) recovery_print(cli->output, event, cli->arena);
    cli_line(cli, "event", "%s, %s by %s", event_type_name(event->type), event->subject,
             out_actor(event->actor));
    json_object_foreach(details, key, value)
    {
        if (event->type == EVENT_POLICY_PUBLISHED && strcmp(key, "policy") == 0 &&
            print_policy(cli, event->policy_published.policy))
            continue;
        char *text = json_dumps(value, JSON_ENCODE_ANY);

        cli_printf(cli, "%-10s %s: ", "field", key);
        out_json_text(cli->output->out, text != NULL ? text : "(out of memory)");
        (void)fputc('\n', cli->output->out);
        free(text);
    }
}

/* The file is read again, because another signer may have changed it during the dry run. */
static enum tally_err sign(struct cli *cli, const struct event *shown, json_t *dry_run)
{
    const char *path = cli->arguments[0];
    struct tally_diag diag = {""};
    struct pending pending;
    bool added = false;
    enum tally_err err = options_load_key(cli);

    if (err != TALLY_OK) return err;
    err = pending_read(path, cli->arena, &pending, &diag);
    if (err == TALLY_OK && !bytes_equal(pending.event.bytes, shown->bytes))
        err = fail(&diag, TALLY_E_CONFLICT,
                   "'%s' now contains a different event; run the command again", path);
    if (err == TALLY_OK) err = pending_sign(&pending, &cli->key.signer, &added, &diag);
    keyfile_user_wipe(&cli->key);
    if (err == TALLY_OK && added) err = pending_write(path, &pending, cli->arena, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json")) {
        json_t *object = json_pack("{s:b, s:o, s:o}", "added", added, "event_hash",
                                   out_json_hash(shown->hash.bytes), "missing",
                                   submit_json_missing(&pending));

        return out_json(cli->output, out_extended(object, json_incref(dry_run)));
    }
    cli_line(cli, "signed", "%s", added ? "yes" : "this key had already signed");
    if (pending.signers_count == shown->signers_count)
        cli_line(cli, "missing", "none; repeat the original command%s",
                 shown->type == EVENT_LEDGER_RECOVERED
                     ? ""
                     : ", or send the event with 'tally append'");
    submit_print_missing(cli->output, &pending);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct pending pending;
    enum tally_err err = pending_read(cli->arguments[0], cli->arena, &pending, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    json_t *details = event_details_json(&(struct replay_item){
        .record.event.event = pending.event.bytes, .event = pending.event});
    json_t *object = json_pack("{s:o, s:o}", "details", details, "effects", effects_json(NULL));

    if (cli_keep(cli, object) == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    if (!cli_flag(cli, "json")) print_event(cli, &pending.event, details);
    /* No node decides a recovery. */
    if (pending.event.type != EVENT_LEDGER_RECOVERED)
        err = dry_run(cli, &pending.event, object);
    else if (cli_flag(cli, "dry-run"))
        err = cli_invalid(
            cli, "a recovery has no dry run, because no node decides it; omit --dry-run");
    if (err == TALLY_OK) err = sign(cli, &pending.event, object);
    return err;
}

static const char *const without_key[] = {"dry-run", NULL};
static const struct cli_option options[] = {
    OPTION_TEXT("key", "FILE", "secret key to sign with; required unless --dry-run is given",
                .unless = without_key, .variable = "TALLY_KEY"),
    OPTION_FLAG("dry-run",
                "print the decision and the effects on what is serving, and sign nothing"),
    OPTION_URLS("cluster", "URL[,URL]",
                "client URLs of nodes, which report the decision and the effects",
                .variable = "TALLY_CLUSTER"),
    CLI_CA,
    OPTION_DURATION("timeout", "DURATION", 1, 3600,
                    "time limit for the nodes' response (default 10s)"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_MALFORMED, "the file is not a .pending file, or is damaged"},
    {TALLY_E_SIGNATURE, "a signature in the file does not verify"},
    {TALLY_E_NOT_FOUND, "a file does not exist"},
    {TALLY_E_DENIED, "with --dry-run: the event would be denied"},
    {TALLY_E_SIGNERS, "the key is not one of the event's required signers"},
};
const struct cli_command command_sign = {
    .name = "sign",
    .arguments = "EVENT.pending",
    CLI_OPTIONS(options),
    .summary = "add a signature to an event that several keys must sign",
    .description = "'tally append' creates a .pending file for an event that lists several "
                   "required_signers. Each signer runs this command on that file, on their own "
                   "machine. The command adds the signature and lists the signers that are "
                   "still missing. Signing again with the same key has no effect.\n\n"
                   "The command first prints the event's fields. For a policy, it prints the "
                   "rules, with long clauses shortened, and the digest, which you can compare "
                   "with that of 'tally policy compile'. "
                   "If it can reach a node, it also prints the decision that the "
                   "event would get and its effects on what is serving. It asks for "
                   "confirmation only at a terminal, for a registration or a retraction that "
                   "changes an approved version, so run it with --dry-run first.",
    .examples = "tally sign --key=bob approval.tlog-proof.pending",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
