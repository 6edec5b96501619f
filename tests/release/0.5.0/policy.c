/* Uses the placement rules, eviction policies and parameters that release 0.5.0 added. */
#include <tiers/placement.h>
#include <tiers/policy.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "policy.c:%d: not so: %s\n", __LINE__, #condition);                    \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

static struct policy *part_create(uint64_t capacity, const double *values)
{
    return tiers_policy_find("fifo")->create(capacity / (uint64_t)values[0]);
}

static const struct tiers_policy_tuning part = {.create = part_create,
                                                .parameters = {{.name = "parts",
                                                                .usual = 2,
                                                                .least = 1,
                                                                .most = 8,
                                                                .whole = true,
                                                                .help = "divides the capacity"}}};
TIERS_POLICY_EXPORT_TUNING(part);

static void check_rules(void)
{
    const struct tiers_key_use use = {.count = 2, .recency = TIERS_RANK_MAX, .density = 10};

    CHECK(tiers_rule_find("density")->rank(&use) == 10 && tiers_rule_find("twice") == NULL);
}

static bool is_extra(const char *name)
{
    size_t i = 0;

    while (tiers_policy_extra_at(i) != NULL &&
           tiers_policy_extra_at(i) != tiers_policy_find(name)) {
        i++;
    }
    return tiers_policy_extra_at(i) != NULL;
}

static void check_tuning(const struct policy_type *type, const struct tiers_policy_tuning *tuning,
                         const char *first)
{
    double values[TIERS_POLICY_PARAMETERS_MAX];
    struct policy_node node = {.key_hash = 1, .size = 1};

    CHECK(tuning != NULL && strcmp(tuning->parameters[0].name, first) == 0);
    for (size_t i = 0; i < TIERS_POLICY_PARAMETERS_MAX; i++) {
        const struct tiers_policy_parameter *parameter = &tuning->parameters[i];
        CHECK(parameter->least <= parameter->usual && parameter->usual <= parameter->most);
        values[i] = parameter->usual;
    }
    struct policy *policy = tuning->create(1000, values);
    CHECK(policy != NULL);
    type->insert(policy, &node);
    CHECK(type->victim(policy) == &node);
    type->destroy(policy);
}

int main(void)
{
    const struct policy_type *s3fifo = tiers_policy_find("s3fifo");

    check_rules();
    CHECK(is_extra("fifo") && is_extra("lfu") && is_extra("lirs"));
    check_tuning(s3fifo, tiers_policy_tuning_of(s3fifo), "small");
    check_tuning(tiers_policy_find("fifo"), tiers_policy_tuning_exported, "parts");
    return 0;
}
