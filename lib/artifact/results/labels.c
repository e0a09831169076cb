#include "artifact/results/labels.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/count.h"
#include "base/text/text.h"

static const char attribute_words[] =
    "sex gender geschlecht race ethnicity ethnic age alter religion disability disabled "
    "behinderung nationality citizenship foreign migrant migration origin herkunft veteran "
    "pregnant "
    "pregnancy marital orientation income education employment occupation region country "
    "language dialect accent skin";
static const char vague_words[] =
    "group groups subgroup sub slice segment cohort category class level value values val "
    "label "
    "name key index type kind attribute attr feature variable dimension sensitive protected "
    "demographic population answer response col column unnamed gruppe wert";
static const char joining_words[] =
    "and or to not non than less greater under over below above plus years native x";

enum topic {
    TOPIC_ANSWER,
    TOPIC_SEX,
    TOPIC_AGE,
    TOPIC_RACE,
    TOPIC_RELIGION,
    TOPIC_AREA,
    TOPIC_DEGREE
};
static const char *const group_words[] = {
    [TOPIC_ANSWER] = "y n yes no true false ja nein",
    [TOPIC_SEX] = "f m female male woman women man men weiblich frauen",
    [TOPIC_AGE] = "young younger old older elderly senior middle aged jung alt",
    [TOPIC_RACE] = "white black asian hispanic latino caucasian african american",
    [TOPIC_RELIGION] = "christian catholic protestant muslim hindu buddhist",
    [TOPIC_AREA] = "urban suburban rural",
    [TOPIC_DEGREE] = "low medium high",
};
static_assert(LABELS_TOPIC_SETS == 1 << COUNT(group_words));
/* Any attribute can have such a group, or it is a further sex. */
static const char residual_words[] =
    "other others unknown missing none nan na unspecified undisclosed declined prefer stated "
    "reported diverse divers binary nonbinary trans transgender intersex maybe "
    "know refused unbekannt";

/* Removes the first run of letters from *at, and returns it. It is empty at the end. */
static struct bytes take_word(const char **at)
{
    while (**at != '\0' && !isalpha((unsigned char)**at)) ++*at;
    const char *word = *at;

    while (isalpha((unsigned char)**at)) ++*at;
    return bytes_of(word, (size_t)(*at - word));
}

static bool is_among(const char *words, struct bytes word)
{
    return text_word_in(words, (const char *)word.data, word.size);
}

static bool has_word(const char *words, const char *text)
{
    for (struct bytes word; (word = take_word(&text)).size > 0;)
        if (is_among(words, word)) return true;
    return false;
}

static bool is_whole_number(const char *label)
{
    const char *end = label + strspn(label, "0123456789");

    return end > label && (end[0] == '\0' || strcmp(end, ".0") == 0);
}

unsigned label_topics(const char *label)
{
    unsigned topics = 0;

    if (strpbrk(label, "0123456789") != nullptr &&
        (strpbrk(label, "<>+-,") != nullptr || has_word(joining_words, label)))
        topics = 1 << TOPIC_AGE;
    for (struct bytes word; (word = take_word(&label)).size > 0;) {
        size_t topic = 0;

        while (topic < COUNT(group_words) && !is_among(group_words[topic], word)) topic++;
        if (topic < COUNT(group_words))
            topics |= 1U << topic;
        else if (!is_among(joining_words, word) && !is_among(attribute_words, word))
            return 0;
    }
    return topics;
}

enum label_kind label_kind(const char *label)
{
    const unsigned topics = label_topics(label);

    if (topics == 1 << TOPIC_ANSWER || is_whole_number(label)) return LABEL_ANSWER;
    if (topics != 0) return LABEL_GROUP;
    return has_word(attribute_words, label) ? LABEL_ATTRIBUTE : LABEL_UNKNOWN;
}

bool label_is_vague_title(const char *title)
{
    for (struct bytes word; (word = take_word(&title)).size > 0;)
        if (!is_among(vague_words, word)) return false;
    return true;
}

/* Writes the attribute that a label begins with, as in "sex_F", "not disabled" or "plan: A". In
 * "White: Irish", the first part is a group. */
static void find_prefix(const char *label, char to[LABELS_PREFIX_SIZE])
{
    const char *rest = label;
    const struct bytes first = take_word(&rest);
    const bool is_negated = is_among("no non not", first);
    const struct bytes word = is_negated ? take_word(&rest) : first;
    const size_t size = strcspn(label, ":=");

    (void)snprintf(to, LABELS_PREFIX_SIZE, "%.*s", (int)size, label);
    if (is_among(attribute_words, word) && (is_negated || rest[0] != '\0'))
        (void)snprintf(to, LABELS_PREFIX_SIZE, "%.*s", (int)word.size, word.data);
    else if (label[size] == '\0' || word.size == 0 || strpbrk(to, "0123456789<>") != nullptr ||
             has_word(group_words[TOPIC_RACE], to) || has_word("mixed other", to))
        to[0] = '\0';
}

void labels_add(struct labels *labels, const char *label)
{
    const unsigned topics = label_topics(label);
    char prefix[LABELS_PREFIX_SIZE];

    if (topics != 0 ||
        (!has_word(residual_words, label) && (strlen(label) > 1 || is_whole_number(label))))
        labels->counts[topics]++;
    labels->has_words |= label_kind(label) != LABEL_ANSWER && !has_word(residual_words, label);
    labels->has_separator |= strpbrk(label, ":=_") != nullptr;
    find_prefix(label, prefix);
    if (labels->prefix[0] == '\0') memcpy(labels->prefix, prefix, sizeof prefix);
    labels->has_other_prefix |= prefix[0] != '\0' && strcasecmp(prefix, labels->prefix) != 0;
}

bool labels_are_mixed(const struct labels *labels, const char *attribute)
{
    /* These attributes have no further groups than the residual ones. */
    const bool is_complete =
        labels->counts[1 << TOPIC_SEX] >= 2 || labels->counts[1 << TOPIC_ANSWER] >= 2;
    const bool is_vague = label_is_vague_title(attribute) && strcmp(attribute, "class") != 0;
    /* The groups of a known attribute may word it differently, as in "No disability" and
     * "Disabled person". */
    const bool heeds_prefixes =
        labels->has_separator || label_kind(attribute) != LABEL_ATTRIBUTE;
    unsigned seen = 0, repeated = 0;

    for (unsigned topics = 1; topics < LABELS_TOPIC_SETS; topics++) {
        seen += labels->counts[topics] > 0;
        repeated += labels->counts[topics] > 1;
    }
    return (heeds_prefixes && labels->has_other_prefix) || repeated > 1 ||
           (is_complete && (seen > 1 || (is_vague && labels->counts[0] > 1)));
}

bool labels_are_misnamed(const struct labels *labels, const char *attribute)
{
    const enum label_kind kind = label_kind(attribute);

    if (kind == LABEL_ANSWER) return strlen(attribute) > 1;
    /* "low_income" names an attribute, whatever its groups are called. */
    if (label_topics(attribute) == 1 << TOPIC_DEGREE && has_word(attribute_words, attribute))
        return false;
    return kind == LABEL_GROUP && labels->has_words &&
           labels->counts[label_topics(attribute)] == 0;
}
