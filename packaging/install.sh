#!/bin/sh
# Installs Keelson from its archive. Needs no network.
#
#   install.sh [--prefix DIR] [--force] [--public-key FILE] [ARCHIVE]
#
#   ARCHIVE        must be listed in the SHA256SUMS beside it. The default is the archive for this machine beside this script,
#                  or the unpacked archive that this script is part of.
#   --prefix       where to install (/usr/local)
#   --force        also replace files that this script did not install
#   --public-key   install only if SHA256SUMS.sig is a signature of SHA256SUMS by this key (PEM). Needs openssl, and room
#                  for a copy of the archive in TMPDIR (/tmp).
set -eu
umask 022
export LC_ALL=C

# The installed files, with their checksums.
LIST=share/doc/keelson/SHA256SUMS
KEY_BEGIN='-----BEGIN PUBLIC KEY-----'

fail() {
    printf 'install.sh: %s\n' "$1" >&2
    exit 1
}

usage() {
    sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$0"
}

paths_in() { # list
    [ ! -e "$1" ] || cut -c 67- "$1"
}

# The paths of the first list that the second lacks. Not every busybox has comm.
only_in() {
    sort "$stage/$1" "$stage/$2" "$stage/$2" | uniq -u
}

# Not with grep, which would take each line of a file's name for a pattern.
check_sum() { # the archive or its copy, the list or its copy
    name=${archive##*/} listed=''
    while IFS= read -r line || [ -n "$line" ]; do
        [ "${line#*  }" != "$name" ] || listed=${line%%  *}
    done <"$2"
    [ -n "$listed" ] || fail "$name is not listed in $sums"
    sum=$(sha256sum <"$1")
    [ "${sum%% *}" = "$listed" ] || fail "$archive does not match $sums"
}

copy_small() { # file, name of the copy
    head -c 1048577 <"$1" >"$copies/$2" || fail "cannot read $1"
    [ "$(wc -c <"$copies/$2")" -le 1048576 ] || fail "$1 is larger than 1 MiB"
}

# Others may be able to write to the originals, so only private copies are verified and used.
verify() {
    command -v openssl >/dev/null || fail "--public-key needs the program openssl, which is not installed"
    [ -f "$sums.sig" ] || fail "$sums.sig does not exist; copy it together with the archive"
    copies=$(mktemp -d)
    copy_small "$key" key
    copy_small "$sums" sums
    copy_small "$sums.sig" signature
    if ! grep -q -e "$KEY_BEGIN" "$copies/key" || ! openssl pkey -pubin -in "$copies/key" -noout 2>/dev/null; then
        fail "$key is not a public key in PEM, which begins with $KEY_BEGIN"
    fi
    openssl dgst -sha256 -verify "$copies/key" -signature "$copies/signature" "$copies/sums" >/dev/null 2>&1 ||
        fail "$sums.sig is not a signature of $sums by the key $key"
    cat <"$archive" >"$copies/archive" || fail "cannot copy $archive to $copies; set TMPDIR to a directory with more room"
    check_sum "$copies/archive" "$copies/sums"
}

prefix=/usr/local force='' archive='' copies='' stage=''
unset key
while [ $# -gt 0 ]; do
    case $1 in
    --prefix) [ $# -ge 2 ] || fail "--prefix needs a directory"; prefix=$2; shift ;;
    --prefix=*) prefix=${1#*=} ;;
    --public-key) [ $# -ge 2 ] || fail "--public-key needs a file"; key=$2; shift ;;
    --public-key=*) key=${1#*=} ;;
    --force) force=1 ;;
    -h | --help) usage; exit ;;
    -*) echo "install.sh: unknown option $1" >&2; usage >&2; exit 2 ;;
    *) [ -z "$archive" ] || fail "more than one archive given"; archive=$1 ;;
    esac
    shift
done
[ -n "$prefix" ] || fail "--prefix needs a directory"
# An empty variable in the caller's script must not turn the verification off.
[ -n "${key-none}" ] || fail "--public-key needs a file"

trap '[ -z "$copies" ] || rm -rf "$copies"; [ -z "$stage" ] || rm -rf "$stage"' EXIT
trap 'exit 1' HUP INT TERM

here=$(dirname "$0")
if [ -z "$archive" ] && [ ! -e "$here/$LIST" ]; then
    case $(uname -m) in
    x86_64) arch=amd64 ;;
    aarch64) arch=arm64 ;;
    *) fail "there is no archive for $(uname -m)" ;;
    esac
    set -- "$here"/keelson-*-linux-"$arch".tar.gz
    [ $# -eq 1 ] || fail "there are several archives in $here; name one"
    archive=$1
fi
if [ -n "$archive" ]; then
    [ -f "$archive" ] || fail "$archive does not exist"
    sums=$(dirname "$archive")/SHA256SUMS
    [ -f "$sums" ] || fail "$sums does not exist; copy it together with the archive"
fi
if [ -n "${key-}" ]; then
    [ -n "$archive" ] || fail "an unpacked archive cannot be verified; with --public-key, name the archive"
    verify
    printf 'Verified %s with the key %s.\n' "$archive" "$key"
    archive=$copies/archive
elif [ -n "$archive" ]; then
    check_sum "$archive" "$sums"
fi

mkdir -p -- "$prefix" 2>/dev/null || :
[ -w "$prefix" ] || fail "cannot write to $prefix; run as root or give --prefix"
prefix=$(CDPATH='' cd -- "$prefix" && pwd)
# On the same file system, so that mv renames.
stage=$(mktemp -d "$prefix/.keelson-install.XXXXXX")
if [ -n "$archive" ]; then
    tar -xzf - --no-same-owner --strip-components=1 -C "$stage" <"$archive"
else
    cp -R "$here/bin" "$here/lib" "$here/libexec" "$here/share" "$stage"
fi
(cd "$stage" && sha256sum -c "$LIST" >/dev/null) || fail "the files do not match their checksums"
"$stage/bin/keelson" version >/dev/null || fail "the programs do not run here; they need their architecture, and a file system without noexec"

paths_in "$stage/$LIST" | sort >"$stage/new"
paths_in "$prefix/$LIST" | sort >"$stage/old"
only_in new old | while read -r path; do
    if [ -z "$force" ] && { [ -e "$prefix/$path" ] || [ -L "$prefix/$path" ]; }; then
        fail "$prefix/$path was not installed by this script; give another --prefix, or --force to replace it"
    fi
done

# The list goes first, so that an interrupted installation can be repeated. Files are replaced, never written into: a running
# cluster has hard links to them.
only_in old new | while read -r path; do
    rm -f "$prefix/$path"
done
sed -n 's,/[^/]*$,,p' "$stage/new" | sort -u | (cd "$prefix" && xargs mkdir -p "${LIST%/*}")
for path in "$LIST" $(cat "$stage/new"); do
    mv -f "$stage/$path" "$prefix/${path%/*}/"
done

[ -n "${key-}" ] || echo "The checksums match. No signature was checked; --public-key does that."
printf 'Keelson is installed in %s.\n' "$prefix"
if [ -e /var/lib/keelson/machine.json ]; then
    printf 'This machine is a member of a cluster, which still runs the old programs. Switch with:\n  %s upgrade\n' "$prefix/bin/keelson"
else
    printf 'Create a cluster with:\n  %s init\n' "$prefix/bin/keelson"
fi
