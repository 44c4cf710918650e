// Searches from a guess against whole searches: the same place, whatever the guess and whatever was written since.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>
#include "base/prng.h"
#include "data/tree_memo.h"

enum { KEYS = 6000, KEY_SIZE_MAX = 64 };

// Some are long enough for a separator in a blob, and some are the start of others.
static sk_slice key_of(uint64_t number, char *room)
{
    int width = number < KEYS / 2 ? 8 : 40;
    size_t size = (size_t)snprintf(room, KEY_SIZE_MAX, "%0*ux", width, (unsigned)(number / 2));
    return sk_slice_make(room, size - number % 2);
}

static void compare_looks(const sk_tree *tree, sk_slice key, sk_tree_guess *guess, bool again)
{
    sk_tree_place near, whole;
    sk_value near_value = {0}, whole_value = {0};
    assert_int_equal((again ? sk_tree_look_again : sk_tree_look_near)(tree, key, guess, &near, &near_value),
                     sk_tree_look(tree, key, &whole, &whole_value));
    assert_int_equal(near.found, whole.found);
    assert_int_equal(near.depth, whole.depth);
    for (uint32_t i = 0; i < whole.depth; i++) assert_true(near.node[i] == whole.node[i] && near.at[i] == whole.at[i]);
    assert_true(near_value.meta == whole_value.meta && near_value.bytes.data == whole_value.bytes.data);
}

static void compare_seeks(const sk_tree *tree, sk_slice key, sk_tree_guess *guess)
{
    sk_tree_cursor near, whole;
    sk_tree_seek_near(&near, tree, key, guess);
    sk_tree_seek(&whole, tree, key);
    for (int i = 0; i < 2; i++) {
        sk_slice near_key = {0}, whole_key = {0};
        assert_int_equal(sk_tree_next(&near, &near_key, NULL), sk_tree_next(&whole, &whole_key, NULL));
        assert_ptr_equal(near_key.data, whole_key.data);
    }
}

static void any_guess_finds_the_same_place(void **state)
{
    static const uint8_t filler[300];
    sk_tree_garbage garbage = {0};
    sk_tree tree;
    sk_tree_init(&tree, &garbage);
    sk_prng prng;
    sk_prng_init(&prng, 1);
    sk_tree_guess guess = {0};
    char room[KEY_SIZE_MAX];
    uint64_t number = 0;
    for (int i = 0; i < 40000; i++) {
        number =
            (sk_prng_chance(&prng, 1, 20) ? sk_prng_next(&prng) : number + KEYS - 3 + sk_prng_next(&prng) % 8) % KEYS;
        if (sk_prng_chance(&prng, 1, 10))
            guess.at[sk_prng_next(&prng) % SK_TREE_GUESSED] = (uint16_t)(sk_prng_next(&prng) % 70);
        sk_slice key = key_of(number, room);
        if (i % 3) compare_looks(&tree, key, &guess, i % 3 == 2);
        else compare_seeks(&tree, key, &guess);
        if (i % 2) compare_looks(&tree, key, &guess, true);
        if (sk_prng_chance(&prng, 1, 3)) sk_tree_remove(&tree, key);
        else
            sk_tree_put(&tree, key, (sk_value){.bytes = {filler, sk_prng_next(&prng) % sizeof filler}, .meta = number});
    }
    sk_tree_place place;
    sk_tree_look(&tree, key_of(0, room), &place, &(sk_value){0});
    assert_true(place.depth >= 3);
    for (number = 0; number < KEYS; number++) {
        sk_tree_remove(&tree, key_of(number, room));
        compare_looks(&tree, key_of(number + 1, room), &guess, number % 2);
        compare_seeks(&tree, key_of(number, room), &guess);
    }
    assert_null(tree.root);
    sk_tree_garbage_deinit(&garbage);
}

static void compare_recall(const sk_tree *tree, sk_slice key)
{
    sk_value recalled = {0}, got = {0};
    assert_int_equal(sk_tree_recall(tree, key, &(sk_tree_guess){0}, &recalled), sk_tree_get(tree, key, &got));
    assert_true(recalled.meta == got.meta && recalled.bytes.data == got.bytes.data);
}

// A tree and its snapshot share a memo, while one of them grows and shrinks by levels.
static void a_memo_misleads_no_search(void **state)
{
    static const uint8_t filler[300];
    sk_tree_garbage garbage = {0};
    sk_tree tree, snapshot;
    sk_tree_init(&tree, &garbage);
    sk_tree_init(&snapshot, &garbage);
    sk_prng prng;
    sk_prng_init(&prng, 2);
    char room[KEY_SIZE_MAX];
    for (uint64_t i = 0; i < 3 * KEYS; i++) {
        sk_slice key = key_of(i < 2 * KEYS ? sk_prng_below(&prng, KEYS) : i - 2 * KEYS, room);
        compare_recall(&tree, key);
        if (i >= 2 * KEYS) sk_tree_remove(&tree, key);
        else sk_tree_put(&tree, key, (sk_value){.bytes = {filler, sk_prng_next(&prng) % sizeof filler}, .meta = i});
        compare_recall(&tree, key);
        compare_recall(&snapshot, key);
        if (i % 500) continue;
        sk_tree_check(&tree);
        sk_tree_drop(&snapshot);
        sk_tree_collect(&garbage, SIZE_MAX);
        snapshot = sk_tree_snapshot(&tree);
    }
    assert_null(tree.root);
    sk_tree_drop(&snapshot);
    sk_tree_garbage_deinit(&garbage);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(any_guess_finds_the_same_place),
                                       cmocka_unit_test(a_memo_misleads_no_search)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
