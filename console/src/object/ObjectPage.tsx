// One object of any kind, with its tabs.
import type { FunctionComponent } from "preact";
import { useRef, useState } from "preact/hooks";
import { listPath, PODS, type Resource, titleOf } from "../api/discovery";
import { useHasHistory } from "../api/history";
import { useList } from "../api/hooks";
import { right, useRights } from "../api/rights";
import type { KubeObject, Row } from "../api/types";
import { rowStatus } from "../model/health";
import { controllerOf, podSelector } from "../model/workload";
import { Logs } from "../pod/Logs";
import { link, linkHere, useParams } from "../route";
import { Badge, Heading } from "../ui/parts";
import { ResourceTable } from "../ui/ResourceTable";
import { Empty, lazy, ListState } from "../ui/states";
import { mayDiscard } from "../unsaved";
import { WorkloadLogs } from "../workload/Logs";
import { Actions } from "./Actions";
import { Family } from "./Family";
import { Summary } from "./Summary";

export interface Subject {
    resource: Resource;
    object: KubeObject;
}

const Yaml = lazy(async () => (await import("./Yaml")).Yaml);
const Terminal = lazy(async () => (await import("../pod/Terminal")).Terminal);
const History = lazy(async () => (await import("./History")).History);
const Hidden = () => <Empty>The values of this Secret are hidden.</Empty>;

function PodsOfNode({ object }: Subject) {
    const list = useList<Row>({ path: listPath(PODS), form: "table", fields: `spec.nodeName=${object.metadata.name}` });
    return <ResourceTable id="pods" list={list} namespaces />;
}

export function ObjectPage({ resource, namespace, name }: { resource: Resource; namespace?: string; name: string }) {
    const { tab } = useParams();
    const [hidden, setHidden] = useState(resource.id === "secrets");
    const path = listPath(resource, namespace);
    const list = useList({ path, name, form: hidden ? "metadata" : undefined });
    const table = useList<Row>({ path, name, form: "table" });
    const [object] = list.items;
    const [readsLogs] = useRights([right("get", "pods/log", { namespace, name: resource.id === "pods" ? name : undefined })]);
    const isWorkload = !!object && resource.id !== "services" && !!podSelector(resource.id, object);
    const history = useHasHistory() && (
        <History
            resource={resource}
            namespace={namespace}
            name={name}
            secrets={resource.id === "secrets" && !hidden}
            isOwned={!!object && !!controllerOf(object)}
        />
    );
    const tabs: Record<string, FunctionComponent<Subject> | undefined> = {
        Summary: undefined,
        ...(resource.id === "pods" && { ...(readsLogs && { Logs }), Terminal }),
        ...(isWorkload && readsLogs && { Logs: WorkloadLogs }),
        ...(resource.id === "nodes" && { Pods: PodsOfNode }),
        Tree: Family,
        YAML: hidden ? Hidden : Yaml,
        ...(history && { History: undefined }),
    };
    const current = Object.keys(tabs).find((title) => title.toLowerCase() === tab) ?? "Summary";
    const Tab = tabs[current];
    // An edit outlives its object, so that the text can be copied.
    const last = useRef(object);
    const shown = (last.current = object ?? (Tab === Yaml ? last.current : undefined));
    const crumbs = (
        <>
            <a href={link(resource.id === "nodes" ? "/nodes" : `/r/${resource.id}`)}>{titleOf(resource)}</a>
            {namespace && <a href={link(`/r/${resource.id}`, { ns: namespace })}>{namespace}</a>}
        </>
    );
    return (
        <>
            <Heading title={name} above={crumbs} badge={table.items[0] && <Badge text={rowStatus(table, table.items[0])} />}>
                {resource.id === "secrets" && (
                    <button onClick={() => mayDiscard() && setHidden(!hidden)}>{hidden ? "Reveal values" : "Hide values"}</button>
                )}
                {object && <Actions key={object.metadata.uid} resource={resource} object={object} />}
            </Heading>
            <ListState list={list} empty={`This ${resource.kind} does not exist. It may have been deleted.`} />
            {!shown && !list.loading && !list.error && history}
            {shown && (
                <>
                    <nav class="tabs" aria-label="Tabs">
                        {Object.keys(tabs).map((title) => (
                            <a
                                key={title}
                                href={linkHere({ tab: title.toLowerCase(), q: "" })}
                                aria-current={title === current ? "page" : undefined}
                            >
                                {title}
                            </a>
                        ))}
                    </nav>
                    {Tab ? (
                        <Tab resource={resource} object={shown} />
                    ) : current === "History" ? (
                        history
                    ) : (
                        <Summary resource={resource} object={shown} table={table} hidden={hidden} />
                    )}
                </>
            )}
        </>
    );
}
