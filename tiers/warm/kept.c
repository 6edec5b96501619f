/* Counts the earlier versions of keys that the index keeps (tiers/kept.h). The row "kept" of the
 * tree "meta" stores the fields of struct warm_kept, as a row of numbers (warm/row.h). */
#include "base/damage_site.h"
#include "base/number.h"
#include "warm/block/item.h"
#include "warm/private.h"

#define META_KEPT "kept"
#define NUMBERS   (sizeof(struct warm_kept) / sizeof(uint64_t))

struct warm_kept warm_kept_totals(struct warm *warm)
{
    pthread_mutex_lock(&warm->mutex);
    const struct warm_kept totals = warm->kept;
    pthread_mutex_unlock(&warm->mutex);
    return totals;
}

const struct warm_kept *warm_kept_changed(const struct warm_write *write)
{
    return &write->kept;
}

void warm_kept_lose(struct warm_write *write, uint64_t until)
{
    write->kept.lost_until = number_max(write->kept.lost_until, until);
}

void warm_kept_count(struct warm_write *write, size_t key_len, const struct warm_item *item,
                     int sign)
{
    struct warm_kept *kept = &write->kept;
    kept->n += (uint64_t)sign;
    kept->n_cold += item->cold ? (uint64_t)sign : 0;
    kept->bytes += (uint64_t)sign * (item->cold ? cold_share(&item->location, item->value_len)
                                                : warm_stored_len(item));
    kept->index_bytes += (uint64_t)sign * (key_len + warm_item_size(item));
    kept->until_max = number_max(kept->until_max, item->until);
}

int warm_kept_put(const struct warm_kept *kept, MDB_txn *txn, MDB_dbi meta)
{
    uint64_t numbers[NUMBERS];
    memcpy(numbers, kept, sizeof(numbers));
    return warm_meta_numbers_put(txn, meta, META_KEPT, numbers, NUMBERS);
}

int warm_kept_load(struct warm *warm, MDB_txn *txn)
{
    uint64_t numbers[NUMBERS] = {0};
    int error = 0;
    if (warm->format >= WARM_FORMAT_KEPT) {
        error = warm_meta_numbers_get(txn, warm->meta, META_KEPT, numbers, NUMBERS);
    }
    memcpy(&warm->kept, numbers, sizeof(numbers));
    warm->runs->has_kept = warm->kept.n_cold > 0;
    if (error == TIERS_NOT_FOUND) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return error;
}
