/* Makes the parts of a backup out of its plain bytes. One thread; no I/O. */
#ifndef TIERKV_STATE_BACKUP_PACKER_H
#define TIERKV_STATE_BACKUP_PACKER_H

#include "state/backup/format.h"

#define BACKUP_PACKER_NO_MEMORY -1001

/* Takes over a part, which comes from malloc. 0, or a negative code that ends the packing. */
typedef int (*backup_packer_give)(void *context, unsigned char *bytes, size_t n);

struct backup_packer {
    uint64_t id;
    uint32_t number; /* Of the next part */
    backup_packer_give give;
    void *context;
    unsigned char *plain;
    size_t n;
    struct ZSTD_CCtx_s *compressor;
};

/* Begins with this part. 0 or BACKUP_PACKER_NO_MEMORY. Call backup_packer_close in any case. */
int backup_packer_open(struct backup_packer *packer, uint64_t id, uint32_t number,
                       backup_packer_give give, void *context);
void backup_packer_close(struct backup_packer *packer);
/* `context` is the packer. 0, the code of `give`, or BACKUP_PACKER_NO_MEMORY. */
int backup_packer_put(void *context, const void *bytes, size_t n);
/* Gives the rest, and the end. */
int backup_packer_end(struct backup_packer *packer);

#endif
