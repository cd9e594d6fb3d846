import { type HostRecord, recordOfRow, rowOf } from "./host-record.ts";

/** A batch of changes to replicated records. They are batched because each entry of the Raft log costs an fsync. */
export interface HostsCommand {
  /** The proposer's time. If two commands change the same host, the later time wins, whichever is applied first. */
  readonly atMs: number;
  readonly put: readonly HostRecord[];
  /** Keys of deleted hosts. */
  readonly forget: readonly string[];
  /** The number of records from which new hosts are ignored. Default 100,000. Set it only when no member runs 0.5.0, which ignores it. */
  readonly hostsMax?: number;
}

/** The version of commands that this code writes and reads. */
export const hostsCommandVersion = 1;
const hostsPerCommandMax = 1_000;

/** Encodes a command as JSON, with one array for each host. */
export function encodeHostsCommand({ atMs, put, forget, hostsMax }: HostsCommand): Uint8Array {
  const limit = hostsMax === undefined ? [] : [hostsMax];
  return Buffer.from(JSON.stringify([hostsCommandVersion, atMs, put.map(rowOf), forget, ...limit]));
}

/** A decoded entry. */
export type DecodedHostsCommand =
  | { readonly is: "command"; readonly command: HostsCommand }
  | { readonly is: "newer"; readonly version: number }
  | { readonly is: "malformed"; readonly reason: string };

/** Decodes an entry. Never throws. */
export function decodeHostsCommand(bytes: Uint8Array): DecodedHostsCommand {
  let json: unknown;
  try {
    json = JSON.parse(Buffer.from(bytes).toString());
  } catch (error) {
    return { is: "malformed", reason: String(error) };
  }
  if (!Array.isArray(json) || !Number.isSafeInteger(json[0]))
    return { is: "malformed", reason: "expected a list that begins with a version" };
  const [version, atMs, rows, forget, hostsMax] = json;
  if (version > hostsCommandVersion) return { is: "newer", version };
  if (!Number.isSafeInteger(atMs) || !Array.isArray(rows) || !Array.isArray(forget))
    return { is: "malformed", reason: "expected a time, records and keys" };
  if (rows.length + forget.length > hostsPerCommandMax)
    return {
      is: "malformed",
      reason: `expected at most ${hostsPerCommandMax} hosts, got ${rows.length + forget.length}`,
    };
  const put = rows.map(recordOfRow);
  const bad = put.indexOf(undefined);
  if (bad !== -1) return { is: "malformed", reason: `expected a record of a host at ${bad}` };
  if (!forget.every((key) => typeof key === "string"))
    return { is: "malformed", reason: "expected keys of hosts" };
  const limit = Number.isSafeInteger(hostsMax) && { hostsMax };
  return {
    is: "command",
    command: { atMs, put: put.filter((each) => each !== undefined), forget, ...limit },
  };
}
