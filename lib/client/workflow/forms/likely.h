/* likely - Heuristics for conversions that name no source, from names and formats.
 *
 * Their results are only shown to people, and are never recorded. One thread. */
#ifndef FORMS_LIKELY_H
#define FORMS_LIKELY_H

#include "client/workflow/forms/forms.h"

enum { LIKELY_STEM_SIZE = LIMIT_SUBJECT_SIZE + 1 };

/* Write the words of a name in lower case, without those for a format: "Llama-7B.Q4_K_M.gguf"
 * becomes "llama-7b". Returns whether it had such a word. */
bool likely_stem(const char *name, char to[LIKELY_STEM_SIZE]);
/* Do the names differ only in words for a format, of which they have at least one? */
bool likely_by_name(const char *a, const char *b);

/* Does nothing in the ledger say how the version's weights were made? */
bool likely_is_untraced(const struct form *form);
/* Could the untraced version have been converted from this earlier one, by their formats? */
bool likely_by_format(const struct form *untraced, const struct form *earlier);
/* Return, for each version of the graph, the earlier one after which an untraced version is
 * named, such as scorer/1 for scorer/1-gguf; or NULL. The list is NULL without memory. */
const struct form **likely_namesakes(const struct forms *forms, struct arena *arena);

/* The registered bases that may be conversions of one base, or its source. */
struct likely_bases {
    const char **items; /* their subjects */
    uint32_t count;
    bool is_cut; /* older bases were not read */
};
/* Find the bases that likely_by_name() accepts, and those in `hinted`. It leaves out those that
 * are revoked or retracted, or have the weights of `base`. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err likely_bases_read(struct cluster cluster,
                                                 const struct event *base,
                                                 const struct map *hinted, struct arena *arena,
                                                 struct likely_bases *ret_bases,
                                                 struct tally_diag *diag);

#endif
