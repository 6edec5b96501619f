/* The receiving side of one state transfer (transfer.h), for fetch.c and rebuild.c. The calls block, and belong to
 * the download's thread unless marked otherwise. If one returns false, `reason` says why. */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_DOWNLOAD_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_DOWNLOAD_H

#include "base/thread.h"
#include "cluster/replica/options.h"
#include "cluster/replica/transfer/link.h"
#include "cluster/replica/transfer/manifest.h"
#include "cluster/replica/transfer/shortage.h"

#include "tiers/checkpoint.h"

#include <stdio.h>

struct download {
    /* Set by the owner, who also starts the thread. */
    struct thread thread;
    const struct replica_options *options; /* `tiers` is the present state, if that is open */
    const char *closed_warm, *closed_cold; /* Otherwise its directories; NULL: it cannot be read */
    struct preamble preamble;
    char address[256];
    struct link link;         /* Begins with the descriptor -1, which the thread's lock guards */
    struct shortage shortage; /* As the attempt before has left it */
    bool has_part;            /* Likewise: the disks hold a part of a state, to resume with */

    _Atomic uint64_t waits_since_ms;     /* For the sender, by clock_now_ms; 0: it does not wait */
    struct tiers_checkpoint_place place; /* Of the next byte. Ticket 0: the sender cannot resume */
    uint64_t began_ms;
    bool is_refused;  /* Nobody listened at the last call */
    bool is_answered; /* The sender has answered the last call, and the link has not failed since */
    bool may_resume;  /* The attempt has failed, and a later one can go on */
    struct manifest manifest;
    void *encoded; /* The manifest as it came; NULL: there is none */
    size_t encoded_bytes;
    FILE *markers;   /* Of the received state: see last_copies.h. NULL: it has none */
    bool is_damaged; /* Bytes had a wrong checksum */
    struct shortage_disk data_disk, cold_disk;
    char reason[512];
};

/* Calls the sender, and receives its manifest. While a shortage lasts, it fails without a call. */
bool download_begin(struct download *download);
/* Receives the state, and makes it the one of the next start. Values that it lacks come from the present
 * state, if that has them. `is_wanted` has the last word, and may be NULL. */
bool download_finish(struct download *download, bool (*is_wanted)(struct download *));
/* After an attempt. Lets the sender close its checkpoint, unless a later attempt can resume. */
void download_release(struct download *download);
/* Where a transfer could resume. All zeros: nowhere. */
struct tiers_checkpoint_place download_part(const struct download *download);
/* Removes what earlier attempts have stored. */
void download_discard(struct download *download);
/* Closes the connection and frees the manifest. Another attempt may follow. Also after the thread has ended. */
void download_end(struct download *download);
/* Any thread. Asks the thread to stop, and ends its waiting. */
void download_cancel(struct download *download);
/* Sets the reason, and returns false. */
__attribute__((format(printf, 2, 3))) bool download_fail(struct download *download,
                                                         const char *format, ...);
/* The pause after a failed attempt, from the one before it. */
uint64_t download_pause_ms(uint64_t before_ms);

#endif
