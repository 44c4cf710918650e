// The decoders of chain, and a replica that is given the input as messages and as records. The input also changes one
// byte of a true block, which must then be refused with a reason.
#include "protocol/chain/replica.h"
#include "sim/base/stub_signer.h"
#include "test/support/fuzz.h"

static void step(const sk_protocol *chain, sk_replica *replica, sk_event event)
{
    sk_effects out = {0};
    event.now = SK_S;
    chain->step(replica, &event, &out);
    chain->check(replica);
    sk_effects_deinit(&out);
}

static void receive(const sk_protocol *chain, sk_replica *replica, enum sk_chain_kind kind, sk_slice bytes)
{
    sk_buffer message = {0};
    sk_chain_message_write(&message, &(sk_chain_message){.kind = kind, .bytes = bytes, .more = bytes});
    step(chain, replica,
         (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {.from = 2, .message = sk_buffer_slice(&message)}});
    sk_buffer_deinit(&message);
}

// Node 2 signs whatever body it is given.
static void mine(sk_trust trust, sk_slice body, sk_buffer *out)
{
    sk_signer signer = sim_stub_signer(2);
    sk_chain_header header = {.point.height = 1, .miner = 1, .body = sk_digest_of(body)};
    trust.signer = &signer;
    sk_chain_try(&header, sk_chain_target(&trust.terms), UINT64_MAX);
    sk_chain_header_sign(&trust, &header);
    sk_buffer_clear(out);
    sk_write_varint(out, SK_CHAIN_HEADER_SIZE + body.size);
    sk_chain_header_write(out, &header);
    sk_buffer_append_slice(out, body);
}

static void change_a_block(const sk_protocol *chain, sk_replica *replica, sk_trust trust, sk_slice input)
{
    sk_signer signer = sim_stub_signer(2);
    sk_buffer body = {0}, blocks = {0};
    sk_mining_facts facts;
    trust.signer = &signer;
    sk_chain_bundle_write(&body, &trust, &(sk_chain_bundle){.origin = 1, .number = 1, .requests = input});
    mine(trust, sk_buffer_slice(&body), &blocks);
    size_t at = blocks.size - 1 - (size_t)(input.data[0] << 8 | input.data[1]) % (SK_CHAIN_HEADER_SIZE + body.size);
    for (uint64_t tip = 0; tip < 2; tip++) {
        blocks.data[at] ^= input.data[2] | 1;
        receive(chain, replica, SK_CHAIN_BLOCKS, sk_buffer_slice(&blocks));
        chain->mining->facts(replica, &facts);
        SK_ASSERT(facts.tip == tip && facts.refused_why);
    }
    mine(trust, input, &blocks);
    receive(chain, replica, SK_CHAIN_BLOCKS, sk_buffer_slice(&blocks));
    sk_buffer_deinit(&body);
    sk_buffer_deinit(&blocks);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const sk_protocol *chain = sk_protocol_find("chain");
    sk_slice input = sk_slice_make(data, size);
    sk_signer signer = sim_stub_signer(1);
    sk_trust trust = {
        .signer = &signer,
        .domain = {{1}},
        .count = 2,
        .nodes = {1, 2},
        .keys = {signer.pair.public_key, sim_stub_signer(2).pair.public_key},
        .terms = {.power = {1, 1}, .power_total = 2, .confirmations = 4, .block_ms = 50, .power_min = 51}};
    sk_setup setup = {.self = 1, .trust = &trust, .limits.message_bytes_max = 512};
    sk_replica *replica = chain->open(&setup);
    sk_effects out = {0};
    chain->start(replica, SK_S, false, &out);
    step(chain, replica, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = 2, .up = true}});
    if (size >= 3 && size < SK_BUNDLE_COMMAND_MAX) change_a_block(chain, replica, trust, input);
    step(chain, replica, (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {.from = 2, .message = input}});
    for (unsigned kind = 1; kind < SK_CHAIN_KIND_END; kind++) receive(chain, replica, (enum sk_chain_kind)kind, input);
    chain->close(replica);

    sk_chain_state state;
    sk_chain_state_read(input, &state, &(sk_slice){0});
    replica = chain->open(&setup);
    chain->recover(replica, &(sk_record){.kind = SK_RECORD_ENTRY, .number = 1, .payload = input});
    chain->recover(replica, &(sk_record){.kind = SK_RECORD_STATE, .number = 2, .payload = input});
    chain->start(replica, SK_S, false, &out);
    chain->check(replica);
    chain->close(replica);
    sk_effects_deinit(&out);
    return 0;
}
