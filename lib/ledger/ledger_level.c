/* Stores and checks the feature level that a program must support (formats/event/level.h), in
 * META "level". */
#include "formats/event/level.h"
#include "ledger/ledger_internal.h"

/* Adopt the level and check that this program supports it. The store may then use the block
 * formats that all programs for that level can read. */
static enum tally_err take_level(struct ledger *ledger, uint32_t level, struct tally_diag *diag)
{
    ledger->level = level;
    if (level >= LEVEL_STATUS_PROOFS) store_new_forms(ledger->store);
    if (level_known(level)) return TALLY_OK;
    tally_diag_set(diag,
                   "the ledger is at feature level %u, but this program supports levels up to "
                   "%d; install a newer version",
                   (unsigned)level, LEVEL_NEWEST);
    return TALLY_E_LEVEL;
}

/* The level is stored immediately, before the event's other changes. A program that does not
 * support it stops here, and must not rejoin the cluster after a restart. */
enum tally_err level_need(struct ledger *ledger, uint32_t level, struct tally_diag *diag)
{
    uint8_t value[4];
    struct bytes_writer writer = bytes_writer(value, sizeof value);
    const struct store_put put = {
        .family = STORE_META, .key = codec_key_level(), .value = bytes_of(value, sizeof value)};
    enum tally_err err;

    bytes_put_u32(&writer, level);
    err = store_put(ledger->store, &put, 1, diag);
    return err == TALLY_OK ? take_level(ledger, level, diag) : err;
}

enum tally_err ledger_read_level(struct store *store, uint32_t *ret_level,
                                 struct tally_diag *diag)
{
    struct bytes_reader reader;
    struct store_value value;
    const enum tally_err err = store_get(store, STORE_META, codec_key_level(), &value, diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_E_CORRUPT : err;
    reader = bytes_reader(value.data, value.size);
    *ret_level = bytes_get_u32(&reader);
    store_value_free(&value);
    return bytes_reader_done(&reader) ? TALLY_OK : TALLY_E_CORRUPT;
}

enum tally_err level_check(struct ledger *ledger, struct tally_diag *diag)
{
    uint32_t level = 0;
    const enum tally_err err = ledger_read_level(ledger->store, &level, diag);

    return err == TALLY_OK ? take_level(ledger, level, diag) : err;
}

uint32_t ledger_level(const struct ledger *ledger)
{
    return ledger->level;
}
