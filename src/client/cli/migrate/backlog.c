/* The *backlog* of an import or export with --follow: buffers the changes that arrive from the
 * source store, and decides when they fill a transaction for the target store. */
#include "client/cli/migrate/backlog.h"

#include "client/cli/rows.h"
#include "client/library/row.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Once the backlog has this many changes or bytes, it is written at the end of the source's current
 * revision. */
#define DIVIDE_N     (CHANGES_MAX / 2)
#define DIVIDE_BYTES (CHANGES_BYTES_MAX / 4)

bool backlog_is_due(const struct backlog *backlog, bool is_between_revisions)
{
    return is_between_revisions ? backlog->n >= DIVIDE_N || backlog->bytes >= DIVIDE_BYTES
                                : backlog->n == CHANGES_MAX || backlog->bytes >= CHANGES_BYTES_MAX;
}

int backlog_add(struct backlog *backlog, const struct tierkv_row *change)
{
    assert(backlog->n < CHANGES_MAX);
    size_t at = 0;
    while (at < backlog->n && row_compare(&backlog->changes[at], change) != 0) {
        at++;
    }
    struct tierkv_row *own = &backlog->changes[at];
    row_close(own);
    *own = *change;
    own->key = cli_copied(change->key, change->key_len);
    own->value = cli_copied(change->value, change->value_len);
    backlog->n += at == backlog->n;
    backlog->bytes += change->key_len + change->value_len;
    if (own->key == NULL || own->value == NULL) {
        return cli_no_memory();
    }
    return CLI_OK;
}

void backlog_clear(struct backlog *backlog)
{
    for (size_t i = 0; i < backlog->n; i++) {
        row_close(&backlog->changes[i]);
        row_close(&backlog->stored[i]);
        backlog->changes[i] = backlog->stored[i] = (struct tierkv_row){0};
    }
    backlog->n = backlog->bytes = 0;
}
