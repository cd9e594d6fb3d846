import { createHmac, hkdfSync, timingSafeEqual } from "node:crypto";
import { assertOptionNames } from "@mon/base/internal";

/**
 * An announcement of an agent or a broker on the local network. It is only a hint: the receiver verifies the sender before it
 * acts on it.
 */
export interface Beacon {
  readonly role: "agent" | "broker";
  /** The host id or broker id. */
  readonly id: string;
  /** The id of the sender's cluster; empty if it does not know one yet. */
  readonly clusterId: string;
  /** The port at which the sender can be verified, on the beacon's source address. */
  readonly port: number;
  /** The sender's version, as semver. */
  readonly version: string;
}

/** The inputs for signing a beacon. */
export interface BeaconSeal {
  readonly key: BeaconKey;
  /** Twelve random bytes, which must not be reused. */
  readonly nonce: Uint8Array;
  readonly atMs: number;
}

/** The key that a group shares. */
export interface BeaconKey {
  readonly bytes: Uint8Array;
}

/** Why a beacon is dropped. */
export type BeaconFault =
  /** Longer than {@link beaconBytesMax}. */
  | "oversized"
  /** Not a beacon, or one of a newer version. */
  | "malformed"
  /** Signed with another key, or changed on the way. */
  | "forged"
  /** Sent too long ago, or the clocks differ. */
  | "stale"
  /** Received before. */
  | "replayed"
  /** The table of nonces is full, so a replay could not be detected. */
  | "crowded";

/** The largest beacon: it fits into one packet of any network. */
export const beaconBytesMax = 1_024;

const magic = Buffer.from("MON1");
const nonceBytes = 12;
const headBytes = magic.length + 8 + nonceBytes;
const sealBytes = 32;
const secretMin = 16;

/**
 * Derives the key of a group from its secret.
 *
 * @throws {RangeError} for a secret of fewer than 16 characters: an attacker could find it offline from a recorded beacon
 */
export function beaconKeyOf(secret: string): BeaconKey {
  if (secret.length < secretMin)
    throw new RangeError(`expected a secret of at least ${secretMin} characters, got ${secret.length}`);
  return { bytes: new Uint8Array(hkdfSync("sha256", secret, "", "mon beacon 1", sealBytes)) };
}

/**
 * Encodes a beacon: `MON1`, time, nonce, JSON, and an HMAC-SHA256 over all of it.
 *
 * @throws {RangeError} for an invalid beacon
 */
export function encodeBeacon(beacon: Beacon, { key, nonce, atMs }: BeaconSeal): Uint8Array {
  if (nonce.length !== nonceBytes)
    throw new RangeError(`expected a nonce of ${nonceBytes} bytes, got ${nonce.length}`);
  const { role, id, clusterId, port, version } = beacon;
  if (beaconOf([role, id, clusterId, port, version]) === undefined)
    throw new RangeError(`invalid beacon: ${JSON.stringify(beacon).slice(0, 200)}`);
  const head = Buffer.alloc(headBytes);
  magic.copy(head);
  head.writeBigUInt64BE(BigInt(Math.floor(atMs)), magic.length);
  head.set(nonce, magic.length + 8);
  const body = Buffer.concat([head, Buffer.from(JSON.stringify([role, id, clusterId, port, version]))]);
  return Buffer.concat([body, sealOf(body, key)]);
}

export interface BeaconReaderOptions {
  /** The tolerated clock difference, which is also how long a nonce is remembered. Default 30,000 ms. */
  readonly windowMs?: number | undefined;
  /** The maximum number of remembered nonces. Default 8,192. Beyond it, beacons are dropped. */
  readonly noncesMax?: number | undefined;
}

export type BeaconReading =
  | { readonly is: "beacon"; readonly beacon: Beacon }
  | { readonly is: "dropped"; readonly fault: BeaconFault };

/** Accepts each beacon of a group once, and drops all other packets, which it counts by reason. */
export class BeaconReader {
  readonly #key: BeaconKey;
  readonly #windowMs: number;
  readonly #noncesMax: number;
  /** The expiry time of each nonce. The entries are only roughly in that order, because the senders' clocks differ. */
  readonly #nonces = new Map<string, number>();
  readonly #dropped: Record<BeaconFault, number> = {
    oversized: 0,
    malformed: 0,
    forged: 0,
    stale: 0,
    replayed: 0,
    crowded: 0,
  };

  constructor(key: BeaconKey, options: BeaconReaderOptions = {}) {
    assertOptionNames("BeaconReader", options, ["windowMs", "noncesMax"]);
    const { windowMs = 30_000, noncesMax = 8_192 } = options;
    this.#key = key;
    this.#windowMs = windowMs;
    this.#noncesMax = noncesMax;
  }

  /** Dropped packets, by reason. */
  get dropped(): Readonly<Record<BeaconFault, number>> {
    return { ...this.#dropped };
  }

  /** Reads a packet. Never throws, and does not keep the bytes. */
  read(bytes: Uint8Array, nowMs: number): BeaconReading {
    const reading = this.#read(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength), nowMs);
    if (reading.is === "dropped") this.#dropped[reading.fault]++;
    return reading;
  }

  #read(bytes: Buffer, nowMs: number): BeaconReading {
    if (bytes.length > beaconBytesMax) return drop("oversized");
    const isBeacon = bytes.length > headBytes + sealBytes && bytes.subarray(0, magic.length).equals(magic);
    if (!isBeacon) return drop("malformed");
    const body = bytes.subarray(0, -sealBytes);
    // Verify the signature first, so that no unauthenticated data is parsed.
    if (!timingSafeEqual(sealOf(body, this.#key), bytes.subarray(-sealBytes))) return drop("forged");
    const atMs = Number(body.readBigUInt64BE(magic.length));
    if (Math.abs(nowMs - atMs) > this.#windowMs) return drop("stale");
    const nonce = body.toString("latin1", magic.length + 8, headBytes);
    if (this.#nonces.has(nonce)) return drop("replayed");
    this.#forget(nowMs);
    if (this.#nonces.size >= this.#noncesMax) return drop("crowded");
    // After this time a replay is dropped as stale, so the nonce is no longer needed.
    this.#nonces.set(nonce, atMs + this.#windowMs);
    const beacon = beaconOf(jsonOf(body.subarray(headBytes)));
    return beacon === undefined ? drop("malformed") : { is: "beacon", beacon };
  }

  /** Deletes expired nonces from the front of the map. When the map is full it scans all of it, since the order is not exact. */
  #forget(nowMs: number): void {
    const isFull = this.#nonces.size >= this.#noncesMax;
    for (const [nonce, untilMs] of this.#nonces) {
      if (untilMs < nowMs) this.#nonces.delete(nonce);
      else if (!isFull) return;
    }
  }
}

function drop(fault: BeaconFault): BeaconReading {
  return { is: "dropped", fault };
}

function sealOf(body: Uint8Array, { bytes }: BeaconKey): Buffer {
  return createHmac("sha256", bytes).update(body).digest();
}

function jsonOf(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    // The signature is valid but the body is not JSON, so it probably comes from a newer version.
    return undefined;
  }
}

const idPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
const clusterIdPattern = /^[\w.-]{0,128}$/;

function beaconOf(value: unknown): Beacon | undefined {
  if (!Array.isArray(value)) return undefined;
  const [role, id, clusterId, port, version]: readonly unknown[] = value;
  if (role !== "agent" && role !== "broker") return undefined;
  if (typeof id !== "string" || !idPattern.test(id)) return undefined;
  if (typeof clusterId !== "string" || !clusterIdPattern.test(clusterId)) return undefined;
  if (typeof port !== "number" || !Number.isInteger(port) || port < 1 || port > 65_535) return undefined;
  if (typeof version !== "string" || !/^[\w.+-]{1,64}$/.test(version)) return undefined;
  return { role, id, clusterId, port, version };
}
