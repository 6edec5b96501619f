/* GDSF, compared with a search through all entries by the paper's formula. */
#include "lib/test.h"

#include "lib/random.h"
#include "tierbench/sized/sized.h"

#define KEYS 100

struct entry {
    struct policy_node node;
    double uses, priority;
    size_t used_at;
};

static struct entry *lowest_of(struct entry *entries)
{
    struct entry *lowest = NULL;

    for (struct entry *entry = entries; entry < entries + KEYS; entry++) {
        if (entry->uses > 0 &&
            (lowest == NULL || entry->priority < lowest->priority ||
             (entry->priority == lowest->priority && entry->used_at < lowest->used_at))) {
            lowest = entry;
        }
    }
    return lowest;
}

TEST(the_victim_has_the_lowest_priority_and_only_evictions_advance_the_clock)
{
    struct random random = random_new();
    struct entry entries[KEYS] = {0};
    struct policy *gdsf = sized_gdsf.create(0);
    double clock = 0;

    assert_non_null(gdsf);
    for (size_t now = 0; now < 20000; now++) {
        struct entry *entry = &entries[random_below(&random, KEYS)], *lowest = lowest_of(entries);
        const uint64_t action = random_below(&random, 10);
        assert_ptr_equal(sized_gdsf.victim(gdsf), lowest != NULL ? &lowest->node : NULL);
        if (action < 3 && lowest != NULL && entry->uses > 0) {
            const bool evicts = action > 0;
            entry = evicts ? lowest : entry;
            clock = evicts ? entry->priority : clock;
            entry->uses = 0;
            sized_gdsf.remove(gdsf, &entry->node, evicts);
            assert_int_equal(entry->node.list, 0);
            continue;
        }
        if (entry->uses > 0) {
            sized_gdsf.hit(gdsf, &entry->node);
        } else {
            entry->node.size = (uint32_t)random_below(&random, 8);
            sized_gdsf.insert(gdsf, &entry->node);
        }
        entry->uses++;
        entry->priority = clock + entry->uses / (entry->node.size > 0 ? entry->node.size : 1);
        entry->used_at = now;
    }
    sized_gdsf.destroy(gdsf);
}
