#include "ledger/apply/drill.h"

#include <string.h>

static bool has_key;
static uint8_t drill_key[SIGN_PUBLIC_BYTES];

void drill_set_key(const uint8_t key[SIGN_PUBLIC_BYTES])
{
    memcpy(drill_key, key, sizeof drill_key);
    has_key = true;
}

bool drill_is_running(void)
{
    return has_key;
}

bool drill_is_recovery(const struct event *event)
{
    return has_key && event->type == EVENT_LEDGER_RECOVERED &&
           event->recovered.keys_count == 1 &&
           memcmp(event->recovered.keys[0], drill_key, sizeof drill_key) == 0;
}
