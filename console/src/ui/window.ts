// Long lists render only the rows that can be seen.
import { useState } from "preact/hooks";

// The window moves by this many rows, so most frames of a scroll paint nothing.
const STEP = 8;

export function useWindow<T>(items: T[], rowHeight: number) {
    const [top, setTop] = useState(0);
    const size = Math.ceil(Math.max(innerHeight, screen.height) / rowHeight) + 3 * STEP;
    const first = Math.max(0, Math.min(top - STEP, items.length - size));
    return {
        first,
        visible: items.slice(first, first + size),
        style: { height: `${items.length * rowHeight}px`, paddingTop: `${first * rowHeight}px`, "--row": `${rowHeight}px` },
        onScroll: (event: { currentTarget: HTMLElement }) =>
            setTop(STEP * Math.floor(event.currentTarget.scrollTop / rowHeight / STEP)),
    };
}
