/* The search in blocks, against the C library's. */
#include <stdlib.h>

#include "base/rand.h"
#include "base/search.h"
#include "test_base.h"

TEST(test_the_first_match_is_found)
{
    struct rng rng;
    size_t n_found = 0;

    rng_init(&rng, 1);
    for (int round = 0; round < 20000; round++) {
        size_t text_len = 1 + rng_next(&rng) % 120;
        size_t word_len = 1 + rng_next(&rng) % 36;
        char *text = malloc(text_len + word_len);
        char *word = text; /* first, so that the sanitizer sees a read beyond the text */
        const char *expected;

        assert_non_null(text);
        for (size_t i = 0; i < text_len + word_len; i++) {
            text[i] = rng_next(&rng) % 8 != 0 ? 'a' : round % 2 == 0 ? '"' : '\xff';
        }
        text += word_len;
        expected = memmem(text, text_len, word, word_len);
        n_found += expected != NULL;
        assert_ptr_equal(view_search(view_make(text, text_len), view_make(word, word_len)),
                         expected);
        free(word);
    }
    assert_in_range(n_found, 2000, 18000);
    assert_null(view_search(view_make(NULL, 0), view_str("a")));
}
