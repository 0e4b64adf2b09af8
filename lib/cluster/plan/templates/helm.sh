#!/bin/sh
# Runs in the Job of a HelmChart. The file `settings` sets the variables, and the arguments for `helm upgrade`.
set -eu
cd /input
export HOME=/tmp
# shellcheck source=/dev/null
. ./settings

status() {
    helm status "$RELEASE" 2>/dev/null | sed -n "/^$1: /{s///p;q;}"
}

uninstall() {
    helm uninstall "$RELEASE" --ignore-not-found --wait --timeout="$TIMEOUT"
}

if [ "$ACTION" = delete ]; then
    uninstall
    exit
fi
state=$(status STATUS)
case $POLICY:$state in
*: | *:deployed) ;;
abort:*)
    echo "The failurePolicy is abort, so roll back or uninstall this $state release: $(status DESCRIPTION)" >&2
    exit 1
    ;;
*:pending-upgrade | *:pending-rollback) helm rollback "$RELEASE" --timeout="$TIMEOUT" ;;
*:uninstalling | reinstall:pending-install | reinstall:failed) uninstall ;;
# A rollback to the same revision ends that state. Uninstalling would also delete objects that the chart has taken over.
*:pending-install) helm rollback "$RELEASE" "$(status REVISION)" --no-hooks --timeout="$TIMEOUT" ;;
esac
# The password must not be an argument, which all users of the node can read.
if [ -e password ]; then
    # shellcheck disable=SC2086
    helm repo add --force-update --username="$(cat username)" --password-stdin $ACCESS -- source "$REPOSITORY" <password
fi
# shellcheck disable=SC2086
exec helm upgrade --install --timeout="$TIMEOUT" $ACCESS "$@" -- "$RELEASE" "$CHART"
