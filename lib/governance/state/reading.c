#include "governance/state/reading.h"

#include <stdio.h>

static bool decode_reading(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct reading_state *reading = ret;

    reading->changes = bytes_get_u64(&reader);
    reading->authorities = bytes_of(value.data + reader.at, value.size - reader.at);
    return !reader.bad;
}

enum tally_err reading_get(const struct entries *entries, struct reading_state *ret_reading)
{
    *ret_reading = (struct reading_state){.changes = 0};
    return entry_read(entries, KEY_OF_META("reading"), "restriction of reading", decode_reading,
                      ret_reading, NULL);
}

static enum tally_err reading_put(const struct entries *entries,
                                  const struct reading_state *reading)
{
    const size_t size = sizeof reading->changes + reading->authorities.size;
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);

    if (value == NULL) return TALLY_E_NO_MEMORY;
    bytes_put_u64(&writer, reading->changes);
    bytes_put(&writer, reading->authorities.data, reading->authorities.size);
    return entry_put(entries, KEY_OF_META("reading"), bytes_of(value, size));
}

static struct entry_key *serial_key(uint64_t serial, struct entry_key *ret_key)
{
    char name[sizeof "reader:" + 16];

    (void)snprintf(name, sizeof name, "reader:%016llx", (unsigned long long)serial);
    return entry_key_meta(name, ret_key);
}

enum tally_err reading_change(const struct entries *entries, const struct bytes *authorities,
                              struct bytes serials, uint64_t index)
{
    struct bytes_reader reader = bytes_reader(serials.data, serials.size);
    struct reading_state reading;
    enum tally_err err = reading_get(entries, &reading);

    reading.changes++;
    if (authorities != NULL) reading.authorities = *authorities;
    if (err == TALLY_OK) err = reading_put(entries, &reading);
    for (size_t i = 0; i < serials.size / sizeof(uint64_t) && err == TALLY_OK; i++)
        err = entry_put_number(entries, serial_key(bytes_get_u64(&reader), NEW_KEY), index);
    return err;
}

enum tally_err reading_revoked(const struct entries *entries, uint64_t serial,
                               bool *ret_revoked)
{
    uint64_t index = 0;

    return entry_read(entries, serial_key(serial, NEW_KEY), "revocation of a reader",
                      entry_decode_number, &index, ret_revoked);
}
