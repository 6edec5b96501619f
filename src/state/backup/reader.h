/* Reads a backup from anywhere, part by part, and checks each one. One thread. */
#ifndef TIERKV_STATE_BACKUP_READER_H
#define TIERKV_STATE_BACKUP_READER_H

#include "state/backup/format.h"

#include <sys/types.h>

struct backup_reader {
    struct backup_head head;
    uint32_t parts;       /* Read so far */
    uint64_t bytes;       /* Of the file: up to the end of the last whole part */
    uint64_t plain_bytes; /* Of all parts so far */
    bool ended; /* The state is complete; after backup_reader_appendix, the whole backup */
    /* Why the last call failed, to follow the name of the file: "is …" or "cannot …" */
    char error_text[160];

    int fd;                /* Borrowed */
    unsigned char *memory; /* Stored bytes, then plain ones */
    const unsigned char *plain;
    size_t n, at; /* Of the part in memory */
    struct ZSTD_DCtx_s *decompressor;
};

/* Reads the head. 0, or -1: see error_text. Call backup_reader_close in any case. */
int backup_reader_open(struct backup_reader *reader, int fd);
void backup_reader_close(struct backup_reader *reader);

/* Reads the next part. 1; 0: the backup has ended; -1: see error_text. */
int backup_reader_next(struct backup_reader *reader);
/* Once the state has ended: goes on with the former keys or the history, if the head says that they follow. */
void backup_reader_appendix(struct backup_reader *reader);
/* Once the backup has ended: 0 if the file ends there, too; or -1: see error_text. */
int backup_reader_finish(struct backup_reader *reader);
/* For tiers_checkpoint_install. `context` is the reader. 0, or BACKUP_READER_FAILED: see error_text. */
#define BACKUP_READER_FAILED -1000
int backup_reader_source(void *context, void *bytes, size_t n);

#endif
