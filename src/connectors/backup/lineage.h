// Are the backups in a store this site's past, or is the site theirs? A machine that starts from an old image of its card
// must not save over, or prune, what the site has saved since.
//
// Invariants
//   L1  From level 6, the site adopts a backup's number before any file has it (node/catalogue/backups.h).
//   L2  A site is *behind* a store that has a higher number of its own connector and cluster, or that connector's backup
//       of a cluster which has succeeded its own. So is a restored or recovered site, if its parent has saved there since
//       the state that it comes from. It then changes nothing there.
#ifndef SK_CONNECTORS_BACKUP_LINEAGE_H
#define SK_CONNECTORS_BACKUP_LINEAGE_H

#include "connectors/backup/archive.h"

typedef struct sk_backup_lineage {
    uint32_t epoch; // 0: the site is below level 6
    char ancestors[SK_BACKUP_ANCESTORS_SIZE];
    uint64_t adopted;
    char parent[SK_BACKUP_CLUSTER_DIGITS + 1]; // empty once this cluster has adopted a number
    uint64_t inherited;                        // the parent's highest number that this site's data has
    uint64_t position;                         // the position of the system space
    bool is_contested;                         // a second site lives, and the owner has not chosen yet
    bool is_behind;
} sk_backup_lineage;

// The newest backup with one prefix.
typedef struct sk_backup_tip {
    char name[SK_BACKUP_NAME_SIZE];
    size_t prefix_size;
    sk_backup_name parts;
    sk_backup_name oldest; // the oldest backup that is kept
} sk_backup_tip;

void sk_backup_tips_read(sk_slice lines, sk_ring *out);          // initializes `out`
sk_backup_origin sk_backup_tip_origin(const sk_backup_tip *tip); // the result points into `tip`

// Both ask the connector's node. After false, see the store's `why`.
bool sk_backup_lineage_judge(sk_backup_lineage *lineage, sk_store *store, sk_slice lines); // false also if it is behind
bool sk_backup_lineage_adopt(sk_backup_lineage *lineage, sk_store *store, uint64_t number);

#endif
