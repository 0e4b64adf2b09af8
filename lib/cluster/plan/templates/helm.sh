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

# Whether uninstalling can delete data is not known for claims, namespaces, definitions or custom objects. So this lists the
# kinds that are harmless, and looks at every key `kind`, also in lists and references.
is_stateless() {
    manifest=$(helm get manifest "$RELEASE") || return 1
    kinds=$(printf '%s\n' "$manifest" | sed 's/kind["'\'']\{0,1\} *:/\n=/g' | sed -n 's/^=[ "'\'']*\([A-Za-z0-9]*\).*/=\1/p')
    for kind in $kinds; do
        case ${kind#=} in
        APIService | ClusterRole | ClusterRoleBinding | ConfigMap | CronJob | DaemonSet | Deployment | Group | Ingress) ;;
        HorizontalPodAutoscaler | IngressClass | Job | List | MutatingWebhookConfiguration | NetworkPolicy | Pod | Role) ;;
        PodDisruptionBudget | PriorityClass | RoleBinding | Secret | Service | ServiceAccount | User) ;;
        ValidatingWebhookConfiguration) ;;
        *)
            echo "The release is upgraded and not reinstalled, because its objects of the kind \"${kind#=}\" may hold data." >&2
            return 1
            ;;
        esac
    done
}

# Helm refuses --force-conflicts unless it applies on the server. By default, it keeps the method of the last revision.
applies_on_server() {
    case $SERVER_SIDE:$(helm version --short):$(status STATUS) in
    false:* | *:v3*:*) return 1 ;;
    true:* | *: | *:uninstalled) return 0 ;;
    esac
    [ "$(helm get metadata "$RELEASE" | sed -n 's/^APPLY_METHOD: //p')" = "server-side apply" ]
}

if [ "$ACTION" = delete ]; then
    uninstall
    exit
fi
state=$(status STATUS)
case $POLICY:$state in
reinstall:pending-install | reinstall:failed) is_stateless || POLICY=retry ;;
esac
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
if [ -n "$FORCES_CONFLICTS" ] && applies_on_server; then
    set -- "$@" --force-conflicts
fi
# The password must not be an argument, which all users of the node can read.
if [ -e password ]; then
    # shellcheck disable=SC2086
    helm repo add --force-update --username="$(cat username)" --password-stdin $ACCESS -- source "$REPOSITORY" <password
fi
# Without --reset-values, a chart that has lost its last values would keep them.
# shellcheck disable=SC2086
exec helm upgrade --install --reset-values --timeout="$TIMEOUT" $ACCESS "$@" -- "$RELEASE" "$CHART"
