// A table of any length. The arrow keys move between the links of its rows.
import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { useWindow } from "./window";

export interface Column<T> {
    name: string;
    /** In characters. */
    width: number;
    text: (row: T) => string;
    /** The text is a timestamp, for sorting only. */
    isAge?: boolean;
    /** Sorts in place of the text, which is then not searched. */
    amount?: (row: T) => number;
    render?: (row: T) => ComponentChildren;
}

interface Props<T> {
    label: string;
    columns: Column<T>[];
    rows: T[];
    keyOf: (row: T) => string;
    /** A column's name; with "-" in front, descending. */
    sort?: string;
    onSort?: (sort: string) => void;
}

function moveFocus(event: KeyboardEvent) {
    if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
    const row = (event.target as Element).closest(".rows > *");
    const next = row
        ? row[event.key === "ArrowDown" ? "nextElementSibling" : "previousElementSibling"]
        : (event.currentTarget as Element);
    next?.querySelector("a")?.focus({ preventScroll: true });
    next?.scrollIntoView({ block: "nearest" });
    event.preventDefault();
}

function TableRow<T>({ row, columns, index }: { row: T; columns: Column<T>[]; index: number }) {
    return useMemo(
        () => (
            <div role="row" aria-rowindex={index + 2}>
                {columns.map(({ text, isAge, render = text }, at) => (
                    <div role="cell" key={at} title={isAge ? undefined : text(row)}>
                        {render(row)}
                    </div>
                ))}
            </div>
        ),
        [row, columns, index],
    );
}

export function Table<T>({ label, columns, rows, keyOf, sort, onSort }: Props<T>) {
    const { first, visible, style, onScroll } = useWindow(rows, 36);
    const widths = columns.map(({ width }) => `min(${Math.round(width * 7.4) + 28}px, 58vw)`);
    const layout = {
        "--columns": widths.map((min, at) => `minmax(${min}, ${columns[at]?.width ?? 1}fr)`).join(" "),
        "--width": `calc(${widths.join(" + ")})`,
    };
    return (
        <div
            class="table"
            role="table"
            aria-label={label}
            aria-rowcount={rows.length + 1}
            style={layout}
            onScroll={onScroll}
            onKeyDown={moveFocus}
        >
            <div role="row">
                {columns.map(({ name }, at) => (
                    <div
                        role="columnheader"
                        key={at}
                        aria-sort={sort === name ? "ascending" : sort === `-${name}` ? "descending" : undefined}
                    >
                        {onSort ? (
                            <button class="bare" onClick={() => onSort(sort === name ? `-${name}` : name)}>
                                {name}
                            </button>
                        ) : (
                            name
                        )}
                    </div>
                ))}
            </div>
            <div class="rows" role="rowgroup" style={style}>
                {visible.map((row, at) => (
                    <TableRow key={keyOf(row)} row={row} columns={columns} index={first + at} />
                ))}
            </div>
        </div>
    );
}
