/* Gets the item out of an entry, whichever format of block it came from. See warm/block/entry.h. */
#include "warm/block/entry.h"

#include "record/record.h"
#include "warm/block/item.h"

uint64_t warm_entry_digest(const struct warm_entry *entry, const struct warm_item *item)
{
    const enum tiers_space space = warm_key_space(&entry->key);
    const MDB_val key = warm_key_plain(&entry->key);
    return record_digest(space == WARM_SPACE_KEPT ? TIERS_SPACE_USER : space, key.mv_data,
                         key.mv_size, item->value, item->value_len, &item->meta, &item->claims);
}

int warm_entry_item(const struct warm_entry *entry, struct warm_item *ret_item)
{
    if (!entry->is_decoded) {
        const MDB_val key = warm_key_plain(&entry->key);
        return warm_item_decode(&key, &entry->item, ret_item);
    }
    *ret_item = entry->decoded;
    if (ret_item->lacks_digest) {
        ret_item->lacks_digest = false;
        ret_item->digest = warm_entry_digest(entry, ret_item);
    }
    return 0;
}
