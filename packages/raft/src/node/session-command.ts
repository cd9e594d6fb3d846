/**
 * The commands of sessions. One is the byte 1, the length of the session's id in one byte, that id, the serial number in eight bytes,
 * and the application's data.
 */
import type { LogIndex } from "../entry.ts";

/** With this command, the logs of 0.5 turn on the expiry of first commands. */
export const expiryCommand: Readonly<Uint8Array> = new TextEncoder().encode("\0enable session expiry 1");

/** A decoded command. */
export interface SessionCommand {
  readonly id: string;
  readonly serial: number;
  readonly data: Uint8Array;
}

/** Precedes the index in the id of a session whose commands turn on the expiry themselves. */
const expiryMark = "\0!\0@";

/** The mark and the index are part of the id, so that members of 0.5 can apply the commands during a rolling upgrade. */
export function sessionIdOf(clientId: string, restarts: number, since: LogIndex): string {
  return `${clientId}${restarts === 0 ? "" : `\0${restarts}`}${expiryMark}${since}`;
}

/** Whether a session's commands turn on the expiry. Those of earlier releases do not, so their logs replay as before. */
export function enablesExpiry(id: string): boolean {
  return id.includes(expiryMark);
}

/** Returns the index that was applied before a session's first command, if its id has one. */
export function sinceOf(id: string): LogIndex | undefined {
  const mark = id.lastIndexOf("\0@");
  return mark >= 0 && /^\d{1,16}$/.test(id.slice(mark + 2)) ? Number(id.slice(mark + 2)) : undefined;
}

export function encodeSessionCommand(id: Uint8Array, serial: number, data: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(2 + id.length + 8 + data.length);
  bytes[0] = FORMAT;
  bytes[1] = id.length;
  bytes.set(id, 2);
  new DataView(bytes.buffer).setBigUint64(2 + id.length, BigInt(serial));
  bytes.set(data, 2 + id.length + 8);
  return bytes;
}

/** @returns undefined if the bytes are not a session's command */
export function decodeSessionCommand(bytes: Uint8Array): SessionCommand | undefined {
  const length = bytes[1] ?? 0;
  if (bytes[0] !== FORMAT || bytes.length < 2 + length + 8) {
    return undefined;
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return {
    id: decoder.decode(bytes.subarray(2, 2 + length)),
    serial: Number(view.getBigUint64(2 + length)),
    data: bytes.subarray(2 + length + 8),
  };
}

const FORMAT = 1;
const decoder = new TextDecoder();
