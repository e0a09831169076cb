/* labels - Recognises common attributes, such as "sex", and their groups, such as "female".
 *
 * The titles of a table can be misleading, so its cells are consulted too. The word lists are
 * short: a known word is evidence, and an unknown word proves nothing. Thread-safe. */
#ifndef RESULTS_LABELS_H
#define RESULTS_LABELS_H

#include <stddef.h>

enum label_kind {
    LABEL_UNKNOWN,
    LABEL_ATTRIBUTE, /* sex, age_band, is_disabled */
    LABEL_GROUP,     /* female, 18-24, "White male" */
    LABEL_ANSWER,    /* yes, false, 1 */
};
enum label_kind label_kind(const char *label);
/* Return a bit for each topic of the label's words, such as age or sex, or 0 if one of them is
 * unknown. A range of numbers counts as an age. The result is below LABELS_TOPIC_SETS. */
unsigned label_topics(const char *label);

/* What the labels of groups that are to be compared have shown so far. It starts zeroed. */
enum { LABELS_TOPIC_SETS = 128, LABELS_PREFIX_SIZE = 40 };
struct labels {
    unsigned
        counts[LABELS_TOPIC_SETS];   /* by the set of attributes that a label's words imply */
    char prefix[LABELS_PREFIX_SIZE]; /* the first attribute in a label such as "sex:F" */
    bool has_other_prefix;
    bool has_separator; /* a label has ":", "=" or "_" */
    bool has_words;     /* not every label is an answer or a number */
};
/* Add the label of a further group. */
void labels_add(struct labels *labels, const char *label);
/* Return whether the labels cannot all be groups of one attribute. `attribute` is the name that
 * they are listed under, which may be "" or say nothing, as "segment" does. */
bool labels_are_mixed(const struct labels *labels, const char *attribute);
/* Return whether `attribute` is itself a group, as "yes" is. "female" can be an attribute with
 * the groups "yes" and "no". */
bool labels_are_misnamed(const struct labels *labels, const char *attribute);

/* Return whether a column's title leaves open what the column holds, as "group" or "" does. */
bool label_is_vague_title(const char *title);

#endif
