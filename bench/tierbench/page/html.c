/* Writes escaped text and the basic elements of the HTML report. Write errors are not checked here,
 * but once when the page is complete. */
#include "tierbench/page/html.h"

#include "tierbench/base/text.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

void *html_allocate(struct page *page, size_t n, size_t size)
{
    void *memory = calloc(n > 0 ? n : 1, size);

    page->out_of_memory |= memory == NULL;
    return memory;
}

void html_text(struct page *page, const char *text)
{
    while (*text != '\0') {
        size_t control = *text == '\n' || *text == '\t' ? 0 : text_control_bytes(text);
        if (control > 0) {
            fputs("\xef\xbf\xbd", page->out);
            text += control;
        } else if (strchr("<>&\"'", *text) != NULL) {
            fprintf(page->out, "&#%d;", *text++);
        } else {
            fputc(*text++, page->out);
        }
    }
}

void html_sentence(struct page *page, const char *text)
{
    char *copy = strdup(text), *rest = copy;

    if (copy == NULL) {
        page->out_of_memory = true;
        return;
    }
    for (char *blank = copy; (blank = strchr(blank, ' ')) != NULL; blank++) {
        bool micro = blank > copy && isdigit((unsigned char)blank[-1]) != 0 &&
                     strncmp(blank, " us", strlen(" us")) == 0 &&
                     isalnum((unsigned char)blank[strlen(" us")]) == 0;
        if (micro || blank[1] == '%') {
            *blank = '\0';
            html_text(page, rest);
            fprintf(page->out, "<span class=\"tie\"> </span>%s", micro ? "µ" : "");
            rest = blank + (micro ? strlen(" u") : 1);
        }
    }
    html_text(page, rest);
    free(copy);
}

void html_element(struct page *page, const char *tag, const char *text)
{
    fprintf(page->out, "<%s>", tag);
    html_text(page, text);
    fprintf(page->out, "</%.*s>", (int)strcspn(tag, " "), tag);
}

void html_facts_begin(struct page *page)
{
    fputs("<dl class=\"facts\">", page->out);
}

void html_facts_end(struct page *page)
{
    fputs("</dl>\n", page->out);
}

void html_fact(struct page *page, const char *term, const char *text)
{
    if (text[0] != '\0') {
        fputs("<div>", page->out);
        html_element(page, "dt", term);
        html_element(page, "dd", text);
        fputs("</div>\n", page->out);
    }
}

void html_figure_begin(struct page *page, const char *title, const char *explanation)
{
    page->n_figures++;
    fprintf(page->out, "<figure id=\"figure-%u\"><figcaption><b>Figure %u. ", page->n_figures,
            page->n_figures);
    html_text(page, title);
    fputs("</b> ", page->out);
    html_text(page, explanation);
    fputs("</figcaption>\n", page->out);
}

void html_figure_end(struct page *page)
{
    fputs("</figure>\n", page->out);
}

void html_remark(struct page *page, const char *text)
{
    html_element(page, "p class=\"remark\"", text);
}

void html_panels_begin(struct page *page)
{
    fputs("<div class=\"panels\">\n", page->out);
}

void html_panel_begin(struct page *page, const char *title)
{
    fputs("<div class=\"panel\">", page->out);
    html_element(page, "h3", title);
}

void html_panel_end(struct page *page)
{
    fputs("</div>\n", page->out);
}

void html_panels_end(struct page *page)
{
    fputs("</div>\n", page->out);
}
