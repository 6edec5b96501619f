/* Encodes, stores and finds the runs of the timeline (timeline.h). */
#include "history/versions/timeline.h"

/* Its folder gives the key the rank of a quiet prefix, unless the timeline is large. */
#define KEY "\0timeline/"
/* A client may write that key too, but no version of a client has this create revision. */
#define CREATED UINT64_MAX

#define STAMP_BYTES_MAX 20

struct timeline_stamp timeline_stamp_read(const struct volume_entry_reader *reader, uint64_t before)
{
    struct command_entry_view entry = reader->entry;
    struct command_view command = {0};

    if (entry.count > 0) {
        command_entry_view_next(&entry, &command);
    }
    return (struct timeline_stamp){command.time_ms, before, volume_entry_revision(reader, before)};
}

/* ---- Writing ---- */

static void number_add(struct timeline_run *run, uint64_t number)
{
    (void)bytes_varint_put(run->bytes + run->n, number);
    run->n += bytes_varint_size(number);
}

static void last_encode(struct timeline_run *run)
{
    if (run->n == 0) {
        number_add(run, run->last.before);
    }
    number_add(run, run->last.revision - run->last.before);
    number_add(run, run->last.time_ms - run->encoded_ms);
    run->encoded_ms = run->last.time_ms;
}

int timeline_store(struct period *period, struct timeline_run *run, uint64_t now_ms)
{
    if (run->last.time_ms == 0) {
        return 0;
    }
    last_encode(run);
    const struct volume_series_change version = {
        .key = KEY,
        .key_len = sizeof(KEY) - 1,
        .revision = run->last.revision,
        .until = run->last.revision + 1,
        .entry = {.op = {.type = COMMAND_OP_PUT, .value = run->bytes, .value_len = run->n},
                  .put.created = CREATED}};
    run->n = run->encoded_ms = run->last.time_ms = 0;
    return quiet_keep(&period->quiet, &version, &(struct quiet_successors){0}, now_ms);
}

int timeline_add(struct period *period, struct timeline_run *run, struct timeline_stamp stamp,
                 uint64_t now_ms)
{
    int error = 0;

    if (stamp.time_ms == 0 || stamp.time_ms == run->last.time_ms) {
        run->last.revision = stamp.revision;
        return 0;
    }
    if (run->n + 2 * STAMP_BYTES_MAX > sizeof(run->bytes)) {
        error = timeline_store(period, run, now_ms);
    } else if (run->last.time_ms != 0) {
        last_encode(run);
    }
    run->last = stamp;
    return error;
}

/* ---- Reading ---- */

bool timeline_next(struct timeline_reader *reader)
{
    struct timeline_stamp *stamp = &reader->stamp;

    stamp->before = stamp->revision;
    stamp->revision += bytes_get_varint(&reader->in);
    stamp->time_ms += bytes_get_varint(&reader->in);
    return !reader->in.failed;
}

struct visitor {
    bool (*visit)(void *context, struct timeline_reader *run);
    void *context;
    bool is_done;
};

static int run_visit(void *context, const struct volume_series_change *version)
{
    struct visitor *visitor = context;
    const struct command_op *op = &version->entry.op;
    struct timeline_reader run = {.in = bytes_reader_of(op->value, op->value_len)};

    if (version->entry.put.created == CREATED && op->expires_ms != COMMAND_ERASED) {
        run.stamp.revision = bytes_get_varint(&run.in);
        visitor->is_done = visitor->visit(visitor->context, &run);
    }
    return 0;
}

int timeline_visit(struct period *period, bool (*visit)(void *context, struct timeline_reader *run),
                   void *context)
{
    struct version_store *const stores[QUIET_STORES] = {period->quiet.kept, period->quiet.next};
    struct visitor visitor = {visit, context, false};

    for (size_t i = 0; i < QUIET_STORES; i++) {
        /* Runs may share their revision, so the search goes on by place. */
        for (uint64_t place = UINT64_MAX; place > 0 && !visitor.is_done;) {
            place--;
            const int error = version_store_find(stores[i], KEY, sizeof(KEY) - 1, UINT64_MAX,
                                                 &place, run_visit, &visitor);
            if (error != 0) {
                return error;
            }
        }
    }
    return 0;
}
