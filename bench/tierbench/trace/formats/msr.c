/* The block traces of MSR Cambridge (Narayanan, Donnelly, Rowstron 2008), with or without a header:
 *
 *   Timestamp,Hostname,DiskNumber,Type,Offset,Size,ResponseTime
 *
 * Times are ticks of 100 ns since 1601. As in libCacheSim, a request is one object: its offset is
 * the key, and it is not split into blocks. The offsets of different disks are different keys. */
#include "tierbench/trace/formats/values.h"

#define TICKS_BEFORE_1970 116444736000000000u

enum { TIMESTAMP, HOSTNAME, DISK, TYPE, OFFSET, SIZE, RESPONSE_TIME, N_COLUMNS };

struct msr {
    struct op_memo ops;
    struct fields fields;
};

static char msr_op(struct text text)
{
    return text_is(text, "Read") ? 'r' : text_is(text, "Write") ? 'w' : 0;
}

/* Parses a line into the record. Returns NULL, or an error message. */
ALWAYS_INLINE const char *msr_convert(struct msr *msr, struct text line,
                                      struct trace_record *record)
{
    const struct text *at = msr->fields.at;
    uint64_t ticks, disk, offset;

    (void)fields_split(line, ',', &msr->fields);
    if (msr->fields.n != N_COLUMNS || at[RESPONSE_TIME].length == 0) {
        return "an MSR trace has seven fields on each line";
    }
    if (!number_parse(at[TIMESTAMP], &ticks)) {
        return "the time is not a number";
    }
    if (!number_parse(at[DISK], &disk) || !number_parse(at[OFFSET], &offset)) {
        return "the disk or the offset is not a number";
    }
    if ((record->op = op_parse(&msr->ops, at[TYPE], msr_op)) == 0) {
        return "the type must be Read or Write";
    }
    if (!number_parse_32(at[SIZE], &record->size)) {
        return "the size is not a number below 2^32";
    }
    record->key_hash = hash_of_number(hash_of_number(hash_of_text(at[HOSTNAME]) + disk) + offset);
    record->time_us = (ticks < TICKS_BEFORE_1970 ? ticks : ticks - TICKS_BEFORE_1970) / 10;
    record->ttl_us = 0;
    record->sized = true;
    return NULL;
}

static bool is_header(struct text line)
{
    return text_has(line, "Timestamp,Hostname,Disk");
}

static bool msr_recognises(struct text head)
{
    struct msr msr = {0};
    struct trace_record record;
    struct sample sample;

    sample_take(head, &sample);
    return sample.n > 0 &&
           (is_header(sample.lines[0]) || msr_convert(&msr, sample.lines[0], &record) == NULL);
}

ALWAYS_INLINE int msr_parse(struct parser *parser, struct trace_record *record)
{
    const char *why = msr_convert(parser->state, parser->line, record);

    if (why == NULL) {
        return 1;
    }
    if (is_header(parser->line)) {
        return 0;
    }
    return line_refuse(parser, why);
}

static long msr_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    return lines_read(parser, ret_records, n, msr_parse);
}

const struct trace_format format_msr = {
    .name = "msr",
    .state_bytes = sizeof(struct msr),
    .traits = {.sizes = true, .ops = true, .times = true},
    .recognises = msr_recognises,
    .read = msr_read,
};
