/* Lists the *places* of a checkpoint's cold values in disk order, so that its segments can be
 * checked without a look-up for each record. An *item* is a key's entry in the index.
 *
 * The list only saves time, so nothing here fails. Without memory or disk space it is given up. It
 * then has no verdicts, and the caller looks each record up. A zeroed struct is such a list.
 *
 * A place takes 32 bytes, or 64 if its key has a lease or a lock. Places beyond the bound on memory
 * go to a file without a name, which vanishes with the process. One thread.
 */
#ifndef TIERS_CHECKPOINT_PLACES_H
#define TIERS_CHECKPOINT_PLACES_H

#include "cold/stream.h"
#include "warm/warm.h"

/* The usual bound on memory: half a million places. */
#define CHECKPOINT_PLACES_MEMORY_BYTES (16u << 20)

/* What the record at a place must match. */
struct checkpoint_places_expected {
    uint64_t fingerprint;
    struct tiers_claims claims;
};

struct checkpoint_places {
    struct row_sorter *sorter; /* NULL: the list is given up */
    const char *folder;
    size_t memory_bytes;
    bool is_sorted;
    struct cold_location reached; /* The furthest record that was judged */
    /* The places at `reached`, once they have left the sorter: one for each live member of a pack. */
    size_t n_here;
    uint16_t tags[COLD_PACK_MEMBERS_MAX];
    struct checkpoint_places_expected expected[COLD_PACK_MEMBERS_MAX];
    /* The walk of checkpoint_places_gather: its snapshot or NULL, and the last key that it saw. */
    struct warm_read *read;
    enum tiers_space space;
    size_t key_len;
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
};

/* Starts an empty list. Borrows `folder`, where the file goes. */
void checkpoint_places_begin(struct checkpoint_places *places, const char *folder,
                             size_t memory_bytes);
/* Gives the list up, and frees its memory and its file. May be called again. */
void checkpoint_places_free(struct checkpoint_places *places);

/* Adds the item's place, if its value is cold. */
void checkpoint_places_add(struct checkpoint_places *places, enum tiers_space space,
                           const void *key, size_t key_len, const struct warm_item *item);
/* Ends the list. Every item of the checkpoint must have been added. */
void checkpoint_places_sort(struct checkpoint_places *places);
/* Replaces the two functions above in a resumed stream, whose items do not pass by again. Borrows
 * `read`. Each call of checkpoint_places_judge then adds a few of its items, so that the stream
 * never stands still for a whole walk of the index. */
void checkpoint_places_gather(struct checkpoint_places *places, struct warm_read *read);

/* Gives the list up if it needs a file, and the disk would have little to spare after others have
 * taken `needed_bytes`. Call it for each frame. */
void checkpoint_places_yield(struct checkpoint_places *places, uint64_t needed_bytes);

enum checkpoint_places_verdict {
    CHECKPOINT_PLACES_UNKNOWN, /* Only a look-up can tell */
    CHECKPOINT_PLACES_DEAD,    /* No item points to the record */
    CHECKPOINT_PLACES_SOUND    /* An item does, and has the record's key, metadata and digest */
};
/* Judges the record that `stream` is visiting. A record before one that was judged earlier is
 * unknown. */
enum checkpoint_places_verdict checkpoint_places_judge(struct checkpoint_places *places,
                                                       struct cold_stream *stream,
                                                       const struct cold_item *record);

#endif
