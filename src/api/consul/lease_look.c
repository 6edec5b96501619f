/* See lease_look.h. */
#include "api/consul/lease_look.h"

#include <string.h>

static void look_disposed(void *pointer)
{
    struct lease_look *look = pointer;

    if (look->reading) {
        tiers_reader_cancel(look->loop->reader, &look->read);
    }
}

struct lease_look *lease_look_new(h2o_req_t *req, struct loop *loop)
{
    struct lease_look *look = h2o_mem_alloc_shared(&req->pool, sizeof(*look), look_disposed);

    *look = (struct lease_look){.loop = loop};
    return look;
}

static void finish(struct lease_look *look, int status, const struct tiers_record *record)
{
    look->reading = false;
    look->done(look, status, record);
    if (status == 0) {
        tiers_record_release(record);
    }
}

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    finish(read->owner, status, record);
}

static int row_read(struct loop *loop, uint64_t lease, struct tiers_read *read,
                    const struct tiers_record **ret_record)
{
    unsigned char key[REPLICA_LEASE_KEY_BYTES];

    replica_lease_key(lease, key);
    return tiers_reader_get(loop->reader, TIERS_SPACE_SYSTEM, key, sizeof(key), read, ret_record);
}

void lease_look(struct lease_look *look, uint64_t lease)
{
    const struct tiers_record *record = NULL;

    look->read = (struct tiers_read){.done = read_done, .owner = look};
    int status = row_read(look->loop, lease, &look->read, &record);
    if (status == TIERS_PENDING) {
        look->reading = true;
    } else {
        finish(look, status, record);
    }
}
