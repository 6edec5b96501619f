/* The documents of a file, as values for a write benchmark. Lines of three dashes separate them, as
 * in YAML. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_CORPUS_H
#define TIERKV_BENCH_SUITE_COMPARE_CORPUS_H

#include <stddef.h>

struct corpus_document {
    const char *bytes;
    size_t n;
};

struct corpus {
    char *text;
    struct corpus_document *documents;
    size_t n;
};

/* Loads the documents of at most `bytes_max` into a zeroed struct. Prints the cause and returns
 * false if there is none. Call corpus_close in either case. */
bool corpus_load(struct corpus *corpus, const char *path, size_t bytes_max);
void corpus_close(struct corpus *corpus);

#endif
