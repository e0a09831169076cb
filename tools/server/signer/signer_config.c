#include "server/signer/signer_config.h"

#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "crypto/keys/key_source.h"
#include "crypto/pubkey.h"
#include "formats/event/delegation.h"
#include "formats/note/trust.h"
#include "wire/http/url.h"

enum {
    TEXT_MAX = 1024,
    LIST_MAX = SIGN_IN_LIST_MAX,
    RULES_MAX = SIGN_IN_RULES_MAX,
    PEOPLE_MAX = 4096,
    AUTHORS_MAX = 8, /* that an event can name */
    SIGNATURES_PER_MINUTE = 600,
    SIGNATURES_PER_MINUTE_MAX = 60 * 1000,
};

/* ---- the keys of the file -------------------------------------------------------------- */

struct rule_keys {
    struct config_location location;
    struct config_text service, key;
    struct config_texts claims, subjects, events, authors;
};
struct issuer_keys {
    struct config_location location;
    struct config_text issuer, platform, ca, keys, web_url;
    struct config_texts algorithms, people;
    struct config_maps rules;
};
struct tls_keys {
    struct config_location location;
    struct config_text certificate, key;
};
struct file_keys {
    struct config_location location;
    struct config_text listen, audience, trust, monitoring;
    struct config_number access_log, signatures_per_minute;
    struct tls_keys tls;
    struct config_maps issuers;
};

#define KEY(owner, member, kind, ...)                                                          \
    CONFIG_KEY(#member, struct owner, member, kind, .min = 1, __VA_ARGS__)

static const struct config_field rule_fields[] = {
    KEY(rule_keys, claims, PAIRS, .max = LIST_MAX, .required = true),
    KEY(rule_keys, service, TEXT, .max = TEXT_MAX, .required = true),
    KEY(rule_keys, key, PATH, .max = TEXT_MAX, .required = true),
    KEY(rule_keys, subjects, TEXTS, .max = DELEGATION_SCOPES_MAX, .required = true),
    KEY(rule_keys, events, TEXTS, .max = EVENT_TYPES_COUNT, .required = true),
    KEY(rule_keys, authors, TEXTS, .max = AUTHORS_MAX),
};
static const struct config_table rule_table = CONFIG_TABLE(rule_fields, struct rule_keys);

static const struct config_field issuer_fields[] = {
    KEY(issuer_keys, issuer, TEXT, .max = TEXT_MAX, .required = true),
    KEY(issuer_keys, platform, CHOICE, .max = TEXT_MAX, .choices = platform_names,
        .required = true),
    KEY(issuer_keys, ca, PATH, .max = TEXT_MAX),
    KEY(issuer_keys, keys, PATH, .max = TEXT_MAX),
    KEY(issuer_keys, algorithms, TEXTS, .max = LIST_MAX),
    KEY(issuer_keys, web_url, TEXT, .max = TEXT_MAX),
    CONFIG_KEY("people", struct issuer_keys, people, PAIRS, .max = PEOPLE_MAX),
    KEY(issuer_keys, rules, MAPS, .max = RULES_MAX, .table = &rule_table, .required = true),
};
static const struct config_table issuer_table = CONFIG_TABLE(issuer_fields, struct issuer_keys);

static const struct config_field tls_fields[] = {
    KEY(tls_keys, certificate, PATH, .max = TEXT_MAX, .required = true),
    KEY(tls_keys, key, PATH, .max = TEXT_MAX, .required = true),
};

static const struct config_field file_fields[] = {
    KEY(file_keys, listen, TEXT, .max = TEXT_MAX, .required = true),
    CONFIG_SECTION("tls", struct file_keys, tls, tls_fields, false),
    KEY(file_keys, audience, TEXT, .max = TEXT_MAX, .required = true),
    KEY(file_keys, trust, PATH, .max = TEXT_MAX, .required = true),
    KEY(file_keys, monitoring, TEXT, .max = TEXT_MAX),
    CONFIG_KEY("access_log", struct file_keys, access_log, BOOL, .required = false),
    KEY(file_keys, signatures_per_minute, NUMBER, .max = SIGNATURES_PER_MINUTE_MAX),
    KEY(file_keys, issuers, MAPS, .max = SIGN_IN_ISSUERS_MAX, .table = &issuer_table,
        .required = true),
};
static const struct config_table file_table = CONFIG_TABLE(file_fields, struct file_keys);

/* ---- rules ----------------------------------------------------------------------------- */

static void check_name(struct config *file, const char *key, const struct config_text *name)
{
    struct tally_diag diag = {""};

    if (keyfile_name_check(name->text, &diag) != TALLY_OK)
        config_fault(file, name->location, "in '%s', %s", key, diag.text);
}

static void take_subjects(struct signer_config *config, const struct config_texts *subjects,
                          struct event_delegation *allowed)
{
    const char **scopes = region_zalloc(config->region, subjects->count, sizeof *scopes);

    for (uint32_t i = 0; i < subjects->count; i++) {
        scopes[i] = subjects->items[i].text;
        if (!delegation_scope_valid(scopes[i]))
            config_fault(config->file, subjects->items[i].location,
                         "'%.200s' is not the start of a subject, such as dataset, "
                         "model/credit-scorer or model/support-*",
                         scopes[i]);
    }
    allowed->scopes = scopes;
    allowed->scopes_count = subjects->count;
}

/* Only types that can be delegated are accepted, so the signer never signs a judgement. */
static void take_events(struct signer_config *config, const struct config_texts *words,
                        struct event_delegation *allowed)
{
    const char **types = NULL;

    for (uint32_t i = 0; i < words->count; i++) {
        const struct config_text *word = &words->items[i];
        const uint32_t count_before = allowed->types_count;

        for (size_t k = 0; k < EVENT_TYPES_COUNT; k++) {
            if (!delegation_word_covers(word->text, event_types[k])) continue;
            if (!delegation_type_allowed(event_types[k]))
                config_fault(config->file, word->location,
                             "%s cannot be delegated; a person must sign each such event",
                             event_types[k]->name);
            REGION_APPEND(config->region, types, allowed->types_count, event_types[k]->name);
        }
        if (allowed->types_count == count_before)
            config_fault(config->file, word->location,
                         "'%.200s' is neither an event type nor one of " DELEGATION_TASKS "%s",
                         word->text,
                         delegation_word_hint(word->text, (char[DELEGATION_HINT_SIZE]){}));
    }
    allowed->types = types;
}

static struct event_subjects take_authors(struct signer_config *config,
                                          const struct platform *platform,
                                          const struct rule_keys *keys)
{
    const struct config_texts *names = &keys->authors;
    const char **authors = region_zalloc(config->region, AUTHORS_MAX, sizeof *authors);

    if (platform->starter_claim == NULL)
        config_require(config->file, keys->location, names->count > 0,
                       "this platform's tokens do not say who started a job, so the rule "
                       "requires 'authors'; list the people who can start one");
    else
        config_require(config->file, names->location, false,
                       "this platform's tokens say who started a job; remove 'authors', and "
                       "list the accounts in the issuer's 'people'");
    for (uint32_t i = 0; i < names->count; i++) {
        check_name(config->file, "authors", &names->items[i]);
        for (uint32_t k = 0; k < i; k++)
            (void)config_check_repeat(config->file, &names->items[i], &names->items[k]);
        authors[i] = region_printf(config->region, "principal/%s", names->items[i].text);
    }
    qsort(authors, names->count, sizeof *authors, text_compare);
    return (struct event_subjects){names->count, authors};
}

/* The key itself is read after the whole file has been checked. */
static const struct service_key *key_at(struct signer_config *config, const char *path)
{
    for (uint32_t i = 0; i < config->keys_count; i++)
        if (strcmp(config->keys[i]->path, path) == 0) return config->keys[i];
    struct service_key *key = region_zalloc(config->region, 1, sizeof *key);

    key->path = path;
    key->index = config->keys_count;
    REGION_APPEND(config->region, config->keys, config->keys_count, key);
    return key;
}

static struct job_rule take_rule(struct signer_config *config, const struct platform *platform,
                                 const struct rule_keys *keys)
{
    const char *fault = platform->rule_fault(&keys->claims);
    struct job_rule rule = {.line = keys->location.line,
                            .claims = keys->claims,
                            .service = keys->service.text,
                            .key = key_at(config, keys->key.text),
                            .authors = take_authors(config, platform, keys)};

    if (fault != NULL) config_fault(config->file, keys->claims.location, "%s", fault);
    check_name(config->file, "service", &keys->service);
    take_subjects(config, &keys->subjects, &rule.allowed);
    take_events(config, &keys->events, &rule.allowed);
    return rule;
}

const char *signer_config_rule_faults(struct region *region, const struct platform *platform,
                                      const char *text)
{
    struct signer_config config = {.region = region};
    struct rule_keys keys;

    if (config_open_text("rule", text_bytes(text), &config.file, NULL) != TALLY_OK)
        return "rule:1:1: it is too long\n";
    if (config_read(config.file, &rule_table, &keys) == TALLY_OK)
        (void)take_rule(&config, platform, &keys);
    ALLOCATED(config_result(config.file) != TALLY_E_NO_MEMORY);
    const char *faults = region_strdup(region, config_faults(config.file));

    config_close(config.file);
    return faults;
}

/* Does `later` have every claim of `earlier`, with the same value? */
static bool is_hidden_by(const struct job_rule *later, const struct job_rule *earlier)
{
    const struct config_texts *claims = &earlier->claims;

    for (uint32_t i = 0; i < claims->count; i += 2)
        if (!text_same(platform_pair_value(&later->claims, claims->items[i].text),
                       claims->items[i + 1].text))
            return false;
    return true;
}

/* ---- issuers --------------------------------------------------------------------------- */

static bool is_base_url(const char *text, struct http_url *ret_url)
{
    return http_url_parse_base(text, ret_url) && !text_ends(text, "/");
}

static void check_people(struct config *file, const struct platform *platform,
                         const struct config_texts *people)
{
    if (platform->starter_claim == NULL) {
        config_require(file, people->location, false,
                       "this platform's tokens do not say who started a job; remove 'people', "
                       "and give each rule 'authors'");
        return;
    }
    for (uint32_t i = 0; i < people->count; i += 2) {
        if (!platform_is_id(people->items[i].text))
            config_fault(file, people->items[i].location,
                         "a stranger can take over an account's name, so 'people' requires "
                         "the account's number, as in the claim '%s'",
                         platform->starter_claim);
        check_name(file, "people", &people->items[i + 1]);
    }
}

static const char *take_web_url(struct signer_config *config, const struct platform *platform,
                                const struct issuer_keys *keys)
{
    struct http_url url;

    config_require(config->file, keys->web_url.location, platform->web_url != NULL,
                   "this platform has no pages for its jobs; remove 'web_url'");
    if (platform->web_url == NULL) return NULL;
    if (keys->web_url.text == NULL) return platform->web_url(config->region, keys->issuer.text);
    config_require(config->file, keys->web_url.location,
                   is_base_url(keys->web_url.text, &url) && url.tls,
                   "'web_url' must be an https URL without a final slash");
    return keys->web_url.text;
}

static struct job_issuer take_issuer(struct signer_config *config,
                                     const struct config_text *audience,
                                     const struct issuer_keys *keys)
{
    const struct platform *platform = platform_named(keys->platform.text);
    const struct rule_keys *rules = keys->rules.items;
    struct job_issuer issuer = {
        .oidc = {.location = keys->location,
                 .issuer = keys->issuer,
                 .ca = keys->ca,
                 .keys = keys->keys,
                 .audience = *audience,
                 .algorithms = keys->algorithms},
        .platform = platform,
        .web_url = take_web_url(config, platform, keys),
        .people = keys->people,
        .rules_count = keys->rules.count,
        .rules = region_zalloc(config->region, keys->rules.count, sizeof *issuer.rules)};

    sign_in_issuer_check(config->file, &issuer.oidc);
    check_people(config->file, platform, &keys->people);
    for (uint32_t i = 0; i < issuer.rules_count; i++) {
        issuer.rules[i] = take_rule(config, platform, &rules[i]);
        config_check_path(config->file, &rules[i].key);
        for (uint32_t k = 0; k < i; k++)
            if (is_hidden_by(&issuer.rules[i], &issuer.rules[k]))
                config_fault(config->file, rules[i].location,
                             "this rule never applies, because the rule in line %u matches "
                             "the same jobs first; add a claim such as 'environment' to one "
                             "of them, and put that one first",
                             issuer.rules[k].line);
    }
    return issuer;
}

/* ---- the file -------------------------------------------------------------------------- */

static void take_listeners(struct signer_config *config, const struct file_keys *keys)
{
    struct http_url url;

    config->listen = (struct http_listen){.address = keys->listen.text,
                                          .certificate = keys->tls.certificate.text,
                                          .key = keys->tls.key.text,
                                          .public_url = keys->audience.text};
    config->runtime = (struct runtime_settings){.monitoring = keys->monitoring.text,
                                                .access_log = keys->access_log.value != 0};
    config_require(config->file, keys->listen.location,
                   keys->tls.location.line != 0 || http_address_is_loopback(keys->listen.text),
                   "other machines can reach this address, so it requires HTTPS; add 'tls' "
                   "with a certificate and its key");
    config_require(config->file, keys->audience.location,
                   is_base_url(keys->audience.text, &url) &&
                       (url.tls || http_host_is_loopback(url.host)),
                   "'audience' must be the https URL at which jobs reach the signer, without a "
                   "final slash");
    config_check_path(config->file, &keys->tls.certificate);
    config_check_path(config->file, &keys->tls.key);
}

static void take_file(struct signer_config *config, const struct file_keys *keys)
{
    const struct issuer_keys *issuers = keys->issuers.items;

    take_listeners(config, keys);
    config_check_path(config->file, &keys->trust);
    config->signatures_per_minute = keys->signatures_per_minute.location.line == 0
                                        ? SIGNATURES_PER_MINUTE
                                        : (uint32_t)keys->signatures_per_minute.value;
    config->issuers_count = keys->issuers.count;
    config->issuers =
        region_zalloc(config->region, config->issuers_count, sizeof *config->issuers);
    for (uint32_t i = 0; i < config->issuers_count; i++) {
        config->issuers[i] = take_issuer(config, &keys->audience, &issuers[i]);
        for (uint32_t k = 0; k < i; k++)
            config_require(config->file, issuers[i].issuer.location,
                           !text_same(issuers[i].issuer.text, issuers[k].issuer.text),
                           "this 'issuer' appears twice; merge the two entries");
    }
}

/* The signer verifies no checkpoint, so it also accepts a trust file that has expired. */
static enum tally_err read_ledger_id(struct signer_config *config, const char *path,
                                     struct tally_diag *diag)
{
    struct trust *trust = region_alloc(config->region, sizeof *trust);
    struct tally_diag fault = {""};
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = file_read(path, LIMIT_TRUST_FILE_SIZE, &data, &size, diag);

    if (err != TALLY_OK) return err;
    err = trust_parse(data, size, trust, &fault);
    free(data);
    if (err != TALLY_OK) return fail(diag, err, "%.100s: %.150s", path, fault.text);
    if (!trust->has_ledger)
        return fail(diag, TALLY_E_MALFORMED,
                    "the trust file %.120s names no ledger; ask the ledger's operator for a "
                    "complete copy",
                    path);
    config->ledger_id = trust->ledger_id;
    return TALLY_OK;
}

static enum tally_err load_key(struct service_key *key, struct tally_diag *diag)
{
    const enum tally_err err = keyfile_user_load(key->path, &key->key, diag);

    if (err != TALLY_OK) return err;
    pubkey_id(pubkey_unwrap(key->key.signer.public_key), &key->id);
    return key_source_unlock(&key->key.signer, bytes_of(NULL, 0), diag);
}

static enum tally_err check_key_names(const struct job_issuer *issuer, struct tally_diag *diag)
{
    for (uint32_t i = 0; i < issuer->rules_count; i++) {
        const struct job_rule *rule = &issuer->rules[i];

        if (strcmp(rule->key->key.name, rule->service) != 0)
            return fail(diag, TALLY_E_INVALID,
                        "the rule in line %u is for %s, but its key belongs to %s; name the "
                        "service's own key",
                        rule->line, rule->service, rule->key->key.name);
    }
    return TALLY_OK;
}

enum tally_err signer_config_load(struct output *output, const char *path,
                                  struct signer_config *ret_config)
{
    struct signer_config *config = ret_config;
    struct tally_diag diag = {""};
    struct file_keys keys = {0};

    *config = (struct signer_config){.region = region_open()};
    enum tally_err err = config_open(path, &config->file, &diag);

    if (err == TALLY_OK) err = config_read(config->file, &file_table, &keys);
    if (err == TALLY_OK) {
        take_file(config, &keys);
        err = config_result(config->file);
    }
    if (err == TALLY_E_MALFORMED && config->file != NULL) {
        (void)fputs(config_faults(config->file), output->err);
        return err;
    }
    if (err == TALLY_OK) err = read_ledger_id(config, keys.trust.text, &diag);
    for (uint32_t i = 0; i < config->keys_count && err == TALLY_OK; i++)
        err = load_key(config->keys[i], &diag);
    for (uint32_t i = 0; i < config->issuers_count && err == TALLY_OK; i++)
        err = check_key_names(&config->issuers[i], &diag);
    return err == TALLY_OK ? err : output_fail(output, err, &diag);
}

void signer_config_close(struct signer_config *config)
{
    for (uint32_t i = 0; i < config->keys_count; i++) keyfile_user_wipe(&config->keys[i]->key);
    config_close(config->file);
    region_close(config->region);
}
