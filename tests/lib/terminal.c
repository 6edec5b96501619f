/* See terminal.h. */
#include "lib/terminal.h"

#include "lib/process.h"
#include "lib/wait.h"

#include <poll.h>
#include <pty.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/prctl.h>

void terminal_open(const char *const arguments[], struct terminal *ret_terminal)
{
    const struct winsize size = {.ws_row = 50, .ws_col = 1000};
    memset(ret_terminal, 0, sizeof(*ret_terminal));
    ret_terminal->pid = forkpty(&ret_terminal->fd, NULL, NULL, &size);
    assert_true(ret_terminal->pid >= 0);
    if (ret_terminal->pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        signal(SIGINT, SIG_DFL); /* A shell ignores it for what it runs in the background */
        execv(arguments[0], (char *const *)(uintptr_t)arguments);
        _exit(127);
    }
}

void terminal_type(const struct terminal *terminal, const char *keys)
{
    assert_int_equal(write(terminal->fd, keys, strlen(keys)), strlen(keys));
}

void terminal_await(struct terminal *terminal, const char *text)
{
    const char *found;
    while ((found = strstr(terminal->shown + terminal->n_awaited, text)) == NULL) {
        struct pollfd readable = {.fd = terminal->fd, .events = POLLIN};
        const ssize_t n = poll(&readable, 1, WAIT_MS_MAX) == 1
                              ? read(terminal->fd, terminal->shown + terminal->n,
                                     sizeof(terminal->shown) - 1 - terminal->n)
                              : 0;
        if (n <= 0) {
            fail_msg("\"%s\" does not follow in: %s", text, terminal->shown + terminal->n_awaited);
        }
        terminal->n += (size_t)n;
    }
    terminal->n_awaited = (size_t)(found - terminal->shown) + strlen(text);
}

int terminal_close(const struct terminal *terminal)
{
    const int status = process_wait(terminal->pid, WAIT_MS_MAX);
    close(terminal->fd);
    return status;
}
