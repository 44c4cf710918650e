// Times for samples that have brought none. A series holds one sample a millisecond, and readings that arrive together
// must not replace each other. So such a sample gets the first free time from its arrival on, and a burst that is
// stored late stays before the readings that came after it.
//
// Below level 5, and in a mergeable space, one whose time is taken goes behind the newest sample if that is near.
//
// In a mergeable space, nodes that write one series at once do not see each other. Each therefore keeps to its own
// remainder of a step, which all moves preserve.
#ifndef SK_SITE_SERIES_STATE_FREE_TIME_H
#define SK_SITE_SERIES_STATE_FREE_TIME_H

#include "site/series/format/batch.h"
#include "site/series/state/writer.h"

// They decide outcomes. A sample that has used up its tries, or its command's, goes behind the newest. From level 6
// on, in an ordered space, it goes to the end of the run of taken times, so that it outranks no later reading.
enum { SK_FREE_TIME_NEAR_MS = 2000, SK_FREE_TIME_TRIES = 8192, SK_FREE_TIME_COMMAND_TRIES = 256 * 1024 };

// For the samples of one command. Begin with zeros.
typedef struct sk_free_times {
    sk_batch_timing timing;
    uint64_t asked, next; // of the sample before, so that many of one time need one search
    uint64_t tries;
} sk_free_times;

static inline void sk_free_times_next_batch(sk_free_times *times, sk_batch_timing timing)
{
    *times = (sk_free_times){.timing = timing, .tries = times->tries};
}

// In an ordered space: the time with which to put the sample.
uint64_t sk_free_time(sk_free_times *times, sk_series_writer *writer, uint64_t time);
// In a mergeable one, whose series also has `unwritten`, in order. False: the sample is a repeat.
bool sk_free_time_merged(sk_free_times *times, const sk_series_store *store, sk_slice key, const sk_sample *unwritten,
                         size_t count, sk_sample *sample);

#endif
