import { expect, it } from "vitest";
import { planShares } from "../src/shares/share-plan.ts";
import { periodBounds } from "../src/shares/survey.ts";
import type { Topology } from "../src/topology.ts";

const nodeIds = ["a", "b", "c"];

/** Plans at broker `a` for hosts that have equal copies on two of three members. @returns the number of hosts of each share */
async function plan(hosts: number, rangeMs: number) {
  const ownersOf = (hostId: string) => nodeIds.filter((_, index) => index !== Number(hostId) % 3);
  const topology = { epoch: 1, inForce: { ring: { members: [] } }, lastingOwners: ownersOf };
  const range = { startMs: 1, endMs: rangeMs };
  const boundsMs = periodBounds(range);
  const surveys = nodeIds.map((nodeId) => {
    const own = Array.from({ length: hosts }, (_, i) => `${i}`).filter((id) => ownersOf(id).includes(nodeId));
    const checksums = new BigUint64Array(own.length * (boundsMs.length - 1)).fill(7n);
    return [nodeId, { storeMark: "mark", hosts: own.map((id) => [id, [id]] as const), checksums }] as const;
  });
  const shares = await planShares({
    nodeId: "a",
    topology: topology as unknown as Topology,
    range,
    boundsMs,
    surveys: new Map(surveys),
    breathe: async () => {},
  });
  return Object.fromEntries(shares!.map(({ nodeId, hostIds }) => [nodeId, hostIds.length]));
}

it("calls as few other brokers as possible for a small selection", async () => {
  expect(await plan(60, 300_000)).toEqual({ a: 40, b: 20 });
});

it.each([
  { hosts: 600, rangeMs: 300_000 },
  { hosts: 60, rangeMs: 3_600_000 },
])("spreads $hosts hosts evenly for a range of $rangeMs ms", async ({ hosts, rangeMs }) => {
  const counts = await plan(hosts, rangeMs);
  for (const nodeId of nodeIds) expect(Math.abs(counts[nodeId]! - hosts / 3)).toBeLessThan(hosts / 20);
});
