#include "command/people/signer_rules.h"

#include <jansson.h>
#include <string.h>

#include "base/text/inert.h"
#include "base/text/text.h"
#include "server/api/scope.h"
#include "server/signer/signer_config.h"

/* ---- YAML ---- */

/* Every text is quoted and in ASCII, so that no parser takes it for a number or for syntax, and
 * no terminal for a command. The text is valid UTF-8. */
static const char *quoted(struct region *region, const char *text)
{
    const size_t size = sizeof "\\U00000000" * (strlen(text) + 1);
    struct text to = text_begin(region_alloc(region, size), size);

    text_put(&to, "\"");
    for (struct bytes rest = text_bytes(text); rest.size > 0;) {
        const unsigned point = inert_take(&rest);

        if (point < ' ' || point > '~')
            text_put(&to, "\\U%08x", point);
        else
            text_put(&to, "%s%c", point == '"' || point == '\\' ? "\\" : "", (char)point);
    }
    text_put(&to, "\"");
    return to.to;
}

/* Formats a text, a list of texts or a mapping of texts, to follow its key's colon. */
static const char *value_text(struct region *region, json_t *value)
{
    const char *text = "", *key = NULL;
    json_t *member = NULL;

    if (json_is_string(value))
        return region_printf(region, " %s", quoted(region, json_string_value(value)));
    json_object_foreach(value, key, member)
    {
        text = region_printf(region, "%s\n    %s: %s", text, quoted(region, key),
                             quoted(region, json_string_value(member)));
    }
    if (json_is_object(value)) return text;
    JSON_EACH (value, item)
        text = region_printf(region, "%s%s%s", text, text[0] == '\0' ? "" : ", ",
                             quoted(region, json_string_value(item)));
    return region_printf(region, " [%s]", text);
}

/* Formats a rule as a mapping if `mark` is a space, or as the only item of a list if it is
 * "-". */
static const char *rule_text(struct region *region, const char *mark, json_t *rule)
{
    const char *text = "", *key = NULL;
    json_t *value = NULL;

    json_object_foreach(rule, key, value)
    {
        text = region_printf(region, "%s%s %s:%s\n", text, text[0] == '\0' ? mark : " ", key,
                             value_text(region, value));
    }
    return text;
}

void signer_rules_print(struct cli *cli, const struct signer_rules *rules)
{
    cli_printf(cli, "---\n# In the signer's file, add this to the issuer's 'rules'.\n%s",
               rule_text(cli->region, "-", rules->signer));
    cli_printf(
        cli,
        "---\n# In the server's file, add this to the issuer's 'rules' in access.oidc.\n%s%s",
        rules->is_wider ? "# A document scope has no '*', so this one covers more subjects "
                          "than the delegation.\n"
                        : "",
        rule_text(cli->region, "-", rules->access));
}

/* ---- the options ---- */

static json_t *list_of(struct cli *cli, const char *option)
{
    const char *text = cli_text(cli, option);
    const size_t size = strlen(text) + 1;
    char *item = region_alloc(cli->region, size);
    json_t *list = allocated(json_array());

    while (text_part(&text, item, size)) out_push(list, json_string(item));
    return list;
}

static enum tally_err read_claims(struct cli *cli, json_t *claims)
{
    const json_t *pairs = cli_keep(cli, list_of(cli, "claims"));

    JSON_EACH (pairs, pair) {
        char *value = region_strdup(cli->region, json_string_value(pair));
        const char *name = strsep(&value, "=");

        if (name[0] == '\0' || text_or_null(value) == NULL)
            return cli_invalid(cli, "--claims: '%.100s' is not of the form NAME=VALUE",
                               json_string_value(pair));
        if (json_object_get(claims, name) != NULL)
            return cli_invalid(cli, "--claims: '%.100s' appears twice", name);
        out_put(claims, name, json_string(value));
    }
    return TALLY_OK;
}

/* A document scope consists of whole segments, so a segment with a '*' is left out. */
static enum tally_err put_document_scope(struct cli *cli, struct signer_rules *rules)
{
    json_t *prefixes = cli_keep(cli, json_array());
    struct tally_diag diag = {""};
    const char *joined = "";
    char scope[SCOPE_SIZE];

    JSON_EACH (json_object_get(rules->signer, "subjects"), subject) {
        char *prefix = region_strdup(cli->region, json_string_value(subject));
        char *slash = strrchr(prefix, '/');

        if (text_ends(prefix, "*") && slash != NULL) {
            rules->is_wider |= strcmp(slash, "/*") != 0;
            *slash = '\0';
        }
        (void)out_insert_sorted(prefixes, prefix);
    }
    JSON_EACH (prefixes, prefix)
        joined = region_printf(cli->region, "%s%s%s", joined, joined[0] == '\0' ? "" : ",",
                               json_string_value(prefix));
    if (scope_read(joined, scope, &diag) != TALLY_OK)
        return cli_invalid(cli, "--scope: %s", diag.text);
    out_put(rules->access, "scope", json_string(scope));
    return TALLY_OK;
}

/* The signer has short names for the nested claims of Kubernetes, and the server has none. */
static json_t *claims_for_server(const struct platform *platform, json_t *claims)
{
    static const char *const pointers[][2] = {
        {"namespace", "/kubernetes.io/namespace"},
        {"service_account", "/kubernetes.io/serviceaccount/name"},
        {"service_account_uid", "/kubernetes.io/serviceaccount/uid"},
        {"pod", "/kubernetes.io/pod/name"},
        {"pod_uid", "/kubernetes.io/pod/uid"}};
    json_t *renamed = allocated(json_copy(claims));

    for (size_t i = 0; i < COUNT(pointers) && text_same(platform->name, "kubernetes"); i++) {
        json_t *value = json_object_get(claims, pointers[i][0]);

        if (value == NULL) continue;
        out_put(renamed, pointers[i][1], json_incref(value));
        (void)json_object_del(renamed, pointers[i][0]);
    }
    return renamed;
}

static enum tally_err check_as_signer(struct cli *cli, const struct platform *platform,
                                      json_t *rule)
{
    const char *text = rule_text(cli->region, " ", rule);
    char *faults =
        region_strdup(cli->region, signer_config_rule_faults(cli->region, platform, text));
    enum tally_err err = TALLY_OK;

    /* The user has no file yet, so the position that begins each line is left out. */
    for (const char *line; (line = text_or_null(strsep(&faults, "\n"))) != NULL;)
        err =
            cli_invalid(cli, "the signer would refuse the rule:%s", line + strcspn(line, " "));
    return err;
}

/* Returns NULL if the signer knows no such platform. */
static const struct platform *find_platform(const char *name)
{
    for (const char *const *known = platform_names; *known != NULL; known++)
        if (text_same(*known, name)) return platform_named(name);
    return NULL;
}

enum tally_err signer_rules_make(struct cli *cli, const char *service, const char *key_file,
                                 struct signer_rules *ret_rules)
{
    static const char *const printed[] = {"claims", "authors", "scope", "events",
                                          "service-key"};
    json_t *claims = cli_keep(cli, allocated(json_object()));

    for (size_t i = 0; i < COUNT(printed); i++) {
        const char *text = cli_text_or(cli, printed[i], "");

        if (!bytes_utf8(text, strlen(text)))
            return cli_invalid(cli, "--%s is not valid UTF-8", printed[i]);
    }
    const struct platform *platform = find_platform(cli_text(cli, "platform"));

    if (platform == NULL)
        return cli_invalid(cli,
                           "--platform=%.100s is invalid; use github, gitlab or kubernetes",
                           cli_text(cli, "platform"));
    enum tally_err err = read_claims(cli, claims);

    if (err != TALLY_OK) return err;
    json_t *signer = json_pack("{s:O, s:s, s:s, s:o, s:o, s:o*}", "claims", claims, "service",
                               service, "key", key_file, "subjects", list_of(cli, "scope"),
                               "events", list_of(cli, "events"), "authors",
                               cli_flag(cli, "authors") ? list_of(cli, "authors") : NULL);
    json_t *access =
        json_pack("{s:o, s:s*, s:s, s:s}", "claims", claims_for_server(platform, claims),
                  "platform", platform->check_trigger != NULL ? platform->name : NULL, "access",
                  "full", "person", service);

    *ret_rules = (struct signer_rules){.signer = cli_keep(cli, allocated(signer)),
                                       .access = cli_keep(cli, allocated(access))};
    err = check_as_signer(cli, platform, signer);
    return err == TALLY_OK ? put_document_scope(cli, ret_rules) : err;
}
