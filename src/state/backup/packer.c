/* Cuts the contents of a backup into parts, compresses each part, and passes it to a callback. */
#include "state/backup/packer.h"

#include "base/number.h"

#include <stdlib.h>
#include <string.h>
#include <zstd.h>

/* Use a fast level. Most values are compressed already, and zstd's level 3 takes twice as long on
 * such data. */
#define LEVEL_ZSTD 1

int backup_packer_open(struct backup_packer *packer, uint64_t id, uint32_t number,
                       backup_packer_give give, void *context)
{
    *packer = (struct backup_packer){.id = id,
                                     .number = number,
                                     .give = give,
                                     .context = context,
                                     .plain = malloc(BACKUP_PART_BYTES),
                                     .compressor = ZSTD_createCCtx()};
    return packer->plain != NULL && packer->compressor != NULL ? 0 : BACKUP_PACKER_NO_MEMORY;
}

void backup_packer_close(struct backup_packer *packer)
{
    free(packer->plain);
    ZSTD_freeCCtx(packer->compressor);
}

/* Compresses the buffered bytes into one part, and passes it to the callback. An empty buffer
 * yields the empty part that marks the end. */
static int emit_part(struct backup_packer *packer)
{
    size_t capacity = ZSTD_compressBound(packer->n), stored = 0;
    unsigned char *bytes = malloc(BACKUP_PART_HEAD_BYTES + capacity);
    if (bytes == NULL) {
        return BACKUP_PACKER_NO_MEMORY;
    }
    unsigned char *out = bytes + BACKUP_PART_HEAD_BYTES;
    if (packer->n > 0) {
        stored = ZSTD_compressCCtx(packer->compressor, out, capacity, packer->plain, packer->n,
                                   LEVEL_ZSTD);
    }
    if (ZSTD_isError(stored)) {
        free(bytes);
        return BACKUP_PACKER_NO_MEMORY;
    }
    backup_part_encode(packer->id, packer->number++, packer->n, out, stored, bytes);
    packer->n = 0;
    return packer->give(packer->context, bytes, BACKUP_PART_HEAD_BYTES + stored);
}

int backup_packer_put(void *context, const void *bytes, size_t n)
{
    struct backup_packer *packer = context;
    const unsigned char *from = bytes;
    while (n > 0) {
        const size_t piece = number_min(n, BACKUP_PART_BYTES - packer->n);
        memcpy(packer->plain + packer->n, from, piece);
        packer->n += piece;
        from += piece;
        n -= piece;
        if (packer->n == BACKUP_PART_BYTES) {
            const int error = emit_part(packer);
            if (error != 0) {
                return error;
            }
        }
    }
    return 0;
}

int backup_packer_end(struct backup_packer *packer)
{
    if (packer->n > 0) {
        const int error = emit_part(packer);
        if (error != 0) {
            return error;
        }
    }
    return emit_part(packer);
}
