/* A program on a terminal of its own, at which a test types. Main thread only. */
#ifndef TIERKV_TESTS_TERMINAL_H
#define TIERKV_TESTS_TERMINAL_H

#include <stddef.h>
#include <sys/types.h>

struct terminal {
    pid_t pid;
    int fd;
    char shown[65536]; /* Everything so far, with a NUL */
    size_t n, n_awaited;
};

/* `arguments` are the path, the arguments and NULL. The program ends with the test. */
void terminal_open(const char *const arguments[], struct terminal *ret_terminal);
void terminal_type(const struct terminal *terminal, const char *keys);
/* Waits until the text is shown, behind the last one that was awaited. Fails the test if it does not come. */
void terminal_await(struct terminal *terminal, const char *text);
/* Waits for the program's end. Returns its status in the form of process_wait(). */
int terminal_close(const struct terminal *terminal);

#endif
