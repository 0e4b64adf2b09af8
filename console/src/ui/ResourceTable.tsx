// A table as the API server prints it.
import { useMemo } from "preact/hooks";
import { keyOf, type List } from "../api/follow";
import type { Row } from "../api/types";
import { cellText, compareText, contains, sortValue, timeBefore } from "../model/format";
import { objectLink, setParams, useParams } from "../route";
import { Age, Badge } from "./parts";
import { ListState } from "./states";
import { type Column, Table } from "./Table";

export type Unsized = Omit<Column<Row>, "width">;

const MAX_WIDTHS: Record<string, number> = { Reason: 18, Object: 27, Message: 40 };

const ageColumn = (name: string, text: (row: Row) => string) => ({
    name,
    text,
    isAge: true,
    render: (row: Row) => <Age time={text(row)} rough={name !== "Age"} />,
});

function columnsOf(id: string, list: List<Row>, wide: boolean, namespaces: boolean, extra: Unsized[] = []): Column<Row>[] {
    const columns = list.columns.flatMap(({ name, priority }, index): Unsized[] => {
        const text = (row: Row) => cellText(row.cells[index]);
        if (priority > 0 && !wide && name !== "Node") return [];
        if (name === "Age" || name === "Created At") return [ageColumn("Age", (row) => row.metadata.creationTimestamp ?? "")];
        if (name === "Last Seen" && /^events($|\.events\.k8s\.io)/.test(id))
            return [ageColumn(name, (row) => timeBefore(row.receivedAt, text(row)))];
        const isStatus = name === "Status" || (name === "Ready" && id !== "pods") || (name === "Type" && id === "events");
        return [{ name, text, render: isStatus ? (row) => <Badge text={text(row)} /> : undefined }];
    });
    if (!columns[0]) return [];
    const linked = columns.find(({ name }) => name === "Name" || name === "Reason") ?? columns[0];
    linked.render = (row) => <a href={objectLink(id, row.metadata)}>{linked.text(row) || row.metadata.name}</a>;
    if (namespaces) columns.splice(1, 0, { name: "Namespace", text: (row) => row.metadata.namespace ?? "" });
    columns.splice(
        columns.findIndex((column) => column.isAge),
        0,
        ...extra,
    );
    return columns.map((column) => {
        if (column.amount) return { ...column, width: 7 };
        const longest = column.isAge
            ? Math.max(4, column.name.length - 1)
            : list.items.reduce((most, row) => Math.max(most, column.text(row).length), column.name.length);
        return { ...column, width: Math.min(longest + (column.render ? 2 : 0), MAX_WIDTHS[column.name] ?? 52) };
    });
}

function sorted(rows: Row[], columns: Column<Row>[], sort: string) {
    const column = columns.find(({ name }) => name === sort.replace(/^-/, ""));
    // The newest timestamp is the lowest age.
    const direction = sort.startsWith("-") === !!column?.isAge ? 1 : -1;
    const amount = column?.amount;
    if (amount) return rows.toSorted((a, b) => direction * (amount(a) - amount(b)));
    const keyed = rows.map((row) => ({ row, key: column ? sortValue(column.text(row)) : keyOf(row) }));
    return keyed.sort((a, b) => (column ? direction * compareText(a.key, b.key) : a.key < b.key ? -1 : 1)).map(({ row }) => row);
}

export function ResourceTable({
    id,
    list,
    namespaces,
    extra,
}: {
    id: string;
    list: List<Row>;
    namespaces: boolean;
    extra?: Unsized[];
}) {
    const { q, wide, sort = id === "events" ? "Last Seen" : "" } = useParams();
    const columns = useMemo(() => columnsOf(id, list, !!wide, namespaces, extra), [id, list, wide, namespaces, extra]);
    const rows = useMemo(() => {
        const matches = (row: Row) => columns.some((column) => !column.isAge && !column.amount && contains(column.text(row), q));
        return sorted(q ? list.items.filter(matches) : list.items, columns, sort);
    }, [list, columns, q, sort]);
    return (
        <>
            <ListState list={list} shown={rows.length} empty={`No ${id.replace(/\..*/, "")} found.`} />
            {rows.length > 0 && (
                <Table label={id} columns={columns} rows={rows} keyOf={keyOf} sort={sort} onSort={(sort) => setParams({ sort })} />
            )}
        </>
    );
}
