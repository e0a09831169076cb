/* The calls of tally/effects.h. */
#include <tally/effects.h>

#include "client/perform.h"
#include "client/rpc/rpc.h"

enum tally_err tally_client_effects(struct tally_client *client, const uint8_t *event,
                                    size_t event_size,
                                    const struct tally_ask_result **ret_result,
                                    struct tally_diag *diag)
{
    const struct rpc_request request = {.kind = RPC_EFFECTS,
                                        .event = bytes_of(event, event_size)};
    struct result *result = NULL;
    const enum tally_err err = client_perform(client, &request, 0, &result, diag);

    /* An older node refuses the request. If the event is malformed, so is the next request. */
    if (err == TALLY_E_MALFORMED)
        return tally_client_ask(client, event, event_size, ret_result, diag);
    if (err == TALLY_OK) *ret_result = &result->response.ask;
    return err;
}

const char *tally_effect_kind_name(enum tally_effect_kind kind)
{
    static const char *const names[] = {"changes", "starts", "stops"};

    return (size_t)kind < sizeof names / sizeof names[0] ? names[kind] : "unknown";
}
