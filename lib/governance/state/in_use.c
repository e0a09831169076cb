#include "governance/state/in_use.h"

#include "governance/state/subject.h"

struct list {
    const struct entries *entries;
    enum in_use_list which;
    struct bytes model, environment;
};

/* The name "" stands for the link of the model, which closes the list to a ring. */
struct link {
    uint32_t uses; /* 0: the version is not in the list */
    const char *newer, *older;
};

static struct list list_of(const struct entries *entries, enum in_use_list which,
                           const char *version, struct bytes environment)
{
    const size_t kind = strcspn(version, "/");
    const size_t size =
        version[kind] == '\0' ? kind : kind + 1 + strcspn(version + kind + 1, "/");

    return (struct list){entries, which, bytes_of(version, size), environment};
}

static void key_of(const struct list *list, const char *name, struct entry_key *ret_key)
{
    const uint8_t which = (uint8_t)list->which;
    const struct bytes parts[] = {bytes_of(&which, 1),
                                  name[0] == '\0' ? list->model : text_bytes(name),
                                  list->environment};

    entry_key_parts('L', parts, 3, ret_key);
}

static void decode_link(struct value_reader *reader, void *ret)
{
    struct link *link = ret;

    link->uses = bytes_get_u32(&reader->bytes);
    link->newer = value_string(reader);
    link->older = value_string(reader);
}

static void encode_link(struct bytes_writer *writer, const void *from)
{
    const struct link *link = from;

    bytes_put_u32(writer, link->uses);
    value_put_string(writer, link->newer);
    value_put_string(writer, link->older);
}

static enum tally_err link_get(const struct list *list, const char *name, struct link *ret_link)
{
    struct entry_key key;

    *ret_link = (struct link){0, "", ""};
    key_of(list, name, &key);
    return value_get(list->entries, &key, "list of versions in use", decode_link, ret_link);
}

static enum tally_err link_put(const struct list *list, const char *name, struct link link)
{
    struct entry_key key;

    key_of(list, name, &key);
    return value_put(list->entries, &key, encode_link, &link);
}

/* Make two links neighbours. */
static enum tally_err join(const struct list *list, const char *newer, const char *older)
{
    struct link link;
    enum tally_err err = link_get(list, newer, &link);

    link.older = older;
    if (err == TALLY_OK) err = link_put(list, newer, link);
    if (err == TALLY_OK) err = link_get(list, older, &link);
    link.newer = newer;
    return err == TALLY_OK ? link_put(list, older, link) : err;
}

enum tally_err in_use_add(const struct entries *entries, enum in_use_list which,
                          const char *version, struct bytes environment)
{
    const struct list list = list_of(entries, which, version, environment);
    struct link own, head;
    enum tally_err err;

    if (version[0] == '\0' || environment.size == 0) return TALLY_OK;
    err = link_get(&list, version, &own);
    if (err == TALLY_OK && own.uses > 0) err = join(&list, own.newer, own.older);
    if (err == TALLY_OK) err = link_get(&list, "", &head);
    own.uses = which == IN_USE_SERVING ? own.uses + 1 : 1;
    if (err == TALLY_OK) err = link_put(&list, version, own);
    if (err == TALLY_OK) err = join(&list, version, head.older);
    return err == TALLY_OK ? join(&list, "", version) : err;
}

enum tally_err in_use_remove(const struct entries *entries, enum in_use_list which,
                             const char *version, struct bytes environment)
{
    const struct list list = list_of(entries, which, version, environment);
    struct link own;
    enum tally_err err;

    if (version[0] == '\0' || environment.size == 0) return TALLY_OK;
    err = link_get(&list, version, &own);
    if (err != TALLY_OK || own.uses == 0) return err;
    if (--own.uses > 0) return link_put(&list, version, own);
    err = join(&list, own.newer, own.older);
    return err == TALLY_OK ? link_put(&list, version, (struct link){0, "", ""}) : err;
}

enum tally_err in_use_next(const struct entries *entries, enum in_use_list which,
                           const char *version, struct bytes environment, const char **cursor)
{
    const struct list list = list_of(entries, which, version, environment);
    struct link link;
    const enum tally_err err = link_get(&list, *cursor, &link);

    *cursor = link.older;
    return err;
}

static enum tally_err find_newest(const struct list *list, const char *except,
                                  const char **ret_version)
{
    struct link link;
    enum tally_err err = link_get(list, "", &link);

    while (err == TALLY_OK && link.older[0] != '\0') {
        struct subject_state state = {.ended = false};
        const char *version = link.older;
        bool found;

        if (list->which == IN_USE_APPROVED)
            err = subject_state_find(list->entries, version, strlen(version), &found, &state);
        if (err == TALLY_OK && !state.ended && strcmp(version, except) != 0) {
            *ret_version = version;
            break;
        }
        if (err == TALLY_OK) err = link_get(list, version, &link);
    }
    return err;
}

enum tally_err in_use_find(const struct entries *entries, const char *version,
                           struct bytes environment, const char **ret_version)
{
    struct list list = list_of(entries, IN_USE_SERVING, version, environment);
    enum tally_err err;

    *ret_version = NULL;
    if (environment.size == 0) return TALLY_OK;
    err = find_newest(&list, version, ret_version);
    list.which = IN_USE_APPROVED;
    return err == TALLY_OK && *ret_version == NULL ? find_newest(&list, version, ret_version)
                                                   : err;
}
