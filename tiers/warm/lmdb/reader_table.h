/* Keeps LMDB's table of readers off the disk.
 *
 * LMDB maps the table from the file lock.mdb, and every read transaction writes to it. Once the
 * kernel has written the table's page back to disk, the next write waits for the file system. On a
 * busy or hanging disk, that would stop the threads that serve clients. No other process needs the
 * table: the file LOCK keeps them out.
 */
#ifndef TIERS_WARM_LMDB_READER_TABLE_H
#define TIERS_WARM_LMDB_READER_TABLE_H

/* Replaces the mapping of lock.mdb by a copy in memory. Call it right after mdb_env_open. If it
 * fails, for example without /proc, the table stays in its file. */
void warm_reader_table_detach(const char *directory);

#endif
