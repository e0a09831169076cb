#include "command/evaluate/check_names.h"

#include "artifact/results/check_repeat.h"
#include "auditor/review/input_evidence.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/event_documents.h"
#include "formats/event/outcome.h"

#define PASS_SUFFIX ".pass"

/* ---- one failure ---- */

/* The private store has the file of a failure that the shared store did not take. */
static bool fetch_file(struct workflow_run *run, const struct failed_check *failure,
                       struct document *ret_file)
{
    const struct document_id id = {.hash = failure->digest};
    struct tally_diag diag = {""};
    struct documents store;

    if (workflow_store(run, &store, &diag) == TALLY_OK &&
        documents_get(&store, &id, ret_file, &diag) == TALLY_OK)
        return true;
    return workflow_default_store(run, &store, &diag) == TALLY_OK &&
           documents_get(&store, &id, ret_file, &diag) == TALLY_OK;
}

static bool read_file(struct workflow_run *run, const struct failed_check *failure,
                      struct arena *arena, struct data_check *ret_check)
{
    struct tally_diag diag = {""};
    struct document file = {0};

    if (!fetch_file(run, failure, &file)) return false;
    const enum tally_err err =
        data_check_parse(bytes_of(file.data, (size_t)file.size), arena, ret_check, &diag);

    document_free(&file);
    return err == TALLY_OK && ret_check->result == DATA_CHECK_FAILED;
}

/* Returns NULL if the pass has repeated the failure. */
static const char *why_left(struct cli *cli, struct workflow_run *run,
                            const struct data_check *pass, const struct failed_check *failure)
{
    const bool is_named = check_repeat_by_name(pass, failure->name);

    /* The name does not have the size of a data frame. */
    if (is_named && pass->frame_rows == 0) return NULL;
    struct region *scratch = region_open();
    struct data_check failed;
    const char *why = NULL;

    if (read_file(run, failure, region_arena(scratch), &failed)) {
        const struct data_test *test = check_repeat_missing(pass, &failed);

        if (test != NULL)
            why = region_printf(cli->region,
                                "this run did not pass %s, unchanged and on the same data",
                                test->name);
    } else if (!is_named) {
        why = "nothing shows that this run repeated its tests on the same data, and its file "
              "cannot be read from the document store";
    }
    region_close(scratch);
    return why;
}

/* ---- all failures ---- */

static void add_name(struct cli *cli, struct check_list *list, const char *name)
{
    if (!text_among(name, list->items, list->count))
        REGION_APPEND(cli->region, list->items, list->count, name);
}

static void sort_failures(struct cli *cli, struct workflow_run *run,
                          const struct data_check *pass, const struct failed_checks *failures,
                          struct check_names *names)
{
    struct check_list open = {0}, left = {0};

    for (size_t i = 0; i < failures->count; i++) {
        const struct failed_check *failure = &failures->items[i];

        if (!failure->is_open || text_among(failure->name, left.items, left.count)) continue;
        add_name(cli, &open, failure->name);
        const char *why = why_left(cli, run, pass, failure);

        if (why == NULL) continue;
        add_name(cli, &left, failure->name);
        if (!failure->is_certain) continue;
        add_name(cli, &names->left, failure->name);
        cli_note(cli,
                 "the failure of the check %s stands, because %s; if this run does show that "
                 "those data are repaired, record it with --check=%s",
                 failure->name, why, failure->name);
    }
    for (size_t i = 0; i < open.count; i++)
        if (!text_among(open.items[i], left.items, left.count))
            add_name(cli, &names->repeated, open.items[i]);
}

/* A failure has the plain name of its file if --check or release 0.8.0 gave it that. Even an
 * ended one keeps the name to itself, because it returns if its end is retracted. */
static const char *name_own_pass(struct cli *cli, const struct data_check *pass,
                                 const struct failed_checks *failures)
{
    bool is_taken = failures->is_partial;

    for (size_t i = 0; i < failures->count; i++)
        is_taken |= text_same(failures->items[i].name, pass->name);
    if (!is_taken) return region_strdup(cli->region, pass->name);
    return region_printf(cli->region, "%.*s" PASS_SUFFIX,
                         (int)(LIMIT_NAME_SIZE + 1 - sizeof PASS_SUFFIX), pass->name);
}

static enum tally_err name_pass(struct cli *cli, struct submit_workflow *made,
                                const struct data_check *pass, struct check_names *names)
{
    const struct submit *submit = &made->submit;
    const char *recorder =
        submit->has_key ? region_printf(cli->region, "principal/%s", submit->actor.name) : "";
    struct tally_diag diag = {""};
    const struct records records = {.cluster = cluster_of(submit->client), .diag = &diag};
    struct failed_checks failures;
    const enum tally_err err = input_evidence_failed_checks(records, cli_text(cli, "subject"),
                                                            recorder, cli->region, &failures);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    made->run.cluster = records.cluster;
    sort_failures(cli, &made->run, pass, &failures, names);
    names->current = names->repeated.count > 0 ? names->repeated.items[0]
                                               : name_own_pass(cli, pass, &failures);
    return TALLY_OK;
}

static bool resumes_file(struct cli *cli, const struct submit *submit,
                         const struct tally_hash *digest)
{
    const struct event *event = &submit->pending.event;
    struct event_documents named = {0};

    if (!submit->has_pending || !event_checks_data(event)) return false;
    if (event_documents(event, cli->arena, &named) != TALLY_OK) return false;
    const struct event_document *file = event_document(&named, "digest");

    return file != NULL && hash_equal(&file->id.hash, digest);
}

enum tally_err check_names_choose(struct cli *cli, struct submit_workflow *made,
                                  const struct data_check *check,
                                  const struct tally_hash *digest,
                                  struct check_names *ret_names)
{
    struct check_names names = {.current = cli_text(cli, "check")};

    if (names.current != NULL) {
        *ret_names = names;
        return TALLY_OK;
    }
    switch (check->result) {
    case DATA_CHECK_PASSED:
        TRY(name_pass(cli, made, check, &names));
        break;
    case DATA_CHECK_FAILED: {
        char name[LIMIT_NAME_SIZE + 1];

        check_repeat_name(check, name);
        names.current = region_strdup(cli->region, name);
        break;
    }
    case DATA_CHECK_INCONCLUSIVE:
        names.current = region_strdup(cli->region, check->name);
        break;
    }
    /* A retry must build the same event, even if the first attempt has ended a failure. */
    if (resumes_file(cli, &made->submit, digest))
        names.current = region_strdup(cli->region, made->submit.pending.event.judged.check);
    *ret_names = names;
    return TALLY_OK;
}
