/* A schedule records the changes that the import of a dump or folder has decided on, however many.
 * It refers to the input for the keys and values of puts. Consecutive puts with the same condition
 * and TTL take one record, so a schedule is usually tiny.
 *
 * Functions of type int return an exit code, and print their errors.
 */
#ifndef TIERKV_CLIENT_CLI_FILES_SCHEDULE_H
#define TIERKV_CLIENT_CLI_FILES_SCHEDULE_H

#include "client/cli/changes/change_set.h"
#include "client/cli/files/input.h"

struct schedule_record {
    uint64_t first_row, n; /* The puts of the dump's rows from this index on, or one delete */
    uint64_t present, ttl_ms;
    uint64_t flags_changed; /* The bits in which the put's flags differ from the row's */
    uint32_t value_skip;    /* The length of a byte-order mark that is dropped */
    uint32_t deleted_len;   /* For a delete: the length of its key, which follows the record */
};

/* Set `input`, and zero the rest. */
struct schedule {
    struct change_set_source source; /* Counts the changes */
    const struct input *input;
    struct spool records;
    struct schedule_record last; /* Not yet in `records`; it may still grow */
};

/* Like change_set_add(). A put must be that of the row at which `cursor` stands. */
int schedule_add(struct schedule *schedule, const struct input_cursor *cursor,
                 const struct tierkv_operation *operation, uint64_t present);
/* Repeats the put that was just added for all further rows of the dump. */
void schedule_add_rest(struct schedule *schedule);
void schedule_close(struct schedule *schedule);

struct schedule_reader {
    const struct schedule *schedule;
    struct spool_reader records;
    struct input_cursor cursor;
    struct schedule_record record; /* What is left of the current record */
    const char *deleted;
    bool has_taken_last;
};

void schedule_reader_open(struct schedule_reader *reader, const struct schedule *schedule);
/* Adds the next changes of a round (see change_set_step()) to the empty `step`, as many as one
 * transaction takes. It stays empty at the end. */
int schedule_step_read(struct schedule_reader *reader, int round, struct change_set *step);
void schedule_reader_close(struct schedule_reader *reader);

#endif
