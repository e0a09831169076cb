/* The surfaces through which the driver answers a question.
 *
 * A question is "ROOT ENVIRONMENT MODEL VERSION BASE_ROOT STRICT WEIGHTS", with empty words for
 * what it does not name. WEIGHTS are the joined digests of a question about a hosted model.
 * `check` and `proof` also take an endpoint in the place of the environment. An answer is
 * "REASON VERSION EXIT_STATUS VALID_UNTIL WARNING,... INPUT,...". */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/report/impact/impact_json.h"
#include "auditor/report/stopped.h"
#include "base/assert.h"
#include "eligibility/driver.h"
#include "formats/event/hosted.h"
#include "formats/event/level.h"
#include "governance/eligibility/eligibility.h"
#include "governance/eligibility/mismatch.h"
#include "ledger/storage/entries.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/status_run.h"
#include "support/ledger/transcript.h"

/* One question in the form of the function and in the form of clients. */
struct asked {
    struct eligibility_question internal;
    struct tally_question public;
    struct tally_hash base_root, weights[HOSTED_ASKS_COUNT];
};

static const char *next_name(char **request)
{
    const char *word = driver_word(request);

    return word[0] == '\0' ? NULL : word;
}

static bool next_hash(char **request, struct tally_hash *ret_hash)
{
    const char *hex = driver_word(request);

    return bytes_unhex(hex, strlen(hex), ret_hash->bytes, sizeof ret_hash->bytes);
}

static void read_question(const struct driver *driver, char *request, struct asked *ret_asked)
{
    struct eligibility_question *internal = &ret_asked->internal;
    const char *position;

    *internal = (struct eligibility_question){.time_ms = driver->run.chain.time_ms};
    ASSERT(next_hash(&request, &internal->root));
    position = driver_word(&request);
    internal->environment = text_bytes(position);
    internal->model = next_name(&request);
    internal->version = next_name(&request);
    if (next_hash(&request, &ret_asked->base_root)) internal->base_root = &ret_asked->base_root;
    internal->strict = next_name(&request) != NULL;
    const char *hex = driver_word(&request);

    if (bytes_unhex(hex, strlen(hex), (uint8_t *)ret_asked->weights,
                    sizeof ret_asked->weights)) {
        internal->weights = ret_asked->weights;
        internal->weights_count = HOSTED_ASKS_COUNT;
    }
    ret_asked->public = (struct tally_question){
        .check = {.manifest_root = internal->root.bytes,
                  .environment = strchr(position, '/') == NULL ? position : NULL,
                  .endpoint = strchr(position, '/') == NULL ? NULL : position,
                  .model = internal->model,
                  .version = internal->version},
        .base_root = internal->base_root == NULL ? NULL : internal->base_root->bytes,
        .strict = internal->strict,
        .weights = internal->weights,
        .weights_count = internal->weights_count};
}

static void put_answer(const struct tally_answer *answer)
{
    transcript_answer(answer);
    printf("%s %s %d %" PRIu64 " ", answer->reason, answer->check.version,
           (int)answer->check.answer, answer->valid_until_ms);
    for (size_t i = 0; i < answer->warnings_count; i++)
        printf("%s%s", i == 0 ? "" : ",", answer->warnings[i].type);
    printf(" ");
    for (size_t i = 0; i < answer->inputs_count; i++)
        printf("%s%s", i == 0 ? "" : ",", answer->inputs[i].subject);
}

/* The function itself. The reply ends with the time of the next change. */
static void ask_function(struct driver *driver, const struct asked *asked)
{
    const struct entries entries =
        entries_stored(driver->run.store, driver->scratch, &driver->diag);
    struct eligibility eligibility;

    driver_must(driver, eligibility_answer(&entries, &asked->internal, &eligibility));
    causes_check(driver, &eligibility.answer);
    put_answer(&eligibility.answer);
    printf(" %" PRIu64, eligibility.changes_ms);
}

static void list_approvers(struct driver *driver, const struct asked *asked)
{
    struct tally_answer answer;

    driver_must(driver, ledger_check(driver->run.store, driver->scratch, &asked->public,
                                     asked->internal.time_ms, &answer, NULL, &driver->diag));
    for (size_t i = 0; i < answer.check.approvers_count; i++)
        printf("%s ", answer.check.approvers[i]);
}

/* What a node answers to `tally check`. */
static void ask_node(struct driver *driver, const struct asked *asked)
{
    struct tally_answer answer;

    driver_must(driver, ledger_check(driver->run.store, driver->scratch, &asked->public,
                                     asked->internal.time_ms, &answer, NULL, &driver->diag));
    if (asked->public.strict) mismatch_refuse(&answer); /* as the client does */
    causes_check(driver, &answer);
    put_answer(&answer);
}

/* Prove the answer by the newest checkpoint, as a node does; end another one if that is too
 * old. The proof is made without the base and `strict`, because it must serve every choice of
 * them. */
static struct proof_extra prove(struct driver *driver, const struct asked *asked)
{
    struct ledger_run *run = &driver->run;
    const struct tally_question question = {.check = asked->public.check,
                                            .weights = asked->public.weights,
                                            .weights_count = asked->public.weights_count};
    struct proof_extra shown = {.shown_count = 0};
    struct tally_answer answer;
    enum tally_err err = TALLY_E_BUSY;

    for (int try = run->result.boundary ? 0 : 1; try < 2 && err == TALLY_E_BUSY; try++) {
        if (try == 1) driver_checkpoint(driver);
        err = ledger_run_prove(run, driver->scratch, &question, run->result.size,
                               asked->internal.time_ms, &answer, &shown, &driver->diag);
    }
    driver_must(driver, err);
    return shown;
}

static void count_entries(struct driver *driver, const struct asked *asked)
{
    printf("%u", (unsigned)prove(driver, asked).shown_count);
}

static void count_bytes(struct driver *driver, const struct asked *asked)
{
    const struct proof_extra proof = prove(driver, asked);
    size_t size = 0;

    for (uint32_t i = 0; i < proof.shown_count; i++)
        size += proof.shown[i].key.size + proof.shown[i].part.size;
    printf("%zu", size);
}

/* What a verifier concludes offline. It must refuse a yes from the moment at which that
 * ends. */
static void ask_verifier(struct driver *driver, const struct asked *asked)
{
    struct proof_extra shown = prove(driver, asked);
    const struct bytes proof = status_run_file(&driver->run, &shown);
    struct tally_status *status = NULL, *later = NULL;

    if (driver->trust.size == 0) driver->trust = paper_trust_of(&driver->run.fixture, 0);
    const struct bytes trust = driver->trust;

    driver_must(driver, tally_status_verify_at(trust.data, trust.size, proof.data, proof.size,
                                               &asked->public, asked->internal.time_ms, &status,
                                               &driver->diag));
    causes_check(driver, status->details);
    put_answer(status->details);
    transcript_proof(proof);
    if (status->answer.answer == TALLY_OK && status->details->valid_until_ms != 0) {
        ASSERT(tally_status_verify_at(trust.data, trust.size, proof.data, proof.size,
                                      &asked->public, status->details->valid_until_ms, &later,
                                      NULL) == TALLY_E_STALE);
    }
    tally_status_free(status);
}

/* What reports use: a replay of all records, which also decides every event again. */
static void ask_replay(struct driver *driver, const struct asked *asked)
{
    struct eligibility eligibility;

    if (driver->replay == NULL) driver->replay = ledger_run_replay(&driver->run);
    driver_must(driver, replay_eligibility(driver->replay, &asked->internal, &eligibility,
                                           &driver->diag));
    put_answer(&eligibility.answer);
}

void surfaces_put_item(const struct tally_serving *item, const struct tally_answer *answer)
{
    char root[2 * TALLY_HASH_BYTES + 1];

    bytes_hex(item->manifest_root, TALLY_HASH_BYTES, root);
    printf("%s %s %s %s %s %s|", item->subject, tally_serving_how_name(item->how),
           item->environment, item->version, root,
           item->how == TALLY_SERVING_OBSERVED ? item->name : "");
    if (answer != NULL) put_answer(answer);
    printf(";");
}

/* What `tally status` lists. In a preview, the answers are those that
 * `tally cluster upgrade` announces. */
static void list_serving(struct driver *driver, bool preview)
{
    struct tally_serving_query query = {.next_level = preview};
    struct tally_serving_result page;

    do {
        driver_must(driver, ledger_serving(driver->run.store, driver->scratch, &query,
                                           driver->run.chain.time_ms, &page, &driver->diag));
        for (size_t i = 0; i < page.items_count; i++) {
            const struct tally_serving *item = &page.items[i];

            surfaces_put_item(item, query.next_level ? item->next_answer : item->answer);
        }
        query.after = page.next;
    } while (page.next[0] != '\0');
}

static void list_users(struct driver *driver, const char *subject)
{
    struct region *region = region_open();
    struct impact impact;

    if (driver->replay == NULL) driver->replay = ledger_run_replay(&driver->run);
    static const struct observed_periods no_confirmations; /* the model does not compare them */
    const struct impact_query query = {driver->replay, subject, .diag = &driver->diag,
                                       .observed = &no_confirmations};

    driver_must(driver, impact_open(&query, &impact));
    for (uint32_t i = 0; i < impact.count; i++) {
        struct impact_item item;

        driver_must(driver, impact_describe(&impact, &impact.users[i],
                                            driver->run.chain.time_ms, region, &item));
        json_t *json = impact_item_json(&item);

        ASSERT(json_dumpf(json, stdout, JSON_COMPACT) == 0);
        (void)putchar('\t');
        json_decref(json);
    }
    region_close(region);
    impact_close(&impact);
}

static void list_stops(struct driver *driver, const char *version)
{
    json_t *items = json_array();

    if (driver->replay == NULL) driver->replay = ledger_run_replay(&driver->run);
    driver_must(driver, stopped_append(driver->replay, version, driver->run.chain.time_ms,
                                       driver->scratch, items, &driver->diag));
    ASSERT(json_dumpf(items, stdout, JSON_COMPACT) == 0);
    json_decref(items);
}

bool surfaces_reply(struct driver *driver, const char *verb, char *request)
{
    static const struct {
        const char *verb;
        void (*ask)(struct driver *driver, const struct asked *asked);
    } surfaces[] = {{"answer", ask_function},     {"check", ask_node},
                    {"proof", ask_verifier},      {"entries", count_entries},
                    {"bytes", count_bytes},       {"replay", ask_replay},
                    {"approvers", list_approvers}};
    struct asked asked;

    if (strcmp(verb, "status") == 0 || strcmp(verb, "preview") == 0) {
        list_serving(driver, verb[0] == 'p');
        return true;
    }
    if (strcmp(verb, "stops") == 0) {
        list_stops(driver, request);
        return true;
    }
    if (strcmp(verb, "impact") == 0) {
        list_users(driver, request);
        return true;
    }
    for (size_t i = 0; i < sizeof surfaces / sizeof surfaces[0]; i++) {
        if (strcmp(verb, surfaces[i].verb) != 0) continue;
        read_question(driver, request, &asked);
        surfaces[i].ask(driver, &asked);
        return true;
    }
    return false;
}
