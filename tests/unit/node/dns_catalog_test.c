/* The index for DNS queries: what it finds as the catalog changes, and how many comparisons of names
 * that takes. */
#include "lib/test.h"

#include "front/dns/records.h"
#include "lib/random.h"
#include "node/dns_catalog.h"

#include <malloc.h>
#include <stdio.h>
#include <string.h>

static size_t n_comparisons;

int compare_real(const char *a, const char *b) __asm__("__real_strcasecmp");
int compare_counted(const char *a, const char *b) __asm__("__wrap_strcasecmp");
int compare_counted(const char *a, const char *b)
{
    n_comparisons++;
    return compare_real(a, b);
}

static struct catalog catalog;
static struct dns_catalog names;
static struct dns_instance found[DNS_INSTANCES_MAX];

static int all_free(void **state)
{
    dns_catalog_free(&names);
    catalog_free(&catalog);
    return 0;
}

#define INDEX_TEST(name) TEST_WITH(name, NULL, all_free)

static void item_set(struct catalog_item item, bool exists)
{
    const struct catalog_item *copy = catalog_item_copy(&item);
    const struct catalog_item *old = catalog_shared_retain(catalog_find_same(&catalog, copy));
    assert_true(catalog_replace(&catalog, old, exists ? copy : NULL));
    catalog_shared_release(old);
    catalog_shared_release(copy);
}

static void node_set(const char *node, const char *address)
{
    item_set((struct catalog_item){CATALOG_NODE, node, .address = address}, true);
}

static void check_set(const char *node, const char *id, const char *service, uint64_t status)
{
    item_set((struct catalog_item){CATALOG_CHECK, node, id, .service = service, .status = status},
             true);
}

static void index_update(void)
{
    assert_true(dns_catalog_update(&names, catalog_copy(&catalog)));
}

static int find(struct dns_question question)
{
    question.subject = question.subject != 0 ? question.subject : DNS_SUBJECT_SERVICE;
    question.instances_max = question.instances_max != 0 ? question.instances_max : 32;
    return dns_catalog_find(&names, &question, NULL, found);
}

/* Adds hosts with an instance of three services. Only 40 instances of "sick" pass, 40 of "web" have
 * a tag, and all of "crowd" but the first share one address. */
static void hosts_add(unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        char node[32], address[32];
        snprintf(node, sizeof(node), "host%u.rack", i);
        snprintf(address, sizeof(address), "10.0.%u.%u", i / 256, i % 256);
        node_set(node, address);
        item_set(
            (struct catalog_item){CATALOG_SERVICE, node, "web", "web", .tags = {"a.b", i < 40}},
            true);
        item_set((struct catalog_item){CATALOG_SERVICE, node, "sick", .name = "sick"}, true);
        item_set((struct catalog_item){CATALOG_SERVICE, node, "crowd", "crowd",
                                       .address = i > 0 ? "::1" : "::2"},
                 true);
        check_set(node, "c", "sick", i < 40 ? CATALOG_PASSING : CATALOG_CRITICAL);
    }
    index_update();
}

INDEX_TEST(a_query_and_a_change_cost_little_more_among_ten_times_the_instances)
{
    static const struct {
        struct dns_question question;
        int least, most;
    } cases[] = {
        {{.name = "web", .type = ns_t_a}, 33, 33},
        {{.name = "web", .type = ns_t_aaaa}, 1, 1},
        {{.name = "web", .type = ns_t_srv}, 200, 2000},
        {{.name = "web", .tag = "a.b", .type = ns_t_srv}, 40, 40},
        {{.name = "web", .tag = "none", .type = ns_t_a}, 0, 0},
        {{.name = "web", .tag = "b", .is_suffix = true}, 1, 1},
        {{.name = "web", .tag = "none", .is_suffix = true}, 0, 0},
        {{.name = "sick", .type = ns_t_srv}, 40, 40},
        {{.name = "crowd", .type = ns_t_aaaa}, 2, 2},
        {{DNS_SUBJECT_NODE, "rack", .is_suffix = true}, 1, 1},
        {{DNS_SUBJECT_NODE, "none", .is_suffix = true}, 0, 0},
    };
    enum { CASES = sizeof(cases) / sizeof(cases[0]) };
    size_t costs[2][CASES + 1];

    for (size_t round = 0; round < 2; round++) {
        hosts_add(round == 0 ? 0 : 200, round == 0 ? 200 : 2000);
        for (size_t i = 0; i < CASES; i++) {
            n_comparisons = 0;
            assert_in_range(find(cases[i].question), cases[i].least, cases[i].most);
            costs[round][i] = n_comparisons;
        }
        check_set("host99.rack", "own", "", round == 0 ? CATALOG_WARNING : CATALOG_CRITICAL);
        n_comparisons = 0;
        index_update();
        costs[round][CASES] = n_comparisons;
    }
    assert_true(costs[0][0] > 0);
    for (size_t i = 0; i <= CASES; i++) {
        print_message("case %zu: %zu and %zu comparisons\n", i, costs[0][i], costs[1][i]);
        assert_true(costs[1][i] <= 2 * costs[0][i] + 20);
    }
}

INDEX_TEST(every_instance_gets_its_turn)
{
    static const uint16_t types[] = {ns_t_a, ns_t_srv};

    hosts_add(0, 100);
    for (size_t t = 0; t < 2; t++) {
        unsigned turns[100] = {0}, host;
        for (size_t query = 0; query < 1000; query++) {
            assert_true(find((struct dns_question){.name = "web", .type = types[t]}) > 32);
            for (size_t i = 0; i < 32; i++) {
                assert_int_equal(sscanf(found[i].node, "host%u", &host), 1);
                turns[host]++;
            }
        }
        for (host = 0; host < 100; host++) {
            assert_in_range(turns[host], 200, 440);
        }
    }
}

INDEX_TEST(an_instance_with_an_odd_address_is_left_out)
{
    static const char *const addresses[] = {"db.example", "a..b", "10.0.0.1:80", "a b", "."};

    node_set("n", "10.0.0.1");
    for (size_t i = 0; i < sizeof(addresses) / sizeof(addresses[0]); i++) {
        item_set((struct catalog_item){CATALOG_SERVICE, "n", addresses[i], "db",
                                       .address = addresses[i]},
                 true);
    }
    index_update();
    assert_int_equal(find((struct dns_question){.name = "db", .type = ns_t_srv}), 1);
    assert_string_equal(found[0].address, "db.example");
}

static void random_change(struct random *random)
{
    static const char *const nodes[] = {"n1", "N1", "n2", "n3", "n4", "n5", "n6", "n7"};
    static const char *const ids[] = {"", "i1", "i2", "i3"};
    static const char *const addresses[] = {"", "10.0.0.1", "10.0.0.2", "::1", "db.example"};
    const char *node = nodes[random_below(random, 8)];
    const bool exists = random_below(random, 3) > 0;

    if (catalog_find(&catalog, CATALOG_NODES, node, NULL) == NULL || random_below(random, 5) == 0) {
        node_set(node, addresses[1 + random_below(random, 4)]);
    } else if (random_below(random, 2) == 0) {
        item_set((struct catalog_item){CATALOG_SERVICE, node, ids[1 + random_below(random, 3)],
                                       random_below(random, 4) > 0 ? "web" : "db",
                                       addresses[random_below(random, 5)],
                                       .tags = {"x\0V1\0v1", random_below(random, 4)},
                                       .port = random_below(random, 60000), .weight_passing = 5,
                                       .weight_warning = 1},
                 exists);
    } else {
        item_set((struct catalog_item){CATALOG_CHECK, node, ids[1 + random_below(random, 2)],
                                       .service = ids[random_below(random, 4)],
                                       .status = random_below(random, 3)},
                 exists);
    }
}

/* Crosses the match off the instances that were found. `context` points to their number. */
static bool match_cross_off(void *context, const struct catalog_match *match)
{
    int *n = context;
    for (int i = 0; i < *n; i++) {
        if (strcmp(found[i].node, match->node->node) == 0 &&
            strcmp(found[i].node_address, match->node->address) == 0 &&
            strcmp(found[i].address, match->service->address) == 0 &&
            found[i].port == match->service->port &&
            found[i].weight == (match->status == CATALOG_PASSING ? 5 : 1)) {
            found[i] = found[--*n];
            return true;
        }
    }
    fail_msg("the index lacks %s on %s", match->service->id, match->node->node);
    return false;
}

INDEX_TEST(the_index_finds_what_a_walk_of_the_catalog_finds)
{
    struct random random;

    random_init(&random, random_seed());
    for (size_t round = 0; round < 5000; round++) {
        for (size_t n = 1 + random_below(&random, 6); n > 0; n--) {
            random_change(&random);
        }
        index_update();
        for (size_t n_tags = 0; n_tags < 2; n_tags++) {
            const struct catalog_query query = {CATALOG_OF_HEALTH, "web", .tags = {"v1", n_tags},
                                                .unwanted = 1u << CATALOG_CRITICAL};
            int n = find((struct dns_question){
                .name = "web", .tag = n_tags > 0 ? "v1" : NULL, .type = ns_t_srv});
            catalog_select(&catalog, &query, match_cross_off, &n);
            assert_int_equal(n, 0);
        }
    }
    catalog_free(&catalog);
    index_update();
    assert_null(names.groups);
}

/* A sanitizer has an allocator of its own, which mallinfo2() does not see. */
#ifndef TESTS_SANITIZED
INDEX_TEST(the_catalog_charges_for_all_memory_of_the_index)
{
    char node[64], address[254], tag[255];
    for (size_t at = 0; at < sizeof(address); at++) {
        address[at] = at % 2 == 0 ? 'a' : '.';
    }
    address[sizeof(address) - 1] = '\0';
    for (unsigned i = 0; i < 200; i++) {
        snprintf(node, sizeof(node), "a.b.c.host%u", i);
        node_set(node, address);
        for (size_t at = 0; at < sizeof(tag); at++) {
            tag[at] = at % 2 == 0 ? 'a' : '.';
        }
        tag[i] = '\0';
        item_set((struct catalog_item){CATALOG_SERVICE, node, "id", node, .tags = {tag, 1}}, true);
    }
    const size_t before = mallinfo2().uordblks;
    index_update();
    const size_t taken = mallinfo2().uordblks - before;
    print_message("catalog %zu, index %zu, charge %zu\n", (size_t)catalog.bytes, taken,
                  (size_t)catalog.dns_bytes);
    assert_in_range(taken, catalog.dns_bytes / 2, catalog.dns_bytes);
}
#endif
