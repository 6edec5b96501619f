/* The layout of a file of LMDB 0.9 on machines with 64-bit little-endian words, and the names of
 * our trees in it. For code that reads the file without LMDB.
 */
#ifndef TIERS_WARM_LAYOUT_H
#define TIERS_WARM_LAYOUT_H

#include "base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LMDB_MAGIC   0xBEEFC0DEu
#define LMDB_VERSION 1
#define PAGE_MIN     512u
#define PAGE_MAX     65536u
#define NO_PAGE      UINT64_MAX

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
#define PAGE_FLAGS_AT     10
#define PAGE_LOWER_AT     12
#define PAGE_UPPER_AT     14
#define PAGE_HEADER_BYTES 16u
enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_OVERFLOW = 4, PAGE_META = 8 };

/* A node: u32 data bytes, u16 flags, u16 key bytes, key, data. In a branch the first six bytes are
 * a page number, and the first node's key has no meaning. */
#define NODE_HEADER_BYTES 8u
enum { NODE_ELSEWHERE = 1, NODE_TREE = 2 };

/* TREE_FLAGS masks the LMDB flags that change a tree's key order or node format. In our files only
 * the tree of free pages has such a flag: TREE_NUMBERS (MDB_INTEGERKEY). */
enum { TREE_FLAGS = 0x7f, TREE_NUMBERS = 0x08 };

/* A tree: u32 pad, u16 flags, u16 depth, u64 branch, leaf and overflow pages, entries, root. */
#define TREE_BYTES 48u
struct tree {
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
#define META_TREES_AT 24u
#define META_BYTES    (META_TREES_AT + 2 * TREE_BYTES + 16)
struct meta {
    uint32_t page_bytes;
    struct tree free;
    struct tree main;
    uint64_t last_page;
    uint64_t transaction;
};

static inline uint64_t number_get(const unsigned char *bytes, size_t at, unsigned n)
{
    return little_endian_get(bytes + at, n);
}

static inline struct tree tree_get(const unsigned char *bytes)
{
    return (struct tree){
        .flags = (uint16_t)number_get(bytes, 4, 2),
        .depth = (uint16_t)number_get(bytes, 6, 2),
        .branch_pages = number_get(bytes, 8, 8),
        .leaf_pages = number_get(bytes, 16, 8),
        .overflow_pages = number_get(bytes, 24, 8),
        .entries = number_get(bytes, 32, 8),
        .root = number_get(bytes, 40, 8),
    };
}

/* Decodes a meta page. Returns false if it is no meta page of the known LMDB version. */
static inline bool meta_get(const unsigned char *page, struct meta *ret_meta)
{
    const unsigned char *bytes = page + PAGE_HEADER_BYTES;
    if (number_get(page, PAGE_FLAGS_AT, 2) != PAGE_META || number_get(bytes, 0, 4) != LMDB_MAGIC ||
        number_get(bytes, 4, 4) != LMDB_VERSION) {
        return false;
    }
    *ret_meta = (struct meta){
        .page_bytes = (uint32_t)number_get(bytes, META_TREES_AT, 4),
        .free = tree_get(bytes + META_TREES_AT),
        .main = tree_get(bytes + META_TREES_AT + TREE_BYTES),
        .last_page = number_get(bytes, META_TREES_AT + 2 * TREE_BYTES, 8),
        .transaction = number_get(bytes, META_TREES_AT + 2 * TREE_BYTES + 8, 8),
    };
    return true;
}

#endif
