/* Evaluates a parsed ?filter= expression on entries of the service catalog. All work is charged to
 * a budget of steps, which bounds the processor time of one filter. A step is about one comparison,
 * or STEP_BYTES of text.
 *
 * As in Consul, a comparison of a field such as Checks.Status is true if it is true for any of the
 * entry's health checks. For a key that a map lacks, `is empty` is true, and ==, `contains` and
 * `matches` are false.
 */
#include "api/consul/catalog/filter.h"

#include "api/consul/catalog/expression.h"
#include "base/container.h"
#include "base/number.h"

#include <string.h>

#define STEP_BYTES 16
/* A parsed expression takes at most about this many times the size of its text. */
#define PARSED_GROWTH 16

/* The current element of an `any` or `all` loop. */
struct element {
    /* The element is in match->check. A tag or a metadata pair is wrapped in a dummy health check,
     * so that all kinds of element are read in the same way. */
    const struct catalog_match *match;
    uint64_t index;
};

struct filter {
    struct catalog_condition condition;
    const struct expression *expression;
    struct regexes *regexes;
    const char *datacenter;
    size_t n_bytes;    /* The size of the text */
    size_t steps_left; /* The remaining budget; 0: exhausted */
    /* The current element of each running loop, indexed by the loop's nesting depth. */
    struct element elements[EXPRESSION_DEPTH_MAX + 1];
};

static bool spend(struct filter *filter, size_t n_steps)
{
    filter->steps_left -= number_min(n_steps, filter->steps_left);
    return filter->steps_left > 0;
}

/* ---- Comparing values. The callers invert the result for != and `not` ---- */

/* Whether a string satisfies the comparison. `text` is NULL for a key that the map lacks. */
static bool text_fits(struct filter *filter, const struct expression *comparison, const char *text)
{
    if (comparison->verb == EXPRESSION_IS_EMPTY) {
        return text == NULL || *text == '\0';
    }
    if (text == NULL || !spend(filter, strlen(text) / STEP_BYTES)) {
        return false;
    }
    if (comparison->verb == EXPRESSION_EQUALS) {
        return strcmp(text, comparison->text) == 0;
    }
    if (comparison->verb == EXPRESSION_CONTAINS) {
        return strstr(text, comparison->text) != NULL;
    }
    return regexes_match(filter->regexes, comparison->pattern, text, &filter->steps_left);
}

/* Returns the string in `texts` that equals `wanted`, or NULL. A `stride` of 2 searches only the
 * keys of key-value pairs. */
static const char *texts_find(struct filter *filter, struct catalog_texts texts, size_t stride,
                              const char *wanted)
{
    const char *text = texts.first;
    for (size_t i = 0; i < texts.n && spend(filter, 1 + strlen(text) / STEP_BYTES); i++) {
        if (i % stride == 0 && strcmp(text, wanted) == 0) {
            return text;
        }
        text = catalog_text_next(text);
    }
    return NULL;
}

static bool texts_fit(struct filter *filter, const struct expression *comparison,
                      struct catalog_texts texts, size_t stride)
{
    if (comparison->key != NULL) {
        const char *name = texts_find(filter, texts, stride, comparison->key);
        return text_fits(filter, comparison, name != NULL ? catalog_text_next(name) : NULL);
    }
    if (comparison->verb == EXPRESSION_IS_EMPTY) {
        return texts.n == 0;
    }
    return texts_find(filter, texts, stride, comparison->text) != NULL;
}

/* Evaluates a comparison on TaggedAddresses, which the catalog stores as JSON text. */
static bool addresses_fit(struct filter *filter, const struct expression *comparison,
                          const char *json)
{
    json_t *all = NULL;
    bool fits;
    if (*json != '\0' && spend(filter, strlen(json))) {
        all = json_loads(json, 0, NULL);
        filter->steps_left = all != NULL ? filter->steps_left : 0;
    }
    if (comparison->key == NULL) {
        fits = comparison->verb == EXPRESSION_IS_EMPTY
                   ? json_object_size(all) == 0
                   : json_object_get(all, comparison->text) != NULL;
    } else {
        const struct selector *member = comparison->member;
        const json_t *value = json_object_get(all, comparison->key);
        value = member != NULL ? json_object_get(value, member->name) : value;
        if (member != NULL && member->kind == SELECTOR_NUMBER) {
            fits = value != NULL && (uint64_t)json_integer_value(value) == comparison->number;
        } else {
            fits = text_fits(filter, comparison, json_string_value(value));
        }
    }
    json_decref(all);
    return fits;
}

static const struct catalog_item *item_of(const struct selector *selector,
                                          const struct catalog_match *match)
{
    static const struct catalog_item blank = {.id = "", .name = "", .details = ""};
    const struct catalog_item *items[] = {[SELECTOR_OF_NODE] = match->node,
                                          [SELECTOR_OF_SERVICE] = match->service,
                                          [SELECTOR_OF_CHECK] = match->check};
    return items[selector->item] != NULL ? items[selector->item] : &blank;
}

static bool value_fits(struct filter *filter, const struct expression *comparison,
                       const struct catalog_match *match)
{
    const struct selector *selector = comparison->selector;
    const struct catalog_item *item = item_of(selector, match);
    const void *member = (const char *)item + selector->offset;
    switch (selector->kind) {
    case SELECTOR_STATUS:
        return text_fits(filter, comparison, render_status_name(item->status));
    case SELECTOR_DATACENTER:
        return text_fits(filter, comparison, filter->datacenter);
    case SELECTOR_NUMBER:
        return *(const uint64_t *)member == comparison->number;
    case SELECTOR_INDEX:
        return filter->elements[comparison->loop].index == comparison->number;
    case SELECTOR_TAG_OVERRIDE:
        return ((item->flags & CATALOG_TAG_OVERRIDE) != 0) == (comparison->number != 0);
    case SELECTOR_TAGS:
        return texts_fit(filter, comparison, item->tags, 1);
    case SELECTOR_META:
        return texts_fit(filter, comparison, item->meta, 2);
    case SELECTOR_ADDRESSES:
        return addresses_fit(filter, comparison, item->details);
    default:
        return text_fits(filter, comparison, *(const char *const *)member);
    }
}

/* ---- Expressions ---- */

struct search {
    struct filter *filter;
    const struct expression *comparison;
    bool found;
};

static bool check_try(void *context, const struct catalog_match *match)
{
    struct search *search = context;
    const struct expression *comparison = search->comparison;
    search->found = !comparison->is_of_checks ||
                    value_fits(search->filter, comparison, match) != comparison->is_opposite;
    return spend(search->filter, 1) && !search->found;
}

static bool comparison_holds(struct filter *filter, const struct expression *comparison,
                             const struct catalog *catalog, const struct catalog_match *match)
{
    if (!comparison->is_of_checks && comparison->selector->kind != SELECTOR_CHECKS) {
        match = comparison->loop != 0 ? filter->elements[comparison->loop].match : match;
        return value_fits(filter, comparison, match) != comparison->is_opposite;
    }
    struct search search = {filter, comparison, false};
    /* Charge 32 steps for the two lookups in the catalog that find the entry's health checks. */
    if (spend(filter, 32)) {
        catalog_select_checks(catalog, match, check_try, &search);
    }
    return comparison->is_of_checks ? search.found : search.found == comparison->is_opposite;
}

static bool expression_holds(struct filter *filter, const struct expression *expression,
                             const struct catalog *catalog, const struct catalog_match *match);

struct round {
    struct filter *filter;
    const struct expression *loop;
    const struct catalog *catalog;
    const struct catalog_match *match;
    uint64_t n_tried;
    bool found;
};

static bool element_try(void *context, const struct catalog_match *element)
{
    struct round *round = context;
    struct element *slot = &round->filter->elements[round->loop->loop];
    *slot = (struct element){element, round->n_tried++};
    round->found =
        expression_holds(round->filter, round->loop->parts, round->catalog, round->match);
    slot->match = NULL;
    return round->filter->steps_left > 0 && !round->found;
}

/* Whether the loop's body is true for at least one of the checks, tags or metadata pairs that the
 * loop selects. */
static bool loop_holds(struct round round)
{
    const struct selector *selector = round.loop->selector;
    if (selector->kind == SELECTOR_CHECKS) {
        if (spend(round.filter, 32)) {
            catalog_select_checks(round.catalog, round.match, element_try, &round);
        }
        return round.found;
    }
    const bool is_map = selector->kind == SELECTOR_META;
    const struct catalog_item *item = item_of(selector, round.match);
    const struct catalog_texts texts = is_map ? item->meta : item->tags;
    const char *text = texts.first;
    for (size_t i = 0; i < texts.n; i += is_map ? 2 : 1) {
        const struct catalog_item pair = {.id = text,
                                          .name = is_map ? catalog_text_next(text) : text};
        text = catalog_text_next(pair.name);
        if (!spend(round.filter, (size_t)(text - pair.id) / STEP_BYTES) ||
            !element_try(&round, &(struct catalog_match){.check = &pair})) {
            break;
        }
    }
    return round.found;
}

static bool expression_holds(struct filter *filter, const struct expression *expression,
                             const struct catalog *catalog, const struct catalog_match *match)
{
    if (!spend(filter, 1)) {
        return false;
    }
    if (expression->parts == NULL) {
        return comparison_holds(filter, expression, catalog, match) != expression->is_negated;
    }
    if (expression->verb == EXPRESSION_SOME) {
        return loop_holds((struct round){filter, expression, catalog, match, 0, false}) !=
               expression->is_negated;
    }
    const bool decisive = expression->verb == EXPRESSION_ANY;
    bool holds = !decisive;
    for (const struct expression *part = expression->parts; part != NULL && holds != decisive;
         part = part->next) {
        holds = expression_holds(filter, part, catalog, match);
    }
    return holds != expression->is_negated;
}

static bool filter_holds(struct catalog_condition *condition, const struct catalog *catalog,
                         const struct catalog_match *match)
{
    struct filter *filter = container_of(condition, struct filter, condition);
    return expression_holds(filter, filter->expression, catalog, match) && filter->steps_left > 0;
}

/* ---- Creating and freeing a filter, and refilling its budget ---- */

static void filter_dispose(void *filter)
{
    regexes_free(((struct filter *)filter)->regexes);
}

struct catalog_condition *filter_new(struct builder *builder, h2o_iovec_t text,
                                     enum render_shape shape, const char *datacenter)
{
    if (text.len == 0 || selectors_of(shape) == NULL) {
        return NULL;
    }
    struct filter *filter = h2o_mem_alloc_shared(builder->pool, sizeof(*filter), filter_dispose);
    *filter = (struct filter){
        .condition = {filter_holds, h2o_strdup(builder->pool, text.base, text.len).base},
        .regexes = regexes_new(),
        .datacenter = datacenter,
        .n_bytes = text.len,
        .steps_left = FILTER_STEPS_MAX};
    if (filter->regexes == NULL) {
        builder_fail(builder, 500, "out of memory");
        return NULL;
    }
    filter->expression = expression_parse(builder, text, selectors_of(shape), filter->regexes);
    return filter->expression != NULL ? &filter->condition : NULL;
}

size_t filter_bytes(const struct catalog_condition *condition)
{
    const struct filter *filter =
        condition != NULL ? container_of(condition, struct filter, condition) : NULL;
    return filter != NULL
               ? sizeof(*filter) + regexes_bytes(filter->regexes) + filter->n_bytes * PARSED_GROWTH
               : 0;
}

bool filter_pass_end(struct catalog_condition *condition)
{
    if (condition != NULL) {
        struct filter *filter = container_of(condition, struct filter, condition);
        regexes_rest(filter->regexes);
        filter->steps_left = filter->steps_left > 0 ? FILTER_STEPS_MAX : 0;
    }
    return !filter_is_exhausted(condition);
}

bool filter_is_exhausted(const struct catalog_condition *condition)
{
    return condition != NULL && container_of(condition, struct filter, condition)->steps_left == 0;
}
