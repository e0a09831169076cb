/* Implements ledger_effects(): applies an event to an overlay, and compares what is serving
 * without and with it. Nothing here depends on the event's type. */
#include "ledger/answers/ask.h"
#include "ledger/effects/compare.h"
#include "ledger/effects/place.h"
#include "ledger/ledger.h"
#include "ledger/storage/codec.h"

enum { TRIES = 16, PAGE_KEYS = 256 };

struct search {
    struct store *store;
    struct arena *arena; /* of the overlay */
    struct overlay overlay;
    struct comparison comparison;
    bool expired;
    struct entry_key page[PAGE_KEYS];
    uint32_t page_count;
};

static bool is_place(const struct entry_key *key)
{
    return key->family == ENTRY_STATE &&
           memchr(place_tags, key->data[0], sizeof place_tags - 1) != NULL;
}

static bool add_key(void *context, struct bytes key, struct bytes value)
{
    struct search *search = context;

    (void)value;
    entry_key_make((char)key.data[0], key.data + 1, key.size - 1,
                   &search->page[search->page_count++]);
    return search->page_count < PAGE_KEYS;
}

static bool has_time(struct search *search)
{
    const struct ledger_effects_options *options = &search->comparison.options;

    search->expired =
        search->expired || (options->expired != NULL && options->expired(options->context));
    return !search->expired;
}

/* Compare the places with this tag that the event does not write. The last key of a full page
 * is the first of the next. */
static enum tally_err compare_others(struct search *search, const char *tag,
                                     struct tally_diag *diag)
{
    struct entry_key from = {.size = 0};
    enum tally_err err;

    do {
        search->page_count = 0;
        err = store_scan(search->store, STORE_STATE, bytes_of(tag, 1), codec_bytes(&from),
                         add_key, search, diag);
        for (uint32_t i = 0; i < search->page_count && err == TALLY_OK; i++) {
            from = search->page[i];
            if (i < PAGE_KEYS - 1 && overlay_find(&search->overlay, &from) == NULL &&
                has_time(search))
                err = compare_place(&search->comparison, &from);
        }
    } while (err == TALLY_OK && search->page_count == PAGE_KEYS && !search->expired);
    return err;
}

/* The places that the event writes come first, so that the time limit never hides them. */
static enum tally_err compare_all(struct search *search, struct tally_diag *diag)
{
    const struct overlay *overlay = &search->overlay;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < overlay->count && err == TALLY_OK; i++)
        if (is_place(&overlay->writes[i].key))
            err = compare_place(&search->comparison, &overlay->writes[i].key);
    if (overlay->readable_count == 0) return err;
    for (const char *tag = place_tags; *tag != '\0' && err == TALLY_OK; tag++)
        err = compare_others(search, tag, diag);
    return err;
}

static enum tally_err attempt(struct search *search, const struct batch *batch,
                              uint64_t time_ms, struct arena *result, struct tally_diag *diag)
{
    struct comparison *comparison = &search->comparison;
    struct answer_pairs pairs = {.store = search->store,
                                 .overlay = &search->overlay,
                                 .answer_reads = search->comparison.options.answer_reads,
                                 .arena = comparison->now.arena,
                                 .diag = diag};

    comparison->now = pairs;
    pairs.arena = comparison->later.arena;
    comparison->later = pairs;
    comparison->list = (struct effect_list){.copier.arena = result};
    arena_reset(search->arena, 0);
    const enum tally_err err =
        overlay_build(search->store, batch, time_ms, search->arena, &search->overlay, diag);

    return err == TALLY_OK ? compare_all(search, diag) : err;
}

enum tally_err ledger_effects(struct store *store, struct bytes event, uint64_t time_ms,
                              const struct ledger_effects_options *options, struct arena *arena,
                              struct tally_effects *ret_effects, struct tally_diag *diag)
{
    struct search *search = arena_zalloc(arena, 1, sizeof *search);
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS];
    struct event decoded;
    struct batch batch;

    if (search == NULL) return TALLY_E_NO_MEMORY;
    struct comparison *comparison = &search->comparison;
    struct arena **const arenas[] = {&search->arena, &comparison->arena, &comparison->now.arena,
                                     &comparison->later.arena};
    enum tally_err err = ask_decode(store, event, arena, &decoded, diag);

    search->store = store;
    if (options != NULL) search->comparison.options = *options;
    for (size_t i = 0; i < sizeof arenas / sizeof *arenas && err == TALLY_OK; i++)
        err = arena_open(0, arenas[i]);
    if (err == TALLY_OK) {
        batch_if_signed(&decoded, signers, &batch);
        err = TALLY_E_BUSY;
    }
    for (int i = 0; i < TRIES && err == TALLY_E_BUSY; i++)
        err = attempt(search, &batch, time_ms, arena, diag);
    for (size_t i = 0; i < sizeof arenas / sizeof *arenas; i++) arena_close(*arenas[i]);
    if (err == TALLY_E_BUSY)
        tally_diag_set(diag, "the ledger kept changing while the event's effects were being "
                             "computed; try again");
    return err == TALLY_OK
               ? effect_list_finish(&comparison->list, !search->expired, ret_effects)
               : err;
}
