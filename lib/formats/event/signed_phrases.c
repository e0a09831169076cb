#include "formats/event/signed_phrases.h"

#include <string.h>

bool signed_phrase_doubts_model(const char *measured_model)
{
    return measured_model != nullptr && strstr(measured_model, SIGNED_PHRASE_DOUBT) != nullptr;
}

bool signed_phrase_trusts_key(const char *verifier)
{
    return strstr(verifier, "-by-key") != nullptr;
}
