import { fieldEnd, tag, varintEnd } from "@mon/store/driver";

/** What a report says of its host: it lives, it stops, or nothing, as when others have written the report. */
export type LifeSign = "alive" | "end" | "none";

/** Samples about a host that others write: Prometheus of a scrape, and brokers of a check. */
const scrape: Uint8Array = Buffer.from("scrape_");
const check: Uint8Array = Buffer.from("mon_host_");
const up: Uint8Array = Buffer.from("up");
/** The bits of Prometheus's stale marker, which ends a series. */
const stale = { high: 0x7ff0_0000, low: 2 };

/**
 * Reads whether a host was alive when its report was made. Prometheus goes on to write `up 0` for a host that it cannot scrape, and
 * ends its other series; it ends `up` when it no longer has the host as a target. Stops at the first sample of the host itself,
 * which usually is the first of all.
 *
 * @param bytes - the canonical bytes of a fragment
 */
export function lifeSignOf(bytes: Uint8Array): LifeSign {
  let sign: LifeSign = "none";
  for (let at = 0; at < bytes.length; ) {
    const start = varintEnd(bytes, at + 1);
    const name = varintEnd(bytes, start + 1);
    const value = fieldEnd(bytes, start);
    at = fieldEnd(bytes, at);
    const hasValue = value < at && bytes[value] === tag.value;
    const isStale = hasValue && word(bytes, value + 1) === stale.low && word(bytes, value + 5) === stale.high;
    if (value - name === up.length && startsWith(bytes, name, up)) {
      if (isStale) sign = "end";
      else if (hasValue) return "alive";
    } else if (!isStale && !startsWith(bytes, name, scrape) && !startsWith(bytes, name, check))
      return "alive";
  }
  return sign;
}

function startsWith(bytes: Uint8Array, at: number, prefix: Uint8Array): boolean {
  for (let i = 0; i < prefix.length; i++) if (bytes[at + i] !== prefix[i]) return false;
  return true;
}

/** Four bytes, little-endian. */
function word(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}
