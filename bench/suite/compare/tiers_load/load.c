/* Helpers for all commands of tiers_load: opening the engine, reading its statistics, and exiting
 * on errors. */
#include "suite/compare/tiers_load/load.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

void die(const char *what, const char *why)
{
    fprintf(stderr, "tiers_load: %s: %s\n", what, why);
    exit(1);
}

void pause_ms(long ms)
{
    struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};

    nanosleep(&pause, NULL);
}

static void die_of_failure(void *context, int error, const char *detail)
{
    (void)context;
    die(tiers_strerror(error), detail);
}

void load_open(struct load *load)
{
    char error[512] = "";

    load->options.on_failed = die_of_failure;
    if (tiers_open(&load->options, &load->tiers, error, sizeof(error)) != 0) {
        die("the engine did not open", error);
    }
}

struct tiers_stats load_stats(struct load *load)
{
    struct tiers_stats now;

    tiers_stats(load->tiers, &now);
    return now;
}
