import { expect, test } from "vitest";
import type { ServerFacts } from "../src/servers/facts.ts";
import { assessServers } from "../src/servers/redundancy.ts";
import type { ServersStatus } from "../src/servers/servers.ts";

type Setup = Partial<ServerFacts> & { copies?: number; shards?: number; problem?: string };

function assess(
  deployment: ServersStatus["deployment"],
  { replicas = 2, copies = 1, shards = 3, problem, ...change }: Setup,
): ReturnType<typeof assessServers> {
  const facts: ServerFacts = {
    address: { host: "127.0.0.1", port: 1 },
    name: "r0",
    version: "7.0.15",
    // The count of the health check takes precedence.
    replicas: 0,
    appendOnly: true,
    appendFsync: "everysec",
    save: "",
    maxMemoryBytes: 0,
    evictionPolicy: "noeviction",
    minReplicasToWrite: 0,
    clockSkewMs: 0,
    ...change,
  };
  const length = deployment === "cluster" ? shards : 1;
  const health = Array.from({ length }, (_, i) => ({ name: `r${i}`, problem, replicas }));
  return assessServers({ deployment, facts: () => [facts] }, health, copies);
}

test.each<[ServersStatus["deployment"], Setup, string[]]>([
  ["cluster", { minReplicasToWrite: 1, copies: 2 }, []],
  ["cluster", { replicas: 1 }, []],
  ["cluster", { replicas: 1, minReplicasToWrite: 1 }, ["the minimum for min-replicas-to-write 1:"]],
  ["cluster", { replicas: 0 }, ["no replica in sync"]],
  ["cluster", { replicas: 0, problem: "OOM" }, []],
  ["cluster", { shards: 2 }, ["needs 3 primaries, and this one has 2"]],
  ["sentinel", { copies: 3 }, ["the minimum for 3 copies:"]],
  ["sentinel", { hasSentinelQuorum: false }, ["too few reachable sentinels"]],
  ["sentinel", { successors: [{ name: "b", neverPromotedBy: "replica-priority 0" }] }, []],
  [
    "sentinel",
    { replicas: 1, successors: [{ name: "b", neverPromotedBy: "replica-priority 0" }] },
    ["change replica-priority 0 on b"],
  ],
  [
    "cluster",
    { successors: [{ name: "b", refusal: "ENOTFOUND", isUnreachable: true }] },
    ["cannot connect to the replica b"],
  ],
  [
    "cluster",
    { replicas: 1, successors: [{ name: "a" }, { name: "b", refusal: "ECONNREFUSED", isUnreachable: true }] },
    [],
  ],
  [
    "sentinel",
    {
      successors: [
        { name: "a", refusal: "WRONGPASS" },
        { name: "b", neverPromotedBy: "replica-priority 0" },
      ],
    },
    [
      "no usable replica left for a failover: writes stop if it fails; make a usable, or change replica-priority 0 on b",
      "a refuses the broker",
    ],
  ],
  [
    "sentinel",
    {
      successors: [
        { name: "a" },
        { name: "b" },
        { name: "c", refusal: "ENOTFOUND", isUnreachable: true, isAlias: true },
      ],
    },
    ["cannot connect to the replica c"],
  ],
  [
    "sentinel",
    { replicas: 1, successors: [{ name: "a" }, { name: "b", refusal: "expired", hasBadCertificate: true }] },
    ["cannot connect to the replica b (expired)"],
  ],
  ["standalone", { replicas: 0 }, []],
  ["standalone", { replicas: 1, copies: 2 }, ["the minimum for 2 copies:"]],
])("%s with %j warns of %j", (deployment, setup, expected) => {
  expect(assess(deployment, setup)).toEqual({
    warnings: [],
    redundancyWarnings: expected.map((text) => expect.stringContaining(text)),
  });
});

test("a managed service, which may hide its replicas, gets only an ordinary warning", () => {
  expect(assess("cluster", { shards: 1, replicas: 0, save: undefined })).toEqual({
    warnings: [expect.stringContaining("no replica in sync")],
    redundancyWarnings: [],
  });
});
