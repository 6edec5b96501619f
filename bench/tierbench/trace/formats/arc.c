/* The traces of the paper on ARC (.lis): `START COUNT IGNORED NUMBER` on each line. It stands for
 * reads of COUNT blocks from START on. NUMBER counts the lines, or is always 0. */
#include "tierbench/trace/formats/values.h"

enum { START, COUNT, IGNORED, NUMBER, N_COLUMNS };

ALWAYS_INLINE bool arc_split(struct text line, uint64_t ret_numbers[N_COLUMNS])
{
    struct fields fields;

    if (!fields_split_words(line, &fields) || fields.n != N_COLUMNS) {
        return false;
    }
    for (size_t i = 0; i < N_COLUMNS; i++) {
        if (!number_parse(fields.at[i], &ret_numbers[i])) {
            return false;
        }
    }
    return true;
}

/* Whether the file looks like an ARC trace. Other files have four numbers per line too. So IGNORED
 * and NUMBER must begin at 0, as in the published traces, or NUMBER must count up, as in an
 * excerpt. */
static bool arc_recognises(struct text head)
{
    struct sample sample;
    uint64_t first[N_COLUMNS], numbers[N_COLUMNS];
    size_t n_counted = 0, n_zeros = 0;

    sample_take(head, &sample);
    if (sample.n == 0 || !arc_split(sample.lines[0], first) || first[COUNT] == 0) {
        return false;
    }
    for (size_t i = 1; i < sample.n && arc_split(sample.lines[i], numbers); i++) {
        n_counted += numbers[NUMBER] == first[NUMBER] + i;
        n_zeros += numbers[NUMBER] == 0 && numbers[IGNORED] == 0;
    }
    return (first[IGNORED] == 0 && first[NUMBER] == 0 &&
            (sample.n < 3 || n_zeros + n_counted > 0)) ||
           n_counted >= (sample.n + 1) / 2;
}

ALWAYS_INLINE int arc_parse(struct parser *parser, struct trace_record *record)
{
    uint64_t numbers[N_COLUMNS];

    if (!arc_split(parser->line, numbers)) {
        return line_refuse(parser, "an ARC trace has four numbers on each line");
    }
    if (numbers[COUNT] > EXPANSION_MAX) {
        return line_refuse(parser, "the line stands for more than 10 million blocks");
    }
    if (numbers[COUNT] == 0) {
        return 0;
    }
    *record =
        (struct trace_record){.key_hash = hash_of_number(numbers[START]), .size = 1, .op = 'r'};
    parser->expansion = (struct expansion){
        .record = *record, .left = numbers[COUNT] - 1, .counts = true, .key = numbers[START] + 1};
    return 1;
}

static long arc_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    return lines_read(parser, ret_records, n, arc_parse);
}

const struct trace_format format_arc = {
    .name = "arc",
    .recognises = arc_recognises,
    .read = arc_read,
};
