/* The state of an HTML report that is being written, and functions that write its basic elements.
 * One thread. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_HTML_H
#define TIERKV_BENCH_TIERBENCH_PAGE_HTML_H

#include <stddef.h>
#include <stdio.h>

struct page {
    FILE *out;
    unsigned n_figures; /* Number of <figure> elements begun so far */
    bool out_of_memory; /* An allocation failed, so the HTML is incomplete and must not be used */
};

/* Returns `n` zeroed elements, which the caller frees. On failure, sets `page->out_of_memory` and
 * returns NULL. */
void *html_allocate(struct page *page, size_t n, size_t size);

/* Writes UTF-8 text, escaped for an element or a quoted attribute. Control characters become
 * U+FFFD, including those that change the direction of writing. */
void html_text(struct page *page, const char *text);

/* Writes a sentence like html_text(). After a number, "us" becomes µs, and a line does not break
 * before that unit or a percent sign. */
void html_sentence(struct page *page, const char *text);

/* Writes <tag>text</tag>. `tag` may include attributes after the element's name. */
void html_element(struct page *page, const char *tag, const char *text);

/* Opens the <dl> near the top of the report that describes the workload. Fill it with html_fact().
 */
void html_facts_begin(struct page *page);

void html_facts_end(struct page *page);

/* Writes a term and its description into an open <dl>. Does nothing if `text` is empty. */
void html_fact(struct page *page, const char *term, const char *text);

/* Begins a numbered figure with its caption. */
void html_figure_begin(struct page *page, const char *title, const char *explanation);

void html_figure_end(struct page *page);

/* Writes a paragraph in the style of a side remark, such as the reason why a chart could not be
 * drawn. */
void html_remark(struct page *page, const char *text);

/* Begins a group of panels, which are small charts of one figure. Panels stand side by side if the
 * window has room. */
void html_panels_begin(struct page *page);

void html_panel_begin(struct page *page, const char *title);

void html_panel_end(struct page *page);

void html_panels_end(struct page *page);

#endif
