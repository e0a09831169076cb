/* report mlbom: the CycloneDX 1.6 document of one version.
 *
 * It reads the records of the version's bundle, and the state after the last record.
 *
 * Invariant: the document depends only on the checkpoint and on whether that is proven. It
 * therefore takes its time from the newest record, and its serial number from the root hash. */
#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "auditor/report/mlbom/mlbom.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "output/out.h"

/* ---- reading ---- */

/* An approval has clauses of its own for clearing a failure, and can add a base to a hosted
 * version. The environment "" stands for a new approval, against which every finding counts. */
static enum tally_err add_verdict(struct mlbom *bom, const char *environment,
                                  bool *ret_approved)
{
    struct report *report = bom->report;
    struct inquiry inquiry;
    struct verdict verdict;
    enum tally_err err = inquiry_open(report_entries(report), report->last_ms, &inquiry);

    if (err == TALLY_OK)
        err = verdict_find(&inquiry, report->subject, text_bytes(environment), &verdict);
    if (err != TALLY_OK) return err;
    *ret_approved = verdict.stage.approved;
    if (environment[0] != '\0' && !verdict.stage.approved) return TALLY_OK;
    err = mlbom_add_lineage(bom, &inquiry, &verdict.concerns);
    if (err == TALLY_OK) err = mlbom_judge_suites(bom, &inquiry, &verdict);
    if (err == TALLY_OK && (verdict.reasons & REASON(RETIRED)) != 0)
        mlbom_state_once(bom, report->subject, "stop",
                         verdict_text(&inquiry, &verdict, REASON_RETIRED));
    return err == TALLY_OK && inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

/* The document states only a no, because a yes can end at any time. */
static enum tally_err add_refusal(struct mlbom *bom, const char *environment,
                                  const struct tally_hash *root)
{
    struct report *report = bom->report;
    const struct eligibility_question question = {.root = *root,
                                                  .environment = text_bytes(environment),
                                                  .version = report->subject,
                                                  .time_ms = report->last_ms};
    struct eligibility found;
    const enum tally_err err =
        replay_eligibility(report->replay, &question, &found, &report->refusal);

    if (err == TALLY_OK && found.answer.check.answer != TALLY_OK)
        mlbom_state_once(
            bom, report->subject, "refused",
            region_printf(report->region, "%s: %s", environment, found.answer.reason));
    return err;
}

static enum tally_err add_verdicts(struct mlbom *bom)
{
    struct report *report = bom->report;
    struct registration version;
    bool approved = false;
    enum tally_err err = registration_get(report_entries(report), report->subject, &version);

    if (err != TALLY_OK) return err;
    if (version.index == 0)
        return fail(&report->refusal, TALLY_E_NOT_FOUND,
                    "%s is not registered; 'tally list' shows the registered versions",
                    report->subject);
    err = add_verdict(bom, "", &approved);
    MAP_EACH (&report->environments, environment) {
        if (err == TALLY_OK) err = add_verdict(bom, map_key(environment), &approved);
        if (err == TALLY_OK && approved)
            err = add_refusal(bom, map_key(environment), &version.root);
    }
    return err;
}

static enum tally_err add_record(struct report *report, const struct replay_item *item)
{
    if (!report_allowed(item)) return TALLY_OK;
    if (item->event.type == EVENT_EVALUATION_RECORDED)
        return mlbom_add_run(report->mlbom, item);
    if (event_own_artifact(&item->event) == NULL) return TALLY_OK;
    return mlbom_add_details(report->mlbom, &item->event);
}

static enum tally_err add_test_data(struct mlbom *bom, const char *subject)
{
    struct inquiry inquiry;
    enum tally_err err =
        inquiry_open(report_entries(bom->report), bom->report->last_ms, &inquiry);

    if (err == TALLY_OK) err = mlbom_add_test_data(bom, &inquiry, subject);
    return err == TALLY_OK && inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

static enum tally_err mlbom_state(struct report *report)
{
    struct mlbom *bom = region_alloc(report->region, sizeof *bom);

    *bom = (struct mlbom){.report = report,
                          .components = json_object(),
                          .inputs = json_object(),
                          .details = json_object(),
                          .metrics = json_array(),
                          .card = json_object()};
    report->mlbom = bom;
    if (!report->found) return TALLY_OK; /* report_pass_end() refuses the report */
    enum tally_err err = add_verdicts(bom);

    if (err == TALLY_OK) err = report_bundle_each(report, add_record);
    MAP_EACH (&bom->test_data, subject)
        if (err == TALLY_OK) err = add_test_data(bom, map_key(subject));
    mlbom_add_suites(bom);
    return err;
}

/* ---- the document ---- */

/* Returns a UUID of version 8 (RFC 9562) as a new JSON string. */
static json_t *serial_number(const struct report *report)
{
    const char *name =
        region_printf(report->region, "%s %s",
                      OUT_HEX(report->checkpoint->checkpoint.root.bytes), report->subject);
    struct tally_hash hash;

    hash_sha256(name, strlen(name), &hash);
    hash.bytes[6] = (uint8_t)(0x80 | (hash.bytes[6] & 0x0f));
    hash.bytes[8] = (uint8_t)(0x80 | (hash.bytes[8] & 0x3f));
    const char *hex = OUT_HEX(hash.bytes);

    return json_sprintf("urn:uuid:%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12, hex + 16,
                        hex + 20);
}

static json_t *metadata_of(struct mlbom *bom, json_t *version, const char *unproven)
{
    const struct report *report = bom->report;
    const struct checkpoint *checkpoint = &report->checkpoint->checkpoint;
    json_t *metadata =
        json_pack("{s:o, s:{s:[{s:s, s:s, s:s}]}, s:O}", "timestamp",
                  out_json_time(report->last_ms), "tools", "components", "type", "application",
                  "name", "tally", "version", TALLY_VERSION, "component", version);

    mlbom_property(bom, metadata, "ledger",
                   (const char *)region_copy(report->region, checkpoint->origin).data);
    mlbom_property(bom, metadata, "ledger_size",
                   region_printf(report->region, "%" PRIu64, checkpoint->size));
    mlbom_property(bom, metadata, "ledger_root", OUT_HEX(checkpoint->root.bytes));
    if (report->recoveries.count > 0)
        mlbom_property(bom, metadata, "recoveries",
                       region_printf(report->region, "%zu", (size_t)report->recoveries.count));
    if (unproven != NULL) mlbom_property(bom, metadata, "unproven", unproven);
    return metadata;
}

/* Adds the models that the version is made from directly. */
static void put_pedigree(const struct mlbom *bom, json_t *version)
{
    json_t *pedigree = json_object();

    JSON_EACH (json_object_get(bom->inputs, bom->report->subject), subject) {
        const json_t *input = json_object_get(bom->components, json_string_value(subject));

        if (out_is(input, "type", "data")) continue;
        out_append(pedigree, "ancestors",
                   json_pack("{s:s, s:s, s:s*}", "type", out_text_in(input, "type"), "name",
                             out_text_in(input, "name"), "version",
                             out_text_or_null(input, "version")));
    }
    if (json_object_size(pedigree) > 0) (void)json_object_set(version, "pedigree", pedigree);
    json_decref(pedigree);
}

/* A component without known inputs has no entry among the dependencies, because an empty one
 * would state that it has none. */
static json_t *mlbom_document(struct report *report, const char *unproven)
{
    struct mlbom *bom = report->mlbom;
    json_t *version = json_object_get(bom->components, report->subject);
    json_t *components = json_array(), *dependencies = json_array(), *datasets = json_array();
    json_t *component;
    const char *subject;

    json_object_foreach(bom->components, subject, component)
    {
        json_t *details = json_object_get(bom->details, subject);
        json_t *inputs = json_object_get(bom->inputs, subject);

        JSON_EACH (json_object_get(details, "properties"), property)
            out_append(component, "properties", json_incref(property));
        if (details != NULL) (void)json_object_update_missing(component, details);
        if (component != version) out_push(components, json_incref(component));
        if (out_is(component, "type", "data")) out_push_pack(datasets, "{s:s}", "ref", subject);
        if (inputs != NULL)
            out_push_pack(dependencies, "{s:s, s:O}", "ref", subject, "dependsOn", inputs);
    }
    put_pedigree(bom, version);
    out_put_pack(bom->card, "modelParameters", "{s:o}", "datasets", datasets);
    out_put_pack(bom->card, "quantitativeAnalysis", "{s:O}", "performanceMetrics",
                 bom->metrics);
    out_put(version, "modelCard", json_incref(bom->card));
    return json_pack("{s:s, s:s, s:o, s:i, s:o, s:o, s:o}", "bomFormat", "CycloneDX",
                     "specVersion", "1.6", "serialNumber", serial_number(report), "version", 1,
                     "metadata", metadata_of(bom, version, unproven), "components", components,
                     "dependencies", dependencies);
}

/* ---- the kind ---- */

static void mlbom_needs(struct report *report, struct needs *needs)
{
    report_bundle.needs(report, needs);
}

static enum tally_err mlbom_record(struct report *report, const struct replay_item *item)
{
    return report_bundle.record(report, item);
}

static void mlbom_close(struct report *report)
{
    const struct mlbom *bom = report->mlbom;

    if (bom == NULL) return;
    json_decref(bom->components);
    json_decref(bom->inputs);
    json_decref(bom->details);
    json_decref(bom->metrics);
    json_decref(bom->card);
}

const struct report_kind report_mlbom = {.command = "report mlbom",
                                         .lists_adverse = true,
                                         .needs = mlbom_needs,
                                         .record = mlbom_record,
                                         .state = mlbom_state,
                                         .document = mlbom_document,
                                         .close = mlbom_close};
