import { hash, timingSafeEqual } from "node:crypto";
import { assertHostPattern } from "./host-pattern.ts";
import type { Role } from "./role.ts";

/** What the bearer of a token may do. */
export interface TokenGrant {
  readonly role: Exclude<Role, "peer">;
  /** Hosts that an agent may report for, as of {@link fitsPattern}; `*` is all. */
  readonly hostPattern: string;
  /** When it expires, milliseconds since the Unix epoch; absent for never. */
  readonly expiresAtMs?: number | undefined;
}

/** A secret as the cluster keeps it. */
export interface SecretRecord {
  /** SHA-256 of the secret, hexadecimal. */
  readonly secretHash: string;
}

/** Bytes of the secret: 256 bits. */
export const tokenSecretBytes = 32;
/** Bytes of the id, which names a token in lists, logs and the audit. */
export const tokenIdBytes = 8;

/** What a token's text begins with: one of a caller, one of a broker that is to join. */
export type TokenKind = "mon" | "monjoin";

/** A new token: its text, to be shown once, and what is kept of it. */
export interface CreatedToken {
  readonly text: string;
  /** 16 hexadecimal digits. */
  readonly id: string;
  readonly secretHash: string;
}

/**
 * Makes a token.
 *
 * @param random - {@link tokenIdBytes} and {@link tokenSecretBytes}, of a cryptographic source; they are secret
 * @throws {RangeError} for another number of bytes
 */
export function createToken(kind: TokenKind, random: Uint8Array): CreatedToken {
  if (random.length !== tokenIdBytes + tokenSecretBytes) {
    throw new RangeError(`expected ${tokenIdBytes + tokenSecretBytes} random bytes, got ${random.length}`);
  }
  const id = Buffer.from(random.subarray(0, tokenIdBytes)).toString("hex");
  const secret = Buffer.from(random.subarray(tokenIdBytes)).toString("base64url");
  return { text: `${kind}_${id}_${secret}`, id, secretHash: hashOf(secret) };
}

/** @throws {RangeError} for a grant that no token can have */
export function assertGrant({ role, hostPattern }: TokenGrant): void {
  assertHostPattern(hostPattern);
  if (role === "agent" || hostPattern === "*") return;
  throw new RangeError(
    `only the tokens of agents can have a pattern of hosts, and this one has ${hostPattern}`,
  );
}

/** The id and hash of a token's text; undefined when it is not a token. */
export function readToken(
  kind: TokenKind,
  text: string,
): { readonly id: string; readonly secretHash: string } | undefined {
  const [, ofKind, id, secret] = /^(mon|monjoin)_([0-9a-f]{16})_([A-Za-z0-9_-]{43})$/.exec(text) ?? [];
  if (ofKind !== kind || id === undefined || secret === undefined) return undefined;
  return { id, secretHash: hashOf(secret) };
}

/** The id and record of a token, also of an expired one; undefined when it is unknown. */
export function findToken<Record extends SecretRecord>(
  kind: TokenKind,
  text: string,
  records: ReadonlyMap<string, Record>,
): { readonly id: string; readonly record: Record } | undefined {
  const read = readToken(kind, text);
  if (read === undefined) return undefined;
  const record = records.get(read.id);
  // Unknown ids take as long, so that the time reveals nothing.
  const isSecret = timingSafeEqual(bytesOf(read.secretHash), bytesOf(record?.secretHash ?? unknownHash));
  return isSecret && record !== undefined ? { id: read.id, record } : undefined;
}

const unknownHash = "00".repeat(32);

function bytesOf(hex: string): Uint8Array {
  return Buffer.from(hex, "hex");
}

function hashOf(secret: string): string {
  return hash("sha256", secret);
}
