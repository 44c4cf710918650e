#include "node/catalogue/backups.h"

#include <stdio.h>
#include "base/level.h"
#include "node/catalogue/connectors.h"
#include "resp/number.h"
#include "wire/codec.h"
#include "wire/connectors.h"

static const char prefix[] = "backup/";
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

bool sk_backups_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *out)
{
    enum { CONNECTOR = 2, NUMBER, CLUSTER, WORDS };
    sk_slice argv[WORDS];
    int64_t number;
    if (context->level < SK_LEVEL_6 || sk_command_decode(command, argv, WORDS) != WORDS ||
        !sk_slice_equal_nocase(argv[0], "backup") || !sk_number_parse(argv[NUMBER], &number))
        return false;
    keyspace->machine.ops->advance(&keyspace->machine, context->clock_ms);
    if ((uint64_t)number > sk_backups_adopted(keyspace, argv[CONNECTOR], argv[CLUSTER])) {
        char room[KEY_SIZE];
        sk_buffer record = {0};
        sk_buffer_append_slice(&record, argv[CLUSTER]);
        sk_write_u64(&record, (uint64_t)number);
        sk_keyspace_put(keyspace, key_of(argv[CONNECTOR], room), (sk_value){.bytes = sk_buffer_slice(&record)});
        sk_buffer_deinit(&record);
    }
    sk_reply_simple(&(sk_reply){.out = out, .resp = context->resp}, "OK");
    return true;
}
