/* Checks the stream of a checkpoint without storing it. Runs on the caller's thread and blocks.
 *
 * Rows arrive in key order, but cold records in the order of segment and offset. So the rows whose
 * values cannot be checked yet wait in a sorter (checkpoint/row_sorter.h). It returns the rows of
 * warm values first, and then the rows of cold values as their records arrive. If the stream passes
 * a row's offset without an intact record, that value is damaged.
 */
#include "base/key.h"
#include "checkpoint/receive.h"
#include "checkpoint/row_sorter.h"
#include "cold/read_queue.h"

#include <errno.h>
#include <string.h>

#define SORTER_MEMORY_BYTES (32u << 20)

struct verifying {
    struct row_sorter *sorter;
    const char *folder;
    /* The sorter's first row points to the cold record that has just arrived. The row is removed
     * from the sorter once that record has proved readable. */
    bool has_found;
    /* The value that receiver->audit.live_bytes had before the latest record was checked. If it has
     * grown since, the record was readable. */
    uint64_t live_bytes;
};

static int sorter_result(const struct checkpoint_receiver *receiver, int error)
{
    const struct verifying *verifying = receiver->context;
    if (error == TIERS_IO) {
        return checkpoint_fail(receiver, error, "cannot use a temporary file in %s: %s",
                               verifying->folder, strerror(errno));
    }
    return error;
}

static int row_keep(struct checkpoint_receiver *receiver, enum warm_copy_table table,
                    const struct warm_copy_row *row, bool is_open)
{
    const struct verifying *verifying = receiver->context;
    if (!is_open) {
        return 0;
    }
    const struct row_sorter_entry head = {.segment = row->item.location.segment,
                                          .offset = row->item.location.offset,
                                          .row_len = (uint32_t)row->len,
                                          .key_len = (uint16_t)row->key_len,
                                          .space = (uint16_t)table};
    return sorter_result(receiver, row_sorter_add(verifying->sorter, &head, row->key, row->bytes));
}

static int row_of(const struct row_sorter_entry *entry, struct warm_copy_row *ret_row)
{
    *ret_row = (struct warm_copy_row){.key = entry->bytes,
                                      .key_len = entry->key_len,
                                      .bytes = entry->bytes + entry->key_len,
                                      .len = entry->row_len};
    return warm_copy_row_decode((enum warm_copy_table)entry->space, ret_row, NULL);
}

/* Compares a row with a record, in the order of the stream. The result is as for memcmp. */
static int entry_compare(const struct row_sorter_entry *entry, const struct cold_item *record)
{
    const struct cold_location place = {.segment = entry->segment, .offset = entry->offset};
    const int order = cold_location_compare(&place, &record->location);
    if (order != 0 || record->location.plain_bytes == 0) {
        return order;
    }
    return key_compare(entry->bytes, entry->key_len, record->key, record->key_len);
}

/* Removes all waiting rows before this record. Checks each warm value among them. Reports each cold
 * value as damaged, unless its record has just arrived intact. */
static int rows_settle(struct checkpoint_receiver *receiver, const struct cold_item *record)
{
    struct verifying *verifying = receiver->context;
    const struct row_sorter_entry *entry;
    int error = 0;
    if (verifying->has_found && receiver->audit.live_bytes > verifying->live_bytes) {
        error = sorter_result(receiver, row_sorter_drop(verifying->sorter));
    }
    verifying->has_found = false;
    while (error == 0 && (entry = row_sorter_first(verifying->sorter)) != NULL &&
           entry_compare(entry, record) < 0) {
        const enum tiers_space space = (enum tiers_space)entry->space;
        struct warm_copy_row row;
        error = row_of(entry, &row);
        if (error != 0) {
            return error;
        }
        if (row.item.cold) {
            error = checkpoint_damage_note(receiver, space, row.key, row.key_len, &row.item);
        } else {
            error = checkpoint_inline_check(receiver, space, &row);
        }
        if (error != 0) {
            return error;
        }
        error = sorter_result(receiver, row_sorter_drop(verifying->sorter));
    }
    return error;
}

static int rows_end(struct checkpoint_receiver *receiver)
{
    const struct verifying *verifying = receiver->context;
    const int error = sorter_result(receiver, row_sorter_sort(verifying->sorter));
    if (error != 0) {
        return error;
    }
    return rows_settle(receiver, &(struct cold_item){.location.segment = 1});
}

static int item_find(void *context, const struct cold_item *record, struct warm_item *ret_item)
{
    struct checkpoint_receiver *receiver = context;
    struct verifying *verifying = receiver->context;
    struct warm_copy_row row;
    int error = rows_settle(receiver, record);
    if (error != 0) {
        return error;
    }
    const struct row_sorter_entry *entry = row_sorter_first(verifying->sorter);
    if (entry == NULL || entry_compare(entry, record) != 0) {
        return TIERS_NOT_FOUND;
    }
    if ((error = row_of(entry, &row)) == 0) {
        verifying->has_found = true;
        verifying->live_bytes = receiver->audit.live_bytes;
        *ret_item = row.item;
    }
    return error;
}

static int records_end(struct checkpoint_receiver *receiver)
{
    return rows_settle(
        receiver, &(struct cold_item){.location = {.segment = UINT64_MAX, .offset = UINT64_MAX}});
}

int tiers_checkpoint_verify(tiers_checkpoint_source source, void *source_context,
                            const char *temporary_dir,
                            const struct tiers_checkpoint_findings *findings,
                            struct tiers_position *ret_position, char *error_text,
                            size_t error_text_size)
{
    static const struct checkpoint_keeper keeper = {
        .row = row_keep, .rows_end = rows_end, .find = item_find, .records_end = records_end};
    struct verifying verifying = {.sorter = row_sorter_new(temporary_dir, SORTER_MEMORY_BYTES),
                                  .folder = temporary_dir};
    struct checkpoint_receiver receiver = {.keeper = &keeper,
                                           .context = &verifying,
                                           .reader = {.source = source, .context = source_context},
                                           .findings = *findings,
                                           .error_text = error_text,
                                           .error_text_size = error_text_size};
    if (verifying.sorter == NULL) {
        return checkpoint_fail(&receiver, TIERS_NO_MEMORY, "out of memory");
    }
    const int error = checkpoint_receive(&receiver);
    row_sorter_free(verifying.sorter);
    if (error == 0) {
        *ret_position = receiver.position;
    }
    return error;
}
