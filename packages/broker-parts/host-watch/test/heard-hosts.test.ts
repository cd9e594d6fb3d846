import { expect, it } from "vitest";
import { HeardHosts } from "../src/heard-hosts.ts";

/** Lets hosts report in turn. @returns how many were not known */
function report(hosts: HeardHosts, prefix: string, count: number, atMs: number): number {
  let misses = 0;
  for (let i = 0; i < count; i++) {
    const known = hosts.get(`${prefix}-${i}`);
    if (known === undefined) misses++;
    Object.assign(known ?? hosts.add(`${prefix}-${i}`, atMs), { kind: "sender", seenMs: atMs });
  }
  return misses;
}

it("keeps most hosts of a fleet that is larger than the limit and reports in turn", () => {
  const hosts = new HeardHosts(800);
  expect([0, 15_000, 30_000].map((atMs) => report(hosts, "device", 1_000, atMs))).toEqual([1_000, 300, 300]);
  expect([...hosts.all()]).toHaveLength(800);
});

it("gives the places of silent hosts to new ones", () => {
  const hosts = new HeardHosts(800);
  report(hosts, "old", 800, 0);
  expect([700_000, 715_000].map((atMs) => report(hosts, "new", 700, atMs))).toEqual([700, 0]);
});
