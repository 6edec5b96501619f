/* Reads a backup from a file or a pipe, and verifies each part. A reader belongs to one thread. */
#ifndef TIERKV_STATE_BACKUP_READER_H
#define TIERKV_STATE_BACKUP_READER_H

#include "state/backup/format.h"

#include <sys/types.h>

struct backup_reader {
    struct backup_head head;
    uint32_t parts;       /* Number of parts read so far */
    uint64_t bytes;       /* File offset of the end of the last complete part */
    uint64_t plain_bytes; /* Uncompressed size of all parts read so far */
    /* The reader has reached an empty part, which marks the end of a section. The first section is
     * the node's state. An optional appendix follows: see backup_reader_appendix(). */
    bool ended;
    /* Why the last call failed: "is …" or "cannot …", to print after the name of the file. */
    char error_text[160];

    int fd;                /* The input. The caller closes it */
    unsigned char *memory; /* Buffer for one part: compressed bytes, then uncompressed bytes */
    const unsigned char *plain;
    size_t n, at; /* Size of `plain`, and the read offset in it */
    struct ZSTD_DCtx_s *decompressor;
};

/* Initialises the reader, and reads the file header. Returns 0, or -1 with error_text set. Call
 * backup_reader_close even after a failure. */
int backup_reader_open(struct backup_reader *reader, int fd);
void backup_reader_close(struct backup_reader *reader);

/* Reads the next part. Returns 1 on success, 0 at the end marker, or -1 with error_text set. */
int backup_reader_next(struct backup_reader *reader);
/* Lets the reader continue after the end of the state. Call it if the file header says that an
 * appendix follows: earlier versions of keys, or the history. */
void backup_reader_appendix(struct backup_reader *reader);
/* Checks that the file has no bytes after the end of the backup. Returns 0, or -1 with error_text
 * set. */
int backup_reader_finish(struct backup_reader *reader);
/* backup_reader_source() reads exactly `n` uncompressed bytes. It supplies the saved state to the
 * storage engine when a backup is restored or checked; `context` is the reader. Returns 0, or
 * BACKUP_READER_FAILED with error_text set. */
#define BACKUP_READER_FAILED -1000
int backup_reader_source(void *context, void *bytes, size_t n);

#endif
