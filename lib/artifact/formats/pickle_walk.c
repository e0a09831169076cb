/* The opcodes and their stack effects follow Python's pickletools. */
#include "artifact/formats/pickle_walk.h"

#include <string.h>

#include "base/os/window.h"

enum {
    MARKS_MAX = 1024,                /* ordinary text never nests this deep */
    STEPS_MAX = 16 * 1024 * 1024,    /* and never parses for this many steps */
    LINE_SIZE_MAX = 16 * 1024 * 1024 /* of one string in text form */
};

/* The kind of argument that follows an opcode. */
enum argument {
    NOTHING,
    LINE,  /* any text up to the end of the line */
    COUNT, /* a line that is a number */
    QUOTE, /* a line in quotes */
    NAMES, /* two lines: a module, and a name in it */
    FIXED, /* `size` bytes */
    SIZED, /* a length of `size` bytes, little-endian, then the data */
};

/* The effect of an opcode when the file is loaded. */
enum meaning { DATA, FETCHES, CALLS, ENDS };

enum { TO_MARK = -1 };

static const struct opcode {
    uint8_t code, argument, size;
    int8_t takes; /* stack items popped; TO_MARK: all above the top mark, which must exist */
    int8_t needs; /* items that must remain below the popped ones */
    int8_t gives;
    uint8_t meaning;
} opcodes[] = {
    {'(', NOTHING, 0, 0, 0, 0, DATA}, /* MARK: see step() */
    {'I', COUNT, 0, 0, 0, 1, DATA},          {'L', COUNT, 0, 0, 0, 1, DATA},
    {'F', COUNT, 0, 0, 0, 1, DATA},          {'J', FIXED, 4, 0, 0, 1, DATA},
    {'K', FIXED, 1, 0, 0, 1, DATA},          {'M', FIXED, 2, 0, 0, 1, DATA},
    {'G', FIXED, 8, 0, 0, 1, DATA},          {0x8a, SIZED, 1, 0, 0, 1, DATA},
    {0x8b, SIZED, 4, 0, 0, 1, DATA},         {'S', QUOTE, 0, 0, 0, 1, DATA},
    {'V', LINE, 0, 0, 0, 1, DATA},           {'T', SIZED, 4, 0, 0, 1, DATA},
    {'U', SIZED, 1, 0, 0, 1, DATA},          {'X', SIZED, 4, 0, 0, 1, DATA},
    {0x8c, SIZED, 1, 0, 0, 1, DATA},         {0x8d, SIZED, 8, 0, 0, 1, DATA},
    {'B', SIZED, 4, 0, 0, 1, DATA},          {'C', SIZED, 1, 0, 0, 1, DATA},
    {0x8e, SIZED, 8, 0, 0, 1, DATA},         {0x96, SIZED, 8, 0, 0, 1, DATA},
    {0x97, NOTHING, 0, 0, 0, 1, DATA},       {0x98, NOTHING, 0, 1, 0, 1, DATA},
    {'N', NOTHING, 0, 0, 0, 1, DATA},        {0x88, NOTHING, 0, 0, 0, 1, DATA},
    {0x89, NOTHING, 0, 0, 0, 1, DATA},       {']', NOTHING, 0, 0, 0, 1, DATA},
    {')', NOTHING, 0, 0, 0, 1, DATA},        {'}', NOTHING, 0, 0, 0, 1, DATA},
    {0x8f, NOTHING, 0, 0, 0, 1, DATA},       {'a', NOTHING, 0, 1, 1, 0, DATA},
    {'e', NOTHING, 0, TO_MARK, 1, 0, DATA},  {'l', NOTHING, 0, TO_MARK, 0, 1, DATA},
    {'t', NOTHING, 0, TO_MARK, 0, 1, DATA},  {'d', NOTHING, 0, TO_MARK, 0, 1, DATA},
    {0x91, NOTHING, 0, TO_MARK, 0, 1, DATA}, {0x85, NOTHING, 0, 1, 0, 1, DATA},
    {0x86, NOTHING, 0, 2, 0, 1, DATA},       {0x87, NOTHING, 0, 3, 0, 1, DATA},
    {'s', NOTHING, 0, 2, 1, 0, DATA},        {'u', NOTHING, 0, TO_MARK, 1, 0, DATA},
    {0x90, NOTHING, 0, TO_MARK, 1, 0, DATA}, {'0', NOTHING, 0, 1, 0, 0, DATA},
    {'1', NOTHING, 0, TO_MARK, 0, 0, DATA},  {'2', NOTHING, 0, 1, 0, 2, DATA},
    {'g', COUNT, 0, 0, 0, 1, DATA},          {'h', FIXED, 1, 0, 0, 1, DATA},
    {'j', FIXED, 4, 0, 0, 1, DATA},          {'p', COUNT, 0, 1, 0, 1, DATA},
    {'q', FIXED, 1, 1, 0, 1, DATA},          {'r', FIXED, 4, 1, 0, 1, DATA},
    {0x94, NOTHING, 0, 1, 0, 1, DATA},       {0x80, FIXED, 1, 0, 0, 0, DATA},
    {0x95, FIXED, 8, 0, 0, 0, DATA},         {'P', LINE, 0, 0, 0, 1, DATA},
    {'Q', NOTHING, 0, 1, 0, 1, DATA},        {'c', NAMES, 0, 0, 0, 1, FETCHES},
    {0x93, NOTHING, 0, 2, 0, 1, CALLS}, /* fetches; no text has this byte */
    {0x82, FIXED, 1, 0, 0, 1, FETCHES},      {0x83, FIXED, 2, 0, 0, 1, FETCHES},
    {0x84, FIXED, 4, 0, 0, 1, FETCHES},      {'R', NOTHING, 0, 2, 0, 1, CALLS},
    {'b', NOTHING, 0, 1, 1, 0, CALLS},       {'i', NAMES, 0, TO_MARK, 0, 1, CALLS},
    {'o', NOTHING, 0, TO_MARK, 0, 1, CALLS}, {0x81, NOTHING, 0, 2, 0, 1, CALLS},
    {0x92, NOTHING, 0, 3, 0, 1, CALLS},      {'.', NOTHING, 0, 1, 0, 0, ENDS},
};

struct walk {
    struct window file;
    uint64_t items; /* on the stack */
    uint32_t marks_count;
    uint64_t marks[MARKS_MAX]; /* how many items are below each */
    bool fetched;              /* a function lies on the stack or in the memo */
    bool known;                /* it comes from a module that pickles commonly use */
};

/* ---- arguments ----------------------------------------------------------------------- */

static bool name_byte(int c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           c == '_' || c == '.' || c >= 0x80;
}

/* Read a line that holds a name, and keep its first bytes. */
static bool pass_name(struct walk *walk, char to[32])
{
    size_t size = 0;
    int c = window_byte(&walk->file);

    for (; name_byte(c); c = window_byte(&walk->file)) {
        if (size < 31) to[size++] = (char)c;
    }
    to[size] = '\0';
    return c == '\n' && size > 0;
}

/* Skip a line, checking that it has the syntax of `argument`. */
static bool pass_line(struct walk *walk, enum argument argument)
{
    const int first = window_byte(&walk->file);
    int c = first, last = first;
    uint32_t size = 0;

    for (; c >= 0 && c != '\n'; c = window_byte(&walk->file)) {
        if (argument == COUNT && strchr(" \t\r0123456789+-._eELnaiftyNAIFTY", c) == NULL)
            return false;
        if (++size > LINE_SIZE_MAX) return false;
        last = c;
    }
    if (c < 0) return false;
    if (argument == QUOTE) return size >= 2 && first == last && (first == '\'' || first == '"');
    return argument == LINE || size > 0;
}

/* Is this a module that pickles commonly import from? If so, the two lines are an import and
 * not part of a word list, even if nothing follows them. */
static bool known_module(const char *name)
{
    static const char *const modules[] = {
        "os",     "posix",     "nt",       "sys",     "subprocess",  "builtins", "__builtin__",
        "torch",  "numpy",     "copy_reg", "copyreg", "collections", "runpy",    "operator",
        "pickle", "importlib", "codecs",   "shutil",  "functools",   "socket",   "__main__"};
    const size_t size = strcspn(name, ".");

    for (size_t i = 0; i < sizeof modules / sizeof modules[0]; i++)
        if (strlen(modules[i]) == size && memcmp(modules[i], name, size) == 0) return true;
    return false;
}

static bool pass_argument(struct walk *walk, const struct opcode *opcode)
{
    char module[32], name[32];
    uint64_t size = 0;

    switch ((enum argument)opcode->argument) {
    case NOTHING:
        return true;
    case LINE:
    case COUNT:
    case QUOTE:
        return pass_line(walk, (enum argument)opcode->argument);
    case NAMES:
        if (!pass_name(walk, module) || !pass_name(walk, name)) return false;
        walk->known = walk->known || known_module(module);
        return true;
    case FIXED:
        return window_pass(&walk->file, opcode->size);
    case SIZED:
        return window_number(&walk->file, opcode->size, &size) &&
               window_pass(&walk->file, size);
    }
    return false;
}

/* ---- the stack ----------------------------------------------------------------------- */

/* Apply an opcode to the stack. Returns false if Python's unpickler would fail here. */
static bool move(struct walk *walk, const struct opcode *opcode)
{
    const uint64_t floor = walk->marks_count == 0 ? 0 : walk->marks[walk->marks_count - 1];

    if (opcode->code == '(') {
        if (walk->marks_count == MARKS_MAX) return false;
        walk->marks[walk->marks_count++] = walk->items;
        return true;
    }
    if (opcode->code == '0' && walk->items == floor && walk->marks_count > 0) {
        walk->marks_count--; /* POP also removes a mark */
        return true;
    }
    if (opcode->takes == TO_MARK) {
        if (walk->marks_count == 0 || floor < (uint64_t)opcode->needs) return false;
        walk->marks_count--;
        walk->items = floor;
    } else {
        if (walk->items - floor < (uint64_t)(opcode->takes + opcode->needs)) return false;
        walk->items -= (uint64_t)opcode->takes;
    }
    walk->items += (uint64_t)opcode->gives;
    return true;
}

static const struct opcode *opcode_of(int code)
{
    for (size_t i = 0; i < sizeof opcodes / sizeof opcodes[0]; i++)
        if (opcodes[i].code == code) return &opcodes[i];
    return NULL;
}

bool pickle_walk_calls(int fd, uint64_t size)
{
    struct walk walk = {.file = {.fd = fd, .size = size}};

    for (uint32_t steps = 0; steps < STEPS_MAX; steps++) {
        const struct opcode *opcode = opcode_of(window_byte(&walk.file));

        if (opcode == NULL || !pass_argument(&walk, opcode) || !move(&walk, opcode))
            return false;
        walk.fetched = walk.fetched || opcode->meaning == FETCHES || opcode->argument == NAMES;
        if (walk.known || opcode->code == 0x93) return true;
        if (opcode->meaning == CALLS && walk.fetched) return true;
        if (opcode->meaning == ENDS) return walk.fetched;
    }
    return true; /* only a pickle parses for this long */
}
