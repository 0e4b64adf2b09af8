#!/bin/sh
# Runs in the Job of a HelmChart. The file `settings` sets the variables, and the arguments for `helm upgrade`.
set -eu
cd /input
export HOME=/tmp
# shellcheck source=/dev/null
. ./settings

uninstall() {
    helm uninstall "$RELEASE" --ignore-not-found --wait --timeout="$TIMEOUT"
}

if [ "$ACTION" = delete ]; then
    uninstall
    exit
fi
state=$(helm status "$RELEASE" 2>/dev/null | sed -n '/^STATUS: /{s///p;q;}')
case $POLICY:$state in
*: | *:deployed) ;;
abort:*)
    echo "The release is in the state $state, and the failurePolicy is abort. Roll it back or uninstall it." >&2
    exit 1
    ;;
*:pending-upgrade | *:pending-rollback) helm rollback "$RELEASE" --timeout="$TIMEOUT" ;;
*:pending-install | *:uninstalling | reinstall:failed) uninstall ;;
esac
# The password must not be an argument, which all users of the node can read.
if [ -e password ]; then
    # shellcheck disable=SC2086
    helm repo add --force-update --username="$(cat username)" --password-stdin $ACCESS -- source "$REPOSITORY" <password
fi
# shellcheck disable=SC2086
exec helm upgrade --install --timeout="$TIMEOUT" $ACCESS "$@" -- "$RELEASE" "$CHART"
