/* Writes how the artifacts of two versions differ: their weights, files and texts.
 *
 * Every path, line and value comes from the pack's registrations and from documents that were
 * verified against them. Only the alignment of lines is a choice. It comes from the pack's
 * diff file (pack_hunks.h).
 *
 * The live diff began with the same phrases. These are a stored format and must
 * not follow it when it changes. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_names.h"
#include "auditor/compare/versions.h"
#include "auditor/evidence/pack/pack_hunks.h"
#include "auditor/evidence/page/html.h"
#include "auditor/evidence/page/legacy/page_legacy.h"
#include "auditor/evidence/page/page.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/prompts.h"
#include "program/region.h"

enum {
    /* Bytes of quoted text. Each line, key and tensor counts as ROW_COST more. */
    FILE_BUDGET = 64 * 1024,
    DIFF_BUDGET = 512 * 1024,
    ROW_COST = 32,
    FILES_MAX = 1000,
    TENSORS_MAX = 20,
};

struct view {
    FILE *to;
    struct line_method lines;
    size_t spent, limit;
    bool cut;
};

/* ---- the two versions -------------------------------------------------------------------- */

static const struct event_artifact *weights_of(const struct version_side *side)
{
    return event_own_artifact(side->source);
}

static void open_side(struct page *page, const struct event *registered,
                      struct version_side *side)
{
    if (registered == NULL) return;
    if (versions_open_side(registered, &page->store, &page->erasures, side) != TALLY_OK)
        page->err = TALLY_E_NO_MEMORY;
    if (!side->is_prompts || side->contents == NULL) return;
    for (uint32_t i = 0; i < registered->refs_count; i++) {
        const struct event_ref *ref = &registered->refs[i];

        if (ref->rel != REL_MERGES && (ref->rel != REL_BASE || side->source != NULL)) continue;
        const struct event *input = page_referred(page, ref);

        if (input != NULL &&
            (input->type == EVENT_VERSION_REGISTERED ||
             input->type == EVENT_BASE_MODEL_REGISTERED) &&
            prompts_are_for(registered, &event_own_artifact(input)->manifest_root))
            side->source = input;
    }
}

static void open_pair(struct page *page, const struct event *from, const struct event *to,
                      struct version_pair *pair)
{
    open_side(page, from, &pair->sides[SIDE_FROM]);
    open_side(page, to, &pair->sides[SIDE_TO]);
    if (page->err == TALLY_OK) page->err = versions_compare(pair, region_arena(page->region));
}

/* ---- the weights ------------------------------------------------------------------------- */

static const char *const verdicts[] = {
    [WEIGHTS_FIRST] = "new weights",
    [WEIGHTS_REPLACE_HOSTED] = "new weights, in place of a hosted model",
    [WEIGHTS_SAME] = "same weights",
    [WEIGHTS_SAME_BY_DIGESTS] = "same weights, according to the registered digests",
    [WEIGHTS_SAME_BUT_AUXILIARY] = ("same weights, according to the registered digests, but "
                                    "checkpoints or auxiliary files differ"),
    [WEIGHTS_SAME_IN_OTHER_FILES] =
        "same weights in different files, according to the registered digests",
    [WEIGHTS_REARRANGED] = "different weights: the tensors are arranged differently",
    [WEIGHTS_DIFFERENT] = "different weights",
    [WEIGHTS_OPAQUE] = ("cannot tell whether the weights differ: their registered digests are "
                        "equal, but their files are not"),
    [WEIGHTS_NO_DIGEST] =
        "cannot tell whether the weights differ: a registration has no weight digest",
    [WEIGHTS_UNIDENTIFIED] =
        "cannot tell which files hold weights; every file that differs is shown as text",
};

/* The verdict if a version consists of prompts. Returns whether the weights are the same. */
static bool put_verdict_on_sources(struct text *text, const struct version_side *from,
                                   const struct version_side *to)
{
    if (to->source == NULL || (from->is_prompts && from->source == NULL)) {
        text_put(text, "cannot tell which weights the prompts are for");
        return false;
    }
    if (from->source == NULL) {
        text_put(text, "no weights of its own; it runs on %s", to->source->subject);
        return false;
    }
    const struct event_artifact *old = weights_of(from), *new = weights_of(to);
    const bool differ =
        old->primary_count > 0 && new->primary_count > 0 && !compare_same_primaries(old, new);
    const bool same = hash_equal(&old->manifest_root, &new->manifest_root);

    if (same)
        text_put(text, "same weights, those of %s",
                 (to->is_prompts ? to : from)->source->subject);
    else
        text_put(text, "%s: those of %s replace those of %s",
                 differ ? "different weights" : "cannot tell whether the weights differ",
                 to->source->subject, from->source->subject);
    return same;
}

struct verdict {
    char text[2 * LIMIT_SUBJECT_SIZE + PACK_TEXT_SIZE];
    bool same, lists_tensors;
};

/* Returns the version's base if their registrations give the same weights, or else NULL. */
static const struct event *copied_base(struct page *page, const struct event *registered)
{
    for (uint32_t i = 0; i < registered->refs_count; i++) {
        const struct event_ref *ref = &registered->refs[i];
        const struct event *base = ref->rel == REL_BASE ? page_referred(page, ref) : NULL;

        if (base != NULL && base->type == EVENT_BASE_MODEL_REGISTERED &&
            compare_same_weights(base, registered))
            return base;
    }
    return NULL;
}

/* A pack does not have every registration, so it cannot show that weights are new. */
static void put_verdict_on_weights(struct page *page, struct text *text,
                                   const struct event *registered, enum weights_verdict weights)
{
    if (!page_has(page, EDITION_KNOWN_WEIGHTS)) {
        text_put(text, "%s", verdicts[weights]);
        return;
    }
    const struct event *base = copied_base(page, registered);

    text_put(text, "%s",
             weights == WEIGHTS_FIRST            ? "weights with no earlier version to compare"
             : weights == WEIGHTS_REPLACE_HOSTED ? "weights in place of a hosted model"
                                                 : verdicts[weights]);
    if (base != NULL)
        text_put(text, "; by the registered digests, they are those of %s", base->subject);
}

static struct verdict verdict_of(struct page *page, const struct version_pair *pair)
{
    const struct version_side *from = &pair->sides[SIDE_FROM], *to = &pair->sides[SIDE_TO];
    const bool of_own = to->hosted == NULL && !from->is_prompts && !to->is_prompts;
    struct verdict verdict = {.same = false};
    struct text text = text_begin(verdict.text, sizeof verdict.text);

    if (of_own) {
        const enum weights_verdict weights = versions_judge_weights(pair);

        put_verdict_on_weights(page, &text, to->registered, weights);
        verdict.same = weights == WEIGHTS_SAME || weights == WEIGHTS_SAME_BY_DIGESTS ||
                       weights == WEIGHTS_SAME_BUT_AUXILIARY ||
                       weights == WEIGHTS_SAME_IN_OTHER_FILES;
    } else if (to->hosted != NULL) {
        text_put(&text, "no weights are registered, because a provider hosts the model");
    } else {
        verdict.same = put_verdict_on_sources(&text, from, to);
    }
    verdict.lists_tensors = of_own && from->registered != NULL && !verdict.same;
    if (of_own && from->registered != NULL && verdict.same &&
        strcmp(from->registered->version_registered.base,
               to->registered->version_registered.base) != 0)
        text_put(&text, ", on a different base");
    return verdict;
}

/* ---- lines and keys ------------------------------------------------------------------ */

static void put_line(struct view *view, long long number, char op, const char *line,
                     size_t size)
{
    const char *tag = op == '+' ? "ins" : op == '-' ? "del" : "span";

    view->cut |= view->spent + size + ROW_COST > view->limit;
    char *copy = view->cut ? NULL : strndup(line, size);

    view->cut |= copy == NULL;
    if (view->cut) return;
    view->spent += size + ROW_COST;
    (void)fprintf(view->to, "<%s><i>%.0lld %c</i><bdi>", tag, number, op);
    for (char *rest = copy; rest != NULL;) {
        html_text(view->to, strsep(&rest, "\t"));
        if (rest != NULL) (void)fputs("<u>\t</u>", view->to);
    }
    (void)fprintf(view->to, "</bdi></%s>\n", tag);
    free(copy);
}

static void put_remark(struct view *view, const char *text, const char *word)
{
    view->cut |= view->spent + strlen(word) + ROW_COST > view->limit;
    if (view->cut) return;
    view->spent += strlen(word) + ROW_COST;
    (void)fprintf(view->to, "<p>%s", text);
    html_between(view->to, "", word, "</p>\n");
}

/* Returns the number of lines. */
static long long put_lines(struct view *view, long long number, char op, const char *text)
{
    long long count = 0;

    for (; text[0] != '\0' && !view->cut; count++) {
        const size_t size = strcspn(text, "\n");

        put_line(view, number + count, op, text, size);
        if (text[size] == '\0' && op != ' ') put_remark(view, "No newline at the end", "");
        text += size + (text[size] == '\n');
    }
    return count;
}

static void put_hunks(struct view *view, const json_t *hunks)
{
    JSON_EACH (hunks, hunk) {
        long long from = out_number_in(hunk, "from_line"), to = out_number_in(hunk, "to_line");

        if (hunk_at > 0) put_remark(view, "\xe2\x80\xa6", "");
        if (json_object_get(hunk, "coarse") != NULL)
            put_remark(view, "These lines are shown as replaced, although some may be equal.",
                       "");
        JSON_EACH (json_object_get(hunk, "runs"), run) {
            const char op = out_text_in(run, "op")[0];
            const long long count =
                put_lines(view, op == '-' ? from : to, op, out_text_in(run, "text"));

            from += op == '+' ? 0 : count;
            to += op == '-' ? 0 : count;
        }
    }
}

static void put_keys(struct view *view, const json_t *keys)
{
    JSON_EACH (keys, key) {
        const char *from = out_text_in(key, "from"), *to = out_text_in(key, "to");

        put_remark(view, out_is(key, "key", "") ? "The whole value" : "Key ",
                   out_text_in(key, "key"));
        if (from[0] != '\0') put_line(view, 0, '-', from, strlen(from));
        if (to[0] != '\0') put_line(view, 0, '+', to, strlen(to));
        put_hunks(view, json_object_get(key, "hunks"));
    }
}

static void begin_block(struct view *view)
{
    view->limit =
        view->spent + FILE_BUDGET < DIFF_BUDGET ? view->spent + FILE_BUDGET : DIFF_BUDGET;
    view->cut = false;
    (void)fputs("<div class=diff>\n", view->to);
}

static void end_block(struct view *view)
{
    (void)fputs("</div>\n", view->to);
    if (view->cut)
        (void)fputs("<p class=denied>The rest is too long for this page. The documents in this "
                    "pack have the whole texts.</p>\n",
                    view->to);
}

/* ---- writing the comparison -------------------------------------------------------------- */

/* Ends a sentence such as "Cannot tell, because the file list". */
static void put_gap(FILE *to, struct version_gap gap)
{
    static const char *const reasons[] = {
        [CONTENT_PRESENT] = "does not cover all weights", /* only of a list of tensors */
        [CONTENT_MISSING] = "is not in this pack",
        [CONTENT_ERASED] = "was erased",
        [CONTENT_DAMAGED] = "does not match its record",
        [CONTENT_UNREADABLE] = "cannot be read",
        [CONTENT_OUT_OF_SCOPE] = "cannot be read", /* a page reads only its pack */
        [CONTENT_WITHHELD] = "was withheld by the author",
        [CONTENT_TOO_LARGE] = "is too large",
        [CONTENT_BINARY] = "is not text",
        [CONTENT_CREDENTIAL] = "appears to contain a credential, and was withheld",
        [CONTENT_NOT_STORED] = "was not stored at registration"};

    html_between(to, " of ", gap.side->registered->subject, " ");
    (void)fprintf(to, "%s.", reasons[gap.state]);
}

/* Keys are shown only if they account for every difference. */
static void put_differences(struct view *view, const struct file_change *change)
{
    const struct bytes old = change->texts[SIDE_FROM], new = change->texts[SIDE_TO];
    json_t *found = change->files[SIDE_FROM] != NULL && change->files[SIDE_TO] != NULL &&
                            faults_ends(change->path, ".json")
                        ? compare_json(old, new, view->lines)
                        : NULL;

    begin_block(view);
    if (out_is(found, "json", "keys")) {
        put_keys(view, json_object_get(found, "keys"));
    } else {
        json_decref(found);
        found = view->lines.hunks(view->lines.context, old, new);
        put_hunks(view, found);
    }
    end_block(view);
    json_decref(found);
}

static void put_content(struct view *view, const struct file_change *change)
{
    if (change->gap.state == CONTENT_PRESENT) {
        if (!bytes_equal(change->texts[SIDE_FROM], change->texts[SIDE_TO]))
            put_differences(view, change);
        return;
    }
    (void)fputs("<p class=hint>Cannot show the content, because the file", view->to);
    put_gap(view->to, change->gap);
    (void)fputs("</p>\n", view->to);
    if (change->texts[SIDE_TO].size == 0) return;
    begin_block(view);
    put_remark(view, "Any line of the new text may be a change.", "");
    (void)put_lines(view, 1, '?', (const char *)change->texts[SIDE_TO].data);
    end_block(view);
}

static void put_metadata(struct view *view, const struct version_pair *pair,
                         const struct file_change *change)
{
    struct version_gap gap;
    json_t *keys = versions_metadata(pair, change, view->lines, &gap);

    if (keys == NULL) {
        (void)fputs("<p class=hint>Cannot compare the headers, because the metadata", view->to);
        put_gap(view->to, gap);
        (void)fputs("</p>\n", view->to);
    } else if (json_array_size(keys) > 0) {
        (void)fputs("<p class=hint>Its metadata, as the author states it", view->to);
        if (change->files[SIDE_FROM] == NULL && change->headers[SIDE_FROM] != NULL)
            html_between(view->to, ", compared with that of ", change->headers[SIDE_FROM], "");
        (void)fputs(":</p>\n", view->to);
        begin_block(view);
        put_keys(view, keys);
        end_block(view);
    }
    json_decref(keys);
}

static void put_files(struct view *view, const struct version_pair *pair, bool of_prompts)
{
    (void)fprintf(view->to, "<dt>Files%s</dt><dd>", of_prompts ? " of the prompts" : "");
    if (pair->same_files) {
        (void)fputs(of_prompts ? "Identical." : "Both versions have the same files.", view->to);
    } else if (pair->gap.state != CONTENT_PRESENT) {
        (void)fputs("Cannot tell which files differ, because the file list", view->to);
        put_gap(view->to, pair->gap);
    } else {
        (void)fprintf(view->to, "%u added, changed or removed, as listed below; %u identical.",
                      pair->count, pair->unchanged);
    }
    (void)fputs("</dd>\n</dl>\n", view->to);
    for (uint32_t i = 0; i < pair->count && i < FILES_MAX; i++) {
        const struct file_change *change = &pair->changes[i];

        html_between(view->to, "<h3>", change->path, " \xc2\xb7 ");
        (void)fprintf(
            view->to, "%s</h3>\n",
            compare_change(change->files[SIDE_FROM] != NULL, change->files[SIDE_TO] != NULL));
        put_content(view, change);
        put_metadata(view, pair, change);
    }
    if (pair->count > FILES_MAX)
        (void)fprintf(view->to, "<p class=denied>%u more files differ.</p>\n",
                      pair->count - FILES_MAX);
}

static void put_form(FILE *to, const json_t *form)
{
    html_between(to, "", form == NULL ? "absent" : out_text_in(form, "dtype"),
                 form == NULL ? "" : " [");
    JSON_EACH (json_object_get(form, "shape"), size)
        (void)fprintf(to, "%s%lld", size_at == 0 ? "" : ", ",
                      (long long)json_integer_value(size));
    if (form != NULL) (void)fputc(']', to);
}

static void put_weights(FILE *to, const struct version_pair *pair,
                        const struct verdict *verdict)
{
    const json_t *changes = json_object_get(pair->tensors, "changes");
    const size_t count = json_array_size(changes);

    html_between(to, "<dl class=facts>\n<dt>Weights</dt><dd>", verdict->text, "</dd>\n");
    if (!verdict->lists_tensors) return;
    if (pair->tensors == NULL) {
        (void)fputs("<dd>Cannot compare the tensors, because the list", to);
        put_gap(to, pair->tensors_gap);
    } else {
        (void)fprintf(
            to,
            "<dd>Tensors: %zu added, removed or with another shape or precision; %lld "
            "with other values only.",
            count, out_number_in(pair->tensors, "other_values"));
    }
    (void)fputs("</dd>\n", to);
    for (size_t i = 0; i < count && i < TENSORS_MAX; i++) {
        const json_t *tensor = json_array_get(changes, i);

        html_between(to, "<dd class=hint>", out_text_in(tensor, "name"), ": ");
        put_form(to, json_object_get(tensor, "from"));
        (void)fputs(" \xe2\x86\x92 ", to);
        put_form(to, json_object_get(tensor, "to"));
        (void)fputs("</dd>\n", to);
    }
    if (count > TENSORS_MAX)
        (void)fprintf(to, "<dd class=hint>and %zu more</dd>\n", count - TENSORS_MAX);
}

static void put_hosted(FILE *to, const struct version_side sides[2])
{
    const char *old = sides[SIDE_FROM].hosted, *new = sides[SIDE_TO].hosted;

    if (old == NULL && new == NULL) return;
    (void)fputs("<dt>Hosted model</dt><dd>", to);
    if (text_same(old, new))
        html_between(to, "The same identifier, ", new, "");
    else
        page_pair(to, old, new, "none");
    (void)fputs("</dd>\n", to);
}

/* ---- what prompts run on ----------------------------------------------------------------- */

enum sources {
    SOURCES_IRRELEVANT, /* no version consists of prompts, or there is only one version */
    SOURCES_UNKNOWN,
    SOURCES_SAME,
    SOURCES_COMPARED, /* they are different versions */
    SOURCES_WITH_BASE,
};

static enum sources sources_of(const struct version_side *from, const struct version_side *to)
{
    if (to->source == NULL || (from->is_prompts && from->source == NULL))
        return SOURCES_UNKNOWN;
    if (from->source == NULL || (!from->is_prompts && !to->is_prompts))
        return SOURCES_IRRELEVANT;
    if (hash_equal(&weights_of(from)->manifest_root, &weights_of(to)->manifest_root))
        return SOURCES_SAME;
    return from->source->type == EVENT_VERSION_REGISTERED &&
                   to->source->type == EVENT_VERSION_REGISTERED
               ? SOURCES_COMPARED
               : SOURCES_WITH_BASE;
}

static void put_source(FILE *to, enum sources sources, const struct version_side sides[2])
{
    char line[2 * LIMIT_SUBJECT_SIZE + PACK_TEXT_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (sources == SOURCES_IRRELEVANT) return;
    if (sources == SOURCES_UNKNOWN)
        text_put(&text, "cannot tell which files the prompts run on");
    else if (sources == SOURCES_SAME)
        text_put(&text, "both run on %s, whose files stay in use",
                 sides[SIDE_TO].source->subject);
    else
        text_put(&text, "it runs on %s instead of %s; %s", sides[SIDE_TO].source->subject,
                 sides[SIDE_FROM].source->subject,
                 sources == SOURCES_COMPARED
                     ? "the differences between those two apply as well"
                     : "cannot tell how their files differ, because a base is not compared");
    html_between(to, "<p>Source: ", line, ".</p>\n");
}

static struct line_method line_method_of(const struct page *page)
{
    if (!page_has(page, EDITION_DIFF_FILE)) return page_legacy_line_method();
    return pack_hunks_method(page->pack->hunks);
}

/* `below` compares the sources, if they are SOURCES_COMPARED. */
static void put_comparison(struct page *page, struct version_pair *own,
                           const struct version_pair *below)
{
    const struct version_side *from = &own->sides[SIDE_FROM], *to = &own->sides[SIDE_TO];
    const enum sources sources = sources_of(from, to);
    const struct verdict verdict = verdict_of(page, own),
                         of_sources =
                             sources == SOURCES_COMPARED ? verdict_of(page, below) : verdict;
    struct view view = {.to = page->to, .lines = line_method_of(page)};

    if (sources == SOURCES_SAME || sources == SOURCES_COMPARED) versions_keep_prompt_files(own);
    put_weights(page->to, own, of_sources.same ? &of_sources : &verdict);
    put_hosted(page->to, own->sides);
    page_origins(page, from->registered, to->registered);
    put_files(&view, own, from->is_prompts || to->is_prompts);
    put_source(page->to, sources, own->sides);
    if (sources != SOURCES_COMPARED) return;
    put_weights(page->to, below, &of_sources);
    put_files(&view, below, false);
}

void page_compare(struct page *page, const struct event *from, const struct event *to)
{
    struct version_pair own = {0}, below = {0};

    open_pair(page, from, to, &own);
    if (sources_of(&own.sides[SIDE_FROM], &own.sides[SIDE_TO]) == SOURCES_COMPARED)
        open_pair(page, own.sides[SIDE_FROM].source, own.sides[SIDE_TO].source, &below);
    if (page->err == TALLY_OK) put_comparison(page, &own, &below);
    versions_close(&own);
    versions_close(&below);
}
