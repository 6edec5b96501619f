/* A change set collects changes that belong together. They are written in one transaction, provided
 * that none of their keys has changed meanwhile; with changes->lets_keys_stay, only those keys are omitted. A large change set may be split into several
 * transactions, called steps.
 *
 * The functions that can fail return an exit code, and report their failures.
 */
#ifndef TIERKV_CLIENT_CLI_CHANGES_CHANGE_SET_H
#define TIERKV_CLIENT_CLI_CHANGES_CHANGE_SET_H

#include "client/cli/changes/changes.h"

struct change_set;

/* Why the parts of a change set are visited. */
enum change_set_purpose { CHANGE_SET_LOOK, CHANGE_SET_REHEARSE, CHANGE_SET_WRITE };
/* Takes one part of a change set. Any result other than CLI_OK ends the visits. */
typedef int change_set_visitor(void *context, const struct change_set *part);

/* Supplies the changes of a change set that may not fit into memory, one step at a time. */
struct change_set_source {
    size_t n;
    bool has_deletes;
    /* See change_set_each(). */
    int (*each)(const struct change_set *change_set, enum change_set_purpose purpose, int round,
                change_set_visitor *visit, void *context);
};

/* To start a change set, set the first three fields and zero the rest. */
struct change_set {
    struct changes *changes;             /* Receives the number of changes and the new revision */
    bool in_steps;                       /* A large change set may take several transactions */
    bool copies_values;                  /* If false, change_set_add() only borrows the values */
    struct tierkv_condition *conditions; /* conditions[i] belongs to operations[i] */
    struct tierkv_operation *operations; /* A NUL follows each key */
    size_t n, bytes, conditions_capacity, operations_capacity;
    /* If set, the changes are written in steps from there. `operations` has at most the first
     * ones. */
    const struct change_set_source *source;
    bool is_part;    /* It has some changes of a source */
    size_t n_before; /* In a part: the number of changes in earlier parts */
};

#define CHANGE_SET_UNGUARDED UINT64_MAX

/* Appends an operation. The keys must ascend if the change set is searched or written. `present` is the revision that
 * the key must still have; 0 means that it must be absent. CHANGE_SET_UNGUARDED means no condition,
 * and is allowed only in a change set that has a source. */
int change_set_add(struct change_set *change_set, struct tierkv_operation operation,
                   uint64_t present);
/* Prints the effect of an operation for --dry-run: the difference between the key as it is stored
 * and as it should become. NULL for `stored` or `wanted` means that the key is absent. Counts the
 * operation in `changes`. */
void change_set_change_print(struct changes *changes, const struct tierkv_row *stored,
                             const struct tierkv_row *wanted,
                             const struct tierkv_operation *operation);
/* Returns the index after the last operation of the step that begins at the index `first`. */
size_t change_set_step_end(const struct change_set *change_set, size_t first);
/* Returns the number of changes, including those of a source. */
size_t change_set_size(const struct change_set *change_set);
/* Calls `visit` for the parts of the change set that have the changes of a round (see
 * change_set_step()), and returns its first failure. A change set without a source is its own only
 * part. A source may rehearse or write a part itself, as `purpose` says, and then does not visit
 * it. */
int change_set_each(const struct change_set *change_set, enum change_set_purpose purpose, int round,
                    change_set_visitor *visit, void *context);
/* Returns whether one of the changes is for this key. The change set must have no source. */
bool change_set_has(const struct change_set *change_set, const void *key, size_t key_len);
/* Returns the index at which the operations with this prefix begin, or with `goes_past`, end. */
size_t change_set_seek(const struct change_set *change_set, const char *prefix, bool goes_past);
bool change_set_has_deletes(const struct change_set *change_set);
/* Returns the step with those operations from `first` to just before `end` that belong to a round. If
 * changes->deletes_first is set, the puts belong to round 1. All other changes belong to round 0. The
 * step is valid until the next call, which only the main thread may make. */
struct step change_set_step(const struct change_set *change_set, size_t first, size_t end,
                            int round);
/* Writes the change set. If it takes several steps, all of them get a dry run before the first is
 * written. With --dry-run the server only checks the changes. */
int change_set_write(const struct change_set *change_set);
/* Reports that `n` changes, or `at_least` that many, are too many for one transaction. Returns
 * CLI_REFUSED. */
int change_set_count_refuse(size_t n, bool at_least);
/* Suggests --in-steps, unless the command is a rollout, which does not take that option. */
void change_set_steps_advise(const struct cli *cli);
/* Sends the change set as a dry run: the server checks rights, rules and quotas, and writes
 * nothing. */
int change_set_rehearse(const struct change_set *change_set);
void change_set_free(struct change_set *change_set);

#endif
