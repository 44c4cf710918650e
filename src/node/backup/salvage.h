// For a cluster that has lost its majority: brings a node that was only opened, and never ran, to the end of its log.
//
// A node does not know which of its last entries were committed, and any of them may have been acknowledged. So all are
// applied, as a new leader would. Afterwards the node is good only for a backup (export.h).
#ifndef SK_NODE_BACKUP_SALVAGE_H
#define SK_NODE_BACKUP_SALVAGE_H

#include "node/engine/engine.h"
#include "store/serial_disk.h"

// `disk` is the node's. Appends a line to `warnings` for each space that is known to have lost data.
void sk_salvage(sk_engines *engines, sk_serial_disk *disk, sk_buffer *warnings);

#endif
