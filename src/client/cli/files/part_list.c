/* Lists the stored keys of an input's parts. See part_list.h.
 *
 * Each of the first parts gets a list of its own prefix. The others share one list, which *seeks*
 * to a part if its page ends before that. The store may be far larger than the input, so the pages
 * grow only while the parts use them.
 *
 * A list silently omits keys that the user may not read. So it is shared only if there are none.
 *
 * Shared pages are small, and each is a list of its own. A cursor would hold the next page to the
 * revision of the first, which needs the history as soon as anybody writes.
 */
#include "client/cli/files/part_list.h"

#include "base/key.h"
#include "base/number.h"
#include "client/cli/own_rights.h"

#include <string.h>

#define OWN_LISTS_MAX 8
#define PAGE_KEYS_MIN 2
#define PAGE_KEYS_MAX 1000
/* A page is worth its size if the parts use at least one of this many rows. */
#define ROWS_PER_USE_MAX 8

/* Returns the prefix that all keys of the input have. */
static struct tierkv_prefix common_prefix(const struct input *input)
{
    const struct tierkv_row *first = input->is_dump ? &input->ends[0] : &input->rows[0];
    const struct tierkv_row *last = input->is_dump ? &input->ends[1] : &input->rows[input->n - 1];
    const size_t n = key_shared(first->key, last->key, number_min(first->key_len, last->key_len));
    return (struct tierkv_prefix){first->key, n};
}

static void rows_reopen(struct part_list *list, const char *prefix, size_t prefix_len)
{
    rows_close(&list->rows);
    rows_open(&list->rows, list->cli, prefix, prefix_len, 0);
    list->rows.options.keys_only = list->keys_only;
    list->rows.takes_lost = true;
}

/* Lets the next shared page begin at this key, which must stay valid until the page is read. */
static void shared_seek(struct part_list *list, const char *key, size_t key_len)
{
    const struct tierkv_prefix common = common_prefix(list->input);
    rows_reopen(list, common.prefix, common.prefix_len);
    list->rows.options.start = key;
    list->rows.options.start_len = key_len;
}

/* Lets the next shared page begin after the present one. Only the cursor leads past a key of the
 * greatest length. */
static void shared_continue(struct part_list *list)
{
    const struct tierkv_rows *page = list->rows.page;
    if (page == NULL || page->n == 0 || list->rows.next == NULL) {
        return;
    }
    const struct tierkv_row *last = &page->rows[page->n - 1];
    if (last->key_len < sizeof(list->start)) {
        memcpy(list->start, last->key, last->key_len);
        list->start[last->key_len] = '\0';
        shared_seek(list, list->start, last->key_len + 1);
    }
}

/* Whether the user may read the whole shared list. */
static bool may_share(const struct part_list *list)
{
    const struct tierkv_prefix common = common_prefix(list->input);
    return own_rights_cover_reading(list->cli, common.prefix, common.prefix_len);
}

/* Moves to the first row of the page that is not before the part. Returns false if a later page may
 * have rows before the part too. */
static bool page_skip(struct part_list *list)
{
    struct rows *rows = &list->rows;
    const struct tierkv_rows *page = rows->page;

    if (page == NULL) {
        return false;
    }
    for (rows->at -= rows->at > 0; rows->at < page->n; rows->at++) {
        const struct tierkv_row *row = &page->rows[rows->at];
        if (key_compare(row->key, row->key_len, list->prefix, list->prefix_len) >= 0) {
            return true;
        }
    }
    return rows->next == NULL;
}

/* Sets the size of the next page, by how many rows of the last one were used. */
static void limit_adapt(struct part_list *list)
{
    const bool grows = list->n_used > 1 && list->n_used * ROWS_PER_USE_MAX >= list->limit;
    const unsigned wanted = grows ? 2 * list->limit : list->limit / 2;
    list->limit = (unsigned)number_min(number_max(wanted, PAGE_KEYS_MIN), PAGE_KEYS_MAX);
    list->rows.options.limit = list->limit;
    list->n_used = 0;
}

void part_list_begin(struct part_list *list, const char *prefix, size_t prefix_len)
{
    list->prefix = prefix;
    list->prefix_len = prefix_len;
    if (list->is_shared && page_skip(list)) {
        return;
    }
    if (list->n_parts++ == OWN_LISTS_MAX) {
        list->is_shared = may_share(list);
    }
    if (list->is_shared) {
        shared_seek(list, prefix, prefix_len);
    } else {
        rows_reopen(list, prefix, prefix_len);
    }
}

int part_list_next(struct part_list *list, const struct tierkv_row **ret_row)
{
    struct rows *rows = &list->rows;
    const struct tierkv_row *row = NULL;

    if (list->is_shared && (rows->page == NULL || rows->at == rows->page->n)) {
        shared_continue(list);
        limit_adapt(list);
    }
    const int code = rows_next(rows, &row);
    if (code != CLI_OK) {
        return code;
    }
    const bool is_inside =
        row != NULL && row->key_len >= list->prefix_len &&
        key_compare(row->key, list->prefix_len, list->prefix, list->prefix_len) == 0;
    list->n_used += is_inside;
    *ret_row = is_inside ? row : NULL;
    return CLI_OK;
}

void part_list_close(struct part_list *list)
{
    rows_close(&list->rows);
}
