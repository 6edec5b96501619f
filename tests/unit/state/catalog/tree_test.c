/* The tree beside a model, and its copies in the hands of other threads. */
#include "state/catalog/registry.h"

#include "lib/random.h"
#include "lib/test.h"

#include <pthread.h>
#include <stdio.h>

#define KEYS 200

static struct catalog_key by_node(const void *value)
{
    const struct catalog_item *item = value;
    return (struct catalog_key){.texts = {item->node}};
}

/* Version 0 removes the key. */
static void key_set(struct catalog_tree **tree, unsigned key, uint64_t version)
{
    char name[16];
    snprintf(name, sizeof(name), "%06u", key);
    const struct catalog_item *item =
        catalog_item_copy(&(struct catalog_item){.node = name, .modified = version});
    assert_true((version != 0 ? catalog_tree_put : catalog_tree_remove)(tree, by_node, item));
    catalog_shared_release(item);
}

struct model {
    struct catalog_tree *tree;
    uint64_t versions[KEYS];
};

static void model_end(struct model *model)
{
    struct catalog_cursor cursor;
    catalog_tree_seek(model->tree, by_node, (struct catalog_key){0}, &cursor);
    for (size_t i = 0; i < KEYS; i++) {
        if (model->versions[i] != 0) {
            const struct catalog_item *item = catalog_next(&cursor);
            assert_non_null(item);
            assert_int_equal(item->modified, model->versions[i]);
        }
    }
    assert_null(catalog_next(&cursor));
    catalog_tree_release(model->tree);
}

TEST(no_change_shows_in_another_copy)
{
    struct random random = random_new();
    struct model models[4] = {0};
    for (uint64_t i = 1; i < 20000; i++) {
        struct model *model = &models[random_below(&random, 4)];
        const unsigned key = (unsigned)random_below(&random, KEYS);
        model->versions[key] = random_below(&random, 2) * i;
        key_set(&model->tree, key, model->versions[key]);
        struct model *other = &models[random_below(&random, 4)];
        if (i % 20 == 0 && other != model) {
            model_end(other);
            *other = *model;
            catalog_tree_retain(other->tree);
        }
    }
    for (size_t i = 0; i < 4; i++) {
        model_end(&models[i]);
    }
}

TEST(sorted_keys_leave_the_tree_low)
{
    struct catalog_tree *tree = NULL;
    struct catalog_cursor cursor;
    for (unsigned key = 4095; key > 0; key--) {
        key_set(&tree, key, 1);
    }
    catalog_tree_seek(tree, by_node, (struct catalog_key){0}, &cursor);
    assert_int_equal(cursor.n, 12);
    catalog_tree_release(tree);
}

#define REVISIONS 2000

/* Returns NULL if each catalog was that of its revision, and no older than the stamp. */
static void *catalogs_read(void *registry)
{
    for (uint64_t revision = 0; revision < REVISIONS;) {
        struct catalog catalog;
        struct catalog_cursor cursor;
        const uint64_t stamp = catalog_registry_stamp(registry, 7);
        uint64_t newest = 0;
        revision = catalog_registry_read(registry, &catalog);
        catalog_seek(&catalog, CATALOG_NODES, NULL, NULL, &cursor);
        for (const struct catalog_item *item; (item = catalog_next(&cursor)) != NULL;) {
            newest = item->modified > newest ? item->modified : newest;
        }
        catalog_free(&catalog);
        if (newest != revision || stamp > revision) {
            return registry;
        }
    }
    return NULL;
}

TEST(a_reader_has_the_catalog_of_one_revision)
{
    struct catalog_registry *registry = catalog_registry_new(0);
    struct catalog catalog = {0};
    pthread_t reader;
    void *failure;
    assert_int_equal(pthread_create(&reader, NULL, catalogs_read, registry), 0);
    for (unsigned revision = 1; revision <= REVISIONS; revision++) {
        key_set(&catalog.trees[CATALOG_NODES], revision * 37 % KEYS, revision);
        const struct catalog copy = catalog_copy(&catalog);
        catalog_registry_touch(registry, 7);
        catalog_registry_publish(registry, &copy, revision);
    }
    pthread_join(reader, &failure);
    assert_null(failure);
    assert_int_equal(catalog_registry_stamp(registry, 7), REVISIONS);
    assert_int_equal(catalog_registry_stamp(registry, 8), 0);
    catalog_free(&catalog);
    catalog_registry_free(registry);
}
