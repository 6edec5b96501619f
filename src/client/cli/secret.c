/* Reads passwords and tokens from files, standard input or the terminal, and wipes them from memory
 * after use. */
#include "client/cli/secret.h"

#include "base/file.h"
#include "base/plain_text.h"
#include "base/utf8.h"
#include "client/cli/cli.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#define SECRET_BYTES_MAX 4096
#define TERMINAL         "/dev/tty"

void secret_free(char *secret)
{
    if (secret != NULL) {
        explicit_bzero(secret, strlen(secret));
    }
    free(secret);
}

/* Reads one line as a secret. Reads byte by byte, so that the input after that line stays unread.
 * `source` names the input in error messages; if it is NULL, bad input is not reported. Returns an
 * exit code. */
static int line_read(int fd, const char *source, char **ret_secret)
{
    char line[SECRET_BYTES_MAX + 1];
    size_t n = 0;
    ssize_t got = 0;
    while (n < sizeof(line) && (got = read(fd, &line[n], 1)) == 1 && line[n] != '\n') {
        n++;
    }
    const bool too_long = n == sizeof(line);
    n -= n > 0 && line[n - 1] == '\r';
    const size_t mark = utf8_mark_bytes(line, n);
    struct plain_text_place place;
    char not_text[128];
    const char *fault = NULL;
    char *secret = NULL;
    if (got < 0) {
        fault = strerror(errno);
    } else if (too_long) {
        fault = "the line is too long for a secret, which has at most 4 KiB. Give only the secret";
    } else if (!plain_text_check(line, n, &place)) {
        snprintf(not_text, sizeof(not_text), "line %zu, column %zu: " PLAIN_TEXT_NOT_UTF8,
                 place.line, place.column);
        fault = not_text;
    } else if (n == mark) {
        fault = "the line is empty";
    } else {
        secret = strndup(line + mark, n - mark);
    }
    explicit_bzero(line, sizeof(line));
    if (fault != NULL) {
        if (source != NULL) {
            fprintf(stderr, "tierkv: %s: %s\n", source, fault);
        }
        return CLI_FAILED;
    }
    *ret_secret = secret;
    if (secret == NULL) {
        return cli_no_memory();
    }
    return CLI_OK;
}

int secret_read(const char *path, char **ret_secret)
{
    if (strcmp(path, "-") == 0) {
        return line_read(STDIN_FILENO, "standard input", ret_secret);
    }
    const int fd = file_open(AT_FDCWD, path, O_RDONLY, 0);
    if (fd < 0) {
        return cli_report_errno(path);
    }
    const int code = line_read(fd, path, ret_secret);
    close(fd);
    return code;
}

void secret_token_trim(char *token)
{
    for (size_t n = strlen(token); n > 1 && strchr(" \t", token[n - 1]) != NULL; n--) {
        token[n - 1] = '\0';
    }
}

char *secret_reload(const char *path, bool is_token)
{
    struct stat status;
    char *secret = NULL;
    if (strcmp(path, "-") == 0 || stat(path, &status) != 0 || !S_ISREG(status.st_mode)) {
        return NULL;
    }
    const int fd = file_open(AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);
    if (fd < 0) {
        return NULL;
    }
    if (line_read(fd, NULL, &secret) == CLI_OK && secret != NULL && is_token) {
        secret_token_trim(secret);
    }
    close(fd);
    return secret;
}

/* ---- Prompting for a secret on the terminal ---- */

/* The terminal and its original settings. They are global so that the signal handler can restore
 * the echo. */
static int terminal_fd;
static struct termios terminal_before;

static void interrupted(int number)
{
    tcsetattr(terminal_fd, TCSAFLUSH, &terminal_before);
    signal(number, SIG_DFL);
    raise(number);
}

bool secret_has_terminal(void)
{
    const int fd = file_open(AT_FDCWD, TERMINAL, O_RDWR, 0);
    if (fd >= 0) {
        close(fd);
    }
    return fd >= 0;
}

static int read_without_echo(const char *question, const char *name, char **ret_secret)
{
    struct termios silent = terminal_before;
    silent.c_lflag &= ~(tcflag_t)ECHO;
    silent.c_lflag |= ECHONL;
    /* Disable Ctrl-Z: if this process were suspended, the shell would turn the echo on again. */
    silent.c_cc[VSUSP] = _POSIX_VDISABLE;
    if (tcsetattr(terminal_fd, TCSAFLUSH, &silent) != 0) {
        return cli_report_errno(TERMINAL);
    }
    dprintf(terminal_fd, "%s %s: ", question, name);
    const int code = line_read(terminal_fd, "the password", ret_secret);
    tcsetattr(terminal_fd, TCSAFLUSH, &terminal_before);
    return code;
}

int secret_ask(const char *question, const char *name, char **ret_secret)
{
    static const int signals[] = {SIGINT, SIGQUIT, SIGTERM, SIGHUP};
    enum { SIGNALS_N = sizeof(signals) / sizeof(signals[0]) };
    int code;

    terminal_fd = file_open(AT_FDCWD, TERMINAL, O_RDWR, 0);
    if (terminal_fd < 0 || tcgetattr(terminal_fd, &terminal_before) != 0) {
        code = cli_report_errno(TERMINAL);
    } else {
        struct sigaction before[SIGNALS_N];
        for (size_t i = 0; i < SIGNALS_N; i++) {
            sigaction(signals[i], &(struct sigaction){.sa_handler = interrupted}, &before[i]);
        }
        code = read_without_echo(question, name, ret_secret);
        for (size_t i = 0; i < SIGNALS_N; i++) {
            sigaction(signals[i], &before[i], NULL);
        }
    }
    if (terminal_fd >= 0) {
        close(terminal_fd);
    }
    return code;
}
