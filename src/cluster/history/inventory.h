/* The list of the files that a history must have, with those of its shelves and eras. A start looks for each of them.
 *
 * The list names only files that are durable. It is withdrawn before any of them goes, and stored again afterwards. So no
 * crash makes a file look lost, and a removal needs no room on the disk. Without a list no file is missed.
 *
 * Its file has "TKVinvt", a byte with the version 1, the rows with little-endian numbers, and the XXH3 of all that.
 *
 * The history's thread. The functions return 0 or a negative errno number. */
#ifndef TIERKV_CLUSTER_HISTORY_INVENTORY_H
#define TIERKV_CLUSTER_HISTORY_INVENTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Enough for the most eras that a history can have. */
#define INVENTORY_ROWS_MAX 81

struct past;

/* A folder of volumes, or one other file. Its path is the history's directory, `past` and `name`. */
struct inventory_row {
    char past[24], name[16];
    uint64_t first, last; /* Numbers of volumes. Zeros: it is no folder */
};

struct inventory {
    const char *directory;
    uint64_t checksum; /* Of the list that was stored last. 0: it is to be stored */
};

struct inventory_missing {
    struct inventory_gap {
        struct inventory_row row;
        uint64_t first, n; /* The first of the row's files that is missing, and how many are */
        bool has_last;     /* The row's last file is among them */
        bool has_later;    /* A volume has followed that one since the list was stored */
        bool is_marked;    /* An earlier start has marked them all */
    } gaps[INVENTORY_ROWS_MAX];
    size_t n;
    bool is_damaged; /* The list itself */
};

/* Comes before the pasts are opened, which makes and removes files. Borrows the directory. */
int inventory_open(struct inventory *inventory, const char *directory,
                   struct inventory_missing *missing);
/* Durably removes the list. `inventory` may be NULL. */
int inventory_withdraw(struct inventory *inventory);
/* Stores the list if it has changed. On a full disk that is left to a later call. */
int inventory_store(struct inventory *inventory, struct past *present);

#endif
