/* Goal: credentials are found and masked, ordinary settings raise no alarm, and no text takes
 * more than linear time.
 * Method: templates in which ~ stands for generated characters, so that no scanner flags this
 * file; and the real inputs of TALLY_SHARED. */
#include <check.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/os/file.h"
#include "base/text/leak.h"
#include "support/check_main.h"

#define MIXED "q7Wd2KxZ9mPa4RtB"
#define HEX   "3fa91c07be52d846"

static const struct {
    const char *text, *alphabet;
    size_t size;
} secrets[] = {
    {"hf_~", "qWdKxZmPaRtB", 34},
    {"${T:-hf_~}", MIXED, 34},
    {"a\\nghp_~\\n", MIXED, 36},
    {"github_pat_~", MIXED "_", 82},
    {"glpat-~", MIXED, 20},
    {"(AKIA~)", "Q7WD2KXZ", 16},
    {"?x=AIza~", MIXED, 35},
    {"sk-~", MIXED, 48},
    {"sk-ant-api03-~", MIXED "-_", 95},
    {"dapi~", HEX, 32},
    {"xoxb-~", MIXED "-", 50},
    {"tally_~", HEX, 64},
    {"seed ~", HEX, 64},
    {"eyJhbGci~", MIXED ".", 120},
    {"-----BEGIN OPENSSH PRIVATE"
     " KEY-----\n~\n-----END",
     MIXED, 64},
    {"https://ci:~@git.example/a.git", MIXED, 3},
    {"https://ci:%40~@git.example", MIXED, 9},
    {"redis://:~@cache:6379", "p@s#", 9},
    {"\"https:\\/\\/ci:~@git.example\"", MIXED, 12},
    {"https://~@git.example/", HEX, 40},
    {"https://~:x-oauth-basic@git.example/", HEX, 40},
    {"https://blob.example/a?sv=1&sig=~&x=1", MIXED, 44},
    {"{\"token\": \"~\"}", HEX, 32},
    {"{\\\"api_key\\\": \\\"~\\\"}", MIXED, 20},
    {"{\"clientSecret\":\"~\"}", MIXED, 200},
    {"password: ~", "hunter2", 7},
    {"password = '~'", "horse", 10},
    {"DB_PASSWORD=~", "horse", 10},
    {"export WANDB_API_KEY=~", HEX, 40},
    {"aws_secret_access_key = ~", "/" MIXED, 40},
    {"api_key: str = \"~\"", MIXED, 32},
    {"os.environ[\"HUB_TOKEN\"] = \"~\"", MIXED, 32},
    {"train --api-key ~ --lr 1", MIXED, 32},
    {"[\"--hub_token\", \"~\"]", MIXED, 32},
    {"Authorization: Bearer ~", MIXED, 32},
    {"wandb login ~", HEX, 40},
    {"wandb.login(key=\"~\")", HEX, 40},
    {"wandb_v1_~", MIXED, 77},
    {"os.environ.setdefault(\"API_KEY\", \"~\")", MIXED, 32},
    {"{\"name\": \"AUTH_TOKEN\", \"value\": \"~\"}", MIXED, 32},
    {"<apiKey>~</apiKey>", HEX, 32},
    {"ENV SECRET_KEY ~", MIXED, 32},
};

static const char *const harmless[] = {
    "",
    "{\"eos_token\": \"</s>\", \"token\": \"<|im_end|>\", \"max_new_tokens\": 12345678}",
    "{\"pad_token\": \"reserved_special_token_12\", \"unk_token\": \"[UNK]\"}",
    "{\"token\": null, \"use_auth_token\": true, \"secret\": false, \"api_key\": \"\"}",
    "{\"password\": 20786, \"secret\": 128000123, \"token\": \"Internationalization\"}",
    "{\"password\": \"Enter your password\", \"api_key\": \"EMPTY\"}",
    "login(token=os.environ[\"HF_TOKEN\"], password=args.db2_password, api_key=key_2)",
    "password = getpass2()\npassword: Optional[str]\nif password == other1:",
    "api_key: os.environ/AZURE_KEY_2\npassword: /run/secrets/db1\nsecret: ${{ secrets.A1 }}",
    "HF_TOKEN=hf_xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx API_KEY=your-key-123 --password option",
    "token_sha256: " HEX HEX HEX HEX "\nrevision: " HEX HEX "3fa91c07",
    "git@git.example:a/b.git ssh://git@git.example:22/a https://hub.example:8443/a@main",
    "https://a:${TOKEN}@h https://a:<password>@h https://a:****@h https://a:$T@h ftp://a:@h",
    "docker://ubuntu:22.04@sha256:" HEX HEX HEX HEX,
    "hf_hub_download_with_a_rather_long_name_2 sk-toggleable__label-arrow-container",
    "openai:ft:gpt-4o-mini:acme::9Xa7Kq2B basic Qwen2.5-7B-Instruct-Q4_K_M",
    "password: !vault |\npassword: !secret db\napi_key: token-abc123\napi_key: dummy123",
    "{\"eos_token\": \"" MIXED "\", \"next_page_token\": \"" MIXED "\"}",
    "existingSecret: hub-v2\nsecret: arn:aws:secretsmanager:eu-west-1:123456789012:secret:a",
    "api_key:\n  secretKeyRef_of_the_team_2: a\n[\"API_KEY\", \"SECOND_PROVIDER_API_KEY_2\"]",
    ("-----BEGIN PUBLIC KEY-----\n" MIXED "\n-----END PUBLIC KEY-----"),
};

static bool has_leak(const char *text)
{
    struct leak leak;

    return leak_find(bytes_of(text, strlen(text)), &leak);
}

START_TEST(a_credential_is_found_and_masked)
{
    char value[256] = "", text[1024], wide[2048] = "";
    const char *form = secrets[_i].text, *hole = strchr(form, '~');
    struct leak leak;

    for (size_t i = 0; i < secrets[_i].size; i++)
        value[i] = secrets[_i].alphabet[i % strlen(secrets[_i].alphabet)];
    (void)snprintf(text, sizeof text, "one\r\ntwo\n%.*s%s%s\nlast", (int)(hole - form), form,
                   value, hole + 1);
    const size_t size = strlen(text);

    ck_assert_msg(leak_find(bytes_of(text, size), &leak), "%s", form);
    ck_assert_uint_eq(leak.line, 3);
    for (size_t i = 0; i < size; i++) wide[2 * i + (size_t)_i % 2] = text[i];
    ck_assert(leak_find(bytes_of(wide, 2 * size), &leak));
    ck_assert_uint_eq(leak.line, 3);

    ck_assert_str_eq(leak_mask(text), leak.kind);
    ck_assert_uint_le(strlen(text), size);
    ck_assert_msg(!has_leak(text), "%s", text);
    ck_assert_ptr_null(strstr(text, value + (strlen(value) > 8 ? strlen(value) - 8 : 0)));
    ck_assert(strncmp(text, "one\r\ntwo\n", 9) == 0 && strstr(text, "\nlast") != NULL);
}

START_TEST(every_credential_of_a_text_is_masked)
{
    char text[128];

    (void)snprintf(text, sizeof text, "a://u:%s@h and a://u:%s@h.", MIXED, "x1");
    ck_assert_str_eq(leak_mask(text), "a password in a URL");
    ck_assert_str_eq(text, "a://u:" LEAK_MARKER "@h and a://u:**@h.");
    ck_assert_ptr_null(leak_mask(text));
}

START_TEST(ordinary_text_raises_no_alarm)
{
    ck_assert_msg(!has_leak(harmless[_i]), "%s", harmless[_i]);
}

/* Quadratic time would exceed the test's limit. */
START_TEST(repetitions_take_linear_time)
{
    static const char *const units[] = {"sk-", "token=", "a://b:", "-BEGIN ", "token \"", "a."};
    enum { SIZE = 1024 * 1024 };
    const size_t size = strlen(units[_i]);
    char *text = calloc(SIZE + 1, 1);

    ck_assert_ptr_nonnull(text);
    for (size_t i = 0; i < SIZE; i++) text[i] = units[_i][i % size];
    ck_assert(!has_leak(text));
    free(text);
}

START_TEST(real_inputs_raise_no_alarm)
{
    glob_t files;
    char pattern[4096];
    struct leak leak;

    (void)snprintf(pattern, sizeof pattern, "%s/data/*/*", getenv("TALLY_SHARED"));
    if (glob(pattern, GLOB_MARK, NULL, &files) != 0) return; /* they are optional */
    for (size_t i = 0; i < files.gl_pathc; i++) {
        uint8_t *data = NULL;
        size_t size = 0;

        ck_assert_int_eq(file_read(files.gl_pathv[i], 1 << 24, &data, &size, NULL), TALLY_OK);
        ck_assert_msg(!leak_find(bytes_of(data, size), &leak), "%s", files.gl_pathv[i]);
        free(data);
    }
    globfree(&files);
}

int main(void)
{
    Suite *suite = suite_create("leak");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, a_credential_is_found_and_masked, 0, COUNT(secrets));
    tcase_add_test(all, every_credential_of_a_text_is_masked);
    tcase_add_loop_test(all, ordinary_text_raises_no_alarm, 0, COUNT(harmless));
    tcase_add_loop_test(all, repetitions_take_linear_time, 0, 6);
    if (getenv("TALLY_SHARED") != NULL) tcase_add_test(all, real_inputs_raise_no_alarm);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
