import { Code, ConnectError, createClient, createRouterTransport } from "@connectrpc/connect";
import { emptyClusterState, type Member } from "@mon/cluster";
import { HostState } from "@mon/proto";
import { HostPeerService, HostWordFate } from "@mon/proto/internal";
import { expect, it } from "vitest";
import { HostPeers } from "../src/host-peers.ts";

const ids = ["a", "b", "c"];
const { HEALTHY, DOWN, UNSPECIFIED } = HostState;

/** The peers of the first of three brokers, with what the others answer about any host. */
function peersWith(found: Readonly<Record<string, HostState | "silent">> = {}): HostPeers {
  return new HostPeers({
    nodeId: "a",
    now: () => 0,
    hostPeerOf: (nodeId) => {
      const state = found[nodeId];
      if (state === undefined || state === "silent") throw new ConnectError("it is down", Code.Unavailable);
      const transport = createRouterTransport(({ rpc }) => {
        rpc(HostPeerService.method.tellOfHosts, () => ({
          fates: [HostWordFate.TAKEN, HostWordFate.TAKEN],
          unreplicated: [1],
        }));
        rpc(HostPeerService.method.lookAtHost, () => ({ state }));
      });
      return createClient(HostPeerService, transport);
    },
  });
}

function stateOf(down: readonly string[] = []) {
  const members = ids.map((nodeId) => [
    nodeId,
    { state: down.includes(nodeId) ? "down" : "active" } as Member,
  ]);
  return {
    ...emptyClusterState,
    members: new Map(members as [string, Member][]),
    ring: { ...emptyClusterState.ring, members: ids.map((id) => ({ id, weight: 1, zone: "" })) },
  };
}

it("the hosts of a member that is down go to the others, and no other host changes its owner", () => {
  const peers = peersWith({ c: HEALTHY });
  expect(peers.ownerOf("web-1")).toBeUndefined();
  expect(peers.follow(stateOf())).toBe(true);
  const hosts = Array.from({ length: 100 }, (_, i) => `web-${i}`);
  const before = hosts.map((key) => peers.ownerOf(key));
  expect(new Set(before)).toEqual(new Set(ids));
  expect(peers.follow(stateOf())).toBe(false);
  expect(peers.follow(stateOf(["b"]))).toBe(true);
  // Hosts may still be reporting to that member.
  expect(peers.counts.all).toBe(2);
  for (let second = 0; second < 300; second++) peers.poll();
  expect(peers.counts.all).toBe(1);
  for (const [i, key] of hosts.entries())
    if (before[i] === "b") expect(["a", "c"]).toContain(peers.ownerOf(key));
    else expect(peers.ownerOf(key)).toBe(before[i]);
});

it("a broker without a majority watches the hosts of its lost peers until they return (P10)", () => {
  const found: Record<string, HostState | "silent"> = { b: HEALTHY };
  const peers = peersWith(found);
  peers.follow(stateOf());
  const owners = () => new Set(Array.from({ length: 100 }, (_, i) => peers.ownerOf(`web-${i}`)));
  const polls = (count: number) => Array.from({ length: count }, () => peers.poll());
  // The cluster marks one of three members as down by itself.
  expect(polls(20)).not.toContain(true);
  found.b = "silent";
  expect(polls(20).indexOf(true)).toBe(9);
  expect([owners(), peers.counts]).toEqual([new Set(["a"]), { all: 2, reachable: 0 }]);
  found.b = HEALTHY;
  expect([peers.poll(), owners()]).toEqual([true, new Set(ids)]);
});

it("a broker learns which forwarded changes their owner could not replicate", async () => {
  const events = ["web-1", "web-2"].map((key) => ({ key, is: "unseen", source: "api" }) as const);
  expect(await peersWith({ b: HEALTHY }).send("b", events)).toEqual(["applied", "unreplicated"]);
});

it.each([
  ["up", "when one broker finds it alive", { b: DOWN, c: HEALTHY }],
  ["down", "when all others find it down", { b: DOWN, c: DOWN }],
  ["down", "when one finds it down and the other cannot tell", { b: DOWN, c: UNSPECIFIED }],
  ["unknown", "when none can tell", { b: UNSPECIFIED, c: UNSPECIFIED }],
  ["unknown", "when one broker does not answer, since it may find the host alive", { b: DOWN, c: "silent" }],
] as const)("a host is %s %s", async (expected, _, found) => {
  const peers = peersWith(found);
  peers.follow(stateOf());
  expect(await peers.confirm("web-1", new AbortController().signal)).toBe(expected);
});
