/* Bounds the memory of an item in the DNS index. See dns_charge.h.
 *
 * The index has an entry for each instance. It lists the entry in one group for its service, one for
 * each tag, and one for each suffix of a tag after a dot. It lists a node for each suffix of its
 * name. Items may share a group, but each is charged as if it were alone.
 */
#include "state/catalog/dns_charge.h"

#include <string.h>

/* An entry's struct, and two copies of the longest address that its node may get. */
#define ENTRY_BYTES   (288 + 2 * 256)
#define GROUP_BYTES   144 /* A group's struct without its names, and two nodes of trees */
#define TAG_BYTES_MAX 254 /* No query can name a longer tag, so the index omits it */

/* Returns the charge for the groups of all suffixes of `text` that follow a dot. */
static uint64_t suffixes_charge(const char *text, size_t service_len)
{
    const char *end = text + strlen(text);
    uint64_t bytes = 0;

    for (const char *dot = strchr(text, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        bytes += GROUP_BYTES + service_len + (size_t)(end - dot);
    }
    return bytes;
}

static uint64_t instance_charge(const struct catalog_item *service)
{
    const size_t name_len = strlen(service->name);
    uint64_t bytes = ENTRY_BYTES + strlen(service->node) + strlen(service->id) +
                     strlen(service->address) + GROUP_BYTES + name_len;
    const char *tag = service->tags.first;

    for (size_t i = 0; i < service->tags.n; i++, tag = catalog_text_next(tag)) {
        const size_t tag_len = strlen(tag);
        if (tag_len <= TAG_BYTES_MAX) {
            bytes += GROUP_BYTES + name_len + tag_len + suffixes_charge(tag, name_len);
        }
    }
    return bytes;
}

uint64_t dns_charge_of(const struct catalog_item *item)
{
    if (item != NULL && item->kind == CATALOG_SERVICE) {
        return instance_charge(item);
    }
    if (item != NULL && item->kind == CATALOG_NODE) {
        return suffixes_charge(item->node, 0);
    }
    return 0;
}
