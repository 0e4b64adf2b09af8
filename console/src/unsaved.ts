// Asks before an edit is discarded. Links, keys and the browser's buttons all change the address, which main.tsx watches.
import { useLayoutEffect } from "preact/hooks";

let unsaved = false;

export const mayDiscard = () => !unsaved || confirm("Discard your changes?");

export function markSaved() {
    unsaved = false;
}

export function useUnsaved(changed: boolean) {
    useLayoutEffect(() => {
        if (!changed) return;
        const ask = (event: Event) => event.preventDefault();
        unsaved = true;
        addEventListener("beforeunload", ask);
        return () => {
            markSaved();
            removeEventListener("beforeunload", ask);
        };
    }, [changed]);
}
