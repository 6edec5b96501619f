/* Reads all of etcd's keys under the prefix at one revision, page by page. The number of keys in a
 * page adapts to the size of the values, so that a page has about 1 MiB. */
#include "client/cli/migrate/etcd.h"

#include "base/base64.h"
#include "base/container.h"
#include "base/number.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PAGE_BYTES     ((size_t)1 << 20)
#define PAGE_BYTES_MAX ((size_t)4 << 20) /* A larger page is requested again, with fewer keys */
#define LIMIT_FIRST    100
#define LIMIT_MAX      10000

/* Returns etcd's range_end for all keys with the source's prefix, in base64. The caller frees the
 * string. Returns NULL if out of memory. */
static char *range_end_make(const struct source *source)
{
    size_t n = source->prefix_len;
    while (n > 0 && (unsigned char)source->prefix[n - 1] == 0xff) {
        n--;
    }
    if (n == 0) {
        return base64_string("", 1);
    }
    char *end = cli_copied(source->prefix, n);
    if (end == NULL) {
        return NULL;
    }
    end[n - 1] = (char)(end[n - 1] + 1);
    char *text = base64_string(end, n);
    free(end);
    return text;
}

/* Sets etcd->next to the start of the next page, which is the smallest possible key after the last
 * of `keys`. Sets it to NULL on the last page. */
static enum source_status next_set(struct etcd *etcd, const json_t *keys)
{
    const json_t *more = json_object_get(etcd->page, "more");
    free(etcd->next);
    etcd->next = NULL;
    if (!json_is_true(more) || json_array_size(keys) == 0) {
        return SOURCE_OK;
    }
    struct tierkv_row last;
    enum source_status status =
        etcd_row_read(etcd, json_array_get(keys, json_array_size(keys) - 1), &last);
    if (status == SOURCE_OK) {
        /* The + 1 appends the terminating NUL to the key. */
        etcd->next = base64_string(last.key, last.key_len + 1);
        if (etcd->next == NULL) {
            status = source_fail(&etcd->source, SOURCE_REFUSED, "out of memory");
        }
    }
    row_close(&last);
    return status;
}

/* Fetches the next page, and adapts etcd->limit to its size. The first page fixes the revision of
 * the whole scan. */
static enum source_status page_read(struct etcd *etcd)
{
    struct source *source = &etcd->source;
    json_t *root = NULL;
    char *body;
    bool is_long = true;
    enum source_status status = SOURCE_OK;
    while (status == SOURCE_OK && is_long) {
        if (asprintf(&body,
                     "{\"key\":\"%s\",\"range_end\":\"%s\",\"limit\":\"%u\",\"revision\":\"%" PRIu64
                     "\"%s}",
                     etcd->next, etcd->range_end, etcd->limit, source->revision,
                     source->omits_values ? ",\"keys_only\":true" : "") < 0) {
            return source_fail(source, SOURCE_REFUSED, "out of memory");
        }
        status = etcd_ask(etcd, "kv/range", body, etcd->limit > 1 ? PAGE_BYTES_MAX : 0, &root);
        free(body);
        /* etcd's JSON gateway may also reject the page as too large. */
        is_long = (status == SOURCE_OK && root == NULL) ||
                  (status == SOURCE_AGAIN && etcd->limit > 1 &&
                   strstr(source->error, "larger than max") != NULL);
        if (is_long) {
            status = SOURCE_OK;
            etcd->limit = etcd->limit > 8 ? etcd->limit / 8 : 1;
        }
    }
    if (status != SOURCE_OK) {
        return status;
    }
    size_t n;
    (void)fetch_text(etcd->fetch, &n);
    if (n > 2 * PAGE_BYTES && etcd->limit > 1) {
        etcd->limit /= 2;
    } else if (n < PAGE_BYTES / 2 && etcd->limit < LIMIT_MAX) {
        etcd->limit *= 2;
    }
    json_decref(etcd->page);
    etcd->page = root;
    etcd->at = 0;
    if (source->revision == 0) {
        source->revision = source->head = row_number(json_object_get(root, "header"), "revision");
        etcd->n_left = row_number(root, "count");
    }
    const json_t *keys = json_object_get(root, "kvs");
    etcd->n_left -= number_min(etcd->n_left, json_array_size(keys));
    return next_set(etcd, keys);
}

/* Reads etcd's current revision into source->head. The request names a key under the prefix,
 * because the user may have no right to read other keys. */
enum source_status etcd_head_read(struct source *source)
{
    char *body = row_json_take(json_pack("{so sb}", "key",
                                         row_base64_pack(source->prefix, source->prefix_len + 1),
                                         "count_only", true));
    if (body == NULL) {
        return source_fail(source, SOURCE_REFUSED, "out of memory");
    }
    json_t *root = NULL;
    enum source_status status =
        etcd_ask(container_of(source, struct etcd, source), "kv/range", body, 0, &root);
    if (status == SOURCE_OK) {
        source->head = row_number(json_object_get(root, "header"), "revision");
    }
    json_decref(root);
    free(body);
    return status;
}

enum source_status etcd_scan(struct source *source)
{
    struct etcd *etcd = container_of(source, struct etcd, source);
    etcd_watch_stop(etcd);
    etcd->is_amid_revision = false;
    json_decref(etcd->page);
    etcd->page = NULL;
    free(etcd->next);
    free(etcd->range_end);
    etcd->next = base64_string(source->prefix, source->prefix_len > 0 ? source->prefix_len : 1);
    etcd->range_end = range_end_make(source);
    etcd->limit = LIMIT_FIRST;
    source->revision = 0;
    if (etcd->next == NULL || etcd->range_end == NULL) {
        return source_fail(source, SOURCE_REFUSED, "out of memory");
    }
    return page_read(etcd);
}

enum source_status etcd_next(struct source *source, const struct tierkv_row **ret_row)
{
    struct etcd *etcd = container_of(source, struct etcd, source);
    while (etcd->at >= json_array_size(json_object_get(etcd->page, "kvs"))) {
        if (etcd->next == NULL) {
            *ret_row = NULL;
            if (etcd->n_left == 0) {
                return SOURCE_OK;
            }
            return source_fail(source, SOURCE_ANEW, "%s has listed fewer keys than it has counted",
                               fetch_endpoint(etcd->fetch));
        }
        enum source_status status = page_read(etcd);
        if (status != SOURCE_OK) {
            return status;
        }
    }
    row_close(&etcd->row);
    *ret_row = &etcd->row;
    return etcd_row_read(etcd, json_array_get(json_object_get(etcd->page, "kvs"), etcd->at++),
                         &etcd->row);
}
