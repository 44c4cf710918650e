// The identity of a data directory: written when it is founded, read at every start.
//
// Each directory has a *mark* of 64 random bits. It lets peers tell apart directories with the same node number: a
// replacement disk, a restored backup, a copy. The identity file records its own inode and birth time, which survive a
// rename but not a copy. If the birth differs (without a clock: either), or there is no mark, the directory draws a new mark before contacting any
// peer. An image of a whole disk cannot be detected this way.
//
// A backup that is copied over the directory leaves `identity` the file it was. So `boot` names its own file too: it is
// a new one after every start and stop, which the backup's contents do not name.
//
//   identity   magic, format version, node id, cluster id, mark, inode and birth time, founders and addresses, CRC-32C
//   boot       magic, version, last boot number, CRC. Replaced atomically at every start, before serving. If it is
//              damaged, the greatest boot number in the log is used, and with three or more nodes a new mark
//   stopped    magic, version, the log's last batch, CRC. Exists from a clean stop to the next start, which so notices
//              an older log that was put back without the files above
#ifndef SK_STORE_IDENTITY_H
#define SK_STORE_IDENTITY_H

#include "base/bytes.h"
#include "store/disk.h"
#include "wire/frame.h"

enum { SK_CLUSTER_ID_SIZE = 16, SK_ADDRESS_SIZE_MAX = 64, SK_FOUNDERS_MAX = 9, SK_FORMAT_VERSION = 1 };
enum { SK_IDENTITY_VERSION = 2 };         // 1: without mark and file
enum { SK_IDENTITY_VERSION_WITNESS = 3 }; // the layout of 2. Older programs must not open a witness's directory
enum { SK_IDENTITY_VERSION_LEVEL = 4 };   // with a pledged level
enum { SK_BOOT_COUNT_BITS = 8, SK_BOOT_RANDOM_BITS = 16 };
#define SK_BOOT_MAX (((uint64_t)1 << 56) - 1) // allows at least 2^32 starts; greater numbers are invalid

typedef struct sk_cluster_id {
    uint8_t bytes[SK_CLUSTER_ID_SIZE];
} sk_cluster_id;

typedef struct sk_founder {
    uint32_t id;
    char address[SK_ADDRESS_SIZE_MAX]; // host:port of its peer listener, for the first contact
} sk_founder;

typedef struct sk_identity {
    sk_cluster_id cluster;
    uint32_t node;
    bool witness;   // it keeps the system space and no other data, for life
    uint32_t level; // lower programs must not open the directory (node/members/level.h); 0: any may
    uint64_t mark;  // 0: it has none yet, or may be a copy
    uint32_t founder_count;
    sk_founder founders[SK_FOUNDERS_MAX];
    // A directory that joined a running cluster keeps the member table of that moment, and lists those members as
    // founders.
    uint32_t joined_size; // 0: it is a founder's
    uint8_t joined[SK_MEMBER_TABLE_SIZE_MAX];
    uint64_t boot;       // of this start, after sk_identity_boot
    uint64_t stopped_at; // the log's last batch at the clean stop before this start; 0: unknown
} sk_identity;

// Reads the identity. 0, SK_ENOENT (nobody founded this directory), SK_ECORRUPT, SK_EVERSION, SK_EIO.
int sk_identity_load(sk_disk *disk, sk_identity *out);
// The contents of the identity file, which is the file `which`.
void sk_identity_encode(sk_buffer *out, const sk_identity *identity, sk_disk_file which);
void sk_identity_encode_boot(sk_buffer *out, const sk_identity *identity, sk_disk_file which); // likewise
// Founds a directory. SK_EEXIST if it has an identity, whatever it is; then nothing is changed.
int sk_identity_found(sk_disk *disk, const sk_identity *identity);
// Read and replace an identity under any file name, without its mark. Errors as above.
int sk_identity_read(sk_disk *disk, const char *name, sk_identity *out);
int sk_identity_write(sk_disk *disk, const char *name, const sk_identity *identity);
// Durably gives the directory a mark if it has none. `random` must be real entropy. 0 or the disk's error.
int sk_identity_mark(sk_disk *disk, sk_identity *identity, uint64_t random);
// Sets identity->boot to a durable new number above the boot file's and `seen_max`. The step is random
// (SK_BOOT_RANDOM_BITS of `random`), so a restored copy does not repeat a number (R18). The lowest SK_BOOT_COUNT_BITS
// count up by one.
int sk_identity_boot(sk_disk *disk, sk_identity *identity, uint64_t seen_max, uint64_t random);
// Replaces `boot` by a new file with the same number, so that a backup taken during this run is recognised when it is
// copied back, and writes `stopped`. 0 or the disk's error.
int sk_identity_end_run(sk_disk *disk, uint64_t last_batch);
// Sets identity->stopped_at. A missing or damaged file says nothing.
void sk_identity_load_stop(sk_disk *disk, sk_identity *identity);
// Durably removes `stopped`, once the log has been compared with it. 0 or the disk's error.
int sk_identity_forget_stop(sk_disk *disk, sk_identity *identity);

#endif
