/* What pods may do on their node, and on which system they run. Texts are those of
 * Kubernetes 1.32. */

#include "kube_refused.h"

#define CONTAINER(more) "{'spec':{'containers':[{'name':'c','image':'i'," more "}]}}"
#define POD(more)       "{'spec':{'containers':[{'name':'c','image':'i'}]," more "}}"

static const struct sample contexts[] = {
    {"v1/pods", POD("'securityContext':{'runAsUser':-1,'fsGroup':-1,'supplementalGroups':[1,-2]}"),
     NULL,
     "[spec.securityContext.fsGroup: Invalid value: -1: must be between 0 and 2147483647, "
     "inclusive, spec.securityContext.runAsUser: Invalid value: -1: must be between 0 and "
     "2147483647, inclusive, spec.securityContext.supplementalGroups[1]: Invalid value: -2: must "
     "be between 0 and 2147483647, inclusive]"},
    {"v1/pods", POD("'hostPID':true,'shareProcessNamespace':true"), NULL,
     "spec.securityContext.shareProcessNamespace: Invalid value: true: ShareProcessNamespace and "
     "HostPID cannot both be enabled"},
    {"v1/pods",
     POD("'securityContext':{'sysctls':[{'name':'net/core/somaxconn','value':'1'},"
         "{'name':'kernel..x','value':'1'},{'name':'kernel.a_','value':'1'}]}"),
     NULL,
     "[spec.securityContext.sysctls[1].name: Invalid value: \"kernel..x\": must have at most 253 "
     "characters and match regex ^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\."
     "/])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$, spec.securityContext.sysctls[2].name: Invalid value: "
     "\"kernel.a_\": must have at most 253 characters and match regex "
     "^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$]"},
    {"v1/pods",
     POD("'hostNetwork':true,'hostIPC':true,"
         "'securityContext':{'sysctls':[{'name':'net.core.somaxconn','value':'1'},"
         "{'name':'kernel.shmall','value':'1'},{'name':'kernel.shmall','value':'2'}]}"),
     NULL,
     "[spec.securityContext.sysctls[0].name: Invalid value: \"net.core.somaxconn\": may not be "
     "specified when 'hostNetwork' is true, spec.securityContext.sysctls[1].name: Invalid value: "
     "\"kernel.shmall\": may not be specified when 'hostIPC' is true, spec.securityContext."
     "sysctls[2].name: Duplicate value: \"kernel.shmall\", spec.securityContext.sysctls[2].name: "
     "Invalid value: \"kernel.shmall\": may not be specified when 'hostIPC' is true]"},
    {"v1/pods",
     POD("'securityContext':{'fsGroupChangePolicy':'Never','supplementalGroupsPolicy':'All'}"),
     NULL,
     "[spec.securityContext.fsGroupChangePolicy: Unsupported value: \"Never\": supported values: "
     "\"Always\", \"OnRootMismatch\", spec.securityContext.supplementalGroupsPolicy: Unsupported "
     "value: \"All\": supported values: \"Merge\", \"Strict\"]"},
    {"v1/pods", POD("'securityContext':{'seccompProfile':{'type':'Localhost'}}"), NULL,
     "spec.securityContext.seccompProfile.localhostProfile: Required value: must be set when "
     "seccomp type is Localhost"},
    {"v1/pods",
     POD("'securityContext':{'seccompProfile':{'type':'Localhost','localhostProfile':'/p'}}"), NULL,
     "spec.securityContext.seccompProfile.localhostProfile: Invalid value: \"/p\": must be a "
     "relative path"},
    {"v1/pods",
     POD("'securityContext':{'seccompProfile':{'type':'Unconfined','localhostProfile':'p'}}"), NULL,
     "spec.securityContext.seccompProfile.localhostProfile: Invalid value: "
     "{\"type\":\"Unconfined\",\"localhostProfile\":\"p\"}: can only be set when seccomp type is "
     "Localhost"},
    {"v1/pods",
     POD("'securityContext':{'appArmorProfile':{'type':'Localhost','localhostProfile':' p'}}"),
     NULL,
     "spec.securityContext.appArmorProfile.localhostProfile: Invalid value: \" p\": must not be "
     "padded with whitespace"},
    {"v1/pods",
     POD("'securityContext':{'appArmorProfile':{'type':'RuntimeDefault','localhostProfile':'p'}}"),
     NULL,
     "spec.securityContext.appArmorProfile.localhostProfile: Invalid value: \"p\": can only be set "
     "when AppArmor type is Localhost"},
    {"v1/pods", POD("'securityContext':{'appArmorProfile':{}}"), NULL,
     "spec.securityContext.appArmorProfile.type: Required value: type is required when "
     "appArmorProfile is set"},
    {"v1/pods",
     CONTAINER("'securityContext':{'allowPrivilegeEscalation':false,'privileged':true,"
               "'capabilities':{'add':['CAP_SYS_ADMIN']}}"),
     NULL,
     "[spec.containers[0].securityContext: Invalid value: "
     "{\"capabilities\":{\"add\":[\"CAP_SYS_ADMIN\"]},\"privileged\":true,"
     "\"allowPrivilegeEscalation\":false}: cannot set `allowPrivilegeEscalation` to false and "
     "`privileged` to true, spec.containers[0].securityContext: Invalid value: "
     "{\"capabilities\":{\"add\":[\"CAP_SYS_ADMIN\"]},\"privileged\":true,"
     "\"allowPrivilegeEscalation\":false}: cannot set `allowPrivilegeEscalation` to false and "
     "`capabilities.Add` CAP_SYS_ADMIN]"},
    {"v1/pods", CONTAINER("'securityContext':{'allowPrivilegeEscalation':true,'privileged':true}"),
     NULL, ""},
    {"v1/pods", CONTAINER("'securityContext':{'procMount':'Unmasked'}"), NULL,
     "spec.containers[0].securityContext.procMount: Invalid value: \"Unmasked\": `hostUsers` must "
     "be false to use `Unmasked`"},
    {"v1/pods", CONTAINER("'securityContext':{'windowsOptions':{'runAsUserName':'a\\\\b\\\\c'}}"),
     NULL,
     "spec.containers[0].securityContext.windowsOptions.runAsUserName: Invalid value: "
     "\"a\\\\b\\\\c\": runAsUserName cannot contain more than one backslash"},
    {"v1/pods",
     CONTAINER("'securityContext':{'windowsOptions':{'runAsUserName':'CORP\\\\user',"
               "'gmsaCredentialSpecName':'A'}}"),
     NULL,
     "spec.containers[0].securityContext.windowsOptions.gmsaCredentialSpecName: Invalid value: "
     "\"A\": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, "
     "'-' or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex "
     "used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {"v1/pods",
     CONTAINER("'securityContext':{'windowsOptions':{'runAsUserName':'a:b\\\\...',"
               "'gmsaCredentialSpec':''}}"),
     NULL,
     "[spec.containers[0].securityContext.windowsOptions.gmsaCredentialSpec: Invalid value: \"\": "
     "gmsaCredentialSpec cannot be an empty string, spec.containers[0].securityContext."
     "windowsOptions.runAsUserName: Invalid value: \"a:b\\\\...\": runAsUserName's Domain doesn't "
     "match the NetBios nor the DNS format, spec.containers[0].securityContext.windowsOptions."
     "runAsUserName: Invalid value: \"a:b\\\\...\": runAsUserName's User cannot contain only "
     "periods or spaces]"},
    {"v1/pods", CONTAINER("'securityContext':{'windowsOptions':{'hostProcess':true}}"), NULL,
     "spec.hostNetwork: Invalid value: false: hostNetwork must be true if pod contains any "
     "hostProcess containers"},
    {"v1/pods", POD("'hostNetwork':true,'securityContext':{'windowsOptions':{'hostProcess':true}}"),
     NULL, ""},
    {"v1/pods", POD("'hostUsers':false,'hostPID':true"), NULL,
     "spec.HostPID: Forbidden: when `pod.Spec.HostUsers` is false"},
    {"v1/pods", POD("'os':{'name':'plan9'}"), NULL,
     "spec.os: Unsupported value: \"plan9\": supported values: \"linux\", \"windows\""},
    {"v1/pods", POD("'os':{'name':''}"), NULL, "spec.os.name: Required value: cannot be empty"},
    {"v1/pods", POD("'os':{'name':'linux'},'securityContext':{'windowsOptions':{}}"), NULL,
     "spec.securityContext.windowsOptions: Forbidden: windows options cannot be set for a linux "
     "pod"},
    {"v1/pods",
     POD("'os':{'name':'windows'},'hostPID':true,'securityContext':{'runAsUser':1,"
         "'seLinuxOptions':{}}"),
     NULL,
     "[spec.securityContext.seLinuxOptions: Forbidden: cannot be set for a windows pod, spec."
     "hostPID: Forbidden: cannot be set for a windows pod, spec.securityContext.runAsUser: "
     "Forbidden: cannot be set for a windows pod]"},
    {"v1/pods",
     "{'spec':{'os':{'name':'windows'},'containers':[{'name':'c','image':'i',"
     "'securityContext':{'privileged':false,'runAsNonRoot':true}}]}}",
     NULL,
     "spec.containers[0].securityContext.privileged: Forbidden: cannot be set for a windows pod"},
    {"v1/pods",
     "{'metadata':{'annotations':{'controller.kubernetes.io/pod-deletion-cost':'+1','kubernetes."
     "io/config.mirror':'m','seccomp.security.alpha.kubernetes.io/pod':'x','container.apparmor."
     "security.beta.kubernetes.io/d':'y'}},'spec':{'containers':[{'name':'c','image':'i'}]}}",
     NULL,
     "[metadata.annotations[container.apparmor.security.beta.kubernetes.io/d]: Invalid value: "
     "\"d\": container not found, metadata.annotations[container.apparmor.security.beta.kubernetes."
     "io/d]: Invalid value: \"y\": invalid AppArmor profile name: \"y\", metadata."
     "annotations[controller.kubernetes.io/pod-deletion-cost]: Invalid value: \"+1\": must be a "
     "32bit integer, metadata.annotations[kubernetes.io/config.mirror]: Invalid value: \"m\": must "
     "set spec.nodeName if mirror pod annotation is set, metadata.annotations.seccomp.security."
     "alpha.kubernetes.io/pod: Invalid value: \"x\": must be a valid seccomp profile]"},
    {"v1/pods",
     "{'metadata':{'annotations':{'controller.kubernetes.io/pod-deletion-cost':'-2147483648',"
     "'seccomp.security.alpha.kubernetes.io/pod':'localhost/p','container.apparmor.security.beta."
     "kubernetes.io/c':'localhost/q'}},'spec':{'securityContext':{'seccompProfile':{'type':'Localho"
     "st','localhostProfile':'o'},'appArmorProfile':{'type':'Unconfined'}},"
     "'containers':[{'name':'c','image':'i'}]}}",
     NULL,
     "spec.securityContext.seccompProfile.localhostProfile: Forbidden: seccomp profile in "
     "annotation and field must match"},
    {"v1/pods",
     "{'metadata':{'annotations':{'container.apparmor.security.beta.kubernetes."
     "io/c':'localhost/q'}},'spec':{'containers':[{'name':'c','image':'i',"
     "'securityContext':{'appArmorProfile':{'type':'Unconfined'}}}]}}",
     NULL,
     "spec.containers[0].securityContext.appArmorProfile.type: Forbidden: apparmor type in "
     "annotation and field must match"},
    {"v1/podtemplates",
     "{'template':{'metadata':{'annotations':{'container.apparmor.security.beta.kubernetes."
     "io/c':'localhost/q'}},'spec':{'securityContext':{'appArmorProfile':{'type':'Unconfined'}},"
     "'containers':[{'name':'c','image':'i'}]}}}",
     NULL,
     "template.spec.containers[0].securityContext.appArmorProfile.type: Forbidden: apparmor type "
     "in annotation and field must match"},
};

TEST(test_contexts)
{
    run(contexts, ARRAY_LEN(contexts));
}
