/* See replaced.h. Many reads are under way at once, so that the cold disk gets them in its order. */
#include "history/replaced.h"

#include "history/past.h"
#include "tiers/replaced.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define READS_MAX 64
/* Up to this size a list also holds the records of durable versions, which saves reading them. */
#define SHORT_LIST_BYTES (2u << 20)
/* For TIERS_BUSY: other readers may have the memory for cold values. */
#define BUSY_MS        10
#define BUSY_TRIES_MAX 1000

struct replaced {
    struct tiers_read read; /* First, so that a pointer to it also points to the version */
    struct replaced *next, *next_busy;
    unsigned tries;
    uint64_t index, revision, until;
    const struct tiers_record *record; /* NULL: it is durable */
    size_t key_len;
    unsigned char key[];
};

/* ---- Lists ---- */

static size_t bytes_of(size_t key_len, const struct tiers_record *record)
{
    return sizeof(struct replaced) + key_len + (record != NULL ? record->charge : 0);
}

static void append(struct replaced_list *list, struct replaced *version)
{
    *(list->first != NULL ? &list->last->next : &list->first) = version;
    list->last = version;
    version->next = NULL;
    list->bytes += bytes_of(version->key_len, version->record);
}

bool replaced_add(struct replaced_list *list, uint64_t index, const struct tiers_record *by,
                  uint64_t revision, const struct tiers_record *record, bool is_durable)
{
    if (is_durable && list->bytes + bytes_of(by->key_len, record) > SHORT_LIST_BYTES) {
        record = NULL;
    }
    struct replaced *version = list->bytes + bytes_of(by->key_len, record) <= REPLACED_BYTES_MAX
                                   ? malloc(sizeof(*version) + by->key_len)
                                   : NULL;
    if (version == NULL) {
        return false;
    }
    *version = (struct replaced){.index = index,
                                 .revision = revision,
                                 .until = tiers_record_meta(by)->mod_revision,
                                 .record = record,
                                 .key_len = by->key_len};
    memcpy(version->key, tiers_record_key(by), by->key_len);
    if (record != NULL) {
        tiers_record_retain(record);
    }
    append(list, version);
    return true;
}

void replaced_move(struct replaced_list *from, struct replaced_list *to, uint64_t index_max)
{
    while (from->first != NULL && from->first->index <= index_max) {
        struct replaced *version = from->first;
        from->first = version->next;
        from->bytes -= bytes_of(version->key_len, version->record);
        append(to, version);
    }
}

void replaced_clear(struct replaced_list *list)
{
    for (struct replaced *version = list->first, *next; version != NULL; version = next) {
        next = version->next;
        if (version->record != NULL) {
            tiers_record_release(version->record);
        }
        free(version);
    }
    *list = (struct replaced_list){0};
}

/* ---- Saving ---- */

struct saving {
    struct past *past;
    struct tiers_reader *reader;
    uint64_t now_ms, bytes;
    size_t n_pending;
    struct replaced *busy; /* To be read again */
    _Atomic uint64_t *n_read;
    uint64_t *n_lost;
    int error;
};

/* The engine has another version if it could not wait for the history. */
static void record_keep(struct saving *saving, const struct replaced *replaced,
                        const struct tiers_record *record)
{
    const struct tiers_meta *meta = record != NULL ? tiers_record_meta(record) : NULL;
    atomic_fetch_add(saving->n_read, 1);
    if (meta == NULL || meta->mod_revision != replaced->revision || saving->error != 0) {
        ++*saving->n_lost;
        return;
    }
    struct archive_change version = {
        .key = replaced->key,
        .key_len = replaced->key_len,
        .revision = replaced->revision,
        .until = replaced->until,
        .entry = {.op = {.type = COMMAND_OP_PUT,
                         .value = tiers_record_value(record),
                         .value_len = record->value_len,
                         .flags = meta->flags,
                         .expires_ms = meta->expires_ms},
                  .put = {.created = meta->create_revision, .version = meta->version}}};
    if (record->has_claims) {
        version.entry.put.claims = *tiers_record_claims(record);
    }
    saving->error = past_keep_replaced(saving->past, &version);
    if (saving->error == 0) {
        const struct quiet_sequel sequel = {.last = replaced->until, .n = 1};
        saving->error = quiet_keep(&saving->past->quiet, &version, &sequel, saving->now_ms);
    }
}

static void read_end(struct saving *saving, struct replaced *version, int status,
                     const struct tiers_record *record)
{
    if (status == TIERS_BUSY && ++version->tries < BUSY_TRIES_MAX) {
        version->next_busy = saving->busy;
        saving->busy = version;
        return;
    }
    record_keep(saving, version, status == 0 ? record : NULL);
    if (status == 0) {
        tiers_record_release(record);
    }
}

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct saving *saving = read->owner;
    saving->n_pending--;
    read_end(saving, (struct replaced *)read, status, record);
}

static void read_begin(struct saving *saving, struct replaced *version)
{
    const struct tiers_record *record = NULL;
    version->read = (struct tiers_read){.done = read_done, .owner = saving};
    const int status = tiers_reader_peek_durable(saving->reader, TIERS_SPACE_USER, version->key,
                                                 version->key_len, &version->read, &record);
    if (status == TIERS_PENDING) {
        saving->n_pending++;
    } else {
        read_end(saving, version, status, record);
    }
}

/* Waits until no read is refused, and at most so many are under way. */
static void reads_settle(struct saving *saving, size_t n_max)
{
    while (saving->busy != NULL || saving->n_pending > n_max) {
        struct pollfd ready = {.fd = tiers_reader_fd(saving->reader), .events = POLLIN};
        (void)poll(&ready, 1, BUSY_MS);
        tiers_reader_complete(saving->reader);
        struct replaced *version = saving->busy;
        saving->busy = NULL;
        for (struct replaced *next; version != NULL; version = next) {
            next = version->next_busy;
            read_begin(saving, version);
        }
    }
}

int replaced_save(const struct replaced_list *list, struct tiers *tiers,
                  struct tiers_reader **reader, struct past *past, uint64_t now_ms,
                  _Atomic uint64_t *n_read, uint64_t *n_lost)
{
    const struct archive *archive = &past->archive;
    const struct shelf *shelf = &past->replaced;
    /* More would only push out the changes that they belong to. */
    const uint64_t bytes_max = shelf_bytes(shelf) + archive->options.bytes_max;
    struct saving saving = {
        .past = past, .reader = *reader, .now_ms = now_ms, .n_read = n_read, .n_lost = n_lost};
    for (struct replaced *version = list->first; version != NULL && saving.error == 0;
         version = version->next) {
        if (version->index <= archive->writer.place.index ||
            version->revision > archive_begin(archive)) {
            continue;
        }
        if (shelf_bytes(shelf) > bytes_max) {
            past->overflow = version->until;
            ++*n_lost;
        } else if (version->record != NULL) {
            record_keep(&saving, version, version->record);
        } else if (saving.reader != NULL || tiers_reader_open(tiers, &saving.reader) == 0) {
            read_begin(&saving, version);
            reads_settle(&saving, READS_MAX - 1);
        } else {
            saving.error = -ENOMEM;
        }
    }
    reads_settle(&saving, 0);
    *reader = saving.reader;
    return saving.error == 0 ? past_sync(past) : saving.error;
}
