/* The format of the warm index (warm/private.h lists them): reads and writes the row that names
 * it. That row has FORMAT_MAGIC in 8 bytes, and then the number in 8 more.
 */
#include "base/bytes.h"
#include "base/damage_site.h"
#include "warm/lmdb/layout.h"
#include "warm/private.h"

#include <string.h>

#define FORMAT_MAGIC     "TKVWARM"
#define FORMAT_ROW_BYTES 16
#define CONVERTED_KEY    "columns"

int warm_format_put(const struct warm *warm, MDB_txn *txn, uint64_t format)
{
    unsigned char row[FORMAT_ROW_BYTES] = FORMAT_MAGIC;
    bytes_little_endian_put(row + 8, format, 8);
    return warm_meta_put(txn, warm->meta, WARM_META_FORMAT, row, sizeof(row));
}

int warm_format_get(const struct warm *warm, MDB_txn *txn, uint64_t *ret_format)
{
    MDB_val found;
    const int rc = warm_meta_get(txn, warm->meta, WARM_META_FORMAT, &found);
    if (rc != 0) {
        return warm_error(warm_required(rc));
    }
    const unsigned char *row = found.mv_data;
    if (found.mv_size != FORMAT_ROW_BYTES || memcmp(row, FORMAT_MAGIC, 8) != 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    uint64_t format = bytes_little_endian_get(row + 8, 8);
    if (format < WARM_FORMAT_PLAIN || format > WARM_FORMAT_DENSE) {
        return TIERS_VERSION;
    }
    *ret_format = format;
    return 0;
}

int warm_converted_put(const struct warm *warm, MDB_txn *txn)
{
    return warm_meta_put(txn, warm->meta, CONVERTED_KEY, "", 0);
}

bool warm_converted_get(const struct warm *warm, MDB_txn *txn)
{
    MDB_val row;
    return warm_meta_get(txn, warm->meta, CONVERTED_KEY, &row) == 0;
}
