// How much of its quotas a namespace has used.
import { listPath, PODS } from "../api/discovery";
import { useList } from "../api/hooks";
import type { KubeObject, Strings } from "../api/types";
import { bytes, cores, count, quantity } from "../model/format";
import { Card, Meter } from "../ui/parts";

type Quota = KubeObject & { status?: { hard?: Strings; used?: Strings } };

const formatOf = (name: string) => (name.endsWith("cpu") ? cores : /(memory|storage|hugepages-.*)$/.test(name) ? bytes : count);

export function Quotas({ namespace }: { namespace: string }) {
    const { items } = useList<Quota>({ path: listPath({ ...PODS, plural: "resourcequotas" }, namespace) });
    return (
        <>
            {items.map(({ metadata, status }) => (
                <Card key={metadata.uid} title={`Quota ${metadata.name}`}>
                    <div class="cards">
                        {Object.entries(status?.hard ?? {}).map(([name, hard]) => (
                            <Meter
                                key={name}
                                name={name}
                                value={quantity(status?.used?.[name])}
                                max={quantity(hard)}
                                format={formatOf(name)}
                            />
                        ))}
                    </div>
                </Card>
            ))}
        </>
    );
}
