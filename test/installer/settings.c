/* A bad setting is refused with its cause, before anything is created. */
#include "cluster/script/files.h"
#include "world.h"

static const struct {
    const char *file;
    const char *cause;
} settings[] = {
    {"name: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa.bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", "at most 63"},
    {"name: A_b", "is not a DNS name"},
    {"podNetwork: flannel", "is not auto, routes"},
    {"tlsSANs: {a: b}", "tlsSANs"},
    {"tlsSANs: [a_b]", "tlsSANs"},
    {"dataDir: data", "not an absolute path"},
    {"dataDir: '/a,b'", "without commas"},
    {"dataDir: /var/lib/keelson/a", "dataDir"},
    {"dataDir: /var/lib/kubelet/a", "dataDir"},
    {"dataDir: /etc/keelson/a", "dataDir"},
    {"dataDir: /bad.yaml", "is not a folder"},
    {"httpProxy: ftp://proxy.test", "is not a URL"},
    {"httpsProxy: http://a:%zz@proxy.test", "is not a URL"},
    {"httpsProxy: http://a:%2z@proxy.test", "is not a URL"},
    {"noProxy: {a: b}", "not a list of names"},
    {"noProxy: [a$b]", "not a list of names"},
    {("runtimeEndpoint: /aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
      "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"),
     "runtimeEndpoint"},
    {"runtimeEndpoint: \"/a\\tb\"", "runtimeEndpoint"},
    {"defaultRuntime: A", "lowercase letters"},
    {"runtimeHandlers: {runc: /bin/runc}", "runc"},
    {"runtimeHandlers: {a: relative}", "absolute path"},
    {"runtimeHandlers: [a]", "must map names"},
    {"shim: conmon", "neither containerd nor keelson"},
    {"podCIDR: 10.244.0.1/16", "did you mean 10.244.0.0/16"},
    {"podCIDR: 10.244.0.0/31", "podCIDR"},
    {"podCIDR: 0.0.0.0/1", "podCIDR"},
    {"podCIDR: pods", "podCIDR"},
    {"podCIDR: '::ffff:10.0.0.0/104'", "podCIDR"},
    {"address: host.test", "address"},
    {"virtualAddress: '192.0.2.9,fd00::9'", "only one address"},
    {"backup: 1d", "must be a mapping"},
    {"backup: {interval: 1s}", "at least 1m"},
    {"backup: {interval: often}", "at least 1m"},
    {"backup: {keep: 0}", "not a positive number"},
    {"backup: {volumes: some}", "true or false"},
    {"backup: {volumes: true}", "set backup.to"},
    {"backup: {encryptTo: [age1]}", "public keys"},
    {"backup: {to: [a]}", "must be text"},
    {"backup: {to: /etc/keelson/b}", "uses /etc/keelson/b itself"},
    {"backup: {to: /var/lib/keelson/backups}", "itself"},
    {"backup: {to: 's3://'}", "absolute path or s3"},
    {"backup: {to: 's3://key@bucket'}", "absolute path or s3"},
    {"backup: {to: 's3://bucket'}", "must be the URL of its store"},
    {"backup: {endpoint: 'https://a@s3.test'}", "must have the form"},
    {"backup: {region: a b}", "such as us-east-1"},
    {"backup: {caFile: absent.pem}", "absent.pem"},
    {"backup: {caFile: /bad.yaml}", "certificates as PEM"},
    {"store: etcd", "must be a mapping"},
    {"store: {url: a}", "unknown key"},
    {"store: {endpoints: []}", "must list the URLs"},
    {"store: {endpoints: [etcd.test]}", "must be URLs"},
    {"store: {endpoints: ['http://a.test', 'https://b.test']}", "all with https"},
    {"store: {endpoints: ['http://u@a.test']}", "must be URLs"},
    {"store: {endpoints: ['http://a.test'], caFile: a}", "need endpoints with https"},
    {"store: {endpoints: ['https://a.test'], caFile: [a]}", "the name of a file"},
    {"store: {endpoints: ['https://a.test'], caFile: absent}", "store.caFile"},
    {"store: {endpoints: ['https://a.test'], certFile: absent}", "store.certFile"},
    {"store: {endpoints: ['https://a.test'], keyFile: absent}", "store.keyFile"},
    {"store: {endpoints: ['https://a.test'], caFile: /bad.yaml}", "store.caFile"},
    {"store: {endpoints: ['https://a.test'], keyFile: /bad.yaml}", "given together"},
    {"store: {endpoints: ['https://a.test'], certFile: /bad.yaml, keyFile: /bad.yaml}",
     "store.certFile and store.keyFile"},
    {"registries: {mirrors: [a]}", "registries.mirrors"},
    {"registries: {configs: [a]}", "registries.configs"},
    {"registries: {configs: {'a b': {}}}", "not a host name"},
    {"registries: {configs: {'[fd00::1': {}}}", "not a host name"},
    {"registries: {configs: {'': {}}}", "not a host name"},
    {"registries: {mirrors: {a.test: {endpoint: []}}}", "endpoint"},
    {"registries: {mirrors: {a.test: {endpoint: ['ftp://b.test']}}}", "endpoint"},
    {"registries: {mirrors: {a.test: {endpoint: ['https://']}}}", "endpoint"},
    {"registries: {mirrors: {a.test: {endpoint: ['https://b.test?x']}}}", "endpoint"},
    {("registries: {mirrors: {a.test: {endpoint: ['https://b.test', 'https://b.test']}}"
      "}"),
     "endpoint"},
    {"registries: {configs: {a.test: {login: a}}}", "login"},
    {"registries: {configs: {a.test: {auth: {user: a}}}}", "user"},
    {"registries: {configs: {a.test: {auth: {username: a, password: \"a\\tb\"}}}}", "auth"},
    {"registries: {configs: {a.test: {auth: {auth: YQ==}}}}", "USERNAME:PASSWORD"},
    {"registries: {configs: {a.test: {auth: {auth: '?'}}}}", "USERNAME:PASSWORD"},
    {"registries: {configs: {a.test: {auth: {auth: YTpi, identity_token: a}}}}", "auth"},
    {"registries: {configs: {a.test: {tls: {pem: a}}}}", "pem"},
    {"registries: {configs: {a.test: {tls: {ca: [a]}}}}", "must be PEM text"},
    {"registries: {configs: {a.test: {tls: {cert: [a]}}}}", "must be PEM text"},
    {"registries: {configs: {a.test: {tls: {key: [a]}}}}", "must be PEM text"},
    {"registries: {configs: {a.test: {tls: {ca: a, ca_file: /bad.yaml}}}}", "ca_file"},
    {"registries: {configs: {a.test: {tls: {insecure_skip_verify: [a]}}}}", "insecure_skip_verify"},
    {"registries: {configs: {a.test: {tls: {key: a}}}}", "tls"},
    {"registries: {configs: {a.test: {tls: {cert: a, key: a}}}}", "tls"},
};

void bad_settings_change_nothing(void)
{
    scene_enter("empty");
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        machine_write(S1, "/bad.yaml", settings[i].file);
        world_note(textf("/bad.yaml: %s\n", settings[i].file));
        (void)command_refuses(S1, "init --config /bad.yaml", settings[i].cause);
        EXPECT(!files_exists(machine_path(S1, HOST_MACHINE)));
    }
}
