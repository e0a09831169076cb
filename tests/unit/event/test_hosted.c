/* Goal: spellings of one hosted model share their findings, and those of two never share a yes.
 * Method: tables, and seeded random edits of their identifiers. */
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "crypto/hash.h"
#include "formats/event/hosted.h"
#include "support/check_main.h"

#define TUNED "ft:gpt-4o-mini:acme::aBc"
#define NOVA  "amazon.nova-pro-v1:0"
#define ARN   "arn:aws:bedrock:us-east-1:123456789012:"
#define PLACE "/locations/us-central1/"

static struct hosted parse(const char *text)
{
    struct tally_diag diag = {""};
    struct hosted hosted;

    ck_assert_msg(hosted_parse(text, &hosted, &diag) == TALLY_OK, "%s", diag.text);
    return hosted;
}

static const struct {
    const char *text, *identifier;
    bool movable;
} spellings[] = {
    {TUNED, "openai:" TUNED, false},
    {" OpenAI:FT:GPT-4o-mini:acme::aBc\r\n", "openai:" TUNED, false},
    {"openai/" TUNED, "openai:" TUNED, false},
    {"openai:openai/responses/" TUNED, "openai:" TUNED, false},
    {"openai/chat_completions/gpt-4o", "openai:chat_completions/gpt-4o", true},
    {"openai:GPT-4o", "openai:gpt-4o", true},
    {"openai:gpt-4o-2024-08-06", "openai:gpt-4o-2024-08-06", false},
    {"azure/Chat", "azure:chat", true},
    {"azure:https://Acme.openai.azure.com/openai/deployments/chat/chat/completions?a=b/c",
     "azure:acme/chat", true},
    {"azure:/subscriptions/s/resourceGroups/g/providers/Microsoft.CognitiveServices/accounts/"
     "acme/deployments/chat",
     "azure:acme/chat", true},
    {"azure:gpt-4o-2024-08-06.ft-0ab3", "azure:gpt-4o-2024-08-06.ft-0ab3", false},
    {"arn:aws:bedrock:eu-west-1::foundation-model/" NOVA, "bedrock:" NOVA, false},
    {"bedrock/converse/" NOVA, "bedrock:" NOVA, false},
    {"bedrock/us-east-1/" NOVA, "bedrock:" NOVA, false},
    {"bedrock/converse/us-gov-west-1/" NOVA, "bedrock:" NOVA, false},
    {"bedrock/chat_completions/ap-southeast-2/" NOVA, "bedrock:" NOVA, false},
    {"bedrock:mantle/anthropic.claude-sonnet-5", "bedrock:anthropic.claude-sonnet-5", true},
    {"bedrock/openai/openai.gpt-oss-20b-1:0", "bedrock:openai.gpt-oss-20b-1:0", false},
    {"bedrock/invoke/moonshot/moonshot.kimi-k2", "bedrock:moonshot.kimi-k2", true},
    {"bedrock_mantle/us-gov-west-1/openai.gpt-5.4", "bedrock_mantle:openai.gpt-5.4", true},
    {"Anthropic/claude-opus-4-20250514", "anthropic:claude-opus-4-20250514", false},
    {"openrouter/meta-llama/llama-3:free", "openrouter:meta-llama/llama-3:free", true},
    /* Feature level 5 accepts these as canonical, so they must stay so. */
    {"openai:chat_completions/gpt-4o", "openai:chat_completions/gpt-4o", true},
    {"bedrock_mantle:us-east-1/a", "bedrock_mantle:us-east-1/a", true},
    {ARN "inference-profile/us." NOVA, "bedrock:us." NOVA, false},
    {"bedrock/openai/" ARN "imported-model/a1", "bedrock:" ARN "imported-model/a1", false},
    {ARN "provisioned-model/a1", "bedrock:" ARN "provisioned-model/a1", true},
    {"projects/p" PLACE "publishers/google/models/gemini-2.0-flash-001",
     "vertex:gemini-2.0-flash-001", false},
    {"vertex_ai/gemini-2.5-pro", "vertex:gemini-2.5-pro", true},
    {"vertex_ai/openai/gpt-oss-20b-maas", "vertex:openai/gpt-oss-20b-maas", true},
    {"vertex:https://us-central1-aiplatform.googleapis.com/v1/projects/1" PLACE
     "endpoints/7:generateContent",
     "vertex:projects/1" PLACE "endpoints/7", true},
    {"projects/1" PLACE "models/7@2", "vertex:projects/1" PLACE "models/7@2", false},
    {"Other:Team/Model-20250101", "other:Team/Model-20250101", false},
    {"other:model-latest", "other:model-latest", true},
};

START_TEST(spellings_have_one_canonical_form)
{
    const struct hosted hosted = parse(spellings[_i].text);

    ck_assert_str_eq(hosted.identifier, spellings[_i].identifier);
    ck_assert_int_eq(hosted.movable != NULL, spellings[_i].movable);
}
END_TEST

static const char *const refused[] = {
    "",
    "gpt-4o",
    NOVA,
    "openai:",
    "openai:gpt 4o",
    "openai:gpt-4\xd0\xbe",
    "openai:a\x1b[0m",
    "openai:ftjob-abc",
    "openai:ft:gpt-4o-mini",
    "openai:azure/chat",
    "ft:open-mistral-7b:a:b:c",
    "meta-llama/Llama-3",
    "https://acme.openai.azure.com/openai/deployments/chat",
    "azure:https://other.example/openai/deployments/chat",
    "bedrock:my-custom-model",
    "bedrock:arn%3Aaws",
    ("bedrock/agent/" NOVA),
    ("bedrock/claude_platform/" NOVA),
    ("bedrock/us.meta.llama3-1/" NOVA),
    "bedrock/us-east-1/",
    "anthropic/",
    "vertex_ai/1234",
    "vertex:endpoints/1234",
    ("projects/1" PLACE "models/7"),
    ("projects/1" PLACE "models/7@default"),
    ("projects/acme" PLACE "endpoints/chat"),
};

START_TEST(what_is_ambiguous_is_refused)
{
    struct hosted hosted;

    ck_assert_int_eq(hosted_parse(refused[_i], &hosted, NULL), TALLY_E_INVALID);
}
END_TEST

enum relation { UNRELATED, SHARED, WIDER }; /* WIDER: findings pass from `a` to `b` only */

static const struct {
    const char *a, *b;
    enum relation relation;
} pairs[] = {
    {TUNED, "ft:gpt-4o-mini:ACME::abc", SHARED},
    {TUNED, "ft:gpt-4o-mini-2024-07-18:acme::aBc", SHARED},
    {TUNED, TUNED ":ckpt-step-88", WIDER},
    {TUNED ":ckpt-step-8", TUNED ":ckpt-step-88", UNRELATED},
    {TUNED, TUNED "d", UNRELATED},
    {"openai:gpt-4o-2024-05-13", "openai:gpt-4o-2024-08-06", UNRELATED},
    {"openai:gpt-4o", "azure:gpt-4o", UNRELATED},
    {"azure:chat", "azure:acme/chat", WIDER},
    {"azure:test/chat", "azure:acme/chat", UNRELATED},
    {"bedrock:" NOVA, "bedrock:eu." NOVA, SHARED},
    {"bedrock:global." NOVA, "bedrock:" NOVA ":300k", SHARED},
    {"bedrock:" NOVA, "bedrock:amazon.nova-pro-v1:1", UNRELATED},
    {"projects/1" PLACE "endpoints/7", "projects/acme" PLACE "endpoints/7", SHARED},
    {"projects/1" PLACE "endpoints/chat", "projects/2" PLACE "endpoints/chat", UNRELATED},
    {"projects/1" PLACE "models/7@1", "projects/1" PLACE "models/7@2", UNRELATED},
    {"other:model", "other:other/Model", SHARED},
};

START_TEST(findings_reach_further_than_a_yes)
{
    const struct hosted a = parse(pairs[_i].a), b = parse(pairs[_i].b);

    ck_assert_str_ne(a.identifier, b.identifier);
    ck_assert_int_eq(hash_equal(&a.weights, &b.weights), pairs[_i].relation == SHARED);
    ck_assert_int_eq(hash_equal(&a.weights, &b.wider), pairs[_i].relation == WIDER);
}
END_TEST

static const struct {
    const char *longer, *shortest;
    bool same;
} common[] = {
    {"ollama:support:latest", "ollama:support", true},
    {"ollama_chat:registry.ollama.ai/library/Support:LATEST", "ollama:support", true},
    {"gemini/models/gemini-2.0-flash-001", "gemini:gemini-2.0-flash-001", true},
    {"fireworks:accounts/fireworks/models/glm", "fireworks_ai:glm", true},
    {"openrouter:acme/large:free:online", "openrouter:acme/large", true},
    {"sagemaker_chat/support", "sagemaker:support", true},
    {"anthropic_text:claude-3-5-haiku-20241022", "anthropic:claude-3-5-haiku-20241022", true},
    {"google_genai:gemini-2.5-pro-2025-06", "gemini:gemini-2.5-pro-2025-06", true},
    {"gemini:gemini/tunedModels/support", "gemini:tunedModels/support", true},
    {"mistral:mistral/ft:small:a:20240514:b", "mistral:ft:small:a:20240514:b", true},
    {"bedrock:eu." NOVA, "bedrock:" NOVA, true},
    {"ollama:support:3b", "ollama:support", false},
    {"ollama:acme/support", "ollama:support", false},
    {"fireworks_ai:accounts/acme/models/glm", "fireworks_ai:glm", false},
    {"other:support:latest", "other:support", false},
};

START_TEST(spelling_rules_compose)
{
    static const char *const prefixes[] = {"", "ollama/", "Ollama_Chat/", "library/",
                                           "registry.ollama.ai/"};
    const struct hosted plain = parse("ollama:m"), other = parse("ollama:together/m");
    const size_t count = COUNT(prefixes);

    for (size_t i = 0; i < count * count * count; i++) {
        char text[HOSTED_SIZE_MAX];

        (void)snprintf(text, sizeof text, "%s:%s%s%sm%s", _i % 2 ? "ollama" : "ollama_chat",
                       prefixes[i % count], prefixes[i / count % count],
                       prefixes[i / count / count], _i / 2 ? ":latest" : "");
        const struct hosted longer = parse(text), shortest = hosted_shortest(&longer);

        ck_assert_msg(hash_equal(&shortest.common, &plain.common), "%s", text);
    }
    const struct hosted kept = hosted_shortest(&other);

    ck_assert_str_eq(kept.identifier, other.identifier);
}
END_TEST

START_TEST(spellings_have_a_common_digest)
{
    const struct hosted a = parse(common[_i].longer), b = parse(common[_i].shortest);

    ck_assert(hash_equal(&b.common, &b.weights));
    ck_assert_int_eq(hash_equal(&a.common, &b.common), common[_i].same);
    if (common[_i].same) ck_assert_int_eq(a.is_tuned, b.is_tuned);
}
END_TEST

static size_t draw(uint64_t *seed, size_t limit)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return (size_t)(*seed >> 33) % limit;
}

/* A node reads the canonical form again, and must compute the digests that the client did. */
START_TEST(a_canonical_form_is_stable)
{
    uint64_t seed = 1;

    for (int round = 0; round < 20000; round++) {
        const char *head = spellings[draw(&seed, COUNT(spellings))].text;
        const char *tail = spellings[draw(&seed, COUNT(spellings))].text;
        const int kept = (int)draw(&seed, strlen(head) + 1);
        struct hosted first;
        char text[1024];

        (void)snprintf(text, sizeof text, "%.*s%s", kept, head,
                       tail + draw(&seed, strlen(tail) + 1));
        if (hosted_parse(text, &first, NULL) != TALLY_OK) continue;
        const struct hosted second = parse(first.identifier);

        if (strcmp(first.identifier, second.identifier) != 0 ||
            !hash_equal(&first.weights, &second.weights) ||
            !hash_equal(&first.wider, &second.wider))
            ck_abort_msg("%s", text);
    }
}
END_TEST

START_TEST(a_long_identifier_is_refused)
{
    char text[1024] = "openai:";
    struct hosted hosted;

    for (size_t size = strlen(text); size + 1 < sizeof text; size++) {
        text[size] = 'a';
        ck_assert_int_eq(hosted_parse(text, &hosted, NULL) == TALLY_OK, size < HOSTED_SIZE_MAX);
    }
}
END_TEST

static const struct {
    const char *identifier, *base;
    bool is_tuned, shows;
} tunings[] = {
    {"openai:" TUNED, "openai:gpt-4o-mini-2024-07-18", true, true},
    {"openai:" TUNED, "openai:gpt-4o", true, false},
    {"openai:ft:gpt-4o-2024-08-06:acme::a", "openai:gpt-4o", true, true},
    {"openai:ft:gpt-4o-2024-08-06:acme::a", "openai:gpt-4o-2024-11-20", true, false},
    {"openai:gpt-4o-2024-08-06", "openai:gpt-4o-2024-08-06", false, true},
    {"openai:gpt-4o", "openai:gpt-4o-2024-08-06", false, false},
    {"azure:gpt-4o.ft-1", "azure:gpt-4o", true, true},
    {"azure:gpt-4o.ft-1", "openai:gpt-4o", true, false},
    {"azure:acme/gpt-4o.ft-1", "azure:acme/gpt-4o", false, false},
    {"bedrock:" ARN "custom-model/" NOVA ":300k/a", "bedrock:" NOVA, true, true},
    {"bedrock:" ARN "imported-model/a", "bedrock:" NOVA, true, false},
    {"bedrock:us." NOVA, "bedrock:" NOVA, false, true},
    {"vertex:projects/1" PLACE "models/2@1", "vertex:gemini-2.0-flash-001", true, false},
    {"mistral:ft:open-mistral-7b:a:20240514:b", "mistral:open-mistral-7b", true, true},
    {"anthropic:claude-3-5-haiku-20241022", "openai:gpt-4o", false, false},
    {"together_ai:acme/llama-2025-01-01", "together_ai:llama", true, false},
};

START_TEST(a_fine_tune_is_recognised_and_can_show_its_base)
{
    ck_assert_int_eq(parse(tunings[_i].identifier).is_tuned, tunings[_i].is_tuned);
    ck_assert_int_eq(hosted_shows_base(tunings[_i].identifier, tunings[_i].base),
                     tunings[_i].shows);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("hosted");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, spellings_have_one_canonical_form, 0, COUNT(spellings));
    tcase_add_loop_test(all, what_is_ambiguous_is_refused, 0, COUNT(refused));
    tcase_add_loop_test(all, findings_reach_further_than_a_yes, 0, COUNT(pairs));
    tcase_add_loop_test(all, a_fine_tune_is_recognised_and_can_show_its_base, 0,
                        COUNT(tunings));
    tcase_add_loop_test(all, spelling_rules_compose, 0, 4);
    tcase_add_loop_test(all, spellings_have_a_common_digest, 0, COUNT(common));
    tcase_add_test(all, a_canonical_form_is_stable);
    tcase_add_test(all, a_long_identifier_is_refused);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
