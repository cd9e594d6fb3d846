import { randomBytes } from "node:crypto";
import fc from "fast-check";
import { expect, it } from "vitest";
import { createToken } from "../../src/access/token.ts";
import { emptyClusterState } from "../../src/state/cluster-state.ts";
import { decodeStateBackup, encodeStateBackup } from "../../src/state/state-backup.ts";

const { text, id, secretHash } = createToken("mon", randomBytes(40));
const token = { secretHash, role: "admin", hostPattern: "*", createdAtMs: 5, note: "a\nb" } as const;
const state = { ...emptyClusterState, clusterId: "c1", isGuarded: true, tokens: new Map([[id, token]]) };
const backup = encodeStateBackup({ state, createdAtMs: 7 });

it("a backup has the state, and no secret", () => {
  expect(decodeStateBackup(backup)).toEqual({ state, createdAtMs: 7 });
  expect(Buffer.from(backup).toString()).not.toContain(text.slice(-32));
});

it("a backup that is cut short or has changed anywhere is refused", () => {
  const place = fc.nat(backup.length - 1);
  fc.assert(
    fc.property(place, fc.integer({ min: 1, max: 255 }), (at, change) => {
      const changed = Uint8Array.from(backup, (byte, index) => (index === at ? byte ^ change : byte));
      expect(() => decodeStateBackup(changed)).toThrow(RangeError);
      expect(() => decodeStateBackup(backup.subarray(0, at))).toThrow(RangeError);
    }),
  );
});
