/* No test can tell "Wilma Stone" from "Customer Service". A guessed name of several words
 * therefore passes only with a known word, in the name or in the title of its column. A word
 * that these lists lack causes a refusal, which the user can override. */
#include "artifact/results/free_text.h"

#include <ctype.h>
#include <string.h>

#include "base/bytes.h"
#include "base/text/text.h"

enum {
    NAME_WORDS_MAX = 8, /* the ethnic groups of a census have that many */
    METRIC_WORDS_MAX = 5,
    SUITE_WORDS_MAX = 2,
    LABEL_SIZE_MAX = 48,
    DIGITS_MAX = 8,         /* a date; telephone and account numbers have more */
    UNSPACED_WORD_SIZE = 7, /* characters that count as a further word in Chinese or Thai */
};

static const char sample_titles[] =
    "input output question answer prompt response completion query text sentence message "
    "content context reference comment note reason explanation description transcript "
    "id uuid name first last full firstname lastname surname username userid login "
    "user customer client patient person employee applicant candidate student author account "
    "email mail phone address ip iban ssn file filename path url "
    "frage antwort kunde vorname nachname nom nombre cliente";

static const char category_titles[] =
    "sex gender geschlecht race ethnicity age alter religion disability nationality feature "
    "attribute education occupation income group subgroup slice subset split class label "
    "category kategorie cohort segment cluster type kind level tier band bin bucket range "
    "decile "
    "fold status region country land state province city site market language lang locale "
    "sprache dialect accent department industry sector channel product device platform domain "
    "topic intent difficulty dataset benchmark model variant version year jahr quarter month "
    "week day date time timestamp period window";

static const char metric_words[] =
    "accuracy acc precision recall auc auroc roc pr ap map mrr ndcg iou bleu rouge wer cer mae "
    "mse rmse mape squared measure macro micro weighted psi ks gini kappa tpr fpr score rate "
    "ratio error loss match mean avg "
    "average median std deviation variance min max total count share percent index coefficient "
    "correlation statistic value distance divergence difference gap parity odds opportunity "
    "impact positive negative sensitivity specificity calibration drift lift perplexity "
    "entropy "
    "likelihood similarity relevance relevancy faithfulness correctness coherence consistency "
    "toxicity bias quality coverage latency throughput runtime time duration cost token length "
    "size memory ms second sample test eval train validation top pass unnamed genauigkeit "
    "fehler "
    "anteil anzahl taux tasa";

/* ---- words ------------------------------------------------------------------------------- */

static bool is_letter(uint8_t byte)
{
    return byte >= 0x80 || isalpha(byte);
}

/* Removes the first run of letters from `rest`, and returns it. "userInput" has two. */
static struct bytes take_word(struct bytes *rest)
{
    size_t from = 0;

    while (from < rest->size && !is_letter(rest->data[from])) from++;
    size_t end = from;

    while (end < rest->size && is_letter(rest->data[end]) &&
           !(end > from + 1 && islower(rest->data[end - 1]) && isupper(rest->data[end])))
        end++;
    const struct bytes word = bytes_of(rest->data + from, end - from);

    *rest = bytes_of(rest->data + end, rest->size - end);
    return word;
}

/* The word may be in the plural. */
static bool is_among(const char *words, struct bytes word)
{
    const char *text = (const char *)word.data;

    return word.size > 0 && (text_word_in(words, text, word.size) ||
                             (word.size > 3 && text[word.size - 1] == 's' &&
                              text_word_in(words, text, word.size - 1)));
}

static bool has_word(const char *words, struct bytes text)
{
    while (text.size > 0)
        if (is_among(words, take_word(&text))) return true;
    return false;
}

/* Counts the parts between spaces that have a letter. */
static size_t count_words(struct bytes text)
{
    size_t words = 0, unspaced = 0;
    bool counted = false;

    for (size_t i = 0; i < text.size; i++) {
        const uint8_t byte = text.data[i], last = i == 0 ? 0 : text.data[i - 1];

        if (isspace(byte) || (last == 0xc2 && byte == 0xa0)) {
            counted = false;
        } else if (is_letter(byte) && !counted) {
            counted = true;
            words++;
        }
        unspaced += (byte >= 0xe3 && byte <= 0xe9) || (last == 0xe0 && byte >= 0xb8);
    }
    return words + unspaced / UNSPACED_WORD_SIZE;
}

static bool is_one_word(struct bytes text)
{
    size_t digits = 0;

    for (size_t i = 0; i < text.size; i++) digits += isdigit(text.data[i]) != 0;
    return count_words(text) <= 1 && digits <= DIGITS_MAX;
}

static bool contains(struct bytes text, const char *part)
{
    return memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* ---- all names --------------------------------------------------------------------------- */

/* Metrics have names such as pass@k and mAP@0.5. */
static bool has_email_address(const char *name)
{
    for (const char *at = strchr(name, '@'); at != NULL; at = strchr(at + 1, '@'))
        for (const char *c = at + 1;
             is_letter((uint8_t)*c) || isdigit((uint8_t)*c) || *c == '-'; c++)
            if (at > name && c > at + 2 && c[1] == '.' && isalpha((uint8_t)c[2])) return true;
    return false;
}

/* A short name may end in an abbreviation, and "?" alone is a label for unknown values. */
static bool is_sentence(struct bytes text)
{
    const size_t words = count_words(text);
    struct bytes rest = text;

    if (words > NAME_WORDS_MAX || contains(text, "。") || contains(text, "？") ||
        contains(text, "！"))
        return true;
    if (words >= 2 &&
        (contains(text, "?") || contains(text, "؟") || text.data[text.size - 1] == '!'))
        return true;
    if (words >= 4 && text.data[text.size - 1] == '.') return true;
    return words >= 3 &&
           (is_among("i we what how why when where which is are can could", take_word(&rest)) ||
            has_word("my me you your please ich mein meine bitte", text));
}

bool free_text_in_name(const char *name)
{
    for (const char *at = name;; at++) {
        const size_t size = strcspn(at, "=/");
        /* In "sex=f,age=old", the title of the next label is not a part of this one. */
        const char *comma = at > name && at[size] == '=' ? memrchr(at, ',', size) : NULL;

        if (is_sentence(bytes_of(at, comma == NULL ? size : (size_t)(comma - at)))) return true;
        at += size;
        if (*at == '\0') return has_email_address(name);
    }
}

/* ---- guessed names ----------------------------------------------------------------------- */

/* Returns the main word of a column's title: "type" in question_type, "site" in site_id. */
static struct bytes head_of(const char *title)
{
    struct bytes rest = bytes_of(title, strnlen(title, LABEL_SIZE_MAX));
    struct bytes head = take_word(&rest);

    while (rest.size > 0) {
        const struct bytes word = take_word(&rest);

        if (word.size > 0 && !is_among("id name no number code value cat", word)) head = word;
    }
    return head;
}

bool free_text_in_guessed_label(const char *title, const char *label)
{
    const struct bytes head = head_of(title);

    if (free_text_in_name(label) || is_among(sample_titles, head)) return true;
    if (is_among(category_titles, head)) return false;
    return !is_one_word(text_bytes(label)) || strlen(label) > LABEL_SIZE_MAX ||
           strstr(label, "://") != NULL;
}

bool free_text_in_guessed_metric(const char *name, const char *select)
{
    for (const char *at = name;; at++) {
        const struct bytes part = bytes_of(at, strcspn(at, "/"));
        const bool is_typed =
            select != NULL && memmem(select, strlen(select), at, part.size) != NULL;

        if (!is_typed && !is_one_word(part) &&
            (count_words(part) > METRIC_WORDS_MAX || !has_word(metric_words, part)))
            return true;
        at += part.size;
        if (*at == '\0') return free_text_in_name(name);
    }
}

bool free_text_in_guessed_suite(const char *name)
{
    return count_words(text_bytes(name)) > SUITE_WORDS_MAX || free_text_in_name(name);
}
