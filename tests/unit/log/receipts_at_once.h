/* Takes the place of src/log/receipt_writer.c. Its thread skips receipts by chance, and crash points need the
 * same operations in each run. */
#ifndef TIERKV_TESTS_LOG_RECEIPTS_AT_ONCE_H
#define TIERKV_TESTS_LOG_RECEIPTS_AT_ONCE_H

#include "base/file.h"
#include "log/receipt_writer.h"

#include <stdlib.h>

struct receipt_writer {
    int folder;
    const char *name;
    uint64_t offset;
};

struct receipt_writer *receipt_writer_new(int folder, const char *name, uint64_t offset)
{
    struct receipt_writer *writer = malloc(sizeof(*writer));
    if (writer != NULL) {
        *writer = (struct receipt_writer){folder, name, offset};
    }
    return writer;
}

void receipt_writer_free(struct receipt_writer *writer)
{
    free(writer);
}

void receipt_writer_give(struct receipt_writer *writer, const void *bytes, size_t n)
{
    const int fd = file_open(writer->folder, writer->name, O_WRONLY, 0);
    if (fd >= 0) {
        (void)file_close(fd, file_write(fd, bytes, n, writer->offset));
    }
}

#endif
