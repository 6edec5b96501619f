/* See pattern.h. */
#include "pattern.h"

#include "lib/test.h"

#include <inttypes.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORDS_MAX         128
#define HEARD_MAX         4
#define HEARD_BYTES_MAX   200
#define KEY_BYTES_MAX     2048
#define LEARNED_BYTES_MAX 2048 /* Of each part of a response */

struct known {
    const struct word *word;
    char heard[HEARD_MAX][HEARD_BYTES_MAX]; /* The latest ones */
    size_t n_heard;
};

static struct random numbers;
static struct known words[WORDS_MAX];
static size_t n_words;
static uint64_t present;

void patterns_begin(uint64_t seed, const struct word *const *lists)
{
    random_init(&numbers, seed);
    present = 1;
    for (n_words = 0; *lists != NULL; lists++) {
        for (const struct word *word = *lists; word->name != NULL; word++) {
            assert_true(n_words < WORDS_MAX);
            words[n_words++] = (struct known){.word = word};
        }
    }
}

size_t dice(size_t bound)
{
    return (size_t)random_below(&numbers, bound);
}

/* ---- Expanding ---- */

static void sequence_write(FILE *out, const char *at);

/* The | or ) after this choice, or the end. */
static const char *choice_end(const char *at)
{
    for (int depth = 0; *at != '\0' && (depth > 0 || (*at != '|' && *at != ')')); at++) {
        depth += (*at == '(') - (*at == ')');
    }
    return at;
}

/* Writes `times` of the choices that begin here. Returns their end. */
static const char *choices_write(FILE *out, const char *first, size_t times, bool prefers_first)
{
    const char *end = choice_end(first);
    size_t n = 1;

    for (; *end == '|'; end = choice_end(end + 1)) {
        n++;
    }
    while (times-- > 0) {
        const char *at = first;
        for (size_t i = prefers_first && dice(6) > 0 ? 0 : dice(n); i > 0; i--) {
            at = choice_end(at) + 1;
        }
        sequence_write(out, at);
    }
    return end;
}

static void word_write(FILE *out, const char *name, size_t length)
{
    for (const struct known *known = words; known < words + n_words; known++) {
        if (strlen(known->word->name) != length || memcmp(known->word->name, name, length) != 0) {
            continue;
        }
        if (known->n_heard > 0 && dice(4) > 0) {
            fputs(known->heard[dice(known->n_heard < HEARD_MAX ? known->n_heard : HEARD_MAX)], out);
        } else {
            choices_write(out, known->word->pattern, 1, false);
        }
        return;
    }
    fail_msg("there is no word $%.*s", (int)length, name);
}

static uint64_t revision_choose(void)
{
    static const size_t ages_max[] = {1, 3, 3, 20, 20, 200, SIZE_MAX};

    if (dice(8) == 0) {
        return dice(8) == 0 ? INT64_MAX : present + 1 + dice(30);
    }
    const size_t age_max = ages_max[dice(sizeof(ages_max) / sizeof(ages_max[0]))];
    return present - dice(age_max < present ? age_max : present);
}

static void letters_write(FILE *out, size_t n)
{
    char *text = malloc(n + 1);

    assert_non_null(text);
    random_text(n <= KEY_BYTES_MAX ? n : random_next(&numbers), text, n + 1);
    fputs(text, out);
    free(text);
}

static void base64_write(FILE *out, const char *pattern, size_t length)
{
    char *inner = strndup(pattern, length), *text = pattern_expand(inner);
    size_t n = 0;

    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '%') {
            text[n++] = (char)strtol((char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        } else {
            text[n++] = *at;
        }
    }
    char *encoded = malloc(2 * n + 5);
    assert_non_null(encoded);
    assert_true(b64_ntop((const unsigned char *)text, n, encoded, 2 * n + 5) >= 0);
    fprintf(out, "\"%s\"", encoded);
    free(encoded);
    free(text);
    free(inner);
}

/* Writes one choice. */
static void sequence_write(FILE *out, const char *at)
{
    for (const char *end = choice_end(at); at < end; at++) {
        size_t n;
        switch (*at) {
        case '(':
            at = choices_write(out, at + 1, 1, false);
            break;
        case '^':
            at = choices_write(out, at + 2, 1, true);
            break;
        case '~':
            at = choices_write(out, at + 2, dice(4) == 0, false);
            break;
        case '*':
            at = choices_write(out, at + 2, dice(dice(32) == 0 ? 40 : 4), false);
            break;
        case '$':
            n = strspn(at + 1, "abcdefghijklmnopqrstuvwxyz_");
            word_write(out, at + 1, n);
            at += n;
            break;
        case '@':
            fprintf(out, "%" PRIu64, revision_choose());
            break;
        case '#':
            letters_write(out, strtoul(at + 1, NULL, 10));
            at += strspn(at + 1, "0123456789");
            break;
        case '<':
            n = strcspn(at + 1, ">");
            base64_write(out, at + 1, n);
            at += n + 1;
            break;
        case '\\':
            fputc(*++at, out);
            break;
        default:
            fputc(*at == '\'' ? '"' : *at, out);
        }
    }
}

char *pattern_expand(const char *pattern)
{
    char *text = NULL;
    size_t n, kept = 0;
    FILE *out = open_memstream(&text, &n);

    assert_non_null(out);
    choices_write(out, pattern != NULL ? pattern : "", 1, false);
    assert_int_equal(fclose(out), 0);
    for (size_t i = 0; i < n; i++) {
        const bool is_surplus = text[i] == ',' ? text[i + 1] == '}' || text[i + 1] == ']'
                                               : i + 1 == n && (text[i] == '?' || text[i] == '&');
        text[kept] = text[i];
        kept += !is_surplus;
    }
    text[kept] = '\0';
    return text;
}

/* ---- Learning ---- */

/* Copies what follows `after`, up to the end of that JSON value. False: it is not there, or not whole. */
static bool value_find(const char *bytes, size_t n, const char *after,
                       char ret_value[static HEARD_BYTES_MAX])
{
    const char *at = memmem(bytes, n, after, strlen(after));

    if (at == NULL) {
        return false;
    }
    at += strlen(after);
    for (size_t i = 0; at + i < bytes + n && i < HEARD_BYTES_MAX && at[i] > ' '; i++) {
        if (strchr("\",}", at[i]) != NULL) {
            snprintf(ret_value, HEARD_BYTES_MAX, "%.*s", (int)i, at);
            return i > 0;
        }
    }
    return false;
}

void patterns_learn(const char *bytes, size_t n)
{
    char value[HEARD_BYTES_MAX];

    n = n < LEARNED_BYTES_MAX ? n : LEARNED_BYTES_MAX;
    if (value_find(bytes, n, "{\"revision\":", value)) {
        const uint64_t revision = strtoull(value, NULL, 10);
        /* A watch repeats the revision that it was given, however far away. */
        present = revision > present && revision < present + 10000 ? revision : present;
    }
    for (struct known *known = words; known < words + n_words; known++) {
        if (known->word->after != NULL && value_find(bytes, n, known->word->after, value)) {
            memcpy(known->heard[known->n_heard++ % HEARD_MAX], value, sizeof(value));
        }
    }
}
