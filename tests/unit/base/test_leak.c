/* Goal: credentials are found and masked, ordinary settings raise no alarm, and no text takes
 * more than linear time.
 * Method: templates in which ~ stands for generated characters, so that no scanner flags this
 * file; and the real inputs of TALLY_SHARED. */
#include <check.h>
#include <ctype.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/os/file.h"
#include "base/text/base64.h"
#include "base/text/leak.h"
#include "base/text/text.h"
#include "support/check_main.h"
#include "support/public_files.h"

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
    {"ghs_4711_~", MIXED ".", 200},
    {"hf_oauth_~", MIXED ".", 200},
    {"AQ.Ab~", MIXED, 48},
    {"ya29.c.~", MIXED, 200},
    {"1//0~", MIXED, 100},
    {"ABSK~", MIXED "+", 128},
    {"sk-~", "q7Wd2Kx_Z9mPa4R-", 22},
    {"hvs.~", MIXED, 24},
    {"s.~", MIXED, 24},
    {"glagent-~", MIXED, 50},
    {"dop_v1_~", HEX, 64},
    {"glsa_~", MIXED, 41},
    {"dp.pt.~", MIXED, 43},
    {"a.atlasv1.~", MIXED, 67},
    {"SG.~", MIXED ".", 66},
    {"/bot47110815:A~/send", MIXED, 34},
    {"https://a.webhook.office.com/webhookb2/~", HEX "-@/", 150},
    {"curl -s -u ci:~ https://git.example", MIXED, 12},
    {"{\"auth\": \"~\"}", MIXED, 24},
    {"'api_key' => '~'", MIXED, 16},
    {"COHERE_KEY := ~", MIXED, 40},
    {"<add key=\"Password\" value=\"~\"/>", MIXED, 14},
    {"key: tally-key v1 seed ~", HEX, 64},
    {"\\u001b[32mhf_~\\u001b[0m", MIXED, 34},
    {"hf\\_~", MIXED, 34},
    {"\"hf_q7Wd\\\n    ~\"", MIXED, 30},
    {"[\"name: HUB_TOKEN\\n\", \"value: ~\\n\"]", MIXED, 32},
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
    "API_KEY=sk-or-v1-VOTRE_CLE API_KEY=sk-ant-api03-pon-aqui-tu-clave-de-la-api-por-favor",
    "API_KEY=sk-0123456789 api_key: sk-abc123def456 sk-1234567890abcdefghijklmn",
    "API_KEY=sk-or-v1-你的密钥 {\"api_key\": \"sk-or-v1-\\u4f60\\u7684\"}",
    "{\"password\": \"salasana\"} {\"password\": \"contrase\\u00f1a\"} password='contraseña'",
    "db://nutzer:passwort@h db://a:MOT_DE_PASSE@h curl -u name:password; docker -u 1000:100000",
    "sk-llama3-8b-instruct-v2-lora sk-SK-ViktoriaNeural-standard jina_embeddings_v2_base_en",
    "cache_key: " HEX HEX "\npublic_key: " HEX HEX "\nremoved the secret " HEX HEX,
    ("-----BEGIN PUBLIC KEY-----\n" MIXED "\n-----END PUBLIC KEY-----"),
};

static bool has_leak(const char *text)
{
    struct leak leak;

    return leak_find(bytes_of(text, strlen(text)), &leak);
}

enum { VALUE_SIZE = 256, TEXT_SIZE = 1024, ENCODED_SIZE = 16 * 1024 };

/* Writes a text whose third line has the credential of secrets[n]. */
static void generate(int n, char value[VALUE_SIZE], char text[TEXT_SIZE])
{
    const char *form = secrets[n].text, *hole = strchr(form, '~');

    for (size_t i = 0; i < secrets[n].size; i++)
        value[i] = secrets[n].alphabet[i % strlen(secrets[n].alphabet)];
    value[secrets[n].size] = '\0';
    (void)snprintf(text, TEXT_SIZE, "one\r\ntwo\n%.*s%s%s\nlast", (int)(hole - form), form,
                   value, hole + 1);
}

enum encoding { IN_JSON, IN_YAML, IN_URL, IN_XML, IN_HEX, IN_BASE64, IN_WRAPPED, ENCODINGS };

static void encode(const char *plain, int encoding, char to[ENCODED_SIZE])
{
    struct text text = text_begin(to, ENCODED_SIZE);
    char digits[ENCODED_SIZE] = "";

    if (encoding == IN_BASE64 || encoding == IN_WRAPPED) {
        base64_encode(plain, strlen(plain), digits);
        for (size_t i = 0; i < strlen(digits); i += 76)
            text_put(&text, "%s%.76s", encoding == IN_WRAPPED && i > 0 ? "\r\n  " : "",
                     digits + i);
        return;
    }
    for (; *plain != '\0'; plain++) {
        const unsigned byte = (unsigned char)*plain;

        if (encoding == IN_HEX)
            text_put(&text, "%02x", byte);
        else if (isalnum((int)byte) || byte >= 0x80)
            text_put(&text, "%c", *plain);
        else if (encoding == IN_JSON)
            text_put(&text, "\\u%04x", byte);
        else if (encoding == IN_YAML)
            text_put(&text, "\\x%02X", byte);
        else if (encoding == IN_URL)
            text_put(&text, "%%%02X", byte);
        else
            text_put(&text, "&#%u;", byte);
    }
}

START_TEST(an_encoded_credential_is_found_and_masked)
{
    char value[VALUE_SIZE], text[TEXT_SIZE], once[ENCODED_SIZE], twice[ENCODED_SIZE];

    generate(_i, value, text);
    for (int inner = 0; inner < ENCODINGS; inner++) {
        encode(text, inner, once);
        for (int outer = 0; strchr(text, '\\') == NULL && outer < ENCODINGS; outer++) {
            encode(once, outer, twice);
            ck_assert_msg(has_leak(twice), "%s in %d in %d", secrets[_i].text, inner, outer);
        }
        ck_assert_msg(leak_mask(once) != NULL, "%s in %d", secrets[_i].text, inner);
        ck_assert_msg(!has_leak(once) && strstr(once, value) == NULL, "%s", once);
    }
}

/* A masked stop is checked again before it is sent, and must then pass. */
START_TEST(masking_leaves_no_credential)
{
    char value[VALUE_SIZE], first[TEXT_SIZE], second[TEXT_SIZE], both[2 * TEXT_SIZE];

    generate(_i, value, first);
    first[strlen(first) - strlen("\nlast")] = '\0';
    for (int other = 0; other < (int)COUNT(secrets); other++) {
        generate(other, value, second);
        (void)snprintf(both, sizeof both, "%s %s", first, second + strlen("one\r\ntwo\n"));
        ck_assert_ptr_nonnull(leak_mask(both));
        ck_assert_msg(!has_leak(both), "%s", both);
    }
}

START_TEST(a_credential_is_found_and_masked)
{
    char value[VALUE_SIZE], text[TEXT_SIZE], wide[2 * TEXT_SIZE] = "";
    const char *form = secrets[_i].text;
    struct leak leak;

    generate(_i, value, text);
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
    char encoded[ENCODED_SIZE];

    ck_assert_msg(!has_leak(harmless[_i]), "%s", harmless[_i]);
    for (int encoding = 0; encoding < ENCODINGS; encoding++) {
        encode(harmless[_i], encoding, encoded);
        ck_assert_msg(!has_leak(encoded), "%s in %d", harmless[_i], encoding);
    }
}

START_TEST(a_prefix_inside_a_picture_is_no_token)
{
    ck_assert(!has_leak(MIXED MIXED MIXED "+AIza" MIXED MIXED MIXED));
}

static const char *const units[] = {"sk-", "token=", "a://b:", "-BEGIN ",  "token \"", "a.",
                                    "\\",  "%25",    "&#1",    "Vm0wd2Qy", "\033[1",   "-u a:"};

/* Quadratic time would exceed the test's limit. */
START_TEST(repetitions_take_linear_time)
{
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
    char folder[2048], pattern[4096];
    struct leak leak;

    if (!public_files_find("data", folder, sizeof folder)) return;
    (void)snprintf(pattern, sizeof pattern, "%s/*/*", folder);
    ck_assert_int_eq(glob(pattern, GLOB_MARK, NULL, &files), 0);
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
    tcase_add_loop_test(all, an_encoded_credential_is_found_and_masked, 0, COUNT(secrets));
    tcase_add_loop_test(all, masking_leaves_no_credential, 0, COUNT(secrets));
    tcase_add_test(all, a_prefix_inside_a_picture_is_no_token);
    tcase_add_test(all, every_credential_of_a_text_is_masked);
    tcase_add_loop_test(all, ordinary_text_raises_no_alarm, 0, COUNT(harmless));
    tcase_add_loop_test(all, repetitions_take_linear_time, 0, COUNT(units));
    tcase_add_test(public_files_case(suite), real_inputs_raise_no_alarm);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
