import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { asNewerVersion, InvalidInputError } from "@mon/base/internal";
import type { Entry, FSM, FsmSnapshot } from "@mon/raft";
import { z } from "zod";
import { type Claim, electionLimits, evictGroup, type Term, withClaim } from "./terms.ts";

type Outcome = { readonly ok: true } | { readonly ok: false; readonly reason: string };

const timestamp = z.int().min(0).max(8.64e15);
const claimsSchema = z.object({
  version: z.literal(1),
  claims: z.array(
    z.object({
      group: z.string().max(electionLimits.groupLength),
      replica: z.string().max(electionLimits.replicaLength),
      fromMs: timestamp,
      newestMs: timestamp,
      writtenAtMs: timestamp,
    }),
  ),
});

/** Encodes a command. A snapshot has the same format: it is the command that rebuilds the state. */
export function encodeClaims(claims: readonly Claim[]): Uint8Array {
  return Buffer.from(JSON.stringify({ version: 1, claims }));
}

/** @throws {RangeError} for anything but the result of {@link encodeClaims} */
export function decodeClaims(encoded: Uint8Array | string): Claim[] {
  let json: unknown;
  try {
    json = JSON.parse(Buffer.from(encoded).toString());
    return claimsSchema.parse(json).claims;
  } catch (cause) {
    const error = new InvalidInputError(
      "the elections of HA pairs are malformed, or a newer release wrote them",
      {
        cause,
      },
    );
    throw Object(json).version > 1 ? asNewerVersion(error) : error;
  }
}

/** The terms of all groups of replicas, as a state machine for `@mon/raft`. */
export class ElectionsFsm implements FSM<Outcome> {
  readonly #groups = new Map<string, readonly Term[]>();

  /** The terms of each group, oldest first. Every group has at least one. */
  get groups(): ReadonlyMap<string, readonly Term[]> {
    return this.#groups;
  }

  apply(entries: readonly Pick<Entry, "data">[]): readonly Outcome[] {
    return entries.map(({ data }) => {
      try {
        this.add(decodeClaims(data));
        return { ok: true };
      } catch (error) {
        if (error instanceof RangeError) return { ok: false, reason: error.message };
        throw error;
      }
    });
  }

  add(claims: readonly Claim[]): void {
    for (const claim of claims) {
      this.#groups.set(claim.group, withClaim(this.#groups.get(claim.group) ?? [], claim));
      evictGroup(this.#groups);
    }
  }

  /** Returns a copy that also has these claims. */
  with(claims: readonly Claim[]): ElectionsFsm {
    const copy = new ElectionsFsm();
    for (const [group, terms] of this.#groups) copy.#groups.set(group, terms);
    copy.add(claims);
    return copy;
  }

  toBytes(): Uint8Array {
    return encodeClaims(
      [...this.#groups].flatMap(([group, terms]) => terms.map((term) => ({ group, ...term }))),
    );
  }

  snapshot(): FsmSnapshot {
    const bytes = this.toBytes();
    return { chunks: () => [bytes] };
  }

  /** A snapshot without chunks predates the elections. @throws {RangeError} for an unreadable one */
  async restore(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    const claims = parts.length === 0 ? [] : decodeClaims(Buffer.concat(parts));
    this.#groups.clear();
    this.add(claims);
  }

  hash(): string {
    return hash("sha256", this.toBytes()).slice(0, 16);
  }
}
