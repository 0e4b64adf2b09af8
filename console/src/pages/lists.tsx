// The pages that list objects and resources.
import { useContext, useMemo } from "preact/hooks";
import { listPath, type Resource, Resources, titleOf } from "../api/discovery";
import { useList, useLists } from "../api/hooks";
import { right, useRights } from "../api/rights";
import type { Row } from "../api/types";
import { contains, count } from "../model/format";
import { useUsageColumns } from "../pod/usage";
import { link, useParams } from "../route";
import { Filters } from "../ui/Filters";
import { Badge, Card, Heading, ParamCheckbox, Search } from "../ui/parts";
import { ResourceTable } from "../ui/ResourceTable";
import { Empty } from "../ui/states";
import { Tree, WORKLOADS } from "../ui/Tree";

/** Those for which the user has the verb, in the chosen namespace. */
function usePermitted(verb: string, resources: Resource[]) {
    const { ns } = useParams();
    const granted = useRights(resources.map(({ id, namespaced }) => right(verb, id, { namespace: namespaced ? ns : undefined })));
    return resources.filter((_, at) => granted[at]);
}

function CreateLink({ among }: { among: Resource[] }) {
    const { ns } = useParams();
    const where = among[0]?.namespaced ? ` in ${ns ?? "all namespaces; choose one"}` : "";
    return usePermitted("create", among).length ? (
        <a class="button primary" href={link("/create", { resource: among.length === 1 && among[0]?.id })}>
            Create
        </a>
    ) : (
        <button class="primary" disabled title={`You may not create these${where}.`}>
            Create
        </button>
    );
}

export function ListPage({ resource }: { resource: Resource }) {
    const { ns, labels, q } = useParams();
    const list = useList<Row>({ path: listPath(resource, ns), form: "table", labels });
    const usage = useUsageColumns(resource.id === "pods" ? list : undefined, ns, labels);
    const total = list.items.length > 0 && <Badge text={count(list.items.length) + (list.loading ? "…" : q ? " in total" : "")} />;
    return (
        <>
            <Heading title={titleOf(resource)} badge={total}>
                {resource.verbs.includes("create") && <CreateLink among={[resource]} />}
            </Heading>
            <Filters namespaced={resource.namespaced}>
                {list.columns.some((column) => column.priority > 0) && <ParamCheckbox name="wide">All columns</ParamCheckbox>}
            </Filters>
            <ResourceTable id={resource.id} list={list} namespaces={resource.namespaced && !ns} extra={usage} />
        </>
    );
}

export function WorkloadTree() {
    const { ns, labels, q } = useParams();
    const all = useContext(Resources);
    const resources = useMemo(() => all.filter(({ id }) => WORKLOADS.includes(id)), [all]);
    const lists = useLists<Row>(resources.map((resource) => ({ path: listPath(resource, ns), form: "table", labels })));
    return <Tree resources={resources} lists={lists} search={q} />;
}

export function Workloads() {
    const resources = useContext(Resources).filter(({ id }) => WORKLOADS.includes(id));
    return (
        <>
            <Heading title="Workloads">
                <CreateLink among={resources} />
            </Heading>
            <Filters namespaced />
            <WorkloadTree />
        </>
    );
}

export function Catalog() {
    const { q } = useParams();
    const resources = usePermitted("list", useContext(Resources)).filter(({ id, kind, shortNames }) =>
        contains([id, kind, ...shortNames].join(" "), q),
    );
    return (
        <>
            <Heading title="All resources" />
            <div class="bar filters">
                <Search label="Filter" />
            </div>
            {!resources.length && <Empty>No resources found.</Empty>}
            <div class="catalog">
                {[...new Set(resources.map(({ group }) => group))].map((group) => (
                    <Card key={group} title={group || "core"}>
                        <ul>
                            {resources
                                .filter((resource) => resource.group === group)
                                .map((resource) => (
                                    <li key={resource.id}>
                                        <a href={link(`/r/${resource.id}`)}>{titleOf(resource)}</a>{" "}
                                        <small class="muted">{resource.shortNames.join(", ")}</small>
                                    </li>
                                ))}
                        </ul>
                    </Card>
                ))}
            </div>
        </>
    );
}
