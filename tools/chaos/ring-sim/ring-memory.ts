import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { createRing, type HashRing } from "@mon/hashring";

const RINGS = 50;

/** Measures the memory of a ring after a first lookup has built its tables, as the mean of several live rings. */
export function ringBytes(brokers: number, replicationFactor: number): number {
  setFlagsFromString("--expose-gc");
  // The flag takes effect only in contexts that are created afterwards.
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
