/* The file of the audit trail, and the thread that writes it. The thread syncs once a second, and
 * begins a new file when the old one was renamed or removed. While writes fail, lines are queued;
 * once the queue is full, new lines are lost. */
#ifndef TIERKV_SECURITY_AUDIT_FILE_H
#define TIERKV_SECURITY_AUDIT_FILE_H

#include "security/audit_line.h"

struct audit_file;

/* Opens the file and starts its thread. Searches the end of the file for the last line that records
 * an applied command, and sets *ret_last to that command's position in the Raft log. *ret_last
 * stays unchanged if there is no such line. Returns 0, or -1 with errno. */
int audit_file_open(const char *path, struct audit_file **ret_file, struct audit_change *ret_last);
/* Stops the thread, which writes the queued lines first. If it hangs in a write, it is detached
 * after a second. */
void audit_file_close(struct audit_file *file);
/* Queues a copy of the event and its strings. Never waits for the disk. Any thread. */
void audit_file_put(struct audit_file *file, const struct audit_event *event);

#endif
