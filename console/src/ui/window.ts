// Long lists render only the rows that can be seen.
import { useState } from "preact/hooks";

const SPARE_ROWS = 6;

export function useWindow<T>(items: T[], rowHeight: number) {
    const [top, setTop] = useState(0);
    const size = Math.ceil(Math.max(innerHeight, screen.height) / rowHeight) + 2 * SPARE_ROWS;
    const first = Math.max(0, Math.min(top - SPARE_ROWS, items.length - size));
    return {
        first,
        visible: items.slice(first, first + size),
        style: { height: `${items.length * rowHeight}px`, paddingTop: `${first * rowHeight}px`, "--row": `${rowHeight}px` },
        onScroll: (event: { currentTarget: HTMLElement }) => setTop(Math.floor(event.currentTarget.scrollTop / rowHeight)),
    };
}
