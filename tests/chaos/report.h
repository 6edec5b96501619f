/* What the rounds have done and found: counts for the whole run, and the journal of one round.
 *
 * The counts are in memory that all processes of the run share. Any thread. */
#ifndef TIERKV_TESTS_DISTURBANCE_REPORT_H
#define TIERKV_TESTS_DISTURBANCE_REPORT_H

#include <stdint.h>
#include <stdio.h>

enum section { SECTION_DISTURBANCES, SECTION_WRITES, SECTION_JUDGED, SECTION_FINDINGS, SECTIONS_N };

/* Once, before the first round. */
void report_open(void);
/* Begins the journal of a round: the file "journal" in the folder. */
void report_begin_round(const char *folder);

void report_count(enum section section, const char *name, uint64_t n);
/* Of all rounds so far. `name` NULL: the sum of the section. */
uint64_t report_total(enum section section, const char *name);

/* Seconds since the round began, at a time of clock_now_us(). */
double report_seconds(uint64_t time_us);
/* Writes a line with the time to the journal. */
__attribute__((format(printf, 1, 2))) void report_note(const char *format, ...);
/* Counts a broken promise, and writes it to the journal. The first of each kind in a round are
 * printed, too. The round goes on, and fails at its end. */
__attribute__((format(printf, 2, 3))) void report_finding(const char *kind, const char *format,
                                                          ...);

/* Prints all counts. */
void report_print(void);

#endif
