#include "formats/event/signed_phrases.h"

#include <jansson.h>
#include <string.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/event.h"
#include "formats/event/json/event_json.h"

bool signed_phrase_doubts_model(const char *measured_model)
{
    return measured_model != nullptr && strstr(measured_model, SIGNED_PHRASE_DOUBT) != nullptr;
}

bool signed_phrase_waives_tests(const char *measured_model)
{
    return measured_model != nullptr && text_ends(measured_model, SIGNED_PHRASE_UNCOMPARED);
}

bool signed_phrase_waives_data(const struct event *registration, struct arena *arena)
{
    json_auto_t *tree = event_json_tree(registration->bytes, arena);
    const json_t *artifact = json_array_get(json_object_get(tree, "artifacts"), 0);

    JSON_EACH (json_object_get(artifact, "aliases"), alias)
        if (out_is(alias, "kind", SIGNED_ALIAS_UNCOMPARED)) return true;
    return tree == nullptr;
}

bool signed_phrase_trusts_key(const char *verifier)
{
    return strstr(verifier, "-by-key") != nullptr;
}
