/* Pairs Spring's documents by their activation conditions (profiles). See pairing.h. */
#include "client/cli/overlays/pairing.h"

#include "base/number.h"
#include "client/cli/overlays/document_part.h"
#include "client/cli/overlays/spring.h"
#include "document/flat/syntax.h"

#include <stdlib.h>
#include <string.h>

/* Returns a term that two documents share if they have the same activation conditions, such as
 * spring.config.activate.on-profile, with the same spellings and values. The caller frees it. */
static struct text conditions_term(const struct settings *settings)
{
    struct text term = {0};

    text_add_string(&term, "if ");
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *one = &settings->list[i];
        if (spring_is_condition(one, true)) {
            text_add(&term, one->name, strlen(one->name) + 1);
            text_add(&term, one->value, strlen(one->value) + 1);
        }
    }
    return term;
}

static const char *directive_term(unsigned bit)
{
    return bit == SPRING_IMPORT ? "import" : "include";
}

bool pairing_profile_list(struct merger *merger, const struct document *document,
                          const struct settings *settings, bool is_listed)
{
    const size_t position = (size_t)(document - merger->result.list);
    const unsigned directives = spring_directives_of(settings);
    const struct text conditions = conditions_term(settings);
    struct settings spellings = {0};
    bool ok = !conditions.failed &&
              document_index_set(&merger->partners, conditions.bytes, conditions.n, position,
                                 is_listed) &&
              spring_spellings_collect(settings, merger->kind, &spellings);

    for (size_t i = 0; ok && i < spellings.n; i++) {
        const struct setting *one = &spellings.list[i];
        ok = document_index_set(&merger->properties, one->name, one->name_len, position, is_listed);
    }
    for (unsigned bit = SPRING_IMPORT; ok && bit <= SPRING_INCLUDE; bit *= 2) {
        const char *term = directive_term(bit);
        ok = document_index_set(&merger->directives, term, strlen(term), position,
                                is_listed && (directives & bit) != 0);
    }
    settings_free(&spellings);
    free(conditions.bytes);
    return ok;
}

/* Returns the position of the earliest document into which `upper` may move. It must not pass a
 * document that would then override one of its properties, or that has the same directive. An
 * imported file overrides its own document and all earlier ones, so an import must neither move up
 * nor be passed. */
static size_t barrier_find(const struct merger *merger, const struct settings *upper,
                           const struct settings *spellings)
{
    const unsigned directives = spring_directives_of(upper);
    size_t barrier = 0;

    if ((directives & SPRING_IMPORT) != 0) {
        return merger->result.n - 1;
    }
    for (unsigned bit = SPRING_IMPORT; bit <= SPRING_INCLUDE; bit *= 2) {
        const char *term = directive_term(bit);
        if (((directives | SPRING_IMPORT) & bit) != 0) {
            barrier =
                number_max(barrier, document_index_last(&merger->directives, term, strlen(term)));
        }
    }
    for (size_t i = 0; i < spellings->n; i++) {
        const struct setting *one = &spellings->list[i];
        barrier =
            number_max(barrier, document_index_last(&merger->properties, one->name, one->name_len));
    }
    return barrier;
}

/* Finds the last document from `barrier` on that has these conditions, and that `upper` does not
 * clash with. If there is one, sets *ret_lower, and fills the empty list `part` with its part for
 * `upper`. Returns false if out of memory. */
static bool candidate_find(const struct merger *merger, const struct settings *upper,
                           const struct text *conditions, size_t barrier,
                           struct document **ret_lower, struct settings *part)
{
    const struct document_index_hits hits =
        document_index_find(&merger->partners, conditions->bytes, conditions->n);

    for (size_t i = hits.n; i > 0 && hits.positions[i - 1] >= barrier; i--) {
        struct document *lower = &merger->result.list[hits.positions[i - 1]];
        if (!document_part_copy(lower, upper, part)) {
            return false;
        }
        if (merger->kind != OVERLAY_NESTED || !spring_has_clash(part, upper)) {
            *ret_lower = lower;
            return true;
        }
        settings_free(part);
    }
    return true;
}

/* Whether `lower` sets a property of `upper` in another spelling, which a merge would not replace.
 * Both lists come from spring_spellings_collect(). */
static bool has_rival(const struct settings *lower, const struct settings *upper)
{
    for (size_t i = 0; i < lower->n; i++) {
        const struct setting *one = &lower->list[i];
        const struct setting *rival = settings_find(upper, one->name, one->name_len);
        if (rival != NULL && strcmp(one->value, rival->value) != 0) {
            return true;
        }
    }
    return false;
}

/* Whether a directive forbids merging `upper` into `lower`. */
static bool directives_forbid(const struct settings *lower, const struct settings *upper)
{
    return (spring_directives_of(lower) & (SPRING_IMPORT | spring_directives_of(upper))) != 0;
}

bool pairing_is_by_number(const struct document *upper)
{
    return upper->number > 1 && !upper->is_imported &&
           spring_conditions_agree(&upper->settings, &(struct settings){0});
}

bool pairing_profile_find(const struct merger *merger, const struct document *upper,
                          struct document **ret_partner)
{
    const struct settings *own = &upper->settings;

    if (pairing_is_by_number(upper)) {
        *ret_partner = document_numbered(&merger->result, upper->number);
        return true;
    }
    const struct text conditions = conditions_term(own);
    struct settings own_spellings = {0}, spellings = {0}, part = {0};
    struct document *lower = NULL;
    bool ok = !conditions.failed && spring_spellings_collect(own, merger->kind, &own_spellings);
    if (ok) {
        ok = candidate_find(merger, own, &conditions, barrier_find(merger, own, &own_spellings),
                            &lower, &part);
    }
    if (lower != NULL && !directives_forbid(&part, own)) {
        ok = spring_spellings_collect(&part, merger->kind, &spellings);
        if (ok && !has_rival(&spellings, &own_spellings)) {
            *ret_partner = lower;
        }
    }
    settings_free(&spellings);
    settings_free(&own_spellings);
    settings_free(&part);
    free(conditions.bytes);
    return ok || syntax_fail_memory(merger->error);
}
