/* Parses the identifier of a model that runs at a provider, and derives its digests
 * (hosted.h).
 *
 * Providers and their client libraries spell one model in many ways. Each provider has a
 * function that reduces them to one identifier, and notes the name under which findings attach
 * and whether the name can move to another model. Parsing an identifier again gives the same
 * identifier. Nodes validate events with this code, so what it accepts and derives must not
 * change. Nothing here depends on the locale. */
#include "formats/event/hosted.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"

enum { HOSTED_TEXT_SIZE = 512, HOSTED_PROVIDER_SIZE = 33 }; /* with the NUL */

/* The names are without the provider. See struct hosted for their meaning. */
struct hosted_form {
    char provider[HOSTED_PROVIDER_SIZE];
    char id[HOSTED_TEXT_SIZE];
    char model[HOSTED_TEXT_SIZE]; /* gives the weight digest, in lower case; "": `id` does */
    char wider[HOSTED_TEXT_SIZE]; /* or "" */
    struct tally_hash common;     /* zeros: it is the weight digest */
    const char *movable;
    bool is_tuned;
};

#define DIGITS  "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyz"

enum { PARTS_MAX = 12 };

static const char alias[] = "it has no date or version, so the provider can point it to "
                            "another model";

/* ---- text ------------------------------------------------------------------------------ */

/* Turns A-Z into a-z. */
static void lower(char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (text[i] >= 'A' && text[i] <= 'Z') text[i] = (char)(text[i] - 'A' + 'a');
}

/* `to` has room for `from`, which may be a later part of it. */
static void copy_text(char *to, const char *from)
{
    memmove(to, from, strlen(from) + 1);
}

/* `prefix` is in lower case and matches either case. '#' in it matches any digit. */
static bool begins(const char *text, const char *prefix)
{
    for (; *prefix != '\0'; text++, prefix++) {
        char c = *text;

        lower(&c, 1);
        if (*prefix == '#' ? c < '0' || c > '9' : c != *prefix) return false;
    }
    return true;
}

static char *find_pattern(char *text, const char *pattern)
{
    for (; *text != '\0'; text++)
        if (begins(text, pattern)) return text;
    return NULL;
}

static bool drop_prefix(char *text, const char *prefix)
{
    if (!begins(text, prefix)) return false;
    copy_text(text, text + strlen(prefix));
    return true;
}

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

static bool is(const char *text, const char *word)
{
    return strcmp(text, word) == 0;
}

static void weights_of(const char *provider, const char *name, struct tally_hash *ret_digest)
{
    char text[2 * HOSTED_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%s:%s", provider, name);
    lower(text, strlen(text));
    hosted_digest(text, ret_digest);
}

/* A path, split at its slashes. The parts after the last one are "". */
struct path {
    char text[HOSTED_TEXT_SIZE];
    const char *parts[PARTS_MAX];
    size_t count;
};

static void split_path(const char *text, struct path *path)
{
    char *at = path->text;

    copy_text(path->text, text);
    path->count = 0;
    for (size_t i = 0; i < PARTS_MAX; i++) {
        path->parts[i] = at == NULL ? "" : at;
        if (at == NULL) continue;
        path->count++;
        at = strchr(at, '/');
        if (at != NULL) *at++ = '\0';
    }
}

/* ---- OpenAI ---------------------------------------------------------------------------- */

/* A checkpoint has other weights than the finished model, but it comes from the same job. */
static void note_checkpoint(struct hosted_form *form, const char *model)
{
    copy_text(form->wider, model);
    char *step = find_pattern(form->wider, ":ckpt-step-");

    *(step != NULL ? step : form->wider) = '\0';
}

static const char *read_openai(struct hosted_form *form)
{
    char *id = form->id;

    (void)drop_prefix(id, "responses/");
    if (begins(id, "ftjob-") || begins(id, "ftckpt_"))
        return "it names a job or its record; give the model, as openai:ft:BASE:ORG:SUFFIX:ID";
    if (!begins(id, "ft:")) {
        form->is_tuned = find_pattern(id, ":ft-") != NULL;
        if (!form->is_tuned) lower(id, strlen(id));
        if (!form->is_tuned && find_pattern(id, "-####") == NULL) form->movable = alias;
        return NULL;
    }
    const size_t base_end = strlen("ft:") + strcspn(id + strlen("ft:"), ":");

    if (id[base_end] == '\0' || strchr(id + base_end + 1, ':') == NULL ||
        id[strlen(id) - 1] == ':')
        return "give the whole name of the fine-tuned model, as openai:ft:BASE:ORG:SUFFIX:ID";
    form->is_tuned = true;
    lower(id, base_end);
    copy_text(form->model, id);
    char *date = find_pattern(form->model, "-####");

    if (date != NULL && date < form->model + base_end) copy_text(date, id + base_end);
    note_checkpoint(form, form->model);
    return NULL;
}

/* ---- Azure OpenAI ---------------------------------------------------------------------- */

/* Reduces the URL or the resource id of a deployment to RESOURCE/DEPLOYMENT. */
static void shorten_azure(char *id)
{
    struct path path = {0};

    id[strcspn(id, "?")] = '\0';
    split_path(id, &path);
    const char *const *part = path.parts;

    if (is(part[0], "https:") && is(part[3], "openai") && is(part[4], "deployments") &&
        (strstr(part[2], ".openai.azure.") != NULL ||
         strstr(part[2], ".cognitiveservices.azure.") != NULL ||
         strstr(part[2], ".services.ai.azure.") != NULL))
        (void)snprintf(id, HOSTED_TEXT_SIZE, "%.*s/%s", (int)strcspn(part[2], "."), part[2],
                       part[5]);
    else if (path.count == 11 && is(part[1], "subscriptions") && is(part[7], "accounts") &&
             is(part[9], "deployments"))
        (void)snprintf(id, HOSTED_TEXT_SIZE, "%s/%s", part[8], part[10]);
}

static const char *read_azure(struct hosted_form *form)
{
    char *id = form->id;
    struct path path = {0};

    lower(id, strlen(id));
    (void)drop_prefix(id, "responses/");
    (void)(drop_prefix(id, "o_series/") || drop_prefix(id, "gpt5_series/"));
    shorten_azure(id);
    split_path(id, &path);
    if (path.count > 2 || !consists_of(path.parts[path.count - 1], LETTERS DIGITS "._:-") ||
        (path.count == 2 && !consists_of(path.parts[0], LETTERS DIGITS "-")))
        return "give a deployment as azure:RESOURCE/DEPLOYMENT, or the name of a fine-tuned "
               "model as azure:BASE.ft-ID";
    if (path.count == 2) {
        copy_text(form->wider, path.parts[1]);
        form->movable = "it names a deployment, which its owner or an automatic update can "
                        "point to another model";
    } else if (strstr(id, ".ft-") != NULL) {
        form->is_tuned = true;
        note_checkpoint(form, id);
    } else {
        form->movable = "it names a deployment, which can be pointed to another model, and "
                        "not its resource, so it matches that name in every resource";
    }
    return NULL;
}

/* ---- Bedrock --------------------------------------------------------------------------- */

/* A cross-region profile and a context window, as in us.MAKER.MODEL-v1:0:200k, select how the
 * same model is served. */
static void note_foundation_model(struct hosted_form *form)
{
    char *model = form->model;
    const size_t first = strcspn(form->id, ".");

    copy_text(model, form->id);
    if (strchr(model + first + 1, '.') != NULL &&
        (first == 2 || begins(model, "apac.") || begins(model, "global.") ||
         begins(model, "us-gov.")))
        copy_text(model, model + first + 1);
    char *last = strrchr(model, ':');

    if (last != NULL && last[1] != '\0' && is(last + 1 + strspn(last + 1, DIGITS), "k"))
        *last = '\0';
    if (find_pattern(model, "-v#") == NULL && find_pattern(model, ":#") == NULL)
        form->movable = alias;
}

/* Removes a region, such as us-east-1, and the slash after it. */
static bool drop_region(char *id)
{
    const size_t size = strspn(id, LETTERS DIGITS "-");

    if (size < 4 || id[2] != '-' || !begins(id + size - 2, "-#/")) return false;
    copy_text(id, id + size + 1);
    return true;
}

/* Removes a prefix with which LiteLLM selects an API or a request format for the same model. */
static bool drop_route(char *id)
{
    static const char *const routes[] = {
        "converse/",  "converse_like/", "invoke/", "async_invoke/", "chat_completions/",
        "responses/", "mantle/",        "openai/", "nova/",         "nova-2/",
        "llama/",     "deepseek_r1/",   "qwen2/",  "qwen3/",        "moonshot/",
        "stability/"};

    for (size_t i = 0; i < COUNT(routes); i++)
        if (drop_prefix(id, routes[i])) return true;
    return false;
}

static const char *read_bedrock(struct hosted_form *form)
{
    static const char usage[] = "give a model id, such as bedrock:amazon.nova-pro-v1:0, or the "
                                "whole ARN of a custom, imported or provisioned model";
    char *id = form->id, *arn = find_pattern(id, "/arn:"), *resource = id;

    if (arn != NULL) copy_text(id, arn + 1);
    while (drop_route(id) || drop_region(id)) continue;
    if (strchr(id, '%') != NULL) return "give it without percent-encoding";
    if (begins(id, "arn:")) {
        for (int i = 0; i < 5; i++) {
            resource = strchr(resource, ':');
            if (resource == NULL) return usage;
            resource++;
        }
        const size_t kind = strcspn(resource, "/");

        if (resource[kind] == '\0' || id[strlen(id) - 1] == '/') return usage;
        lower(id, (size_t)(resource - id) + kind);
        if (!begins(resource, "foundation-model/") && !begins(resource, "inference-profile/")) {
            form->is_tuned =
                begins(resource, "custom-model/") || begins(resource, "imported-model/");
            if (!form->is_tuned)
                form->movable = "it names a resource that serves a model, and its owner may be "
                                "able to point it to another one";
            return NULL;
        }
        copy_text(id, resource + kind + 1);
    }
    lower(id, strlen(id));
    if (!consists_of(id, LETTERS DIGITS ".:-") || strchr(id, '.') == NULL) return usage;
    note_foundation_model(form);
    return NULL;
}

/* ---- Vertex AI ------------------------------------------------------------------------- */

static const char vertex_usage[] =
    "give a publisher's model, such as vertex:gemini-2.0-flash-001, or a whole resource name, "
    "as vertex:projects/NUMBER/locations/LOCATION/endpoints/ID";

/* A project has a number and a name, and only Google knows which belong together. A numeric id
 * identifies the resource well enough for findings without either. */
static const char *read_vertex_resource(struct hosted_form *form, const struct path *path)
{
    const char *const *part = path->parts;
    const char *name = part[5], *version = name + strcspn(name, "@");
    const bool is_model = is(part[4], "models");

    if (path->count != 6 || part[1][0] == '\0' || part[3][0] == '\0' || name == version ||
        (!is_model && (!is(part[4], "endpoints") || version[0] != '\0')))
        return vertex_usage;
    if (is_model &&
        (version[0] == '\0' || !consists_of(version + 1, DIGITS) || version[1] == '0'))
        return "a model has several versions, and its aliases can move; end it with the "
               "version's number, as in models/ID@1";
    if (name + strspn(name, DIGITS) == version)
        (void)snprintf(form->model, sizeof form->model, "locations/%s/%s/%s", part[3], part[4],
                       name);
    else if (!consists_of(part[1], DIGITS))
        return "give the project's number instead of its name, because the resource's id is "
               "not unique without it";
    form->is_tuned = is_model;
    if (!is_model)
        form->movable = "it names an endpoint, to which its owner can deploy another model";
    return NULL;
}

static const char *read_vertex(struct hosted_form *form)
{
    char *id = form->id;
    struct path path = {0};

    lower(id, strlen(id));
    const char *host = strstr(id, "aiplatform.googleapis.com/");
    const char *start = host == NULL ? NULL : strstr(host, "/projects/");

    if (start != NULL) copy_text(id, start + 1);
    char *method = strrchr(id, ':');

    if (method != NULL && consists_of(method + 1, LETTERS)) *method = '\0';
    if (!consists_of(id, LETTERS DIGITS "._:@/-")) return vertex_usage;
    split_path(id, &path);
    const bool in_project = is(path.parts[0], "projects");
    const char *const *part = path.parts + (in_project ? 4 : 0);
    const char *publisher = path.count == 2 ? part[0] : "google";
    const char *name = path.parts[path.count - 1];

    if (in_project && !is(path.parts[2], "locations")) return vertex_usage;
    if (in_project && !is(part[0], "publishers")) return read_vertex_resource(form, &path);
    if (is(part[0], "publishers") && is(part[2], "models") && name == part[3])
        publisher = part[1];
    else if (path.count > 2 || is(publisher, "endpoints"))
        return vertex_usage;
    if (name[0] == '\0' || publisher[0] == '\0' || name[strspn(name, DIGITS "@")] == '\0')
        return vertex_usage;
    copy_text(form->model, name);
    /* The models of these two publishers are known by their names alone. */
    if (is(publisher, "google") || is(publisher, "models") || is(publisher, "gemini") ||
        is(publisher, "anthropic"))
        copy_text(id, name);
    else
        (void)snprintf(id, HOSTED_TEXT_SIZE, "%s/%s", publisher, name);
    if (find_pattern(id, "-00#") == NULL && find_pattern(id, "@#") == NULL)
        form->movable = alias;
    return NULL;
}

/* ---- the provider ---------------------------------------------------------------------- */

/* Removes what providers and their clients add to a name without selecting other weights, and
 * returns the provider's usual name. The rows are applied in their order. */
static const char *shorten(const char *provider, char *name)
{
    static const struct {
        const char *provider, *same_as, *prefix, *suffix;
    } rows[] = {
        {"anthropic_text", .same_as = "anthropic"},
        {"cohere_chat", .same_as = "cohere"},
        {"ollama_chat", .same_as = "ollama"},
        {"sagemaker_chat", .same_as = "sagemaker"},
        {"text-completion-codestral", .same_as = "codestral"},
        {"watsonx_text", .same_as = "watsonx"},
        {"fireworks", .same_as = "fireworks_ai"},
        {"google_genai", .same_as = "gemini"},
        {"mistralai", .same_as = "mistral"},
        {"together", .same_as = "together_ai"},
        {"fireworks_ai", .prefix = "accounts/fireworks/models/"},
        {"gemini", .prefix = "models/"},
        {"ollama", .prefix = "registry.ollama.ai/"},
        {"ollama", .prefix = "library/", .suffix = ":latest"},
        {"openrouter", .suffix = ":online"},
        {"openrouter", .suffix = ":nitro"},
        {"openrouter", .suffix = ":floor"},
        {"openrouter", .suffix = ":exacto"},
        {"openrouter", .suffix = ":free"},
    };

    for (size_t i = 0; i < COUNT(rows); i++) {
        if (!is(provider, rows[i].provider)) continue;
        if (rows[i].same_as != NULL) provider = rows[i].same_as;
        if (rows[i].prefix != NULL) (void)drop_prefix(name, rows[i].prefix);
        if (rows[i].suffix != NULL && text_ends(name, rows[i].suffix))
            name[strlen(name) - strlen(rows[i].suffix)] = '\0';
    }
    return provider;
}

static const char *read_other(struct hosted_form *form)
{
    static const char *const publishers[] = {"anthropic",  "cerebras",   "deepseek",
                                             "gemini",     "groq",       "mistral",
                                             "openrouter", "perplexity", "xai"};
    const size_t size = strlen(form->provider);
    char name[HOSTED_TEXT_SIZE];

    if (begins(form->id, form->provider) && form->id[size] == '/')
        copy_text(form->model, form->id + size + 1);
    if (find_pattern(form->id, "20##") == NULL)
        form->movable = "it has no date, and Tally does not know whether this provider can "
                        "point it to another model";
    copy_text(name, form->model[0] != '\0' ? form->model : form->id);
    lower(name, strlen(name));
    const char *provider = shorten(form->provider, name);

    weights_of(provider, name, &form->common);
    /* A fixed name is taken for a fine-tune, unless the provider marks its fine-tunes. All
     * spellings must agree on this, because they share their findings. */
    form->is_tuned =
        form->movable == NULL && !text_among(provider, publishers, COUNT(publishers));
    if (begins(name, "ft:") || begins(name, "tunedmodels/")) form->is_tuned = true;
    return NULL;
}

static const struct provider {
    const char *names[6]; /* the canonical one comes first */
    const char *(*read)(struct hosted_form *form);
} providers[] = {
    {{"openai", "text-completion-openai"}, read_openai},
    {{"azure", "azure_openai", "azure-openai", "azure_text"}, read_azure},
    {{"bedrock", "bedrock_converse", "aws-bedrock", "amazon-bedrock"}, read_bedrock},
    {{"vertex", "vertex_ai", "vertex-ai", "vertexai", "vertex_ai_beta"}, read_vertex},
};
enum { OPENAI, AZURE, BEDROCK, VERTEX, PROVIDERS };

/* Removes a known provider's name and the ':' or '/' after it. */
static const struct provider *drop_provider(char *id)
{
    for (size_t i = 0; i < PROVIDERS; i++)
        for (const char *const *name = providers[i].names; *name != NULL; name++) {
            const size_t size = strlen(*name);

            if (!begins(id, *name) || (id[size] != ':' && id[size] != '/')) continue;
            copy_text(id, id + size + 1);
            return &providers[i];
        }
    return NULL;
}

/* The provider that alone has identifiers of this form, or NULL. */
static const struct provider *implied_provider(char *id)
{
    if (begins(id, "ft:gpt-") || begins(id, "ft:o#") || begins(id, "ft:davinci") ||
        begins(id, "ft:babbage"))
        return &providers[OPENAI];
    if (begins(id, "arn:aws") && find_pattern(id, ":bedrock:") != NULL)
        return &providers[BEDROCK];
    return begins(id, "projects/") ? &providers[VERTEX] : NULL;
}

/* Turns LiteLLM's PROVIDER/ID into PROVIDER:ID. Only these names are taken for providers,
 * because the name of a repository, such as meta-llama/Llama-3, has the same form. */
static void respell_other(char *id)
{
    static const char *const prefixes[] = {"anthropic/",    "azure_ai/",  "bedrock_mantle/",
                                           "cerebras/",     "deepinfra/", "deepseek/",
                                           "fireworks_ai/", "gemini/",    "groq/",
                                           "hosted_vllm/",  "mistral/",   "openrouter/",
                                           "perplexity/",   "sagemaker/", "sagemaker_chat/",
                                           "together_ai/",  "watsonx/",   "xai/"};

    if (begins(id, "bedrock_mantle/")) (void)drop_region(strchr(id, '/') + 1);
    for (size_t i = 0; i < COUNT(prefixes); i++)
        if (begins(id, prefixes[i])) id[strlen(prefixes[i]) - 1] = ':';
}

/* `text` has fewer than HOSTED_TEXT_SIZE visible ASCII characters. Returns why it is refused,
 * as a static text, or NULL. */
static const char *read_form(const char *text, struct hosted_form *form)
{
    static const char usage[] = "give it as PROVIDER:ID, such as openai:gpt-4o-2024-08-06; the "
                                "provider is openai, azure, bedrock, vertex or another name";
    char *id = form->id;

    ASSERT(strlen(text) < HOSTED_TEXT_SIZE);
    *form = (struct hosted_form){.movable = NULL};
    copy_text(id, text);
    const struct provider *known = drop_provider(id);

    if (known == NULL) known = implied_provider(id);
    if (known != NULL) {
        char rest[HOSTED_TEXT_SIZE];

        copy_text(rest, id);
        const struct provider *second = drop_provider(rest);
        /* These two serve OpenAI's open models, whose names begin with "openai/". */
        const bool resells = known == &providers[BEDROCK] || known == &providers[VERTEX];

        if (second == known)
            copy_text(id, rest);
        else if (second != NULL && !(resells && second == &providers[OPENAI]))
            return "it names two providers";
        (void)snprintf(form->provider, sizeof form->provider, "%s", known->names[0]);
        return id[0] == '\0' ? usage : known->read(form);
    }
    respell_other(id);
    const size_t size = strcspn(id, ":");

    if (size >= sizeof form->provider || id[size] == '\0' || id[size + 1] == '\0') return usage;
    memcpy(form->provider, id, size);
    lower(form->provider, size);
    if (!consists_of(form->provider, LETTERS DIGITS "_-") || is(form->provider, "ft") ||
        is(form->provider, "arn") || begins(id + size, "://"))
        return usage;
    copy_text(id, id + size + 1);
    return read_other(form);
}

/* ---- hashes ---------------------------------------------------------------------------- */

void hosted_digest(const char *identifier, struct tally_hash *ret_digest)
{
    hash_tagged("tally/hosted/v1", identifier, strlen(identifier), ret_digest);
}

void hosted_no_files(struct tally_hash *ret_root)
{
    hash_sha256(NULL, 0, ret_root);
}

void hosted_any_files(struct tally_hash *ret_root)
{
    hash_tagged("tally/hosted-any/v1", NULL, 0, ret_root);
}

void hosted_root(const struct tally_hash *digest, const struct tally_hash *files,
                 struct tally_hash *ret_root)
{
    const struct tally_hash parts[] = {*digest, *files};

    hash_tagged("tally/hosted-root/v1", parts, sizeof parts, ret_root);
}

bool hosted_is_asked(const uint8_t *root, const struct tally_hash *digests, size_t count)
{
    struct tally_hash expected;

    if (root == NULL || count < HOSTED_ASKS_COUNT) return false;
    hosted_root(&digests[HOSTED_ASKS_DIGEST], &digests[HOSTED_ASKS_FILES], &expected);
    return memcmp(root, expected.bytes, sizeof expected.bytes) == 0;
}

bool hosted_is_answered(const struct tally_hash *digests, const char *identifier)
{
    struct tally_hash digest;

    if (identifier == NULL) return false;
    hosted_digest(identifier, &digest);
    return hash_equal(&digest, &digests[HOSTED_ASKS_DIGEST]);
}

/* ---- identifiers ----------------------------------------------------------------------- */

/* Copies the text without the white space around it. Returns why it is refused, or NULL. */
static const char *trim(const char *text, char to[HOSTED_TEXT_SIZE])
{
    static const char spaces[] = " \t\r\n";
    const char *start = text + strspn(text, spaces);
    size_t size = strlen(start);

    while (size > 0 && strchr(spaces, start[size - 1]) != NULL) size--;
    if (size >= HOSTED_TEXT_SIZE) return "it is too long";
    for (size_t i = 0; i < size; i++)
        if (start[i] <= ' ' || start[i] > '~')
            return "it may contain only visible ASCII characters, and no spaces";
    memcpy(to, start, size);
    to[size] = '\0';
    return NULL;
}

/* Reading the result again must not change it, or nodes would refuse it. */
static const char *spell(const char *text, struct hosted_form *form, struct hosted *hosted)
{
    struct hosted_form again;
    const char *why = read_form(text, form);

    if (why != NULL) return why;
    if (snprintf(hosted->identifier, sizeof hosted->identifier, "%s:%s", form->provider,
                 form->id) > HOSTED_SIZE_MAX)
        return "it is too long";
    why = read_form(hosted->identifier, &again);
    if (why != NULL) return why;
    if (strcmp(again.id, form->id) != 0) return "it has more than one prefix; remove them";
    *form = again;
    return NULL;
}

enum tally_err hosted_parse(const char *text, struct hosted *ret_hosted,
                            struct tally_diag *diag)
{
    char trimmed[HOSTED_TEXT_SIZE] = "";
    struct hosted hosted = {.movable = NULL};
    struct hosted_form form = {.movable = NULL};
    const char *why = trim(text, trimmed);

    if (why == NULL) why = spell(trimmed, &form, &hosted);
    if (why != NULL)
        return fail(diag, TALLY_E_INVALID, "the hosted model%s%.60s%s is not valid: %s",
                    trimmed[0] == '\0' ? "" : " '", trimmed,
                    trimmed[0] == '\0' ? "'s identifier" : "'", why);
    weights_of(form.provider, form.model[0] != '\0' ? form.model : form.id, &hosted.weights);
    hosted.common = hash_is_zero(&form.common) ? hosted.weights : form.common;
    if (form.wider[0] != '\0') weights_of(form.provider, form.wider, &hosted.wider);
    hosted.movable = form.movable;
    hosted.is_tuned = form.is_tuned;
    /* A deployment in an Azure resource can have the name of a checkpoint. */
    char *step = find_pattern(form.wider, ":ckpt-step-");

    if (step != NULL && strstr(form.wider, ".ft-") != NULL) {
        *step = '\0';
        weights_of(form.provider, form.wider, &hosted.widest);
    }
    *ret_hosted = hosted;
    return TALLY_OK;
}

/* Removes a first segment that is any name of the provider with this usual name. */
static void drop_repeated_provider(const char *provider, char *name)
{
    char first[HOSTED_TEXT_SIZE], nothing[HOSTED_TEXT_SIZE] = "";
    const size_t size = strcspn(name, "/");

    copy_text(first, name);
    first[size] = '\0';
    if (name[size] == '/' && is(shorten(first, nothing), provider))
        copy_text(name, name + size + 1);
}

struct hosted hosted_shortest(const struct hosted *hosted)
{
    char text[HOSTED_TEXT_SIZE], joined[2 * HOSTED_TEXT_SIZE];
    struct hosted shortest;

    copy_text(text, hosted->identifier);
    if (drop_provider(text) != NULL) return *hosted; /* its own function has reduced it */
    lower(text, strlen(text));
    char *name = text + strcspn(text, ":");
    const char *provider = text;

    *name++ = '\0';
    for (size_t size = SIZE_MAX; strlen(name) < size;) {
        size = strlen(name);
        provider = shorten(provider, name);
        drop_repeated_provider(provider, name);
    }
    (void)snprintf(joined, sizeof joined, "%s:%s", provider, name);
    return hosted_parse(joined, &shortest, NULL) == TALLY_OK ? shortest : *hosted;
}

/* ---- the base of a fine-tune ----------------------------------------------------------- */

/* Reduces ft:BASE:..., BASE.ft-ID and ...:custom-model/BASE/ID to BASE; false for others. */
static bool reduce_to_base(char *id)
{
    const char *custom = find_pattern(id, ":custom-model/");
    char *end = find_pattern(id, ".ft-");

    if (custom != NULL) {
        copy_text(id, strchr(custom, '/') + 1);
        end = strchr(id, '/');
    } else if (drop_prefix(id, "ft:")) {
        end = strchr(id, ':');
    }
    if (end != NULL) *end = '\0';
    return end != NULL;
}

static bool adds_date(const char *dated, const char *name)
{
    return strncmp(dated, name, strlen(name)) == 0 && begins(dated + strlen(name), "-20##");
}

bool hosted_tuned_from(const struct hosted *hosted, struct hosted *ret_base)
{
    char text[HOSTED_TEXT_SIZE];

    copy_text(text, hosted->identifier);
    return hosted->is_tuned && reduce_to_base(strchr(text, ':') + 1) &&
           hosted_parse(text, ret_base, NULL) == TALLY_OK;
}

bool hosted_shows_base(const char *identifier, const char *base)
{
    struct hosted own, shown, stated;

    if (hosted_parse(identifier, &own, NULL) != TALLY_OK ||
        hosted_parse(base, &stated, NULL) != TALLY_OK)
        return false;
    if (hash_equal(&own.common, &stated.common)) return true;
    if (!hosted_tuned_from(&own, &shown)) return false;
    return hash_equal(&shown.common, &stated.common) ||
           adds_date(shown.identifier, stated.identifier) ||
           adds_date(stated.identifier, shown.identifier);
}
