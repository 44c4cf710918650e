// A snapshot that is being written while another is sent or received. The rest of the writer is in snapshot.h.
#ifndef SK_STORE_SNAPSHOT_WRITE_H
#define SK_STORE_SNAPSHOT_WRITE_H

#include "store/snapshot.h"

// A later snapshot of the space is durable, and has removed the older ones that it saw. This one will remove itself.
void sk_snapshot_writer_outdate(sk_snapshot_writer *writer);
// It is taking the place of the space's last snapshot, whose name may already be gone or lead to the new file.
bool sk_snapshot_writer_is_replacing(const sk_snapshot_writer *writer);

#endif
