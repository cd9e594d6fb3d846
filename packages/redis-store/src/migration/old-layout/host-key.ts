import { isHostId } from "../../keys/key-space.ts";

/** The parsed name of a key that belongs to a host. */
export type HostKey =
  /** A key for a time range: it holds fragments, chunk headers or columns. */
  | {
      readonly kind: "metrics" | "chunks" | "columns";
      readonly hostId: string;
      /** The start of the bucket or the day. */
      readonly startMs: number;
    }
  /** A key that exists for as long as the host does. */
  | { readonly kind: "hosts" | "series" | "index" | "unpacked"; readonly hostId: string };

const pattern =
  /^(?:(metrics|chunks|columns):\{([^{}]+)\}:(-?\d{1,16})|(hosts|series|unpacked|index:metrics):\{([^{}]+)\})$/;

/** Parses the name of a key. Returns undefined if the key has another prefix or does not belong to a host. */
export function hostKeyFrom(prefix: string, key: string): HostKey | undefined {
  if (!key.startsWith(`${prefix}:`)) return undefined;
  const match = pattern.exec(key.slice(prefix.length + 1));
  if (match === null) return undefined;
  const [, timed, timedHost = "", start = "", named = "", host = ""] = match;
  if (timed === undefined)
    return isHostId(host) ? { kind: named.split(":")[0] as "hosts", hostId: host } : undefined;
  if (!isHostId(timedHost)) return undefined;
  return { kind: timed as "metrics", hostId: timedHost, startMs: Number(start) };
}
