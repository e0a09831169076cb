#include "server/signer/job_checks.h"

#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "http_server/bearer.h"
#include "server/sign_in/claim_report.h"
#include "server/sign_in/claim_rules.h"
#include "server/sign_in/token_checks.h"

enum { LABEL_SIZE = 400 };

/* One token, on its way through the checks. */
struct attempt {
    struct region *region;
    const struct job_issuer *issuer;
    struct key_cache *cache;
    struct jwt jwt;
    uint64_t arrived_ms;
    bool fetching; /* the issuer's keys */
    struct job *job;
    struct refusal *refusal;
};

/* Adds the token's issuer and audience to a refusal, for the log. Returns false. */
static bool report_parties(const struct attempt *attempt)
{
    char *report = region_alloc(attempt->region, CALLER_DETAIL_SIZE);

    claim_report_parties(attempt->jwt.claims, report);
    attempt->refusal->report = report;
    return false;
}

static bool find_issuer(struct attempt *attempt, const struct signer_config *config,
                        struct key_cache *const *caches)
{
    const char *name = jose_text(attempt->jwt.claims, "iss");

    for (uint32_t i = 0; i < config->issuers_count; i++) {
        if (!text_same(name, config->issuers[i].oidc.issuer.text)) continue;
        attempt->issuer = &config->issuers[i];
        attempt->cache = caches[i];
        return true;
    }
    return refusal_set(
               attempt->refusal, 401, "issuer",
               "the signer accepts no tokens of this issuer ('iss'); ask its operator") ||
           report_parties(attempt);
}

/* Every other audience would receive the token, and could then have events signed. */
static bool check_audience(const struct attempt *attempt)
{
    const char *audience = attempt->issuer->oidc.audience.text;
    const json_t *claims = attempt->jwt.claims;

    if (jose_lists(claims, "aud", audience) &&
        json_array_size(json_object_get(claims, "aud")) <= 1)
        return true;
    return refusal_set(attempt->refusal, 401, "audience",
                       "the token is not for this signer alone ('aud'); request one whose only "
                       "audience is %s",
                       audience) ||
           report_parties(attempt);
}

static bool check_form(const struct attempt *attempt)
{
    const char *fault = token_check_bearer(&attempt->issuer->oidc, &attempt->jwt);

    return fault == NULL || refusal_set(attempt->refusal, 401, "token", "%s", fault);
}

/* Only a fetch that began after the request shows that the issuer does not have a key. */
static bool check_signature(struct attempt *attempt)
{
    enum jose_verdict verdict = key_cache_verify(attempt->cache, &attempt->jwt);

    if (verdict == JOSE_UNKNOWN_KEY) {
        const enum key_cache_state state =
            key_cache_recheck(attempt->cache, KEY_CACHE_FOR_NEW_KEY, attempt->arrived_ms);

        attempt->fetching = state == KEY_CACHE_FETCHING;
        if (state != KEY_CACHE_CURRENT)
            return refusal_set(attempt->refusal, 503, "issuer_keys",
                               "the signer cannot get the keys of the token's issuer now; try "
                               "again later");
        verdict = key_cache_verify(attempt->cache, &attempt->jwt);
    }
    const char *fault = token_check_signature(verdict);

    return fault == NULL || refusal_set(attempt->refusal, 401, "signature", "%s", fault);
}

/* Unlike token_check_expiry(), this allows nothing for a difference between the clocks. */
static bool check_expiry(const struct attempt *attempt)
{
    const double expires_s = json_number_value(json_object_get(attempt->jwt.claims, "exp"));

    return (double)clock_wall_ms() / 1000 < expires_s ||
           refusal_set(attempt->refusal, 401, "expiry",
                       "the token has expired ('exp'); request a new one from its issuer");
}

static const char *label_of(const struct attempt *attempt)
{
    static const char *const ids[] = {"sub", "run_id", "run_attempt", "job_id", "pod", NULL};
    struct text text = text_begin(region_alloc(attempt->region, LABEL_SIZE), LABEL_SIZE);

    text_put(&text, "platform=%s", attempt->issuer->platform->name);
    for (const char *const *id = ids; *id != NULL; id++) {
        const char *value = jose_text(attempt->jwt.claims, *id);

        if (value == NULL) continue;
        text_put(&text, " %s=", *id);
        claim_put_quotable(&text, value);
    }
    return text.to;
}

/* Adds the claims that differ from the rules' to a refusal, for the log. Returns false. */
static bool report_mismatches(const struct attempt *attempt)
{
    const struct job_issuer *issuer = attempt->issuer;
    struct claim_demand *rules =
        region_zalloc(attempt->region, issuer->rules_count, sizeof *rules);
    char *report = region_alloc(attempt->region, CALLER_DETAIL_SIZE);

    for (uint32_t i = 0; i < issuer->rules_count; i++)
        rules[i] = (struct claim_demand){.claims = &issuer->rules[i].claims,
                                         .line = issuer->rules[i].line};
    claim_report_mismatches(rules, issuer->rules_count, attempt->jwt.claims, report);
    attempt->refusal->report = report;
    return false;
}

static bool find_rule(const struct attempt *attempt)
{
    const struct job_issuer *issuer = attempt->issuer;

    for (uint32_t i = 0; i < issuer->rules_count; i++) {
        if (!claims_match(&issuer->rules[i].claims, attempt->jwt.claims)) continue;
        attempt->job->rule = &issuer->rules[i];
        return true;
    }
    return refusal_set(attempt->refusal, 403, "rule",
                       "no rule of the signer matches the job's claims; ask the signer's "
                       "operator, whose log names the claim that differs") ||
           report_mismatches(attempt);
}

static void find_authors(const struct attempt *attempt)
{
    const char *claim = attempt->issuer->platform->starter_claim;
    struct job *job = attempt->job;

    if (claim == NULL) {
        job->authors = job->rule->authors;
        return;
    }
    const char *id = jose_text(attempt->jwt.claims, claim);

    if (!platform_is_id(id)) {
        job->authors_problem = region_printf(
            attempt->region,
            "the token does not say who started the job ('%s'); have a person start it", claim);
        return;
    }
    const char *person = platform_pair_value(&attempt->issuer->people, id);

    if (person == NULL) {
        job->authors_problem =
            region_printf(attempt->region,
                          "the signer knows no principal for the account %.20s, which started "
                          "the job; ask the signer's operator to add it to 'people'",
                          id);
        return;
    }
    const char **author = region_alloc(attempt->region, sizeof *author);

    *author = region_printf(attempt->region, "principal/%s", person);
    job->authors = (struct event_subjects){1, author};
}

/* The signature of the claims has been verified. */
static bool check_claims(const struct attempt *attempt)
{
    const struct platform *platform = attempt->issuer->platform;
    json_t *claims = attempt->jwt.claims;
    struct job *job = attempt->job;

    if (platform->add_short_names != NULL) platform->add_short_names(claims);
    job->label = label_of(attempt);
    if (!check_expiry(attempt)) return false;
    if (platform->check_trigger != NULL && !platform->check_trigger(claims, attempt->refusal))
        return false;
    if (!find_rule(attempt)) return false;
    job->document = platform_job_document(attempt->region, platform, attempt->issuer->web_url,
                                          claims, attempt->refusal);
    if (job->document == NULL) return false;
    find_authors(attempt);
    return true;
}

enum job_verdict job_check(struct region *region, const struct signer_config *config,
                           struct key_cache *const *caches, const struct http_request *request,
                           struct job *ret_job, struct refusal *ret_refusal)
{
    const char *token = http_bearer(request);
    struct attempt attempt = {.region = region,
                              .arrived_ms = request->arrived_ms,
                              .job = ret_job,
                              .refusal = ret_refusal};
    bool accepted = false;

    *ret_job = (struct job){0};
    if (token == NULL || !jwt_parse(token, &attempt.jwt))
        (void)refusal_set(ret_refusal, 401, "token",
                          "the request has no well-formed, signed JWT of at most 12 KiB; send "
                          "the job's OIDC token as 'Authorization: Bearer TOKEN'");
    else
        accepted = find_issuer(&attempt, config, caches) && check_audience(&attempt) &&
                   check_form(&attempt) && check_signature(&attempt) && check_claims(&attempt);
    jwt_close(&attempt.jwt);
    if (accepted) return JOB_ACCEPTED;
    return attempt.fetching ? JOB_UNDECIDED : JOB_REFUSED;
}
