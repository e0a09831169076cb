/* adapter_print - Prints the manifest root, configuration, weights and pickle files of an
 * adapter directory as text on standard output. */
#ifndef OUTPUT_ADAPTER_PRINT_H
#define OUTPUT_ADAPTER_PRINT_H

#include <tally/manifest.h>

#include "artifact/adapter.h"
#include "output/output.h"

void adapter_print(struct output *output, const struct tally_manifest *manifest,
                   const struct adapter *adapter);

#endif
