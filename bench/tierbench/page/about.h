/* Writes the sections that the HTML reports of all tierbench commands share. `results` is the
 * command's JSON output. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_ABOUT_H
#define TIERKV_BENCH_TIERBENCH_PAGE_ABOUT_H

#include "tierbench/page/html.h"

#include <jansson.h>

/* Writes the section "Findings", the sentences that sum up the results, if there are any. */
void about_findings(struct page *page, const json_t *results);

/* Writes the command line, version, seeds and machine of the member "about" into an open <dl>. */
void about_facts(struct page *page, const json_t *about);

/* Writes the last section: the notes, how to repeat the run, and the results as JSON. */
void about_method(struct page *page, const json_t *results);

#endif
