/* Writes the sections that every HTML report has: the findings, and the method with the command
 * line, the machine and the raw results. */
#include "tierbench/page/about.h"

#include "tierbench/page/member.h"

#include <stdlib.h>
#include <string.h>

static void write_sentences(struct page *page, const json_t *sentences)
{
    fputs("<ul>\n", page->out);
    for (size_t i = 0; i < json_array_size(sentences); i++) {
        const char *sentence = json_string_value(json_array_get(sentences, i));
        if (sentence != NULL) {
            fputs("<li>", page->out);
            html_sentence(page, sentence);
            fputs("</li>\n", page->out);
        }
    }
    fputs("</ul>\n", page->out);
}

void about_findings(struct page *page, const json_t *results)
{
    const json_t *findings = json_object_get(results, "findings");

    if (json_array_size(findings) > 0) {
        fputs("<section id=\"findings\"><h2>Findings</h2>\n", page->out);
        write_sentences(page, findings);
        fputs("</section>\n", page->out);
    }
}

static void write_seeds(struct page *page, const json_t *seeds)
{
    if (!json_is_array(seeds)) {
        return;
    }
    fputs("<div><dt>Seeds</dt><dd>", page->out);
    for (size_t i = 0; i < json_array_size(seeds); i++) {
        const json_t *seed = json_array_get(seeds, i);
        fputs(i > 0 ? ", " : "", page->out);
        if (json_is_string(seed)) {
            html_text(page, json_string_value(seed));
        } else if (json_is_integer(seed)) {
            fprintf(page->out, "%llu", (unsigned long long)json_integer_value(seed));
        } else {
            fprintf(page->out, "%.0f", json_number_value(seed));
        }
    }
    fputs(json_array_size(seeds) == 0 ? "none: nothing was random" : "", page->out);
    fputs("</dd></div>\n", page->out);
}

/* Writes the command line with each word in its own <span>, so that a line does not break after the
 * dashes of an option. */
static void write_command_line(struct page *page, const char *text)
{
    char *copy = strdup(text);

    if (copy == NULL) {
        page->out_of_memory = true;
        return;
    }
    fputs("<code>", page->out);
    for (char *rest = copy; rest != NULL;) {
        html_element(page, "span", strsep(&rest, " "));
        fputs(rest != NULL ? " " : "", page->out);
    }
    fputs("</code>", page->out);
    free(copy);
}

void about_facts(struct page *page, const json_t *about)
{
    const json_t *machine = json_object_get(about, "machine");
    const char *command_line = member_text(about, "command_line");

    if (!json_is_object(about)) {
        html_fact(page, "Command",
                  "Not recorded. Release 0.1.0 saved no command line, seeds or machine.");
        return;
    }
    fputs("<div><dt>Command</dt><dd>", page->out);
    write_command_line(page, command_line);
    fputs("</dd></div>\n", page->out);
    html_fact(page, "Version", member_text(about, "version"));
    html_fact(page, "Started", member_text(about, "started"));
    member_fact(page, "Rounds", about, "rounds", NUMBER_COUNT);
    write_seeds(page, json_object_get(about, "seeds"));
    html_fact(page, "Processor", member_text(machine, "processor"));
    member_fact(page, "Cores", machine, "cores", NUMBER_COUNT);
    member_fact(page, "Memory", machine, "memory_bytes", NUMBER_BYTES);
    html_fact(page, "System", member_text(machine, "system"));
}

/* Callback that writes JSON into a <script> element. Escapes '<', which JSON has only in strings,
 * so that no string can close the element. */
static int write_json(const char *bytes, size_t n, void *out)
{
    for (size_t i = 0; i < n; i++) {
        if (bytes[i] == '<') {
            fputs("\\u003c", out);
        } else {
            fputc(bytes[i], out);
        }
    }
    return 0;
}

void about_method(struct page *page, const json_t *results)
{
    const json_t *notes = json_object_get(results, "notes");

    fputs("<section id=\"method\"><h2>Method</h2>\n", page->out);
    if (json_array_size(notes) > 0) {
        write_sentences(page, notes);
    }
    fputs("<dl class=\"about\">\n", page->out);
    about_facts(page, json_object_get(results, "about"));
    fputs("</dl>\n<script type=\"application/json\" id=\"results\">", page->out);
    page->out_of_memory |= json_dump_callback(results, write_json, page->out,
                                              JSON_COMPACT | JSON_REAL_PRECISION(9)) != 0;
    fputs("</script></section>\n", page->out);
}
