import { structuredPatch } from "diff";
import { useMemo } from "preact/hooks";
import { Empty } from "./states";

export function Diff({ before, after, title }: { before: string; after: string; title?: string }) {
    const patch = useMemo(() => structuredPatch("", "", before, after, "", "", { context: 4, timeout: 3000 }), [before, after]);
    if (!patch) return <Empty>There are too many changes to show.</Empty>;
    if (!patch.hunks.length) return <Empty>No changes.</Empty>;
    return (
        <div class="diff" tabIndex={0} role="group" aria-label="Changes">
            {patch.hunks.map(({ newStart, lines }) => (
                <pre key={newStart}>
                    <span class="muted">{title ?? `Line ${newStart}`}</span>
                    {lines.map((line) =>
                        line.startsWith("+") ? (
                            <ins>{line}</ins>
                        ) : line.startsWith("-") ? (
                            <del>{line}</del>
                        ) : (
                            <span class="clip">{line}</span>
                        ),
                    )}
                </pre>
            ))}
        </div>
    );
}
