/* What a delivery tells the node about itself, for /watchers: its host, the revision that is in use, and its last
 * failure. It travels as a header of each poll. Only the main thread changes it; any thread reads it. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_STANDING_H
#define TIERKV_CLIENT_CLI_DELIVERY_STANDING_H

#include "client/cli/cli.h"

#include <pthread.h>
#include <stdatomic.h>

#define STANDING_HOST_BYTES_MAX 64
#define STANDING_WORD_BYTES     17

/* What a candidate does to this host, or would do. */
struct standing_trial {
    char id[STANDING_WORD_BYTES];
    bool is_unaffected;
    uint32_t hidden; /* Bit i % 32: change i of the plan does not reach the output */
    uint64_t failed_checks;
    uint64_t healthy_ms; /* From the first to the last passed check, with no failed one since */
};

struct standing {
    const char *command;
    char host[STANDING_HOST_BYTES_MAX + 1];
    uint64_t run; /* Random: tells this process from others of its host */
    bool in_rollouts;
    atomic_bool is_last;   /* The process ends */
    pthread_mutex_t mutex; /* For the rest */
    uint64_t serial;       /* Counts the changes */
    uint64_t applied;      /* 0: nothing yet */
    uint64_t failed, failed_ms;
    char failure[80]; /* Empty: there was none */
    char candidate[STANDING_WORD_BYTES], rejected[STANDING_WORD_BYTES],
        health[STANDING_WORD_BYTES]; /* See canary.h */
    struct standing_trial trial;
};

/* Follows --instance. An exit code. Close it after a failure, too. */
int standing_open(struct standing *standing, const struct cli *cli, const char *command);
void standing_close(struct standing *standing);

void standing_apply(struct standing *standing, uint64_t revision);
/* Others read the message: it must hold no value, and no output of a command. A repeated failure keeps its time. */
void standing_fail(struct standing *standing, uint64_t revision, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* `code`: its exit code; 0: it gave none. */
void standing_hook_fail(struct standing *standing, uint64_t revision, const char *option, int code);
/* `word` is one of the standing's three. */
void standing_word_set(struct standing *standing, char *word, const char *text);
void standing_trial_set(struct standing *standing, const struct standing_trial *trial);

/* The header of a poll after the revision `read`, from malloc. `busy_ms`: since the change that it still applies.
 * NULL: out of memory. */
char *standing_header(struct standing *standing, uint64_t read, uint64_t busy_ms);

#endif
