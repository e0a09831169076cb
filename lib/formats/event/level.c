#include "formats/event/level.h"

#include "base/assert.h"
#include "base/bytes.h"

void level_message(const struct tally_hash *ledger_id, uint32_t level,
                   uint8_t ret_message[LEVEL_MESSAGE_BYTES])
{
    struct bytes_writer writer = bytes_writer(ret_message, LEVEL_MESSAGE_BYTES);

    bytes_put(&writer, "tally/level/v1\n", 15);
    bytes_put(&writer, ledger_id->bytes, sizeof ledger_id->bytes);
    bytes_put_u32(&writer, level);
    ASSERT(!writer.bad && writer.at == LEVEL_MESSAGE_BYTES);
}
