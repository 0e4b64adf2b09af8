import { useLayoutEffect, useRef } from "preact/hooks";
import { useTask } from "../api/hooks";
import type { Children } from "./parts";
import { Failure } from "./states";

interface Props extends Children {
    title: string;
    onClose: () => void;
    /** The dialog closes when `run` succeeds, and shows its error otherwise. */
    action?: { name: string; run: () => Promise<unknown>; danger?: boolean; disabled?: boolean };
}

export function Dialog({ title, onClose, action, children }: Props) {
    const dialog = useRef<HTMLDialogElement>(null);
    const task = useTask();
    const close = () => dialog.current?.close();
    const submit = (event: Event) => {
        event.preventDefault();
        if (action) task.run(() => action.run().then(close));
    };
    useLayoutEffect(() => dialog.current?.showModal(), []);
    return (
        <dialog ref={dialog} aria-label={title} onClose={onClose}>
            <form class="stack" onSubmit={submit}>
                <h2>{title}</h2>
                {children}
                <footer class="stack">
                    <Failure error={task.error} />
                    <div class="bar end">
                        <button type="button" onClick={close}>
                            {action && !task.busy ? "Cancel" : "Close"}
                        </button>
                        {action && (
                            <button class={action.danger ? "primary danger" : "primary"} disabled={task.busy ?? action.disabled}>
                                {action.name}
                            </button>
                        )}
                    </div>
                </footer>
            </form>
        </dialog>
    );
}
