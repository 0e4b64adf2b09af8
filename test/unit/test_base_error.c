/* Error messages keep their cause, however long their subject is. */
#include "test_base.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/utf8.h"
#include "base/view.h"

TEST(test_wraps_its_own_message)
{
    struct kvs_error error;

    errno = ENOENT;
    assert_int_equal(error_errno(&error, "a.pem"), KVS_E_IO);
    assert_int_equal(error_set(&error, KVS_E_TLS, "--cert: %s", error.msg), KVS_E_TLS);
    assert_string_equal(error.msg, "--cert: a.pem: No such file or directory");
    assert_int_equal(error.code, KVS_E_TLS);
    assert_int_equal(error_set(NULL, KVS_E_INVALID, "unused"), KVS_E_INVALID);
}

TEST(test_long_subjects)
{
    static const char *const pieces[] = {"x", "two words ", "\xe2\x82\xac"};
    struct kvs_error error;

    for (size_t i = 0; i < ARRAY_LEN(pieces); i++) {
        BUF(path);

        while (path.len < 1000) {
            buf_append_str(&path, pieces[i]);
            error_set(&error, KVS_E_IO, "open /%.*s/key: denied", (int)path.len,
                      (const char *)path.data);
            assert_memory_equal(error.msg, "open /", 6);
            assert_string_equal(strrchr(error.msg, '/'), "/key: denied");
            assert_int_equal(strstr(error.msg, "...") != NULL, path.len + 18 >= sizeof error.msg);
            assert_true(utf8_is_valid(view_str(error.msg)));
        }
    }
}
