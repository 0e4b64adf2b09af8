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

# All that any revision has created, with its hooks.
all_objects() {
    history=$(helm history "$RELEASE") || return 1
    for revision in $(printf '%s\n' "$history" | sed -n 's/^\([0-9][0-9]*\).*/\1/p'); do
        helm get manifest "$RELEASE" --revision="$revision" && helm get hooks "$RELEASE" --revision="$revision" || return 1
    done
}

# Two revisions for which this prints the same have the same objects.
names_in() {
    manifest=$(helm get manifest "$RELEASE" --revision="$1") && printf '%s\n' "$manifest" | sed -n '/kind/p;/name/p'
}

# A rollback ends a pending state. One to the revision before deletes what the pending one has added, so then it goes to the
# pending revision itself.
end_pending() {
    pending=$(status REVISION)
    if added=$(names_in "$pending") && before=$(names_in $((pending - 1))) && [ "$added" = "$before" ]; then
        helm rollback "$RELEASE" --timeout="$TIMEOUT"
    else
        helm rollback "$RELEASE" "$pending" --no-hooks --timeout="$TIMEOUT"
    fi
}

# Whether uninstalling can delete data is not known for claims, namespaces, definitions or custom objects. So this lists the
# kinds that are harmless, and looks at every key `kind`, also in lists and references.
is_stateless() {
    manifest=$(all_objects) || return 1
    kinds=$(printf '%s\n' "$manifest" | sed 's/volumeClaimTemplate/kind: PersistentVolumeClaim /g' |
        sed 's/kind["'\'']\{0,1\} *:/\n=/g' | sed -n 's/^=[ "'\'']*\([A-Za-z0-9]*\).*/=\1/p')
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
*:pending-upgrade | *:pending-rollback) end_pending ;;
*:uninstalling | reinstall:pending-install | reinstall:failed) uninstall ;;
# Uninstalling would also delete objects that the chart has taken over.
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
