/* proof_age - What a client's checks accept: the age of a status proof that a server has just
 * sent, and the waivers. The client's rules for threads apply. */
#ifndef CLIENT_PROOF_AGE_H
#define CLIENT_PROOF_AGE_H

#include <stdint.h>
#include <tally/client.h>

/* Returns what tally_gate_limit_proof_age() has set, in milliseconds, or 0. */
uint32_t client_proof_age_ms(const struct tally_client *client);
void client_set_proof_age_ms(struct tally_client *client, uint32_t age_ms);
/* Returns what tally_gate_waive() has set. */
unsigned client_waivers(const struct tally_client *client);

#endif
