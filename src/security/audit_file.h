/* The file of the audit trail, and the thread that writes it. It syncs once a second, and begins a new file
 * when the old one was renamed or removed. While writes fail, lines wait, and then are lost. */
#ifndef TIERKV_SECURITY_AUDIT_FILE_H
#define TIERKV_SECURITY_AUDIT_FILE_H

#include "security/audit_line.h"

struct audit_file;

/* *ret_last is the last change near the end of the file; zeros: there is none. 0, or -1 with errno. */
int audit_file_open(const char *path, struct audit_file **ret_file, struct audit_change *ret_last);
/* A thread that hangs in a write is left behind after a second. */
void audit_file_close(struct audit_file *file);
/* Any thread. Copies the event with its texts, and never waits for the disk. */
void audit_file_put(struct audit_file *file, const struct audit_event *event);

#endif
