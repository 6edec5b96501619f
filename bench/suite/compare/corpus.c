/* Loads a file of documents: see corpus.h. */
#include "suite/compare/corpus.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SEPARATOR "\n---\n"

bool corpus_load(struct corpus *corpus, const char *path, size_t bytes_max)
{
    FILE *file = fopen(path, "r");
    if (file == NULL) {
        perror(path);
        return false;
    }
    size_t capacity = 0;
    const ssize_t bytes = getdelim(&corpus->text, &capacity, '\0', file);
    fclose(file);
    if (bytes > 0) {
        const size_t n_max = (size_t)bytes / strlen(SEPARATOR) + 1;
        corpus->documents = calloc(n_max, sizeof(*corpus->documents));
    }
    for (const char *at = corpus->text; corpus->documents != NULL && *at != '\0';) {
        const char *end = strstr(at, SEPARATOR);
        const size_t n = end != NULL ? (size_t)(end - at) : strlen(at);
        if (n > 0 && n <= bytes_max) {
            corpus->documents[corpus->n++] = (struct corpus_document){at, n};
        }
        at += n + (end != NULL ? strlen(SEPARATOR) : 0);
    }
    if (corpus->n == 0) {
        fprintf(stderr, "%s has no document of at most %zu bytes\n", path, bytes_max);
    }
    return corpus->n > 0;
}

void corpus_close(struct corpus *corpus)
{
    free(corpus->documents);
    free(corpus->text);
}
