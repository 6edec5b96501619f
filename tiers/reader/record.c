/* Makes the record of a value that was read from a disk, and checks it against the index. */
#include "reader/private.h"

#include "hot/entry.h"

int reader_record_make(const struct reader_query *query, const struct warm_item *item,
                       const void *value, size_t value_len, struct tiers_record **ret_record)
{
    struct tiers_record *record = NULL;
    const int error = record_checked_new(query->space, query->key, query->key_len, value, value_len,
                                         &item->meta, &item->claims, item->digest, &record);
    if (error) {
        return error;
    }
    hot_entry_of(record)->is_cold = item->cold;
    *ret_record = record;
    return 0;
}
