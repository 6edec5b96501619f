/* The text that libCacheSim's tracePrint makes of a trace, and in which it publishes a sample of
 * Twitter's traces:
 *
 *   # time, object, size, next_access_vtime
 *   0, 13053225291711363978, 737, 13
 *
 * It gives the same records as oracleGeneral: all are reads, and those of size 0 are skipped. */
#include "tierbench/trace/formats/times.h"

enum { TIME, OBJECT, SIZE, N_COLUMNS };

struct libcachesim {
    struct fields fields;
    size_t n_fields;
};

/* Returns the number of columns, or 0 if the file does not begin with such a header. */
static size_t count_columns(struct text head)
{
    struct fields fields;

    if (!text_begins(head, "#")) {
        return 0;
    }
    head = text_from(head, head.bytes + 1);
    (void)fields_split(text_take_line(&head), ',', &fields);
    bool known = fields.n >= N_COLUMNS && text_is(text_trim(fields.at[TIME]), "time") &&
                 text_is(text_trim(fields.at[OBJECT]), "object") &&
                 text_is(text_trim(fields.at[SIZE]), "size");
    return known ? fields.n : 0;
}

/* Whether the file has this format. Checks the first row too, because a file that was converted to
 * a plain trace may still have the header comment. */
static bool libcachesim_recognises(struct text head)
{
    struct sample sample;
    struct fields fields;

    if (count_columns(head) == 0) {
        return false;
    }
    sample_take(head, &sample);
    if (sample.n == 0) {
        return true;
    }
    (void)fields_split(sample.lines[0], ',', &fields);
    return fields.n >= N_COLUMNS && text_is_number(text_trim(fields.at[SIZE]));
}

static int libcachesim_start(struct parser *parser)
{
    struct libcachesim *state = parser->state;
    size_t n = count_columns(parser_window(parser));

    state->n_fields = n > 0 ? n : N_COLUMNS;
    return 0;
}

/* Trims a field, with a fast path for the one blank that follows each comma. */
ALWAYS_INLINE struct text field_trim(struct text field)
{
    return text_trim(text_from(field, field.bytes + text_begins(field, " ")));
}

ALWAYS_INLINE int libcachesim_parse(struct parser *parser, struct trace_record *record)
{
    struct libcachesim *state = parser->state;
    const struct text *at = state->fields.at;

    (void)fields_split(parser->line, ',', &state->fields);
    if (state->fields.n < state->n_fields) {
        return line_refuse(parser, "the line has too few fields");
    }
    struct text object = field_trim(at[OBJECT]);
    uint64_t number;
    *record = (struct trace_record){
        .key_hash = number_parse(object, &number) ? hash_of_number(number) : hash_of_text(object),
        .op = 'r',
        .sized = true};
    if (!time_parse(text_trim(at[TIME]), UNIT_S, &record->time_us)) {
        return line_refuse(parser, "the time is not a number");
    }
    if (!number_parse_32(field_trim(at[SIZE]), &record->size)) {
        return line_refuse(parser, "the size is not a number below 2^32");
    }
    if (object.length == 0) {
        return line_refuse(parser, "no key");
    }
    return record->size > 0;
}

static long libcachesim_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    return lines_read(parser, ret_records, n, libcachesim_parse);
}

const struct trace_format format_libcachesim = {
    .name = "libcachesim",
    .state_bytes = sizeof(struct libcachesim),
    .traits = {.sizes = true, .times = true},
    .recognises = libcachesim_recognises,
    .start = libcachesim_start,
    .read = libcachesim_read,
};
