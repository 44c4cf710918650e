#include "redis/keyspace/image.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/list.h"
#include "redis/keyspace/data.h"
#include "redis/keyspace/hash.h"
#include "redis/keyspace/packed.h"
#include "redis/keyspace/spill.h"
#include "redis/pack.h"
#include "wire/codec.h"

static const uint8_t magic[7] = {'S', 'K', 'K', 'E', 'Y', 'S', 0};
enum { VERSION_STRINGS = 1, VERSION = 2, VERSION_STUBS = 3 };
enum { TYPE_METADATA = 15, TABLE_SHIFT = 4 }; // a tag that no key has

// What the end of an image must say. One that may have stubs need have none, so only this tells it from version 2.
static uint64_t seal(uint8_t version, uint64_t content, uint64_t clock_ms, uint64_t changes)
{
    uint64_t sum = sk_hash_mix(sk_hash_mix(content, clock_ms), changes);
    return version == VERSION_STUBS ? sk_hash_mix(sum, version) : sum;
}

// ---- Image ----

struct sk_machine_image {
    sk_tree keys; // a snapshot
    sk_tree_cursor cursor;
    sk_metadata metadata; // a snapshot
    uint64_t metadata_index;
    uint64_t clock_ms, changes, content;
    sk_slice value;                 // what is left of the entry under way
    const sk_collection_type *type; // of the collection under way; NULL: none
    const sk_branch *branch;        // NULL: it is packed
    sk_packed_cursor packed;
    uint32_t tree;
    sk_tree_cursor elements;
    bool began;
    uint8_t version;
    sk_flash *flash;
    uint32_t floor;
    bool has_stubs;
    bool reads_ahead;
    uint32_t asked;            // stubs from the cursor on whose runs have been asked for
    sk_slice key, damaged_key; // in `keys`
};

sk_machine_image *sk_keyspace_image_open(sk_machine *machine)
{
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_machine_image *image = sk_alloc_zeroed(sizeof *image);
    image->keys = sk_tree_snapshot(&keyspace->keys);
    sk_tree_seek(&image->cursor, &image->keys, sk_slice_make(NULL, 0));
    image->clock_ms = keyspace->clock_ms;
    image->changes = keyspace->changes;
    image->metadata = sk_metadata_snapshot(&keyspace->metadata, keyspace->garbage);
    image->content = keyspace->content + sk_metadata_digest(&keyspace->metadata);
    image->version = keyspace->collected || sk_metadata_count(&keyspace->metadata) ? VERSION : VERSION_STRINGS;
    image->has_stubs = keyspace->history.paged;
    image->flash = keyspace->flash;
    image->floor = sk_keyspace_floor(keyspace);
    sk_flash_hold(image->flash, image->floor);
    return image;
}

void sk_keyspace_image_keep_stubs(sk_machine_image *image)
{
    SK_ASSERT(!image->began);
    if (image->has_stubs) image->version = VERSION_STUBS;
    image->reads_ahead = false;
}

bool sk_keyspace_image_has_stubs(sk_slice beginning)
{
    return beginning.size > sizeof magic && !memcmp(beginning.data, magic, sizeof magic) &&
           beginning.data[sizeof magic] == VERSION_STUBS;
}

void sk_keyspace_image_read_ahead(sk_machine_image *image)
{
    image->reads_ahead = true;
}

sk_slice sk_keyspace_image_damaged_key(const sk_machine_image *image)
{
    return image->damaged_key;
}

// Whether the next element is a stub whose run is on its way. A run is asked for once, so one that leaves the cache
// too early is read on the spot.
static bool awaits_run(sk_machine_image *image)
{
    enum { RUNS_AHEAD = 8, ELEMENTS_AHEAD = 64 };
    if (!image->reads_ahead || !image->branch || !image->branch->flash || image->tree) return false;
    sk_tree_cursor ahead = image->elements;
    sk_slice key;
    sk_value value;
    if (!sk_tree_next(&ahead, &key, &value) || !sk_is_stub(&value)) return false;
    sk_stub stub = sk_stub_of(key, &value);
    bool ask = !image->asked, coming = image->flash->ops->is_coming(image->flash, &stub.id, ask);
    image->asked += ask;
    for (int i = 0; ask && i < ELEMENTS_AHEAD && image->asked < RUNS_AHEAD && sk_tree_next(&ahead, &key, &value); i++) {
        if (!sk_is_stub(&value)) continue;
        stub = sk_stub_of(key, &value);
        (void)image->flash->ops->is_coming(image->flash, &stub.id, true);
        image->asked++;
    }
    image->asked -= !coming;
    return coming;
}

static void write_begin(sk_machine_image *image, sk_buffer *out)
{
    sk_buffer_append(out, magic, sizeof magic);
    sk_buffer_append_byte(out, image->version);
    sk_pack_append(out, image->clock_ms);
    sk_pack_append(out, image->changes);
    sk_pack_append(out, image->keys.count);
    image->began = true;
}

static void write_entry_head(sk_buffer *out, uint64_t tag, sk_slice key, const sk_value *value)
{
    sk_pack_append(out, tag + 1);
    sk_pack_append(out, value->meta);
    sk_pack_append(out, key.size);
    sk_buffer_append_slice(out, key);
}

static void begin_tree(sk_machine_image *image, sk_buffer *out)
{
    const sk_tree *tree = &image->branch->tree[image->tree];
    bool expands = !image->tree && image->version != VERSION_STUBS;
    sk_pack_append(out, expands ? sk_collection_count(image->branch) : tree->count);
    sk_tree_seek(&image->elements, tree, (sk_slice){0});
}

static void begin_value(sk_machine_image *image, sk_buffer *out, const sk_value *value)
{
    sk_summary collection;
    if (!sk_value_summary(value, &collection)) {
        image->value = value->bytes;
        sk_pack_append(out, value->bytes.size);
        return;
    }
    image->type = sk_type_of(value->tag);
    image->tree = 0;
    image->branch = sk_value_branch(value);
    sk_pack_append(out, collection.form);
    if (image->branch) {
        begin_tree(image, out);
        return;
    }
    sk_pack_append(out, collection.count);
    sk_packed_seek(&image->packed, value);
}

static uint8_t *copy_to(uint8_t *at, sk_slice bytes)
{
    if (bytes.size) memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

// A short value is written here. A longer one is returned, to be written in parts.
static inline sk_slice begin_element(sk_buffer *out, sk_slice key, const sk_value *value)
{
    enum { SHORT_MAX = 256 };
    uint8_t *at = sk_pack(sk_buffer_reserve(out, key.size + 3 * SK_PACK_SIZE_MAX + 8 + SHORT_MAX), key.size);
    at = sk_pack(copy_to(at, key), (uint64_t)value->tag * 2 + (value->meta != 0));
    if (value->meta) at = sk_put_u64(at, value->meta);
    at = sk_pack(at, value->bytes.size);
    bool is_short = value->bytes.size <= SHORT_MAX;
    if (is_short) at = copy_to(at, value->bytes);
    out->size = (size_t)(at - out->data);
    return is_short ? (sk_slice){0} : value->bytes;
}

void sk_keyspace_image_element(sk_buffer *out, sk_slice key, const sk_value *value)
{
    sk_slice rest = begin_element(out, key, value);
    if (rest.size) sk_buffer_append_slice(out, rest);
}

static void next_element(sk_machine_image *image, sk_buffer *out)
{
    sk_slice key;
    sk_value value;
    if (!(image->branch ? sk_tree_next(&image->elements, &key, &value)
                        : sk_packed_next(&image->packed, &key, &value))) {
        if (++image->tree < image->type->kept) begin_tree(image, out);
        else image->type = NULL;
        return;
    }
    if (image->type->paging && sk_is_stub(&value)) {
        sk_stub stub = sk_stub_of(key, &value);
        if (image->version != VERSION_STUBS) {
            sk_slice run = sk_stub_run(image->branch, &stub);
            sk_buffer_append_slice(out, run);
            if (run.size) return;
            image->damaged_key = image->key;
        } else {
            image->flash->ops->mark(image->flash, &stub.id);
        }
    }
    image->value = begin_element(out, key, &value);
}

static void write_end(const sk_machine_image *image, sk_buffer *out)
{
    uint64_t sealed = seal(image->version, image->content, image->clock_ms, image->changes);
    sk_pack_append(out, 0);
    for (int i = 0; i < 8; i++) sk_buffer_append_byte(out, (uint8_t)(sealed >> (8 * i)));
}

// The keys, then the metadata.
static bool next_entry(sk_machine_image *image, uint64_t *tag, sk_slice *key, sk_value *value)
{
    enum sk_table table;
    if (!image->metadata_index && sk_tree_next(&image->cursor, key, value)) {
        *tag = value->tag;
        return true;
    }
    if (!sk_metadata_at(&image->metadata, image->metadata_index++, &table, key, value)) return false;
    *tag = TYPE_METADATA | (uint64_t)table << TABLE_SHIFT;
    if (table != SK_TABLE_COPIES) value->tag = TYPE_METADATA;
    return true;
}

// Leaves the elements of the tree under way to the caller. False: that has been done, or there are none.
static bool hand_over(sk_machine_image *image, const sk_tree **tree)
{
    if (!image->branch || !sk_tree_next(&image->elements, NULL, NULL)) return false;
    *tree = &image->branch->tree[image->tree];
    sk_tree_seek_at(&image->elements, *tree, (*tree)->count);
    return true;
}

bool sk_keyspace_image_next(sk_machine_image *image, sk_buffer *out, size_t budget)
{
    return sk_keyspace_image_next_tree(image, out, budget, NULL);
}

bool sk_keyspace_image_next_tree(sk_machine_image *image, sk_buffer *out, size_t budget, const sk_tree **tree)
{
    if (tree) *tree = NULL;
    size_t end = out->size + (budget ? budget : 1);
    if (!image->began) write_begin(image, out);
    while (out->size < end) {
        size_t room = end - out->size;
        if (image->value.size) {
            size_t part = image->value.size < room ? image->value.size : room;
            sk_buffer_append(out, image->value.data, part);
            image->value = sk_slice_make(image->value.data + part, image->value.size - part);
            continue;
        }
        if (image->type) {
            if ((tree && hand_over(image, tree)) || awaits_run(image)) break;
            next_element(image, out);
            continue;
        }
        sk_slice key;
        sk_value value;
        uint64_t tag;
        if (!next_entry(image, &tag, &key, &value)) {
            write_end(image, out);
            return false;
        }
        image->key = key;
        write_entry_head(out, tag, key, &value);
        begin_value(image, out, &value);
    }
    return true;
}

void sk_keyspace_image_close(sk_machine_image *image)
{
    sk_tree_drop(&image->keys);
    sk_metadata_drop(&image->metadata);
    sk_flash_release(image->flash, image->floor);
    sk_free(image);
}

// ---- Restore ----

enum image_stage { STAGE_BEGIN, STAGE_ENTRIES, STAGE_TREE, STAGE_ELEMENTS, STAGE_END, STAGE_BAD };

// A collection of which not all has come.
typedef struct unfinished_collection {
    const sk_collection_type *type;
    sk_buffer key;
    sk_value value; // without the branch
    bool is_copy;   // it goes to the table COPIES
    sk_branch *branch;
    uint32_t tree;
    sk_tree_builder *builder;
    uint64_t left; // elements of this tree
    uint64_t last; // for type->hash
} unfinished_collection;

struct sk_machine_restore {
    sk_keyspace *keyspace;
    sk_tree_builder *builder;
    sk_tree expiries, field_expiries;
    sk_key_index index;
    sk_metadata metadata;
    unfinished_collection collection;
    enum image_stage stage;
    uint8_t version;
    uint64_t clock_ms, changes, content;
    uint64_t collected, permanent, in_series; // as in the key space
    sk_history_sums history;
    uint64_t count, count_wanted;
    sk_buffer pending;     // bytes of an element that is not complete
    size_t pending_wanted; // no use to look at pending before it has so many
    sk_buffer expiry_key;
    sk_spill *spill; // may be NULL
    bool indexes_last;
    const sk_collection_type *indexed; // then the one type that has an index, and how many keys it has
    size_t indexed_count;
};

sk_machine_restore *sk_keyspace_restore_open(sk_machine *machine)
{
    sk_machine_restore *restore = sk_alloc_zeroed(sizeof *restore);
    restore->keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_tree_init(&restore->field_expiries, restore->keyspace->garbage);
    restore->builder = sk_tree_builder_open(restore->keyspace->garbage);
    sk_tree_init(&restore->expiries, restore->keyspace->garbage);
    sk_tree_init(&restore->index.postings, restore->keyspace->garbage);
    sk_tree_init(&restore->index.due, restore->keyspace->garbage);
    sk_metadata_init(&restore->metadata, restore->keyspace->garbage);
    return restore;
}

void sk_keyspace_restore_spill(sk_machine_restore *restore, sk_spill *spill)
{
    SK_ASSERT(restore->stage == STAGE_BEGIN && restore->keyspace->flash);
    restore->spill = spill;
}

void sk_keyspace_restore_index_last(sk_machine_restore *restore)
{
    SK_ASSERT(restore->stage == STAGE_BEGIN);
    restore->indexes_last = true;
}

static void index_entry(sk_machine_restore *restore, const sk_collection_type *type, sk_slice key,
                        const sk_value *value)
{
    if (!restore->indexes_last) {
        type->index(&restore->index, key, value);
        return;
    }
    SK_ASSERT(!restore->indexed || restore->indexed == type);
    restore->indexed = type;
    restore->indexed_count++;
}

enum { TAKE_MORE = 0, TAKE_OK = 1, TAKE_BAD = -1 };

static int take_begin(sk_machine_restore *restore, sk_slice *bytes)
{
    if (bytes->size < sizeof magic + 1) return TAKE_MORE;
    restore->version = bytes->data[sizeof magic];
    if (memcmp(bytes->data, magic, sizeof magic) != 0) return TAKE_BAD;
    if (restore->version < VERSION_STRINGS || restore->version > VERSION_STUBS) return TAKE_BAD;
    sk_slice rest = sk_slice_make(bytes->data + sizeof magic + 1, bytes->size - sizeof magic - 1);
    uint64_t *const fields[] = {&restore->clock_ms, &restore->changes, &restore->count_wanted};
    for (size_t i = 0; i < 3; i++) {
        int got = sk_unpack(&rest, fields[i]);
        if (got != TAKE_OK) return got;
    }
    restore->stage = STAGE_ENTRIES;
    *bytes = rest;
    return TAKE_OK;
}

// A size and so many bytes. When they are not all there yet, pending_wanted says how many of the whole
// element there must be.
static int take_sized(sk_machine_restore *restore, const uint8_t *element, sk_slice *rest, sk_slice *out)
{
    uint64_t size;
    int got = sk_unpack(rest, &size);
    if (got != TAKE_OK) return got;
    if (size > SK_TREE_KEY_MAX) return TAKE_BAD;
    if (rest->size < size) {
        restore->pending_wanted = (size_t)(rest->data - element) + (size_t)size;
        return TAKE_MORE;
    }
    *out = sk_slice_make(rest->data, (size_t)size);
    *rest = sk_slice_make(rest->data + size, rest->size - (size_t)size);
    return TAKE_OK;
}

static bool tag_known(const sk_machine_restore *restore, uint64_t tag)
{
    if (tag > UINT8_MAX || !sk_type_of((unsigned)tag)->name) return false;
    if ((tag & SK_TYPE_MASK) == SK_TYPE_STRING) return (tag & SK_FORM_MASK) <= SK_FORM_RAW;
    return restore->version >= VERSION && !(tag & SK_FORM_MASK);
}

static bool add_entry(sk_machine_restore *restore, sk_slice key, const sk_value *value)
{
    const sk_collection_type *type = sk_type_of(value->tag);
    if (type->is_whole && !type->is_whole(sk_value_branch(value))) return false;
    if ((sk_is_permanent(value) && value->meta) || !sk_tree_builder_add(restore->builder, key, *value)) return false;
    restore->permanent += sk_is_permanent(value);
    restore->in_series += sk_entry_bytes_in_series(key, value);
    restore->content += sk_keyspace_entry_hash(key, value);
    restore->collected += sk_value_weight(value) - value->bytes.size;
    sk_expiry_move(&restore->field_expiries, &restore->expiry_key, key, 0, sk_hash_first_deadline(value));
    if (type->index) index_entry(restore, type, key, value);
    sk_history_count(&restore->history, value, 1);
    restore->count++;
    if (!value->meta) return true;
    sk_slice expiry = sk_expiry_key(&restore->expiry_key, value->meta, key);
    return sk_tree_put(&restore->expiries, expiry, (sk_value){0});
}

static bool add_copy(sk_machine_restore *restore, sk_slice name, const sk_value *value)
{
    if (!sk_type_of(value->tag)->is_whole(sk_value_branch(value)) ||
        sk_tree_get(&restore->metadata.tables[SK_TABLE_COPIES], name, &(sk_value){0}))
        return false;
    sk_metadata_put_copy(&restore->metadata, name, *value);
    sk_history_sums_add_copy(&restore->history, sk_value_branch(value), 1);
    return true;
}

static int take_end(sk_machine_restore *restore, sk_slice *rest)
{
    if (rest->size < 8) return TAKE_MORE;
    uint64_t sealed = 0;
    for (int i = 0; i < 8; i++) sealed |= (uint64_t)rest->data[i] << (8 * i);
    uint64_t content = restore->content + sk_metadata_digest(&restore->metadata);
    if (sealed != seal(restore->version, content, restore->clock_ms, restore->changes)) return TAKE_BAD;
    if (restore->count != restore->count_wanted) return TAKE_BAD;
    restore->stage = STAGE_END;
    *rest = sk_slice_make(rest->data + 8, rest->size - 8);
    return TAKE_OK;
}

// ---- Collections ----

static void drop_unfinished(unfinished_collection *collection)
{
    if (collection->builder) sk_tree_builder_drop(collection->builder);
    if (collection->branch) sk_branch_release(collection->branch);
    collection->builder = NULL;
    collection->branch = NULL;
}

static int begin_collection(sk_machine_restore *restore, sk_slice *rest, sk_slice key, const sk_value *value,
                            bool is_copy)
{
    uint64_t form;
    unfinished_collection *collection = &restore->collection;
    int got = sk_unpack(rest, &form);
    if (got != TAKE_OK) return got;
    if (form > UINT32_MAX) return TAKE_BAD;
    collection->type = sk_type_of(value->tag);
    sk_buffer_clear(&collection->key);
    sk_buffer_append_slice(&collection->key, key);
    collection->value = *value;
    collection->is_copy = is_copy;
    collection->branch = sk_branch_open(collection->type->trees, restore->keyspace->garbage);
    collection->branch->form = (uint32_t)form;
    collection->tree = 0;
    restore->stage = STAGE_TREE;
    return TAKE_OK;
}

// After the last element of a tree: the next tree, or the whole collection goes to its key.
static int end_tree(sk_machine_restore *restore)
{
    unfinished_collection *collection = &restore->collection;
    sk_branch *branch = collection->branch;
    sk_tree_builder_finish(collection->builder, &branch->tree[collection->tree]);
    collection->builder = NULL;
    restore->stage = STAGE_TREE;
    if (++collection->tree < collection->type->kept) return TAKE_OK;
    restore->stage = STAGE_ENTRIES;
    sk_value value = sk_branch_value(branch);
    value.tag = collection->value.tag;
    value.meta = collection->value.meta;
    uint8_t room[SK_PACKED_SIZE_MAX];
    bool packed = sk_packed_make(&value, room);
    bool good = (branch->tree[0].count || collection->type->stays) &&
                (collection->is_copy ? add_copy : add_entry)(restore, sk_buffer_slice(&collection->key), &value);
    size_t garbage = restore->keyspace->garbage->count;
    drop_unfinished(collection);
    if (packed) sk_tree_collect_since(restore->keyspace->garbage, garbage);
    return good ? TAKE_OK : TAKE_BAD;
}

static int take_tree(sk_machine_restore *restore, sk_slice *bytes)
{
    unfinished_collection *collection = &restore->collection;
    int got = sk_unpack(bytes, &collection->left);
    if (got != TAKE_OK) return got;
    collection->builder =
        (collection->type->list ? sk_tree_builder_open_list : sk_tree_builder_open)(restore->keyspace->garbage);
    collection->last = 0;
    restore->stage = STAGE_ELEMENTS;
    return collection->left ? TAKE_OK : end_tree(restore);
}

static sk_spilled_series spilled_series(const sk_machine_restore *restore)
{
    const unfinished_collection *collection = &restore->collection;
    return (sk_spilled_series){sk_buffer_slice(&collection->key), collection->type->paging, collection->branch,
                               collection->builder, restore->keyspace->flash};
}

static bool build_element(sk_machine_restore *restore, sk_slice key, const sk_value *value)
{
    unfinished_collection *collection = &restore->collection;
    if (!restore->spill || !collection->type->paging || collection->tree || restore->version == VERSION_STUBS)
        return sk_tree_builder_add(collection->builder, key, *value);
    sk_spilled_series series = spilled_series(restore);
    return sk_spill_add(restore->spill, &series, key, value, collection->left == 1);
}

static bool add_element(sk_machine_restore *restore, sk_slice key, const sk_value *value)
{
    unfinished_collection *collection = &restore->collection;
    const sk_collection_type *type = collection->type;
    if (type->valid && !type->valid(collection->tree, key, value)) return false;
    if (!build_element(restore, key, value)) return false;
    collection->branch->content += type->hash ? type->hash(key, value, &collection->last) : sk_element_hash(key, value);
    if (type->add) type->add(collection->branch, key, value);
    return true;
}

// In an image without stubs, that of a lost run stands for all its elements.
static bool pass_lost_run(sk_machine_restore *restore, const sk_extent *extent)
{
    unfinished_collection *collection = &restore->collection;
    if (!extent->count || extent->count > collection->left) return false;
    collection->left -= extent->count - 1;
    sk_spilled_series series = spilled_series(restore);
    return !restore->spill || sk_spill_skip(restore->spill, &series, extent, collection->left == 1);
}

static bool add_stub(sk_machine_restore *restore, sk_slice key, const sk_value *value)
{
    unfinished_collection *collection = &restore->collection;
    sk_flash *flash = restore->keyspace->flash;
    sk_stub stub;
    if (!flash || collection->tree || !sk_stub_read(key, value, &stub)) return false;
    if (restore->version != VERSION_STUBS && !pass_lost_run(restore, &stub.extent)) return false;
    if (!sk_tree_builder_add(collection->builder, key, *value)) return false;
    collection->branch->content += stub.extent.hash;
    sk_stub_count_in(collection->branch, flash, &stub, value->bytes.size);
    flash->ops->mark(flash, &stub.id);
    return true;
}

static int take_element(sk_machine_restore *restore, sk_slice *bytes)
{
    sk_slice rest = *bytes;
    sk_slice key;
    sk_value value = {0};
    uint64_t tag;
    int got;
    if ((got = take_sized(restore, bytes->data, &rest, &key)) != TAKE_OK) return got;
    if ((got = sk_unpack(&rest, &tag)) != TAKE_OK) return got;
    if (tag / 2 > UINT8_MAX) return TAKE_BAD;
    value.tag = (uint8_t)(tag / 2);
    if (tag % 2) {
        if (rest.size < 8) return TAKE_MORE;
        for (int i = 0; i < 8; i++) value.meta |= (uint64_t)rest.data[i] << (8 * i);
        if (!value.meta) return TAKE_BAD;
        rest = sk_slice_make(rest.data + 8, rest.size - 8);
    }
    if ((got = take_sized(restore, bytes->data, &rest, &value.bytes)) != TAKE_OK) return got;
    bool is_stub = restore->collection.type->paging && sk_is_stub(&value);
    if (!(is_stub ? add_stub : add_element)(restore, key, &value)) return TAKE_BAD;
    *bytes = rest;
    return --restore->collection.left ? TAKE_OK : end_tree(restore);
}

static int take_metadata(sk_machine_restore *restore, const uint8_t *element, sk_slice *rest, uint64_t table)
{
    sk_slice key, bytes;
    uint64_t number;
    int got;
    if (table >= SK_TABLES || restore->version == VERSION_STRINGS) return TAKE_BAD;
    if ((got = sk_unpack(rest, &number)) != TAKE_OK) return got;
    if ((got = take_sized(restore, element, rest, &key)) != TAKE_OK) return got;
    if (table == SK_TABLE_COPIES)
        return begin_collection(restore, rest, key, &(sk_value){.tag = SK_TYPE_SERIES, .meta = number}, true);
    if ((got = take_sized(restore, element, rest, &bytes)) != TAKE_OK) return got;
    sk_metadata_put(&restore->metadata, (enum sk_table)table, key, bytes, number);
    return TAKE_OK;
}

static int take_entry(sk_machine_restore *restore, sk_slice *bytes)
{
    sk_slice rest = *bytes;
    uint64_t tag;
    int got = sk_unpack(&rest, &tag);
    if (got != TAKE_OK) return got;
    if (tag == 0) {
        got = take_end(restore, &rest);
    } else if (((tag - 1) & SK_TYPE_MASK) == TYPE_METADATA) {
        got = take_metadata(restore, bytes->data, &rest, (tag - 1) >> TABLE_SHIFT);
    } else {
        sk_value value = {.tag = (uint8_t)(tag - 1)};
        sk_slice key;
        if (!tag_known(restore, tag - 1)) return TAKE_BAD;
        if ((got = sk_unpack(&rest, &value.meta)) != TAKE_OK) return got;
        if ((got = take_sized(restore, bytes->data, &rest, &key)) != TAKE_OK) return got;
        if ((value.tag & SK_TYPE_MASK) != SK_TYPE_STRING) {
            got = begin_collection(restore, &rest, key, &value, false);
        } else {
            if ((got = take_sized(restore, bytes->data, &rest, &value.bytes)) != TAKE_OK) return got;
            if (!add_entry(restore, key, &value)) return TAKE_BAD;
        }
    }
    if (got == TAKE_OK) *bytes = rest;
    return got;
}

static int take(sk_machine_restore *restore, sk_slice *bytes)
{
    restore->pending_wanted = 0;
    switch (restore->stage) {
    case STAGE_BEGIN: return take_begin(restore, bytes);
    case STAGE_ENTRIES: return take_entry(restore, bytes);
    case STAGE_TREE: return take_tree(restore, bytes);
    case STAGE_ELEMENTS: return take_element(restore, bytes);
    default: return TAKE_BAD; // bytes behind the end
    }
}

int sk_keyspace_restore_add(sk_machine_restore *restore, sk_slice bytes)
{
    if (restore->stage == STAGE_BAD) return SK_ECORRUPT;
    sk_slice rest = bytes;
    bool buffered = restore->pending.size > 0;
    if (buffered) {
        sk_buffer_append_slice(&restore->pending, bytes);
        if (restore->pending.size < restore->pending_wanted) return 0;
        rest = sk_buffer_slice(&restore->pending);
    }
    int got = TAKE_OK;
    while (rest.size && got == TAKE_OK) got = take(restore, &rest);
    if (got == TAKE_BAD) {
        restore->stage = STAGE_BAD;
        return SK_ECORRUPT;
    }
    if (buffered) sk_buffer_consume(&restore->pending, restore->pending.size - rest.size);
    else sk_buffer_append_slice(&restore->pending, rest);
    return 0;
}

void sk_keyspace_restore_abort(sk_machine_restore *restore)
{
    if (restore->builder) sk_tree_builder_drop(restore->builder);
    sk_tree_drop(&restore->expiries);
    sk_metadata_drop(&restore->metadata);
    sk_tree_drop(&restore->index.postings);
    sk_tree_drop(&restore->index.due);
    drop_unfinished(&restore->collection);
    sk_tree_drop(&restore->field_expiries);
    sk_buffer_deinit(&restore->collection.key);
    sk_buffer_deinit(&restore->pending);
    sk_buffer_deinit(&restore->expiry_key);
    sk_free(restore);
}

int sk_keyspace_restore_finish(sk_machine_restore *restore)
{
    if (restore->stage != STAGE_END) {
        sk_keyspace_restore_abort(restore);
        return SK_ECORRUPT;
    }
    sk_keyspace *keyspace = restore->keyspace;
    keyspace->keeps_journal = false;
    sk_tree_drop(&keyspace->keys);
    sk_tree_drop(&keyspace->expiries);
    sk_tree_builder_finish(restore->builder, &keyspace->keys);
    restore->builder = NULL;
    if (restore->indexed) restore->indexed->index_all(&restore->index, &keyspace->keys, restore->indexed_count);
    sk_tree_drop(&keyspace->recent);
    sk_tree_drop(&keyspace->field_expiries);
    keyspace->field_expiries = sk_tree_snapshot(&restore->field_expiries);
    keyspace->expiries = restore->expiries;
    sk_tree_init(&restore->expiries, keyspace->garbage);
    sk_metadata_drop(&keyspace->metadata);
    keyspace->metadata = sk_metadata_snapshot(&restore->metadata, keyspace->garbage);
    sk_key_index old = keyspace->index; // goes with the restore
    keyspace->index = restore->index;
    restore->index = old;
    keyspace->clock_ms = restore->clock_ms;
    keyspace->changes = restore->changes;
    keyspace->content = restore->content;
    keyspace->collected = restore->collected;
    keyspace->history = restore->history;
    keyspace->permanent = restore->permanent;
    keyspace->in_series = restore->in_series;
    sk_keyspace_restore_abort(restore);
    return 0;
}
