/* Reads and writes the columns of a trace. Each column is an array that spills to a file (spool.h).
 * builder.c fills the columns. */
#include "tierbench/trace/trace.h"

#include "tierbench/trace/spool.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static const size_t value_bytes[TRACE_COLUMNS] = {
    [TRACE_HASHES] = sizeof(uint64_t), [TRACE_SIZES] = sizeof(uint32_t),
    [TRACE_OPS] = sizeof(char),        [TRACE_NUMBERS] = sizeof(uint32_t),
    [TRACE_TIMES] = sizeof(uint64_t),  [TRACE_TTLS] = sizeof(uint64_t),
};

static const void *read_column(const struct trace *trace, enum trace_column column, uint64_t from,
                               size_t n, void *buffer)
{
    return spool_read(trace->columns[column], from * value_bytes[column], n * value_bytes[column],
                      buffer);
}

int trace_view(const struct trace *trace, uint64_t from, uint64_t to, unsigned columns,
               struct trace_block *block, struct trace_view *ret_view)
{
    void *const buffers[TRACE_COLUMNS] = {
        [TRACE_HASHES] = block->hashes,  [TRACE_SIZES] = block->sizes,
        [TRACE_OPS] = block->ops,        [TRACE_NUMBERS] = block->numbers,
        [TRACE_TIMES] = block->times_us, [TRACE_TTLS] = block->ttls_us,
    };
    const void *found[TRACE_COLUMNS] = {0};
    size_t n = to - from < TRACE_BLOCK_REQUESTS ? (size_t)(to - from) : TRACE_BLOCK_REQUESTS;

    for (enum trace_column column = 0; column < TRACE_COLUMNS; column++) {
        if ((columns & 1u << column) == 0 || trace->columns[column] == NULL) {
            continue;
        }
        found[column] = read_column(trace, column, from, n, buffers[column]);
        if (found[column] == NULL) {
            return -errno;
        }
    }
    *ret_view = (struct trace_view){.n = n,
                                    .hashes = found[TRACE_HASHES],
                                    .sizes = found[TRACE_SIZES],
                                    .ops = found[TRACE_OPS],
                                    .numbers = found[TRACE_NUMBERS],
                                    .times_us = found[TRACE_TIMES],
                                    .ttls_us = found[TRACE_TTLS]};
    return 0;
}

int trace_get(const struct trace *trace, enum trace_column column, uint64_t from, size_t n,
              void *ret_values)
{
    const void *values = read_column(trace, column, from, n, ret_values);

    if (values == NULL) {
        return -errno;
    }
    if (values != ret_values) {
        memcpy(ret_values, values, n * value_bytes[column]);
    }
    return 0;
}

int trace_set(struct trace *trace, enum trace_column column, uint64_t from, size_t n,
              const void *values)
{
    return spool_write(trace->columns[column], from * value_bytes[column], values,
                       n * value_bytes[column]);
}

uint64_t trace_time_near_us(const struct trace *trace, uint64_t request)
{
    if (request + 1 >= trace->n_requests) {
        return trace->duration_us;
    }
    return trace->marks_us[request / trace->mark_stride];
}

int trace_keep(struct trace *trace, enum trace_column column, size_t memory_requests)
{
    trace->columns[column] = spool_new(memory_requests * value_bytes[column]);
    return trace->columns[column] != NULL ? 0 : -ENOMEM;
}

void trace_drop(struct trace *trace, enum trace_column column)
{
    spool_free(trace->columns[column]);
    trace->columns[column] = NULL;
}

void trace_close(struct trace *trace)
{
    for (enum trace_column column = 0; column < TRACE_COLUMNS; column++) {
        trace_drop(trace, column);
    }
    memset(trace, 0, sizeof(*trace));
}

void trace_explain(int error, const char *name, char *text, size_t text_size)
{
    if (error == -ENOMEM) {
        snprintf(text, text_size, "%s: out of memory", name);
    } else if (error == -EOVERFLOW) {
        snprintf(text, text_size, "%s: the trace has more than 2^32 keys", name);
    } else {
        snprintf(text, text_size,
                 "%s: a trace of this length needs temporary files in %s: %s (TMPDIR names another "
                 "folder)",
                 name, spool_folder(), strerror(-error));
    }
}
