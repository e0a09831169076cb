/* The command 'tally pending', which lists the approval requests and tasks that are waiting for
 * one principal or for anyone, and shows the review page of an open or a decided request. */
#include <jansson.h>
#include <stdio.h>
#include <unistd.h>

#include "auditor/log/mirror/mirror.h"
#include "auditor/review/review_advice.h"
#include "auditor/review/review_json.h"
#include "auditor/review/review_print.h"
#include "base/os/setting.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "client/documents/documents_client.h"
#include "client/workflow/workflow.h"
#include "command/everyday/pending_signatures.h"
#include "command/options.h"
#include "command/rehearsed.h"
#include "command/shell_word.h"
#include "command/subjects/known.h"
#include "crypto/keys/job_key.h"
#include "crypto/pubkey.h"

/* ---- a decided review ---- */

static enum tally_err find_decision(struct cli *cli, const struct review_query *query,
                                    struct review_decisions *ret_decisions,
                                    struct tally_diag *diag)
{
    const struct records records = {.cluster = cli->cluster, .arena = cli->arena, .diag = diag};

    return review_decisions_read(records, query, cli_number(cli, "record", 0), cli->region,
                                 ret_decisions);
}

/* Brings the mirror of --state, or a temporary one, up to the nodes' checkpoint. The caller
 * closes it even after an error, which is printed. */
static enum tally_err open_mirror(struct cli *cli, struct mirror **ret_mirror)
{
    const struct mirror_options folder = {.output = cli->output,
                                          .directory = cli_text(cli, "state")};
    struct audit_result result = {0};
    struct source source = {0};
    enum tally_err err =
        options_open_source(cli, source_open_nodes, cli_text(cli, "cluster"), &source);

    if (err == TALLY_OK) {
        if (folder.directory == NULL)
            audit_note_length(cli->output, source.checkpoint.checkpoint.size);
        err = mirror_open(&folder, ret_mirror, &result.diag);
        if (err == TALLY_OK) err = mirror_update(*ret_mirror, &source, &result);
        if (err != TALLY_OK)
            err = cli_failf(cli, err, "cannot replay the log: %s", result.diag.text);
    }
    source_close(&source);
    return err;
}

static enum tally_err print_from_mirror(struct cli *cli, struct mirror *mirror,
                                        const struct review_query *query,
                                        const struct review_decisions *decisions)
{
    const bool as_json = cli_flag(cli, "json");
    struct tally_diag diag = {""};
    struct mirror_reader *reader = NULL;
    struct decided_review decided = {0};
    struct json_t *json = NULL;
    enum tally_err err = mirror_reader_open(mirror, &reader, &diag);

    if (err == TALLY_OK)
        err = decided_read(cli->cluster.client, reader, query, decisions, &decided, &diag);
    mirror_reader_close(reader);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (as_json)
        err = decided_json(&decided, &json, &diag);
    else
        err = decided_print(cli->output, &decided, query->summarised, &diag);
    review_close(decided.review);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return as_json ? out_json(cli->output, json) : TALLY_OK;
}

/* The decision is found first, so that a mistake in the arguments costs no replay. */
static enum tally_err print_decided(struct cli *cli, const struct review_query *query)
{
    struct tally_diag diag = {""};
    struct review_decisions decisions;
    struct mirror *mirror = NULL;
    enum tally_err err = find_decision(cli, query, &decisions, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = open_mirror(cli, &mirror);
    if (err == TALLY_OK) err = print_from_mirror(cli, mirror, query, &decisions);
    mirror_close(mirror);
    return err;
}

/* ---- open requests ---- */

static void mention_decided(struct cli *cli, const struct review_query *query)
{
    struct review_decisions decisions;

    if (query->version == NULL || find_decision(cli, query, &decisions, NULL) != TALLY_OK)
        return;
    (void)fflush(cli->output->out);
    cli_note(cli, "add --decided to see the review as it was at the last %s",
             review_decision_word(decisions.chosen->kind));
}

struct asking {
    struct review_query query;
    struct review_reader reader;
};

static bool is_enrolled(const struct staff *staff, const struct tally_signer *signer)
{
    const struct staff_principal *owner = MAP_GET(&staff->principals, signer->name);
    struct tally_hash id;

    pubkey_id(pubkey_unwrap(signer->public_key), &id);
    return owner != NULL && MAP_GET(&owner->keys, OUT_HEX(id.bytes)) != NULL;
}

/* The name in a key file proves nothing, and nothing waits for an unknown name. */
static void check_identity(struct cli *cli, const struct staff *staff, struct asking *asking)
{
    const struct tally_signer *signer = asking->reader.signer;

    /* A rehearsal may have read only a part of the staff. */
    if (signer == NULL || cluster_refuse_partial(cli->cluster, TALLY_OK) != TALLY_OK) return;
    if (is_enrolled(staff, signer)) return;
    const bool lists_all = !cli_flag(cli, "json");

    cli_note(cli, "warning: your key is not enrolled for %s%s", asking->query.person,
             lists_all ? ", so this lists everybody's items" : "");
    if (!lists_all) return;
    asking->query.person = "";
    asking->reader.signer = NULL;
    asking->reader.cannot_sign = true;
}

/* Whatever expires is read first, so that one rehearsal finds the reads of all parts. */
static enum tally_err read_review(struct cli *cli, struct asking *asking,
                                  struct review **ret_review, struct tally_diag *diag)
{
    const struct cluster cluster = cli->cluster;
    const struct review_query *query = &asking->query;
    struct expiring_approvals expiring = {};
    struct expiring_grants grants = {};
    struct staff staff = {};

    if (query->version == NULL || asking->reader.signer != NULL)
        TRY(cluster_tolerate(cluster, staff_read(cluster, cli->region, &staff, diag)));
    check_identity(cli, &staff, asking);
    if (query->version == NULL) {
        TRY(cluster_tolerate(cluster, expiring_grants_read(cluster, &staff, &grants, diag)));
        TRY(cluster_tolerate(cluster, expiring_approvals_read(cluster, query->environment,
                                                              cli->region, &expiring, diag)));
    }
    TRY(review_read(cluster.client, query, ret_review, diag));
    (*ret_review)->expiring = expiring;
    (*ret_review)->grants = grants;
    (*ret_review)->status_command = options_repeat_cluster(cli, "tally status");
    if (cli_flag(cli, "json")) return TALLY_OK;
    const enum tally_err err =
        review_advise(cli->cluster, query, asking->reader, *ret_review, diag);

    if (err != TALLY_OK) review_close(*ret_review);
    return err;
}

/* A rehearsal prints too once it has the whole review, because that looks up the names. */
static enum tally_err print_pending(struct cli *cli, const void *context, bool is_rehearsal)
{
    struct asking asking = *(const struct asking *)context;
    const struct review_query *query = &asking.query;
    const bool as_json = cli_flag(cli, "json");
    struct tally_diag diag = {""};
    struct review *review = NULL;
    struct json_t *json = NULL;
    enum tally_err err = read_review(cli, &asking, &review, &diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    const char *note = NULL;
    bool partial = false;
    json_t *signatures = is_rehearsal ? cli_keep(cli, json_array())
                                      : pending_signatures_read(cli, query, &note, &partial);

    if (as_json) {
        err = review_json(review, &json, &diag);
        if (err == TALLY_OK)
            json = out_extended(json_pack("{s:O}", "signature_requests", signatures), json);
    } else {
        enum review_others others = partial ? REVIEW_OTHERS_UNKNOWN : REVIEW_OTHERS_NONE;

        if (pending_signatures_print(cli->output, signatures)) others = REVIEW_OTHERS_LISTED;
        err = review_print(cli->output, query, review, others, &diag);
    }
    (void)fflush(cli->output->out);
    /* Without a server, no event can wait on one. */
    if (note != NULL && (partial || cli->output->verbose)) cli_note(cli, "%s", note);
    if (!as_json && review->requests_count == 0) mention_decided(cli, query);
    review_close(review);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    return as_json ? out_json(cli->output, json) : TALLY_OK;
}

/* ---- the command ---- */

static bool is_summarised(struct cli *cli)
{
    if (cli_flag(cli, "json") || cli->output->verbose) return false;
    return isatty(fileno(cli->output->out)) == 1;
}

/* Loads the key of the context or of $TALLY_KEY, which asks for no passphrase. A signer for
 * jobs is not contacted. Anybody may read the list, so a bad key is no reason to fail. */
static bool load_own_key(struct cli *cli, const char *path)
{
    struct tally_diag diag = {""};

    if (job_key_is_url(path)) return false;
    if (keyfile_user_load(path, &cli->key, &diag) == TALLY_OK) return true;
    /* The path may be the secret itself by mistake, so it is not repeated. */
    cli_note(cli, "warning: cannot read your key, so this lists everybody's items; 'tally "
                  "whoami' says why");
    return false;
}

/* JSON has everybody's items unless an option names a person, because scripts rely on that. */
static void identify(struct cli *cli, struct asking *asking)
{
    const bool is_named = cli_any(cli, "key", "principal");
    const char *own = is_named || cli_flag(cli, "json") ? NULL : setting("TALLY_KEY");
    const char *option = "";

    if (cli_flag(cli, "key") || (own != NULL && load_own_key(cli, own))) {
        asking->reader.signer = &cli->key.signer;
        asking->query.person = region_printf(cli->region, "principal/%s", cli->key.name);
    }
    if (asking->query.person == NULL) {
        asking->query.person = "";
        asking->reader.cannot_sign = own != NULL;
    }
    if (cli_flag(cli, "key"))
        option = region_printf(cli->region, " --key=%s",
                               shell_word(cli->region, cli_text(cli, "key")));
    asking->reader.options = options_repeat_connection(cli, option);
}

static enum tally_err run(struct cli *cli)
{
    cli->output->verbose |= cli_flag(cli, "full");
    struct review_query query = {.environment = workflow_environment(&cli->context),
                                 .all = cli_flag(cli, "all"),
                                 .brief = !cli_flag(cli, "json"),
                                 .summarised = is_summarised(cli),
                                 .with_documents = !cli_flag(cli, "no-documents"),
                                 .documents = cli_text(cli, "documents"),
                                 .documents_client = cli->context.documents};
    const bool decided = cli_flag(cli, "decided") || cli_flag(cli, "record");

    if (cli_flag(cli, "key") && cli_flag(cli, "principal"))
        return cli_invalid(cli, "give either --key or --principal, but not both");
    if (decided && !cli_flag(cli, "version"))
        return cli_invalid(cli, "a decided review needs a version; give MODEL/VERSION");
    if (!decided && cli_flag(cli, "state"))
        return cli_invalid(cli, "--state applies only to a decided review; add --decided");
    enum tally_err err = options_use_key(cli);

    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_PRINCIPAL, &query.person);
    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_VERSION, &query.version);
    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err == TALLY_OK) err = known_require(cli, SUBJECT_PRINCIPAL);
    if (err == TALLY_OK) err = known_require(cli, SUBJECT_ENVIRONMENT);
    if (err != TALLY_OK) return err;
    if (decided) return print_decided(cli, &query);
    if (query.with_documents) documents_client_prepare(query.documents_client, query.documents);
    struct asking asking = {.query = query};

    identify(cli, &asking);
    return rehearsed_run(cli, print_pending, &asking);
}

static const struct cli_option options[] = {
    OPTION_TEXT(
        "key", "FILE",
        "show the items that wait for the owner of this secret key (default: the key of "
        "your context or $TALLY_KEY, except with --json)"),
    OPTION_TEXT("principal", "NAME",
                "show the items that are pending for this principal, instead of --key"),
    OPTION_TEXT("version", "MODEL/VERSION",
                "show the review page of each open request for this version"),
    OPTION_TEXT("environment", "NAME", "show only the requests for this environment"),
    OPTION_FLAG("all", "also show the requests, tasks and expiries that need nothing from you"),
    OPTION_FLAG("full", "print every line of a review, as --verbose does"),
    OPTION_FLAG("decided", "show the version's review as it was at its last promotion, "
                           "rejection or withdrawn request, and what has happened since"),
    OPTION_NUMBER("record", "N", 1, INT64_MAX,
                  "like --decided, for the decision or the vote in this record"),
    OPTION_TEXT(
        "state", "DIR",
        "for a decided review, keep a copy of the log here, and replay only new records"),
    CLI_DOCUMENTS,
    OPTION_FLAG("no-documents",
                "do not read the document store, and show no reasons, comments, model cards, "
                "files or names"),
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the key file does not exist, a name is not registered, or the version "
                        "has no such decision"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
};
const struct cli_command command_pending = {
    .name = "pending",
    CLI_OPTIONS(options),
    .summary = "list what waits for you, and what expires soon",
    .description =
        "The command lists your tasks: events to sign, requests to review or to promote, "
        "emergencies to review, erasures that are due, and approvals, roles and delegations "
        "that expire soon, with the command that renews each. It also says for whom your own "
        "requests wait. It "
        "advises a command only if the ledger allows it for your key in a dry run.\n\n"
        "The key of your context, $TALLY_KEY or --key says who you are. Without a key, or with "
        "--all, the list has everybody's requests. --json has everybody's items unless you "
        "give --key or --principal.\n\n"
        "An approval is listed in the last quarter of its lifetime, and at most 45 days before "
        "its expiry. It needs --all if its version does not serve and a newer one is "
        "approved. A role or a delegation is listed in its last 14 days.\n\n"
        "With a version, or if only one request is listed, the command prints the review "
        "page, which docs/reference/review.md describes. The page begins with what the request "
        "lacks, its warnings, its reason and its metrics. --verbose unfolds the details, and "
        "--json always has all of the facts.\n\n"
        "The output is an unverified response from one node. 'tally report bundle' proves "
        "the same facts from the whole log. Events that wait for a signature are listed only "
        "if they are on the server, and not if they exist only as a .pending file.",
    .examples = "tally pending\ntally pending --all\ntally pending credit-scorer/7\n"
                "tally pending credit-scorer/6 --decided",
    CLI_EXITS(exits),
    .run = run,
};
