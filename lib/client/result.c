/* Allocates and frees the results of calls. */
#include <stddef.h>

#include "client/members.h"
#include "client/perform.h"

enum tally_err client_result_new(struct bytes bytes, struct result **ret_result,
                                 struct tally_diag *diag)
{
    struct arena *arena = NULL;
    struct result *result = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err != TALLY_OK) return err;
    result = arena_alloc(arena, sizeof *result);
    err = result == NULL ? TALLY_E_NO_MEMORY
                         : rpc_response_decode(bytes, arena, &result->response, diag);
    if (err != TALLY_OK) {
        arena_close(arena);
        return err;
    }
    result->arena = arena;
    members_add_chain(result);
    *ret_result = result;
    return TALLY_OK;
}

void client_result_free(struct result *result)
{
    if (result != NULL) arena_close(result->arena); /* also frees `result` */
}

void tally_client_result_free(const void *public_result)
{
    /* Every public struct is a member of the same union. */
    enum { AT = offsetof(struct result, response.append) };
    if (public_result == NULL) return;
    client_result_free((struct result *)(uintptr_t)((const char *)public_result - AT));
}
