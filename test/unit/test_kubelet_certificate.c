/* Certificates of kubelets: what is asked, what the answers mean, and when the next one is due. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/node/certificate.h"
#include "kube_expect.h"

TEST(asks)
{
    static const struct {
        const struct kubelet_certificate_kind *kind;
        const char *name;
        const char *expected;
    } cases[] = {
        {&kubelet_certificate_client, "node-csr-x",
         "{'apiVersion':'certificates.k8s.io/v1','kind':'CertificateSigningRequest','metadata':{"
         "'name':'node-csr-x'},'spec':{'request':'eWVz','signerName':"
         "'kubernetes.io/kube-apiserver-client-kubelet','usages':['digital signature',"
         "'key encipherment','client auth']}}"},
        {&kubelet_certificate_server, "",
         "{'apiVersion':'certificates.k8s.io/v1','kind':'CertificateSigningRequest','metadata':{"
         "'generateName':'csr-'},'spec':{'request':'eWVz','signerName':"
         "'kubernetes.io/kubelet-serving','usages':['digital signature','key encipherment',"
         "'server auth']}}"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf want = text_of(cases[i].expected);
        BUF(got);

        assert_int_equal(
            kubelet_certificate_ask(&got, cases[i].kind, view_str(cases[i].name), view_str("yes")),
            0);
        assert_text(&got, (const char *)want.data);
        buf_fini(&want);
    }
}

TEST(answers)
{
    static const struct {
        const char *status;
        enum kubelet_certificate_state state;
        const char *pem;
    } cases[] = {
        {"{}", KUBELET_CERTIFICATE_PENDING, ""},
        {"{'conditions':[{'type':'Approved','status':'True'}]}", KUBELET_CERTIFICATE_APPROVED, ""},
        {"{'conditions':[{'type':'Approved','status':'True'}],'certificate':'eWVz'}",
         KUBELET_CERTIFICATE_ISSUED, "yes"},
        {"{'certificate':'eWVz'}", KUBELET_CERTIFICATE_PENDING, "yes"},
        {"{'conditions':[{'type':'Denied','reason':'Unknown','message':'whose is it?'}]}",
         KUBELET_CERTIFICATE_REFUSED, "denied: Unknown: whose is it?"},
        {"{'conditions':[{'type':'Denied'}]}", KUBELET_CERTIFICATE_REFUSED, "denied"},
        {"{'conditions':[{'type':'Approved'},{'type':'Failed','message':'no'}],"
         "'certificate':'eWVz'}",
         KUBELET_CERTIFICATE_REFUSED, "failed: no"},
    };
    struct kubelet_certificate_answer answer;

    kubelet_certificate_answer_init(&answer);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char object[512];
        struct buf json;

        (void)snprintf(object, sizeof object,
                       "{'metadata':{'name':'csr-1','uid':'u'},'spec':{'request':'bm8='},"
                       "'status':%s}",
                       cases[i].status);
        json = text_of(object);
        assert_int_equal(kubelet_certificate_read(&answer, buf_view(&json)), 0);
        assert_string_equal(answer.name, "csr-1");
        assert_string_equal(answer.uid, "u");
        assert_text(&answer.request, "no");
        assert_int_equal(answer.state, cases[i].state);
        assert_text(&answer.pem, cases[i].pem);
        buf_fini(&json);
    }
    assert_int_equal(kubelet_certificate_read(&answer, view_str("{")), KVS_E_MALFORMED);
    kubelet_certificate_answer_fini(&answer);
}

TEST(due)
{
    const int64_t year_s = 365 * 86400;

    assert_int_equal(kubelet_certificate_due(1000, 2000, 0), 1700);
    assert_int_equal(kubelet_certificate_due(1000, 2000, 200), 1900);
    assert_int_equal(kubelet_certificate_due(1000, 2000, 201), 1700);
    assert_int_equal(kubelet_certificate_due(1000, 1050, 100), 1040);
    assert_int_equal(kubelet_certificate_due(0, year_s, 200), year_s / 10 * 9);
    for (uint64_t chance = UINT64_MAX - 300; chance < UINT64_MAX; chance++) {
        int64_t at_s = kubelet_certificate_due(0, year_s, chance);

        assert_true(at_s >= year_s / 10 * 7 && at_s <= year_s / 10 * 9);
    }
}
