/* Adds a trust to an issuer. The new row has the bytes that edit_row() would print.
 *
 * The members of a stored row are sorted, so it reads {"settings":…,"trusts":[…],"version":N}.
 *
 * 1. Print the *addition*: a row that has only the new trust and the new version.
 * 2. Splice its text into the old row, in place of the end of the trusts and the version.
 * 3. Parse and validate the addition, as a node will do when it loads the row.
 * 4. Join it with the old parsed row. The two issuers share the settings and the other trusts.
 */
#include "state/grants/trust_append.h"

#include "state/grants/edit.h"
#include "state/grants/rows.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static bool has_trust(const struct grants_issuer *issuer, const json_t *trust)
{
    const size_t n = json_array_size(issuer->trusts);
    for (size_t i = 0; i < n; i++) {
        if (json_equal(json_array_get(issuer->trusts, i), trust)) {
            return true;
        }
    }
    return false;
}

/* `trust` may be NULL. The caller frees the result, which is NULL if memory runs out. */
static char *addition_print(json_t *trust, uint64_t version)
{
    json_t *addition = json_pack("{s[O*] sI}", "trusts", trust, "version", (json_int_t)version);
    char *text = json_dumps(addition, ROW_PRINT_FLAGS);
    json_decref(addition);
    return text;
}

/* The caller frees the result, which is NULL if memory runs out. */
static char *text_splice(const struct grants_issuer *issuer, const char *addition)
{
    const char *head = issuer->item.row, *tail = strchr(addition, '[') + 1;
    const size_t head_bytes = (size_t)(strrchr(head, ']') - head);
    const bool needs_comma = json_array_size(issuer->trusts) > 0 && *tail != ']';
    char *text = malloc(head_bytes + strlen(",") + strlen(tail) + 1);
    if (text == NULL) {
        return NULL;
    }
    char *end = mempcpy(text, head, head_bytes);
    if (needs_comma) {
        *end++ = ',';
    }
    memcpy(end, tail, strlen(tail) + 1);
    return text;
}

/* The caller releases the result, which is NULL if memory runs out. */
static json_t *json_join(const struct grants_issuer *issuer, const json_t *addition)
{
    json_t *row = json_object(), *trusts = json_array();
    const bool is_whole =
        json_array_extend(trusts, issuer->trusts) == 0 &&
        json_array_extend(trusts, json_object_get(addition, "trusts")) == 0 &&
        json_object_update(row, issuer->row) == 0 && json_object_set(row, "trusts", trusts) == 0 &&
        json_object_set(row, "version", json_object_get(addition, "version")) == 0;
    json_decref(trusts);
    if (!is_whole) {
        json_decref(row);
        return NULL;
    }
    return row;
}

/* Makes the issuer that has the addition. The caller releases *ret_item with row_release. */
static int issuer_extend(const struct grants_issuer *issuer, const char *addition_text,
                         struct grants_item **ret_item)
{
    json_t *addition = NULL, *row = NULL;
    char *text = text_splice(issuer, addition_text);
    if (text == NULL) {
        return GRANTS_NO_MEMORY;
    }
    const size_t bytes = strlen(text);
    int result = GRANTS_TOO_MANY_TRUSTS;
    if (bytes > ISSUER_ROW_BYTES_MAX) {
        goto done;
    }
    result = edit_result_of(row_parse(addition_text, strlen(addition_text), &addition));
    if (result != 0) {
        goto done;
    }
    if (!row_trusts_are_valid(addition)) {
        result = GRANTS_INVALID;
        goto done;
    }
    row = json_join(issuer, addition);
    if (row == NULL) {
        result = GRANTS_NO_MEMORY;
        goto done;
    }
    result = edit_result_of(
        row_item_new(GRANTS_ROW_ISSUER, issuer->item.name, text, bytes, row, ret_item));
done:
    json_decref(row);
    json_decref(addition);
    free(text);
    return result;
}

static struct grants_item **place_of(struct grants *draft, const struct grants_issuer *issuer)
{
    size_t i = 0;
    while (grants_issuer_at(draft, i) != issuer) {
        i++;
        assert(i < draft->issuers.n);
    }
    return &draft->issuers.items[i];
}

int trust_append(struct grants *draft, const struct grants_issuer *issuer, json_t *trust)
{
    const bool is_new = !has_trust(issuer, trust);
    if (is_new && json_array_size(issuer->trusts) >= ISSUER_TRUSTS_MAX) {
        return GRANTS_TOO_MANY_TRUSTS;
    }
    /* A known trust makes a copy too. Every release then stores the row again, with the current
     * revision, and all members must agree on that. */
    char *addition =
        addition_print(is_new ? trust : NULL, is_new ? draft->version + 1 : issuer->version);
    if (addition == NULL) {
        return GRANTS_NO_MEMORY;
    }
    struct grants_item *item = NULL;
    const int result = issuer_extend(issuer, addition, &item);
    free(addition);
    if (result != 0) {
        return result;
    }
    struct grants_item **place = place_of(draft, issuer);
    row_release(GRANTS_ROW_ISSUER, *place);
    *place = item;
    return GRANTS_ACCEPTED;
}
