import { useList } from "../api/hooks";
import { setParams, useParams } from "../route";
import { type Children, ParamInput, Search } from "./parts";

export function NamespacePicker() {
    const { ns = "" } = useParams();
    const { items, error } = useList({ path: "/k8s/api/v1/namespaces", form: "metadata" });
    // A user who may not list namespaces can still name one.
    if (error && !items.length) return <ParamInput name="ns" label="Namespace" hint="Namespace" />;
    const names = [...new Set(["", ns, ...items.map((item) => item.metadata.name)])].sort();
    return (
        <select aria-label="Namespace" value={ns} onChange={(event) => setParams({ ns: event.currentTarget.value })}>
            {names.map((name) => (
                <option key={name} value={name}>
                    {name || "All namespaces"}
                </option>
            ))}
        </select>
    );
}

export const Filters = ({ namespaced, children }: Children & { namespaced: boolean }) => (
    <div class="bar filters">
        {namespaced && <NamespacePicker />}
        <Search label="Filter" />
        <ParamInput name="labels" label="Label selector" hint="Labels: app=web,tier!=db" />
        {children}
    </div>
);
