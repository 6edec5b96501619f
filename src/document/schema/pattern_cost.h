/* Estimates how long PCRE2 may compute where nothing can stop it: in the compilation of a pattern,
 * and between two callbacks of a match. Pure functions. Private to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_PATTERN_COST_H
#define TIERKV_DOCUMENT_SCHEMA_PATTERN_COST_H

#include <stddef.h>
#include <stdint.h>

#define PATTERN_COST_CODE_POINTS UINT64_C(0x110000)

struct pattern_cost {
    uint64_t compile_ns;
    uint64_t n_folded;   /* The most characters whose case the compiler looks up */
    size_t class_growth; /* The most bytes that one byte of a character class compiles to */
    size_t n_branches;   /* The most alternatives of one group */
    bool has_graphemes;  /* The pattern may contain \X */
    /* The caller sets these two after the compilation. */
    size_t compiled_bytes;
    size_t lookbehind; /* The most characters that the pattern steps back */
};

/* `source` has `n` bytes, followed by a NUL. */
struct pattern_cost pattern_cost_of(const char *source, size_t n);

/* Returns the time that any item of the pattern may take on this text, besides reading it once. */
uint64_t pattern_cost_text_ns(const struct pattern_cost *cost, const char *text, size_t n);
/* Returns the further time of the item with this source, if `left` bytes of the text remain. */
uint64_t pattern_cost_item_ns(const struct pattern_cost *cost, const char *item, size_t n,
                              size_t left);

#endif
