// How cjson reads and writes in the run under way; the defaults are Redis's. A script may change them for itself.
#ifndef SK_SCRIPT_JSON_H
#define SK_SCRIPT_JSON_H

enum sk_json_invalid { SK_JSON_REFUSE, SK_JSON_KEEP, SK_JSON_NULL };

typedef struct sk_json_settings {
    int sparse_convert, sparse_ratio, sparse_safe;
    int encode_depth_max, decode_depth_max;
    int precision;
    int encode_invalid, decode_invalid; // for NaN and infinity: enum sk_json_invalid
} sk_json_settings;

#define SK_JSON_DEFAULTS                                                                                           \
    (sk_json_settings)                                                                                             \
    {                                                                                                              \
        .sparse_ratio = 2, .sparse_safe = 10, .encode_depth_max = 1000, .decode_depth_max = 1000, .precision = 14, \
        .encode_invalid = SK_JSON_REFUSE, .decode_invalid = SK_JSON_KEEP                                           \
    }

#endif
