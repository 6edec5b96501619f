/* Who this node is: the file DIR/node, which lives as long as the data directory.
 *
 *   {"format": 2, "name": "node1", "raft_id": "…", "incarnation": "…", "cluster_id": "…",
 *    "check": "…", "recovery": "…", "check_all": "…"}
 *
 * Numbers are hexadecimal text. `check` covers the fields before it, `check_all` covers every
 * field. Earlier programs read and write only the fields up to `check`, and their first files had
 * no check.
 *
 * The Raft id follows from the name, so that nobody has to know a number to let a node join. The
 * incarnation is random. A node that lost its directory returns with the same name but another
 * incarnation. So it does not count as the old voter, whose vote and log it has lost. */
#ifndef TIERKV_CLUSTER_PEER_IDENTITY_H
#define TIERKV_CLUSTER_PEER_IDENTITY_H

#include <stddef.h>
#include <stdint.h>

#define IDENTITY_NAME_DEFAULT "node1"

/* The progress of the last recovery from a lost majority. See members/recovery.c. */
enum identity_recovery {
    IDENTITY_RECOVERY_UNKNOWN, /* An older release wrote the file */
    IDENTITY_RECOVERY_ARMED,   /* The next start with force_new_cluster will carry out a recovery */
    IDENTITY_RECOVERY_BEGUN,
    IDENTITY_RECOVERY_DONE,
};

struct identity {
    unsigned format; /* The format version of the file */
    char name[65];
    uint64_t raft_id;
    uint64_t incarnation;
    uint64_t cluster_id; /* 0: in no cluster yet */
    enum identity_recovery recovery;
};

/* Whether the name has 1 to 64 of the characters A-Z a-z 0-9 . _ - */
bool identity_name_valid(const char *name);
/* The Raft id for a name: never 0, and below 2^62. Any thread. */
uint64_t identity_raft_id(const char *name);

/* Reads the file, or creates it for `name`. An empty `name` accepts any stored name, and means
 * node1 for a new file. A different stored name or an unknown format is an error. Returns 0, or -1
 * with a message in `error_text`. */
int identity_open(const char *path, const char *name, struct identity *ret_identity,
                  char *error_text, size_t error_text_size);
/* Rewrites the file in the current format, so that older releases refuse it. Call this before the
 * data directory changes in a way that they do not understand. Returns 0, or -1 with errno. */
int identity_upgrade(const char *path, struct identity *identity);
/* Sets the cluster id and the recovery state, and stores the file durably. Returns 0, or -1 with
 * errno; *identity is changed in either case. */
int identity_change(const char *path, struct identity *identity, uint64_t cluster_id,
                    enum identity_recovery recovery);
/* Replaces the file durably. Returns 0, or -1 with errno. */
int identity_store(const char *path, const struct identity *identity);

#endif
