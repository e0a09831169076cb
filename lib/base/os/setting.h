/* setting - Reads a setting such as TALLY_TRUST: the environment variable, or else the value of
 * a context (saved_context.h).
 *
 * A value has no line ends or surrounding quotes, is NULL if it is empty, and stays valid until
 * the process ends. It is never wiped, so read no secret here. Thread-safe while no thread
 * changes the environment. */
#ifndef OS_SETTING_H
#define OS_SETTING_H

struct saved_context;

/* `context` may be NULL. $TALLY_GATEWAY overrides a context's TALLY_CLUSTER too. */
const char *setting_in(const struct saved_context *context, const char *name);
/* The same with the context of setting_use(). A library selects a context for each client, so
 * there this function reads only the environment. */
const char *setting(const char *name);
/* Returns the key with which the process reads through a server, by default TALLY_KEY. */
const char *setting_reading_key(void);
/* Selects both for the whole process; either may be NULL. Only a program may call this. */
void setting_use(const struct saved_context *context, const char *reading_key);

/* Returns a copy that stays valid until the process ends, or NULL if no memory is left. Equal
 * texts get the same copy, unless two threads ask at once. */
const char *setting_keep(const char *text);

#endif
