import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import net from "node:net";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Scan, type ScanFinding, type ScanOptions } from "@mon/hostmgr/hosts";
import { describe, expect, it } from "vitest";
import { LoopClock } from "../../../tools/harness/loop-clock.ts";
import { agentOf, agentsAt } from "../../../tools/harness/test-agents.ts";
import { createScanDialer } from "../src/index.ts";

const isFull = process.env.MON_TEST === "full";
/** A /22 in the quick run, all of 127.9.0.0/16 in the full one. */
const range = isFull ? "127.9.0.0/16" : "127.9.248.0/22";
const addresses = isFull ? 65_534 : 1_022;
const there = ["127.9.248.1", "127.9.249.77", "127.9.250.200", "127.9.251.254"];
const far = isFull ? ["127.9.0.5", "127.9.77.77", "127.9.255.254"] : [];

function scanOf(port: number, options: Partial<ScanOptions> = {}): { scan: Scan; found: ScanFinding[] } {
  const found: ScanFinding[] = [];
  const scan = new Scan(
    {
      ranges: [range],
      port,
      seed: 7,
      expected: { clusterId: "here" },
      pace: { ratePerSecond: 1_000_000, timeoutMsMin: 1_000, timeoutMsMax: 1_250, timeoutMs: 1_250 },
      ...options,
    },
    { clock: new LoopClock(), dialer: createScanDialer(), onFound: (finding) => found.push(finding) },
  );
  return { scan, found };
}

describe("a scan of loopback", () => {
  it("finds the agents that are there, and nothing else", { timeout: 300_000 }, async () => {
    const all = [...there, ...far];
    await using agents = await agentsAt(all);
    const { scan, found } = scanOf(agents.port);
    const { state, open, refused, silent, unknown, verdicts } = await scan.run();
    expect([state, open, refused, silent, unknown]).toEqual([
      "done",
      all.length,
      addresses - all.length,
      0,
      0,
    ]);
    expect(verdicts.accepted).toBe(all.length);
    expect(found.map(({ address }) => address).sort()).toEqual(
      all.map((each) => `${each}:${agents.port}`).sort(),
    );
    expect(found.map(({ identity }) => identity?.hostId).sort()).toEqual(
      all.map((each) => `host-${each}`).sort(),
    );
    // Each agent gets two connections: a probe and an identification.
    expect(agents.accepted).toBe(2 * all.length);
  });

  it("finds what nmap finds", { timeout: 300_000 }, async () => {
    await using agents = await agentsAt([...there, ...far]);
    const { scan, found } = scanOf(agents.port);
    await scan.run();
    const args = ["-sT", "-n", "-Pn", "-p", String(agents.port), "--open", "-oG", "-", range];
    const { stdout } = await promisify(execFile)("nmap", args);
    const theirs = [...stdout.matchAll(/^Host: (\S+) .*\/open\//gm)].map(
      ([, address]) => `${address}:${agents.port}`,
    );
    expect(found.map(({ address }) => address).sort()).toEqual(theirs.sort());
  });

  it("recognizes agents of other clusters and versions, and programs that are no agents", async () => {
    const others = [...there, "127.9.248.9", "127.9.248.10", "127.9.248.11"];
    await using agents = await agentsAt(others, (address) => {
      const agent = agentOf(address);
      if (address === "127.9.248.1") return { ...agent, clusterId: "elsewhere" };
      if (address === "127.9.249.77") return { ...agent, protocol: { min: 2, max: 4 } };
      if (address === "127.9.250.200") return "<html>It works!</html>";
      if (address === "127.9.251.254") return undefined;
      if (address === "127.9.248.9") return `${" ".repeat(1_000_000)}${JSON.stringify(agent)}`;
      return address === "127.9.248.10" ? { ...agent, clusterId: "here" } : { ...agent, version: "0.0.9" };
    });
    const { scan } = scanOf(agents.port, { ranges: others, identifyTimeoutMs: 1_500 });
    const { verdicts, rejected } = await scan.run();
    expect(verdicts).toEqual({ accepted: 1, incompatible: 2, "foreign cluster": 1, "not an agent": 3 });
    expect(rejected.map(({ address, reason }) => `${address.split(":")[0]} ${reason}`).sort()).toEqual([
      "127.9.248.1 it reports to cluster elsewhere",
      "127.9.248.11 version 0.0.9 is older than 0.1.0",
      "127.9.248.9 its answer is not an agent's",
      "127.9.249.77 it supports protocol 2 to 4, and this cluster 1 to 1",
      "127.9.250.200 its answer is not an agent's",
      "127.9.251.254 no answer in 1500 ms",
    ]);
  });

  it("follows no redirect", async () => {
    await using agents = await agentsAt(["127.9.248.1"]);
    const server = net.createServer((socket) => {
      socket.on("error", () => {});
      socket.end(`HTTP/1.1 302 Found\r\nlocation: http://127.9.248.1:${agents.port}/identify\r\n\r\n`);
    });
    server.listen(0, "127.9.248.2");
    await once(server, "listening");
    const { port } = server.address() as net.AddressInfo;
    const { scan } = scanOf(port, { ranges: ["127.9.248.2"] });
    const { rejected } = await scan.run();
    expect(rejected.map(({ reason }) => reason)).toEqual(["expected status 200, got 302"]);
    expect(agents.accepted).toBe(0);
    server.close();
  });

  it("can be cancelled at any time", async () => {
    await using agents = await agentsAt(["127.9.248.1"], () => undefined);
    const { scan } = scanOf(agents.port, { ranges: ["127.9.248.1"], identifyTimeoutMs: 60_000 });
    const abort = new AbortController();
    const cancelled = expect(scan.run(abort.signal)).rejects.toThrow("enough");
    while (agents.accepted < 2) await new Promise((resolve) => setImmediate(resolve));
    abort.abort(new Error("enough"));
    await cancelled;
    expect(scan.progress.state).toBe("cancelled");
  });

  it("slows down when the process has no free file descriptors, and still finds all agents", {
    timeout: 60_000,
  }, async () => {
    await using agents = await agentsAt(there);
    const script = fileURLToPath(new URL("support/scan-with-few-files.ts", import.meta.url));
    const command = 'ulimit -n 64; exec "$0" --conditions=@mon/source "$1" "$2"';
    const child = spawn("/bin/sh", ["-c", command, process.execPath, script, String(agents.port)]);
    let printed = "";
    let complained = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      printed += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      complained += text;
    });
    const [code] = await once(child, "close");
    expect([code, complained]).toEqual([0, ""]);
    const { progress, windowMin, exhausted } = JSON.parse(printed);
    expect(progress).toMatchObject({ state: "done", open: 4, refused: 1_018, unknown: 0 });
    expect(exhausted).toBeGreaterThan(0);
    expect(windowMin).toBeLessThan(128);
  });
});
