/* Shows how the pack's version differs from the one that was in use at each of its approvals,
 * from edition 3 on. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "diff/diff_print.h"
#include "evidence/pack/pack_changes.h"
#include "evidence/pack/pack_in_use.h"
#include "evidence/page/html.h"
#include "evidence/page/page.h"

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
    const json_t *diff;
    size_t spent, limit;
    bool cut;
};

static void put_word(FILE *to, const char *before, const char *word, const char *after)
{
    (void)fputs(before, to);
    html_word(to, word);
    (void)fputs(after, to);
}

/* Ends a sentence such as "Cannot tell, because the file list". */
static void put_unknown(const struct view *view, const json_t *part)
{
    static const char *const reasons[][2] = {{"missing", "is not in this pack"},
                                             {"erased", "was erased"},
                                             {"damaged", "does not match its record"},
                                             {"withheld", "was withheld by the author"},
                                             {"too_large", "is too large"},
                                             {"binary", "is not text"},
                                             {"not_stored", "was not stored at registration"},
                                             {"incomplete", "does not cover all weights"}};
    const char *reason = "cannot be read";

    for (size_t i = 0; i < COUNT(reasons); i++)
        if (out_is(part, "reason", reasons[i][0])) reason = reasons[i][1];
    put_word(view->to, " of ",
             out_text_in(json_object_get(view->diff, out_text_in(part, "side")), "version"),
             " ");
    (void)fprintf(view->to, "%s.", reason);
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
    put_word(view->to, "", word, "</p>\n");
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
    for (size_t i = 0; i < json_array_size(hunks); i++) {
        const json_t *hunk = json_array_get(hunks, i), *runs = json_object_get(hunk, "runs");
        long long from = out_number_in(hunk, "from_line"), to = out_number_in(hunk, "to_line");

        if (i > 0) put_remark(view, "\xe2\x80\xa6", "");
        if (json_object_get(hunk, "coarse") != NULL)
            put_remark(view, "These lines are shown as replaced, although some may be equal.",
                       "");
        for (size_t k = 0; k < json_array_size(runs); k++) {
            const json_t *run = json_array_get(runs, k);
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
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const json_t *key = json_array_get(keys, i);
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

/* ---- files and weights --------------------------------------------------------------- */

/* Keys are shown only if they account for every difference. */
static void put_content(struct view *view, const json_t *content)
{
    if (out_is(content, "state", "unknown")) {
        (void)fputs("<p class=hint>Cannot show the content, because the file", view->to);
        put_unknown(view, content);
        (void)fputs("</p>\n", view->to);
    }
    if (json_array_size(json_object_get(content, "hunks")) == 0 &&
        out_is(content, "new_text", ""))
        return;
    begin_block(view);
    if (!out_is(content, "new_text", "")) {
        put_remark(view, "Any line of the new text may be a change.", "");
        (void)put_lines(view, 1, '?', out_text_in(content, "new_text"));
    } else if (out_is(content, "json", "keys")) {
        put_keys(view, json_object_get(content, "keys"));
    } else {
        put_hunks(view, json_object_get(content, "hunks"));
    }
    end_block(view);
}

static void put_metadata(struct view *view, const json_t *metadata)
{
    if (out_is(metadata, "state", "unknown")) {
        (void)fputs("<p class=hint>Cannot compare the headers, because the metadata", view->to);
        put_unknown(view, metadata);
        (void)fputs("</p>\n", view->to);
    }
    if (json_array_size(json_object_get(metadata, "keys")) == 0) return;
    (void)fputs("<p class=hint>Its metadata, as the author states it", view->to);
    if (!out_is(metadata, "compared_with", ""))
        put_word(view->to, ", compared with that of ", out_text_in(metadata, "compared_with"),
                 "");
    (void)fputs(":</p>\n", view->to);
    begin_block(view);
    put_keys(view, json_object_get(metadata, "keys"));
    end_block(view);
}

static void put_files(struct view *view, const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes) && i < FILES_MAX; i++) {
        const json_t *file = json_array_get(changes, i);

        put_word(view->to, "<h3>", out_text_in(file, "path"), " \xc2\xb7 ");
        html_text(view->to, out_text_in(file, "change"));
        (void)fputs("</h3>\n", view->to);
        put_content(view, json_object_get(file, "content"));
        put_metadata(view, json_object_get(file, "metadata"));
    }
    if (json_array_size(changes) > FILES_MAX)
        (void)fprintf(view->to, "<p class=denied>%zu more files differ.</p>\n",
                      json_array_size(changes) - FILES_MAX);
}

static void put_all_files(struct view *view)
{
    const json_t *files = json_object_get(view->diff, "files");
    const bool of_prompts = json_object_get(view->diff, "runs_on") != NULL;

    (void)fprintf(view->to, "<dt>Files%s</dt><dd>", of_prompts ? " of the prompts" : "");
    if (out_is(files, "state", "same")) {
        (void)fputs(of_prompts ? "Identical." : "Both versions have the same files.", view->to);
    } else if (out_is(files, "state", "unknown")) {
        (void)fputs("Cannot tell which files differ, because the file list", view->to);
        put_unknown(view, files);
    } else {
        (void)fprintf(view->to,
                      "%zu added, changed or removed, as listed below; %lld identical.",
                      json_array_size(json_object_get(files, "changes")),
                      out_number_in(files, "unchanged"));
    }
    (void)fputs("</dd>\n</dl>\n", view->to);
    put_files(view, json_object_get(files, "changes"));
}

static void put_form(FILE *to, const json_t *form)
{
    const json_t *shape = json_object_get(form, "shape");

    put_word(to, "", form == NULL ? "absent" : out_text_in(form, "dtype"),
             form == NULL ? "" : " [");
    for (size_t i = 0; i < json_array_size(shape); i++)
        (void)fprintf(to, "%s%lld", i == 0 ? "" : ", ",
                      (long long)json_integer_value(json_array_get(shape, i)));
    if (form != NULL) (void)fputc(']', to);
}

static void put_weights(const struct view *view, const json_t *weights)
{
    const json_t *tensors = json_object_get(weights, "tensors"),
                 *changes = json_object_get(tensors, "changes");
    const size_t count = json_array_size(changes);

    (void)fputs("<dl class=facts>\n", view->to);
    put_word(view->to, "<dt>Weights</dt><dd>", out_text_in(weights, "text"), "</dd>\n");
    if (tensors == NULL || json_object_get(view->diff, "from") == NULL) return;
    if (changes == NULL) {
        (void)fputs("<dd>Cannot compare the tensors, because the list", view->to);
        put_unknown(view, tensors);
    } else {
        (void)fprintf(
            view->to,
            "<dd>Tensors: %zu added, removed or with another shape or precision; %lld "
            "with other values only.",
            count, out_number_in(tensors, "other_values"));
    }
    (void)fputs("</dd>\n", view->to);
    for (size_t i = 0; i < count && i < TENSORS_MAX; i++) {
        const json_t *tensor = json_array_get(changes, i);

        put_word(view->to, "<dd class=hint>", out_text_in(tensor, "name"), ": ");
        put_form(view->to, json_object_get(tensor, "from"));
        (void)fputs(" \xe2\x86\x92 ", view->to);
        put_form(view->to, json_object_get(tensor, "to"));
        (void)fputs("</dd>\n", view->to);
    }
    if (count > TENSORS_MAX)
        (void)fprintf(view->to, "<dd class=hint>and %zu more</dd>\n", count - TENSORS_MAX);
}

/* ---- inputs and training ------------------------------------------------------------- */

static void put_pair(FILE *to, const json_t *pair, const char *absent)
{
    put_word(to, "", out_is(pair, "from", "") ? absent : out_text_in(pair, "from"),
             " \xe2\x86\x92 ");
    html_word(to, out_is(pair, "to", "") ? absent : out_text_in(pair, "to"));
}

static void put_inputs(FILE *to, const json_t *items)
{
    size_t count = 0;

    (void)fputs("<dt>Inputs</dt>\n", to);
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *input = json_array_get(items, i),
                     *inherited = json_object_get(input, "inherited");
        const bool kept = out_is(input, "change", "kept"),
                   added = out_is(input, "change", "added");

        if (kept && (inherited == NULL ||
                     json_equal(inherited, json_object_get(input, "was_inherited"))))
            continue;
        count += !kept;
        put_word(to,
                 added  ? "<dd>Added: "
                 : kept ? "<dd>Kept: "
                        : "<dd>No longer named: ",
                 out_text_in(input, "subject"), "");
        if ((added || kept) && inherited != NULL)
            put_word(to, ", inherited through ", out_text_in(inherited, "from"), "");
        if (!out_is(input, "reason", ""))
            put_word(to, ". The version may still depend on it: ", out_text_in(input, "reason"),
                     "");
        (void)fputs(".</dd>\n", to);
    }
    if (count == 0) (void)fputs("<dd>The records of both name the same inputs.</dd>\n", to);
}

static void put_part(FILE *to, const json_t *part)
{
    const json_t *keys = json_object_get(part, "keys");
    const bool is_settings = out_is(part, "what", "hyper_parameters");

    put_word(to, "<dd>", is_settings ? "hyper-parameters" : out_text_in(part, "what"), ": ");
    if (out_is(part, "state", "same"))
        (void)fputs("the same", to);
    else if (is_settings && out_is(part, "state", "different"))
        (void)fputs("different files", to);
    else if (out_is(part, "from", "") && out_is(part, "to", ""))
        (void)fputs("not recorded", to);
    else
        put_pair(to, part, "not recorded");
    if (out_is(part, "state", "different") && !out_is(part, "reason", ""))
        put_word(to, "; ", out_text_in(part, "reason"), "");
    (void)fputs("</dd>\n", to);
    for (size_t i = 0; i < json_array_size(keys); i++) {
        put_word(to, "<dd class=hint>", out_text_in(json_array_get(keys, i), "key"), ": ");
        put_pair(to, json_array_get(keys, i), "(absent)");
        (void)fputs("</dd>\n", to);
    }
    if (out_number_in(part, "keys_omitted") > 0)
        (void)fprintf(to, "<dd class=hint>and %lld more</dd>\n",
                      out_number_in(part, "keys_omitted"));
}

static void put_training(FILE *to, const json_t *training)
{
    const json_t *parts = json_object_get(training, "parts");
    const bool both =
        json_object_get(training, "from") != NULL && json_object_get(training, "to") != NULL;

    (void)fputs("<dt>Training</dt>\n", to);
    if (!both)
        put_word(to, "<dd>Cannot compare: ", out_text_in(training, "reason"), ".</dd>\n");
    for (size_t i = 0; i < json_array_size(parts); i++)
        if (both || out_is(json_array_get(parts, i), "what", "merge"))
            put_part(to, json_array_get(parts, i));
}

/* ---- the section --------------------------------------------------------------------- */

static void put_sources(struct view *view)
{
    json_t *text = diff_source_summary(view->diff);

    if (text != NULL) put_word(view->to, "<p>Source: ", json_string_value(text), ".</p>\n");
    json_decref(text);
    view->diff = json_object_get(view->diff, "runs_on");
    if (json_object_get(view->diff, "files") == NULL) return;
    put_weights(view, json_object_get(view->diff, "weights"));
    put_all_files(view);
}

static enum tally_err put_diff(struct page *page, const char *from)
{
    json_t *diff = NULL;
    const enum tally_err err =
        pack_changes_read(page->pack, from, page->pack->question.subject, &diff);
    struct view view = {.to = page->to, .diff = diff};
    const json_t *hosted = json_object_get(diff, "hosted");

    if (err == TALLY_E_NOT_FOUND)
        (void)fputs("<p class=denied>This pack lacks a record that the comparison needs.</p>\n",
                    page->to);
    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    put_weights(&view, json_object_get(diff, "weights"));
    if (hosted != NULL) {
        (void)fputs("<dt>Hosted model</dt><dd>", page->to);
        if (out_is(hosted, "state", "same"))
            put_word(page->to, "The same identifier, ", out_text_in(hosted, "to"), "");
        else
            put_pair(page->to, hosted, "none");
        (void)fputs("</dd>\n", page->to);
    }
    if (from != NULL) {
        put_inputs(page->to, json_object_get(json_object_get(diff, "inputs"), "items"));
        put_training(page->to, json_object_get(diff, "training"));
    }
    put_all_files(&view);
    put_sources(&view);
    json_decref(diff);
    return TALLY_OK;
}

static void put_approval(struct page *page, const struct pack_use_record *approval,
                         const struct pack_use_record *in_use)
{
    put_word(page->to, "<p>At its approval for ", approval->environment, "");
    page_mark(page, approval->index);
    if (in_use == NULL) {
        (void)fputs(", this pack shows no other version of the model as live or approved "
                    "there, so everything is listed as new.</p>\n",
                    page->to);
        return;
    }
    if (in_use->place != NULL) {
        put_word(page->to, ", the artifact of <b>", in_use->version, "</b>");
        put_word(page->to, " was live at ", in_use->place, "");
    } else {
        put_word(page->to,
                 ", this pack shows no other artifact of the model as live there. <b>",
                 in_use->version, "</b> was the last other version that had been approved");
    }
    page_mark(page, in_use->index);
    (void)fputs(".</p>\n", page->to);
}

static const char *version_of(const struct pack_use_record *in_use)
{
    return in_use == NULL ? "" : in_use->version;
}

/* Approvals that had the same version in use share one comparison. */
static enum tally_err put_approvals(struct page *page, const struct pack_in_use *uses)
{
    const struct pack_use_record *approvals[PACK_APPROVALS_MAX], *in_use[PACK_APPROVALS_MAX];
    uint32_t count = 0, omitted = 0;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = uses->count; i-- > 0;) {
        if (!pack_in_use_is_approval(uses, &uses->items[i])) continue;
        omitted += count == PACK_APPROVALS_MAX;
        if (count == PACK_APPROVALS_MAX) continue;
        approvals[count] = &uses->items[i];
        in_use[count++] = pack_in_use_find(uses, &uses->items[i]);
    }
    if (count == 0) return TALLY_OK;
    (void)fputs("<section id=changes>\n<h2>What changed</h2>\n", page->to);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        if (approvals[i] == NULL) continue;
        for (uint32_t k = count; k-- > i;) {
            if (approvals[k] == NULL ||
                strcmp(version_of(in_use[k]), version_of(in_use[i])) != 0)
                continue;
            put_approval(page, approvals[k], in_use[k]);
            approvals[k] = NULL;
        }
        err = put_diff(page, in_use[i] == NULL ? NULL : in_use[i]->version);
    }
    if (omitted > 0)
        (void)fprintf(page->to, "<p>Older approvals that are not compared: %u.</p>\n", omitted);
    (void)fputs(
        "<p class=hint>The files and their texts are verified against the manifest roots. "
        "The weights, the inputs and the training are signed statements of the authors. "
        "The records in this pack tell which version was in use; they cannot prove that "
        "no other deployment or approval was left out.</p>\n</section>\n",
        page->to);
    return err;
}

enum tally_err page_changes(struct page *page)
{
    const struct pack *pack = page->pack;
    struct pack_in_use uses = {.version = pack->question.subject, .arena = page->arena};

    if (pack->edition < 3 || event_subject_kind(uses.version, NULL) != SUBJECT_VERSION)
        return TALLY_OK;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < pack->count && err == TALLY_OK; i++)
        if (page->events[i].allowed)
            err = pack_in_use_learn(&uses, page->events[i].index, &page->events[i].item.event);
    if (err == TALLY_OK) err = put_approvals(page, &uses);
    pack_in_use_free(&uses);
    return err;
}
