/* adapter_text - Describes a parsed adapter directory as JSON, and warns about its contents. */
#ifndef REGISTER_ADAPTER_TEXT_H
#define REGISTER_ADAPTER_TEXT_H

#include <tally/manifest.h>

#include "artifact/adapter.h"
#include "client/command_context.h"

struct json_t;

/* Return the `config` of a version.registered event: those parts of the view that the event has
 * fields for. More than `modules_max` target modules are omitted. NULL: out of memory. */
struct json_t *adapter_json_config(const struct adapter_view *view, uint32_t modules_max);
/* Return everything that was parsed from the directory. NULL: out of memory. */
struct json_t *adapter_json(const struct tally_manifest *manifest,
                            const struct adapter *adapter);
/* Warn about each configuration key that makes a loader run code or load other files. */
void adapter_warn_calls(const struct command_context *context, const char *file,
                        const struct adapter_call *calls, uint32_t count);
/* Print a note about each file that can run code or is unusual, and about a configuration that
 * is unrecognised or ambiguous. */
void adapter_warn(const struct command_context *context, const struct adapter *adapter);
/* Return the first safetensors file that could not be parsed, or NULL. */
const struct adapter_weights *adapter_broken(const struct adapter *adapter);

#endif
