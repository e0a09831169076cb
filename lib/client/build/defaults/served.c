/* Finds the artifact that --root and --hosted name in an event about an endpoint.
 *
 * The manifest root of an application covers what it runs on, so its folder does not have that
 * root. Without --hosted, the folder is compared with the applications that are known there. */
#include <string.h>
#include <tally/hosted.h>

#include "base/text/out_values.h"
#include "client/build/defaults/defaults.h"
#include "formats/event/prompts.h"

struct search {
    struct workflow_run *run;
    struct tally_hash files;
    struct tally_hash
        found; /* the root of the artifact with these files; zeros: none is known */
    bool several;
};

/* Notes the answer's artifact if it is an application with these files. */
static void compare(struct search *search, const struct tally_answer *answer)
{
    struct tally_hash weights;
    struct tally_hosted bound;

    memcpy(weights.bytes, answer->base.manifest_root, sizeof weights.bytes);
    if (tally_hosted_read(answer->hosted, &search->files, false, &bound, NULL) != TALLY_OK)
        prompts_root(&weights, &search->files, &bound.root);
    if (memcmp(&bound.root, answer->check.manifest_root, sizeof bound.root) != 0) return;
    if (!hash_is_zero(&search->found) && !hash_equal(&search->found, &bound.root))
        search->several = true;
    search->found = bound.root;
}

static void search_claimed(struct search *search)
{
    const struct workflow_run *run = search->run;
    const struct tally_question question = {
        .check = {.endpoint = run->subject,
                  .version = out_text_or_null(run->payload, "claimed_version")}};
    const struct tally_answer *answer = NULL;

    if (question.check.version == NULL ||
        run->cluster.calls->answer(run->cluster.client, &question, &answer, NULL) != TALLY_OK)
        return;
    compare(search, answer);
    run->cluster.calls->free_result(answer);
}

/* Looks for the files among the artifacts at the endpoint, or among its applications. Servers
 * that may not list them still report, so a failed query changes nothing. */
static void search_endpoint(struct search *search, bool applications)
{
    const struct workflow_run *run = search->run;
    const struct tally_serving_query query = {.endpoint = run->subject,
                                              .without_answers = !applications};
    const bool ends =
        run->row->type == EVENT_DEPLOYMENT_RETIRED || workflow_has(run, "stopped");
    const struct tally_serving_result *serving = NULL;

    if (!hash_is_zero(&search->found) ||
        run->cluster.calls->serving(run->cluster.client, &query, &serving, NULL) != TALLY_OK)
        return;
    for (size_t i = 0; i < serving->items_count; i++) {
        const struct tally_serving *item = &serving->items[i];

        if (run->row->type == EVENT_DEPLOYMENT_ACTIVATED && item->how != TALLY_SERVING_ROLLOUT)
            continue;
        if (item->answer != NULL)
            compare(search, item->answer);
        else if ((ends || item->how != TALLY_SERVING_OBSERVED) &&
                 workflow_allows(run, "manifest_root", item->manifest_root))
            search->found = search->files;
    }
    run->cluster.calls->free_result(serving);
}

enum tally_err take_served(struct workflow_run *run)
{
    const char *identifier = context_text(run->context, "hosted");
    struct search search = {.run = run};
    const bool has_files = out_hash_in(run->payload, "manifest_root", &search.files);
    struct tally_hosted hosted;

    if (identifier != NULL) {
        const enum tally_err err = tally_hosted_read(
            identifier, has_files ? &search.files : NULL, false, &hosted, &run->diag);

        return err == TALLY_OK ? workflow_set_hash(run, "manifest_root", hosted.root.bytes)
                               : context_fail(run->context, err, &run->diag);
    }
    if (!has_files && run->row->type == EVENT_DEPLOYMENT_ACTIVATED)
        return context_failf(run->context, TALLY_E_INVALID, "--root is missing");
    if (!has_files) return TALLY_OK;
    search_claimed(&search);
    search_endpoint(&search, false);
    search_endpoint(&search, true);
    if (search.several)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "several applications at %s have these files; add --hosted, or give "
            "the manifest root that 'tally check' prints",
            run->subject);
    if (hash_is_zero(&search.found) || hash_equal(&search.found, &search.files))
        return TALLY_OK;
    context_note(run->context,
                 "the files are the prompts of a registered application; the model "
                 "that they run on was not compared");
    return workflow_set_hash(run, "manifest_root", search.found.bytes);
}
