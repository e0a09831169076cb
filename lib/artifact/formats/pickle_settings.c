#include "artifact/formats/pickle_settings.h"

#include <stdlib.h>
#include <string.h>

#include "artifact/formats/zip.h"
#include "base/bytes.h"
#include "base/os/file.h"

enum { FILE_MAX = 256 * 1024, STACK_MAX = 4096, MEMO_MAX = 8192, ENTRIES_MAX = 8 };

/* ---- the pickle ---------------------------------------------------------------------- */

/* The type of an item on the unpickler's stack or in its memo. */
enum item {
    INVALID,
    VALUE,
    EMPTY_TUPLE,
    INSTANCE, /* of a CLASS */
    MARK,
    CLASS,     /* may be instantiated without arguments, which does not call __init__ */
    CONVERTER, /* may be called: it only looks up or wraps a value */
};

/* Every import that is accepted, as the opcode GLOBAL spells it. */
static const struct {
    const char *name;
    enum item item;
} imports[] = {
    {"transformers.training_args\nTrainingArguments\n", CLASS},
    {"transformers.training_args_seq2seq\nSeq2SeqTrainingArguments\n", CLASS},
    {"transformers.trainer_pt_utils\nAcceleratorConfig\n", CLASS},
    {"accelerate.state\nPartialState\n", CLASS},
    {"trl.trainer.sft_config\nSFTConfig\n", CLASS},
    {"trl.trainer.dpo_config\nDPOConfig\n", CLASS},
    {"trl.trainer.grpo_config\nGRPOConfig\n", CLASS},
    {"transformers.training_args\nOptimizerNames\n", CONVERTER},
    {"transformers.trainer_utils\nFSDPOption\n", CONVERTER},
    {"transformers.trainer_utils\nHubStrategy\n", CONVERTER},
    {"transformers.trainer_utils\nIntervalStrategy\n", CONVERTER},
    {"transformers.trainer_utils\nSaveStrategy\n", CONVERTER},
    {"transformers.trainer_utils\nSchedulerType\n", CONVERTER},
    {"accelerate.utils.dataclasses\nDistributedType\n", CONVERTER},
    {"torch\ndevice\n", CONVERTER},
};

/* An unpickler that tracks types instead of values. An import can only be instantiated or
 * called. It never becomes an argument, an attribute or the target of an assignment. */
struct machine {
    struct bytes rest;
    size_t depth;
    uint8_t stack[STACK_MAX], memo[MEMO_MAX];
};

static bool skip(struct machine *machine, uint64_t size)
{
    if (size > machine->rest.size) return false;
    machine->rest = bytes_of(machine->rest.data + size, machine->rest.size - (size_t)size);
    return true;
}

/* Read a little-endian number. Returns UINT64_MAX at the end of the pickle. */
static uint64_t number(struct machine *machine, size_t width)
{
    const uint8_t *at = machine->rest.data;

    return skip(machine, width) ? bytes_little(at, width) : UINT64_MAX;
}

static bool push(struct machine *machine, enum item item)
{
    if (item == INVALID || machine->depth == STACK_MAX) return false;
    machine->stack[machine->depth++] = (uint8_t)item;
    return true;
}

static enum item top(const struct machine *machine)
{
    return machine->depth == 0 ? INVALID : (enum item)machine->stack[machine->depth - 1];
}

static bool pop(struct machine *machine, enum item item)
{
    if (machine->depth == 0 || top(machine) != item) return false;
    machine->depth--;
    return true;
}

static bool pop_values(struct machine *machine, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (!pop(machine, VALUE) && !pop(machine, EMPTY_TUPLE) && !pop(machine, INSTANCE))
            return false;
    return true;
}

static bool pop_to_mark(struct machine *machine)
{
    while (pop_values(machine, 1)) continue;
    return pop(machine, MARK);
}

static bool import(struct machine *machine)
{
    for (size_t i = 0; i < sizeof imports / sizeof imports[0]; i++) {
        const size_t size = strlen(imports[i].name);

        if (size <= machine->rest.size &&
            memcmp(machine->rest.data, imports[i].name, size) == 0)
            return skip(machine, size) && push(machine, imports[i].item);
    }
    return false;
}

static bool use_memo(struct machine *machine, size_t width, bool store)
{
    const uint64_t slot = number(machine, width);

    if (slot >= MEMO_MAX) return false;
    if (!store) return push(machine, (enum item)machine->memo[slot]);
    machine->memo[slot] = (uint8_t)top(machine);
    return top(machine) != MARK;
}

/* Apply one opcode of protocol 2, which torch.save() writes. The names are pickletools'. */
static bool step(struct machine *machine, uint64_t opcode)
{
    switch (opcode) {
    case 0x80: /* PROTO */
        return number(machine, 1) == 2;
    case 'N':  /* NONE */
    case 0x88: /* NEWTRUE */
    case 0x89: /* NEWFALSE */
    case ']':  /* EMPTY_LIST */
    case '}':  /* EMPTY_DICT */
        return push(machine, VALUE);
    case 'K': /* BININT1 */
        return skip(machine, 1) && push(machine, VALUE);
    case 'M': /* BININT2 */
        return skip(machine, 2) && push(machine, VALUE);
    case 'J': /* BININT */
        return skip(machine, 4) && push(machine, VALUE);
    case 'G': /* BINFLOAT */
        return skip(machine, 8) && push(machine, VALUE);
    case 0x8a: /* LONG1 */
        return skip(machine, number(machine, 1)) && push(machine, VALUE);
    case 'X': /* BINUNICODE */
        return skip(machine, number(machine, 4)) && push(machine, VALUE);
    case ')':
        return push(machine, EMPTY_TUPLE);
    case '(':
        return push(machine, MARK);
    case 0x85: /* TUPLE1 to TUPLE3 */
    case 0x86:
    case 0x87:
        return pop_values(machine, (uint32_t)opcode - 0x84) && push(machine, VALUE);
    case 't': /* TUPLE */
        return pop_to_mark(machine) && push(machine, VALUE);
    case 'a': /* APPEND */
    case 's': /* SETITEM */
        return pop_values(machine, opcode == 'a' ? 1 : 2) && top(machine) == VALUE;
    case 'e': /* APPENDS */
    case 'u': /* SETITEMS */
        return pop_to_mark(machine) && top(machine) == VALUE;
    case 'q': /* BINPUT */
    case 'h': /* BINGET */
        return use_memo(machine, 1, opcode == 'q');
    case 'r': /* LONG_BINPUT */
    case 'j': /* LONG_BINGET */
        return use_memo(machine, 4, opcode == 'r');
    case 'c': /* GLOBAL */
        return import(machine);
    case 'R': /* REDUCE */
        return pop(machine, VALUE) && pop(machine, CONVERTER) && push(machine, VALUE);
    case 0x81: /* NEWOBJ */
        return pop(machine, EMPTY_TUPLE) && pop(machine, CLASS) && push(machine, INSTANCE);
    case 'b': /* BUILD */
        return pop(machine, VALUE) && top(machine) == INSTANCE;
    default:
        return false;
    }
}

static bool builds_settings(struct bytes pickle)
{
    struct machine machine = {.rest = pickle};

    for (;;) {
        const uint64_t opcode = number(&machine, 1);

        if (opcode == '.') /* STOP */
            return machine.rest.size == 0 && machine.depth == 1 && top(&machine) == INSTANCE;
        if (!step(&machine, opcode)) return false;
    }
}

/* ---- the zip file -------------------------------------------------------------------- */

/* PyTorch's other entries hold a version, an id or the byte order. None is a valid pickle. */
static bool is_metadata(struct bytes content)
{
    bool digits = content.size > 0;

    for (size_t i = 0; i < content.size; i++)
        digits = digits && ((content.data[i] >= '0' && content.data[i] <= '9') ||
                            content.data[i] == '\n');
    return digits || (content.size == 6 && memcmp(content.data, "little", 6) == 0);
}

static size_t occurrences(struct bytes file, const char *signature)
{
    size_t count = 0;

    for (size_t at = 0; at + 4 <= file.size; at++)
        count += memcmp(file.data + at, signature, 4) == 0 ? 1 : 0;
    return count;
}

/* Zip readers disagree about where the directory is. Every entry is therefore examined whatever
 * its name, and the file must contain no header besides those of the examined entries. */
static bool entries_are_settings(int fd, struct bytes file, struct zip *zip)
{
    size_t count = 0, pickles = 0;
    struct zip_entry entry;
    uint64_t end = 0; /* of the previous entry */

    while (zip_next(zip, &entry)) {
        uint64_t at = 0;

        if (++count > ENTRIES_MAX || entry.method != 0 || entry.header_at < end ||
            (count == 1 && entry.header_at != 0) || !zip_find(fd, &entry, &at) ||
            at > file.size || entry.size > file.size - at)
            return false;
        const struct bytes content = bytes_of(file.data + at, (size_t)entry.size);

        end = at + entry.size;
        if (builds_settings(content))
            pickles++;
        else if (!is_metadata(content))
            return false;
    }
    return !zip->damaged && pickles == 1 && occurrences(file, "PK\3\4") == count &&
           occurrences(file, "PK\1\2") == count;
}

bool pickle_holds_only_settings(int fd, uint64_t size)
{
    uint8_t *data = size > 0 && size <= FILE_MAX ? malloc((size_t)size) : NULL;
    struct zip zip = {0};
    const bool settings = data != NULL && file_read_at(fd, data, (size_t)size, 0) &&
                          zip_open(fd, size, &zip) &&
                          entries_are_settings(fd, bytes_of(data, (size_t)size), &zip);

    zip_close(&zip);
    free(data);
    return settings;
}
