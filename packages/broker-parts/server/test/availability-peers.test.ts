import { join } from "node:path";
import { createClient, createRouterTransport } from "@connectrpc/connect";
import type { Member } from "@mon/cluster";
import { beforeEach, expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { Availability } from "../src/observe/availability.ts";
import { AvailabilityPeers } from "../src/observe/availability-peers.ts";

const members = new Map(["a", "b"].map((nodeId) => [nodeId, { nodeId } as Member]));
const running = new Map<string, { availability: Availability; peers: AvailabilityPeers }>();
let directory: TempDirectory;
let nowMs: number;
let calls: number;

beforeEach(async () => {
  directory = await TempDirectory.create();
  nowMs = 30_000_000 * 60_000;
  calls = 0;
  return async () => {
    await stop(...running.keys());
    await directory[Symbol.asyncDispose]();
  };
});

async function start(...ids: string[]): Promise<void> {
  for (const nodeId of ids) {
    const availability = new Availability({
      file: join(directory.path, nodeId),
      isAvailable: () => true,
      now: () => nowMs,
      monotonicNow: () => nowMs,
      logger: { warn: () => {} },
    });
    const gate = { assertMember: () => void calls++ };
    const transportTo = (id: string) =>
      createRouterTransport((router) => running.get(id)!.peers.routes(router, gate));
    const peers = new AvailabilityPeers(availability, {
      nodeId,
      state: { members },
      isHeard: (id) => id !== nodeId && running.has(id),
      peer: (id) => ({ client: (service) => createClient(service, transportTo(id)) }),
    });
    await availability.start();
    running.set(nodeId, { availability, peers });
  }
}

async function stop(...ids: string[]): Promise<void> {
  for (const nodeId of ids) {
    await running.get(nodeId)!.availability.stop();
    running.delete(nodeId);
  }
}

async function pass(seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    nowMs += 1_000;
    for (const { availability, peers } of running.values()) {
      availability.look();
      await peers.pull(new AbortController().signal);
    }
  }
}

const shares = () => [...running.values()].map(({ availability }) => availability.shares()!["1h"]);

it.each([10, 200])("a rolling restart of %d s for each broker causes no downtime", async (seconds) => {
  await start("a", "b");
  await pass(5);
  expect(calls).toBe(0);
  for (const nodeId of ["a", "b"]) {
    await stop(nodeId);
    await pass(seconds);
    await start(nodeId);
    await pass(2);
  }
  expect(shares()).toEqual([1, 1]);
  await stop("a", "b");
  await start("b");
  expect(shares()).toEqual([1]);
});

it("only the time in which no broker ran is downtime", async () => {
  await start("a", "b");
  for (const step of [() => stop("a"), () => stop("b"), () => start("a"), () => start("b")]) {
    await pass(100);
    await step();
  }
  await pass(100);
  expect(shares()).toEqual([0.8, 0.8]);
  calls = 0;
  await pass(10);
  expect(calls).toBe(0);
});

it("a broker that joins after an outage does not erase it", async () => {
  await start("a");
  await pass(10);
  await stop("a");
  await pass(20);
  await start("a", "b");
  await pass(10);
  expect(shares()).toEqual([0.5, 1]);
});
