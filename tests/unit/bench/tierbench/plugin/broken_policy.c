/* An LRU policy as a shared library, with the defect that DEFECT in the environment names. Its name
 * is POLICY_NAME from there, or else that of its file. Defects that the linker sees are switches of
 * the compiler: UNEXPORTED and UNDEFINED. */
#include "tiers/policy.h"

#include <assert.h>
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct policy {
    struct policy_node ring;
    struct policy_node *removed;
};

static const char *defect = "";
static const char *defect_function = "";

static bool has(const char *name)
{
    return strcmp(defect, name) == 0;
}

/* ---- Defects that any function can have ---- */

static volatile int zero;
static int *volatile nowhere;

static int recurse(int depth) /* NOLINT(misc-no-recursion) */
{
    volatile char frame[256] = {0};

    return zero != 0 ? 0 : recurse(depth + 1) + frame[depth % 256];
}

static void *crash(void *argument)
{
    *nowhere = 1;
    return argument;
}

static void misbehave(const char *function)
{
    if (strcmp(function, defect_function) != 0) {
        return;
    }
    assert(!has("assert"));
    if (has("segv")) {
        crash(NULL);
    } else if (has("bus")) {
        zero = *(int *)mmap(NULL, 4096, PROT_READ, MAP_SHARED, memfd_create("empty", 0), 0);
    } else if (has("fpe")) {
        zero = getpid() / zero;
        raise(SIGFPE); /* Not every processor minds */
    } else if (has("ill")) {
        raise(SIGILL);
    } else if (has("trap")) {
        __builtin_trap();
    } else if (has("overflow")) {
        zero = recurse(0);
    } else if (has("exit")) {
        exit(0);
    } else if (has("thread_exit")) {
        /* AddressSanitizer must hear of frames that are left without a return. */
        void (*tell_sanitizer)(void) = dlsym(RTLD_DEFAULT, "__asan_handle_no_return");
        if (tell_sanitizer != NULL) {
            tell_sanitizer();
        }
        pthread_exit(NULL);
    } else if (has("sleep")) {
        pause();
    } else if (has("stop")) {
        /* The watchdog sees this call before and after the stop. */
        usleep(150000);
        raise(SIGSTOP);
        usleep(150000);
    } else if (has("crash_elsewhere")) {
        pthread_t thread;
        pthread_create(&thread, NULL, crash, NULL);
        pthread_join(thread, NULL);
    }
    while (has("loop")) {
    }
}

static void damage(const char *function, struct policy_node *node)
{
    misbehave(function);
    if (strcmp(function, defect_function) == 0) {
        node->size += has("size");
        node->key_hash += has("key_hash");
        node->list = has("list") ? !node->list : node->list;
    }
}

/* ---- The policy ---- */

static void link_first(struct policy *lru, struct policy_node *node)
{
    node->previous = &lru->ring;
    node->next = lru->ring.next;
    node->previous->next = node->next->previous = node;
}

static void take_out(struct policy_node *node)
{
    node->previous->next = node->next;
    node->next->previous = node->previous;
}

static struct policy *lru_create(uint64_t capacity)
{
    misbehave("create");
    struct policy *lru = has("create_null") ? NULL : calloc(1, sizeof(*lru));
    if (lru != NULL) {
        lru->ring.next = lru->ring.previous = &lru->ring;
    }
    return lru;
}

static void lru_destroy(struct policy *lru)
{
    misbehave("destroy");
    free(lru);
}

static void lru_insert(struct policy *lru, struct policy_node *node)
{
    link_first(lru, node);
    node->list = 1;
    damage("insert", node);
}

static void lru_hit(struct policy *lru, struct policy_node *node)
{
    take_out(node);
    link_first(lru, node);
    damage("hit", node);
}

static void lru_remove(struct policy *lru, struct policy_node *node, bool evicted)
{
    take_out(node);
    node->list = 0;
    lru->removed = node;
    damage("remove", node);
}

static struct policy_node *lru_victim(struct policy *lru)
{
    struct policy_node *node = lru->ring.previous;

    if (node == &lru->ring || has("victim_null")) {
        return NULL;
    }
    damage("victim", node);
    if (has("victim_removed") && lru->removed != NULL) {
        return lru->removed;
    }
    return has("victim_sentinel") ? &lru->ring : has("victim_wild") ? (void *)0xdead0 : node;
}

static void lru_prepare(struct policy *lru, uint64_t key_hash, uint32_t size)
{
    misbehave("prepare");
}

static bool lru_admits(const struct policy *lru, uint32_t size)
{
    misbehave("admits");
    return true;
}

static void lru_resize(struct policy *lru, uint64_t capacity)
{
    misbehave("resize");
}

#ifdef UNDEFINED
size_t nobody_defines_this(void);
#endif

static size_t lru_bytes(const struct policy *lru)
{
    misbehave("bytes");
#ifdef UNDEFINED
    return nobody_defines_this();
#else
    return has("bytes_negative") ? (size_t)-8 : sizeof(*lru);
#endif
}

struct policy_type broken_type = {.create = lru_create,
                                  .destroy = lru_destroy,
                                  .insert = lru_insert,
                                  .hit = lru_hit,
                                  .remove = lru_remove,
                                  .victim = lru_victim,
                                  .prepare = lru_prepare,
                                  .admits = lru_admits,
                                  .resize = lru_resize,
                                  .bytes = lru_bytes};

/* What TIERS_POLICY_EXPORT defines, but open to change. */
#ifdef UNEXPORTED
static
#endif
    struct tiers_policy_export tiers_policy_exported = {TIERS_POLICY_INTERFACE_VERSION,
                                                        &broken_type};

static const char *file_stem(void)
{
    static char stem[64];
    Dl_info library;

    dladdr(stem, &library);
    sscanf(strrchr(library.dli_fname, '/'), "/%63[^.]", stem);
    return stem;
}

/* DEFECT is NAME or NAME:FUNCTION. */
__attribute__((constructor)) static void choose_defect(void)
{
    static char name[32], function[32];

    if (getenv("DEFECT") != NULL) {
        sscanf(getenv("DEFECT"), "%31[^:]:%31s", name, function);
    }
    defect = name;
    defect_function = function;
    misbehave("constructor");
    tiers_policy_exported.interface_version += has("version");
    broken_type.name = has("name_null")                ? NULL
                       : has("name_wild")              ? (const char *)0xdead0
                       : getenv("POLICY_NAME") != NULL ? getenv("POLICY_NAME")
                                                       : file_stem();
#define MAY_LACK(member)                                                                           \
    broken_type.member = has("missing") && strcmp(function, #member) == 0 ? NULL : lru_##member
    MAY_LACK(create);
    MAY_LACK(destroy);
    MAY_LACK(insert);
    MAY_LACK(hit);
    MAY_LACK(remove);
    MAY_LACK(victim);
}
