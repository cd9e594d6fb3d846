// Probes of a server in this process, 16 at a time.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { runBenchmark } from "../../../tools/bench/library.ts";
import { createNodeProbes } from "../src/index.ts";

const host = "127.0.0.1";
await using server = createServer((_, response) => response.end("ok"));
await once(server.listen(0, host), "listening");
// A TCP server's address is an object. Only a pipe's is a string.
const { port } = server.address() as AddressInfo;
const probes = createNodeProbes({ ranges: [host] });

const atOnce = (probe: (options: { signal: AbortSignal }) => Promise<unknown>) => async (): Promise<number> =>
  (await Promise.all(Array.from({ length: 16 }, () => probe(new AbortController())))).length;

await runBenchmark(import.meta.url, [
  { name: "probe/tcp", unit: "probes", run: atOnce((options) => probes.connect({ host, port }, options)) },
  {
    name: "probe/http",
    unit: "probes",
    run: atOnce((options) => probes.get(`http://${host}:${port}/`, options)),
  },
]);
