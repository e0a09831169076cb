/* adapter_tensors - Compares an adapter's configuration with its tensors.
 *
 * A configuration can be left over from other training, so a record must not repeat a claim
 * that the tensors contradict. Thread-safe: no shared state. */
#ifndef ARTIFACT_ADAPTER_TENSORS_H
#define ARTIFACT_ADAPTER_TENSORS_H

#include "artifact/adapter.h"
#include "artifact/formats/tensor.h"

/* A tensor visitor that fills the LoRA fields of `weights`, a zeroed struct adapter_weights. */
void adapter_visit_tensor(void *weights, const struct tensor_entry *entry);
/* Clear the rank or the method in the configuration if the safetensors files in its folder
 * contradict it, and set `config.contradiction`. */
void adapter_reconcile(struct adapter *adapter);
/* Does the configuration describe a full fine-tune, which MLX-LM saves under the file names of
 * an adapter? */
bool adapter_is_full(const struct adapter_view *config);

#endif
