import { create } from "@bufbuild/protobuf";
import { createRing } from "@mon/hashring";
import { type RingState, RingStateSchema } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { ringFromState } from "../src/cluster/ring.ts";

const ring = createRing({
  members: [{ id: "n1", weight: 2, zone: "a" }, { id: "n2", zone: "b" }, { id: "n3" }],
  parameters: { replicationFactor: 2, seed: 7 },
});

function stateOf(hash = "crc32-fmix32"): RingState {
  const shares = ring.shares();
  return create(RingStateSchema, {
    epoch: 3n,
    members: ring.members.map(({ id, weight, zone = "" }) => ({
      nodeId: id,
      weight,
      zone,
      share: shares.get(id)!,
    })),
    parameters: { ...ring.parameters, hash, shardBucketMs: 3_600_000n },
  });
}

describe("the ring of a broker", () => {
  it("is rebuilt identically in the page", () => {
    expect(ringFromState(stateOf())?.fingerprint).toBe(ring.fingerprint);
  });

  it("is not drawn when the broker reports other shares", () => {
    const state = stateOf();
    state.members[0]!.share += 0.001;
    expect(ringFromState(state)).toBeNull();
    expect(ringFromState(stateOf("crc32"))).toBeNull();
  });

  it("is not drawn when it has a hash that the page does not know", () => {
    expect(ringFromState(stateOf("blake"))).toBeNull();
  });
});
