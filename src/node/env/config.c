#include "node/env/config.h"

void sk_node_config_default(sk_node_config *config)
{
    *config = (sk_node_config){
        .protocol = sk_protocol_find(SK_PROTOCOL_DEFAULT),
        .timing = {.heartbeat_active = 100 * SK_MS,
                   .heartbeat_idle = 1 * SK_S,
                   .election_min = 300 * SK_MS,
                   .election_max = 2 * SK_S},
        .lease = {.length = 0, .drift_ppm = 1000},
        .limits = {.window_bytes_max = 16 * 1024 * 1024,
                   .message_bytes_max = 1024 * 1024,
                   .inflight_bytes_max = 4 * 1024 * 1024,
                   .inflight_count_max = 256,
                   .pending_max = 32 * 1024,
                   .log_entries_max = 1000 * 1000,
                   .log_bytes_max = 48 * 1024 * 1024},
        .detector = &sk_detect_swim,
        .leadership = {.priority = 50,
                       .battery_low = 300,
                       .battery_critical = 100,
                       .voters_min = 3,
                       .dwell = 60 * SK_S,
                       .risk_horizon = 3600 * SK_S,
                       .lazy_interval = 1 * SK_S,
                       .drain_timeout = 2 * SK_S},
        .mqtt = {.id_range = 32768,
                 .window = 1024,
                 .subscriptions_max = 16384,
                 .steps_max = 256 * 1024,
                 .packet_size_max = 8 * 1024 * 1024,
                 .progress_interval = 5 * SK_S,
                 .save_interval = 60 * SK_S},
        .wal = {.segment_size = 8 * 1024 * 1024, .size_max = 96 * 1024 * 1024, .block_size = 4096},
        .gather_from = SK_MS,
        .seat_timeout = 10 * SK_S,
        .history_memory_max = 16 * 1024 * 1024,
        .request_timeout = 2 * SK_S,
        .scrub_interval = 24 * 3600 * SK_S,
        .request_size_max = 64 * 1024 * 1024,
        .client_output_max = 256 * 1024 * 1024,
        .client_pending_max = 1024,
        .reply_size_max = 64 * 1024 * 1024,
        .turn_work_max = 8 * 1024,
        .clients_memory_max = 1024 * 1024 * 1024,
        .rules_memory = 1024 * 1024 * 1024,
        .password_rounds = 100 * 1000,
        .acl_log_max = 128,
        .clients_max = 10000,
        .origin_pending_max = 8 * 1024,
        .origin_bytes_max = 4 * 1024 * 1024,
        .snapshot_inflight_max = 512 * 1024,
        .peer_output_max = 64 * 1024 * 1024,
        .compression_threshold = 256,
        .send_chunk = SK_SEND_CHUNK,
    };
}

void sk_node_config_witness(sk_node_config *config)
{
    config->wal.segment_size = 64 * 1024;
    config->wal.size_max = 256 * 1024;
    config->limits.log_bytes_max = config->limits.window_bytes_max = 64 * 1024;
}
