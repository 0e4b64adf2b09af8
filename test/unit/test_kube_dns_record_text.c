/* Escapes in the texts of a TXT record (RFC 1035, section 5.1). */
#include "test_base.h"

#include "kube/node/dns/record_text.h"

TEST(escapes_are_decoded)
{
    static const char *const rows[][2] = {
        {"a. TXT \"v=1\\; \\\"x\\\"\"", "\10v=1; \"x\""},
        {"a. TXT x\\ y \\065\\0660", "\3x y\3AB0"},
        {"a. TXT \"x\\\\\" y", "\2x\\\1y"},
    };
    struct dns_record_text r;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(dns_record_parse(view_str(rows[i][0]), 0, &r), 0);
        assert_true(view_equal_str(view_make(r.data, r.data_len), rows[i][1]));
    }
    assert_int_equal(dns_record_parse(view_str("a. TXT \\256"), 0, &r), KVS_E_INVALID);
}
