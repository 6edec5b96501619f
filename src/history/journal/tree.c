/* Writes and searches the index of a volume. tree.h has the format.
 *
 * Writing packs the sorted rows into leaves. The first rows of those blocks form the next level,
 * and so on until one block, the root, remains. A search descends from the root, and scans each
 * block from its start. The leaves are adjacent in the file, so a cursor just reads the next block.
 *
 * A bad checksum, or a length that is out of bounds, gives -EBADMSG.
 *
 * history.h defines the terms.
 */
#include "history/journal/tree.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "base/number.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define HEAD_BYTES 2

int tree_compare(const struct tree_row *row, const void *key, size_t key_len, uint64_t revision)
{
    const int order = key_compare(row->key, row->key_len, key, key_len);
    if (order != 0) {
        return order;
    }
    return row->revision == revision ? 0 : row->revision > revision ? -1 : 1;
}

/* ---- Writing ---- */

/* A block that is being filled. */
struct page {
    /* The block's contents, with spare room for a row that turns out not to fit. */
    unsigned char bytes[BLOCK_ROOM + TREE_KEY_BYTES_MAX + 5 * (size_t)BYTES_VARINT_MAX];
    size_t used;
    const unsigned char *key; /* The key of the last row */
    size_t key_len;
};

/* Appends a row to the block. Returns false if it does not fit. */
static bool page_add(struct page *page, const struct tree_row *row, uint64_t revision)
{
    unsigned char *encoded = page->bytes + page->used;
    const size_t shared = key_shared(page->key, row->key, number_min(page->key_len, row->key_len));
    unsigned char *end = bytes_varint_put(encoded, shared);
    end = bytes_varint_put(end, row->key_len - shared);
    memcpy(end, row->key + shared, row->key_len - shared);
    end = bytes_varint_put(end + row->key_len - shared, row->revision - revision);
    end = bytes_varint_put(end, row->position);
    end = bytes_varint_put(end, row->command);
    size_t bytes = (size_t)(end - encoded);
    if (page->used + bytes > BLOCK_ROOM) {
        memset(encoded, 0, bytes);
        return false;
    }
    page->used += bytes;
    page->key = row->key;
    page->key_len = row->key_len;
    return true;
}

static void page_begin(struct page *page)
{
    memset(page, 0, sizeof(*page));
    page->used = HEAD_BYTES;
}

static int page_put(struct page *page, struct block_writer *writer)
{
    assert(page->used >= HEAD_BYTES && page->used <= BLOCK_ROOM);
    bytes_little_endian_put(page->bytes, page->used, HEAD_BYTES);
    return block_put(writer, page->bytes);
}

/* The blocks of one level of the tree. Each becomes one row of the level above. */
struct level {
    struct child {
        size_t row; /* The first leaf row below this block */
        uint64_t block;
    } * children;
    size_t n, capacity;
};

static int level_add(struct level *level, size_t row, uint64_t block)
{
    if (!array_reserve(&level->children, &level->capacity, level->n + 1)) {
        return -ENOMEM;
    }
    level->children[level->n++] = (struct child){row, block};
    return 0;
}

struct rows {
    void (*row)(void *context, size_t i, struct tree_row *ret_row);
    void *context;
    size_t n;
    const struct level *below; /* The level below; NULL while the leaves are written */
};

static void row_get(const struct rows *rows, size_t i, struct tree_row *ret_row)
{
    rows->row(rows->context, rows->below != NULL ? rows->below->children[i].row : i, ret_row);
    if (rows->below != NULL) {
        ret_row->position = rows->below->children[i].block;
        ret_row->command = 0;
    }
}

/* Packs the rows of one level into blocks, and lists these blocks in *ret_level. */
static int level_write(const struct rows *rows, uint64_t revision, struct block_writer *writer,
                       struct level *ret_level)
{
    struct page page;
    int error = 0;
    size_t i = 0;
    do {
        size_t first = rows->below != NULL && i < rows->n ? rows->below->children[i].row : i;
        page_begin(&page);
        for (; i < rows->n; i++) {
            struct tree_row row;
            row_get(rows, i, &row);
            if (rows->below != NULL && page.used == HEAD_BYTES && row.key_len > BLOCK_ROOM / 4) {
                row.key_len = 0;
            }
            if (!page_add(&page, &row, revision)) {
                break;
            }
        }
        error = level_add(ret_level, first, writer->next);
        if (error != 0) {
            return error;
        }
        error = page_put(&page, writer);
    } while (i < rows->n && error == 0);
    return error;
}

int tree_write(struct tree *tree, struct block_writer *writer,
               void (*row)(void *context, size_t i, struct tree_row *ret_row), void *context,
               size_t n)
{
    struct rows rows = {.row = row, .context = context, .n = n};
    struct level below = {0};
    tree->leaves = writer->next;
    int error = level_write(&rows, tree->revision, writer, &below);
    tree->leaves_end = writer->next;
    for (tree->height = 0; below.n > 1 && error == 0; tree->height++) {
        struct level level = {0};
        rows.below = &below;
        rows.n = below.n;
        error = level_write(&rows, tree->revision, writer, &level);
        free(below.children);
        below = level;
    }
    tree->root = writer->next - 1;
    free(below.children);
    return error;
}

/* ---- Reading ---- */

static int block_load(struct tree_cursor *cursor, uint64_t number)
{
    int error = block_read(cursor->fd, cursor->volume, number, cursor->block);
    cursor->number = number;
    cursor->at = HEAD_BYTES;
    cursor->used = bytes_little_endian_get(cursor->block, HEAD_BYTES);
    cursor->row.key_len = 0;
    return error == 0 && (cursor->used < HEAD_BYTES || cursor->used > BLOCK_ROOM)
               ? DAMAGE_FOUND(-EBADMSG)
               : error;
}

/* Decodes a varint of up to four bytes without a loop, whose branches would mispredict on the
 * random lengths. Four bytes can always be read, because the block's checksum follows its rows. */
static inline uint64_t number_get(struct bytes_reader *in)
{
    const uint32_t word = (uint32_t)bytes_little_endian_get(in->at, 4), ends = ~word & 0x80808080u;
    if (ends == 0 || bytes_left(in) < 4) {
        return bytes_get_varint_lax(in);
    }
    const uint32_t own = word & (ends ^ (ends - 1));
    in->at += (unsigned)__builtin_ctz(ends) / 8 + 1;
    return (own & 0x7f) | (own >> 1 & 0x3f80) | (own >> 2 & 0x1fc000) | (own >> 3 & 0xfe00000);
}

/* Reads the next row of the block. -ENOENT: there is none. */
static int row_next(struct tree_cursor *cursor)
{
    if (cursor->at >= cursor->used) {
        return -ENOENT;
    }
    struct bytes_reader in = {.at = cursor->block + cursor->at,
                              .end = cursor->block + cursor->used};
    uint64_t shared = bytes_get_varint_lax(&in);
    uint64_t own = bytes_get_varint_lax(&in);
    const void *rest = bytes_take(&in, own);
    if (rest == NULL) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (shared > cursor->row.key_len || own > TREE_KEY_BYTES_MAX - shared) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    memcpy(cursor->key + shared, rest, own);
    cursor->row.key = cursor->key;
    cursor->row.key_len = (size_t)(shared + own);
    cursor->row.revision = cursor->tree->revision + number_get(&in);
    cursor->row.position = number_get(&in);
    cursor->row.command = number_get(&in);
    cursor->at = (size_t)(in.at - cursor->block);
    return 0;
}

int tree_next(struct tree_cursor *cursor)
{
    int error = row_next(cursor);
    while (error == -ENOENT && cursor->number + 1 < cursor->tree->leaves_end) {
        error = block_load(cursor, cursor->number + 1);
        if (error == 0) {
            error = row_next(cursor);
        }
    }
    return error;
}

/* Replaces *number, an inner block, by its last child that begins at or before the target, or else
 * by its first child. */
static int child_find(struct tree_cursor *cursor, const void *key, size_t key_len,
                      uint64_t revision, uint64_t *number)
{
    int error = block_load(cursor, *number);
    if (error != 0) {
        return error;
    }
    error = row_next(cursor);
    while (error == 0) {
        *number = cursor->row.position;
        error = row_next(cursor);
        if (error == 0 && tree_compare(&cursor->row, key, key_len, revision) > 0) {
            break;
        }
    }
    return error;
}

int tree_seek(struct tree_cursor *cursor, const void *key, size_t key_len, uint64_t revision)
{
    uint64_t number = cursor->tree->root;
    int error;
    for (uint64_t level = cursor->tree->height; level > 0; level--) {
        error = child_find(cursor, key, key_len, revision, &number);
        if (error != 0 && error != -ENOENT) {
            return error;
        }
    }
    error = block_load(cursor, number);
    if (error != 0) {
        return error;
    }
    error = tree_next(cursor);
    while (error == 0 && tree_compare(&cursor->row, key, key_len, revision) < 0) {
        error = tree_next(cursor);
    }
    return error;
}

int tree_advance(struct tree_cursor *cursor, const void *key, size_t key_len, uint64_t revision)
{
    int error = cursor->used > 0 ? 0 : -ENOENT;
    while (error == 0 && tree_compare(&cursor->row, key, key_len, revision) < 0) {
        error = row_next(cursor);
    }
    if (error == -ENOENT) {
        return tree_seek(cursor, key, key_len, revision);
    }
    return error;
}

bool tree_scan(struct tree_cursor *cursor)
{
    int error;
    if (cursor->used == 0) {
        error = tree_seek(cursor, "", 0, UINT64_MAX);
    } else {
        error = tree_next(cursor);
    }
    if (error != -ENOENT) {
        cursor->error = error;
    }
    return error == 0;
}
