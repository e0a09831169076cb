/* idle_adapter - Recognises an adapter that changes nothing, by the hashes of its tensors.
 *
 * A registration and a review use the same test on the stored list of tensors, so it needs no
 * weight file. Thread-safe: no shared state. */
#ifndef REGISTER_IDLE_ADAPTER_H
#define REGISTER_IDLE_ADAPTER_H

#include "client/workflow/register/contents.h"

struct idle_adapter {
    /* Says that the adapter's matrices change nothing. NULL: they may change something. */
    const char *text;
    bool has_modules; /* it also saves modules or biases, which may have been trained */
};

/* The text lives in the arena. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err idle_adapter_find(const struct content_tensors *tensors,
                                                 struct arena *arena,
                                                 struct idle_adapter *ret_idle);

#endif
