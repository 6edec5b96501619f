/* Matches and names the rows of two results of `tierbench tiers`. A row is identified by its
 * "traits": trace, hot size, warm size, placement rule and eviction policy. */
#include "tierbench/compare/placements.h"

#include "tierbench/base/text.h"
#include "tierbench/page/member.h"
#include "tierbench/tiers/json_results.h"

#include <string.h>

enum trait { TRACE = 1, HOT = 2, WARM = 4, RULE = 8, POLICY = 16 };

/* Returns the row's eviction policy. The default is "lru", because releases 0.3 and 0.4 saved no
 * policy. */
static const char *policy_of(const struct compare_entry *entry)
{
    const char *policy = member_text(entry->json, "policy");

    return policy[0] != '\0' ? policy : "lru";
}

/* Whether the row is a configuration under test. Returns false for the two baselines that the
 * results include for comparison: "lru", and "belady", which knows all future requests. */
static bool is_under_test(const struct compare_entry *entry)
{
    return placement_row_of_engine(entry->json) || json_object_get(entry->json, "policy") != NULL;
}

static bool size_differs(const struct compare_entry *a, const struct compare_entry *b,
                         const char *name)
{
    return member_number(a->conditions, name) != member_number(b->conditions, name);
}

static unsigned differences(const struct compare_entry *a, const struct compare_entry *b)
{
    bool trace = strcmp(placement_trace_name(a->json), placement_trace_name(b->json)) != 0;
    bool rule = strcmp(member_text(a->json, "placement"), member_text(b->json, "placement")) != 0;
    unsigned traits = 0;

    traits |= trace ? TRACE : 0;
    traits |= size_differs(a, b, "hot_bytes") ? HOT : 0;
    traits |= size_differs(a, b, "warm_bytes") ? WARM : 0;
    traits |= rule ? RULE : 0;
    traits |= strcmp(policy_of(a), policy_of(b)) != 0 ? POLICY : 0;
    return traits;
}

/* Collects the traits that change from row to row. Between two rows with different traces, only the
 * trace counts as changed: a relative size such as 10% is still one setting, although its bytes
 * differ for each trace. */
unsigned compare_placements_varied(const struct compare_side *side)
{
    const struct compare_entry *last = side->entries;
    unsigned varied = 0;

    for (const struct compare_entry *entry = last; entry < side->entries + side->n_entries;
         entry++) {
        if (is_under_test(entry)) {
            unsigned traits = differences(last, entry);
            varied |= (traits & TRACE) != 0 ? TRACE : traits;
            last = entry;
        }
    }
    return varied;
}

bool compare_placements_match(const struct compare_entry *a, const struct compare_entry *b,
                              unsigned varied)
{
    return is_under_test(a) == is_under_test(b) &&
           (differences(a, b) & (is_under_test(a) ? varied : varied | RULE)) == 0;
}

static struct number contender(const struct compare_entry *entry, bool with_policy)
{
    struct number name = {{0}};

    text_format(name.text, sizeof(name.text), "%s%s%s", member_text(entry->json, "placement"),
                with_policy ? "/" : "", with_policy ? policy_of(entry) : "");
    return name;
}

static struct number size_text(const struct compare_entry *entry, bool shown, const char *tier,
                               const char *member)
{
    struct number size = {{0}};

    if (shown) {
        text_format(size.text, sizeof(size.text), ", %s %s", tier,
                    number_text(member_number(entry->conditions, member), NUMBER_BYTES).text);
    }
    return size;
}

void compare_placements_name(const struct compare_entry *a, const struct compare_entry *b,
                             unsigned varied, char *text, size_t size)
{
    unsigned traits = differences(a, b);
    bool with_policy = is_under_test(a) && ((traits | varied) & POLICY) != 0;
    struct number who = contender(b, with_policy);

    if ((traits & (RULE | POLICY)) != 0) {
        text_format(who.text, sizeof(who.text), "%s (A) and %s (B)", contender(a, with_policy).text,
                    contender(b, with_policy).text);
    }
    text_format(text, size, "%s%s%s%s%s", who.text, (varied & TRACE) != 0 ? " on " : "",
                (varied & TRACE) != 0 ? placement_trace_name(b->json) : "",
                size_text(b, (varied & HOT) != 0, "memory", "hot_bytes").text,
                size_text(b, (varied & WARM) != 0, "SSD", "warm_bytes").text);
    text_make_printable(text);
}
