/* Sorts a dump by a merge sort of "places". A place is a key and the range of its entry in the
 * text, so the size of the values does not matter.
 *
 * 1. Collect places until memory is full, sort them, and append them to a spool as one "run".
 * 2. Merge all runs, and copy each place's entry into the new text.
 */
#include "client/cli/files/dump_sort.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "base/progress.h"
#include "client/cli/cli.h"
#include "client/cli/files/pace.h"

#include <assert.h>
#include <stdlib.h>

#define RUN_BYTES       (12u << 20)
#define RUN_AHEAD_BYTES 4096

struct place {
    uint64_t offset, entry_bytes, key_len;
    char key[];
};

struct run {
    struct spool_reader reader;
    const struct place *head; /* Points into the reader's buffer */
};

struct sort {
    struct dump *dump;
    struct text places; /* Those that are in no run yet */
    size_t n_places;
    struct spool spool; /* All runs */
    struct run *runs;   /* During the merge: a heap of the runs that have places left */
    size_t n_runs, runs_capacity;
};

static size_t place_bytes(size_t key_len)
{
    const size_t unit = alignof(struct place);
    return sizeof(struct place) + (key_len + unit - 1) / unit * unit;
}

static int place_compare(const struct place *a, const struct place *b)
{
    const int order = key_compare(a->key, a->key_len, b->key, b->key_len);
    return order != 0 ? order : (a->offset > b->offset) - (a->offset < b->offset);
}

static int by_place(const void *a, const void *b)
{
    return place_compare(*(const struct place *const *)a, *(const struct place *const *)b);
}

/* ---- Writing runs ---- */

static int run_write(struct sort *sort)
{
    const struct place **order = calloc(sort->n_places + 1, sizeof(const struct place *));
    if (order == NULL || !array_reserve(&sort->runs, &sort->runs_capacity, sort->n_runs + 1)) {
        free(order);
        return cli_no_memory();
    }
    for (size_t i = 0, at = 0; i < sort->n_places; at += place_bytes(order[i++]->key_len)) {
        order[i] = (const void *)(sort->places.bytes + at);
    }
    qsort(order, sort->n_places, sizeof(const struct place *), by_place);
    sort->runs[sort->n_runs++] = (struct run){.reader = {.spool = &sort->spool,
                                                         .offset = sort->spool.n,
                                                         .end = sort->spool.n + sort->places.n}};
    int code = CLI_OK;
    for (size_t i = 0; i < sort->n_places && code == CLI_OK; i++) {
        code = spool_add(&sort->spool, order[i], place_bytes(order[i]->key_len));
    }
    free(order);
    sort->n_places = sort->places.n = 0;
    return code;
}

static int place_add(struct sort *sort, const struct dump_cursor *cursor,
                     const struct tierkv_row *row)
{
    /* The import refuses a longer key, wherever it stands. */
    const size_t key_len = number_min(row->key_len, TIERKV_LONG_KEY_BYTES_MAX + 1);
    struct place *place = (void *)text_room(&sort->places, place_bytes(key_len));
    if (place == NULL) {
        return cli_no_memory();
    }
    memset(place, 0, place_bytes(key_len));
    *place = (struct place){.offset = cursor->reader.offset - cursor->entry_bytes,
                            .entry_bytes = cursor->entry_bytes,
                            .key_len = key_len};
    memcpy(place->key, row->key, key_len);
    sort->places.n += place_bytes(key_len);
    sort->n_places++;
    if (sort->places.n < RUN_BYTES && cursor->n_read < sort->dump->n) {
        return CLI_OK;
    }
    return run_write(sort);
}

static int runs_write(struct sort *sort)
{
    struct pace pace = pace_begin("sort", 0);
    struct dump_cursor cursor;
    const struct tierkv_row *row = NULL;
    int code;
    dump_cursor_open(&cursor, sort->dump);
    while ((code = dump_cursor_next(&cursor, &row)) == CLI_OK && row != NULL) {
        code = place_add(sort, &cursor, row);
        if (code != CLI_OK) {
            break;
        }
        pace_show(&pace, cursor.n_read, cursor.n_read, sort->dump->n);
    }
    dump_cursor_close(&cursor);
    return code;
}

/* ---- Merging runs ---- */

static int head_read(struct run *run)
{
    const int code =
        spool_fill(&run->reader, place_bytes(TIERKV_LONG_KEY_BYTES_MAX + 1), RUN_AHEAD_BYTES);
    if (code != CLI_OK) {
        return code;
    }
    run->head = (const void *)(run->reader.buffer.bytes + run->reader.at);
    spool_take(&run->reader, place_bytes(run->head->key_len));
    return CLI_OK;
}

/* Moves the run at index `i` down the heap, until no child has an earlier head. */
static void heap_sink(struct run *runs, size_t n, size_t i)
{
    for (size_t child = 2 * i + 1; child < n; i = child, child = 2 * i + 1) {
        child += child + 1 < n && place_compare(runs[child + 1].head, runs[child].head) < 0;
        if (place_compare(runs[i].head, runs[child].head) < 0) {
            return;
        }
        const struct run parent = runs[i];
        runs[i] = runs[child];
        runs[child] = parent;
    }
}

/* Removes the earliest place from the heap. */
static int heap_advance(struct sort *sort)
{
    struct run *first = sort->runs;
    if (first->reader.offset == first->reader.end) {
        free(first->reader.buffer.bytes);
        *first = sort->runs[--sort->n_runs];
    } else if (head_read(first) != CLI_OK) {
        return CLI_FAILED;
    }
    heap_sink(sort->runs, sort->n_runs, 0);
    return CLI_OK;
}

/* Appends a place's entry and the byte `after` to `sorted`. `buffer` is scratch space. */
static int entry_copy(const struct dump *dump, const struct place *place, char after,
                      struct text *buffer, struct spool *sorted)
{
    char *bytes = text_room(buffer, place->entry_bytes + 1);
    if (bytes == NULL) {
        return cli_no_memory();
    }
    const int code = spool_read(dump->text, place->offset, bytes, place->entry_bytes);
    if (code != CLI_OK) {
        return code;
    }
    bytes[place->entry_bytes] = after;
    return spool_add(sorted, bytes, place->entry_bytes + 1);
}

static int runs_merge(struct sort *sort, struct spool *sorted)
{
    const size_t n = sort->dump->n;
    struct pace pace = pace_begin("merge", 0);
    struct text buffer = {0};
    assert(sort->runs != NULL);
    int code = CLI_OK;
    for (size_t i = sort->n_runs; i-- > 0;) {
        code = head_read(&sort->runs[i]);
        if (code != CLI_OK) {
            return code;
        }
        heap_sink(sort->runs, sort->n_runs, i);
    }
    for (size_t i = 1; i <= n && code == CLI_OK; i++) {
        code = entry_copy(sort->dump, sort->runs->head, i < n ? ',' : ']', &buffer, sorted);
        if (code == CLI_OK) {
            code = heap_advance(sort);
        }
        pace_show(&pace, i, i, n);
    }
    free(buffer.bytes);
    return code;
}

int dump_sort(struct dump *dump)
{
    struct sort sort = {.dump = dump};
    struct spool sorted = {0};
    int code = runs_write(&sort);
    free(sort.places.bytes);
    if (code == CLI_OK) {
        code = runs_merge(&sort, &sorted);
    }
    progress_clear();
    for (size_t i = 0; i < sort.n_runs; i++) {
        free(sort.runs[i].reader.buffer.bytes);
    }
    free(sort.runs);
    spool_close(&sort.spool);
    if (code != CLI_OK) {
        spool_close(&sorted);
        return code;
    }
    spool_close(dump->text);
    dump->rewritten = sorted;
    dump->text = &dump->rewritten;
    dump->offset = 0;
    dump->keys.is_unsorted = false;
    return CLI_OK;
}
