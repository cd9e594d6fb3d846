import { existsSync, readFileSync } from "node:fs";
import { writeDurably } from "@mon/runtime";
import * as z from "zod";
import { ClusterStartError } from "./cluster-start-error.ts";

/** Peer ports of brokers, `host:port` by id. */
export type PeerAddresses = Readonly<Record<string, string>>;

const schema: z.ZodType<PeerAddresses> = z.record(z.string(), z.string());

/** Reads the members' addresses from `cluster.peersFile`. @throws {ClusterStartError} if the file is damaged */
export function readPeersFile(path: string): PeerAddresses {
  if (!existsSync(path)) return {};
  try {
    return schema.parse(JSON.parse(readFileSync(path, "utf8")));
  } catch (cause) {
    const reason = `cluster.peersFile: ${path} cannot be read: ${reasonOf(cause)}. Delete it, and name the other brokers in cluster.join`;
    throw new ClusterStartError("configuration", reason, { cause });
  }
}

/** Replaces `cluster.peersFile`. @throws {ClusterStartError} if it cannot be written */
export function writePeersFile(path: string, peers: PeerAddresses): void {
  try {
    writeDurably(path, `${JSON.stringify(peers, undefined, 2)}\n`);
  } catch (cause) {
    const reason = `cluster.peersFile: ${path} cannot be written: ${reasonOf(cause)}`;
    throw new ClusterStartError("configuration", reason, { cause });
  }
}

function reasonOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}
