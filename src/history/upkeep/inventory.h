/* The inventory: a list of all files that the history must have. A start looks for each of them.
 *
 * The list names only durable files. The list is deleted before any listed file is deleted, and
 * stored again afterwards. So no crash makes a file look lost, and a deletion needs no disk space.
 * Without a list, no file counts as missing.
 *
 * The file has "TKVinvt", a byte with the version 1, the rows with little-endian numbers, and the
 * XXH3 of all that.
 *
 * Only the history's thread calls these functions. They return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_UPKEEP_INVENTORY_H
#define TIERKV_HISTORY_UPKEEP_INVENTORY_H

#include "base/damage_site.h"

#include <stddef.h>
#include <stdint.h>

/* Enough rows for a history with the most periods (period.h). */
#define INVENTORY_ROWS_MAX 81

struct period;

/* A folder of volumes, or one other file. Its path is the history's directory, `period` and `name`.
 */
struct inventory_row {
    char period[24], name[16];
    uint64_t first, last; /* The range of volume numbers; zeros for a single file */
};

struct inventory {
    const char *directory;
    uint64_t checksum; /* The checksum of the list stored last; 0: the list must be stored */
};

struct inventory_missing {
    struct inventory_gap {
        struct inventory_row row;
        uint64_t first, n; /* The first of the row's files that is missing, and how many are */
        bool has_last;     /* The row's last file is missing */
        bool has_later; /* A volume after the row's last exists, begun since the list was stored */
        /* The file `first` already has a marker file that records it as missing (missing_files.h),
         * and no file of the row is newly missing. */
        bool is_marked;
    } gaps[INVENTORY_ROWS_MAX];
    size_t n;
    bool is_damaged; /* The inventory file itself is damaged */
    /* If is_damaged is set: the place in the source code that detected the damage, for the log. */
    struct damage_site damage_site;
};

/* Reads the list, and finds the missing files. Call it before opening the history, which creates
 * and deletes files. Borrows `directory`. */
int inventory_open(struct inventory *inventory, const char *directory,
                   struct inventory_missing *missing);
/* Durably deletes the list (folder.c). `inventory` may be NULL. */
int inventory_withdraw(struct inventory *inventory);
/* Stores the list if it has changed. On a full disk that is left to a later call. */
int inventory_store(struct inventory *inventory, struct period *present);

#endif
