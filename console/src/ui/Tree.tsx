// Owners and their dependents.
import { useMemo, useState } from "preact/hooks";
import type { Resource } from "../api/discovery";
import { keyOf, type List } from "../api/follow";
import { codeOf } from "../api/http";
import type { Metadata, Row } from "../api/types";
import { contains } from "../model/format";
import { rowStatus } from "../model/health";
import { objectLink } from "../route";
import { Age, Badge } from "./parts";
import { ListState } from "./states";
import { type Column, Table } from "./Table";

export const WORKLOADS = [
    "deployments.apps",
    "statefulsets.apps",
    "daemonsets.apps",
    "cronjobs.batch",
    "jobs.batch",
    "replicasets.apps",
    "replicationcontrollers",
    "pods",
];
const OPEN_UP_TO = 20;

interface Branch {
    resource: Resource;
    metadata: Metadata;
    status: string;
    children: Branch[];
}

interface Line extends Branch {
    depth: number;
    open: boolean;
}

interface Props {
    resources: Resource[];
    /** One for each resource. */
    lists: List<Row>[];
    /** A UID. Without it, all objects that have no owner in the lists are roots. */
    root?: string;
    current?: string;
    search?: string;
}

function rootsOf({ resources, lists, root }: Props) {
    const byUid = new Map<string, Branch>();
    lists.forEach((list, index) => {
        const resource = resources[index];
        if (!resource) return;
        for (const row of list.items)
            byUid.set(row.metadata.uid, { resource, metadata: row.metadata, status: rowStatus(list, row), children: [] });
    });
    const roots = [];
    for (const { branch } of [...byUid.values()]
        .map((branch) => ({ branch, key: keyOf(branch) }))
        .sort((a, b) => (a.key < b.key ? -1 : 1))) {
        const owners = branch.metadata.ownerReferences?.flatMap((owner) => byUid.get(owner.uid) ?? []) ?? [];
        for (const owner of owners) owner.children.push(branch);
        if (root ? branch.metadata.uid === root : !owners.length) roots.push(branch);
    }
    return roots;
}

/** A search keeps the matches, their owners and their dependents. */
function flatten(roots: Branch[], opened: Record<string, boolean>, search?: string) {
    const seen = new Set<Branch>(); // references can form cycles
    const visit = (branch: Branch, depth: number, ownerMatches: boolean): Line[] => {
        if (seen.has(branch)) return [];
        seen.add(branch);
        const matches = ownerMatches || contains(`${branch.resource.kind} ${branch.metadata.name} ${branch.status}`, search);
        const open = !matches || (opened[branch.metadata.uid] ?? branch.children.length <= OPEN_UP_TO);
        const below = open ? branch.children.flatMap((child) => visit(child, depth + 1, matches)) : [];
        return matches || below.length ? [{ ...branch, depth, open }, ...below] : [];
    };
    return roots.flatMap((root) => visit(root, 0, !search));
}

export function Tree({ resources, lists, root, current, search }: Props) {
    const [opened, setOpened] = useState<Record<string, boolean>>({});
    const lines = useMemo(
        () => flatten(rootsOf({ resources, lists, root }), opened, search),
        [resources, lists, root, opened, search],
    );
    const name = ({ resource, metadata, depth, open, children }: Line) => (
        <span class="branch" style={{ "--depth": depth }}>
            {children.length > 0 && (
                <button
                    class="bare"
                    aria-label={`Dependents of ${metadata.name}`}
                    aria-expanded={open}
                    onClick={() => setOpened({ ...opened, [metadata.uid]: !open })}
                />
            )}
            <a href={objectLink(resource.id, metadata)} aria-current={metadata.uid === current}>
                {metadata.name}
            </a>
        </span>
    );
    const columns: Column<Line>[] = [
        { name: "Name", width: 44, text: (line) => line.metadata.name, render: name },
        { name: "Status", width: 19, text: (line) => line.status, render: (line) => <Badge text={line.status} /> },
        { name: "Kind", width: 16, text: (line) => line.resource.kind },
        { name: "Namespace", width: 16, text: (line) => line.metadata.namespace ?? "" },
        { name: "Age", width: 5, text: () => "", render: (line) => <Age time={line.metadata.creationTimestamp} /> },
    ];
    const closed = resources.filter((_, at) => codeOf(lists[at]?.error) === 403).map(({ plural }) => plural);
    const open = lists.filter((list) => codeOf(list.error) !== 403);
    const notable = open.find((list) => list.error) ?? open.find((list) => list.loading || list.truncated) ?? open[0];
    return (
        <>
            {notable && <ListState list={notable} shown={lines.length} empty="Nothing found." />}
            {lines.length > 0 && (
                <Table label="Owners and dependents" columns={columns} rows={lines} keyOf={(line) => line.metadata.uid} />
            )}
            {closed.length > 0 && <p class="muted">You may not list {closed.join(", ")}.</p>}
        </>
    );
}
