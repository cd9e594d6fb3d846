/** Watches a local web server that fails and recovers. */
import { on, once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { HostState } from "@mon/hostmgr/hosts";
import { Watcher } from "./watcher.ts";

let status = 200;
const server = createServer((_, response) => response.writeHead(status).end());
await once(server.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/healthz`;

const watcher = new Watcher(["127.0.0.1"]);
watcher.watch("web-1", [{ checkId: "health", kind: "http", url, intervalMs: 1_000, timeoutMs: 900 }]);
watcher.start();

async function waitFor(wanted: HostState): Promise<void> {
  for await (const [hostId, state] of on(watcher, "changed")) {
    if (state !== wanted) continue;
    console.log(`the server answers ${status}: ${hostId} is ${state}`);
    return;
  }
}

await waitFor("healthy");
status = 503;
await waitFor("down");
status = 200;
await waitFor("healthy");

await watcher.stop();
server.close();
