/* signed_phrases - The phrases in signed fields that state a fact without a field of its own.
 *
 * Records have these phrases for ever, and `--once` compares them, so they must not change.
 * Pure and thread-safe. */
#ifndef EVENT_SIGNED_PHRASES_H
#define EVENT_SIGNED_PHRASES_H

/* In `measured_model`, it begins the doubt that the report is about this version.
 * tools/console/wording.js reads it too. */
#define SIGNED_PHRASE_DOUBT " (warning: "

/* Does the field `measured_model`, which may be NULL, have that doubt? */
bool signed_phrase_doubts_model(const char *measured_model);
/* Does the field `verifier` say that `tally attest` trusted a public key, and so did not verify
 * the certificate of the first signature? */
bool signed_phrase_trusts_key(const char *verifier);

#endif
