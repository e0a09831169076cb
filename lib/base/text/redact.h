/* redact - Detects the text of a secret key, and removes it from messages.
 *
 * It recognises Tally's key files, also in base64, their `seed` line, and PEM private keys.
 * Thread-safe: no shared state. */
#ifndef TEXT_REDACT_H
#define TEXT_REDACT_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/err.h>

#define REDACT_REMEDY "give the path of the key's file, or a pipe such as <(printenv KEY)"

/* Returns the start of the first secret key in `text`, even a truncated one, or NULL. */
const char *redact_find(const char *text);
/* Could `text` be a seed, or a key in an unknown encoding, instead of a path? Use it only for a
 * value that was meant to name a secret key's file and names no file. */
bool redact_suspects(const char *text);
/* Does `text` have the form of a seed, which is also that of a hash? */
bool redact_is_seed(const char *text);
/* Replaces a secret key and all text after it with a notice. `message` holds `size` characters,
 * including the NUL. */
void redact(char *message, size_t size);
/* A bare seed cannot be told from a hash. Shortens each run of 64 hexadecimal digits that
 * `message` repeats from `input`, even in part, to 8 digits and "...". If `is_path`, a run
 * after a slash is a file's name and stays. `input` may be NULL, but must not overlap
 * `message`. */
void redact_shorten(char *message, const char *input, bool is_path);
/* Calls redact_shorten() for each argument. `words` is NULL or ends with NULL. */
void redact_shorten_words(char *message, char *const *words);
/* Returns the position of the first of `count` command-line words that holds a secret key, or
 * -1. It also recognises a key that the shell has split into words. */
int redact_find_word(int count, const char *const *words);
/* Returns true and sets `diag` if a file contains a PEM private key. A parser that quotes bad
 * lines calls it first. `kind` names the expected file. */
bool redact_refuses(const void *data, size_t size, const char *kind, struct tally_diag *diag);

#endif
