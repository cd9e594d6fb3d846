import { createRing } from "@mon/hashring";
import { describe, expect, it } from "vitest";
import { keyOwner } from "../src/cluster/key-owner.ts";

const members = ["n1", "n2", "n3"].map((id) => ({ id }));
const ring = createRing({ members, parameters: { replicationFactor: 2 } });
const nowMs = 1_700_000_001_234;

describe("the owner of a key", () => {
  it("follows the ring until the bucket ends", () => {
    const found = keyOwner(ring, "web-1", nowMs)!;
    expect(found.owners).toEqual(ring.ownersOf("web-1", nowMs));
    expect(found.position).toBe(ring.position(found.key));
    expect(ring.ownersOf("web-1", found.untilMs! - 1)).toEqual(found.owners);
    expect(found.next).toEqual(ring.ownersOf("web-1", found.untilMs!));
    expect(found.untilMs! - nowMs).toBeGreaterThan(0);
    expect(found.untilMs! - nowMs).toBeLessThanOrEqual(3_600_000);
  });

  it("changes with every timestamp if buckets are that short", () => {
    const restless = createRing({ members, parameters: { shardBucketMs: 1 } });
    expect(keyOwner(restless, "web-1", nowMs)).toMatchObject({ key: `web-1:${nowMs}`, untilMs: nowMs + 1 });
  });

  it("is undefined on an empty ring, and for an invalid host id", () => {
    expect(keyOwner(createRing(), "web-1", nowMs)?.owners).toEqual([]);
    expect(keyOwner(ring, "no good", nowMs)).toBeNull();
  });
});
