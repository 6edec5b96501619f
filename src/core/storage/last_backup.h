/* Remembers when this node last sent a complete backup, for the alert on missing backups. A file
 * keeps the time across restarts. Each node knows only its own backups. */
#ifndef TIERKV_CORE_STORAGE_LAST_BACKUP_H
#define TIERKV_CORE_STORAGE_LAST_BACKUP_H

#include <stdint.h>

/* Returns the Unix time that is stored in the data directory. Returns 0 if there is none or it is
 * unreadable, so that a doubt raises the alert. Blocks. */
uint64_t last_backup_load_s(const char *data_directory);
/* Stores the Unix time, and logs a failure. Blocks, and must not run twice at the same time. */
void last_backup_store(const char *data_directory, uint64_t time_s);

#endif
