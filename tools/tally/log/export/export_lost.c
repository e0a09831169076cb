#include "log/export/export_lost.h"

#include <stdlib.h>

#include "client/read/history.h"
#include "crypto/hash.h"
#include "formats/record/record.h"
#include "log/cluster.h"

/* Returns whether the directory has another record at the index of this recovery.
 * *ret_recovered_ms is the time of that record if it is a recovery too, or else 0. */
static bool was_dropped_by(const char *directory, uint64_t size, struct arena *arena,
                           const struct history_event *recovery, uint64_t *ret_recovered_ms)
{
    if (recovery->index >= size) return false;
    const uint64_t bundle = recovery->index / TILES_WIDTH;
    const uint64_t left = size - bundle * TILES_WIDTH;
    struct bytes leaves[TILES_WIDTH];
    struct tally_diag diag = {""};
    struct record record;
    struct event event = {.type = 0};
    uint8_t *data = NULL;
    const bool dropped =
        export_bundle_read(directory, bundle, left < TILES_WIDTH ? (uint32_t)left : TILES_WIDTH,
                           &data, leaves, &diag) == TALLY_OK &&
        record_decode(leaves[recovery->index % TILES_WIDTH], arena, &record, NULL) ==
            TALLY_OK &&
        (record_event(&record, arena, &event, NULL) != TALLY_OK ||
         !hash_equal(&event.hash, &recovery->event.hash));

    *ret_recovered_ms = event.type == EVENT_LEDGER_RECOVERED ? event.recovered.time_ms : 0;
    free(data);
    return dropped;
}

bool export_is_lost(const struct source *source, const char *directory, uint64_t size,
                    struct export_loss *ret_loss, struct tally_diag *diag)
{
    struct tally_client *client = NULL; /* prefetch threads may be using the source's client */
    struct history history = {.count = 0};

    if (source->client == NULL || source_connect(source, &client, NULL) != TALLY_OK)
        return false;
    const enum tally_err err = history_read(cluster_of(client), NULL, EVENT_LEDGER_RECOVERED,
                                            source->arena, &history, NULL);
    tally_client_close(client);
    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct history_event *recovery = &history.events[i];
        const uint64_t time_ms = recovery->event.recovered.time_ms;
        uint64_t own_ms = 0;

        if (!was_dropped_by(directory, size, source->arena, recovery, &own_ms)) continue;
        if (ret_loss != NULL)
            *ret_loss = (struct export_loss){
                .time_ms = time_ms,
                .proven = source->chain != NULL && own_ms != time_ms &&
                          trust_chain_has_recovery(source->chain, recovery->index, time_ms)};
        tally_diag_set(diag,
                       "the node reports a recovery that kept only %llu of the %llu records in "
                       "'%.80s'; keep that directory for the lost records, and use a new one",
                       (unsigned long long)recovery->index, (unsigned long long)size,
                       directory);
        return true;
    }
    return false;
}
