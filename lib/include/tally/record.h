/* tally/record.h - Converts records to JSON, and describes the rules that deny events.
 *
 * Records come from tally_client_get(), tally_client_log() and receipts. These functions do not
 * verify them; tally_receipt_verify() does.
 *
 * The functions are thread-safe. */
#ifndef TALLY_RECORD_H
#define TALLY_RECORD_H

#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Converts an encoded record of `size` bytes to one line of JSON, as `tally log --json` prints
 * it. Free the result with tally_record_json_free(). The errors are TALLY_E_MALFORMED and
 * TALLY_E_NO_MEMORY. */
TALLY_API TALLY_NODISCARD enum tally_err tally_record_json(const void *record, size_t size,
                                                           char **ret_json,
                                                           struct tally_diag *diag);

/* Frees a result of tally_record_json(). NULL is accepted. */
TALLY_API void tally_record_json_free(char *json);

/* A rule that can deny an event. */
struct tally_rule {
    const char *name;   /* A stable identifier, such as "subject_exists". */
    const char *text;   /* Why the rule denies an event. */
    const char *remedy; /* How to fix the event; "" if there is no general advice. */
};

/* Describes the rule with this number, which is an element of `failed_rules`. The rules of a
 * policy, and rules that this version of the library does not have, get a generic name. */
TALLY_API struct tally_rule tally_rule(uint16_t number);

#ifdef __cplusplus
}
#endif
#endif
