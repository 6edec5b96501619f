/* The layout of a file of LMDB 0.9 on machines with 64-bit little-endian words, and the names of
 * our trees in it. For code that reads the file without LMDB.
 */
#ifndef TIERS_WARM_LMDB_LAYOUT_H
#define TIERS_WARM_LMDB_LAYOUT_H

#include "base/bytes.h"

#include <stddef.h>
#include <stdint.h>

#define LAYOUT_LMDB_MAGIC   0xBEEFC0DEu
#define LAYOUT_LMDB_VERSION 1
#define LAYOUT_PAGE_MIN     512u
#define LAYOUT_PAGE_MAX     65536u
#define LAYOUT_NO_PAGE      UINT64_MAX

/* The trees that the main tree names. */
#define WARM_USER_TREE     "user"
#define WARM_SYSTEM_TREE   "system"
#define WARM_BLOCKS_TREE   "blocks"
#define WARM_VALUES_TREE   "values"
#define WARM_SEGMENTS_TREE "segments"
#define WARM_META_TREE     "meta"

/* A page:
 *   u64 number, u16 pad, u16 flags, u16 lower, u16 upper (overflow pages: u32 pages instead)
 *   u16 offsets of the nodes, up to `lower`
 *   the nodes, from `upper` to the end of the page */
#define LAYOUT_PAGE_FLAGS_AT     10
#define LAYOUT_PAGE_LOWER_AT     12
#define LAYOUT_PAGE_UPPER_AT     14
#define LAYOUT_PAGE_HEADER_BYTES 16u
enum {
    LAYOUT_PAGE_BRANCH = 1,
    LAYOUT_PAGE_LEAF = 2,
    LAYOUT_PAGE_OVERFLOW = 4,
    LAYOUT_PAGE_META = 8
};

/* A node: u32 data bytes, u16 flags, u16 key bytes, key, data. In a branch the first six bytes are
 * a page number, and the first node's key has no meaning. */
#define LAYOUT_NODE_HEADER_BYTES 8u
enum { LAYOUT_NODE_ELSEWHERE = 1, LAYOUT_NODE_TREE = 2 };

/* LAYOUT_TREE_FLAGS masks the LMDB flags that change a tree's key order or node format. In our
 * files only the tree of free pages has such a flag: LAYOUT_TREE_NUMBERS (MDB_INTEGERKEY). */
enum { LAYOUT_TREE_FLAGS = 0x7f, LAYOUT_TREE_NUMBERS = 0x08 };

/* A tree: u32 pad, u16 flags, u16 depth, u64 branch, leaf and overflow pages, entries, root. */
#define LAYOUT_TREE_BYTES 48u
struct layout_tree {
    uint16_t flags;
    uint16_t depth;
    uint64_t branch_pages;
    uint64_t leaf_pages;
    uint64_t overflow_pages;
    uint64_t entries;
    uint64_t root;
};

/* A meta page has after its header: u32 magic, u32 version, u64 address, u64 map size, two trees,
 * u64 last page, u64 transaction. The first tree is that of the free pages; its pad is the page
 * size. The second is the main tree. */
#define LAYOUT_META_TREES_AT 24u
#define LAYOUT_META_BYTES    (LAYOUT_META_TREES_AT + 2 * LAYOUT_TREE_BYTES + 16)
struct layout_meta {
    uint32_t page_bytes;
    struct layout_tree free;
    struct layout_tree main;
    uint64_t last_page;
    uint64_t transaction;
};

static inline uint64_t layout_number_get(const unsigned char *bytes, size_t at, unsigned n)
{
    return bytes_little_endian_get(bytes + at, n);
}

static inline struct layout_tree layout_tree_get(const unsigned char *bytes)
{
    return (struct layout_tree){
        .flags = (uint16_t)layout_number_get(bytes, 4, 2),
        .depth = (uint16_t)layout_number_get(bytes, 6, 2),
        .branch_pages = layout_number_get(bytes, 8, 8),
        .leaf_pages = layout_number_get(bytes, 16, 8),
        .overflow_pages = layout_number_get(bytes, 24, 8),
        .entries = layout_number_get(bytes, 32, 8),
        .root = layout_number_get(bytes, 40, 8),
    };
}

/* Decodes a meta page. Returns false if it is no meta page of the known LMDB version. */
static inline bool layout_meta_get(const unsigned char *page, struct layout_meta *ret_meta)
{
    const unsigned char *bytes = page + LAYOUT_PAGE_HEADER_BYTES;
    if (layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) != LAYOUT_PAGE_META ||
        layout_number_get(bytes, 0, 4) != LAYOUT_LMDB_MAGIC ||
        layout_number_get(bytes, 4, 4) != LAYOUT_LMDB_VERSION) {
        return false;
    }
    *ret_meta = (struct layout_meta){
        .page_bytes = (uint32_t)layout_number_get(bytes, LAYOUT_META_TREES_AT, 4),
        .free = layout_tree_get(bytes + LAYOUT_META_TREES_AT),
        .main = layout_tree_get(bytes + LAYOUT_META_TREES_AT + LAYOUT_TREE_BYTES),
        .last_page = layout_number_get(bytes, LAYOUT_META_TREES_AT + 2 * LAYOUT_TREE_BYTES, 8),
        .transaction =
            layout_number_get(bytes, LAYOUT_META_TREES_AT + 2 * LAYOUT_TREE_BYTES + 8, 8),
    };
    return true;
}

#endif
