/* Passwords' hashes, those of etcd among them, and the text of a login. */
#include "test_base.h"

#include "auth/password.h"
#include "auth/token.h"
#include "base/view.h"

TEST(test_hash_and_compare)
{
    BUF(a);
    BUF(b);

    assert_int_equal(auth_password_hash(view_str("secret"), 4, &a), 0);
    assert_int_equal(auth_password_hash(view_str("secret"), 4, &b), 0);
    assert_false(view_equal(buf_view(&a), buf_view(&b))); /* salted */
    assert_true(auth_password_is_hash(buf_view(&a)));
    assert_true(auth_password_matches(view_str("secret"), buf_view(&a)));
    assert_true(auth_password_matches(view_str("secret"), buf_view(&b)));
    assert_false(auth_password_matches(view_str("Secret"), buf_view(&a)));
    assert_false(auth_password_matches(view_str(""), buf_view(&a)));
    /* A 0 byte does not end a password early. */
    assert_false(auth_password_matches(view_make("secret\0x", 8), buf_view(&a)));
    assert_int_equal(auth_password_hash(view_make("a\0b", 3), 4, &a), KVS_E_INVALID);
}

/* Made by etcd 3.4 (bcrypt of Go) for the user `root`, password "r". */
TEST(test_hashes_of_etcd)
{
    static const char hash[] = "$2a$10$pAqP0z1NLgFhWoqekbOIoeUMijikXOSA5t7bZkttVDjV7G68dmzmO";

    assert_true(auth_password_matches(view_str("r"), view_str(hash)));
    assert_false(auth_password_matches(view_str("s"), view_str(hash)));
}

TEST(test_what_is_no_hash)
{
    static const char *const texts[] = {
        "",
        "secret",
        "$1$abc$def",
        "$2a$10$short",
        "$2x$10$......................0123456789012345678901234567890",
        "$2a$99$......................0123456789012345678901234567890"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_false(auth_password_matches(view_str(texts[i]), view_str(texts[i])));
    }
}

TEST(test_token_text)
{
    char secret[AUTH_SECRET_LEN];
    char other[AUTH_SECRET_LEN];
    struct kvs_view back;
    uint64_t index;
    BUF(text);

    assert_int_equal(auth_secret_new(secret), 0);
    assert_int_equal(auth_secret_new(other), 0);
    assert_memory_not_equal(secret, other, sizeof secret);
    auth_token_write(secret, UINT64_MAX, &text);
    assert_true(auth_token_read(buf_view(&text), &back, &index));
    assert_true(view_equal(back, view_make(secret, sizeof secret)) && index == UINT64_MAX);
    assert_false(auth_token_read(view_str(""), &back, &index));
    assert_false(auth_token_read(view_str("abcdefghijklmnop"), &back, &index));
    assert_false(auth_token_read(view_str("abcdefghijklmnop."), &back, &index));
    assert_false(auth_token_read(view_str("abcdefghijklmnop.x"), &back, &index));
    assert_false(auth_token_read(view_str("abcdefghijklmnop.-1"), &back, &index));
    assert_false(auth_token_read(view_str("abcdefghijklmnop.18446744073709551616"), &back, &index));
    assert_true(auth_token_read(view_str("abcdefghijklmnop.7"), &back, &index));
}
