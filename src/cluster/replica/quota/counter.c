/* Lists the keys under each quota's prefix in the background, one page at a time, so that the
 * ledger can count them. The "ledger" holds the usage of each quota in an "account". See counter.h.
 * The engine's reader does not wake the Raft loop, so the counter polls it at growing intervals. */
#include "cluster/replica/quota/counter.h"

#define PAGE_KEYS      8192
#define PAGE_BYTES     (1u << 20)
#define PAUSE_FACTOR   3
#define PAUSE_MS_MAX   1000
#define AFTER_ERROR_MS 200

/* Callback for a page of keys that has been read. Passes the page to the ledger, and schedules the
 * next one after a pause. After a failure the page is read again. But if the key index is damaged,
 * the counting for this quota ends with the keys found so far. */
static void page_done(struct tiers_range *page, int status)
{
    struct quota_counter *counter = page->owner;
    const uint64_t full_ms = PAUSE_FACTOR * (counter->now_ms - counter->began_ms);
    const uint64_t pause_ms = status != 0  ? AFTER_ERROR_MS
                              : page->more ? full_ms
                                           : full_ms * page->n / PAGE_KEYS;
    static const struct tiers_range last = {.position.index = UINT64_MAX};
    ledger_page_end(counter->ledger, status == 0 ? page : status == TIERS_CORRUPT ? &last : NULL);
    counter->ledger = NULL;
    counter->due_ms = counter->now_ms + (pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX);
}

/* Asks the engine for counter->page, opening the reader on first use. Returns 0 or a TIERS_ code.
 */
static int request_page(struct quota_counter *counter, struct tiers *tiers)
{
    if (counter->reader == NULL) {
        const int error = tiers_reader_open(tiers, &counter->reader);
        if (error != 0) {
            return error;
        }
    }
    return tiers_reader_range(counter->reader, &counter->page);
}

/* Starts reading a page for the next account that is not counted yet. The accounts take turns. */
static void page_begin(struct quota_counter *counter, struct tiers *tiers, struct ledger *ledger)
{
    do {
        counter->place = (counter->place + 1) % (2 * ledger->n);
    } while (ledger->accounts[counter->place].is_counted ||
             ledger->accounts[counter->place].is_dormant);
    counter->page = (struct tiers_range){.space = TIERS_SPACE_USER,
                                         .keys_max = PAGE_KEYS,
                                         .bytes_max = PAGE_BYTES,
                                         .done = page_done,
                                         .owner = counter};
    counter->ledger = ledger;
    counter->began_ms = counter->now_ms;
    ledger_page_begin(ledger, &ledger->accounts[counter->place], &counter->page, counter->end);
    const int error = request_page(counter, tiers);
    if (error != 0) {
        page_done(&counter->page, error);
    }
}

void quota_counter_turn(struct quota_counter *counter, struct tiers *tiers, struct ledger *ledger,
                        uint64_t now_ms)
{
    counter->now_ms = now_ms;
    if (counter->reader != NULL) {
        /* Poll even if no page is being read, because cancelled pages must be completed too. */
        tiers_reader_complete(counter->reader);
    }
    if (ledger->n_uncounted == 0) {
        counter->due_ms = 0;
    } else if (counter->ledger == NULL && now_ms >= counter->due_ms) {
        page_begin(counter, tiers, ledger);
    }
    if (counter->ledger != NULL) {
        counter->due_ms = now_ms + 1 + (now_ms - counter->began_ms) / 4;
    }
}

void quota_counter_cancel(struct quota_counter *counter)
{
    if (counter->ledger != NULL) {
        tiers_reader_range_cancel(counter->reader, &counter->page);
        ledger_page_end(counter->ledger, NULL);
        counter->ledger = NULL;
    }
    counter->due_ms = 0;
}

void quota_counter_close(struct quota_counter *counter)
{
    quota_counter_cancel(counter);
    if (counter->reader != NULL) {
        tiers_reader_close(counter->reader);
    }
}
