import { chmod, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { type CheckInput, resolveCheck } from "@mon/hostmgr/hosts";
import { expect, it, onTestFinished } from "vitest";
import { createNodeProbes } from "../src/index.ts";
import { processesWith } from "./support/processes.ts";
import { runCheck } from "./support/run-check.ts";
import { grpcServer, httpServer, rawServer, type TestServer } from "./support/servers.ts";

const rounds = 10_000;
const roundsAtOnce = 25;
/** Each script runs once in this many rounds. */
const roundsAScript = 50;
/** Resource usage is sampled once in this many rounds. */
const roundsALook = 500;
const MiB = 2 ** 20;
/** Bytes that the heap may grow by: 25 for each check. */
const growthMax = 2 * MiB;

/** The expected status of a check, the check, and its timeout. */
type Fault = readonly [status: string, check: CheckInput, timeoutMs?: number];

const frame = (status: number): Buffer => Buffer.of(0, 0, 0, 0, 2, 8, status);
const ok = { "grpc-status": "0" };

async function faultyServers(): Promise<{ servers: TestServer[]; faults: Fault[] }> {
  const servers: TestServer[] = [];
  const portOf = async (starting: Promise<TestServer>): Promise<number> => {
    const server = await starting;
    servers.push(server);
    return server.port;
  };
  const tcp = (port: number): CheckInput => ({ checkId: "c", kind: "tcp", host: "127.0.0.1", port });
  const grpc = (port: number): CheckInput => ({ checkId: "c", kind: "grpc", host: "127.0.0.1", port });
  const web = (port: number): CheckInput => ({
    checkId: "c",
    kind: "http",
    url: `http://127.0.0.1:${port}/`,
  });
  const silent = await portOf(rawServer(() => {}));
  const rude = await portOf(rawServer((socket) => void socket.destroy()));
  const dripping = rawServer((socket) => {
    socket.write("HTTP/1.1 200 OK\r\n");
    const timer = setInterval(() => socket.write("x: y\r\n"), 1);
    socket.on("close", () => clearInterval(timer));
  });
  const status = (code: number, headers = {}) =>
    httpServer((_, response) => void response.writeHead(code, headers).end());
  const large = "x".repeat(MiB);
  const faults: Fault[] = [
    ["passing", tcp(silent)],
    // The port is outside the ephemeral range. Otherwise one of 10,000 attempts would connect to itself.
    ["critical", tcp(1)],
    ["critical", web(silent), 5],
    ["critical", web(rude)],
    ["critical", web(await portOf(dripping)), 5],
    ["passing", web(await portOf(status(302, { location: "http://127.0.0.1/" })))],
    ["warning", web(await portOf(status(429)))],
    ["passing", web(await portOf(httpServer((_, response) => void response.end(large))))],
    ["critical", grpc(silent), 5],
    ["critical", grpc(await portOf(grpcServer({ body: frame(2), trailers: ok })))],
    ["critical", grpc(await portOf(grpcServer({ trailers: { "grpc-status": "12" } })))],
  ];
  return { servers, faults };
}

/** Scripts that hang, fork, print without end and fail. What they start has the folder in its command line. */
async function faultyScripts(folder: string): Promise<Fault[]> {
  const texts: readonly (readonly [status: string, text: string, timeoutMs: number])[] = [
    ["passing", 'tail -f "$0" & exit 0', 60_000],
    ["critical", 'tail -f "$0" & tail -f "$0"', 50],
    ["critical", 'yes "$0"', 50],
    ["critical", "seq 1 10000; exit 2", 60_000],
  ];
  return await Promise.all(
    texts.map(async ([status, text, timeoutMs], i): Promise<Fault> => {
      const file = path.join(folder, `check-${i}`);
      await writeFile(file, `#!/bin/sh\n${text}\n`);
      await chmod(file, 0o755);
      const check: CheckInput = { checkId: "c", kind: "script", path: file };
      return [status, check, timeoutMs];
    }),
  );
}

/** Returns how far the median of the last quarter exceeds that of the first, or 0 if it does not. */
function growthOf(values: readonly number[]): number {
  const quarter = values.length / 4;
  const middle = (part: readonly number[]): number => part.toSorted((a, b) => a - b)[part.length >> 1]!;
  return Math.max(0, middle(values.slice(-quarter)) - middle(values.slice(0, quarter)));
}

async function countOpenFiles(): Promise<number> {
  return (await readdir("/proc/self/fd")).length;
}

it.runIf(process.env.MON_TEST === "full" && process.platform === "linux")(
  "10,000 rounds of checks that fail in all ways, 800 scripts among them, leave nothing behind",
  async () => {
    const folder = await mkdtemp(path.join(tmpdir(), "mon-leaks-"));
    onTestFinished(async () => {
      for (const { pid } of await processesWith(folder)) process.kill(pid, "SIGKILL");
      await rm(folder, { recursive: true });
    });
    const { servers, faults } = await faultyServers();
    onTestFinished(async () => {
      for (const server of servers) await server[Symbol.asyncDispose]();
    });
    const scripts = await faultyScripts(folder);
    const probes = createNodeProbes({ ranges: ["127.0.0.0/8"], scriptFolders: [folder] });
    const check = async ([status, input, timeoutMs = 60_000]: Fault): Promise<void> => {
      const outcome = await runCheck(resolveCheck(input, { scriptFolders: [folder] }), probes, timeoutMs);
      if (outcome.status !== status) throw new Error(`expected ${status}, got ${JSON.stringify(outcome)}`);
    };
    setFlagsFromString("--expose-gc");
    const collect: () => void = runInNewContext("gc");

    const handles: number[] = [];
    const files: number[] = [];
    const memory: number[] = [];
    for (let round = 0; round < rounds; round += roundsAtOnce) {
      const all = Array.from({ length: roundsAtOnce }, () => faults).flat();
      if (round % roundsAScript === 0) all.push(...scripts);
      await Promise.all(all.map(check));
      if ((round + roundsAtOnce) % roundsALook !== 0) continue;
      // Handles close a few event loop turns after their check, and their memory is freed by the second garbage collection.
      for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
      collect();
      await new Promise((resolve) => setImmediate(resolve));
      collect();
      const { heapUsed, external } = process.memoryUsage();
      memory.push(heapUsed + external);
      handles.push(process.getActiveResourcesInfo().length);
      files.push(await countOpenFiles());
    }
    // A sample may include sockets that are still closing, so the last one is repeated until it is as low as any before.
    await expect.poll(countOpenFiles).toBeLessThanOrEqual(Math.min(...files));
    expect([growthOf(handles), await processesWith(folder)]).toEqual([0, []]);
    expect(growthOf(memory)).toBeLessThan(growthMax);
  },
);
