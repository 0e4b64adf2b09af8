import { structuredPatch } from "diff";
import { useMemo } from "preact/hooks";
import { Empty } from "./states";

/** A change of a character that does not print, or that turns the text's direction, has to be seen too. */
const visible = (line: string) =>
    line.replace(/(?!\t)[\p{Cc}\p{Bidi_Control}]/gu, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);

export function Diff({ before, after, title }: { before: string; after: string; title?: string }) {
    const patch = useMemo(() => structuredPatch("", "", before, after, "", "", { context: 4, timeout: 3000 }), [before, after]);
    if (!patch) return <Empty>There are too many changes to show.</Empty>;
    if (!patch.hunks.length) return <Empty>No changes.</Empty>;
    return (
        <div class="diff" tabIndex={0} role="group" aria-label="Changes">
            {patch.hunks.map(({ newStart, lines }) => (
                <pre key={newStart}>
                    <span class="muted">{title ?? `Line ${newStart}`}</span>
                    {lines
                        .map(visible)
                        .map((line) =>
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
