/* Reports a random sample of a reader's reads to a callback, the observer
 * (include/tiers/observer.h). The sample has its own random number generator, so that observing
 * does not change the placement of values. */
#include "reader/private.h"

void tiers_reader_observe(struct tiers_reader *reader, tiers_observer *observer, void *context)
{
    reader->observer.tell = observer;
    reader->observer.context = context;
    reader->observer.random = ~reader->sample;
}

void tiers_reader_observe_absent(struct tiers_reader *reader, tiers_observer *observer)
{
    reader->observer.tell_absent = observer;
}

bool tiers_reader_observer_draw(struct tiers_reader *reader)
{
    return reader_observer_draw(reader, TIERS_OBSERVED_SHARE);
}

void tiers_reader_observer_tell(struct tiers_reader *reader, const struct tiers_observed *read)
{
    reader->observer.tell(reader->observer.context, read);
}
