// The port forwards. They belong to the command, and so outlast the page.
import { useCallback, useState } from "preact/hooks";
import { useLoad, useTask } from "../api/hooks";
import { get, send } from "../api/http";
import { objectLink } from "../route";
import { Heading, SmallTable } from "../ui/parts";
import { Empty, Failure, Loading } from "../ui/states";

interface Forwarded {
    namespace: string;
    service: string;
    pod: string;
    port: number;
    localPort: number;
    connections: number;
    error: string;
}

export const PORTS = "/console/ports";

export function Ports() {
    const [all, setAll] = useState<Forwarded[]>();
    const { error } = useLoad(
        useCallback((signal: AbortSignal) => get<Forwarded[]>(PORTS, { signal }).then(setAll), []),
        2000,
    );
    const task = useTask();
    const rows = all?.map(({ namespace, service, pod, port, localPort, connections, error }) => (
        <tr key={localPort}>
            <td>
                <a href={`http://127.0.0.1:${localPort}/`} target="_blank" rel="noreferrer">
                    127.0.0.1:{localPort}
                </a>
            </td>
            <td>
                <a href={objectLink("pods", { namespace, name: pod })}>
                    {namespace}/{pod}
                </a>
                :{port}
            </td>
            <td>{service && <a href={objectLink("services", { namespace, name: service })}>{service}</a>}</td>
            <td>{connections}</td>
            <td class="message failed">{error}</td>
            <td>
                <button
                    class="bare link"
                    onClick={() => task.run(() => send<Forwarded[]>("DELETE", PORTS, { localPort }).then(setAll))}
                >
                    Stop
                </button>
            </td>
        </tr>
    ));
    return (
        <>
            <Heading title="Port forwards" />
            <Failure error={task.error} />
            {!rows ? (
                <Loading error={error} />
            ) : rows.length ? (
                <div class="card">
                    <SmallTable head={["Address", "Pod", "Service", "Connections", "Last error", ""]}>{rows}</SmallTable>
                </div>
            ) : (
                <Empty>No port is forwarded. Start on the page of a pod or a Service.</Empty>
            )}
        </>
    );
}
