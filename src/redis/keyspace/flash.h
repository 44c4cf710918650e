// What a key space asks of the node that keeps runs of its series in files (node/history/history.h). None of it is
// replicated state.
//
// A read that fails is noted here, and the reader goes on as if the run were empty. So whoever gives out a result
// compares `failures` before and after, and does not use a result for which it has grown.
#ifndef SK_REDIS_KEYSPACE_FLASH_H
#define SK_REDIS_KEYSPACE_FLASH_H

#include "base/bytes.h"

enum { SK_RUN_ID_SIZE = 16, SK_FLASH_ERROR_SIZE = 256 };

// The beginning of the SHA-256 of a run's bytes.
typedef struct sk_run_id {
    uint8_t bytes[SK_RUN_ID_SIZE];
} sk_run_id;

typedef struct sk_flash sk_flash;

typedef struct sk_flash_ops {
    // Waits for the disk, unless the run is cached. The bytes are borrowed until the next call. Empty: it failed.
    sk_slice (*read)(sk_flash *flash, const sk_run_id *id);
    // Whether the run is on its way into the cache. With `ask`, a read is begun if it is needed and there is room.
    bool (*is_coming)(sk_flash *flash, const sk_run_id *id, bool ask);
    // A reader would like to pause. False: it has not left the node's round since `*round`, so nothing can have come.
    bool (*pause)(sk_flash *flash, uint64_t *round);
    // A snapshot has a stub of this run.
    void (*mark)(sk_flash *flash, const sk_run_id *id);
    // Whether no holder of the space can read the run. Asked only with `skips_lost`.
    bool (*is_lost)(sk_flash *flash, const sk_run_id *id);
} sk_flash_ops;

typedef struct sk_flash_failures {
    uint64_t count;
    uint64_t first, last; // the times of the run that failed last
} sk_flash_failures;

// Marks are numbered by generation. Every run of a state has a mark of at least that state's *floor*, and runs whose
// marks are below all floors may be deleted. So whoever keeps an older state holds its floor.
struct sk_flash {
    const sk_flash_ops *ops;
    sk_flash_failures failures;
    bool skips_lost;                 // the present reader takes a lost run for empty, and for no failure
    uint32_t floor;                  // of the present state, and of the snapshot on disk
    sk_buffer holds;                 // floors, each with a count
    char error[SK_FLASH_ERROR_SIZE]; // room for those who return an error as text
};

// These take NULL.
void sk_flash_hold(sk_flash *flash, uint32_t floor);
void sk_flash_release(sk_flash *flash, uint32_t floor);
static inline uint64_t sk_flash_failure_count(const sk_flash *flash)
{
    return flash ? flash->failures.count : 0;
}

uint32_t sk_flash_lowest_floor(const sk_flash *flash);
// An error reply without the "-", in `room`.
const char *sk_flash_error(const sk_flash_failures *failures, char room[SK_FLASH_ERROR_SIZE]);

#endif
