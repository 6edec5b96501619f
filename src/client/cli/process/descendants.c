/* Sends a signal to all descendants of this process. They are found by following the parent of each
 * process in /proc. */
#include "client/cli/process/descendants.h"

#include "base/file.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Limits the walk from a process to its ancestors. Process ids that are reused during the search
 * could form a cycle. */
#define GENERATIONS_MAX 4096
/* Up to this many processes are signalled only after the scan of /proc has ended. A signalled
 * process may start children to clean up, and a scan that is still running would find and signal
 * those children too. */
#define DEFERRED_MAX 4096

/* Returns the parent of a process, or 0 if the process no longer exists. */
static pid_t parent_of(pid_t pid)
{
    char path[32], text[256];
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    const ssize_t n = file_load(AT_FDCWD, path, text, sizeof(text));
    /* The format is "PID (NAME) STATE PARENT …". NAME may contain any byte, so search for the last
     * ')'. */
    const char *name_end = n > 0 ? strrchr(text, ')') : NULL;
    return name_end != NULL && strlen(name_end) > 4 ? atoi(name_end + 4) : 0;
}

static bool descends(pid_t pid, pid_t ancestor)
{
    for (int i = 0; i < GENERATIONS_MAX && pid > 0; i++) {
        pid = parent_of(pid);
        if (pid == ancestor) {
            return true;
        }
    }
    return false;
}

/* Returns whether /proc belongs to this process's PID namespace. If not, the ids in it mean other
 * processes. */
static bool proc_is_ours(void)
{
    char self[16] = "";
    return readlink("/proc/self", self, sizeof(self) - 1) > 0 && atoi(self) == getpid();
}

size_t descendants_signal(int number, pid_t spared_group)
{
    if (!proc_is_ours()) {
        return 0;
    }
    DIR *folder = opendir("/proc");
    if (folder == NULL) {
        return 0;
    }
    const pid_t self = getpid();
    pid_t deferred[DEFERRED_MAX];
    size_t n = 0;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        const pid_t pid = atoi(entry->d_name);
        if (descends(pid, self) && (spared_group == 0 || getpgid(pid) != spared_group)) {
            if (n < DEFERRED_MAX) {
                deferred[n] = pid;
            } else {
                kill(pid, number);
            }
            n++;
        }
    }
    closedir(folder);
    for (size_t i = 0; i < n && i < DEFERRED_MAX; i++) {
        kill(deferred[i], number);
    }
    return n;
}
