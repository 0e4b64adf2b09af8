import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { yaml } from "@codemirror/lang-yaml";
import { foldGutter, syntaxHighlighting } from "@codemirror/language";
import { searchKeymap } from "@codemirror/search";
import { EditorState } from "@codemirror/state";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import { useLayoutEffect, useRef } from "preact/hooks";
import { styleNonce } from "./parts";

/** Read-only without `onChange`, which must be the same function in each render. */
export function Editor({ text, onChange }: { text: string; onChange?: (text: string) => void }) {
    const parent = useRef<HTMLDivElement>(null);
    const view = useRef<EditorView>();
    const initial = useRef(text);
    useLayoutEffect(() => {
        const extensions = [
            EditorView.cspNonce.of(styleNonce()),
            EditorView.contentAttributes.of({ "aria-label": "YAML" }),
            EditorView.updateListener.of((update) => {
                if (update.docChanged) onChange?.(update.state.doc.toString());
            }),
            EditorState.readOnly.of(!onChange),
            keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap]),
            [EditorView.lineWrapping, lineNumbers(), foldGutter(), history(), yaml(), syntaxHighlighting(classHighlighter)],
        ];
        const editor = (view.current = new EditorView({ doc: initial.current, extensions, parent: parent.current ?? undefined }));
        if (onChange) editor.focus();
        return () => editor.destroy();
    }, [onChange]);
    useLayoutEffect(() => {
        const old = view.current?.state.doc.toString() ?? "";
        if (old !== text) view.current?.dispatch({ changes: { from: 0, to: old.length, insert: text } });
    }, [text]);
    return <div class="editor panel" ref={parent} />;
}
