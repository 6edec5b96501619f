/* Moves LMDB's cursors over pages that may be damaged. Any thread.
 *
 * LMDB returns an error if a search ends at a page of the wrong kind. But if it steps there from a
 * neighbour, an assertion fails, and would end the process. One zeroed sector is enough for that.
 */
#ifndef TIERS_WARM_LMDB_CURSOR_H
#define TIERS_WARM_LMDB_CURSOR_H

#include <lmdb.h>

/* Installs the assertion callback that warm_cursor_get needs. Call it once for each environment.
 * Returns an error of LMDB. */
[[nodiscard]] int warm_cursors_guard(MDB_env *env);
/* Works like mdb_cursor_get, but returns MDB_CORRUPTED if an assertion of LMDB fails. The cursor
 * has then lost its position. */
[[nodiscard]] int warm_cursor_get(MDB_cursor *cursor, MDB_val *key, MDB_val *data,
                                  MDB_cursor_op move);

#endif
