// The files of one space's history on this node, and the index of their runs. A run is found by its id alone, so the
// same snapshot is valid on every node that has its runs, and runs move between files without a change of the state.
//
// Invariants:
//   F1  The index has a run only once its file is durable under its final name.
//   F2  Of several copies of a run the index has the newest. The others are `replaced`, as is a run that was shed.
//   F3  A file is deleted only if each of its runs is replaced, or marked below the lowest floor (flash.h).
#ifndef SK_NODE_HISTORY_FILES_H
#define SK_NODE_HISTORY_FILES_H

#include "node/space/space.h"
#include "redis/keyspace/flash.h"
#include "store/history_format.h"

typedef struct sk_history_file sk_history_file;

// There is one for every few thousand samples of all the years, so it has nothing that can be derived.
typedef struct sk_run {
    sk_run_id id;
    struct sk_run *next;  // in its bucket
    uint32_t offset, crc; // of its record
    uint32_t mark;
    uint16_t index; // in its file
    bool replaced : 1;
    bool is_unclaimed : 1; // it came for a peer's snapshot that has not been taken yet, so no stub here names it
    bool is_named : 1;     // by the snapshot that is being received
    bool bad : 1;          // the last attempt to read it failed
} sk_run;

struct sk_history_file {
    sk_list link;
    uint32_t number, size;
    uint32_t live, copyable; // bytes of the runs that are in use, and of those that are not bad; by the last survey
    bool damaged;            // somewhere, so its runs should move
    bool moving;             // compact.h has chosen it
    uint32_t count;          // 0: its head cannot be read
    sk_run runs[];
};

typedef struct sk_history_files {
    sk_flash flash;
    sk_env *env;
    sk_space *space;
    sk_list list; // of sk_history_file, ascending
    uint64_t count, bytes;
    uint32_t next_number;
    sk_run **buckets;
    size_t bucket_count, run_count; // the first is 0 or a power of two
    uint32_t generation;            // of the marks that are made now
    bool changed;                   // since the last survey
    bool suspect;                   // a run that may be in use is missing or bad
    bool closing;                   // the space is dropped: every file is to go
    bool has_folder;
    bool wants_room;   // a file has found none; for the engine, which resets it
    uint64_t room;     // for this history on the disk (disk_bound.h); 0: unknown
    uint64_t reserved; // free bytes that new runs must leave to the log and to snapshots
    uint32_t rivals;   // other spaces that share history-memory-max
    unsigned requests; // of the whole room, at the disk
    sk_disk_request unlink;
    bool unlinking;
    uint64_t written_bytes, damaged_count; // since the start
} sk_history_files;

void sk_history_files_init(sk_history_files *files, sk_space *space);
void sk_history_files_deinit(sk_history_files *files);
// At the start: reads the heads, and removes unfinished files. 0 or the disk's error.
int sk_history_files_load(sk_history_files *files);
// At the start too: removes the files of the spaces that `is_dropped` names.
void sk_history_sweep(sk_disk *disk, bool (*is_dropped)(const void *context, uint32_t space), const void *context);
// The space's part of history-memory-max, which all that hold samples in memory share. As of the last recount.
uint64_t sk_history_budget(const sk_history_files *files);
void sk_history_recount(sk_history_files *files);
size_t sk_history_file_size(const sk_history_files *files); // from which a batch is full
bool sk_history_is_cramped(
    const sk_history_files *files); // they have outgrown `room`, so even a little garbage must go

sk_run *sk_history_find(const sk_history_files *files, const sk_run_id *id);           // NULL: no file has it
bool sk_history_has(const sk_history_files *files, const sk_run_id *id);               // and it is not bad
sk_history_file *sk_history_file_from(const sk_history_files *files, uint32_t number); // the first; NULL: none
sk_history_file *sk_run_file(const sk_run *run);
uint32_t sk_run_size(const sk_run *run); // of its record
bool sk_run_is_live(const sk_run *run, uint32_t floor);
// What came of reading a run's record. True: it is intact.
bool sk_run_judge(sk_history_files *files, sk_run *run, int64_t result, sk_slice record);
sk_run_id sk_run_id_of(sk_slice run);

// Every request of this room goes through these two. `done` begins with the second.
void sk_history_submit(sk_history_files *files, sk_disk_request *request);
void sk_history_completed(sk_history_files *files);

// Sets each file's `live` and `copyable`. A file without a head counts as live if `keep_unknown`.
void sk_history_survey(sk_history_files *files, bool keep_unknown);
void sk_history_delete_next(sk_history_files *files); // one that the survey found dead, unless one is being deleted

// Ends the state `is_unclaimed` of all runs. Unless they are `claimed`, they lose their marks.
void sk_history_settle_unclaimed(sk_history_files *files, bool claimed);
void sk_history_clear_names(sk_history_files *files); // ends the state `is_named` of all runs
// Takes all runs that are not named out of the index, whatever their marks. Returns how many they were.
size_t sk_history_shed_unnamed(sk_history_files *files);

// ---- Writing a file ----

// Zeroed: empty. It is filled, written, and cleared.
typedef struct sk_history_batch {
    enum { SK_BATCH_FILLING, SK_BATCH_WRITING, SK_BATCH_WRITTEN, SK_BATCH_FAILED } state;
    sk_buffer head, records;
    uint32_t count;
    bool copies;          // of runs that are in the index, which keep their marks
    bool is_unclaimed;    // see sk_run
    bool is_for_snapshot; // of a peer, which is on the disk already and will free ours
    int error;
    // While it is written:
    sk_history_files *files;
    sk_disk_request request;
    uint32_t number;
    int step, handle;
} sk_history_batch;

void sk_history_batch_add(sk_history_batch *batch, const sk_run_id *id, size_t from); // records from `from` on are it
bool sk_history_batch_is_full(const sk_history_files *files, const sk_history_batch *batch);
void sk_history_batch_write(sk_history_files *files, sk_history_batch *batch); // not empty. Then the index has its runs
void sk_history_batch_clear(sk_history_batch *batch); // not while it is written, unless the disk is gone

#endif
