/* See tally.h. */
#include "history/tally.h"

#include "history/filter.h"

#include <stdlib.h>

#define PLACES 32768u

static bool is_of(const struct tally_count *count, uint64_t hash)
{
    return count->writes > 0 && count->tag == hash >> 32;
}

void tally_add(struct tally *tally, const void *key, size_t key_len, uint64_t revision, bool begins)
{
    if (tally->counts == NULL &&
        (!begins || (tally->counts = calloc(PLACES, sizeof(*tally->counts))) == NULL)) {
        return;
    }
    const uint64_t hash = filter_hash(key, key_len);
    struct tally_count *count = &tally->counts[hash % PLACES];
    if (is_of(count, hash)) {
        count->writes++;
    } else if (begins) {
        *count =
            (struct tally_count){.since = revision, .writes = 1, .tag = (uint32_t)(hash >> 32)};
    }
}

const struct tally_count *tally_find(const struct tally *tally, const void *key, size_t key_len)
{
    const uint64_t hash = filter_hash(key, key_len);
    return tally->counts != NULL && is_of(&tally->counts[hash % PLACES], hash)
               ? &tally->counts[hash % PLACES]
               : NULL;
}

void tally_clear(struct tally *tally)
{
    free(tally->counts);
    tally->counts = NULL;
}
