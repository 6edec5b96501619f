/* Works out the *spans* of a reindex: the ranges of names that lost rows may have had. See
 * recover/reindex.h.
 *
 * Long names are stored in a trie (warm/long_keys.h). The LMDB key of a trie row has only the
 * number of its node, and one piece of the name. The *links* on the path from the root have the
 * other pieces, and a walk meets them earlier.
 *
 * 1. Remember each old link under the node that it leads to. A root gets a link from the node 0.
 *    The new index makes its own links, so the old ones go into its tree "values", which is still
 *    empty.
 * 2. For a damaged row or page, follow the links back to the root. Their pieces are the prefix of
 *    the lost names.
 * 3. Empty the tree "values" again.
 *
 * More than REINDEX_PLACES_MAX spans are TIERS_CORRUPT.
 *
 * warm/warm.h defines the terms.
 */
#include "base/array.h"
#include "base/damage_site.h"
#include "base/number.h"
#include "recover/reindex.h"

#include <assert.h>
#include <stdlib.h>

#define LINKS WARM_TREE_VALUES

static const MDB_val none;

static int link_put(struct reindex_spans *spans, uint64_t child, const MDB_val *link)
{
    unsigned char number[WARM_LONG_NODE_BYTES];
    const MDB_val node = warm_segment_key(child, number);
    return reindex_put(spans->reindex, LINKS, &node, link, 0);
}

int reindex_spans_begin(struct reindex_spans *spans, struct reindex *reindex, bool is_old_format)
{
    unsigned char bytes[WARM_LONG_NODE_BYTES + 2] = {0};
    const MDB_val link = warm_val(bytes, is_old_format ? sizeof(bytes) : WARM_LONG_NODE_BYTES);
    const unsigned n_roots = is_old_format && reindex->may_have_long_system_keys ? 2 : 1;
    int error = 0;
    *spans = (struct reindex_spans){.reindex = reindex};
    for (unsigned space = 0; space < n_roots && error == 0; space++) {
        bytes[sizeof(bytes) - 1] = (unsigned char)space;
        error = link_put(spans, WARM_LONG_ROOT | space, &link);
    }
    return error;
}

int reindex_spans_links_drop(struct reindex_spans *spans)
{
    assert(spans->reindex->write != NULL);
    return warm_error(
        mdb_drop(spans->reindex->write->view.txn, spans->reindex->warm->trees[LINKS], 0));
}

int reindex_spans_link_note(struct reindex_spans *spans, const MDB_val *key, const MDB_val *row)
{
    assert(warm_long_is_link(key->mv_size));
    const MDB_val link = warm_val(key->mv_data, key->mv_size - 1);
    uint64_t child = 0;
    if (warm_number_decode(key, row, &child) != 0) {
        return TIERS_NOT_FOUND;
    }
    return link_put(spans, child, &link);
}

bool reindex_spans_node_next(struct reindex_spans *spans, uint64_t *node, uint64_t *ret_parent)
{
    unsigned char number[WARM_LONG_NODE_BYTES];
    MDB_val key = warm_segment_key(*node, number), link;
    if (warm_table_seek(&spans->reindex->write->view, LINKS, true, &key, &link) != 0) {
        return false;
    }
    *node = warm_long_node(&key);
    *ret_parent = warm_long_node(&link);
    return true;
}

/* Follows the links back to the root, and fills `buffer` from its end with their pieces of the
 * name. */
bool reindex_spans_resolve_name(struct reindex_spans *spans, MDB_val *key, struct warm_name *buffer)
{
    assert(key->mv_size >= WARM_LONG_NODE_BYTES);
    size_t at = sizeof(buffer->bytes);
    for (MDB_val row_key = *key; row_key.mv_size - WARM_LONG_NODE_BYTES <= at;) {
        const MDB_val node = warm_val(row_key.mv_data, WARM_LONG_NODE_BYTES);
        const size_t n = row_key.mv_size - node.mv_size;
        memcpy(buffer->bytes + (at -= n), (const char *)node.mv_data + node.mv_size, n);
        if (warm_long_node(&node) == 0) {
            *key = warm_val(buffer->bytes + at, sizeof(buffer->bytes) - at);
            return true;
        }
        if (warm_table_get(&spans->reindex->write->view, LINKS, &node, &row_key) != 0) {
            break;
        }
    }
    return false;
}

int reindex_spans_add(struct reindex_spans *spans, const MDB_val *low, const MDB_val *high)
{
    assert(spans->n <= REINDEX_PLACES_MAX);
    if (spans->n == REINDEX_PLACES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!array_reserve(&spans->all, &spans->capacity, spans->n + 1)) {
        return TIERS_NO_MEMORY;
    }
    reindex_name_copy(&spans->all[spans->n].low, low);
    reindex_name_copy(&spans->all[spans->n++].high, high);
    return 0;
}

/* Returns the piece of a name that the LMDB key `bound` contains, if `bound` is the key of a row of
 * `node`. Otherwise returns an empty MDB_val. */
static MDB_val piece_in(const MDB_val *bound, uint64_t node)
{
    return warm_long_is_row(bound) && warm_long_node(bound) == node
               ? warm_val((const char *)bound->mv_data + WARM_LONG_NODE_BYTES,
                          number_min(bound->mv_size - WARM_LONG_NODE_BYTES, WARM_LONG_PIECE_BYTES))
               : none;
}

/* Adds a span whose ends are the node's prefix plus the piece of `low` or `high`. The upper end is
 * padded with 0xFF, to cover all longer names. */
int reindex_spans_node_add(struct reindex_spans *spans, uint64_t node, const MDB_val *low,
                           const MDB_val *high)
{
    struct warm_name buffer, ends[2];
    unsigned char number[WARM_LONG_NODE_BYTES];
    MDB_val prefix = warm_segment_key(node, number);
    if (!reindex_spans_resolve_name(spans, &prefix, &buffer)) {
        /* A link to the node is lost, and the span of that link covers the node's names. */
        return 0;
    }
    for (int i = 0; i < 2; i++) {
        const MDB_val piece = piece_in(i == 0 ? low : high, node);
        const size_t n = number_min(piece.mv_size, sizeof(buffer.bytes) - prefix.mv_size);
        memset(ends[i].bytes, UINT8_MAX, sizeof(buffer.bytes));
        reindex_name_copy(&ends[i], &prefix);
        if (n > 0) {
            memcpy(ends[i].bytes + prefix.mv_size, piece.mv_data, n);
        }
        ends[i].len = i == 0 ? prefix.mv_size + n : sizeof(buffer.bytes);
    }
    const MDB_val first = reindex_name_whole(&ends[0]), last = reindex_name_whole(&ends[1]);
    return reindex_spans_add(spans, &first, &last);
}

int reindex_spans_nodes_add(struct reindex_spans *spans, const MDB_val *low, const MDB_val *high,
                            bool with_roots)
{
    const uint64_t last = high->mv_size == 0       ? UINT64_MAX
                          : warm_long_is_row(high) ? warm_long_node(high)
                                                   : 0;
    uint64_t node = warm_long_is_row(low) ? warm_long_node(low) - 1 : 0, parent = 0;
    int error = 0;
    while (error == 0 && reindex_spans_node_next(spans, &node, &parent) && node <= last) {
        if (parent != 0 || with_roots) {
            error = reindex_spans_node_add(spans, node, low, high);
        }
    }
    return error;
}
