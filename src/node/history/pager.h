// Moves chunks from memory to files, once a space has more than its share of history-memory-max of them there.
//
//     choose extents --> read their pieces --> build runs --> write a file --> put stubs where nothing has changed
//
// A sweep over all series has up to four passes, and ends after the first that leaves little:
//
//     WHOLE    what lies between two cuts becomes one run, also if parts of it are in files. Nodes then cut alike
//     PIECES   the other chunks, but for the recent ones that rules and downsampling are going to read
//     TIGHT    those too. Each series' newest samples stay, since its next write needs them
//     ALL      those too, but only if they have outgrown a bound of their own. A series that is still written reads
//              them back, and one that has ended does not
#ifndef SK_NODE_HISTORY_PAGER_H
#define SK_NODE_HISTORY_PAGER_H

#include "node/history/cache.h"
#include "node/history/walk.h"

enum sk_pager_pass { SK_PASS_NONE, SK_PASS_WHOLE, SK_PASS_PIECES, SK_PASS_TIGHT, SK_PASS_ALL };

typedef struct sk_pager {
    sk_history_files *files;
    sk_history_cache *cache;
    sk_keyspace *keyspace;
    enum sk_pager_pass pass;
    sk_history_walk walk;
    uint64_t left;           // bytes of the chunks that this pass has left, and that a later one could take
    uint64_t newest;         // bytes of the chunks that it has left to the pass ALL
    uint64_t fixed;          // of keyspace->history.resident, what the last sweep could not take
    uint64_t counted_at;     // what that was when the space's share of the memory was last calculated
    uint64_t bytes_before;   // of all history, when the sweep began
    sk_buffer chosen, built; // of stubs with their keys
    size_t taken;            // bytes of the one that is being worked off
    sk_history_batch batch;
    bool holds; // `floor`, from writing a file until its stubs are in
    uint32_t floor;
    uint32_t failures;   // in a row
    bool lacked_room;    // the last of them
    uint64_t files_then; // their bytes at that one
    sk_ns retry_at;
} sk_pager;

void sk_pager_deinit(sk_pager *pager);
bool sk_pager_work(sk_pager *pager); // a slice; true: there is more to do at once
sk_ns sk_pager_deadline(const sk_pager *pager);
// It cannot write, and so many chunks wait that the node must take no more entries.
bool sk_pager_is_overflowing(const sk_pager *pager);
bool sk_pager_lacks_room(const sk_pager *pager); // it is half way there, and a full disk is why
// Applying a rehearsal would bring back the state that it began with, so stubs are put in only while there is none.
// True: stubs are waiting, so begin no other.
bool sk_pager_holds_back(const sk_pager *pager);

#endif
