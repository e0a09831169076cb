/* Goal: a version's ML-BOM has the lineage, licences, results and stops of the ledger.
 * Method: commands against a real ledger in memory, then the report on its export, with and
 * without a saved state. tests/peers/auditor_tools.py runs CycloneDX's validator. */
#include <check.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/report/mlbom/mlbom.h"
#include "base/count.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

#define REPORT   "report mlbom --from-log=log --trust=trust --jobs=1 "
#define EVALUATE "evaluate --category=quality --tests=report "
#define VERSION  "model/m/version/1"

static json_t *document;

static void read_document(const char *version)
{
    if (!cli_run_exists("log")) cli_fleet_export();
    ck_assert_msg(cli_run(REPORT "%s", version) == 0, "%s", cli_run_err);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "complete"));
    char *first = strdup(cli_run_out);

    ck_assert_int_eq(cli_run(REPORT "--state=state --json %s", version), 0);
    ck_assert_msg(strcmp(first, cli_run_out) == 0, "a saved state gives another document");
    json_decref(document);
    document = json_loads(first, 0, NULL);
    free(first);
    ck_assert(out_is(document, "specVersion", "1.6"));
}

static void close_all(void)
{
    json_decref(document);
    document = NULL;
    team_close();
}

static json_t *component(const char *subject)
{
    json_t *version = json_object_get(json_object_get(document, "metadata"), "component");

    if (out_is(version, "bom-ref", subject)) return version;
    return out_find(json_object_get(document, "components"), "bom-ref", subject);
}

static json_t *inputs_of(const char *subject)
{
    return out_find(json_object_get(document, "dependencies"), "ref", subject);
}

/* Looks for a part in the compact JSON, in which ' stands for a quotation mark. */
static void expect(const json_t *value, const char *part, bool wanted)
{
    char *text = json_dumps(value, JSON_COMPACT);

    ck_assert_msg(text != NULL, "nothing can contain %s", part);
    for (char *quote = text; (quote = strchr(quote, '"')) != NULL;) *quote = '\'';
    ck_assert_msg((strstr(text, part) != NULL) == wanted, "%s in %.3000s", part, text);
    free(text);
}
#define HAS(value, part)   expect(value, part, true)
#define LACKS(value, part) expect(value, part, false)

static void add_data(const char *name, const char *options)
{
    cli_run_write_text(name, name);
    team_do("ria", "dataset register --dataset=%s %s %s", name, options, name);
}

START_TEST(lineage_follows_corrections_and_stops)
{
    team_open(7);
    add_data("raw", "--licence=mit --data-class=personal");
    add_data("train", "--licence=MIT --derived-from=raw --data-class=public");
    add_data("exam", "--licence=llama3.1");
    add_data("unused", "");
    add_data("quiz", "");
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    team_register("copy/1", "a", "--trained-on=train");
    team_register("m/1", "b", "--merges=copy/1");
    team_do("eve", EVALUATE "m/1 --suite=s --result=passed --tested-on=exam");
    team_do("eve", "evaluate m/1 --category=safety --suite=q --result=passed --tests=quiz");
    team_approve("m/1");
    team_do("ria+rob", "correct --subject=dataset/train --licence=cc-by-4.0 --file=report");
    team_do("ria", "dataset quarantine --dataset=exam --cause=privacy");
    team_do("ria+rob", "base status --base=b --status=revoked");
    read_document("m/1");

    HAS(inputs_of(VERSION), "['base/b','model/copy/version/1']");
    HAS(inputs_of("model/copy/version/1"), "['base/b','dataset/train']");
    HAS(inputs_of("dataset/train"), "['dataset/raw']");
    HAS(component("dataset/raw"), "'licenses':[{'license':{'id':'MIT'}}]");
    HAS(component("dataset/train"), "'licenses':[{'license':{'id':'CC-BY-4.0'}}]");
    HAS(component("dataset/train"), "'classification':'personal'");
    HAS(component("dataset/train"), "'tally:use','value':'training'");
    HAS(component("dataset/exam"), "{'name':'llama3.1'}");
    HAS(component("dataset/exam"), "'tally:use','value':'test'");
    HAS(component("base/b"), "'tally:licence','value':'not stated'");
    HAS(component("base/b"), "tally:stop");
    HAS(component(VERSION), "'tally:stop','value':'base/b, which it is built from, is revoked");
    HAS(component(VERSION), "'tally:stop','value':'test data dataset/exam: ");
    HAS(component(VERSION), "'tally:refused','value':'production: input_revoked'");
    HAS(component(VERSION), "{'ref':'dataset/exam'}");
    HAS(component("dataset/quiz"), "'tally:use','value':'test'");
    LACKS(document, "unused");
    LACKS(document, "not binding");

    ck_assert_int_eq(cli_run("adapter root b"), 0);
    const json_t *hash = json_array_get(json_object_get(component(VERSION), "hashes"), 0);

    ck_assert(strlen(out_text_in(hash, "content")) == 64 &&
              strstr(cli_run_out, out_text_in(hash, "content")) != NULL);
    ck_assert_int_eq(cli_run(REPORT "m/9"), TALLY_E_NOT_FOUND);
    ck_assert_str_eq(cli_run_out, "");
    close_all();
}
END_TEST

#define COMMIT "0123456789abcdef0123456789abcdef01234567"

START_TEST(a_source_may_end_with_a_slash)
{
    team_open(7);
    team_do("ria",
            "base register --base=house --revision=" COMMIT
            " --source=https://huggingface.co/org/Tiny/ " COMMIT "000000000000000000000000");
    team_adapter("a", 1, "");
    team_do("ann", "register m/1 a --base=house");
    read_document("m/1");
    HAS(component("base/house"), "'purl':'pkg:huggingface/org/Tiny@" COMMIT "'");
    close_all();
}
END_TEST

START_TEST(inputs_are_named_as_at_their_source)
{
    team_open(7);
    team_do("ria",
            "base register --base=house --name=org/Tiny --revision=" COMMIT
            " --source=https://huggingface.co/org/Tiny " COMMIT "000000000000000000000000");
    add_data("raw", "--name=org/letters --revision=v3 --source=s3://bucket/letters");
    add_data("train", "--derived-from=raw --source=archive:shelf<7>");
    add_data("exam", "--source=https://data.example/exam --revision=v1");
    add_data("hub", "--source=https://huggingface.co/datasets/quiz --revision=" COMMIT);
    team_adapter("a", 1, "");
    team_do("ann", "register m/1 a --base=house --trained-on=train,hub");
    team_do("eve", EVALUATE "m/1 --suite=s --result=passed --tested-on=exam");
    read_document("m/1");

    HAS(component("base/house"), "'name':'house'");
    HAS(component("base/house"), "'tally:source_name','value':'org/Tiny'");
    HAS(component("base/house"), "'purl':'pkg:huggingface/org/Tiny@" COMMIT "'");
    HAS(json_object_get(component(VERSION), "pedigree"), "'version':'" COMMIT "'");
    HAS(component("dataset/raw"), "'version':'v3'");
    HAS(component("dataset/raw"), "{'type':'distribution','url':'s3://bucket/letters'}");
    HAS(component("dataset/train"), "'tally:source','value':'archive:shelf<7>'");
    LACKS(component("dataset/train"), "externalReferences");
    LACKS(component("dataset/hub"), "purl");
    HAS(component("dataset/exam"), "'tally:source_revision','value':'v1'");
    close_all();
}
END_TEST

START_TEST(no_failure_is_hidden)
{
    team_open((uint32_t)_i);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_do("eve", EVALUATE "m/1 --suite=cleared --result=failed --metrics=auc=0.41");
    team_do("eve", EVALUATE "m/1 --suite=cleared --result=passed --metrics=auc=0.92");
    team_do("eve", EVALUATE "m/1 --suite=wrong --result=passed --metrics=auc=0.99");
    team_do("eve", "evaluate retract --version=m/1 --suite=wrong --cause=mistake");
    team_do("eve", EVALUATE "m/1 --suite=open --result=passed --metrics=auc=0.93");
    team_do("eve", EVALUATE "m/1 --suite=open --result=failed --metrics=auc=0.52");
    read_document("m/1");
    const json_t *card = json_object_get(component(VERSION), "modelCard");

    HAS(card, "'type':'auc','value':'0.92','slice':'cleared (quality), record ");
    HAS(card, "'type':'auc','value':'0.52','slice':'open (quality), record ");
    HAS(card, "cleared (quality): passed; runs=2 failed=1 retracted=0");
    HAS(card, "open (quality): failed; runs=2 failed=1 retracted=0");
    HAS(card, "wrong (quality): no valid run; runs=1 failed=0 retracted=1");
    HAS(card, ", ended: recorded for " VERSION);
    HAS(card, "auc=0.41");
    LACKS(card, "0.99");
    LACKS(card, "0.93");
    HAS(component(VERSION),
        "'tally:open_failure','value':'this artifact failed the quality test open");
    close_all();
}
END_TEST

START_TEST(a_missed_threshold_is_a_failure)
{
    team_open(7);
    cli_run_write_text(
        "own.yaml", "name: own\nroles: [admin]\nrules:\n  - {id: 1100, permit: all}\n"
                    "  - {id: 1200, require: gate, events: [stage.transitioned], clauses: "
                    "[{evidence: {kind: quality, metrics: [{name: auc, at_least: 0.8}]}}]}\n");
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_do("eve", EVALUATE "m/1 --suite=s --result=passed --metrics=auc=0.7");
    read_document("m/1");
    HAS(component(VERSION), "'type':'tally:outcome','value':'failed'");
    HAS(component(VERSION), "s (quality): failed; runs=1 failed=1");
    close_all();
}
END_TEST

START_TEST(every_kind_of_version_has_one)
{
    team_open(7);
    team_whole("whole", 7);
    team_adapter("a", 1, "");
    ck_assert_int_eq(mkdir("prompts", 0700), 0);
    cli_run_write_text("prompts/system_prompt.txt", "Be brief.\n");
    team_register("m/1", "whole", "--trained-on=d");
    team_register("m/4", "a", "");
    team_do("ann", "register m/2 --prompts-for=m/1 prompts");
    team_do("ria", "base register --base=gpt --hosted=openai:gpt-4-0613");
    team_do("ann", "register m/3 --base=gpt --hosted=openai:ft:gpt-4-0613:acme::abc");
    team_do("ann", "retire m/3 --cause=age");
    team_do("ria+rob", "retract --subject=model/m/version/4 --file=report");

    read_document("m/2");
    HAS(inputs_of("model/m/version/2"), VERSION);
    HAS(inputs_of(VERSION), "dataset/d");
    read_document("m/3");
    HAS(component("model/m/version/3"),
        "'tally:hosted','value':'openai:ft:gpt-4-0613:acme::abc'");
    HAS(component("model/m/version/3"), "tally:stop");
    HAS(inputs_of("model/m/version/3"), "base/gpt");
    LACKS(document, "'hashes'");
    read_document("m/4");
    HAS(component("model/m/version/4"), "tally:retracted");
    close_all();
}
END_TEST

/* The owner of another model has no authority over m. */
START_TEST(a_finding_that_is_not_binding_is_marked)
{
    team_open(7);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_approve("m/1");
    team_do("oda", "register other/1 --base=b a");
    team_do("oda", "quarantine other/1 --cause=safety");
    read_document("m/1");
    HAS(component(VERSION), "; not binding: it only blocks a new approval'");
    LACKS(document, "tally:refused");
    close_all();
}
END_TEST

static struct {
    const char *texts[2], *json;
} licences[] = {
    {{"apache-2.0"}, "[{'license':{'id':'Apache-2.0'}}]"},
    {{"other"}, "[{'license':{'name':'other'}}]"},
    {{"LicenseRef-acme"}, "[{'expression':'LicenseRef-acme'}]"},
    {{"(mit or gpl-2.0+ with classpath-exception-2.0)"},
     "[{'expression':'(MIT OR GPL-2.0+ WITH Classpath-exception-2.0)'}]"},
    {{"MIT WITH ISC"}, "[{'license':{'name':'MIT WITH ISC'}}]"},
    {{"MIT OR"}, "[{'license':{'name':'MIT OR'}}]"},
    {{"MIT OR ISC", "cc0-1.0"}, "[{'expression':'(MIT OR ISC) AND CC0-1.0'}]"},
    {{"MIT", "gemma"}, "[{'license':{'id':'MIT'}},{'license':{'name':'gemma'}}]"},
};

START_TEST(only_spdx_is_called_spdx)
{
    struct region *region = region_open();
    const struct row_texts texts = {licences[_i].texts[1] == NULL ? 1 : 2, licences[_i].texts};
    json_t *list = mlbom_licences(&texts, region);

    HAS(list, licences[_i].json);
    json_decref(list);
    region_close(region);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_mlbom");
    TCase *all = tcase_create("all");

    tcase_add_test(all, lineage_follows_corrections_and_stops);
    tcase_add_test(all, inputs_are_named_as_at_their_source);
    tcase_add_test(all, a_source_may_end_with_a_slash);
    tcase_add_loop_test(all, no_failure_is_hidden, 4, 8);
    tcase_add_test(all, a_missed_threshold_is_a_failure);
    tcase_add_test(all, a_finding_that_is_not_binding_is_marked);
    tcase_add_test(all, every_kind_of_version_has_one);
    tcase_add_loop_test(all, only_spdx_is_called_spdx, 0, COUNT(licences));
    suite_add_tcase(suite, all);
    return check_main(suite);
}
