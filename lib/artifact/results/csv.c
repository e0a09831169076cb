/* Splits CSV and TSV text (RFC 4180, with any of four separators) into a table.
 *
 * A result table without readable values can be attached to a typed pass, so its lines are
 * searched for signs of an incomplete run even if they form no table. */
#include <strings.h>

#include "artifact/results/reader.h"

static const char separators[] = "\t;,|"; /* the earlier one wins a tie */

struct cursor {
    struct reader *reader;
    const char *at; /* NUL-terminated */
    char *to;       /* receives the cells, which are no longer than the text */
    char separator;
    uint32_t line;
};

/* Chooses the separator that occurs, outside quotes, in the most lines. */
static char find_separator(const char *text)
{
    uint32_t best_lines = 0;
    char best = ',';

    for (const char *separator = separators; *separator != '\0'; separator++) {
        bool quoted = false, seen = false;
        uint32_t lines = 0;

        for (const char *at = text; *at != '\0'; at++) {
            quoted = quoted != (*at == '"');
            lines += !quoted && !seen && *at == *separator ? 1 : 0;
            if (!quoted) seen = *at == *separator || (seen && *at != '\n' && *at != '\r');
        }
        if (lines > best_lines) best = *separator;
        if (lines > best_lines) best_lines = lines;
    }
    return best;
}

static bool ends_cell(const struct cursor *cursor)
{
    return *cursor->at == cursor->separator || strchr("\r\n", *cursor->at) != NULL;
}

static void copy_quoted(struct cursor *cursor)
{
    const uint32_t line = cursor->line;

    for (cursor->at++; *cursor->at != '\0'; cursor->at++) {
        if (*cursor->at == '"' && *++cursor->at != '"') {
            cursor->at += strspn(cursor->at, " ");
            if (ends_cell(cursor)) return;
            break;
        }
        cursor->line += *cursor->at == '\n' ? 1 : 0;
        *cursor->to++ = *cursor->at;
    }
    reader_fail(cursor->reader, TALLY_E_INVALID,
                "line %u has a quoted cell that does not end with a quotation mark", line);
}

/* Replaces no-break spaces, which spreadsheets put before "%", and trims white space. */
static const char *tidy(char *cell)
{
    char *to = cell;

    for (const char *at = cell; *at != '\0';) {
        const size_t space = strncmp(at, "\xc2\xa0", 2) == 0       ? 2
                             : strncmp(at, "\xe2\x80\xaf", 3) == 0 ? 3
                                                                   : 0;

        *to++ = space > 0 ? ' ' : *at;
        at += space > 0 ? space : 1;
    }
    while (to > cell && strchr(" \t\r\n", to[-1]) != NULL) to--;
    *to = '\0';
    return cell + strspn(cell, " \t\r\n");
}

/* Reads one line. Its count excludes the empty cells at the end; *ret_all includes them. */
static struct table_row read_row(struct cursor *cursor, uint32_t *ret_all)
{
    struct reader *reader = cursor->reader;
    struct table_row row = {.line = cursor->line};
    bool more = true;

    for (*ret_all = 0; more && reader->err == TALLY_OK;) {
        char *cell = cursor->to;

        cursor->at += strspn(cursor->at, " ");
        if (*cursor->at == '"') copy_quoted(cursor);
        while (!ends_cell(cursor)) *cursor->to++ = *cursor->at++;
        *cursor->to++ = '\0';
        const char *text = tidy(cell);

        READER_APPEND(reader, row.cells, *ret_all, text);
        if (text[0] != '\0') row.count = *ret_all;
        more = *cursor->at == cursor->separator;
        cursor->at += more ? 1 : 0;
    }
    cursor->at += strspn(cursor->at, "\r") > 0 ? 1 : 0;
    cursor->at += *cursor->at == '\n' ? 1 : 0;
    cursor->line++;
    return row;
}

/* Some programs omit the empty cells at the end of a row. If the file ends within the row, it
 * may be truncated, so the last value is not used either. */
static void fill_row(struct reader *reader, struct table_row *row, uint32_t *all,
                     uint32_t width, bool is_cut)
{
    if (is_cut && *all > 1) row->cells[*all - 1] = "";
    while (*all < width && reader->err == TALLY_OK) READER_APPEND(reader, row->cells, *all, "");
}

/* Adds a row below the header, or replaces a header that turns out to be a title. */
static void add_row(struct reader *reader, struct table *table, struct table_row row,
                    uint32_t all, bool titled, bool is_cut)
{
    if (table->count == 1 && table->rows[0].count == 1 && (titled || row.count > 1) &&
        (row.cells[0][0] == '\0' || !number_parse(row.cells[0]).valid))
        table->count = 0;
    const uint32_t width = table->count == 0 ? row.count : table->rows[0].count;

    /* A footnote, such as "* fewer than 10 people", explains a gap. */
    if (reader->allows_gaps && table->count > 1 && all < width && row.count == 1 &&
        (strchr("*<", row.cells[0][0]) != NULL || strncasecmp(row.cells[0], "note", 4) == 0))
        return;
    if (reader->allows_gaps && all < width) fill_row(reader, &row, &all, width, is_cut);
    if (table->count > 0 && (row.count > width || all < width))
        reader_fail(reader, TALLY_E_INVALID, "line %u has %u cells, but line %u has %u%s",
                    row.line, all, table->rows[0].line, width,
                    all > width && table->separator == ','
                        ? "; put quotes around names and numbers that contain a comma"
                        : "");
    row.count = width;
    READER_APPEND(reader, table->rows, table->count, row);
}

struct table csv_split(struct reader *reader, struct bytes text, bool titled)
{
    struct cursor cursor = {.reader = reader, .at = (const char *)text.data, .line = 1};
    const char *hint = cursor.at + (*cursor.at == '"' ? 1 : 0);
    struct table table = {0};

    if (reader->err != TALLY_OK) return table;
    cursor.to = reader_allocated(reader, arena_alloc(reader->arena, text.size + 1));
    if (strncasecmp(hint, "sep=", 4) == 0 && hint[4] != '\0' && strchr(separators, hint[4])) {
        cursor.separator = hint[4];
        cursor.at += strcspn(cursor.at, "\r\n");
    } else {
        cursor.separator = find_separator(cursor.at);
    }
    table.separator = cursor.separator;
    while (reader->err == TALLY_OK && *cursor.at != '\0') {
        uint32_t all = 0;
        const struct table_row row = read_row(&cursor, &all);

        if (row.count == 0 || (table.count == 0 && strncmp(row.cells[0], "# ", 2) == 0))
            continue;
        add_row(reader, &table, row, all, titled, strchr("\r\n", cursor.at[-1]) == NULL);
    }
    return table;
}

/* ---- signs of an incomplete run in a malformed table ----------------------------------- */

/* Splits each line by itself, whatever its width and its quotes are. The first row is the
 * header, which has at least two cells and is not a comment. */
static struct table split_lines(struct reader *reader, struct bytes text)
{
    char *copy = reader_allocated(reader, (void *)arena_copy(reader->arena, text).data);
    struct cursor cursor = {.reader = reader,
                            .to = reader_zalloc(reader, text.size + 1, 1),
                            .separator = find_separator((const char *)text.data)};
    struct table table = {0};

    for (size_t at = 0; reader->err == TALLY_OK && at < text.size; at++) {
        uint32_t all = 0;

        cursor.at = copy + at;
        at += strcspn(cursor.at, "\r\n");
        copy[at] = '\0';
        if (strchr(cursor.at, cursor.separator) == NULL) continue;
        const struct table_row row = read_row(&cursor, &all);

        if (reader->err == TALLY_E_INVALID) reader->err = TALLY_OK;
        if (table.count > 0 || (row.count > 1 && strncmp(row.cells[0], "# ", 2) != 0))
            READER_APPEND(reader, table.rows, table.count, row);
    }
    return table;
}

/* Names and values that begin with "status,error" also read as a table of the metric "error".
 * They are one if the first column holds states of runs, or if the header is "state,error",
 * because metrics are often grouped by state. */
static const char *sign_in_header(struct reader *reader, const struct table *table)
{
    const struct table_row *header = table->rows;
    struct plain_states states = {0};

    if (header->count < 2) return NULL;
    if (reader_word_in("state", header->cells[0]) && reader_word_in("error", header->cells[1]))
        return NULL;
    for (uint32_t i = 1; i < table->count; i++)
        plain_add_state(&states, table->rows[i].cells[0]);
    return states.of_runs ? NULL : plain_sign(reader, header->cells[0], header->cells[1]);
}

/* The name of a value is the title of its column, the first cell of its row, or the cell
 * before it in a column of metric names. */
static const char *find_sign(struct reader *reader, const struct table *table)
{
    const struct table_row *header = table->rows, *end = table->rows + table->count;
    struct plain_states *states = reader_zalloc(reader, header->count, sizeof *states);
    const char *sign = sign_in_header(reader, table);
    /* In a column with another title, "limit" may be a category of the data. */
    const bool has_names = reader_word_in(METRIC_TITLES " name key", header->cells[0]);

    if (states == NULL) return sign;
    for (const struct table_row *row = header + 1; row < end; row++)
        for (uint32_t i = 0; i < row->count && i < header->count; i++)
            plain_add_state(&states[i], row->cells[i]);
    for (const struct table_row *row = header + 1; row < end; row++) {
        for (uint32_t i = 0; sign == NULL && i < row->count; i++) {
            const char *cell = row->cells[i];

            if (i < header->count)
                sign = plain_row_sign(reader, header->cells[i], cell, states[i]);
            if (sign == NULL && (has_names || !reader_word_in("limit", row->cells[0])))
                sign = plain_sign(reader, row->cells[0], cell);
            if (sign == NULL && i > 0 && i <= header->count &&
                reader_word_in(METRIC_TITLES, header->cells[i - 1]))
                sign = plain_sign(reader, row->cells[i - 1], cell);
        }
    }
    return sign;
}

static const char *sign_in_text(struct reader *reader, struct bytes text)
{
    struct results unused = {0};
    struct reader search = {.arena = reader->arena, .results = &unused};
    const struct table lines = split_lines(&search, text);
    const char *sign =
        search.err != TALLY_OK || lines.count == 0 ? NULL : find_sign(&search, &lines);

    return search.err == TALLY_OK ? sign : "it has too many cells to check";
}

void csv_read(struct reader *reader, struct bytes text)
{
    struct results *results = reader->results;
    const struct table table = csv_split(reader, text, true);
    bool has_values = false;

    if (reader->err == TALLY_OK && table.count > 0 && !sklearn_read_table(reader, &table) &&
        !lightning_read(reader, &table)) {
        attributes_read(reader, &table, "");
        plain_interpret(reader);
    }
    if (results->incomplete != NULL) return;
    for (uint32_t i = 0; reader->err == TALLY_OK && i < results->tasks_count; i++)
        has_values |= results->tasks[i].metrics_count > 0;
    if (!has_values)
        results->incomplete = sign_in_text(reader, text);
    else if (table.count > 0 && table.rows[0].count == 2)
        results->incomplete = sign_in_header(reader, &table);
    for (uint32_t i = 0; has_values && i < results->tasks_count; i++)
        if (results->tasks[i].incomplete == NULL)
            results->tasks[i].incomplete = results->incomplete;
}
