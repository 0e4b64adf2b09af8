# tools/package fills the build root, writes NAME.files, and defines keelson_version and deb, the folder packaging/deb.
# The scriptlets turn rpm's arguments into dpkg's, and then are the Debian packages' scripts.

# The programs are finished: stripping them would remove their entry code.
%global __os_install_post %{nil}
%global _build_id_links none

Name: keelson
Version: %{keelson_version}
Release: 1
Summary: Kubernetes in C
License: Apache-2.0
AutoReqProv: no
Requires: kvstored = %{version}-%{release}, kvctl = %{version}-%{release}
Requires: (container-selinux if selinux-policy-targeted)
Recommends: ca-certificates, iproute, nftables, tar

%description
API server, scheduler, controllers, kubelet, proxy and DNS server, a container
runtime, and the command that sets them up as a cluster. The licences of the
included libraries are in /usr/share/doc/keelson.

%files -f keelson.files

%post
if [ -e /etc/selinux/config ] && command -v semodule >/dev/null; then
    semodule -i /usr/share/selinux/packages/keelson-package.cil && restorecon -R /usr/libexec/keelson
fi
[ "$1" = 1 ] || touch /run/keelson-package-upgrade

# Only now are the earlier version's files gone, which `keelson upgrade` would copy too.
%posttrans
set -- configure
if [ -e /run/keelson-package-upgrade ]; then
    rm /run/keelson-package-upgrade
    set -- configure earlier
fi
KEELSON_RETRY='keelson upgrade'
%include %{deb}/keelson/postinst

%preun
[ "$1" = 0 ] || exit 0
set -- remove
%include %{deb}/keelson/prerm

%postun
[ "$1" = 0 ] || exit 0
if [ -e /etc/selinux/config ] && command -v semodule >/dev/null; then
    semodule -r keelson-package
fi
set -- purge
%include %{deb}/keelson/postrm

%package -n kvstored
Summary: Replicated key-value store with etcd's v3 API: server
AutoReqProv: no
Requires(post): shadow-utils
Recommends: kvctl

%description -n kvstored
Accepts etcd's flags and clients. kvctl imports existing etcd data.

%files -n kvstored -f kvstored.files

%post -n kvstored
if [ "$1" = 1 ]; then set -- configure; else set -- configure earlier; fi
%include %{deb}/kvstored/postinst

%preun -n kvstored
[ "$1" = 0 ] || exit 0
set -- remove
%include %{deb}/kvstored/prerm

%postun -n kvstored
%include %{deb}/kvstored/postrm

%package -n kvctl
Summary: Replicated key-value store with etcd's v3 API: command-line client
AutoReqProv: no

%description -n kvctl
Provides etcdctl's commands and some additional ones, for kvstored and etcd.

%files -n kvctl -f kvctl.files
