/** A log entry of a replica: the version in one byte, a tag by which its proposer recognises it, and the commands as values. */
import { RaftError } from "@mon/raft";
import { readValues } from "./values.ts";

const version = 1;
export const tagBytes = 12;

export interface CommandBatch {
  readonly tag: Uint8Array;
  readonly commands: readonly unknown[];
}

/** @param commands - encoded values */
export function encodeBatch(tag: Uint8Array, commands: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat([Uint8Array.of(version), tag, ...commands]);
}

/** @throws {RaftError} RAFT_STORAGE_UNSUPPORTED for a batch of a newer release, since skipping it would make replicas differ */
export function decodeBatch(data: Uint8Array): CommandBatch {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  const commands: unknown[] = [];
  const values = bytes.subarray(1 + tagBytes);
  if (bytes[0] !== version || readValues(values, commands) !== values.length) {
    throw new RaftError(
      "RAFT_STORAGE_UNSUPPORTED",
      `an entry is not a batch of commands of version ${version}: a newer release or another program wrote it`,
    );
  }
  return { tag: bytes.subarray(1, 1 + tagBytes), commands };
}
