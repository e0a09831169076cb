#include "support/ledger/transcript.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <tally/eligibility.h>

#include "base/assert.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "ledger/state_tree/state_tree.h"

static FILE *file;

static bool is_enabled(void)
{
    if (file != NULL) return true;
    const char *path = getenv("TALLY_TRANSCRIPT");

    if (path == NULL) return false;
    file = fopen(path, "ae");
    ASSERT(file != NULL);
    return true;
}

static void end_line(void)
{
    ASSERT(fputc('\n', file) != EOF && fflush(file) == 0);
}

void transcript_line(const char *format, ...)
{
    va_list arguments;

    if (!is_enabled()) return;
    va_start(arguments, format);
    (void)vfprintf(file, format, arguments);
    va_end(arguments);
    end_line();
}

void transcript_records(const struct ledger_run *run, uint64_t first)
{
    struct tally_hash root;
    struct arena *arena;

    if (!is_enabled()) return;
    ASSERT(arena_open(0, &arena) == TALLY_OK);
    for (uint64_t index = first; index < ledger_size(run->ledger); index++) {
        struct ledger_leaf leaf;

        ASSERT(ledger_read_leaf(run->store, index, arena, &leaf, NULL) == TALLY_OK);
        char *hex = arena_alloc(arena, 2 * leaf.record.size + 1);

        ASSERT(hex != NULL);
        bytes_hex(leaf.record.data, leaf.record.size, hex);
        transcript_line("record %" PRIu64 " %s", index, hex);
    }
    arena_close(arena);
    state_tree_root(ledger_state_tree(run->ledger), &root);
    transcript_line("state_root %s level=%u", OUT_HEX(root.bytes), ledger_level(run->ledger));
}

void transcript_entries(const struct ledger_run *run)
{
    if (!is_enabled()) return;
    const struct tally_hash digest = ledger_run_family(run->store, STORE_STATE);

    transcript_line("state_entries %s", OUT_HEX(digest.bytes));
}

static void put_text(const char *name, const char *text)
{
    if (text != NULL && text[0] != '\0') (void)fprintf(file, " %s=%s", name, text);
}

static void put_number(const char *name, uint64_t number)
{
    (void)fprintf(file, " %s=%" PRIu64, name, number);
}

static void put_input(const char *name, const struct tally_input *input)
{
    put_text(name, input->subject);
    put_text("root", OUT_HEX(input->manifest_root));
}

static void put_contents(const char *name, const struct tally_contents *contents)
{
    for (size_t i = 0; i < contents->count; i++)
        put_text(name, OUT_HEX(contents->keys[i].bytes));
}

static void put_check(const struct tally_check_result *check)
{
    put_number("status", check->answer);
    put_text("environment", check->environment);
    put_text("version", check->version);
    put_text("root", OUT_HEX(check->manifest_root));
    put_number("index", check->index);
    put_number("time", check->time_ms);
    put_number("policy", check->policy_version);
    put_number("size", check->size);
    for (size_t i = 0; i < check->approvers_count; i++)
        put_text("approver", check->approvers[i]);
}

void transcript_answer(const struct tally_answer *answer)
{
    if (!is_enabled()) return;
    (void)fputs("answer", file);
    put_text("reason", answer->reason);
    put_check(&answer->check);
    put_number("as_of", answer->as_of_ms);
    put_number("valid_until", answer->valid_until_ms);
    put_text("model", answer->model);
    put_text("same_weights", answer->same_weights);
    put_text("recipe", answer->recipe);
    put_text("hosted", answer->hosted);
    put_text("behaviour", OUT_HEX(answer->behaviour.bytes));
    put_contents("contents", &answer->contents);
    put_contents("base_contents", &answer->base_contents);
    put_input("base", &answer->base);
    for (size_t i = 0; i < answer->inputs_count; i++) put_input("input", &answer->inputs[i]);
    for (size_t i = 0; i < answer->warnings_count; i++) {
        put_text("warning", answer->warnings[i].type);
        put_number("index", answer->warnings[i].index);
    }
    (void)fputs("\nexplanation", file);
    put_text("why", answer->check.why);
    put_text("warnings", answer->check.warning);
    for (size_t i = 0; i < answer->warnings_count; i++)
        put_text("warning", answer->warnings[i].text);
    end_line();
}

void transcript_proof(struct bytes proof)
{
    struct tally_hash digest;

    if (!is_enabled()) return;
    hash_sha256(proof.data, proof.size, &digest);
    transcript_line("proof %s size=%zu", OUT_HEX(digest.bytes), proof.size);
}
