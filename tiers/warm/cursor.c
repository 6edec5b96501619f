/* See warm/cursor.h. A move holds no lock and no memory, and changes only its cursor. So it is safe to jump out of it. */
#include "warm/cursor.h"

#include <setjmp.h>
#include <stddef.h>

static _Thread_local sigjmp_buf *way_out;

/* If it returns, LMDB aborts. */
static void on_assertion(MDB_env *env, const char *text)
{
    (void)env, (void)text;
    if (way_out != NULL) {
        siglongjmp(*way_out, 1);
    }
}

int warm_cursors_guard(MDB_env *env)
{
    return mdb_env_set_assert(env, on_assertion);
}

int warm_cursor_get(MDB_cursor *cursor, MDB_val *key, MDB_val *data, MDB_cursor_op move)
{
    sigjmp_buf here;
    if (sigsetjmp(here, 0) != 0) {
        way_out = NULL;
        /* The next search would begin at the damaged page, and trust it. */
        (void)mdb_cursor_get(cursor, &(MDB_val){0}, NULL, MDB_FIRST);
        return MDB_CORRUPTED;
    }
    way_out = &here;
    const int rc = mdb_cursor_get(cursor, key, data, move);
    way_out = NULL;
    return rc;
}
