// The store: its members, its keys by prefix, and their changes.
import { useCallback, useState } from "preact/hooks";
import { type Loaded, useGet, useProduced } from "../api/hooks";
import { jsonLines, stream, withQuery } from "../api/http";
import { repeat, throttled } from "../api/pace";
import type { Member, StoreStatus } from "../api/types";
import { bytes, count } from "../model/format";
import { linkHere, setParams, useParams } from "../route";
import { Dialog } from "../ui/Dialog";
import { Badge, Card, Heading, Meter, ParamInput, SmallTable } from "../ui/parts";
import { Empty, Failure, Loading, Notice } from "../ui/states";
import { membersOf, Role } from "./Diagram";
import { storeProblems } from "./Problems";

interface KeyPage {
    count: number;
    entries: { key: string; count?: number; revision?: number }[];
    next: string | null;
}

interface Change {
    type: "READY" | "PUT" | "DELETE";
    key: string;
    revision: number;
    version: number;
    size: number;
}

interface StoredValue {
    revision: number;
    size: number;
    hidden: boolean;
    encoding: "text" | "base64";
    value: string | null;
}

const ROOT = "/registry/";
const MAX_CHANGES = 200;

function MemberCard({ member }: { member: Member }) {
    const { name, term, lag, revision, usedBytes } = member;
    const figures = { Term: term, Lag: lag, Revision: revision && count(revision), "In use": usedBytes && bytes(usedBytes) };
    return (
        <Card title={name} aside={member.health === "failing" ? <Badge text="Failing" /> : <Role member={member} />}>
            <Meter name="Size and quota" value={member.sizeBytes} max={member.quotaBytes} format={bytes} />
            <div class="stats">
                {Object.entries(figures).map(([label, value]) => (
                    <div key={label}>
                        <small class="muted">{label}</small> <b>{value ?? "–"}</b>
                    </div>
                ))}
            </div>
        </Card>
    );
}

function Keys({ prefix }: { prefix: string }) {
    const [pages, setPages] = useState<string[]>([]);
    const { data, error } = useGet<KeyPage>(withQuery("/console/store/keys", { prefix, from: pages.at(-1) }), 10_000);
    if (!data || error)
        return (
            <Card title="Keys">
                <Loading error={error} />
            </Card>
        );
    const { entries, next } = data;
    const most = Math.max(...entries.map((entry) => entry.count ?? 0));
    const rows = entries.map(({ key, count: below, revision }) => (
        <tr key={key}>
            <td class="key">
                <a title={key} href={linkHere(below ? { prefix: key } : { key })}>
                    {key.slice(prefix.lastIndexOf("/") + 1) || key}
                </a>
            </td>
            <td>
                {below ? (
                    <div class="share info">
                        <div class="track">
                            <i style={{ width: `${(100 * below) / most}%` }} />
                        </div>
                        {count(below)}
                    </div>
                ) : (
                    <span class="muted">revision {revision}</span>
                )}
            </td>
        </tr>
    ));
    return (
        <Card title="Keys" aside={`${count(data.count)} in total`}>
            {rows.length ? <SmallTable head={["Name", "Keys"]}>{rows}</SmallTable> : <Empty>No keys have this prefix.</Empty>}
            <div class="bar end">
                {pages.length > 0 && <button onClick={() => setPages(pages.slice(0, -1))}>Previous</button>}
                {next && <button onClick={() => setPages([...pages, next])}>Next</button>}
            </div>
        </Card>
    );
}

/** After a lost connection the list starts again, so it never has a hidden gap. */
function followChanges(prefix: string, signal: AbortSignal, produce: (changes: Loaded<Change[]>) => void) {
    let changes: Change[] = [];
    const publish = throttled(signal, () => produce({ data: [...changes].reverse() }));
    const add = (value: unknown) => {
        const change = value as Change;
        if (change.type === "READY") changes = [];
        else if (changes.push(change) > MAX_CHANGES) changes.shift();
        publish();
    };
    const watch = () => stream(withQuery("/console/store/watch", { prefix }), signal, jsonLines(add)).then(() => false);
    return repeat(signal, 2000, watch, (error) => produce({ error }));
}

function Changes({ prefix }: { prefix: string }) {
    const live = useProduced<Loaded<Change[]>>(useCallback((signal, produce) => followChanges(prefix, signal, produce), [prefix]));
    const [frozen, setFrozen] = useState<Change[]>();
    const rows = (frozen ?? live?.data)?.map(({ type, key, revision, version, size }) => (
        <tr key={`${revision}${key}`}>
            <td class="muted">{revision}</td>
            <td>
                {type === "DELETE" ? (
                    <Badge text="deleted" tone="bad" />
                ) : version === 1 ? (
                    <Badge text="created" tone="good" />
                ) : (
                    <Badge text="updated" />
                )}
            </td>
            <td class="key">
                <a title={key} href={type === "PUT" ? linkHere({ key }) : undefined}>
                    {key.slice(prefix.lastIndexOf("/") + 1)}
                </a>
            </td>
            <td>{type === "PUT" && bytes(size)}</td>
        </tr>
    ));
    return (
        <Card
            title="Live changes"
            aside={
                <button class="bare link" onClick={() => setFrozen(frozen ? undefined : live?.data)}>
                    {frozen ? "Resume" : "Pause"}
                </button>
            }
        >
            {!rows ? (
                <Loading error={live?.error} />
            ) : rows.length ? (
                <SmallTable head={["Revision", "Change", "Key", "Size"]}>{rows}</SmallTable>
            ) : (
                <Empty>Waiting for changes.</Empty>
            )}
        </Card>
    );
}

/** Only if that changes nothing but white space: parsing rounds large numbers. */
function indented(text: string) {
    try {
        const value: unknown = JSON.parse(text);
        return JSON.stringify(value) === text.trim() ? JSON.stringify(value, null, 2) : text;
    } catch {
        return text;
    }
}

function Value({ name }: { name: string }) {
    const [reveal, setReveal] = useState(0);
    const { data, error } = useGet<StoredValue>(withQuery("/console/store/value", { key: name, reveal }));
    return (
        <Dialog title={name} onClose={() => setParams({ key: "" })}>
            {data ? (
                <p class="muted">
                    Revision {data.revision} · {bytes(data.size)} {data.encoding === "base64" && "· binary, shown as base64"}
                </p>
            ) : (
                <Loading error={error} />
            )}
            {data?.hidden && (
                <Empty>
                    This value may be secret.
                    <button type="button" onClick={() => setReveal(1)}>
                        Reveal the value
                    </button>
                </Empty>
            )}
            {data?.value && (
                <pre class="value" tabIndex={0}>
                    {indented(data.value)}
                </pre>
            )}
        </Dialog>
    );
}

export function Store({ store }: { store: Loaded<StoreStatus> }) {
    const { prefix = ROOT, key } = useParams();
    const { data, error } = store;
    if (!data)
        return (
            <>
                <Heading title="Store" />
                <Loading error={error} />
            </>
        );
    const parent = prefix.replace(/[^/]*\/?$/, "");
    const alarms =
        error || !data.alarms ? <Badge text="Alarms unknown" /> : !data.alarms.length && <Badge text="No alarms" tone="good" />;
    return (
        <>
            <Heading title="Store" badge={alarms} />
            <Failure error={error} />
            {storeProblems({ data }).map(({ subject, status, tone, reason }) => (
                <Notice tone={tone} title={`${subject}: ${status}`}>
                    {reason}
                </Notice>
            ))}
            <div class="cards">
                {membersOf(data).map((member) => (
                    <MemberCard key={member.id} member={member} />
                ))}
            </div>
            <div class="bar prefix">
                <label>
                    Prefix <ParamInput name="prefix" label="Prefix" hint={ROOT} fallback={ROOT} />
                </label>
                {parent && (
                    <a class="button" href={linkHere({ prefix: parent })}>
                        Up
                    </a>
                )}
            </div>
            <div class="columns keys" key={prefix}>
                <Keys prefix={prefix} />
                <Changes prefix={prefix} />
            </div>
            {key && <Value key={`value ${key}`} name={key} />}
        </>
    );
}
