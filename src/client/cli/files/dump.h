/* Reads a "dump", a JSON list of keys from TierKV, Consul or etcd, in bounded memory. A first pass
 * checks the whole text. Cursors then parse it again, one entry at a time.
 *
 * Functions of type int return an exit code, and print their errors.
 */
#ifndef TIERKV_CLIENT_CLI_FILES_DUMP_H
#define TIERKV_CLIENT_CLI_FILES_DUMP_H

#include "client/cli/files/dump_entry.h"
#include "client/cli/files/spool.h"
#include "client/cli/migrate/splitter.h"

/* What a pass has learnt about the keys. */
struct dump_keys {
    struct text least, greatest;
    size_t key_len_max, value_len_max;
    bool is_unsorted;
    /* A key has a lease, a lock or a TTL, or its value begins with a byte-order mark. */
    bool has_special;
};

struct dump {
    const char *path;
    struct spool *text; /* The file, or `rewritten` */
    /* The text in key order, if the file is not. */
    struct spool rewritten;
    /* The root of the text for dump_kind(). Of the list it has only a sketch of the first entry.
     * NULL if the text does not begin as an object or array. */
    json_t *sketch;
    /* The text is not JSON from this offset on. The sketch then has what came before. */
    bool is_broken;
    /* The pass has ended at that offset, because the text cannot be imported as a dump: it has too
     * much in one place, or is large and has an unfit entry. */
    bool is_abandoned;
    uint64_t broken_offset;

    /* The list of keys. These fields mean something only if the sketch is that of a dump. */
    enum dump_kind kind;
    uint64_t offset; /* Of the first byte after the opening bracket */
    size_t n;
    bool has_values;
    /* What is wrong with the first unfit entry, or "", and where that entry begins. */
    char unfit[300];
    uint64_t unfit_offset;
    struct dump_keys keys;

    /* If `into` is set, it replaces the first `cut` bytes of each key, or with `cuts_slash` only a
     * leading slash. */
    const char *into;
    size_t cut;
    bool cuts_slash;
};

/* Makes the first pass over a file, which may be anything. Borrows `path` and `file`. The spool
 * must have all of a stream, or more than settings may have. Call dump_close() even after a failure.
 */
int dump_scan(struct dump *dump, const char *path, struct spool *file);
/* Renames the keys: sets `into`, `cut` and `cuts_slash`, and learns their order again. */
int dump_move(struct dump *dump, const char *into, size_t cut, bool cuts_slash);
/* Reports where a dump with `is_broken` stops being JSON. Never returns CLI_OK. */
int dump_break_report(const struct dump *dump);
/* Reports where a dump with `is_abandoned` has too much text. Never returns CLI_OK. */
int dump_size_report(const struct dump *dump);
/* Reports the entry that `unfit` describes. Never returns CLI_OK. */
int dump_unfit_report(const struct dump *dump);
void dump_close(struct dump *dump);

struct dump_cursor {
    const struct dump *dump;
    struct spool_reader reader;
    struct splitter splitter;
    size_t n_read;
    bool drops_values; /* The rows get empty values, which saves memory */
    struct dump_entry entry;
    size_t entry_bytes;       /* The length of the entry's text, which ends at reader.offset */
    uint64_t previous_offset; /* Where the entry before it ends */
    struct text key;
};

void dump_cursor_open(struct dump_cursor *cursor, const struct dump *dump);
/* Limits a new cursor to the text from the entry `first` on. `offset` is that entry's
 * `previous_offset`, and a later entry ends at `end`. Do not read beyond that entry. */
void dump_cursor_narrow(struct dump_cursor *cursor, size_t first, uint64_t offset, uint64_t end);
/* Sets *ret_row to the next key, or to NULL at the end. The row is valid until the next call. */
int dump_cursor_next(struct dump_cursor *cursor, const struct tierkv_row **ret_row);
void dump_cursor_close(struct dump_cursor *cursor);

#endif
