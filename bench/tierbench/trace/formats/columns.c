/* Finds out which column of a CSV trace holds the key, size, operation, time and TTL. The option
 * --columns names or numbers the columns; what it leaves open is guessed from the file's first
 * lines. Titles and comments may precede the header. Without --columns, the header must use
 * standard names such as `key` and `size`; this is called the plain format. */
#include "tierbench/trace/formats/columns.h"

#include "tierbench/trace/formats/table.h"

#include <stdio.h>
#include <strings.h>

#define OPTION_BYTES_MAX 1024
#define TITLES_MAX       8

static const char *const column_names[COLUMNS] = {"key",  "key", "key",  "key",
                                                  "size", "op",  "time", "ttl"};

/* The parts of the parsed --columns option that `struct columns` does not hold. */
struct wish {
    char text[OPTION_BYTES_MAX + INPUT_PADDING_BYTES];
    struct text names[COLUMNS]; /* Empty if the column is absent or given by number */
    bool has_names;
    enum { HEADER_GUESS, HEADER_YES, HEADER_NO } header;
    size_t n_fields_min;
};

char columns_op_of(const struct columns *columns, struct text field)
{
    for (size_t i = 0; i < columns->n_words; i++) {
        if (text_is(field, columns->words[i].text)) {
            return columns->words[i].op;
        }
    }
    return 0;
}

static void columns_clear(struct columns *columns)
{
    *columns = (struct columns){0};
    for (size_t column = 0; column < COLUMNS; column++) {
        columns->at[column] = COLUMN_ABSENT;
    }
}

/* Returns the unit in the suffix of a column name such as time_ms. */
static enum time_unit unit_of_name(struct text name)
{
    const char *bar = memrchr(name.bytes, '_', name.length);

    return bar == NULL ? UNIT_UNKNOWN : time_unit_of(text_from(name, bar + 1));
}

/* Sets the units that are still unknown, by the header or else by the first row. */
static void settle_units(struct columns *columns, struct text first_row)
{
    size_t time = columns->at[COLUMN_TIME], ttl = columns->at[COLUMN_TTL];
    struct fields fields = {0};

    if (columns->header.length > 0) {
        (void)table_split(columns->header, columns->separator, &fields);
    }
    if (columns->time_unit == UNIT_UNKNOWN && time < fields.n) {
        columns->time_unit = unit_of_name(fields.at[time]);
    }
    if (columns->ttl_unit == UNIT_UNKNOWN && ttl < fields.n) {
        columns->ttl_unit = unit_of_name(fields.at[ttl]);
    }
    (void)table_split(first_row, columns->separator, &fields);
    if (columns->time_unit == UNIT_UNKNOWN) {
        columns->time_unit = time < fields.n ? time_unit_guess(fields.at[time]) : UNIT_S;
    }
    columns->ttl_unit = columns->ttl_unit == UNIT_UNKNOWN ? UNIT_S : columns->ttl_unit;
}

/* Whether the line has an unquoted field `key`. That marks the header of a plain trace. */
static bool has_bare_key(struct text line)
{
    struct fields fields;

    (void)fields_split_plain(line, &fields);
    for (size_t i = 0; i < fields.n; i++) {
        if (text_is(text_trim(fields.at[i]), "key")) {
            return true;
        }
    }
    return false;
}

/* Looks for the plain format's column names in a line, and stores their positions. Returns whether
 * the line is a header. */
static bool find_plain_names(struct text line, char separator, struct columns *columns)
{
    static const char *const names[COLUMNS] = {
        [COLUMN_KEY] = "key ",
        [COLUMN_SIZE] = "size ",
        [COLUMN_OP] = "op ",
        [COLUMN_TIME] = ("time timestamp time_s time_ms time_us time_ns timestamp_s timestamp_ms "
                         "timestamp_us timestamp_ns "),
        [COLUMN_TTL] = "ttl ttl_s ttl_ms ",
    };
    struct fields fields;
    bool has_number = false, has_other_name = false;

    if (table_split(line, separator, &fields) == NULL) {
        (void)fields_split_plain(line, &fields);
    }
    columns_clear(columns);
    for (size_t i = 0; i < fields.n; i++) {
        /* Consecutive tabs only align words, so the tab is not the separator. */
        if (separator == '\t' && i > 0 && fields.at[i].length == 0) {
            return false;
        }
        has_number |= begins_with_digit(fields.at[i]);
        for (size_t column = 0; column < COLUMNS; column++) {
            if (names[column] != NULL && text_is_among(text_trim(fields.at[i]), names[column])) {
                columns->at[column] = i;
                has_other_name |= column != COLUMN_KEY;
            }
        }
    }
    columns->separator = separator;
    columns->n_fields = fields.n;
    bool may_be_key = separator == ';' || separator == '|';
    columns->bare = !may_be_key && has_bare_key(line);
    /* Do not mistake a data line that contains the word "key" for a header. Examples: `key|1`,
     * `user;key` and `"key" 5`. */
    return columns->at[COLUMN_KEY] != COLUMN_ABSENT &&
           (columns->bare || (!has_number && (has_other_name || !may_be_key)));
}

/* Drops the time or TTL column of a plain trace if its value in the first row cannot be parsed. */
static void drop_unusable(struct columns *columns, struct text first_row)
{
    size_t time = columns->at[COLUMN_TIME], ttl = columns->at[COLUMN_TTL];
    struct fields fields;
    uint64_t time_us;
    uint64_t ttl_us;

    (void)table_split(first_row, columns->separator, &fields);
    if (time >= fields.n || !time_parse(fields.at[time], columns->time_unit, &time_us)) {
        columns->at[COLUMN_TIME] = COLUMN_ABSENT;
    }
    if (ttl < fields.n && !field_is_missing(fields.at[ttl]) &&
        !ttl_parse(fields.at[ttl], columns->ttl_unit, &ttl_us)) {
        columns->at[COLUMN_TTL] = COLUMN_ABSENT;
    }
}

bool line_is_phrase(struct text line)
{
    struct fields fields;

    (void)fields_split_plain(line, &fields);
    struct text second = fields.n > 1 ? text_trim(fields.at[1]) : (struct text){"", 0};
    return second.length > 0 && !text_is_number(second) && !text_begins(second, "#");
}

/* Whether the header has one column, and each whole line below it is one key. There is one
 * exception: below the unquoted header `key`, lines are split into KEY SIZE OP, unless some line
 * looks like a key of several words. */
static bool has_one_column(const struct columns *columns, const struct sample *sample)
{
    bool one = !columns->bare;

    for (size_t i = 1; i < sample->n; i++) {
        one |= line_is_phrase(sample->lines[i]);
    }
    return one && columns->n_fields == 1;
}

bool columns_of_header(struct text head, struct columns *ret_columns)
{
    struct sample sample;

    sample_take(head, &sample);
    for (const char *separator = ",;\t| "; *separator != '\0' && sample.n > 0; separator++) {
        struct text line = sample.lines[0];
        bool applies = *separator == ' ' ? memchr(line.bytes, ',', line.length) == NULL
                                         : memchr(line.bytes, *separator, line.length) != NULL;
        if (applies && find_plain_names(line, *separator, ret_columns)) {
            ret_columns->header = line;
            ret_columns->skip = line.bytes;
            ret_columns->first_row = sample.lines[sample.n > 1];
            if (has_one_column(ret_columns, &sample)) {
                ret_columns->separator = TABLE_ONE_COLUMN;
            }
            settle_units(ret_columns, ret_columns->first_row);
            drop_unusable(ret_columns, ret_columns->first_row);
            return true;
        }
    }
    return false;
}

/* The take_*() functions below parse one item of --columns. They return NULL, or an error message.
 */

static const char *take_separator(struct text value, struct columns *columns)
{
    static const char *const names[] = {"comma ", "semicolon ; ", "tab ", "bar | ", "blank space "};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (text_is_among(value, names[i])) {
            columns->separator = ",;\t| "[i];
            return NULL;
        }
    }
    return "the separator must be comma, semicolon, tab, bar or blank";
}

static const char *take_word(char op, struct text value, struct columns *columns)
{
    if (columns->n_words == COLUMNS_WORDS_MAX) {
        return "there may be 16 words for operations";
    }
    struct op_word *word = &columns->words[columns->n_words++];
    if (value.length == 0 || value.length >= sizeof(word->text)) {
        return "a word for an operation has 1 to 23 bytes";
    }
    memcpy(word->text, value.bytes, value.length);
    word->op = op;
    return NULL;
}

static const char *take_column(enum column column, struct text value, struct wish *wish,
                               struct columns *columns)
{
    const char *colon = memrchr(value.bytes, ':', value.length);
    uint64_t number;

    if (colon != NULL && (column == COLUMN_TIME || column == COLUMN_TTL)) {
        struct text unit_name = text_from(value, colon + 1);
        enum time_unit unit = time_unit_of(unit_name);
        if (unit == UNIT_UNKNOWN && !text_is_among(unit_name, "iso iso8601 ")) {
            return "the unit must be s, ms, us or ns";
        }
        *(column == COLUMN_TIME ? &columns->time_unit : &columns->ttl_unit) = unit;
        value.length = (size_t)(colon - value.bytes);
    }
    if (value.length == 0) {
        return "the number or name of the column is missing";
    }
    if (!number_parse(value, &number)) {
        wish->names[column] = value;
        wish->has_names = true;
        return NULL;
    }
    if (number == 0 || number > FIELDS_MAX) {
        return "columns count from 1 to 256";
    }
    columns->at[column] = number - 1;
    wish->n_fields_min = number > wish->n_fields_min ? number : wish->n_fields_min;
    return NULL;
}

static bool is_wished(const struct wish *wish, const struct columns *columns, size_t column)
{
    return wish->names[column].length > 0 || columns->at[column] != COLUMN_ABSENT;
}

static const char *take_item(struct text item, struct wish *wish, struct columns *columns)
{
    const char *equals = memchr(item.bytes, '=', item.length);
    const char *why =
        "it must be key, size, op, time, ttl, read, write, delete, header or separator, then =";

    if (equals == NULL) {
        return why;
    }
    struct text name = text_trim((struct text){item.bytes, (size_t)(equals - item.bytes)});
    struct text value = text_trim(text_from(item, equals + 1));
    if (text_is(name, "separator")) {
        return take_separator(value, columns);
    }
    if (text_is_among(name, "read write delete ")) {
        return take_word(op_of_word(name), value, columns);
    }
    if (text_is(name, "header")) {
        wish->header = text_is(value, "yes") ? HEADER_YES : HEADER_NO;
        return text_is_among(value, "yes no ") ? NULL : "header must be yes or no";
    }
    for (enum column column = 0; column < COLUMNS; column++) {
        if (text_is(name, column_names[column])) {
            if (!is_wished(wish, columns, column)) {
                return take_column(column, value, wish, columns);
            }
            why = "it is given too often";
        }
    }
    return why;
}

static int wish_parse(struct parser *parser, struct wish *wish, struct columns *columns)
{
    size_t length = strlen(parser->columns);
    struct fields items = {0};

    if (length > OPTION_BYTES_MAX) {
        return parser_fail(parser, "--columns is longer than %d bytes", OPTION_BYTES_MAX);
    }
    (void)fields_split((struct text){memcpy(wish->text, parser->columns, length), length}, ',',
                       &items);
    for (size_t i = 0; i < items.n; i++) {
        if (items.at[i].length == 0) {
            continue;
        }
        const char *why = take_item(items.at[i], wish, columns);
        if (why != NULL) {
            return parser_fail(parser, "--columns %.*s: %s", (int)items.at[i].length,
                               items.at[i].bytes, why);
        }
    }
    if (wish->has_names && wish->header == HEADER_NO) {
        return parser_fail(parser, "--columns needs numbers, not names, with header=no");
    }
    if (!is_wished(wish, columns, COLUMN_KEY)) {
        return parser_fail(parser, "--columns names no key");
    }
    return 0;
}

/* Looks for the names from --columns in a line. Returns how many are missing, and stores the first
 * missing name in *ret_lacking. */
static size_t match_names(struct text line, const struct wish *wish, struct columns *columns,
                          struct text *ret_lacking)
{
    struct fields fields;
    size_t n_lacking = 0;

    (void)table_split(line, columns->separator, &fields);
    columns->n_fields = fields.n;
    for (size_t column = 0; column < COLUMNS; column++) {
        struct text name = wish->names[column];
        size_t found = COLUMN_ABSENT;
        /* Search twice: first for an exact match, then ignoring case. */
        for (size_t i = 0; i < 2 * fields.n && found == COLUMN_ABSENT && name.length > 0; i++) {
            struct text field = text_trim(fields.at[i % fields.n]);
            if (field.length == name.length &&
                (i < fields.n ? strncmp : strncasecmp)(field.bytes, name.bytes, name.length) == 0) {
                found = i % fields.n;
            }
        }
        if (name.length > 0) {
            columns->at[column] = found;
            if (found == COLUMN_ABSENT && n_lacking++ == 0) {
                *ret_lacking = name;
            }
        }
    }
    return n_lacking;
}

/* Finds the header: the first line with all names from --columns, even if it is a comment. Returns
 * 0 or -1. */
static int find_named_header(struct parser *parser, const struct wish *wish,
                             const struct sample *sample, struct columns *columns)
{
    struct text rest = parser_window(parser), closest = sample->lines[0], lacking = {"", 0};
    size_t n_lacking_min = match_names(closest, wish, columns, &lacking);

    for (size_t i = 0; i < SAMPLE_LINES_MAX && rest.length > 0; i++) {
        struct text line = text_take_line(&rest), name = {"", 0};
        line = text_from(line, line.bytes + text_begins(line, "#"));
        size_t n_lacking = match_names(line, wish, columns, &name);
        if (n_lacking == 0) {
            columns->header = line;
            columns->skip = line.bytes;
            return 0;
        }
        if (n_lacking < n_lacking_min) {
            n_lacking_min = n_lacking;
            closest = line;
            lacking = name;
        }
    }
    char why[160];
    snprintf(why, sizeof(why), "the header has no column %.*s", (int)lacking.length, lacking.bytes);
    line_advance_to(parser, closest.bytes);
    return parser_fail_at_line(parser, why, NULL);
}

static bool is_usual_name_of_keys(struct text field)
{
    return text_is_among(field, "key id object obj_id object_id url uri path name block lbn lba "
                                "offset address page item ");
}

/* Whether the line `first` looks like a header. A header has no numbers and no operation. It also
 * has a word where a number or an operation belongs, or a word above a number of the next line, or
 * a usual name for the key. */
static bool looks_like_header(const struct columns *columns, const struct fields *first,
                              const struct fields *second)
{
    bool has_name = false;

    for (size_t i = 0; i < first->n; i++) {
        struct text field = first->at[i];
        if (begins_with_digit(field) ||
            (i == columns->at[COLUMN_OP] &&
             (op_of_word(field) != 0 || columns_op_of(columns, field) != 0))) {
            return false;
        }
        bool typed =
            i < second->n && i != columns->at[COLUMN_KEY] && begins_with_digit(second->at[i]);
        for (size_t column = COLUMN_SIZE; column < COLUMNS; column++) {
            typed |= columns->at[column] == i;
        }
        has_name |= typed && !field_is_missing(field);
        has_name |= i == columns->at[COLUMN_KEY] && is_usual_name_of_keys(field);
    }
    return has_name;
}

/* Counts the fields that are not empty. */
static size_t count_filled(const struct fields *fields)
{
    size_t n = 0;

    for (size_t i = 0; i < fields->n; i++) {
        n += fields->at[i].length > 0;
    }
    return n;
}

/* Finds the header, if there is one, when --columns gives all columns by number. */
static void guess_header(const struct wish *wish, const struct sample *sample,
                         struct columns *columns)
{
    struct fields first, second = {0};
    size_t i = 0;

    /* Look for the header after any title lines, which have at most one non-empty field. They are
     * skipped only if a header follows. */
    (void)table_split(sample->lines[0], columns->separator, &first);
    while (count_filled(&first) < 2 && i + 1 < sample->n && i < TITLES_MAX) {
        (void)table_split(sample->lines[++i], columns->separator, &first);
    }
    if (count_filled(&first) < 2) {
        i = 0;
        (void)table_split(sample->lines[0], columns->separator, &first);
    }
    if (i + 1 < sample->n) {
        (void)table_split(sample->lines[i + 1], columns->separator, &second);
    }
    columns->n_fields = first.n;
    if (wish->header == HEADER_YES ||
        (wish->header == HEADER_GUESS && looks_like_header(columns, &first, &second))) {
        columns->header = sample->lines[i];
        columns->skip = columns->header.bytes;
    }
}

/* Whether `line`, the first line, is a header whose only column is the key. `guess` is the
 * likeliest separator. */
static bool header_has_one_column(const struct wish *wish, const struct columns *columns,
                                  struct text line, char guess)
{
    struct fields fields;

    for (size_t column = COLUMN_KEY_2; column < COLUMNS; column++) {
        if (is_wished(wish, columns, column)) {
            return false;
        }
    }
    if (wish->n_fields_min > 1 || wish->header == HEADER_NO ||
        table_split(line, TABLE_ONE_COLUMN, &fields) == NULL) {
        return false;
    }
    struct text name = wish->names[COLUMN_KEY], field = fields.at[0];
    if (name.length > 0) {
        return field.length == name.length &&
               strncasecmp(field.bytes, name.bytes, name.length) == 0;
    }
    if (is_usual_name_of_keys(field)) {
        return true;
    }
    /* Any other single word is the header only if --columns says that there is one, and blanks
     * separate the rows' fields. Above rows with another separator, the word is probably a
     * title. */
    (void)table_split(line, ' ', &fields);
    return wish->header == HEADER_YES && guess == ' ' && fields.n == 1;
}

static char choose_separator(const struct parser *parser, const struct wish *wish,
                             const struct sample *sample, const struct columns *columns)
{
    if (parser->separator != 0) {
        return parser->separator;
    }
    char guess = table_guess_separator(sample, wish->n_fields_min);
    return header_has_one_column(wish, columns, sample->lines[0], guess) ? TABLE_ONE_COLUMN : guess;
}

int columns_of_option(struct parser *parser, struct columns *ret_columns)
{
    struct wish wish = {0};
    struct sample sample;

    columns_clear(ret_columns);
    if (wish_parse(parser, &wish, ret_columns) != 0) {
        return -1;
    }
    sample_take(parser_window(parser), &sample);
    if (sample.n == 0) {
        return parser_fail(parser, "the trace is empty: no request is in its first 128 KiB");
    }
    if (ret_columns->separator == 0) {
        ret_columns->separator = choose_separator(parser, &wish, &sample, ret_columns);
    }
    if (!wish.has_names) {
        guess_header(&wish, &sample, ret_columns);
    } else if (find_named_header(parser, &wish, &sample, ret_columns) != 0) {
        return -1;
    }
    size_t first = 0;
    while (first + 1 < sample.n && ret_columns->skip != NULL &&
           sample.lines[first].bytes <= ret_columns->skip) {
        first++;
    }
    ret_columns->first_row = sample.lines[first];
    settle_units(ret_columns, ret_columns->first_row);
    return 0;
}
