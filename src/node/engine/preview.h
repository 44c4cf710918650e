// Makes room for a peer's snapshot on a disk that is full of outdated history.
//
// Only the snapshot says which runs are outdated. So one that does not fit is sent twice. The first time it is only
// read, and the runs that it does not name are shed (history/history.h). The second time it is stored.
#ifndef SK_NODE_ENGINE_PREVIEW_H
#define SK_NODE_ENGINE_PREVIEW_H

#include "node/engine/engine.h"

typedef struct sk_preview sk_preview;

// NULL: the file fits as it is, or would not even fit in place of the whole history.
sk_preview *sk_preview_open(sk_engine *engine, const sk_snapshot_info *info);
void sk_preview_close(sk_preview *preview); // `preview` may be NULL

uint64_t sk_preview_offset(const sk_preview *preview);
int sk_preview_add(sk_preview *preview, sk_slice bytes); // adds the snapshot's next bytes; errors come from the parser
// Call it after the last bytes. SK_EAGAIN: files are being deleted. SK_ENOSPC: too little is outdated; nothing was shed.
int sk_preview_make_room(sk_preview *preview);

#endif
