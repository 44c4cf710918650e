// Turns a backup into the directory of a new cluster of one, which other nodes then join.
//
// The cluster has a new id, so nodes of the old one never link to it. The node keeps its number. All other old numbers
// count as removed, and its own seat as passed on, so no write to a mergeable space gets a dot that an old node used.
//
// One space is in memory at a time. If it has history-max, its old samples go to files as they are read.
#ifndef SK_NODE_BACKUP_RESTORE_H
#define SK_NODE_BACKUP_RESTORE_H

#include "acl/user.h"
#include "node/members/ancestry.h"
#include "protocol/machine.h"
#include "store/identity.h"
#include "store/serial_disk.h"
#include "wire/backup.h"

typedef struct sk_restore {
    sk_backup_source *file;
    const char *only;      // the one space that gets its keys back; NULL: all
    sk_serial_disk *disk;  // holds no node. NULL: load every space as a check, and write nothing
    sk_cluster_id cluster; // random
    uint64_t mark;         // random, not 0
    sk_buffer *report;     // gets a table of the spaces; may be NULL
    bool is_brief;         // that table has only the spaces which the backup lacks, or which have a restore_note
    bool is_rehearsal;     // it gets no connectors, so it takes nothing from a site that still runs
    bool passes_over;      // the owner knows of newer backups, and wants this one
    // The new site succeeds the backup's, if that has level 6. This needs the `fork` that a run without a disk finds.
    bool succeeds;
    uint32_t successions_known; // of an earlier successor of the backup's site; 0: none
    // May change each space but the system's, once it is loaded. May be NULL.
    void (*amend)(struct sk_restore *restore, sk_machine *machine);
    // May change the users, and what the system space keeps of their logins. Says whether it has. May be NULL.
    bool (*amend_users)(struct sk_restore *restore, sk_user_table *users, sk_machine *system);
    sk_buffer *backup_connectors; // gets their definitions, each sized; may be NULL
    bool is_same_machine;         // as the one that had the backup's node, so its saved login goes on

    // What the backup says of itself.
    sk_cluster_id old_cluster;
    sk_member_table old_members;
    uint32_t node;
    uint64_t taken_ms;
    unsigned level;
    uint32_t epoch;
    sk_site_fork fork;
    bool has_succeeded;
    bool has_stubs; // skein recover made it, and its history is in the files of that directory
    struct {
        bool are_held;
        bool are_fresh; // it is a recovery; set by the caller
        uint64_t devices, rollouts, rules;
        sk_buffer *dropped; // gets a line for each MQTT command that is dropped; may be NULL
    } orders;               // noted by `amend`
} sk_restore;

// 0, SK_ECORRUPT, SK_EVERSION (an unknown protocol), SK_ENOENT (`only` is not in it), or the disk's error.
int sk_restore_run(sk_restore *restore);

#endif
