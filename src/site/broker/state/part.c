#include "redis/keyspace/collection.h"
#include "redis/part.h"
#include "redis/table.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/cause.h"
#include "site/broker/state/outage.h"
#include "site/broker/state/weight.h"

// Of MQTT GET: only + makes it pass topics that it does not return.
static bool is_long(const sk_keyspace *keyspace, const sk_request *request)
{
    sk_slice filter = request->argv[2];
    return filter.size && memchr(filter.data, '+', filter.size) &&
           sk_mqtt_table(keyspace)->count > SK_COLLECTION_STEPS_MAX;
}

// Of two concurrent retained messages from one client id, the one that the client said later counts. That need not be
// the later write: a node that is cut off publishes a will when it notices that the client has gone.
static const sk_sibling *winner_of(sk_slice key, const sk_register *reg)
{
    static const char retained[] = "#retained/";
    const sk_sibling *winner = sk_register_winner(reg);
    sk_mqtt_message best, other;
    if (reg->count < 2 || key.size < sizeof retained || memcmp(key.data, retained, sizeof retained - 1) != 0 ||
        !sk_mqtt_message_read(winner->value, &best) || !best.arrived_ms)
        return winner;
    for (const sk_sibling *one = reg->list; one < reg->list + reg->count; one++) {
        if (!sk_mqtt_message_read(one->value, &other) || other.publisher != best.publisher ||
            other.arrived_ms <= best.arrived_ms)
            continue;
        winner = one;
        best = other;
    }
    return winner;
}

static const char *const deleting[] = {"mqtt|kick", NULL};

const sk_part sk_part_broker = {.unfenced = true,
                                .deleting = deleting,
                                .takes_sender = sk_run_mqtt_publish,
                                .needs = "the broker's state",
                                .is_long = is_long,
                                .apply = sk_mqtt_apply,
                                .may_wait = sk_mqtt_entry_is_gathered,
                                .writers = sk_mqtt_entry_writers,
                                .weigh_entry = sk_mqtt_weigh_entry,
                                .weigh = sk_mqtt_weigh_command,
                                .weigh_due = sk_mqtt_weigh_due,
                                .gap = sk_mqtt_gap,
                                .outage = sk_mqtt_follow_outage,
                                .returns = sk_mqtt_note_return,
                                .cause_of = sk_mqtt_cause_of,
                                .advance = sk_mqtt_advance,
                                .deadline = sk_mqtt_next_deadline,
                                .winner = winner_of};
