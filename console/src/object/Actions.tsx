// Scale, restart, cordon and delete. Each asks first.
import type { FunctionComponent } from "preact";
import { useState } from "preact/hooks";
import { objectPath, type Resource } from "../api/discovery";
import { useGet } from "../api/hooks";
import { send } from "../api/http";
import { right, type Right } from "../api/rights";
import type { KubeNode, Workload } from "../api/types";
import { podSelector, REVISIONS } from "../model/workload";
import { Dialog } from "../ui/Dialog";
import { Guarded } from "../ui/Guarded";
import { Failure, lazy } from "../ui/states";
import { Consequences } from "./Consequences";
import { Drain } from "./Drain";
import { Forward } from "./Forward";
import type { Subject } from "./ObjectPage";

export interface ActionProps extends Subject {
    name: string;
    path: string;
    dialog: { title: string; onClose: () => void };
}

const Rollback = lazy(async () => (await import("../workload/Rollback")).Rollback, true);

const ALSO_DELETED: Record<string, string> = {
    namespaces: "Everything in this namespace",
    "customresourcedefinitions.apiextensions.k8s.io": "Every object of this kind",
};

const patch = (path: string, spec: object) => send("PATCH", `${path}?fieldManager=keelson-console`, { spec });

/** Without what changes by itself, which would start the preview again. */
function scaled(resource: Resource, { metadata, spec }: Workload, replicas: number) {
    const { name, namespace, labels, annotations, ownerReferences } = metadata;
    const { apiVersion, kind } = resource;
    return JSON.stringify({
        apiVersion,
        kind,
        metadata: { name, namespace, labels, annotations, ownerReferences },
        spec: { ...spec, replicas },
    });
}

function Scale({ name, path, resource, object, dialog }: ActionProps) {
    const { data, error } = useGet<{ spec?: { replicas?: number } }>(`${path}/scale`);
    const [typed, setTyped] = useState<string>();
    const value = typed ?? (data ? String(data.spec?.replicas ?? 0) : "");
    return (
        <Dialog {...dialog} action={{ name, run: () => patch(`${path}/scale`, { replicas: Number(value) }) }}>
            <label>
                Replicas{" "}
                <input type="number" required min={0} value={value} onInput={(event) => setTyped(event.currentTarget.value)} />
            </label>
            <Failure error={error} />
            {typed && podSelector(resource.id, object) && (
                <Consequences action="replace" manifest={scaled(resource, object as Workload, Number(typed))} />
            )}
        </Dialog>
    );
}

function Restart({ name, path, object, dialog }: ActionProps) {
    const paused = (object as { spec?: { paused?: boolean } }).spec?.paused;
    const run = () =>
        patch(path, { template: { metadata: { annotations: { "kubectl.kubernetes.io/restartedAt": new Date().toISOString() } } } });
    return (
        <Dialog {...dialog} action={{ name, run, disabled: paused }}>
            <p>
                {paused
                    ? "A paused Deployment cannot be restarted."
                    : "Its pods will be replaced according to its update strategy."}
            </p>
        </Dialog>
    );
}

const Cordon = ({ name, path, dialog }: ActionProps) => (
    <Dialog {...dialog} action={{ name, run: () => patch(path, { unschedulable: name === "Cordon" }) }}>
        <p>
            {name === "Cordon"
                ? "No new pods will be scheduled on it. Its pods keep running."
                : "Pods can be scheduled on it again."}
        </p>
    </Dialog>
);

function Delete({ name, path, resource, object, dialog }: ActionProps) {
    const run = () => send("DELETE", path, { propagationPolicy: "Background", preconditions: { uid: object.metadata.uid } });
    return (
        <Dialog {...dialog} action={{ name, run, danger: true }}>
            <p>{ALSO_DELETED[resource.id] ?? "Everything that it owns"} will be deleted too. This cannot be undone.</p>
            <Consequences
                action="delete"
                resource={resource.id}
                namespace={object.metadata.namespace}
                name={object.metadata.name}
            />
        </Dialog>
    );
}

const DIALOGS: Record<string, FunctionComponent<ActionProps>> = {
    "Port forward": Forward,
    Scale,
    Restart,
    "Roll back": Rollback,
    Cordon,
    Uncordon: Cordon,
    Drain,
    Delete,
};

export function Actions({ resource, object }: Subject) {
    const [chosen, setChosen] = useState("");
    const { name, namespace } = object.metadata;
    const to = (verb: string, subresource = "") => right(verb, resource.id + subresource, object.metadata);
    const node = resource.id === "nodes" && (object as KubeNode);
    const revisions = REVISIONS[resource.id];
    // Each action that the object has, with the rights that it needs.
    const offered: Record<string, Right[] | false> = {
        "Port forward":
            resource.id === "pods"
                ? [to("create", "/portforward")]
                : resource.id === "services" &&
                  !!podSelector(resource.id, object) && [
                      right("list", "pods", { namespace }),
                      right("create", "pods/portforward", { namespace }),
                  ],
        Scale: resource.subresources.includes("scale") && [to("patch", "/scale")],
        Restart: !!revisions && [to("patch")],
        "Roll back": !!revisions && [to("patch"), right("list", `${revisions}.apps`, { namespace })],
        [node && node.spec.unschedulable ? "Uncordon" : "Cordon"]: node && [to("patch")],
        Drain: node && [to("patch"), right("list", "pods"), right("create", "pods/eviction")],
        Delete: resource.verbs.includes("delete") && [to("delete")],
    };
    const Chosen = DIALOGS[chosen];
    const dialog = {
        title: `${chosen} ${resource.kind} ${namespace ? `${namespace}/` : ""}${name}?`,
        onClose: () => setChosen(""),
    };
    return (
        <>
            {Object.entries(offered).map(
                ([action, needs]) =>
                    needs && (
                        <Guarded
                            key={action}
                            needs={needs}
                            class={action === "Delete" ? "danger" : ""}
                            onClick={() => setChosen(action)}
                        >
                            {action}
                        </Guarded>
                    ),
            )}
            {Chosen && (
                <Chosen
                    name={chosen}
                    path={objectPath(resource, object.metadata)}
                    resource={resource}
                    object={object}
                    dialog={dialog}
                />
            )}
        </>
    );
}
