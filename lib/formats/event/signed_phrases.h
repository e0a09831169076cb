/* signed_phrases - The phrases in signed fields that state a fact without a field of its own.
 *
 * Records have these phrases for ever, and `--once` compares them, so they must not change.
 * Pure and thread-safe. */
#ifndef EVENT_SIGNED_PHRASES_H
#define EVENT_SIGNED_PHRASES_H

/* In `measured_model`, it begins the doubt that the report is about this version.
 * tools/console/wording.js reads it too. */
#define SIGNED_PHRASE_DOUBT " (warning: "

/* It ends `measured_model` if the comparison of the tests was waived, or was impossible for a
 * stop. lib/go/evaluate.go writes it too. */
#define SIGNED_PHRASE_UNCOMPARED "; the tests may not have been compared with all training data"
/* The kind of alias with which a data set's registration says that its comparison with other
 * data sets was waived. The digest is the manifest root. */
#define SIGNED_ALIAS_UNCOMPARED "uncompared"

struct arena;
struct event;

/* Does the field `measured_model`, which may be NULL, have that doubt? */
bool signed_phrase_doubts_model(const char *measured_model);
/* Does it end with SIGNED_PHRASE_UNCOMPARED? */
bool signed_phrase_waives_tests(const char *measured_model);
/* Does a registration have SIGNED_ALIAS_UNCOMPARED? Without memory, the answer is yes. */
bool signed_phrase_waives_data(const struct event *registration, struct arena *arena);
/* Does the field `verifier` say that `tally attest` trusted a public key, and so did not verify
 * the certificate of the first signature? */
bool signed_phrase_trusts_key(const char *verifier);

#endif
