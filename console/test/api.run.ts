// Scenarios that need only an API server. They also run on Kubernetes' own.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import { test } from "node:test";
import { mapPaced } from "../src/api/pace";
import { fromYaml, toJson } from "../src/model/manifest";
import { scenario } from "./scenario";
import { apply, changedKubeconfig, deployment, env, kubectl, object, podSpec, until } from "./tools";

async function listen(server: net.Server) {
    await once(server.listen(0, "127.0.0.1").unref(), "listening");
    return `127.0.0.1:${(server.address() as net.AddressInfo).port}`;
}

scenario("edit a Deployment, with a conflict", async ({ ns, k, go, click, write, see, dialog, confirm }) => {
    const stored = () => k("get deployment web -o jsonpath={.spec.revisionHistoryLimit},{.spec.minReadySeconds}");
    apply(ns, deployment("web", 0));
    if (process.env.KEELSON_HOME) await until(() => k("get deployment web -o yaml").includes("deployment.kubernetes.io/revision"));
    await go(`/r/deployments.apps/${ns}/web?tab=yaml`);
    await click("Edit");
    await write("revisionHistory: 3", "revisionHistory");
    await click("Review");
    await see('unknown field "spec.revisionHistory"');
    await write("revisionHistoryLimit: 3", "revisionHistory");
    k('patch deployment web --subresource=status --type=merge -p {"status":{"conditions":[{"type":"Other","status":"True"}]}}');
    await click("Review");
    await see("revisionHistoryLimit: 3", dialog.locator("ins"));
    assert.equal(stored(), "10,");
    k('patch deployment web -p {"spec":{"minReadySeconds":7}}');
    await click("Save");
    await see(/Conflict.*minReadySeconds: 7/, dialog);
    assert.equal(stored(), "10,7");
    await click("Merge and review");
    await confirm("Save");
    assert.equal(stored(), "3,7");
});

test("YAML is read as kubectl reads it", () => {
    const path = `${env("KUBECONFIG")}.yaml`;
    const manifest = (values: string) => `{apiVersion: a/v1, kind: K, metadata: {name: a}, x: [${values}]}`;
    const numbers = "1_000, -0b11, -0644, 0o17, -0X1F, 1_0.5, 089, +1, 1e3, .5, 0x_1, _1, 1_";
    const text = `---\n${manifest(`${numbers}, y, N, off, !!binary aGk=, !!str 1, 2001-01-01, !!timestamp 2001-01-01`)}`;
    fs.writeFileSync(path, text);
    assert.equal(toJson(fromYaml(text)[0]?.x), kubectl(`label --local -f ${path} a=b -o jsonpath={.x}`));
    assert.throws(() => fromYaml(manifest(".inf")), /no number/);
});

scenario(
    "a List is created in part, and an edit outlives its object",
    async ({ ns, k, page, go, click, write, see, dialog, confirm }) => {
        await go(`/create?ns=${ns}`);
        await write(
            JSON.stringify({
                apiVersion: "v1",
                kind: "List",
                items: ["a", "b", "a"].map((name) => object("ConfigMap", "", { metadata: { name, resourceVersion: "1" } })),
            }),
        );
        await click("Review");
        await click("Create", dialog);
        await see("already exists. Created so far: ConfigMap a, ConfigMap b.", dialog);
        await confirm("Cancel");
        page.once("dialog", (question) => void question.accept());
        await go(`/r/configmaps/${ns}/b?tab=yaml`);
        await click("Edit");
        await write("typed: text");
        k("delete configmap b");
        await see(/does not exist.*typed: text/);
    },
);

scenario("scale, restart and delete ask first", async ({ ns, k, go, click, see, dialog, confirm }) => {
    apply(ns, deployment("web", 0, { ...podSpec(), schedulerName: "none" }));
    await go(`/r/deployments.apps/${ns}/web`);
    await click("Delete");
    await confirm("Cancel");
    await click("Scale");
    await until(() => dialog.getByLabel("Replicas").inputValue());
    await dialog.getByLabel("Replicas").fill("2");
    await confirm("Scale");
    await click("Restart");
    await confirm("Restart");
    assert.match(k("get deployment web -o jsonpath={.spec.replicas},{.spec.template.metadata.annotations}"), /^2,.*restartedAt/);
    // A typed name is forgotten when the object changes, so the page must have seen the restart and its new revision.
    await see(/deployment\.kubernetes\.io\/revision\s*2/);
    await click("Delete");
    await confirm("Delete", "web");
    await see("This Deployment does not exist");
    assert.equal(k("get deployments -o name"), "");
});

scenario(
    "custom resources: columns, watch, tree, exact numbers",
    async ({ ns, k, page, go, click, write, see, gone, row, follow, confirm, afterwards }) => {
        const group = `${ns}.example.com`;
        const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
        const additionalPrinterColumns = [{ name: "Colour", type: "string", jsonPath: ".colour" }];
        const subresources = { scale: { specReplicasPath: ".spec.crew", statusReplicasPath: ".status.crew" } };
        const versions = [{ name: "v1", served: true, storage: true, schema, additionalPrinterColumns, subresources }];
        const spec = { group, scope: "Namespaced", names: { plural: "boats", kind: "Boat" }, versions };
        apply(ns, object("CustomResourceDefinition", `boats.${group}`, { spec }, "apiextensions.k8s.io/v1"));
        afterwards(() => k(`delete crd boats.${group} --ignore-not-found`));
        await until(() => k(`api-resources --api-group=${group} -o name`));
        await go(`/resources?ns=${ns}&q=${group}`);
        await follow("Boats");
        await see("No boats found");
        await follow("Create");
        await write(
            `apiVersion: ${group}/v1\nkind: Boat\nmetadata: {name: ark}\ncolour: red\nspec: {crew: 1}\nstatus: {conditions: [9007199254740993, 0644, yes]}`,
        );
        await click("Review");
        await confirm("Create");
        await see("Colourred");
        await follow("YAML");
        await click("Edit");
        await write("colour: blue", "colour");
        await click("Review");
        await see(/The preview has warnings.*No operator/);
        await confirm("Save");
        const stored = k(`get --raw /apis/${group}/v1/namespaces/${ns}/boats/ark`);
        assert.match(stored, /\[9007199254740993,420,true\]/);
        await click("Scale");
        await until(() => page.getByLabel("Replicas").inputValue());
        const asked = page.waitForRequest((request) => !!request.postData()?.includes('\\"spec\\":{\\"crew\\":8}'));
        await page.getByLabel("Replicas").fill("8");
        await asked;
        await confirm("Scale");
        assert.equal(k(`get boats.${group} ark -o jsonpath={.spec.crew}`), "8");

        const ownerReferences = [{ apiVersion: `${group}/v1`, kind: "Boat", name: "ark", uid: /"uid":"(.*?)"/.exec(stored)?.[1] }];
        apply(ns, object("ConfigMap", "", { metadata: { name: "cargo", ownerReferences } }));
        await go(`/r/configmaps/${ns}/cargo?tab=tree`);
        await see(/arkBoat.*cargoConfigMap/);
        await click("Dependents of ark");
        await gone(row("cargo"));

        await go(`/r/boats.${group}`);
        await see("blue", row("ark"));
        k(`patch boats.${group} ark --type=merge -p {"colour":"green"}`);
        await see("green", row("ark"));
        k(`delete crd boats.${group}`);
        await gone(row("ark"));
    },
);

scenario("slow: filters, keyboard, themes, and links in eight tabs", async ({ ns, page, go, see, gone, row, click }) => {
    apply(ns, ...["apple", "apricot", "pear"].map((name) => object("ConfigMap", name)));
    await go("/r/configmaps");
    await see("kube-system", row(""));
    await page.getByLabel("Namespace").selectOption(ns);
    await gone(row("kube-system"));
    await page.getByLabel("Label selector").fill("app in (apple,pear,late)");
    await page.keyboard.press("Enter");
    await gone(row("apricot"));
    await click("Name");
    await click("Name");
    await see(/pear.*apple/);

    const tabs = await Promise.all(Array.from({ length: 7 }, () => page.context().newPage()));
    for (const tab of tabs) await tab.goto(page.url()).then(() => see(/pear.*apple/, tab.getByRole("table")));
    apply(ns, object("ConfigMap", "late"));
    for (const tab of tabs) await see(/pear.*late.*apple/, tab.getByRole("table")).then(() => tab.close());

    await see(/pear.*late.*apple/);
    await page.keyboard.type("/p");
    await gone(row("late"));
    for (const key of ["ArrowDown", "ArrowDown", "Enter"]) await page.keyboard.press(key);
    await see("apple", page.locator("h1"));
    await page.keyboard.type("gw");
    await see("Workloads", page.locator("h1"));

    const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    const light = await background();
    await page.getByLabel("Theme").selectOption("Dark");
    await page.reload();
    assert.notEqual(await background(), light);
});

scenario("slow: a long list is read in pages and rendered in part", async ({ ns, page, go, see, row, dashboards }) => {
    const { origin, token } = dashboards[0] ?? assert.fail();
    const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
    const body = (index: number) => JSON.stringify({ metadata: { name: `n${1000 + index}`, labels: { many: "" } } });
    await mapPaced([...Array(510).keys()], async (index) =>
        (await fetch(`${origin}/k8s/api/v1/namespaces/${ns}/configmaps`, { method: "POST", headers, body: body(index) })).text(),
    );
    await go(`/r/configmaps?ns=${ns}&labels=many`);
    await see("ConfigMaps510");
    await page.getByRole("table").evaluate((table) => table.scrollTo(0, table.scrollHeight));
    await see("n1509");
    assert.ok((await row("").count()) < 100);
});

scenario("names with special characters", async ({ ns, go, see, follow }) => {
    const name = "a:b,c=<i>é?#&";
    apply(ns, object("Role", "", { metadata: { name } }, "rbac.authorization.k8s.io/v1"));
    await go(`/r/roles.rbac.authorization.k8s.io?ns=${ns}`);
    await follow(name);
    await follow("YAML");
    await see(`name: ${name}`);
});

scenario("a Secret is hidden until asked for", async ({ ns, page, go, see, click, write, follow, card }) => {
    apply(ns, object("Secret", "login", { stringData: { password: "swordfish" } }));
    await go(`/r/secrets/${ns}/login`);
    await see("last-applied-configuration");
    assert.doesNotMatch(await page.content(), /swordfish|c3dvcmRmaXNo/);
    await follow("YAML");
    await see("are hidden");
    await click("Reveal values");
    await see("password: c3dvcmRmaXNo");
    await follow("Summary");
    await see("swordfish", card("Data"));

    await follow("YAML");
    await click("Edit");
    await write("typed: text");
    await page.evaluate(() => localStorage.setItem("token", "outdated"));
    await see(/Open the new address.*typed: text/);
    await Promise.all([page.waitForEvent("dialog").then((question) => question.dismiss()), click("Hide values")]);
    await see(/Hide values.*typed: text/);
});

scenario("a user without rights sees forbidden", async ({ ns, k, page, go, see, connect }) => {
    apply(ns, object("ConfigMap", "open", { data: { greeting: "hello" } }));
    k("create role reader --verb=get --resource=configmaps");
    k(`create rolebinding reader --role=reader --serviceaccount=${ns}:default`);
    await connect(changedKubeconfig(({ users }) => (users[0].user = { token: k("create token default") })));
    await see(/Not checked.*pods \(forbidden\)/);
    await go("/r/pods");
    await see(/^Forbidden.*cannot list resource "pods"/, page.getByRole("alert"));
    await go(`/r/configmaps/${ns}/open`);
    await see("hello");
    await page.getByRole("button", { name: "Delete", disabled: true }).waitFor();
    assert.equal(await page.locator("nav a", { hasText: "Store" }).count(), 0);

    kubectl(`-n default create serviceaccount ${ns}`);
    k("create role guest --verb=list --resource=pods");
    k(`create rolebinding guest --role=guest --serviceaccount=default:${ns}`);
    await until(() => k(`auth can-i --list --as=system:serviceaccount:default:${ns}`).includes("pods"));
    await connect(
        changedKubeconfig(({ users, contexts }) => {
            users[0].user = { token: kubectl(`-n default create token ${ns}`) };
            contexts[0].context.namespace = ns;
        }),
    );
    await until(() => page.url().endsWith(`ns=${ns}`));
    await connect(changedKubeconfig(({ users }) => (users[0].user = { token: "wrong" })));
    await see("Not authenticated");
});

scenario("refused without the token and from another origin", async ({ ns, k, page, see, dashboards }) => {
    const { origin, token } = dashboards[0] ?? assert.fail();
    assert.ok(!page.url().includes(token));
    const attempt = async ({ path, token }: { path: string; token: string }) => {
        const socket = new WebSocket(path.replace("http", "ws"), ["keelson.stream", `keelson.token.${token}`]);
        const event = await new Promise<Event>((resolve) => (socket.onopen = socket.onerror = resolve));
        const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
        const response = await fetch(path, { method: "POST", headers, body: '{"metadata":{"name":"made"}}' }).catch(
            () => undefined,
        );
        return [event.type, response?.status];
    };
    const path = `${origin}/k8s/api/v1/namespaces/${ns}/secrets`;
    const other = await page.context().newPage();
    await other.goto(`http://${await listen(http.createServer((_, response) => response.end("another site")))}`);
    assert.deepEqual(await other.evaluate(attempt, { path, token }), ["error", undefined]);
    assert.deepEqual(await page.evaluate(attempt, { path, token: "0".repeat(token.length) }), ["error", 401]);
    assert.equal(k("get secrets -o name"), "");
    assert.deepEqual(await page.evaluate(attempt, { path, token }), ["open", 201]);
    await page.evaluate(() => localStorage.clear());
    await page.reload();
    await see("The console needs its token");
});

scenario("disconnected, then up to date again", async ({ ns, k, page, go, see, gone, row, connect, dashboards }) => {
    const sockets: net.Socket[] = [];
    let server: URL;
    let down = false;
    const relay = await listen(
        net.createServer((client) => {
            if (down) return void client.destroy();
            const upstream = net.connect(Number(server.port), server.hostname);
            client.on("error", () => upstream.destroy()).pipe(upstream);
            upstream.on("error", () => client.destroy()).pipe(client);
            sockets.push(client.unref(), upstream.unref());
        }),
    );
    await connect(
        changedKubeconfig(({ clusters: [{ cluster }] }) => {
            server = new URL(cluster.server);
            cluster.server = `https://${relay}`;
        }),
    );
    apply(ns, object("ConfigMap", "before"));
    await go(`/r/configmaps?ns=${ns}`);
    await row("before").waitFor();
    down = true;
    for (const socket of sockets) socket.destroy();
    await see(/Disconnected.*out of date/);
    k("delete configmap before");
    k("create configmap after");
    down = false;
    await row("after").waitFor();
    assert.equal(await row("before").count(), 0);
    await gone(page.getByRole("alert"));
    await dashboards[1]?.stop();
    await see("Is keelson dashboard still running");
});
