/* What is live, and whether it may run there. */
#include <string.h>
#include <tally/client.h>

#include "crypto/hash.h"
#include "governance/eligibility/legacy/standing.h"
#include "governance/state/legacy/weights.h"
#include "ledger/answers/gate.h"
#include "ledger/ledger_internal.h"

enum { PAGE = 256 }; /* endpoints that are looked at for one answer */

static bool is_named(const char *text)
{
    return text != NULL && text[0] != '\0';
}

struct page {
    struct arena *arena;
    const char *names[PAGE + 1];
    size_t count;
    bool failed;
};

/* A key of endpoint_get(): 'd', endpoint/<name>. */
static bool add_name(void *context, struct bytes key, struct bytes value)
{
    struct page *page = context;
    const struct bytes name = arena_copy(page->arena, bytes_of(key.data + 1, key.size - 1));

    (void)value;
    page->failed = name.data == NULL;
    if (page->failed) return false;
    page->names[page->count++] = (const char *)name.data;
    return page->count <= PAGE;
}

static enum tally_err read_page(struct store *store, const struct entries *entries,
                                const char *after, struct page *page)
{
    static const char prefix[] = "endpoint/";
    struct entry_key first, from;
    enum tally_err err;

    /* The smallest key behind a name has a zero more. */
    entry_key_make('d', prefix, strlen(prefix), &first);
    entry_key_make('d', after == NULL ? "" : after, after == NULL ? 0 : strlen(after) + 1,
                   &from);
    page->arena = entries->arena;
    err = store_scan(store, STORE_STATE, codec_bytes(&first),
                     after == NULL ? (struct bytes){0} : codec_bytes(&from), add_name, page,
                     entries->diag);
    return err == TALLY_OK && page->failed ? TALLY_E_NO_MEMORY : err;
}

/* What is old about that which stands: a warning when there is no other. */
static enum tally_err warn(struct gate *gate, const struct tally_hash *root,
                           struct tally_live_endpoint *to)
{
    const char *text = NULL;
    enum tally_err err = TALLY_OK;

    if (to->answer == TALLY_OK && to->warning[0] == '\0')
        err = gate_outdated(gate, to->version, to->environment, root, &text);
    if (err == TALLY_OK && text != NULL) to->warning = text;
    return err;
}

static enum tally_err judge(struct gate *gate, const struct served *live,
                            struct bytes environment, struct tally_live_endpoint *to)
{
    const struct entries *entries = &gate->govern.entries;
    const struct bytes version = arena_copy(entries->arena, text_bytes(live->version));
    const struct standing_question question = {.root = live->manifest_root,
                                               .environment = environment,
                                               .model = (const char *)version.data,
                                               .time_ms = gate->govern.time_ms};
    struct standing *standing = arena_alloc(entries->arena, sizeof *standing);
    char why[STANDING_TEXT_SIZE];
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (standing != NULL && version.data != NULL)
        err = standing_find(entries, &question, standing);
    if (err != TALLY_OK) return err;
    standing_text(standing, why);
    memcpy(to->manifest_root, live->manifest_root.bytes, sizeof to->manifest_root);
    to->environment = (const char *)arena_copy(entries->arena, environment).data;
    to->version = (const char *)version.data;
    to->why = (const char *)arena_copy(entries->arena, text_bytes(why)).data;
    to->warning = (const char *)arena_copy(entries->arena, text_bytes(standing->warning)).data;
    to->answer = standing_code(standing->answer);
    if (to->environment == NULL || to->why == NULL || to->warning == NULL)
        return TALLY_E_NO_MEMORY;
    return warn(gate, &live->manifest_root, to);
}

/* The newest item in this state, or an empty one. */
static const struct served *newest(const struct endpoint *endpoint, enum served_how how)
{
    static const struct served none = {.version = "", .name = ""};
    const struct served *found = endpoint_find(endpoint, how, NULL);

    return found == NULL ? &none : found;
}

static void put_names(const struct endpoint *endpoint, struct tally_live_endpoint *to)
{
    const struct served *next = newest(endpoint, SERVED_ROLLOUT);

    to->deployment = newest(endpoint, SERVED_LIVE)->name;
    to->next_deployment = next->name;
    memcpy(to->next_root, next->manifest_root.bytes, sizeof to->next_root);
}

/* The page that has this endpoint alone. TALLY_E_NOT_FOUND: it is not registered. */
static enum tally_err name_one(const struct entries *entries, const char *endpoint,
                               struct page *page)
{
    struct about about;
    const enum tally_err err = about_get(entries, endpoint, strlen(endpoint), &about);

    page->names[page->count++] =
        (const char *)arena_copy(entries->arena, text_bytes(endpoint)).data;
    if (err != TALLY_OK || about.environment.size > 0)
        return page->names[0] == NULL ? TALLY_E_NO_MEMORY : err;
    tally_diag_set(entries->diag, "%s is not registered", endpoint);
    return TALLY_E_NOT_FOUND;
}

/* Is it one that the query is about? */
static enum tally_err is_wanted(const struct entries *entries,
                                const struct tally_live_query *query,
                                const struct endpoint *endpoint, const struct about *about,
                                bool *ret_wanted)
{
    const char *environment = query->environment == NULL ? "" : query->environment;
    struct tally_hash alias, weights, live;
    enum tally_err err = TALLY_OK;

    *ret_wanted =
        (endpoint_count(endpoint, SERVED_LIVE) > 0 || is_named(query->endpoint)) &&
        (environment[0] == '\0' || bytes_equal(text_bytes(environment), about->environment));
    if (query->weights == NULL || !*ret_wanted) return TALLY_OK;
    memcpy(alias.bytes, query->weights, sizeof alias.bytes);
    weights_named(&alias, &weights);
    err = weights_in(entries, &newest(endpoint, SERVED_LIVE)->manifest_root, &live);
    *ret_wanted = err == TALLY_OK && hash_equal(&live, &weights);
    return err;
}

enum tally_err ledger_live(struct store *store, struct arena *arena,
                           const struct tally_live_query *query,
                           struct tally_live_result *ret_result, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);
    const char *after = is_named(query->after) ? query->after : NULL;
    struct tally_live_endpoint *endpoints = arena_zalloc(arena, PAGE, sizeof *endpoints);
    struct page *page = arena_zalloc(arena, 1, sizeof *page);
    struct applied applied = {0};
    struct gate gate;
    size_t count = 0;
    enum tally_err err = endpoints == NULL || page == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (err == TALLY_OK) err = ledger_read_applied(store, &applied, diag);
    if (err == TALLY_OK)
        err = is_named(query->endpoint) ? name_one(&entries, query->endpoint, page)
                                        : read_page(store, &entries, after, page);
    if (err != TALLY_OK) return err;
    err = gate_open(&entries, applied.size, applied.time_ms, NULL, &gate);
    for (size_t i = 0; i < page->count && i < PAGE && err == TALLY_OK; i++) {
        struct endpoint endpoint;
        struct about about;
        bool wanted = false;

        err = endpoint_get(&entries, page->names[i], &endpoint);
        if (err == TALLY_OK)
            err = about_get(&entries, page->names[i], strlen(page->names[i]), &about);
        if (err == TALLY_OK) err = is_wanted(&entries, query, &endpoint, &about, &wanted);
        if (err != TALLY_OK || !wanted) continue;
        endpoints[count].endpoint = page->names[i];
        err = judge(&gate, newest(&endpoint, SERVED_LIVE), about.environment,
                    &endpoints[count++]);
        if (err == TALLY_OK) put_names(&endpoint, &endpoints[count - 1]);
    }
    gate_close(&gate);
    *ret_result = (struct tally_live_result){
        endpoints, count, page->count > PAGE ? page->names[PAGE - 1] : "", applied.size};
    return err;
}
