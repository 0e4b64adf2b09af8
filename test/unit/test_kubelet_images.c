/* Which images go when the disk is full, and how much has to. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/images/images.h"
#include "kube/node/kubelet/images/pull_record.h"

enum { MINUTE = 60 * 1000 };

TEST(excess)
{
    static const struct {
        uint64_t capacity;
        uint64_t available;
        unsigned high;
        unsigned low;
        uint64_t excess;
    } cases[] = {
        {1000, 500, 85, 80, 0},  {1000, 160, 85, 80, 0}, {1000, 151, 85, 80, 49},
        {1000, 150, 85, 80, 50}, {1000, 0, 85, 80, 200}, {1000, 0, 100, 80, 200},
        {0, 0, 85, 80, 0},       {1000, 900, 1, 0, 100},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(kubelet_images_excess(cases[i].capacity, cases[i].available, cases[i].high,
                                               cases[i].low),
                         cases[i].excess);
    }
}

/* Each letter is an image: upper case if it is used. */
static void list(struct kubelet_images *images, const char *letters, int64_t now_ms)
{
    for (const char *at = letters; *at != '\0'; at++) {
        const char id[] = {(char)(*at | ' '), '\0'};

        kubelet_images_see(images, id, 1, (*at & ' ') == 0, now_ms);
    }
    kubelet_images_end(images);
}

TEST(oldest_go_first)
{
    static const struct {
        const char *lists[3]; /* one a minute */
        const char *gone;     /* in their order */
    } cases[] = {
        {{"abC", "abC", "abC"}, "ab"},  {{"Abc", "aBc", "abC"}, "ab"},
        {{"aBc", "Abc", "abc"}, "cba"}, {{"a", "a", "ab"}, "a"}, /* b is too young */
        {{"ab", "ab", "b"}, "b"},       {{"A", "A", "A"}, ""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_images images = {0};
        const struct kubelet_image *next;
        char gone[8] = "";
        size_t n_gone = 0;

        for (int j = 0; j < 3; j++) {
            list(&images, cases[i].lists[j], (j + 10) * MINUTE);
        }
        while ((next = kubelet_images_next(&images, MINUTE, 12 * MINUTE)) != NULL) {
            gone[n_gone++] = next->id[0];
            ((struct kubelet_image *)next)->used_ms = INT64_MAX;
        }
        assert_string_equal(gone, cases[i].gone);
        kubelet_images_fini(&images);
    }
}

/* The age counts from the last use, or else from when the image was found. */
TEST(maximum_age)
{
    struct kubelet_images images = {0};

    list(&images, "AB", 10 * MINUTE);
    list(&images, "Abc", 20 * MINUTE);
    assert_null(kubelet_images_unused(&images, 10 * MINUTE));
    assert_string_equal(kubelet_images_unused(&images, 11 * MINUTE)->id, "b");
    list(&images, "Ac", 30 * MINUTE);
    assert_null(kubelet_images_unused(&images, 20 * MINUTE));
    assert_string_equal(kubelet_images_unused(&images, 21 * MINUTE)->id, "c");
    kubelet_images_fini(&images);
}

TEST(short_names_in_the_allowlist)
{
    static const char policy[] = "NeverVerifyAllowlistedImages";

    assert_false(kubelet_pull_must_verify(policy, "alpine", "docker.io/library/alpine", false));
    assert_true(kubelet_pull_must_verify(policy, "alpine", "other.test/alpine", false));
}
