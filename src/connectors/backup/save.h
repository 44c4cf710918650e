// Makes one scheduled backup. A connector that was added below level 5 has the passphrase, and writes single files.
// Any other is *incremental*: it has only keys that were derived from the passphrase, and writes manifests and packs.
#ifndef SK_CONNECTORS_BACKUP_SAVE_H
#define SK_CONNECTORS_BACKUP_SAVE_H

#include "connectors/backup/lineage.h"
#include "connectors/backup/scrub.h"

// Begin with it zeroed, and set the store and prefix of both archives, and the scrub's period.
typedef struct sk_saver {
    sk_archive archive;
    sk_archive level5; // what it has saved before the site came to level 6; empty below that
    sk_backup_lineage lineage;
    sk_pack_scrub scrub;
    sk_backup_choice choice;
    bool is_incremental;
    bool keeps_passphrase; // skein connector set has named no new one
    sk_buffer passphrase;  // empty if the archive has its key
    // From sk_saver_look.
    sk_manifest_head newest; // zeroed if there is none
    bool is_whole;           // there is a newest backup, and none of its files is missing or seen to be short
    bool is_outdated;        // it has another passphrase or authority than the next will, or left out other spaces
    bool lacks_authority;    // although the site has TLS
    sk_buffer authority;     // in its box
    uint64_t authority_version;
} sk_saver;

// The parts of a kind's `check` and `prepare` that concern the passphrase.
bool sk_saver_check(sk_saver *saver, sk_connector *connector);
bool sk_saver_prepare(sk_saver *saver, sk_connector *connector, sk_server *admin);
void sk_saver_deinit(sk_saver *saver);
// A look does both. They are for an incremental saver, and give its archive its prefix of level 6 and its key.
void sk_saver_name_archive(sk_saver *saver, uint32_t epoch);
void sk_saver_derive_key(sk_saver *saver);

// After a failure of these, see the store's `why`.
bool sk_saver_list(sk_saver *saver); // lists the archives, and fails if the site is behind them
bool sk_saver_look(sk_saver *saver); // that, and judges the newest backup
// Right after a look:
uint64_t sk_saver_next_number(const sk_saver *saver);
bool sk_saver_may_lack(const sk_saver *saver); // whether it can save a partial backup
bool sk_saver_could_complete(sk_saver *saver); // whether a backup would lack nothing now
bool sk_saver_save(sk_saver *saver, sk_backup_name name);
bool sk_saver_prune(sk_saver *saver, size_t keep); // keeps so many complete backups, and as many partial ones

#endif
