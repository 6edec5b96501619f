/* Turns a failed assertion inside mdb_cursor_get into an error, by a longjmp. See warm/lmdb/cursor.h.
 * The jump is safe because that function takes no lock, allocates no memory, and changes only its
 * cursor. */
#include "warm/lmdb/cursor.h"

#include <setjmp.h>
#include <stddef.h>

static thread_local sigjmp_buf *way_out;

/* LMDB's callback for a failed assertion. Jumps back to warm_cursor_get if that is running.
 * Otherwise it returns, and LMDB aborts. */
static void on_assertion(MDB_env *, const char *)
{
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
        /* Reset the cursor. Otherwise the next search would begin at the damaged page, and trust
         * it. */
        (void)mdb_cursor_get(cursor, &(MDB_val){0}, NULL, MDB_FIRST);
        return MDB_CORRUPTED;
    }
    way_out = &here;
    const int rc = mdb_cursor_get(cursor, key, data, move);
    way_out = NULL;
    return rc;
}
