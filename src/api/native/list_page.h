/* Reads the next keys of a range as they were at one revision. Runs on the loop's thread.
 *
 * Pages of one list are read one after the other, while others write. So a later page is first read
 * as it is. Then keys that have changed since the list's revision are replaced by what they were.
 */
#ifndef TIERKV_API_NATIVE_LIST_PAGE_H
#define TIERKV_API_NATIVE_LIST_PAGE_H

#include "api/native/past.h"
#include "api/native/permit.h"
#include "api/native/row.h"

struct list_row {
    size_t key, key_len;   /* Place in `keys` */
    size_t text, text_len; /* Place in `texts`: a JSON object */
};

struct list_page {
    struct past past; /* First: request->own points to it */
    struct request *request;
    struct loop *loop;

    /* Question */
    struct permit_part part;
    size_t keys_max, bytes_max;
    bool values;
    uint64_t revision; /* 0: the present one, which the first page sets */
    void (*done)(struct list_page *page);

    /* Answer. The next page begins at `end` */
    struct text keys, texts;
    struct list_row *rows; /* By key */
    size_t n;
    unsigned char end[TIERS_KEY_BYTES_MAX]; /* The page has all keys before it */
    size_t end_len;                         /* 0: it has all keys */

    /* The rest is for list_page.c */
    size_t n_max;
    bool reading;
    struct tiers_range range;
    uint64_t applied; /* The page shows this revision */
    struct list_row *changed;
    size_t n_changed, n_changed_max, next;
    bool looping, answered;
    char key[TIERS_KEY_BYTES_MAX]; /* The one that is looked up */
    bool *alive;                   /* Becomes false when the page is closed */
};

/* Reads a page. Calls `done` later, unless the request was answered: with 410 if the history no longer
 * has the revision. */
void list_page_read(struct list_page *page);
/* Call it when the request's pool is disposed. */
void list_page_close(struct list_page *page);

#endif
