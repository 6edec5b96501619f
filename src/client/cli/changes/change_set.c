/* Collects puts and deletes in a change set, and writes them in one transaction. If it is too large
 * for that and allows it, the changes are written in several transactions (steps), after a dry run
 * of all steps. */
#include "client/cli/changes/change_set.h"

#include "base/array.h"
#include "base/key.h"
#include "base/progress.h"
#include "client/cli/changes/dry_run.h"
#include "client/cli/files/input.h"
#include "client/cli/options.h"
#include "client/library/call.h"

#include <assert.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

/* If a change set may be split into several transactions and has more bytes than this, it is split
 * immediately, without first trying to send it as one transaction. */
#define ATTEMPT_BYTES_MAX (64u << 20)
#define STEPS_ADVICE      "tierkv: nothing was written. --in-steps allows several transactions\n"

int change_set_add(struct change_set *change_set, struct tierkv_operation operation,
                   uint64_t present)
{
    const size_t key_len = operation.key_len,
                 copied = change_set->copies_values ? operation.value_len : 0;
    const bool has_room =
        array_reserve(&change_set->conditions, &change_set->conditions_capacity,
                      change_set->n + 1) &&
        array_reserve(&change_set->operations, &change_set->operations_capacity, change_set->n + 1);
    if (!has_room) {
        return cli_no_memory();
    }
    char *key = malloc(key_len + 1 + copied);
    if (key == NULL) {
        return cli_no_memory();
    }
    operation.key = memcpy(key, operation.key, key_len);
    key[key_len] = '\0';
    if (change_set->copies_values && operation.value != NULL) {
        operation.value = memcpy(key + key_len + 1, operation.value, copied);
    }
    change_set->conditions[change_set->n] =
        (struct tierkv_condition){.key = key, .key_len = key_len, .number = present};
    change_set->operations[change_set->n++] = operation;
    change_set->bytes += key_len + operation.value_len;
    return CLI_OK;
}

void change_set_change_print(struct changes *changes, const struct tierkv_row *stored,
                             const struct tierkv_row *wanted,
                             const struct tierkv_operation *operation)
{
    changes->n_puts += wanted != NULL;
    changes->n_deletes += wanted == NULL;
    progress_clear();
    if (stored == NULL || wanted == NULL || !row_equal(stored, wanted, false) ||
        operation->flags != stored->flags) {
        input_difference_print(changes->cli, stored, wanted);
    } else if (operation->ttl_ms == CALL_PERMANENT && stored->expires_ms != 0) {
        printf("~ %s\tloses its TTL\n", cli_line(stored->key, stored->key_len, SIZE_MAX).text);
    }
}

void change_set_free(struct change_set *change_set)
{
    for (size_t i = 0; i < change_set->n; i++) {
        free((void *)(uintptr_t)change_set->operations[i].key);
    }
    free(change_set->operations);
    free(change_set->conditions);
}

size_t change_set_step_end(const struct change_set *change_set, size_t first)
{
    size_t end = first;
    for (size_t bytes = 0; end < change_set->n &&
                           !changes_lack_room(end - first, bytes, &change_set->operations[end]);
         end++) {
        bytes += change_set->operations[end].key_len + change_set->operations[end].value_len;
    }
    return first + changes_step_limit(change_set->changes, end - first);
}

static int by_key(const void *a, const void *b)
{
    const struct tierkv_operation *first = a, *second = b;
    return key_compare(first->key, first->key_len, second->key, second->key_len);
}

bool change_set_has(const struct change_set *change_set, const void *key, size_t key_len)
{
    assert(change_set->source == NULL);
    const struct tierkv_operation wanted = {.key = key, .key_len = key_len};
    return change_set->n > 0 &&
           bsearch(&wanted, change_set->operations, change_set->n, sizeof(wanted), by_key) != NULL;
}

size_t change_set_seek(const struct change_set *change_set, const char *prefix, bool goes_past)
{
    const size_t prefix_len = strlen(prefix);
    size_t low = 0;
    for (size_t high = change_set->n; low < high;) {
        const size_t middle = (low + high) / 2;
        const struct tierkv_operation *operation = &change_set->operations[middle];
        if (key_compare(operation->key, operation->key_len, prefix, prefix_len) < 0 ||
            (goes_past && text_begins(operation->key, operation->key_len, prefix))) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool change_set_has_deletes(const struct change_set *change_set)
{
    if (change_set->source != NULL) {
        return change_set->source->has_deletes;
    }
    size_t i = 0;
    while (i < change_set->n && change_set->operations[i].change != TIERKV_CHANGE_DELETE) {
        i++;
    }
    return i < change_set->n;
}

size_t change_set_size(const struct change_set *change_set)
{
    return change_set->source != NULL ? change_set->source->n : change_set->n;
}

int change_set_each(const struct change_set *change_set, enum change_set_purpose purpose, int round,
                    change_set_visitor *visit, void *context)
{
    if (round > 0 && !change_set->changes->deletes_first) {
        return CLI_OK;
    }
    if (change_set->source != NULL) {
        return change_set->source->each(change_set, purpose, round, visit, context);
    }
    return visit(context, change_set);
}

struct step change_set_step(const struct change_set *change_set, size_t first, size_t end,
                            int round)
{
    static struct tierkv_operation operations[STEP_CHANGES_MAX];
    static struct tierkv_condition conditions[STEP_CHANGES_MAX];
    const struct changes *changes = change_set->changes;
    struct step step = {.operations = operations,
                        .conditions = conditions,
                        .lets_keys_stay = changes->lets_keys_stay};

    assert(first <= end && end <= change_set->n && end - first <= STEP_CHANGES_MAX);
    for (size_t i = first; i < end; i++) {
        const bool is_late =
            changes->deletes_first && change_set->operations[i].change != TIERKV_CHANGE_DELETE;
        if (is_late != (round > 0)) {
            continue;
        }
        operations[step.n++] = change_set->operations[i];
        if (change_set->conditions[i].number != CHANGE_SET_UNGUARDED) {
            conditions[step.n_conditions++] = change_set->conditions[i];
        }
    }
    /* A key that is written without a condition may have got a lease or TTL since it was read, so
     * ask the server to keep the keys' leases and TTLs. */
    step.options = (changes->transients.n_kept > 0 || step.n_conditions < step.n ? CALL_KEEPS : 0) |
                   (changes->assumes_write ? CALL_ASSUMES_WRITE : 0);
    step.is_plain_put = step.n == 1 && !changes->assumes_write &&
                        operations->key_len + operations->value_len > CHANGES_BYTES_MAX;
    return step;
}

/* Writes the changes of a part that belong to the round in `context`. */
static int part_write(void *context, const struct change_set *part)
{
    const int *round = context;
    struct changes *changes = part->changes;
    for (size_t first = 0; first < part->n;) {
        const size_t end = change_set_step_end(part, first);
        struct step step = change_set_step(part, first, end, *round);
        if (!part->is_part) {
            progress_show(changes->total + step.n, part->n, "key %zu of %zu",
                          changes->total + step.n, part->n);
        }
        const int status = changes_send(changes, &step);
        if (status == 0) {
            first = end;
        } else if (!changes_step_halve(changes, status, step.n)) {
            const int code = changes_fail(changes->cli, status, step.operations, step.n);
            changes_tell_earlier(changes);
            return code;
        }
    }
    return CLI_OK;
}

static int steps_write(const struct change_set *change_set)
{
    int code = dry_run_send(change_set);
    if (change_set->changes->cli->dry_run) {
        return code;
    }
    struct sigaction before;
    sigaction(SIGINT, NULL, &before);
    changes_interruption_announce();
    for (int round = 0; round < 2 && code == CLI_OK; round++) {
        code = change_set_each(change_set, CHANGE_SET_WRITE, round, part_write, &round);
    }
    sigaction(SIGINT, &before, NULL);
    return code;
}

int change_set_count_refuse(size_t n, bool at_least)
{
    fprintf(stderr, "tierkv: %s%zu keys differ, and a transaction takes %d\n" STEPS_ADVICE,
            at_least ? "at least " : "", n, STEP_CHANGES_MAX);
    return CLI_REFUSED;
}

void change_set_steps_advise(const struct cli *cli)
{
    if (cli_item(cli, "rollout") == NULL && cli_item(cli, "hosts") == NULL) {
        fputs(STEPS_ADVICE, stderr);
    }
}

/* Reports why the server refused the change set. Its error names at most one bad value, so dry runs
 * are used to name all of them. If those find nothing, the original error is reported. */
static int refusal_explain(const struct change_set *change_set, int status)
{
    struct cli *cli = change_set->changes->cli;
    const struct tierkv_client refused = *cli->client;
    const bool is_too_much = tierkv_client_status(cli->client) == 413 &&
                             strcmp(cli->client->code, "value_too_large") != 0;
    int code = dry_run_send(change_set);
    if (code != CLI_OK) {
        return code;
    }
    (void)call_fail(cli->client, status, refused.error_text);
    memcpy(cli->client->place, refused.place, sizeof(refused.place));
    code = changes_fail(cli, status, change_set->operations, change_set->n);
    if (is_too_much) {
        change_set_steps_advise(cli);
    }
    return code;
}

int change_set_write(const struct change_set *change_set)
{
    struct changes *changes = change_set->changes;
    struct cli *cli = changes->cli;
    if (change_set->source != NULL) {
        return steps_write(change_set);
    }
    if (change_set->n > STEP_CHANGES_MAX && !change_set->in_steps) {
        return change_set_count_refuse(change_set->n, false);
    }
    if (change_set->n == 0) {
        return CLI_OK;
    }
    if (change_set->n > STEP_CHANGES_MAX ||
        (change_set->in_steps && change_set->bytes > ATTEMPT_BYTES_MAX)) {
        return steps_write(change_set);
    }
    /* An earlier check may have set this. */
    changes->deletes_first = false;
    struct step step = change_set_step(change_set, 0, change_set->n, 0);
    step.options |= cli->dry_run ? CALL_DRY : 0;
    const int status = changes_send(changes, &step);
    if (status == 0) {
        return CLI_OK;
    }
    if (dry_run_assume_write(changes)) {
        return change_set_write(change_set);
    }
    const long answer = tierkv_client_status(cli->client);
    const bool is_too_slow = changes_step_halve(changes, status, change_set->n);
    if ((answer == 413 || is_too_slow) && change_set->in_steps) {
        return steps_write(change_set);
    }
    if (is_too_slow) {
        const int code = cli_report(cli, status);
        change_set_steps_advise(cli);
        return code;
    }
    if (status == TIERKV_REFUSED && (answer == 413 || answer == 422)) {
        return refusal_explain(change_set, status);
    }
    return changes_fail(cli, status, change_set->operations, change_set->n);
}

int change_set_rehearse(const struct change_set *change_set)
{
    struct cli *cli = change_set->changes->cli;
    const bool is_dry = cli->dry_run;
    cli->need_write |= !is_dry;
    cli->dry_run = true;
    const int code = change_set_write(change_set);
    cli->dry_run = is_dry;
    change_set->changes->total = change_set->changes->revision = 0;
    return code;
}
