/* Stores and reads the requests to erase earlier versions of keys.
 *
 * A row's value is (little-endian): u64 revision, u16 from_len, then the range bounds `from` and
 * `to`.
 */
#include "state/machine/erasure_rows.h"

#include "base/bytes.h"
#include "base/cluster_version_table.h"
#include "state/machine/dictionary_row.h"

#include <string.h>

#define HEAD_BYTES 10

struct visitor {
    state_erasure_visit visit;
    void *context;
};

static int row_decode(uint64_t serial, const void *value, size_t bytes,
                      struct state_erasure *ret_erasure)
{
    struct bytes_reader in = bytes_reader_of(value, bytes);
    struct state_erasure erasure = {.serial = serial};
    erasure.revision = bytes_get(&in, 8);
    erasure.from_len = bytes_get(&in, 2);
    erasure.from = bytes_take(&in, erasure.from_len);
    erasure.to_len = bytes_left(&in);
    erasure.to = bytes_take(&in, erasure.to_len);
    if (in.failed || erasure.from_len > TIERS_LONG_KEY_BYTES_MAX ||
        erasure.to_len > TIERS_LONG_KEY_BYTES_MAX + 1) {
        return TIERS_CORRUPT;
    }
    *ret_erasure = erasure;
    return 0;
}

static int row_visit(void *context, const struct tiers_row *row)
{
    const struct visitor *visitor = context;
    struct state_erasure erasure;
    if (row->key_len != sizeof(struct store_head) || row->value == NULL) {
        return TIERS_CORRUPT;
    }
    const int error = row_decode(command_id_decode((const unsigned char *)row->key + 1), row->value,
                                 row->value_len, &erasure);
    if (error != 0) {
        return error;
    }
    visitor->visit(visitor->context, &erasure);
    return 0;
}

int erasure_rows_each(struct store *store, state_erasure_visit visit, void *context)
{
    struct visitor visitor = {visit, context};
    return store_rows_scan(store, STORE_ROW_ERASURE, row_visit, &visitor);
}

/* Encodes the value of an erasure's row, and returns its size. A single key becomes the range [key,
 * key + "\0"). */
static size_t row_encode(const struct command_op *op, uint64_t revision, unsigned char *ret_value)
{
    bytes_little_endian_put(ret_value, revision, 8);
    bytes_little_endian_put(ret_value + 8, op->key_len, 2);
    unsigned char *end = mempcpy(ret_value + HEAD_BYTES, op->key, op->key_len);
    if (op->type == COMMAND_OP_DELETE) {
        end = mempcpy(end, op->key, op->key_len);
        *end++ = 0;
    } else {
        end = mempcpy(end, op->value, op->value_len);
    }
    return (size_t)(end - ret_value);
}

size_t erasure_row_of_all(uint64_t revision, unsigned char *ret_value)
{
    const struct command_op all = {.type = COMMAND_OP_DELETE_RANGE, .key = "", .value = ""};
    return row_encode(&all, revision, ret_value);
}

int erasure_rows_add(struct store *store, uint64_t serial, unsigned cluster_version,
                     struct command_view command, const struct state_hooks *hooks)
{
    unsigned char value[HEAD_BYTES + 2 * TIERS_LONG_KEY_BYTES_MAX + 1];
    const struct command_op op = command_last_op(command);
    struct state_erasure erasure;

    const uint64_t n_kept = cluster_version >= CLUSTER_VERSION_OF_MANY_ERASURES
                                ? ERASURE_ROWS_MAX
                                : ERASURE_ROWS_EARLY_MAX;
    if (serial > n_kept) {
        const int error = store_numbered_delete(store, STORE_ROW_ERASURE, serial - n_kept);
        if (error != 0) {
            return error;
        }
    }
    const size_t bytes = row_encode(&op, store->revision, value);
    int error = store_numbered_put(store, STORE_ROW_ERASURE, serial, value, bytes);
    if (error != 0) {
        return error;
    }
    error = row_decode(serial, value, bytes, &erasure);
    if (error != 0) {
        return error;
    }
    error = dictionary_row_erase(store, &erasure);
    if (error != 0) {
        return error;
    }
    if (hooks->erased != NULL) {
        hooks->erased(hooks->context, &erasure);
    }
    return 0;
}
