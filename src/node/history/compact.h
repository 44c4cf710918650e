// Copies the runs that are in use out of files that are half dead, damaged or small, so that those can be deleted.
#ifndef SK_NODE_HISTORY_COMPACT_H
#define SK_NODE_HISTORY_COMPACT_H

#include "node/history/cache.h"

typedef struct sk_compactor {
    sk_history_files *files;
    sk_history_cache *cache;
    bool active;
    uint32_t number, index; // the next run to copy
    bool asked;             // the runs from there on have been asked of the disk
    sk_history_batch batch;
    sk_ns retry_at;
} sk_compactor;

void sk_compactor_choose(sk_compactor *compactor); // after a survey
bool sk_compactor_work(sk_compactor *compactor);   // a slice; true: there is more to do at once
// The free bytes that a disk with `room` would have if the runs that are not named were shed. A file that keeps a run
// counts only if it is half dead, and the disk has room to copy it.
uint64_t sk_compactor_room_after_shedding(const sk_history_files *files, uint64_t room);

#endif
