/* Builds the common parts of the JSON results: command line, machine, intervals and findings. A
 * fact about the machine that cannot be read is "unknown" or 0. */
#include "tierbench/base/results.h"

#include "tierbench/base/statistics.h"
#include "tierbench/base/text.h"
#include "tierkv/version.h"

#include <assert.h>
#include <math.h>
#include <sched.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#define SENTENCE_BYTES 1001
#define LINE_BYTES     256

static char *command_line; /* The command line, quoted for a shell; not freed at exit */
static time_t started;

void results_begin(int argc, char **argv)
{
    size_t length = 0;

    started = time(NULL);
    free(command_line);
    command_line = NULL;
    FILE *out = open_memstream(&command_line, &length);
    if (out == NULL) {
        return;
    }
    /* Omit the program's path, which means nothing to a reader on another machine. */
    fputs("tierbench", out);
    for (int i = 1; i < argc; i++) {
        fputc(' ', out);
        text_write_quoted(out, argv[i]);
    }
    fclose(out);
}

json_t *results_text(const char *text)
{
    char *utf8 = text_utf8(text);

    if (utf8 == NULL) {
        return NULL;
    }
    json_t *string = json_string(utf8);
    free(utf8);
    return string;
}

/* Returns the processor's model name from /proc/cpuinfo, or `fallback` on architectures that give
 * none. */
static json_t *processor_name(const char *fallback)
{
    FILE *file = fopen("/proc/cpuinfo", "re");
    const char *name = fallback;
    char line[LINE_BYTES];

    while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
        const char *colon = strstr(line, ": ");
        if (strncmp(line, "model name", strlen("model name")) == 0 && colon != NULL) {
            line[strcspn(line, "\n")] = '\0';
            name = colon + 2;
            break;
        }
    }
    if (file != NULL) {
        fclose(file);
    }
    return results_text(name);
}

uint64_t results_cores(void)
{
    cpu_set_t allowed;
    long cores = sched_getaffinity(0, sizeof(allowed), &allowed) == 0
                     ? CPU_COUNT(&allowed)
                     : sysconf(_SC_NPROCESSORS_ONLN);

    return cores > 0 ? (uint64_t)cores : 1;
}

static json_t *machine(void)
{
    struct utsname names = {.sysname = "unknown", .machine = "unknown"};
    char system[LINE_BYTES];

    uname(&names);
    text_format(system, sizeof(system), "%s %s %s", names.sysname, names.release, names.machine);
    json_int_t cores = (json_int_t)results_cores();
    json_int_t pages = sysconf(_SC_PHYS_PAGES);
    return json_pack("{s:o, s:I, s:I, s:o}", "processor", processor_name(names.machine), "cores",
                     cores, "memory_bytes", pages > 0 ? pages * sysconf(_SC_PAGESIZE) : 0, "system",
                     results_text(system));
}

json_t *results_about(const char *command, const uint64_t *seeds, size_t n_seeds)
{
    json_t *list = json_array();
    char when[32] = "";
    struct tm parts;

    for (size_t i = 0; i < n_seeds; i++) {
        json_array_append_new(list, json_integer((json_int_t)seeds[i]));
    }
    if (gmtime_r(&started, &parts) != NULL) {
        strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &parts);
    }
    return json_pack(
        "{s:s, s:s, s:o, s:s, s:o, s:I, s:o}", "command", command, "version", TIERKV_VERSION,
        "command_line", results_text(command_line != NULL ? command_line : ""), "started", when,
        "machine", machine(), "rounds", (json_int_t)(n_seeds > 0 ? n_seeds : 1), "seeds", list);
}

json_t *results_about_rounds(const char *command, bool seeded, uint64_t seed, size_t rounds)
{
    uint64_t seeds[STATISTICS_ROUNDS_MAX] = {0};

    assert(rounds <= STATISTICS_ROUNDS_MAX);
    for (size_t i = 0; i < rounds; i++) {
        seeds[i] = seed + i;
    }
    json_t *about = results_about(command, seeds, rounds);
    if (!seeded) {
        json_array_clear(json_object_get(about, "seeds"));
    }
    return about;
}

json_t *results_number(double value)
{
    if (!isfinite(value)) {
        return json_null();
    }
    return json_real(value);
}

json_t *results_unless(int error, json_t *value)
{
    if (error != 0) {
        json_decref(value);
        return NULL;
    }
    return value;
}

static json_t *interval_up_to(const double *values, size_t n, double most)
{
    struct interval interval = statistics_interval(values, n);
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++) {
        json_array_append_new(list, json_real(values[i]));
    }
    return json_pack("{s:f, s:f, s:f, s:o}", "mean", interval.mean, "low", fmax(interval.low, 0),
                     "high", fmin(interval.high, most), "values", list);
}

json_t *results_interval(const double *values, size_t n)
{
    return interval_up_to(values, n, INFINITY);
}

json_t *results_share_interval(const double *values, size_t n)
{
    return interval_up_to(values, n, 1);
}

void results_say(json_t *sentences, const char *format, ...)
{
    char sentence[SENTENCE_BYTES];
    va_list arguments;

    va_start(arguments, format);
    int length = vsnprintf(sentence, sizeof(sentence), format, arguments);
    va_end(arguments);
    if (length >= 0) {
        json_array_append_new(sentences, results_text(sentence));
    }
}

void results_tell_interruption(json_t *findings, size_t whole, size_t asked)
{
    if (whole < asked) {
        results_say(findings, "The run was interrupted. These results cover %zu of %zu rounds.",
                    whole, asked);
    }
}

void results_warn_of_interruption(size_t whole, size_t asked)
{
    if (whole < asked) {
        /* The message begins with a newline, because a terminal has just echoed ^C. */
        fprintf(stderr, "\ntierbench: interrupted; reporting on %zu of %zu rounds\n", whole, asked);
    }
}

void results_warn(json_t *sentences)
{
    for (size_t i = 0; i < json_array_size(sentences); i++) {
        char text[512];
        text_format(text, sizeof(text), "%s", json_string_value(json_array_get(sentences, i)));
        text_make_printable(text);
        fprintf(stderr, "tierbench: %s\n", text);
    }
    json_decref(sentences);
}

void results_print_sentences(FILE *out, const json_t *sentences)
{
    for (size_t i = 0; i < json_array_size(sentences); i++) {
        const char *sentence = json_string_value(json_array_get(sentences, i));
        char text[2 * SENTENCE_BYTES];
        text_format(text, sizeof(text), "%s", sentence != NULL ? sentence : "");
        text_make_printable(text);
        fputc('\n', out);
        text_wrap(out, 0, text);
    }
}
