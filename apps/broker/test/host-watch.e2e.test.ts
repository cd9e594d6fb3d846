import { once } from "node:events";
import { rename, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type net from "node:net";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";

interface Row {
  readonly hostId: string;
  readonly state?: string;
  readonly stateReason?: string;
  readonly sources?: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  readonly addresses?: readonly string[];
  readonly series: number;
}

const identity = { agent: "mon-agent", version: "0.1.0", clusterId: "", protocol: { min: 1, max: 1 } };

describe("a broker that is alone", () => {
  let temp: TempDirectory;
  let file = "";
  let broker: BrokerProcess;
  const agent = createServer((_, response) => response.end(JSON.stringify({ ...identity, hostId: "asked" })));
  const stranger = createServer((_, response) =>
    response.end(JSON.stringify({ ...identity, hostId: "stranger", clusterId: "elsewhere" })),
  );
  const portOf = (server: net.Server): number => (server.address() as AddressInfo).port;

  async function list(hosts: unknown): Promise<void> {
    await writeFile(`${file}.new`, JSON.stringify(hosts));
    await rename(`${file}.new`, file);
  }

  async function rows(query = ""): Promise<readonly Row[]> {
    const response = await fetch(`${broker.httpUrl}/api/v1/hosts${query}`);
    const { hosts } = (await response.json()) as { hosts: readonly Row[] };
    return hosts;
  }

  /** Polls a host until the condition holds, or until the test times out. */
  async function until(hostId: string, isSo: (row: Row | undefined) => boolean): Promise<Row | undefined> {
    for (;;) {
      const row = (await rows()).find((each) => each.hostId === hostId);
      if (isSo(row)) return row;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  beforeAll(async () => {
    temp = await TempDirectory.create();
    file = join(temp.path, "hosts.json");
    for (const server of [agent, stranger]) {
      server.listen(0, "127.0.0.1");
      await once(server, "listening");
    }
    await list([{ hostId: "listed", labels: { zone: "a" } }, { targets: [`127.0.0.1:${portOf(agent)}`] }]);
    const ranges = JSON.stringify(["127.0.0.0/8"]);
    broker = await BrokerProcess.start({
      args: ["--set", `hosts.file=${file}`, "--set", `hosts.ranges=${ranges}`],
    });
  });
  afterAll(async () => {
    await broker[Symbol.asyncDispose]();
    agent.close();
    stranger.close();
    await temp[Symbol.asyncDispose]();
  });

  it("knows hosts of its list that never reported, with their labels", async () => {
    const row = await until("listed", (found) => found?.state === "registered");
    expect(row).toMatchObject({ state: "registered", sources: ["file"], labels: { zone: "a" }, series: 0 });
  });

  it("asks whom it knows only the address of, who it is", async () => {
    const row = await until("asked", (found) => found?.state !== undefined);
    expect(row).toMatchObject({ addresses: [`127.0.0.1:${portOf(agent)}`], sources: ["file"] });
  });

  it("knows registered hosts, which are healthy while heartbeats come", async () => {
    await broker.monitor.register({ hostId: "web-1", agentName: "test", agentVersion: "1.0.0" });
    await broker.monitor.heartbeat({ hostId: "web-1" });
    const row = await until("web-1", (found) => found?.state === "healthy");
    expect(row).toMatchObject({ stateReason: "its heartbeat comes", sources: ["report"] });
  });

  it("knows hosts that only report, and takes no broker's history for a host", async () => {
    const history = "b1.hosts-2026-01-05T06-3";
    const samples = [{ name: "m", value: 1 }];
    await broker.monitor.push({
      reports: [history, "web-2"].map((hostId) => ({ hostId, timestampMs: BigInt(Date.now()), samples })),
    });
    const row = await until("web-2", (found) => found?.state === "registered");
    expect(row).toMatchObject({ state: "registered", sources: ["report"], series: 1 });
    expect((await rows(`?prefix=${history}`)).map(({ state }) => state)).toEqual([undefined]);
  });

  it("says how many hosts are in which state", async () => {
    const text = await (await fetch(`${broker.httpUrl}/metrics`)).text();
    expect(metricValue(text, "mon_hosts", { state: "healthy" })).toBeGreaterThanOrEqual(1);
  });

  it("takes a new list, turns strangers down, and keeps the last good list", {
    timeout: 60_000,
  }, async () => {
    const address = `127.0.0.1:${portOf(stranger)}`;
    await list([{ hostId: "listed" }, { hostId: "other" }, { address }]);
    await until("other", (found) => found !== undefined);
    await until("asked", (found) => found === undefined);
    await broker.logged("could not identify a listed agent");
    expect(broker.stdout).toContain("foreign cluster: it reports to cluster elsewhere");
    expect((await rows("?prefix=[")).map(({ hostId }) => hostId)).toEqual([`[${address}]`]);
    await list({ hosts: [] });
    await broker.logged("the list of hosts is invalid: the last valid list stays in use");
    expect((await rows("?prefix=other")).map(({ hostId }) => hostId)).toEqual(["other"]);
    const { problems } = await broker.admin.status({});
    expect(problems).toEqual([expect.stringContaining(`${file} is invalid`)]);
  });

  it("goes without an entry that cannot be used, and names it in status and metrics", {
    timeout: 60_000,
  }, async () => {
    await list([{ hostId: "listed" }, { hostId: "no host" }, { hostId: 7, labels: { rack: 12 } }]);
    expect(await until("7", (found) => found !== undefined)).toMatchObject({ labels: { rack: "12" } });
    const { problems } = await broker.admin.status({});
    expect(problems).toEqual([
      `${file}, line 1: expected 1 to 128 of A-Z a-z 0-9 . _ -, the first a letter or digit, got "no host"; the other hosts are watched`,
    ]);
    const text = await (await fetch(`${broker.httpUrl}/metrics`)).text();
    expect(metricValue(text, "mon_hosts_file_problems")).toBe(1);
  });
});
