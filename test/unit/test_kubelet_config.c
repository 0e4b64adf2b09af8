/* The files that kubeadm and kind write, and fields that ask for what is not there. */
#include "kube_json_text.h"

#include <unistd.h>

#include "base/attr.h"
#include "kube/object/json/yaml.h"
#include "kubelet/config.h"
#include "kubelet/field_flags.h"
#include "kubelet/settings.h"
#include "kube_expect.h"

#define HEAD "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"

/* What kubeadm writes from 1.20 on. */
#define KUBEADM_1_20                                                                               \
    HEAD                                                                                           \
        "authentication:\n  anonymous:\n    enabled: false\n  webhook:\n    cacheTTL: 0s\n"        \
        "    enabled: true\n  x509:\n    clientCAFile: /etc/kubernetes/pki/ca.crt\n"               \
        "authorization:\n  mode: Webhook\n  webhook:\n    cacheAuthorizedTTL: 0s\n"                \
        "    cacheUnauthorizedTTL: 0s\nclusterDNS:\n- 10.96.0.10\nclusterDomain: cluster.local\n"  \
        "cpuManagerReconcilePeriod: 0s\nevictionPressureTransitionPeriod: 0s\n"                    \
        "fileCheckFrequency: 0s\nhealthzBindAddress: 127.0.0.1\nhealthzPort: 10248\n"              \
        "httpCheckFrequency: 0s\nimageMinimumGCAge: 0s\nlogging: {}\n"                             \
        "nodeStatusReportFrequency: 0s\nnodeStatusUpdateFrequency: 0s\nrotateCertificates: true\n" \
        "runtimeRequestTimeout: 0s\nstaticPodPath: /etc/kubernetes/manifests\n"                    \
        "streamingConnectionIdleTimeout: 0s\nsyncFrequency: 0s\nvolumeStatsAggPeriod: 0s\n"
#define SINCE_1_21 "shutdownGracePeriod: 0s\nshutdownGracePeriodCriticalPods: 0s\n"
#define SINCE_1_22                                                                                 \
    "cgroupDriver: systemd\nmemorySwap: {}\nresolvConf: /run/systemd/resolve/resolv.conf\n"
#define SINCE_1_30 "imageMaximumGCAge: 0s\ncontainerRuntimeEndpoint: \"\"\n"
#define SINCE_1_32 "crashLoopBackOff: {}\n"
#define KIND                                                                                       \
    "cgroupRoot: /kubelet\nfailSwapOn: false\nimageGCHighThresholdPercent: 100\n"                  \
    "evictionHard:\n  imagefs.available: 0%\n  nodefs.available: 0%\n  nodefs.inodesFree: 0%\n"

TEST(files)
{
    static const struct {
        const char *yaml;
        const char *why; /* "": fine; with a newline at its end: warnings */
    } cases[] = {
        {HEAD, ""},
        {KUBEADM_1_20, ""},
        {KUBEADM_1_20 SINCE_1_21, ""},
        {KUBEADM_1_20 SINCE_1_21 SINCE_1_22, ""},
        {KUBEADM_1_20 SINCE_1_21 SINCE_1_22 SINCE_1_30, ""},
        {KUBEADM_1_20 SINCE_1_21 SINCE_1_22 SINCE_1_30 SINCE_1_32, ""},
        {KUBEADM_1_20 SINCE_1_21 SINCE_1_22 SINCE_1_30 SINCE_1_32 KIND, ""},
        /* What people add. */
        {HEAD "maxPods: 250\npodPidsLimit: 4096\nserializeImagePulls: false\n"
              "tlsMinVersion: VersionTLS12\nkubeAPIQPS: 50\nseccompDefault: true\n",
         "kubeAPIQPS is accepted, but has no effect\n"},
        {HEAD "logging:\n  flushFrequency: 0\n  options:\n    json:\n      infoBufferSize: \"0\"\n"
              "  verbosity: 0\n",
         ""},
        {HEAD "logging: {verbosity: 4, format: json}\nenableControllerAttachDetach: false\n",
         "enableControllerAttachDetach is accepted, but has no effect\n"},
        /* Mistakes stop the start only where something is guarded. */
        {HEAD "maxPods: \"3\"\n", "maxPods has no effect: it must be an integer\n"},
        {HEAD "logging: {somethingElse: 1}\n", "unknown field \"logging.somethingElse\"\n"},
        {HEAD "seccompDefault: \"true\"\n", "seccompDefault must be true or false"},
        {HEAD "authentication: {webhook: {enable: false}}\n",
         "unknown field \"authentication.webhook.enable\"; did you mean "
         "\"authentication.webhook.enabled\"?"},
        {HEAD "authorization.mode: Webhook\n",
         "authorization.mode must be written as nested objects"},
        {HEAD "cpuManagerPolicy: none\ntopologyManagerPolicy: none\nmemoryManagerPolicy: None\n"
              "enforceNodeAllocatable:\n- pods\ncgroupsPerQOS: true\n",
         ""},
        {HEAD "cgroupsPerQOS: false\nenforceNodeAllocatable: []\n", ""},
        {HEAD "memorySwap:\n  swapBehavior: NoSwap\nreadOnlyPort: 0\n", ""},
        /* What would not be done. */
        {HEAD "shutdownGracePeriod: 30s\nshutdownGracePeriodCriticalPods: 10s\n", ""},
        {HEAD "runOnce: true\n", "runOnce: true is not supported by this kubelet, only false"},
        {HEAD "memoryManagerPolicy: static\n",
         "memoryManagerPolicy: \"static\" is not one of: None Static"},
        {HEAD "readOnlyPort: 10255\n", "readOnlyPort: 10255 is not supported by this kubelet"},
        {HEAD "enableServer: false\n",
         "enableServer: false is not supported by this kubelet, only true"},
        {HEAD "enforceNodeAllocatable:\n- pods\n- system-reserved\n",
         "enforceNodeAllocatable: [\"pods\",\"system-reserved\"] is not supported by this kubelet, "
         "only [\"pods\"] [\"none\"]"},
        {HEAD "memorySwap:\n  swapBehaviour: LimitedSwap\n",
         "unknown field \"memorySwap.swapBehaviour\"; did you mean \"memorySwap.swapBehavior\"?"},
        {HEAD "tlsCipherSuites: TLS_AES_128_GCM_SHA256\n", "tlsCipherSuites must be a list"},
        /* What nobody knows. */
        {HEAD "maxPod: 3\n", "unknown field \"maxPod\"; did you mean \"maxPods\"?"},
        {HEAD "evictionhard: {}\n",
         "unknown field \"evictionhard\"; did you mean \"evictionHard\"?"},
        {HEAD "shutdownGrace: 1s\nsomethingElseEntirely: 1\n", "unknown field \"shutdownGrace\""},
        {HEAD "somethingElseEntirely: 1\n", "unknown field \"somethingElseEntirely\""},
    };
    const struct kube_json_limits limits = kube_json_limits_default();

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
        yyjson_mut_val *config = NULL;
        struct kvs_error error;
        BUF(why);
        bool stops = cases[i].why[0] != '\0' && strchr(cases[i].why, '\n') == NULL;

        assert_int_equal(
            kube_yaml_read_into(doc, view_str(cases[i].yaml), &limits, &config, NULL, &error), 0);
        assert_int_equal(kubelet_config_check(config, &why, &why), stops ? KVS_E_INVALID : 0);
        assert_text(&why, cases[i].why);
        yyjson_mut_doc_free(doc);
    }
}

/* Reads `json` (with ' for ") as a configuration file. */
static void read_settings(const char *json, struct kubelet_settings *s)
{
    char path[] = "/tmp/kubelet-config-XXXXXX";
    struct buf text = text_of(json);
    struct kvs_error error = {0};
    int fd = mkstemp(path);
    int err;

    assert_int_equal(write(fd, text.data, text.len), text.len);
    assert_int_equal(close(fd), 0);
    settings_init(s);
    err = settings_read(s, path, NULL, &(struct field_flags){{NULL}}, &error);
    assert_int_equal(unlink(path), 0);
    assert_string_equal(error.msg, "");
    assert_int_equal(err, 0);
    buf_fini(&text);
}

/* No value is the default, and no two numbers or strings are equal. */
#define SHOWN_FIELDS                                                                               \
    "'address':'10.0.0.1','healthzBindAddress':'10.0.0.2','tlsCertFile':'/c',"                     \
    "'tlsPrivateKeyFile':'/k','clusterDomain':'d','resolvConf':'/r','cgroupRoot':'/g',"            \
    "'cgroupDriver':'systemd','staticPodPath':'/s','containerRuntimeEndpoint':'/e',"               \
    "'cgroupsPerQOS':false,'enforceNodeAllocatable':['none'],'clusterDNS':['1.1.1.1','::1'],"      \
    "'authentication':{'webhook':{'enabled':false,'cacheTTL':'1s'},"                               \
    "'x509':{'clientCAFile':'/a'},'anonymous':{'enabled':true}},"                                  \
    "'authorization':{'webhook':{'cacheAuthorizedTTL':'2s','cacheUnauthorizedTTL':'3s'},"          \
    "'mode':'AlwaysAllow'},'containerLogMaxSize':'1024','containerLogMaxFiles':2,"                 \
    "'cpuCFSQuota':false,'cpuCFSQuotaPeriod':'4ms','eventRecordQPS':3,"                            \
    "'makeIPTablesUtilChains':true,'imageGCHighThresholdPercent':100,"                             \
    "'imageGCLowThresholdPercent':0,'imageMinimumGCAge':'5s','nodeStatusMaxImages':4,"             \
    "'podPidsLimit':5,'syncFrequency':'6s','tlsMinVersion':'VersionTLS13',"                        \
    "'tlsCipherSuites':['A','B'],'port':65535,'healthzPort':6,'maxPods':7,"                        \
    "'nodeLeaseDurationSeconds':8,'nodeStatusUpdateFrequency':'7s',"                               \
    "'nodeStatusReportFrequency':'8s','fileCheckFrequency':'9s','kubeReserved':{'cpu':'1'},"       \
    "'systemReserved':{'cpu':'2','memory':'1Gi'},'evictionHard':{'pid.available':'3'},"            \
    "'evictionSoft':{'pid.available':'4'},'evictionSoftGracePeriod':{'pid.available':'5s'},"       \
    "'evictionMinimumReclaim':{'pid.available':'6'},'evictionPressureTransitionPeriod':'11s',"     \
    "'evictionMaxPodGracePeriod':9,'allowedUnsafeSysctls':['kernel.msg*'],"                        \
    "'shutdownGracePeriod':'13s','shutdownGracePeriodCriticalPods':'12s',"                         \
    "'protectKernelDefaults':true,'failSwapOn':true,'failCgroupV1':true,'seccompDefault':true,"    \
    "'enableSystemLogHandler':false,'registerNode':false,'rotateCertificates':true,"               \
    "'serverTLSBootstrap':true,'cpuManagerPolicy':'static','cpuManagerReconcilePeriod':'14s',"     \
    "'reservedSystemCPUs':'0-1','memorySwap':{'swapBehavior':'LimitedSwap'},"                      \
    "'imagePullCredentialsVerificationPolicy':'NeverVerifyAllowlistedImages',"                     \
    "'preloadedImagesVerificationAllowlist':['a:1/*','b:2/"                                        \
    "c'],'userNamespaces':{'idsPerPod':131072},"                                                   \
    "'crashLoopBackOff':{'maxContainerRestartPeriod':'15s'},'imageMaximumGCAge':'2160h',"          \
    "'mergeDefaultEvictionSettings':true,'enableSystemLogQuery':false,"                            \
    "'runtimeRequestTimeout':'16s','cpuManagerPolicyOptions':{'full-pcpus-only':'true'},"          \
    "'topologyManagerPolicy':'restricted',"                                                        \
    "'topologyManagerPolicyOptions':{'max-allowable-numa-nodes':'9'},'topologyManagerScope':'pod'" \
    ",'memoryManagerPolicy':'Static','reservedMemory':[{'numaNode':1,'limits':{'memory':'17'}}]"   \
    ",'memoryReservationPolicy':'TieredReservation','memoryThrottlingFactor':0.5"

TEST(configz_shows_the_file)
{
    struct buf expected = text_of("{'kubeletconfig':{" SHOWN_FIELDS "}}");
    struct kubelet_settings s;
    BUF(page);

    read_settings("{'kind':'KubeletConfiguration'," SHOWN_FIELDS "}", &s);
    assert_int_equal(settings_write(&s, &page), 0);
    assert_text(&page, (const char *)expected.data);
    buf_fini(&expected);
    settings_fini(&s);
}

TEST(defaults_and_hidden_fields)
{
    struct kubelet_settings s;

    read_settings("{'kind':'KubeletConfiguration','syncFrequency':'0s','clusterDomain':'',"
                  "'evictionHard':'x',"
                  "'maxPods':'3','tlsCipherSuites':[],'podPidsLimit':-1,'resolvConf':'',"
                  "'nodeStatusUpdateFrequency':'7s','oomScoreAdj':-999,'logging':{'verbosity':4},"
                  "'featureGates':{'A':true,'B':'true'}}",
                  &s);
    assert_int_equal(s.sync_ms, 60 * 1000);
    assert_string_equal(s.cluster_domain, "cluster.local");
    assert_int_equal(s.max_pods, 110);
    assert_string_equal(s.eviction.hard, KUBELET_EVICTION_HARD);
    assert_null(s.process.tls.cipher_suites);
    assert_int_equal(s.pids_max, 0);
    assert_string_equal(s.resolv_conf, "/dev/null");
    assert_int_equal(s.report_ms, 7 * 1000);
    assert_int_equal(s.oom_score, -999);
    assert_int_equal(s.process.verbosity, 4);
    assert_string_equal(s.file_gates, "A=true,B=");
    settings_fini(&s);
}
