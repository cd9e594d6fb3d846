import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { createRing, type HashRing } from "@mon/hashring";

const RINGS = 50;

/** How many bytes a ring takes, once all of it was looked up: the mean of several that are there at once. */
export function ringBytes(brokers: number, replicationFactor: number): number {
  setFlagsFromString("--expose-gc");
  // The flag shows in contexts that are made after it.
  const collect = runInNewContext("gc") as () => void;
  const members = Array.from({ length: brokers }, (_, i) => ({ id: `mon-${i}` }));
  const rings: HashRing[] = [];
  collect();
  const before = usedBytes();
  for (let i = 0; i < RINGS; i++) {
    const ring = createRing({ members, parameters: { replicationFactor } });
    ring.owners("key");
    rings.push(ring);
  }
  collect();
  return (usedBytes() - before) / rings.length;
}

function usedBytes(): number {
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
