import { describe, expect, it } from "vitest";
import { beaconBytesMax, encodeBeacon } from "../../src/discovery/beacon.ts";
import { type Beacon, BeaconReader, beaconKeyOf } from "../../src/hosts.ts";

const key = beaconKeyOf("a secret of the group");
const beacon: Beacon = { role: "agent", id: "web-1", clusterId: "c-1", port: 7410, version: "0.1.0" };
const nowMs = 1_767_225_600_000;
let nonces = 0;

function nonce(): Uint8Array {
  const bytes = new Uint8Array(12);
  new DataView(bytes.buffer).setUint32(0, ++nonces);
  return bytes;
}

const sent = (atMs = nowMs, of = key): Uint8Array => encodeBeacon(beacon, { key: of, nonce: nonce(), atMs });
const faultOf = (reader: BeaconReader, bytes: Uint8Array, atMs = nowMs): string => {
  const reading = reader.read(bytes, atMs);
  return reading.is === "dropped" ? reading.fault : reading.is;
};

describe("a beacon", () => {
  it("is accepted once, as it was sent", () => {
    const reader = new BeaconReader(key);
    const bytes = sent();
    expect(reader.read(bytes, nowMs)).toEqual({ is: "beacon", beacon });
    expect(faultOf(reader, bytes)).toBe("replayed");
    expect(faultOf(reader, bytes, nowMs + 29_999)).toBe("replayed");
    expect(faultOf(reader, bytes, nowMs + 30_001)).toBe("stale");
    expect(reader.dropped).toMatchObject({ replayed: 2, stale: 1, forged: 0 });
  });

  it("is dropped when any byte changed, or when it was cut", () => {
    const reader = new BeaconReader(key);
    const bytes = sent();
    for (let i = 0; i < bytes.length; i++) {
      const changed = Uint8Array.from(bytes);
      changed[i]! ^= 1;
      expect(faultOf(reader, changed)).toBe(i < 4 ? "malformed" : "forged");
      expect(["malformed", "forged"]).toContain(faultOf(reader, bytes.subarray(0, i)));
    }
    expect(faultOf(reader, bytes)).toBe("beacon");
  });

  it("of another group is forged", () => {
    expect(faultOf(new BeaconReader(key), sent(nowMs, beaconKeyOf("the secret of others")))).toBe("forged");
  });

  it("is stale beyond the window, on both sides", () => {
    const reader = new BeaconReader(key);
    expect([-30_001, -30_000, 30_000, 30_001].map((ms) => faultOf(reader, sent(nowMs + ms)))).toEqual([
      "stale",
      "beacon",
      "beacon",
      "stale",
    ]);
  });

  it("is dropped unread when it is larger than one can be", () => {
    expect(faultOf(new BeaconReader(key), new Uint8Array(beaconBytesMax + 1))).toBe("oversized");
    const longest = { ...beacon, id: "a".repeat(128), clusterId: "c".repeat(128), version: "1".repeat(64) };
    expect(encodeBeacon(longest, { key, nonce: nonce(), atMs: nowMs }).length).toBeLessThan(beaconBytesMax);
  });

  it("is dropped while there is no room to remember its nonce", () => {
    const reader = new BeaconReader(key, { noncesMax: 4 });
    for (let i = 0; i < 4; i++) expect(faultOf(reader, sent(nowMs + i))).toBe("beacon");
    expect(faultOf(reader, sent())).toBe("crowded");
    expect(faultOf(reader, sent(nowMs + 30_002), nowMs + 30_002)).toBe("beacon");
  });

  it("that was dropped for lack of room may be repeated, and an accepted one may not", () => {
    const reader = new BeaconReader(key, { noncesMax: 1 });
    const [first, second] = [sent(), sent(nowMs + 10)];
    expect([faultOf(reader, first), faultOf(reader, second)]).toEqual(["beacon", "crowded"]);
    expect(faultOf(reader, second, nowMs + 30_001)).toBe("beacon");
    expect(faultOf(reader, second, nowMs + 30_002)).toBe("replayed");
  });

  it("is not encoded from invalid values", () => {
    const seal = { key, nonce: nonce(), atMs: nowMs };
    expect(() => encodeBeacon({ ...beacon, id: "../etc" }, seal)).toThrow("invalid beacon");
    expect(() => encodeBeacon({ ...beacon, port: 0 }, seal)).toThrow("invalid beacon");
    expect(() => encodeBeacon(beacon, { ...seal, nonce: new Uint8Array(8) })).toThrow(
      "nonce of 12 bytes, got 8",
    );
    expect(() => beaconKeyOf("short")).toThrow("at least 16 characters, got 5");
  });
});
