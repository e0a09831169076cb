/* Goal: a folder as downloads and people leave it gives the same result as a clean one, or a
 * message that says why not. Method: commands on small folders, with a ledger on paper. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/manifest.h>
#include <unistd.h>

#include "cli/cli.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/command/fake_cluster.h"
#include "support/weights.h"

#define WHO      "--cluster=u --key=author --trust=t "
#define REGISTER "register " WHO "--model=m --version=1 --base=base/b --out=r d"
#define VERIFY   "verify --trust=t --proof=r --adapter=d"

static void begin(void)
{
    cli_run_open();
    fake_cluster_open();
    fake.has_base = true;
    cli_run_write("t", paper_trust(&fake.paper, 1), 0644);
    cli_run_write_key("author", "author", &fake.paper.fixture.people[FIXTURE_AUTHOR]);
    ck_assert_int_eq(mkdir("d", 0755), 0);
    weights_write_honest("d/adapter_model.safetensors");
    cli_run_write_text("d/adapter_config.json", "{\"peft_type\": \"LORA\", \"r\": 8}");
}

static void end(void)
{
    fake_cluster_close();
    cli_run_close();
}

static void must(const char *line)
{
    ck_assert_msg(cli_run("%s", line) == 0, "%s: %s", line, cli_run_err);
}

static void said(const char *text)
{
    ck_assert_msg(strstr(cli_run_err, text) != NULL, "'%s' in %s", text, cli_run_err);
}

static void leave(void)
{
    ck_assert_int_eq(mkdir("d/.cache", 0755), 0);
    ck_assert_int_eq(mkdir("d/.cache/huggingface", 0755), 0);
    ck_assert_int_eq(mkdir("d/__pycache__", 0755), 0);
    cli_run_write_text("d/.cache/huggingface/a.metadata", "commit, etag, time");
    cli_run_write_text("d/__pycache__/a.pyc", "code");
    cli_run_write_text("d/.DS_Store", "icons");
}

/* ---- leftovers ----------------------------------------------------------------------- */

START_TEST(left_after)
{
    cli_run_verbose();
    must(REGISTER);
    leave();
    must(VERIFY);
    said(
        "ignoring files that other programs left in the folder: .DS_Store, .cache/huggingface, "
        "__pycache__");
    said("Python may run __pycache__ instead of the source files beside it");
    ck_assert_ptr_nonnull(
        strstr(cli_run_out, "and the directory matches the recorded artifact"));
}
END_TEST

START_TEST(left_before)
{
    cli_run_verbose();
    leave();
    must(REGISTER);
    said(".cache/huggingface");
    must("adapter root d");
    ck_assert_ptr_nonnull(strstr(cli_run_out, "ignored    .DS_Store\n"));
    ck_assert_int_eq(rename("d/.DS_Store", "d/Thumbs.db"), 0);
    must(VERIFY);
    cli_run_write_text("d/more", "a file that counts");
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    said("ignoring files");
}
END_TEST

/* The first release counted them: what it recorded keeps its root. */
START_TEST(recorded_with_them)
{
    struct tally_manifest whole;
    const struct tally_hash base = fixture_hash(77);

    leave();
    ck_assert_int_eq(tally_manifest_read("d", NULL, NULL, &whole, NULL), TALLY_OK);
    const struct bytes version = fixture_event(
        &fake.paper.fixture, &(struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                                    .who = FIXTURE_AUTHOR,
                                                    .base = &base,
                                                    .manifest_root = &whole.root});
    const uint64_t index = paper_events(&fake.paper, FIXTURE_AUTHOR, &version, 1, true);

    paper_boundary(&fake.paper);
    cli_run_write("r", paper_receipt(&fake.paper, index, PAPER_EVERYBODY), 0644);
    must(VERIFY);
    said("an older release recorded this artifact and included these files, so they are "
         "included here too: .DS_Store");
    must("adapter root --with-leftovers --json d");
    char hex[65];
    bytes_hex(whole.root.bytes, TALLY_HASH_BYTES, hex);
    ck_assert_ptr_nonnull(strstr(cli_run_out, hex));
    cli_run_write_text("d/.DS_Store", "other icons");
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    tally_manifest_free(&whole);
}
END_TEST

START_TEST(base_with_leftovers)
{
    cli_run_verbose();
    must("base register " WHO "--base=x --name=x --out=1 d");
    leave();
    must("base register " WHO "--base=y --name=y --out=2 d");
    said("ignoring files");
}
END_TEST

/* ---- differences --------------------------------------------------------------------- */

static void change(void)
{
    cli_run_write_text("d/README.md", "a model");
    cli_run_write_text("d/adapter_config.json", "{\"peft_type\": \"LORA\", \"r\": 9}");
    ck_assert_int_eq(unlink("d/adapter_model.safetensors"), 0);
}

START_TEST(named)
{
    cli_run_write_text("d/odd \\ \n name", "one");
    must(REGISTER);
    must(VERIFY);
    change();
    cli_run_write_text("d/odd \\ \n name", "three");
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    said("README.md is not part of the recorded artifact\n");
    said("adapter_config.json has different content from the recorded file\n");
    said("adapter_model.safetensors is missing\n");
    said("odd \\ ? name is longer than the recorded file\n");
}
END_TEST

START_TEST(named_with_a_positional_proof)
{
    must(REGISTER);
    change();
    ck_assert_int_eq(cli_run("verify --trust=t r d"), TALLY_E_MISMATCH);
    said("README.md is not part of the recorded artifact\n");
    said("adapter_model.safetensors is missing\n");
}
END_TEST

/* A list that is not that of the record names nothing, and is never needed. */
START_TEST(list_not_trusted)
{
    must(REGISTER);
    const struct bytes list = cli_run_read("r.files");
    char other[1024];

    ck_assert_uint_lt(list.size, sizeof other);
    memcpy(other, list.data, list.size);
    other[0] = (char)(other[0] == 'a' ? 'b' : 'a');
    cli_run_write("r.files", bytes_of(other, list.size), 0644);
    must(VERIFY);
    change();
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    said("the recorded artifact has 2 files with");
    said("r.files: the file list belongs to a different folder");
    cli_run_write_text("r.files", "\\");
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    cli_run_write_text("r.files", "0 1 a\n");
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    said("line 1 is not a valid file list entry");
    ck_assert_int_eq(unlink("r.files"), 0);
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    said("the recorded artifact has 2 files with");
}
END_TEST

/* What else is registered can be compared, too, but is no adapter. */
START_TEST(other_bytes)
{
    must("base register " WHO "--base=x --name=x --out=r d");
    must("verify --trust=t --proof=r --dir=d");
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    said("refers to no adapter");
    change();
    ck_assert_int_eq(cli_run("verify --trust=t --proof=r --dir=d"), TALLY_E_MISMATCH);
    said("adapter_model.safetensors is missing");
}
END_TEST

/* ---- no whole model ------------------------------------------------------------------ */

#define POINTER "version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 9\n"

/* Whatever it is registered as. */
static const char *const registrations[] = {
    REGISTER,
    "base register " WHO "--base=x --name=x --out=1 d",
    "dataset register " WHO "--dataset=x --name=x --out=1 d",
    "code register " WHO "--code=x --name=x --out=1 d",
};

START_TEST(pointer_refused)
{
    cli_run_write_text("d/adapter_model.safetensors", POINTER);
    ck_assert_int_eq(cli_run("%s", registrations[_i]), TALLY_E_INVALID);
    said("adapter_model.safetensors: this is a Git LFS pointer, not the file itself; run 'git "
         "lfs pull'");
    said("nothing was recorded");
    ck_assert_uint_eq(fake.appends, 0);
}
END_TEST

/* The reason of a mismatch is told, too. */
START_TEST(pointer_compared)
{
    must(REGISTER);
    cli_run_write_text("d/adapter_model.safetensors", POINTER);
    ck_assert_int_eq(cli_run(VERIFY), TALLY_E_MISMATCH);
    said("adapter_model.safetensors is shorter than the recorded file");
    said("git lfs pull");
    ck_assert_int_eq(cli_run("adapter show d"), TALLY_E_INVALID);
    said("git lfs pull");
}
END_TEST

/* ---- what it is ---------------------------------------------------------------------- */

static void recorded(const char *text)
{
    const struct bytes record = fake.paper.leaves[fake.last_index].extra.record;
    struct bytes json = {0};

    ck_assert_int_eq(
        record_json_encode(record, false, rule_name, fake.paper.fixture.arena, &json, NULL),
        TALLY_OK);
    ck_assert_msg(strstr((const char *)json.data, text) != NULL, "'%s' in %s", text, json.data);
}

/* As MLflow and PEFT leave an adapter that has a name. */
START_TEST(configuration_in_a_folder)
{
    cli_run_verbose();
    ck_assert_int_eq(mkdir("d/peft", 0755), 0);
    ck_assert_int_eq(rename("d/adapter_model.safetensors", "d/peft/adapter_model.safetensors"),
                     0);
    ck_assert_int_eq(unlink("d/adapter_config.json"), 0);
    cli_run_write_text("d/peft/adapter_config.json",
                       "{\"peft_type\": \"LORA\", \"r\": 8, "
                       "\"base_model_name_or_path\": \"elsewhere/whale\"}");
    ck_assert_int_eq(cli_run("register " WHO "--model=m --version=1 d"), TALLY_E_INVALID);
    said("calls it 'elsewhere/whale'");
    must(REGISTER);
    said("the configuration is peft/adapter_config.json");
    said("warning: peft/adapter_config.json calls the base 'elsewhere/whale'");
    recorded("\"rank\":8");
    recorded("VERSION_KIND_ADAPTER");
}
END_TEST

START_TEST(two_adapters)
{
    ck_assert_int_eq(mkdir("d/a", 0755), 0);
    ck_assert_int_eq(mkdir("d/b", 0755), 0);
    ck_assert_int_eq(rename("d/adapter_config.json", "d/a/adapter_config.json"), 0);
    cli_run_write_text("d/b/adapter_config.json", "{\"peft_type\": \"LORA\", \"r\": 16}");
    ck_assert_int_eq(cli_run(REGISTER), TALLY_E_INVALID);
    said("a/adapter_config.json and b/adapter_config.json belong to two different adapters");
    cli_run_write_text("d/b/adapter_config.json", "{\"r\": 8, \"peft_type\": \"LORA\"}");
    must(REGISTER);
}
END_TEST

static void whole_model(void)
{
    ck_assert_int_eq(unlink("d/adapter_config.json"), 0);
    ck_assert_int_eq(unlink("d/adapter_model.safetensors"), 0);
    cli_run_write_text("d/config.json", "{\"model_type\": \"llama\"}");
    weights_write("d/model.safetensors",
                  "{\"a\":{\"dtype\":\"U8\",\"shape\":[1],\"data_offsets\":[0,1]}}", 1);
}

START_TEST(whole)
{
    cli_run_verbose();
    whole_model();
    must(REGISTER);
    said("kind full, as model.safetensors indicates");
    recorded("VERSION_KIND_FULL");
    must("register " WHO "--model=m --version=2 --base=base/b --out=r2 --kind=merge d");
    recorded("VERSION_KIND_MERGE");
    ck_assert_int_eq(cli_run("register " WHO
                             "--model=m --version=3 --base=base/b --out=r3 --kind=adapter d"),
                     TALLY_E_INVALID);
    said("--kind=adapter contradicts the files: model.safetensors indicates the kind full");
    ck_assert_int_eq(
        cli_run("register " WHO "--model=m --version=3 --base=base/b --out=r3 --kind=lora d"),
        TALLY_E_INVALID);
    must("adapter show d");
    ck_assert_ptr_nonnull(strstr(cli_run_out, "kind       full\n"));
}
END_TEST

START_TEST(gguf)
{
    whole_model();
    ck_assert_int_eq(unlink("d/model.safetensors"), 0);
    weights_write_gguf("d/a.gguf", "model", 12, true);
    ck_assert_int_eq(cli_run(REGISTER), TALLY_E_MALFORMED);
    said("a.gguf: the file is truncated: its tensors need 144 bytes");
    weights_write_gguf_big("d/a.gguf", "model", 12, true);
    ck_assert_int_eq(cli_run(REGISTER), TALLY_E_MALFORMED);
    said("a.gguf: the file is truncated: its tensors need 144 bytes");
    weights_write_gguf("d/a.gguf", "model", 12, false);
    must(REGISTER);
    recorded("VERSION_KIND_QUANTISED");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli folder");
    TCase *leftovers = tcase_create("leftovers");
    TCase *differences = tcase_create("differences");
    TCase *faults = tcase_create("faults");
    TCase *kinds = tcase_create("kinds");

    tcase_add_checked_fixture(leftovers, begin, end);
    tcase_add_test(leftovers, left_after);
    tcase_add_test(leftovers, left_before);
    tcase_add_test(leftovers, recorded_with_them);
    tcase_add_test(leftovers, base_with_leftovers);
    suite_add_tcase(suite, leftovers);
    tcase_add_checked_fixture(differences, begin, end);
    tcase_add_test(differences, named);
    tcase_add_test(differences, named_with_a_positional_proof);
    tcase_add_test(differences, list_not_trusted);
    tcase_add_test(differences, other_bytes);
    suite_add_tcase(suite, differences);
    tcase_add_checked_fixture(faults, begin, end);
    tcase_add_loop_test(faults, pointer_refused, 0, (int)COUNT(registrations));
    tcase_add_test(faults, pointer_compared);
    suite_add_tcase(suite, faults);
    tcase_add_checked_fixture(kinds, begin, end);
    tcase_add_test(kinds, configuration_in_a_folder);
    tcase_add_test(kinds, two_adapters);
    tcase_add_test(kinds, whole);
    tcase_add_test(kinds, gguf);
    suite_add_tcase(suite, kinds);
    return check_main(suite);
}
