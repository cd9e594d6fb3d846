import { encodeSequenceRecord, type InstantRange, noInstants, widen } from "../journal/sequence-record.ts";
import type { Database, Operation } from "./database.ts";
import { numberKey, space } from "./key.ts";
import { sealed } from "./record.ts";

/** Operations on LevelDB that become durable together, under one sequence number (R12). */
export class Batch {
  readonly sequence: number;
  /** Resolves when the batch is on stable storage, rejects when it may not be. */
  readonly committed: Promise<void>;
  /** The time range of the samples in the batch. */
  readonly instants: InstantRange = noInstants();
  bytes = 0;
  readonly #database: Pick<Database, "write">;
  readonly #operations: Operation[] = [];
  readonly #completion = Promise.withResolvers<void>();

  constructor(sequence: number, database: Pick<Database, "write">) {
    this.sequence = sequence;
    this.#database = database;
    this.committed = this.#completion.promise;
    // Callers that added to the batch handle its failure; a batch that nothing awaits must not end the process.
    this.committed.catch(() => {});
  }

  /** Writes a record, with its checksum. See {@link Operation} for `isImplied`. */
  put(key: Uint8Array, payload: Uint8Array, isImplied = false): void {
    this.putSealed(key, sealed(key, payload), isImplied);
  }

  /** Writes a record that has its checksum already. Neither key nor value may change until the batch is committed. */
  putSealed(key: Uint8Array, value: Uint8Array, isImplied = false): void {
    this.#operations.push({ type: "put", key, value, isImplied });
    this.bytes += key.length + value.length;
  }

  delete(key: Uint8Array): void {
    this.#operations.push({ type: "del", key });
    this.bytes += key.length;
  }

  /** Widens the range of timestamps that the batch covers. */
  touch(instants: Readonly<InstantRange>): void {
    widen(this.instants, instants);
  }

  /** Adds the sequence record and makes everything durable. Called once. */
  async commit(wallMs: number, baseline: number, recent: InstantRange): Promise<void> {
    const record = encodeSequenceRecord({ wallMs, baseline, own: this.instants, recent });
    this.put(numberKey(space.sequence, this.sequence), record);
    await this.#database.write(this.#operations);
    this.#completion.resolve();
  }

  /** Rejects {@link committed}: the batch may be lost. */
  fail(reason: unknown): void {
    this.#completion.reject(reason);
  }
}
