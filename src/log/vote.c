/* Stores Raft's term and vote in two copies.
 *
 * Each change is written to two blocks in turn, and the first write is durable before the second
 * begins. So after a crash, or damage to one block, the other block still has the last change that
 * was reported as stored. Loading makes the copies equal again, so that the next crash cannot
 * damage the only good copy.
 */
#include "log/private.h"

#include <endian.h>
#include <errno.h>
#include <string.h>
#include <xxhash.h>

#define VOTE_MAGIC   0x564b5654u /* "TVKV" */
#define VOTE_VERSION 1u

struct record {
    uint32_t magic, version;
    uint64_t serial, term, vote;
    uint64_t check;
    /* Index and term of the last entry lost through damage (see log_lost), and their checksum.
     * Releases up to 0.5 write zeros. */
    uint64_t lost[2], lost_check;
};

static uint64_t check(const struct record *record)
{
    return XXH3_64bits(record, offsetof(struct record, check));
}

static void lost_encode(struct log_position lost, struct record *record)
{
    record->lost[0] = htole64(lost.index);
    record->lost[1] = htole64(lost.term);
    record->lost_check =
        lost.index != 0 ? htole64(XXH3_64bits(record->lost, sizeof(record->lost))) : 0;
}

/* Sets *lost from the record, unless an earlier copy has set it. The first copy wins because it is
 * written first. */
static void lost_decode(const struct record *record, struct log_position *lost)
{
    if (lost->index == 0 &&
        le64toh(record->lost_check) == XXH3_64bits(record->lost, sizeof(record->lost))) {
        *lost = (struct log_position){le64toh(record->lost[0]), le64toh(record->lost[1])};
    }
}

struct log_position log_lost(const struct log *log)
{
    return log->lost;
}

void log_lost_set(struct log *log, struct log_position lost)
{
    log->lost = lost;
}

/* Writes the record to each copy that differs from it. `copies` holds their present contents; if it
 * is NULL, all copies are written. */
static int write_copies(struct log *log, const struct record *record, const struct record *copies)
{
    alignas(LOG_BLOCK_BYTES) unsigned char block[LOG_BLOCK_BYTES] = {0};
    int error = 0;
    memcpy(block, record, sizeof(*record));
    for (unsigned copy = 0; copy < LOG_DISK_COPIES && error == 0; copy++) {
        if (copies == NULL || memcmp(&copies[copy], record, sizeof(*record)) != 0) {
            error = log_disk_record_write(log->disk, copy, block);
        }
    }
    return error;
}

int log_vote_load(struct log *log, uint64_t *ret_term, uint64_t *ret_vote)
{
    alignas(LOG_BLOCK_BYTES) unsigned char block[LOG_BLOCK_BYTES];
    struct record copies[LOG_DISK_COPIES] = {0};
    int read_error = 0;
    struct record newest = {0};
    bool damaged = true; /* Cleared if any copy is intact, or was never written */
    for (unsigned copy = 0; copy < LOG_DISK_COPIES; copy++) {
        struct record record;
        int error = log_disk_record_read(log->disk, copy, block);
        if (error != 0) {
            read_error = error;
            continue;
        }
        memcpy(&record, block, sizeof(record));
        copies[copy] = record;
        lost_decode(&record, &log->lost);
        if (record.magic == 0 && record.check == 0) {
            /* This copy was never written. That is no damage. If it is the second copy, no change
             * was ever reported as stored, so an invalid first copy loses nothing. */
            damaged = false;
            continue;
        }
        if (record.magic != htole32(VOTE_MAGIC) || record.check != htole64(check(&record))) {
            continue;
        }
        damaged = false;
        if (record.version != htole32(VOTE_VERSION)) {
            return -EPROTO;
        } else if (le64toh(record.serial) > le64toh(newest.serial)) {
            newest = record;
        }
    }
    if (read_error != 0 && newest.serial == 0) {
        return read_error;
    }
    if (damaged) {
        return -EBADMSG;
    }
    log->vote_serial = le64toh(newest.serial);
    *ret_term = le64toh(newest.term);
    *ret_vote = le64toh(newest.vote);
    lost_encode(log->lost, &newest);
    if (newest.serial == 0 || log->options.only_reads) {
        return 0;
    }
    return write_copies(log, &newest, copies);
}

int log_vote_store(struct log *log, uint64_t term, uint64_t vote)
{
    struct record record = {.magic = htole32(VOTE_MAGIC),
                            .version = htole32(VOTE_VERSION),
                            .serial = htole64(log->vote_serial + 1),
                            .term = htole64(term),
                            .vote = htole64(vote)};
    record.check = htole64(check(&record));
    lost_encode(log->lost, &record);
    int error = write_copies(log, &record, NULL);
    if (error == 0) {
        log->vote_serial++;
    }
    return error;
}
