/* A small table of vacancies: key ranges that are known to have only deleted keys, so that lists
 * (range scans) can skip them. A list *notes* a vacancy by calling vacancies_note. vacancies.h
 * explains how the table stays correct while keys are created. */
#include "reader/vacancies.h"

#include "base/key.h"

static int bound_compare(const struct vacancy_bound *bound, struct tiers_key key)
{
    return key_compare(bound->bytes, bound->len, key.bytes, key.len);
}

static void bound_set(struct vacancy_bound *bound, struct tiers_key key)
{
    bound->len = key.len;
    if (key.len > 0) {
        memmove(bound->bytes, key.bytes, key.len);
    }
}

static bool is_watched(const struct vacancy *vacancy, struct tiers_key key)
{
    return vacancy->limit.len == 0 || bound_compare(&vacancy->limit, key) > 0;
}

/* Returns the index of the vacancy that contains the key or ends at it, or vacancies->n if there is
 * none. */
static size_t vacancy_find(const struct vacancies *vacancies, enum tiers_space space,
                           struct tiers_key key)
{
    size_t i = 0;
    while (i < vacancies->n &&
           (vacancies->all[i].space != space || bound_compare(&vacancies->all[i].from, key) > 0 ||
            bound_compare(&vacancies->all[i].until, key) < 0)) {
        i++;
    }
    return i;
}

void vacancies_pass(const struct vacancies *vacancies, enum tiers_space space,
                    struct tiers_key from, struct vacancy_start *ret_start)
{
    const size_t i = vacancy_find(vacancies, space, from);
    ret_start->serial = vacancies->serial;
    ret_start->key = from;
    if (i < vacancies->n) {
        const struct vacancy_bound *until = &vacancies->all[i].until;
        ret_start->key =
            (struct tiers_key){memcpy(ret_start->buffer, until->bytes, until->len), until->len};
    }
}

/* Returns an unused element of the table. If the table is full, returns the least recently noted
 * vacancy for reuse. */
static struct vacancy *vacancy_take(struct vacancies *vacancies)
{
    struct vacancy *oldest = vacancies->all;
    if (vacancies->n < VACANCIES_MAX) {
        return &vacancies->all[vacancies->n++];
    }
    for (struct vacancy *other = oldest + 1; other < vacancies->all + VACANCIES_MAX; other++) {
        oldest = other->noted < oldest->noted ? other : oldest;
    }
    return oldest;
}

void vacancies_note(struct vacancies *vacancies, enum tiers_space space, struct tiers_key from,
                    struct tiers_key to, const struct vacancy_start *start, struct tiers_key first)
{
    const size_t i = vacancy_find(vacancies, space, from);
    struct vacancy *vacancy = i < vacancies->n ? &vacancies->all[i] : NULL;
    if (vacancy == NULL) {
        vacancy = vacancy_take(vacancies);
        vacancy->space = space;
        bound_set(&vacancy->from, from);
        bound_set(&vacancy->until, from);
    } else if (vacancy->noted > start->serial) {
        /* Ignore the caller's result, because another list has noted this vacancy after the caller
         * took its snapshot. That note has reset `limit`, which tracks the lowest newly created
         * key. So a key created between the snapshot and that note would be overlooked. */
        return;
    } else if (!is_watched(vacancy, first)) {
        vacancy->until = vacancy->limit;
    } else if (bound_compare(&vacancy->until, first) < 0) {
        bound_set(&vacancy->until, first);
    }
    const bool ends_within = to.len > 0 && bound_compare(&vacancy->until, to) > 0;
    bound_set(&vacancy->limit,
              ends_within ? (struct tiers_key){vacancy->until.bytes, vacancy->until.len} : to);
    vacancy->noted = ++vacancies->serial;
}

void vacancies_fill(struct vacancies *vacancies, enum tiers_space space, struct tiers_key created)
{
    for (size_t i = 0; i < vacancies->n; i++) {
        struct vacancy *vacancy = &vacancies->all[i];
        if (vacancy->space == space && is_watched(vacancy, created) &&
            bound_compare(&vacancy->from, created) <= 0) {
            bound_set(&vacancy->limit, created);
            if (bound_compare(&vacancy->until, created) > 0) {
                bound_set(&vacancy->until, created);
            }
        }
    }
}
