/* See frozen_disk.h. */
#include "lib/frozen_disk.h"

#include "lib/test.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

static int freezer = -1;
static pid_t freezer_pid;

static void freezer_run(const char *folder, int asked, int done)
{
    int disk = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    char byte = ioctl(disk, FIFREEZE, 0) == 0;

    (void)!write(done, &byte, 1);
    (void)!read(asked, &byte, 1);
    ioctl(disk, FITHAW, 0);
    _exit(0);
}

void disk_freeze(const char *folder)
{
    int ask[2], done[2];
    char frozen = 0;

    assert_int_equal(pipe2(ask, O_CLOEXEC), 0);
    assert_int_equal(pipe2(done, O_CLOEXEC), 0);
    freezer_pid = fork();
    assert_true(freezer_pid >= 0);
    if (freezer_pid == 0) {
        close(ask[1]);
        freezer_run(folder, ask[0], done[1]);
    }
    close(ask[0]);
    close(done[1]);
    freezer = ask[1];
    assert_int_equal(read(done[0], &frozen, 1), 1);
    close(done[0]);
    assert_int_equal(frozen, 1);
}

void disk_thaw(void)
{
    if (freezer < 0) {
        return;
    }
    close(freezer);
    freezer = -1;
    assert_int_equal(waitpid(freezer_pid, NULL, 0), freezer_pid);
}
