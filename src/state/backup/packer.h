/* Turns the uncompressed contents of a backup into compressed parts (see format.h). A packer
 * belongs to one thread, and does no I/O. */
#ifndef TIERKV_STATE_BACKUP_PACKER_H
#define TIERKV_STATE_BACKUP_PACKER_H

#include "state/backup/format.h"

#define BACKUP_PACKER_NO_MEMORY -1001

/* Callback that receives a finished part, and must free() it. Returns 0, or a negative code that
 * stops the packing. */
typedef int (*backup_packer_give)(void *context, unsigned char *bytes, size_t n);

struct backup_packer {
    uint64_t id;
    uint32_t number; /* Number of the next part */
    backup_packer_give give;
    void *context;
    unsigned char *plain;
    size_t n;
    struct ZSTD_CCtx_s *compressor;
};

/* Initialises a packer whose first part gets `number`. Returns 0 or BACKUP_PACKER_NO_MEMORY. Call
 * backup_packer_close even after a failure. */
int backup_packer_open(struct backup_packer *packer, uint64_t id, uint32_t number,
                       backup_packer_give give, void *context);
void backup_packer_close(struct backup_packer *packer);
/* Appends bytes, and passes each full part to `give`. `context` is the packer. Returns 0, the error
 * of `give`, or BACKUP_PACKER_NO_MEMORY. */
int backup_packer_put(void *context, const void *bytes, size_t n);
/* Passes the remaining bytes to `give`, and then the empty part that marks the end. */
int backup_packer_end(struct backup_packer *packer);

#endif
