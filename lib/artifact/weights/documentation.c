#include "artifact/weights/documentation.h"

#include <string.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/text/text.h"

/* Is `word` one of the words in `list`, each of which ends with a space? Case is ignored. */
static bool is_listed(struct bytes word, const char *list)
{
    return text_word_in(list, (const char *)word.data, word.size);
}

/* Return the text after `prefix` and one separator; it is empty if these are absent. */
static struct bytes qualifier(struct bytes stem, const char *prefix)
{
    const size_t size = strlen(prefix);

    if (stem.size <= size || strncasecmp((const char *)stem.data, prefix, size) != 0 ||
        strchr("-_.", stem.data[size]) == NULL)
        return bytes_of("", 0);
    return bytes_of(stem.data + size + 1, stem.size - size - 1);
}

static bool is_licence(struct bytes stem)
{
    static const char kinds[] = "apache apache-2.0 bsd code gpl mit model weights ";

    return is_listed(stem, "copying licence license ") ||
           is_listed(qualifier(stem, "licence"), kinds) ||
           is_listed(qualifier(stem, "license"), kinds);
}

static bool is_readme(struct bytes stem)
{
    return is_listed(stem, "readme ") ||
           is_listed(qualifier(stem, "readme"),
                     "cn de en es fr it ja ko pt ru zh zh-cn zh_cn ");
}

bool documentation_path(const char *path)
{
    const char *name = text_last_segment(path), *dot = strrchr(name, '.');
    const struct bytes folder = bytes_of(path, (size_t)(name - path));
    const struct bytes end = bytes_of(dot == NULL ? "" : dot, dot == NULL ? 0 : strlen(dot));
    const struct bytes whole = text_bytes(name);
    const bool text = is_listed(end, ".html .md .pdf .rst .txt ");
    const struct bytes stem = text ? bytes_of(name, whole.size - end.size) : whole;

    if (is_listed(end, ".gif .jpeg .jpg .png .svg .webp "))
        return folder.size == 0 || is_listed(folder, "assets/ docs/ figures/ images/ img/ ");
    if (is_listed(whole, "licence license readme.md ")) return true;
    if (folder.size > 0) return false;
    return is_readme(stem) || is_licence(stem) ||
           is_listed(stem, "changelog model-card model_card modelcard ") ||
           is_listed(whole, "authors authors.md citation.bib citation.cff code_of_conduct.md "
                            "contributing.md notice notice.md notice.txt use_policy.md ");
}
