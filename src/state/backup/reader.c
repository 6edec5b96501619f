/* Reads a backup sequentially, and verifies and decompresses each of its parts. */
#include "state/backup/reader.h"

#include "base/file.h"
#include "base/number.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define STORED_BYTES_MAX ZSTD_COMPRESSBOUND(BACKUP_PART_BYTES)

static int fail(struct backup_reader *reader, const char *text)
{
    snprintf(reader->error_text, sizeof(reader->error_text), "%s", text);
    return -1;
}

static int fail_errno(struct backup_reader *reader)
{
    snprintf(reader->error_text, sizeof(reader->error_text), "cannot be read: %s", strerror(errno));
    return -1;
}

int backup_reader_open(struct backup_reader *reader, int fd)
{
    unsigned char head[BACKUP_HEAD_BYTES] = {0};
    *reader = (struct backup_reader){.fd = fd};
    ssize_t n = file_read(fd, head, sizeof(head), FILE_STREAM);
    if (n < 0) {
        return fail_errno(reader);
    }
    if (n == 0) {
        return fail(reader, "is empty");
    }
    const char *wrong = backup_head_decode(head, &reader->head);
    if (wrong != NULL) {
        return fail(reader, wrong);
    }
    reader->bytes = BACKUP_HEAD_BYTES;
    reader->memory = malloc(STORED_BYTES_MAX + BACKUP_PART_BYTES);
    reader->decompressor = ZSTD_createDCtx();
    if (reader->memory == NULL || reader->decompressor == NULL) {
        return fail(reader, "cannot be read: out of memory");
    }
    return 0;
}

void backup_reader_close(struct backup_reader *reader)
{
    free(reader->memory);
    ZSTD_freeDCtx(reader->decompressor);
    reader->memory = NULL;
    reader->decompressor = NULL;
}

static int fail_part(struct backup_reader *reader, const char *how)
{
    snprintf(reader->error_text, sizeof(reader->error_text), "%s after %llu bytes", how,
             (unsigned long long)reader->bytes);
    return -1;
}

int backup_reader_next(struct backup_reader *reader)
{
    unsigned char bytes[BACKUP_PART_HEAD_BYTES];
    struct backup_part_head head = {0};
    if (reader->ended) {
        return 0;
    }
    ssize_t n = file_read(reader->fd, bytes, sizeof(bytes), FILE_STREAM);
    if (n == sizeof(bytes) && !backup_part_decode(bytes, reader->parts, &head)) {
        return fail_part(reader, "is damaged");
    }
    if (n == sizeof(bytes)) {
        n = file_read(reader->fd, reader->memory, head.stored_bytes, FILE_STREAM);
        n = n == (ssize_t)head.stored_bytes ? (ssize_t)sizeof(bytes) : n < 0 ? -1 : 0;
    }
    if (n < 0) {
        return fail_errno(reader);
    }
    if (n < (ssize_t)sizeof(bytes)) {
        return fail_part(reader, "is cut off");
    }
    unsigned char *plain = reader->memory + STORED_BYTES_MAX;
    if (!backup_part_holds(reader->head.id, &head, reader->memory) ||
        (head.stored_bytes > 0 &&
         ZSTD_decompressDCtx(reader->decompressor, plain, BACKUP_PART_BYTES, reader->memory,
                             head.stored_bytes) != head.plain_bytes)) {
        return fail_part(reader, "is damaged");
    }
    reader->plain = plain;
    reader->n = head.plain_bytes;
    reader->at = 0;
    reader->bytes += sizeof(bytes) + head.stored_bytes;
    reader->plain_bytes += head.plain_bytes;
    reader->ended = head.plain_bytes == 0;
    reader->parts += reader->ended ? 0 : 1;
    return !reader->ended;
}

void backup_reader_appendix(struct backup_reader *reader)
{
    reader->ended = false;
    reader->parts++;
}

int backup_reader_finish(struct backup_reader *reader)
{
    char more;
    const ssize_t n = file_read(reader->fd, &more, 1, FILE_STREAM);
    if (n < 0) {
        return fail_errno(reader);
    }
    if (n > 0) {
        return fail(reader, "has something behind its end");
    }
    return 0;
}

int backup_reader_source(void *context, void *bytes, size_t n)
{
    struct backup_reader *reader = context;
    for (size_t done = 0; done < n;) {
        if (reader->at == reader->n) {
            int rv = backup_reader_next(reader);
            if (rv == 0) {
                fail(reader, "is damaged: its state is incomplete");
            }
            if (rv <= 0) {
                return BACKUP_READER_FAILED;
            }
        }
        const size_t piece = number_min(reader->n - reader->at, n - done);
        memcpy((char *)bytes + done, reader->plain + reader->at, piece);
        reader->at += piece;
        done += piece;
    }
    return 0;
}
