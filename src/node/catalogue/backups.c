#include "node/catalogue/backups.h"

#include <stdio.h>
#include "base/level.h"
#include "base/words.h"
#include "node/catalogue/connectors.h"
#include "resp/number.h"
#include "wire/codec.h"
#include "wire/connectors.h"

static const char prefix[] = "backup/", disowned_key[] = "backups-disowned";
enum { KEY_SIZE = sizeof prefix + SK_CONNECTOR_NAME_MAX };

static sk_slice key_of(sk_slice connector, char room[KEY_SIZE])
{
    (void)snprintf(room, KEY_SIZE, "%s%.*s", prefix, (int)connector.size, (const char *)connector.data);
    return sk_slice_text(room);
}

uint64_t sk_backups_record(const sk_keyspace *keyspace, sk_slice connector, sk_slice *cluster)
{
    char room[KEY_SIZE];
    sk_value value;
    *cluster = sk_slice_text("");
    if (!sk_tree_get(&keyspace->keys, key_of(connector, room), &value) || value.bytes.size < sizeof(uint64_t)) return 0;
    sk_reader in = sk_reader_make(value.bytes);
    *cluster = sk_read_bytes(&in, value.bytes.size - sizeof(uint64_t));
    return sk_read_u64(&in);
}

uint64_t sk_backups_adopted(const sk_keyspace *keyspace, sk_slice connector, sk_slice cluster)
{
    sk_slice adopter;
    uint64_t number = sk_backups_record(keyspace, connector, &adopter);
    return sk_slice_equal(adopter, cluster) ? number : 0;
}

void sk_backups_forget(sk_keyspace *keyspace)
{
    sk_slice all[SK_CONNECTORS_MAX];
    char room[KEY_SIZE];
    for (size_t i = 0; i < sk_connectors_get(keyspace, all); i++)
        sk_keyspace_remove(keyspace, key_of(sk_connectors_field(all[i], "name"), room));
}

void sk_backups_write_disown(sk_buffer *out, uint64_t boot)
{
    sk_buffer bytes = {0};
    sk_write_u64(&bytes, boot);
    sk_command_encode(out, 3, (sk_slice[]){sk_slice_text("BACKUP"), sk_slice_text("DISOWN"), sk_buffer_slice(&bytes)});
    sk_buffer_deinit(&bytes);
}

static uint64_t read_boot(sk_slice bytes)
{
    sk_reader in = sk_reader_make(bytes);
    return sk_read_u64(&in);
}

bool sk_backups_are_disowned(const sk_keyspace *keyspace, uint64_t boot)
{
    sk_value value;
    return sk_tree_get(&keyspace->keys, sk_slice_text(disowned_key), &value) && read_boot(value.bytes) == boot;
}

static void put_record(sk_keyspace *keyspace, sk_slice connector, sk_slice cluster, uint64_t number)
{
    char room[KEY_SIZE];
    sk_buffer record = {0};
    sk_buffer_append_slice(&record, cluster);
    sk_write_u64(&record, number);
    sk_keyspace_put(keyspace, key_of(connector, room), (sk_value){.bytes = sk_buffer_slice(&record)});
    sk_buffer_deinit(&record);
}

// The records stay, so that a site which is recovered from this one is behind the backups too.
static void disown(sk_keyspace *keyspace, sk_slice boot)
{
    if (sk_backups_are_disowned(keyspace, read_boot(boot))) return;
    sk_slice name, cluster;
    for (uint64_t i = sk_tree_rank(&keyspace->keys, sk_slice_text(prefix));
         sk_tree_at(&keyspace->keys, i, &name, &(sk_value){0}) && sk_text_take(&name, prefix); i++) {
        if (sk_backups_record(keyspace, name, &cluster)) put_record(keyspace, name, cluster, 0);
    }
    sk_keyspace_put(keyspace, sk_slice_text(disowned_key), (sk_value){.bytes = boot});
}

bool sk_backups_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *out)
{
    enum { BOOT = 2, CONNECTOR = 2, NUMBER, CLUSTER, WORDS };
    sk_slice argv[WORDS];
    int64_t number = 0;
    int count = context->level < SK_LEVEL_6 ? 0 : sk_command_decode(command, argv, WORDS);
    bool adopts = count == WORDS && sk_number_parse(argv[NUMBER], &number);
    bool disowns = count == BOOT + 1 && sk_slice_equal_nocase(argv[1], "disown");
    if (!(adopts || disowns) || !sk_slice_equal_nocase(argv[0], "backup")) return false;
    keyspace->machine.ops->advance(&keyspace->machine, context->clock_ms);
    if (disowns) disown(keyspace, argv[BOOT]);
    else if ((uint64_t)number > sk_backups_adopted(keyspace, argv[CONNECTOR], argv[CLUSTER]))
        put_record(keyspace, argv[CONNECTOR], argv[CLUSTER], (uint64_t)number);
    sk_reply_simple(&(sk_reply){.out = out, .resp = context->resp}, "OK");
    return true;
}
