/* The command 'tally pending', which lists the approval requests and tasks that are waiting for
 * one principal or for anyone, with the facts needed to decide on them. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "cli/out.h"
#include "client/workflow/workflow.h"
#include "command/commands.h"
#include "crypto/keyfile.h"
#include "formats/event/event_types.h"
#include "governance/eligibility/notice.h"
#include "log/cluster.h"
#include "report/dossier.h"
#include "report/request_print.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };

struct inbox {
    struct cli *cli;
    struct tally_client *client;
    struct arena *arena;
    char me[LIMIT_SUBJECT_SIZE + 1]; /* principal/<id>; "" shows every request */
    json_t *requests;                /* open requests, oldest first */
    json_t *stuck;                   /* requests that can no longer be completed */
    json_t *others;
    uint32_t hidden; /* requests that are not for me */
};

static enum tally_err say(struct inbox *inbox, enum tally_err err,
                          const struct tally_diag *diag)
{
    return err == TALLY_OK ? TALLY_OK : cluster_fail(inbox->cli, err, diag);
}

/* ---- requests ------------------------------------------------------------------------ */

/* Returns why the request is not waiting for this principal, or NULL if it is. */
static const char *not_for_me(const struct inbox *inbox, const struct tally_approval *request)
{
    if (request->waits || inbox->me[0] == '\0') return NULL;
    for (size_t i = 0; i < request->votes_count; i++)
        if (strcmp(request->votes[i].by, inbox->me) == 0) return "you have already approved it";
    return strcmp(request->by, inbox->me) == 0 ? "you made this request"
                                               : "your approval would not count";
}

static json_t *approvals_of(const struct tally_approval *request)
{
    json_t *list = json_array();

    for (size_t i = 0; i < request->votes_count; i++) {
        const struct tally_vote *vote = &request->votes[i];

        (void)json_array_append_new(
            list, json_pack("{s:s, s:o, s:o, s:s*}", "by", vote->by, "time",
                            out_json_time(vote->time_ms), "event",
                            out_json_hex(vote->event, TALLY_HASH_BYTES), "lost",
                            vote->lost[0] == '\0' ? NULL : vote->lost));
    }
    return list;
}

/* Returns the text after `prefix`, or NULL if it does not start with `prefix`. */
static const char *behind(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* If the demand is a notice, put it into the row and return true. */
static bool add_notice(const struct tally_demand *demand, json_t *row)
{
    const char *tier = behind(demand->text, NOTICE_TIER);
    const char *warning = behind(demand->text, NOTICE_WARNING);
    const char *text = warning == NULL ? NULL : strstr(warning, ": ");

    if (tier != NULL) (void)json_object_set_new(row, "tier", json_string(tier));
    if (text != NULL)
        (void)json_array_append_new(json_object_get(row, "warnings"),
                                    json_pack("{s:s%, s:s}", "type", warning,
                                              (size_t)(text - warning), "text",
                                              text + strlen(": ")));
    return tier != NULL || text != NULL;
}

/* Adds the policy's requirements and, for each, the part that is unmet ("" if none). */
static void add_demands(const struct tally_approval *request, json_t *row)
{
    json_t *asks = json_array(), *lacks = json_array();

    (void)json_object_set_new(row, "warnings", json_array());
    for (size_t i = 0; i < request->demands_count; i++) {
        if (add_notice(&request->demands[i], row)) continue;
        (void)json_array_append_new(asks, json_string(request->demands[i].text));
        (void)json_array_append_new(lacks, json_string(request->demands[i].lacks));
    }
    (void)json_object_set_new(row, "policy_asks", asks);
    (void)json_object_set_new(row, "policy_lacks", lacks);
    (void)json_object_set_new(row, "approvals_missing", json_integer(request->votes_missing));
}

/* Adds the version that is in use in the environment, and the differences from it. */
static enum tally_err add_active(struct inbox *inbox, const struct tally_approval *request,
                                 const json_t *dossier, json_t *row)
{
    json_t *active = NULL, *other = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = dossier_active(inbox->client, request->version, request->environment,
                                        inbox->arena, &active, &diag);

    if (err == TALLY_OK && active != NULL) {
        err = dossier_read(inbox->client, json_string_value(json_object_get(active, "version")),
                           inbox->arena, &other, &diag);
        if (err == TALLY_OK)
            (void)json_object_set_new(active, "changes", dossier_compare(dossier, other));
        (void)json_object_set(row, "active", active);
    }
    json_decref(other);
    json_decref(active);
    return say(inbox, err, &diag);
}

/* "--version=m/1 --environment=production", as the answering commands take it. */
static json_t *answer_of(const struct tally_approval *request)
{
    const char *model = request->version + strlen("model/");

    return json_sprintf("--version=%.*s/%s --environment=%s", (int)strcspn(model, "/"), model,
                        strrchr(request->version, '/') + 1, request->environment);
}

/* Returns the fields that every request has. */
static json_t *row_of(const struct tally_approval *request)
{
    return json_pack("{s:o, s:s, s:s, s:s, s:o, s:o*, s:o, s:o}", "request",
                     out_json_hex(request->request, 32), "version", request->version,
                     "environment", request->environment, "by", request->by, "time",
                     out_json_time(request->time_ms), "expires",
                     request->expires_ms == 0 ? NULL : out_json_time(request->expires_ms),
                     "approvals", approvals_of(request), "options", answer_of(request));
}

/* Inserts a row in time order, because nodes return requests unordered. */
static void insert(json_t *list, json_t *row)
{
    const char *time = json_string_value(json_object_get(row, "time"));
    size_t at = json_array_size(list);

    while (at > 0 && strcmp(time, json_string_value(json_object_get(
                                      json_array_get(list, at - 1), "time"))) < 0)
        at--;
    (void)json_array_insert_new(list, at, row);
}

static enum tally_err add_request(struct inbox *inbox, const struct tally_approval *request)
{
    static const uint8_t none[TALLY_HASH_BYTES];
    const char *why = not_for_me(inbox, request);
    const bool is_mine = strcmp(request->by, inbox->me) == 0;
    const bool is_stuck = request->stuck[0] != '\0';
    const bool is_ready = request->votes_missing == 0;
    struct tally_diag diag = {""};
    json_t *dossier = NULL, *row;
    enum tally_err err = TALLY_OK;

    if (!cli_flag(inbox->cli, "all") && why != NULL && !(is_mine && (is_stuck || is_ready))) {
        inbox->hidden++;
        return TALLY_OK;
    }
    row = row_of(request);
    if (row == NULL) return cli_fail(inbox->cli, TALLY_E_NO_MEMORY, NULL);
    if (is_stuck) {
        (void)json_object_set_new(row, "why", json_string(request->stuck));
        (void)json_object_set_new(row, "again", json_boolean(request->again));
        insert(inbox->stuck, row);
        return TALLY_OK;
    }
    if (why != NULL) (void)json_object_set_new(row, "not_for_you", json_string(why));
    if (is_ready) (void)json_object_set_new(row, "ready", json_true());
    if (memcmp(request->transition, none, sizeof none) != 0)
        (void)json_object_set_new(row, "renewal", json_true());
    add_demands(request, row);
    err =
        say(inbox, dossier_read(inbox->client, request->version, inbox->arena, &dossier, &diag),
            &diag);
    if (err == TALLY_OK) err = add_active(inbox, request, dossier, row);
    (void)json_object_set_new(row, "facts", dossier);
    insert(inbox->requests, row);
    return err;
}

/* Adds an emergency review or an erasure that is due. */
static void add_duty(struct inbox *inbox, const struct tally_duty *duty)
{
    const bool reviews = duty->type == EVENT_BREAKGLASS_OPENED;

    if (!reviews && duty->type != EVENT_ERASURE_REQUESTED) return; /* of a newer node */
    (void)json_array_append_new(inbox->others,
                                json_pack("{s:s, s:s, s:s, s:o, s:o}", "event",
                                          event_type_info((enum event_type)duty->type)->name,
                                          "subject", duty->subject, "by", out_actor(duty->by),
                                          "due", out_json_time(duty->due_ms), "answer",
                                          json_sprintf("tally %s=%s",
                                                       reviews ? "breakglass review --incident"
                                                               : "erase execute --subject",
                                                       duty->subject)));
}

static enum tally_err list_all(struct inbox *inbox)
{
    char after[2 * LIMIT_SUBJECT_SIZE] = "";
    const struct tally_approvals_query query = {.person = inbox->me, .after = after};
    enum tally_err err = TALLY_OK;

    do {
        const struct tally_approvals_result *result = NULL;
        struct tally_diag diag = {""};

        err = cluster_calls->approvals(inbox->client, &query, &result, &diag);
        if (err != TALLY_OK) return say(inbox, err, &diag);
        for (size_t i = 0; i < result->approvals_count && err == TALLY_OK; i++)
            err = add_request(inbox, &result->approvals[i]);
        for (size_t i = 0; i < result->duties_count; i++) add_duty(inbox, &result->duties[i]);
        (void)snprintf(after, sizeof after, "%s", result->next);
        cluster_calls->free_result(result);
    } while (err == TALLY_OK && after[0] != '\0');
    return err;
}

/* ---- text ---------------------------------------------------------------------------- */

static const char *text_in(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text == NULL ? "" : text;
}

static enum tally_err print_inbox(struct inbox *inbox)
{
    struct cli *cli = inbox->cli;
    const json_t *item = NULL;
    size_t i = 0;

    if (cli_flag(cli, "json"))
        return out_json(cli, json_pack("{s:O, s:O, s:O, s:i}", "requests", inbox->requests,
                                       "stuck", inbox->stuck, "others", inbox->others, "hidden",
                                       (int)inbox->hidden));
    json_array_foreach(inbox->requests, i, item)
    {
        request_print(cli, item);
    }
    json_array_foreach(inbox->others, i, item)
    {
        out_line(cli, "due", "%s of %s by %s; respond by %s", text_in(item, "event"),
                 text_in(item, "subject"), text_in(item, "by"), text_in(item, "due"));
        out_line(cli, "  answer", "%s", text_in(item, "answer"));
    }
    if (json_array_size(inbox->requests) + json_array_size(inbox->others) == 0)
        out_line(cli, NULL, "nothing is pending for %s",
                 inbox->me[0] == '\0' ? "anyone" : inbox->me);
    json_array_foreach(inbox->stuck, i, item)
    {
        request_print_stuck(cli, item);
    }
    if (inbox->hidden > 0)
        out_line(cli, NULL, "%u other requests are not waiting for you; use --all to show them",
                 inbox->hidden);
    return TALLY_OK;
}

/* ---- the command --------------------------------------------------------------------- */

/* Determines the principal from --key or --principal. */
static enum tally_err find_me(struct cli *cli, char ret_me[LIMIT_SUBJECT_SIZE + 1])
{
    const char *path = cli_text(cli, "key"), *name = cli_text(cli, "principal");
    struct tally_diag diag = {""};
    struct user_key key;

    if (path != NULL && name != NULL)
        return cli_failf(cli, TALLY_E_INVALID,
                         "give either --key or --principal, but not both");
    if (name != NULL)
        return workflow_subject(&cli->context, "principal", SUBJECT_PRINCIPAL, name, ret_me);
    if (path == NULL) return TALLY_OK;
    const enum tally_err err = keyfile_user_load(path, &key, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    (void)snprintf(ret_me, LIMIT_SUBJECT_SIZE + 1, "principal/%s", key.name);
    keyfile_user_wipe(&key);
    return TALLY_OK;
}

static enum tally_err open_inbox(struct cli *cli, struct inbox *inbox)
{
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &inbox->arena);

    if (err == TALLY_OK) err = sign_init();
    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    err = find_me(cli, inbox->me);
    return err == TALLY_OK ? cluster_open(cli, true, &inbox->client) : err;
}

static enum tally_err run(struct cli *cli)
{
    struct inbox inbox = {
        .cli = cli, .requests = json_array(), .stuck = json_array(), .others = json_array()};
    enum tally_err err = open_inbox(cli, &inbox);

    if (err == TALLY_OK) err = list_all(&inbox);
    if (err == TALLY_OK) err = print_inbox(&inbox);
    json_decref(inbox.requests);
    json_decref(inbox.stuck);
    json_decref(inbox.others);
    if (inbox.client != NULL) cluster_calls->close(inbox.client);
    arena_close(inbox.arena);
    return err;
}

static const struct cli_option options[] = {
    {.name = "key",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "show the items that are pending for the owner of this secret key; only the key's "
             "name is used (default: for anyone)"},
    {.name = "principal",
     .type = CLI_TEXT,
     .argument = "NAME",
     .text = "show the items that are pending for this principal, instead of --key"},
    {.name = "all",
     .type = CLI_FLAG,
     .text = "also show requests that you have approved or for which your approval would not "
             "count"},
    CLI_CLUSTER,
    CLI_CA,
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the key file does not exist"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
};
const struct cli_command command_pending = {
    .name = "pending",
    .arguments = "",
    .options = options,
    .options_count = CLI_COUNT(options),
    .summary = "list the approval requests and tasks that are waiting for you",
    .description =
        "For each open approval request, the command shows the version's artifact, its base "
        "model, data sets and source versions, the latest results, the risk tier that selects "
        "the policy rules, the policy's requirements, the approvals so far, and the "
        "differences from the version that is in use in that environment. It warns about "
        "earlier rejections, open incidents, monitoring breaches and rollbacks of the same "
        "weights. It then lists emergencies that have not been reviewed and erasures that are "
        "due.\n\n"
        "Your own requests that can no longer be completed are listed separately. This happens "
        "when the policy was replaced, the request expired, or the weights were revoked.\n\n"
        "The output is an unverified response from one node. 'tally report bundle' proves "
        "the same facts from the whole log.",
    .examples = "tally pending --key=alice",
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run,
};
