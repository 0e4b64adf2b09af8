// The dry run that precedes each write of YAML.
import { request, withQuery } from "../api/http";
import { fromJson, type Manifest, toJson } from "../model/manifest";
import { Dialog } from "../ui/Dialog";
import { Diff } from "../ui/Diff";
import { Notice } from "../ui/states";
import { Consequences } from "./Consequences";

export interface Preview {
    before: string;
    after: string;
    warnings: string[];
    /** The edited object as JSON, unless it is new. */
    manifest?: string;
    save: () => Promise<void>;
}

export const read = async (path: string) => fromJson((await request(path)).text);

export async function write(method: "POST" | "PUT", path: string, object: Manifest, dryRun: boolean) {
    const query = { fieldManager: "keelson-console", fieldValidation: "Strict", dryRun: dryRun && "All" };
    const { text, warnings } = await request(withQuery(path, query), { method, body: toJson(object) });
    return { result: fromJson(text), warnings };
}

export const Review = ({ preview, action, onClose }: { preview: Preview; action: string; onClose: () => void }) => (
    <Dialog
        title="Review the changes"
        onClose={onClose}
        action={{ name: action, run: preview.save, disabled: preview.before === preview.after }}
    >
        <p class="muted">This is the result of a dry run on the server. Nothing has been saved yet.</p>
        {preview.warnings.map((warning) => (
            <Notice key={warning} tone="warn" title="Warning">
                {warning}
            </Notice>
        ))}
        <Diff before={preview.before} after={preview.after} />
        {preview.manifest && preview.before !== preview.after && <Consequences action="replace" manifest={preview.manifest} />}
    </Dialog>
);
