/* cmd_reader - What the files of the `tally reader` commands share. */
#ifndef READERS_CMD_READER_H
#define READERS_CMD_READER_H

#include "cli/cli.h"
#include "command/readers/reader_folder.h"

enum { SERIAL_SIZE = 17, DAY_S = 24 * 60 * 60 };

#define READER_AUTHORITY                                                                       \
    OPTION_TEXT("authority", "DIR",                                                            \
                "directory of the certificate authority (default: " READER_FOLDER ")")

/* Formats the serial number in hexadecimal, and returns `ret_text`. */
const char *reader_serial(const struct issued *reader, char ret_text[SERIAL_SIZE]);
#define SERIAL_OF(reader) reader_serial(reader, (char[SERIAL_SIZE]){""})

/* Runs `work`, which reports its own errors, on the opened authority. */
TALLY_NODISCARD enum tally_err reader_with_folder(
    struct cli *cli, enum tally_err (*work)(struct cli *cli, struct reader_folder *folder));

#endif
