/* Looks up several keys at once, so that their CPU cache misses overlap. See warm/batch.h.
 *
 * Each key has a *lane*: the state of its search in the newest run that may contain the key.
 *
 * 1. The Bloom filters select the run of each lane.
 * 2. All lanes descend the tree "blocks" together. In each step, a lane reads the memory that it
 *    has prefetched in the step before.
 * 3. Each lane searches the block that it has reached.
 *
 * LMDB's own search cannot pause, so this file reads LMDB's pages directly. A lane has a result
 * only if its block belongs to that run and passes its checksum. Otherwise the lane gives up, and
 * the ordinary look-up handles the key, and any damage.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/batch.h"

#include "base/key.h"
#include "base/prefetch.h"
#include "warm/filter.h"
#include "warm/find.h"
#include "warm/lmdb/direct_read.h"
#include "warm/lmdb/lookup.h"
#include "warm/private.h"

#include <assert.h>

/* Bytes to prefetch at the start of a page. They roughly cover the offsets of its nodes, or the
 * directory of a block. */
#define HEAD_BYTES 256

struct lane {
    const unsigned char *page; /* The current page. NULL: the lane has given up */
    size_t low, high, n;       /* Bounds of the binary search, and the page's number of nodes */
    MDB_val block_name;
    size_t block_bytes;
    struct warm_found found;
    struct warm_name name;
};

struct warm_batch {
    struct lane *end, *last_found;
    struct lookup lookup;
    struct lane lanes[TIERS_PREFETCH_MAX];
};

/* Moves the lane to a page, and prefetches its start. Does nothing if the page lies beyond the
 * file, or if the look-up must not wait for the disk and the page is not in memory. */
static void page_enter(const struct lookup *lookup, struct lane *lane, uint64_t page)
{
    if (page < lookup->map_pages &&
        (lookup->residency == NULL || lookup_page_resident(lookup, page))) {
        lane->page = lookup->map + page * lookup->page_bytes;
        prefetch_bytes(lane->page, HEAD_BYTES);
    }
}

static void middle_prefetch(const struct lane *lane)
{
    const size_t middle = (lane->low + lane->high) / 2;
    if (middle < lane->n) {
        const unsigned char *node =
            lane->page + layout_number_get(lane->page, LAYOUT_PAGE_HEADER_BYTES + 2 * middle, 2);
        prefetch_line(node);
        prefetch_line(node + LAYOUT_NODE_HEADER_BYTES + lane->name.len);
    }
}

/* Runs the binary searches of all lanes in their current pages, interleaved. Each lane searches for
 * its `name`: the run's id and the key. In a branch, `low` ends at the first node above that name.
 * In a leaf, it ends at the first node that is not below it. */
static void pages_search(struct warm_batch *batch, bool is_branch)
{
    for (struct lane *lane = batch->lanes; lane < batch->end; lane++) {
        lane->low = is_branch;
        lane->high = lane->n = lane->page != NULL
                                   ? lookup_nodes(&batch->lookup, lane->page,
                                                  is_branch ? LAYOUT_PAGE_BRANCH : LAYOUT_PAGE_LEAF)
                                   : 0;
        middle_prefetch(lane);
    }
    for (bool goes_on = true; goes_on;) {
        goes_on = false;
        for (struct lane *lane = batch->lanes; lane < batch->end; lane++) {
            if (lane->low >= lane->high) {
                continue;
            }
            const size_t middle = (lane->low + lane->high) / 2;
            const unsigned char *node = lookup_node(&batch->lookup, lane->page, middle);
            if (node == NULL) {
                lane->high = lane->n = 0;
                continue;
            }
            /* Update the bounds through a mask, because the CPU could not predict a branch here. */
            const size_t passes = -(
                size_t)(key_compare(node + LAYOUT_NODE_HEADER_BYTES, layout_number_get(node, 6, 2),
                                    lane->name.bytes, lane->name.len) < is_branch);
            lane->low += (middle + 1 - lane->low) & passes;
            lane->high = middle + ((lane->high - middle) & passes);
            middle_prefetch(lane);
            goes_on = true;
        }
    }
}

/* Follows the node that the search has found, to a child or to a block with pages of its own. */
static void node_follow(const struct lookup *lookup, struct lane *lane, bool is_branch)
{
    const size_t i = lane->low - is_branch;
    const unsigned char *page = lane->page;
    const unsigned char *node = i < lane->n ? lookup_node(lookup, page, i) : NULL;
    lane->page = NULL;
    if (node != NULL && is_branch) {
        page_enter(lookup, lane, layout_number_get(node, 0, 6));
    } else if (node != NULL && layout_number_get(node, 4, 2) == LAYOUT_NODE_ELSEWHERE) {
        const size_t name_len = layout_number_get(node, 6, 2);
        const size_t at = (size_t)(node - page) + LAYOUT_NODE_HEADER_BYTES + name_len;
        if (at + 8 <= lookup->page_bytes && name_len > 1 &&
            memcmp(node + LAYOUT_NODE_HEADER_BYTES, lane->name.bytes, 2) == 0) {
            lane->block_name = warm_val(node + LAYOUT_NODE_HEADER_BYTES, name_len);
            lane->block_bytes = layout_number_get(node, 0, 4);
            page_enter(lookup, lane, layout_number_get(page, at, 8));
        }
    }
}

static unsigned newest_of(uint64_t selected)
{
    assert(selected != 0);
    return 63 - (unsigned)__builtin_clzll(selected);
}

/* Searches the block that the lane has reached, and stores the key's entry in lane->found. If the
 * block proves that its run lacks the key, removes that run from the runs that are left to search.
 */
static void block_search(const struct warm_view *view, struct lane *lane)
{
    MDB_val block = warm_val(lane->page + LAYOUT_PAGE_HEADER_BYTES, lane->block_bytes);
    if (view->direct != NULL) {
        direct_pages_use(view->direct, view->runs->transaction, &block);
    }
    struct warm_entry *entry = &lane->found.entry;
    bool is_in_gap;
    const int error = warm_find_in_block(&lane->name, &lane->block_name, &block, entry, &is_in_gap);
    if (error == 0) {
        lane->found.is_resident = !entry->is_elsewhere && block.mv_size <= WARM_BLOCK_BYTES_MAX;
        const MDB_val bytes = warm_entry_bytes(entry);
        prefetch_bytes(bytes.mv_data, bytes.mv_size + PREFETCH_LINE_BYTES - 1);
        return;
    }
    entry->key.mv_size = 0;
    if (error == TIERS_NOT_FOUND && !is_in_gap) {
        lane->found.selected ^= UINT64_C(1) << newest_of(lane->found.selected);
    }
}

/* Selects the runs that may contain each key, and puts each lane on the root page. A lane with a
 * long key gives up at once. */
static void lanes_begin(struct warm_batch *batch, const struct warm_runs *runs, uint64_t root,
                        const struct tiers_key *keys)
{
    for (struct lane *lane = batch->lanes; lane < batch->end; lane++, keys++) {
        warm_name_set(&lane->name, TIERS_SPACE_USER, keys->bytes, keys->len);
    }
    for (const struct lane *lane = batch->lanes; lane < batch->end; lane++) {
        const MDB_val key = warm_name_key(&lane->name);
        const uint64_t hash = warm_filter_hash(&key);
        for (const struct warm_run *run = runs->runs; run < runs->runs + runs->n; run++) {
            if (run->is_filtered) {
                prefetch_line(&run->filter->words[warm_filter_place(run->filter, hash)]);
            }
        }
    }
    for (struct lane *lane = batch->lanes; lane < batch->end; lane++) {
        const MDB_val key = warm_name_key(&lane->name);
        lane->found.entry.key.mv_size = 0;
        lane->found.selected = warm_runs_select(runs, &key);
        lane->found.is_resident = false;
        lane->page = NULL;
        if (lane->found.selected != 0 && !warm_key_is_long(lane->name.len)) {
            lane->name.bytes[0] = runs->runs[newest_of(lane->found.selected)].id;
            page_enter(&batch->lookup, lane, root);
        }
    }
}

/* Runs steps 1 and 2 of the list at the top of this file. Does nothing if no batch is possible. */
static void lanes_descend(struct warm_read *read, struct warm_residency *residency,
                          const struct tiers_key *keys, size_t n)
{
    assert(n >= 1 && n <= TIERS_PREFETCH_MAX);
    struct warm_view *view = warm_read_view(read);
    struct lookup lookup = {.residency = residency};
    struct layout_tree tree;
    MDB_envinfo info;
    if (view->runs->n == 0 || !lookup_tree_find(view, WARM_BLOCKS_TREE, &lookup, &tree) ||
        tree.depth == 0 || tree.depth > LOOKUP_DEPTH_MAX ||
        mdb_env_info(view->warm->env, &info) != 0 ||
        (view->batch_memory == NULL &&
         (view->batch_memory = malloc(sizeof(*view->batch_memory))) == NULL)) {
        return;
    }
    struct warm_batch *batch = view->batch = view->batch_memory;
    lookup.map_pages = info.me_last_pgno + 1; /* A read beyond the file would raise SIGBUS */
    batch->lookup = lookup;
    batch->last_found = batch->lanes;
    batch->end = batch->lanes + n;
    lanes_begin(batch, view->runs, tree.root, keys);
    for (unsigned level = 1; level <= tree.depth; level++) {
        pages_search(batch, level < tree.depth);
        for (struct lane *lane = batch->lanes; lane < batch->end; lane++) {
            node_follow(&lookup, lane, level < tree.depth);
        }
    }
    for (struct lane *lane = batch->lanes; lane < batch->end; lane++) {
        lane->found.page = lane->page;
    }
}

void warm_batch_search(struct warm_read *read)
{
    const struct warm_view *view = warm_read_view(read);
    if (view->batch == NULL) {
        return;
    }
    for (struct lane *lane = view->batch->lanes; lane < view->batch->end; lane++) {
        if (lane->page != NULL) {
            block_search(view, lane);
            lane->page = NULL;
        }
    }
}

void warm_batch_run(struct warm_read *read, struct warm_residency *residency,
                    const struct tiers_key *keys, size_t n)
{
    lanes_descend(read, residency, keys, n);
    warm_batch_search(read);
}

void warm_batch_locate(struct warm_read *read, const struct tiers_key *keys, size_t n)
{
    lanes_descend(read, NULL, keys, n);
}

const struct warm_found *warm_batch_find(struct warm_batch *batch, const MDB_val *key)
{
    /* Callers mostly ask for the keys in the order of the batch, so start at the lane that was
     * found last. */
    struct lane *lane = batch->last_found;
    do {
        if (lane->name.len == 1 + key->mv_size &&
            memcmp(lane->name.bytes + 1, key->mv_data, key->mv_size) == 0) {
            batch->last_found = lane;
            return &lane->found;
        }
        lane = lane + 1 < batch->end ? lane + 1 : batch->lanes;
    } while (lane != batch->last_found);
    return NULL;
}
