// The framing of a backup file. node/backup/export.h says what the records hold.
//
//   magic "SKEINBK1", then records: size u32, kind u8, that many bytes, CRC-32C u32
//
// Each CRC covers size, kind and bytes, and is seeded by the one before, so no record can be missing, repeated or
// moved. The last record is END.
#ifndef SK_WIRE_BACKUP_H
#define SK_WIRE_BACKUP_H

#include "base/bytes.h"

enum sk_backup_kind { SK_BACKUP_CLUSTER = 1, SK_BACKUP_SPACE, SK_BACKUP_IMAGE, SK_BACKUP_END };

// Appends a record, with the magic in front of CLUSTER. `chain` is 0 at first.
void sk_backup_append(sk_buffer *out, uint32_t *chain, enum sk_backup_kind kind, sk_slice bytes);
// The reverse: leaves only the bytes in `record`, and returns the kind. 0: that is not the next record.
enum sk_backup_kind sk_backup_unwrap(sk_slice *record, uint32_t *chain);
bool sk_backup_is(sk_slice file); // by its beginning

typedef struct sk_backup_source sk_backup_source;
struct sk_backup_source {
    // Appends `size` bytes from `offset` on, or fewer where the backup ends. False: they cannot be read.
    bool (*read)(sk_backup_source *source, uint64_t offset, size_t size, sk_buffer *out);
};

// It holds one record at a time.
typedef struct sk_backup_reader {
    sk_backup_source *source; // at first all else is zero
    uint64_t offset;          // of the next record
    uint32_t chain;
    enum sk_backup_kind kind; // of the current record
    sk_buffer bytes;
} sk_backup_reader;

// Moves to the next record. False: the file is damaged, cut short, or goes on after its END.
bool sk_backup_next(sk_backup_reader *reader);
void sk_backup_reader_deinit(sk_backup_reader *reader);
bool sk_backup_is_whole(sk_backup_source *source);

// Which spaces a backup has, by name. It always has the system space. Zeroed: all.
typedef struct sk_backup_choice {
    sk_slice only;
    sk_slice without; // separated by commas
} sk_backup_choice;

bool sk_backup_includes(sk_backup_choice choice, sk_slice name);

#endif
