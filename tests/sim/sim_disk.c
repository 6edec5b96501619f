/* See sim_disk.h. */
#include "sim/sim_disk.h"

#include "cluster/raft/backend.h"
#include "log/format.h"
#include "sim/sim_counts.h"
#include "sim/sim_node.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define LATENCY_MS_MAX 3
/* The least that the log allows, so that stories see many segments. */
#define SEGMENT_BYTES (64u << 10)

/* ---- Which entries are durable ---- */

static void entry_store(struct sim_disk *disk, raft_index index, const struct log_entry *entry)
{
    assert(index == disk->last + 1);
    if (index >= disk->terms_capacity) {
        disk->terms_capacity = 2 * index + 256;
        disk->terms = realloc(disk->terms, disk->terms_capacity * sizeof(*disk->terms));
        assert(disk->terms != NULL);
    }
    disk->terms[index] = entry->term;
    disk->last = index;
    if (disk->stored_entry != NULL) {
        disk->stored_entry(disk->context, index, entry);
    }
}

static void base_store(struct sim_disk *disk, raft_index index, raft_term term)
{
    disk->base = disk->last = index;
    if (disk->stored_base != NULL && index > 0) {
        disk->stored_base(disk->context, index, term);
    }
}

bool sim_disk_has(const struct sim_disk *disk, raft_index index, raft_term term)
{
    return index <= disk->base || (index <= disk->last && disk->terms[index] == term);
}

/* Where the first group of a write lies. *ret_begins: the write begins a segment. */
static size_t groups_begin(const struct log_disk_write *write,
                           struct log_segment_header *ret_header, bool *ret_begins)
{
    *ret_begins = write->offset == 0;
    if (!*ret_begins) {
        return 0;
    }
    int error = log_segment_header_decode(write->segment, write->buffer, write->bytes, ret_header);
    assert(error == 0);
    (void)error;
    return log_segment_header_bytes(ret_header->bytes);
}

static bool group_next(const struct log_disk_write *write, size_t *at, struct log_group *ret_group)
{
    size_t needed;
    if (!log_group_decode(write->segment, (const char *)write->buffer + *at, write->bytes - *at,
                          ret_group, &needed)) {
        return false;
    }
    *at += log_group_bytes(ret_group->entry.bytes);
    return true;
}

static void stored(void *context, const struct log_disk_write *write)
{
    struct sim_disk *disk = context;
    struct log_segment_header header;
    struct log_group group;
    bool begins;
    size_t at = groups_begin(write, &header, &begins);

    disk->n_requests = 0;
    if (begins && (header.index > disk->last || !sim_disk_has(disk, header.index, header.term))) {
        base_store(disk, header.index, header.term);
    } else if (begins && header.index < disk->last) {
        disk->last = header.index;
        sim_count(SIM_COUNT_LOGS_TAKEN_BACK);
    }
    for (size_t begin = at; group_next(write, &at, &group); begin = at) {
        entry_store(disk, group.index, &group.entry);
        disk->tail.segment = write->segment;
        disk->tail.offset = write->offset + begin;
        disk->tail.bytes = LOG_HEADER_BYTES + group.entry.bytes;
    }
}

void sim_disk_loaded(struct sim_disk *disk, const struct backend *backend)
{
    const struct backend_loaded *loaded = &backend->loaded;

    base_store(disk, loaded->base.index, loaded->base.term);
    for (size_t i = 0; i < loaded->n; i++) {
        const struct raft_entry *entry = &loaded->entries[i];
        const struct log_entry found = {.term = entry->term,
                                        .type = (uint8_t)entry->type,
                                        .payload = entry->buf.base,
                                        .bytes = entry->buf.len};
        entry_store(disk, disk->last + 1, &found);
    }
    if (disk->cut_last > disk->last) {
        sim_count(SIM_COUNT_ENTRIES_LOST);
    }
    disk->cut_last = 0;
    disk->tail.bytes = 0;
}

/* ---- Latency, failures and crashes ---- */

static void begun(void *context, enum log_disk_work work)
{
    struct sim_disk *disk = context;

    disk->due_ms[work] = *disk->now_ms + random_below(disk->random, disk->latency_ms_max + 1);
    if (work == LOG_DISK_WRITE) {
        disk->n_requests++;
        disk->tail.bytes = 0;
    }
}

static const struct log_disk_watch watch = {.begun = begun, .stored = stored};

static void files_new(struct sim_disk *disk)
{
    disk->files = log_disk_files_new(disk->directory, disk->random);
    log_disk_files_watch(disk->files, &watch, disk);
}

void sim_disk_open(struct sim_disk *disk, const uint64_t *now_ms, struct random *random)
{
    static unsigned disks;

    memset(disk, 0, sizeof(*disk));
    disk->now_ms = now_ms;
    disk->random = random;
    disk->latency_ms_max = LATENCY_MS_MAX;
    snprintf(disk->directory, sizeof(disk->directory), "log %u", ++disks);
    files_new(disk);
}

void sim_disk_close(struct sim_disk *disk)
{
    log_disk_files_free(disk->files);
    free(disk->terms);
}

void sim_disk_replace(struct sim_disk *disk)
{
    log_disk_files_free(disk->files);
    files_new(disk);
    sim_disk_break(disk, disk->refuses, disk->fails);
    disk->base = disk->last = disk->cut_last = disk->damaged_index = 0;
}

void sim_disk_break(struct sim_disk *disk, bool refuses, bool fails)
{
    disk->refuses = refuses;
    disk->fails = fails;
    disk->failed = disk->failed || fails;
    disk->full = refuses || disk->failed;
    log_disk_files_refuse(disk->files, refuses ? -ENOSPC : 0);
    log_disk_files_fail(disk->files, fails ? -EIO : 0);
}

uint64_t sim_disk_due_ms(const struct sim_disk *disk)
{
    uint64_t due_ms = UINT64_MAX;

    for (enum log_disk_work work = 0; work < LOG_DISK_WORKS; work++) {
        if (!disk->stalled && log_disk_files_busy(disk->files, work) &&
            disk->due_ms[work] < due_ms) {
            due_ms = disk->due_ms[work];
        }
    }
    return due_ms;
}

void sim_disk_complete(struct sim_disk *disk, bool all)
{
    for (enum log_disk_work work = 0; work < LOG_DISK_WORKS; work++) {
        if (!log_disk_files_busy(disk->files, work) ||
            (!all && (disk->stalled || disk->due_ms[work] > *disk->now_ms))) {
            continue;
        }
        if (disk->refuses && work == LOG_DISK_PREPARATION) {
            sim_count(SIM_COUNT_APPENDS_NO_SPACE);
        }
        log_disk_files_finish(disk->files, work);
    }
}

void sim_disk_crash(struct sim_disk *disk)
{
    const struct log_disk_write *write = log_disk_files_write(disk->files);
    struct log_segment_header header;
    struct log_group group;
    bool begins;

    if (write != NULL) {
        size_t at = groups_begin(write, &header, &begins);
        while (group_next(write, &at, &group)) {
            disk->cut_last = group.index;
        }
    }
    log_disk_files_lose(disk->files, disk->forgets_vote, disk->forgets_entries);
    if (log_disk_files_crash(disk->files)) {
        sim_count(SIM_COUNT_APPENDS_TORN);
    }
}

bool sim_disk_damage_last(struct sim_disk *disk)
{
    if (disk->tail.bytes == 0) {
        return false;
    }
    log_disk_files_damage_at(disk->files, disk->tail.segment,
                             disk->tail.offset + random_below(disk->random, disk->tail.bytes));
    disk->damaged_index = disk->last;
    disk->damaged_term = disk->terms[disk->last];
    sim_count(SIM_COUNT_DAMAGED_ENTRIES);
    return true;
}

/* ---- Between the backend and the log ---- */

int open_really(const struct log_options *options, struct log **ret_log, char *error_text,
                size_t error_text_size) __asm__("__real_log_open");
int open_watched(const struct log_options *options, struct log **ret_log, char *error_text,
                 size_t error_text_size) __asm__("__wrap_log_open");
void close_really(struct log *log) __asm__("__real_log_close");
void close_watched(struct log *log) __asm__("__wrap_log_close");
void trim_really(struct log *log, uint64_t settled, uint64_t first) __asm__("__real_log_trim");
void trim_watched(struct log *log, uint64_t settled, uint64_t first) __asm__("__wrap_log_trim");

int open_watched(const struct log_options *options, struct log **ret_log, char *error_text,
                 size_t error_text_size)
{
    struct sim_disk *disk = &sim_node_current->disk;
    struct log_options changed = *options;

    changed.directory = disk->directory;
    changed.segment_bytes = SEGMENT_BYTES;
    disk->failed = disk->fails;
    disk->full = disk->refuses || disk->failed;
    disk->n_requests = 0;
    mkdir(options->directory, 0700); /* The replica keeps files of its own there */
    return open_really(&changed, ret_log, error_text, error_text_size);
}

void close_watched(struct log *log)
{
    if (sim_node_current->crashing) {
        sim_disk_crash(&sim_node_current->disk);
    }
    close_really(log);
}

void trim_watched(struct log *log, uint64_t settled, uint64_t first)
{
    uint64_t before = log_first(log);

    trim_really(log, settled, first);
    if (log_first(log) > before) {
        sim_count(SIM_COUNT_LOGS_CUT);
    }
}
