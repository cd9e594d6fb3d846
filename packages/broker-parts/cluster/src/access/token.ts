import { hash, timingSafeEqual } from "node:crypto";
import { InvalidInputError } from "@mon/base/internal";
import { assertHostPattern } from "./host-pattern.ts";
import type { GrantedRole, Role } from "./role.ts";

/** What the bearer of a token may do. */
export interface TokenGrant extends GrantedRole<Exclude<Role, "peer">> {
  /** Who or what uses the token. */
  readonly note?: string;
  /** For the token of a sign-in proxy: the header, in lower case, that names the user. */
  readonly userHeader?: string | undefined;
  /** The hosts that an agent may report for, as a pattern for {@link fitsPattern}. `*` matches all. */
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

/** The prefix of a token: `mon` for an access token, and `monjoin` for a join token. */
export type TokenKind = "mon" | "monjoin";

/** A new token. Its text is shown once, and only its id and hash are stored. */
export interface CreatedToken {
  readonly text: string;
  /** 16 hexadecimal digits. */
  readonly id: string;
  readonly secretHash: string;
}

/**
 * Makes a token.
 *
 * @param random - {@link tokenIdBytes} + {@link tokenSecretBytes} bytes from a cryptographic source; keep them secret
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
  throw new InvalidInputError(
    `only the tokens of agents can have a pattern of hosts, and this one has ${hostPattern}`,
  );
}

/** Parses a token into its id and the hash of its secret. Returns undefined if it is malformed or of another kind. */
export function readToken(
  kind: TokenKind,
  text: string,
): { readonly id: string; readonly secretHash: string } | undefined {
  const [, ofKind, id, secret] = /^(mon|monjoin)_([0-9a-f]{16})_([A-Za-z0-9_-]{43})$/.exec(text) ?? [];
  if (ofKind !== kind || id === undefined || secret === undefined) return undefined;
  return { id, secretHash: hashOf(secret) };
}

/** Looks up a token and verifies its secret, but not its expiry. Returns undefined if it is unknown or the secret is wrong. */
export function findToken<Record extends SecretRecord>(
  kind: TokenKind,
  text: string,
  records: ReadonlyMap<string, Record>,
): { readonly id: string; readonly record: Record } | undefined {
  const read = readToken(kind, text);
  if (read === undefined) return undefined;
  const record = records.get(read.id);
  // An unknown id is compared too, so that the response time does not reveal which ids exist.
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
