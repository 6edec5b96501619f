/* Reads a node's engine from the test's thread, while the Raft loop applies entries. */
#ifndef TIERKV_TESTS_REPLICA_FORWARD_STORED_VERSION_H
#define TIERKV_TESTS_REPLICA_FORWARD_STORED_VERSION_H

#include "unit/cluster/replica/nodes_fixture.h"

struct stored_version {
    struct tiers_read read; /* First */
    bool is_done;
    uint64_t version;
};

static inline void stored_version_take(struct tiers_read *read, int status,
                                       const struct tiers_record *record)
{
    struct stored_version *found = (struct stored_version *)read;
    assert_true(status == 0 || status == TIERS_NOT_FOUND);
    found->is_done = true;
    if (status == 0) {
        found->version = tiers_record_meta(record)->version;
        tiers_record_release(record);
    }
}

/* 0: the key is absent. */
static inline uint64_t stored_version(const struct node *node, enum tiers_space space,
                                      const void *key, size_t key_len)
{
    struct stored_version found = {.read.done = stored_version_take};
    struct tiers_reader *reader;
    const struct tiers_record *record = NULL;
    int status;
    assert_int_equal(tiers_reader_open(node->tiers, &reader), 0);
    WAIT_UNTIL((status = tiers_reader_peek(reader, space, key, key_len, &found.read, &record)) !=
               TIERS_BUSY);
    if (status != TIERS_PENDING) {
        stored_version_take(&found.read, status, record);
    }
    WAIT_UNTIL((tiers_reader_complete(reader), found.is_done));
    tiers_reader_close(reader);
    return found.version;
}

#endif
