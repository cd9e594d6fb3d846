/** Turns the state machine of a replica into that of a Raft node. */
import { type FSM, RaftError } from "@mon/raft";
import { decodeBatch } from "./command-batch.ts";
import type { CommandContext, DiskMachine, Machine } from "./machine.ts";
import { contentOf, encodedBytes, readValues, writeValue } from "./values.ts";

/** The outcome of one command. */
export type Outcome = { readonly result: unknown } | { readonly error: unknown };

/** Called for each applied batch. Only its proposer needs the outcomes, so they are not part of the replicated state. */
export type OnApplied = (tag: Uint8Array, outcomes: readonly Outcome[]) => void;

export type AnyMachine = Machine<unknown, unknown> | DiskMachine<unknown, unknown>;

const chunkBytes = 256 * 1024;

export function isDiskMachine(machine: AnyMachine): machine is DiskMachine<unknown, unknown> {
  return "applyBatch" in machine;
}

/** @throws {TypeError} if a method is missing, or the first snapshot of a machine in memory is invalid */
export function assertMachine(machine: AnyMachine): void {
  if (typeof machine !== "object" || machine === null) {
    throw new TypeError("expected machine to be an object with the methods apply, snapshot and restore");
  }
  const isOnDisk = isDiskMachine(machine) || "appliedIndex" in machine;
  const names = [...(isOnDisk ? ["appliedIndex", "applyBatch"] : ["apply"]), "snapshot", "restore"];
  const missing = names.filter((name) => typeof Reflect.get(machine, name) !== "function");
  if (missing.length > 0) throw new TypeError(`the machine has no method ${missing.join(", ")}`);
  if (!isDiskMachine(machine)) encodeItems(machine.snapshot());
}

export function fsmOf(machine: AnyMachine, onApplied: OnApplied): FSM<undefined> {
  const fsm = isDiskMachine(machine) ? diskFsm(machine, onApplied) : memoryFsm(machine, onApplied);
  return typeof machine.hash === "function" ? { ...fsm, hash: () => machine.hash!() } : fsm;
}

function memoryFsm(machine: Machine<unknown, unknown>, onApplied: OnApplied): FSM<undefined> {
  return {
    apply: (entries) =>
      entries.map(({ data, timestampMs }) => {
        const { tag, commands } = decodeBatch(data);
        const context = { timestampMs };
        onApplied(
          tag,
          commands.map((command) => outcomeOf(machine, command, context)),
        );
        return undefined;
      }),
    snapshot() {
      const chunks = encodeItems(machine.snapshot());
      return { chunks: () => chunks };
    },
    async restore(chunks) {
      const items: unknown[] = [];
      let rest = Buffer.alloc(0);
      for await (const chunk of chunks) {
        rest = Buffer.concat([rest, chunk]);
        rest = rest.subarray(readValues(rest, items));
      }
      if (rest.length > 0) throw new RaftError("RAFT_SNAPSHOT_CORRUPT", "the snapshot ends within an item");
      await machine.restore(items);
    },
  };
}

/** An error is an outcome, because every replica would throw it again at each start, and none could pass that command. */
function outcomeOf(machine: Machine<unknown, unknown>, command: unknown, context: CommandContext): Outcome {
  let result: unknown;
  try {
    result = machine.apply(command, context);
  } catch (error) {
    return { error };
  }
  if (result instanceof Promise) {
    throw new RaftError(
      "RAFT_FSM_FAILED",
      "apply returned a promise: make it synchronous, or use a machine with applyBatch",
    );
  }
  return { result };
}

function encodeItems(items: Iterable<unknown>): Uint8Array[] {
  if (typeof items !== "object" || typeof items?.[Symbol.iterator] !== "function") {
    throw new TypeError("snapshot must return an iterable of items, such as an array or a Map");
  }
  const chunks: Uint8Array[] = [];
  let chunk = Buffer.alloc(0);
  let offset = 0;
  for (const item of items) {
    const content = contentOf(item, "an item of a snapshot");
    const bytes = encodedBytes(content);
    if (offset + bytes > chunk.length) {
      if (offset > 0) chunks.push(chunk.subarray(0, offset));
      chunk = Buffer.allocUnsafe(Math.max(bytes, chunkBytes));
      offset = 0;
    }
    offset = writeValue(chunk, offset, content);
  }
  return [...chunks, chunk.subarray(0, offset)];
}

function diskFsm(machine: DiskMachine<unknown, unknown>, onApplied: OnApplied): FSM<undefined> {
  return {
    appliedIndex: () => machine.appliedIndex(),
    async apply(entries) {
      const batches = entries.map(({ data, timestampMs }) => ({ ...decodeBatch(data), timestampMs }));
      const all = batches.flatMap(({ commands, timestampMs }) =>
        commands.map((command) => ({ command, timestampMs })),
      );
      const results = await machine.applyBatch(all, entries.at(-1)!.index);
      if (results?.length !== all.length) {
        throw new RaftError(
          "RAFT_FSM_FAILED",
          `applyBatch returned ${results?.length ?? "no"} results for ${all.length} commands`,
        );
      }
      let next = 0;
      return batches.map(({ tag, commands }) => {
        onApplied(
          tag,
          commands.map(() => ({ result: results[next++] })),
        );
        return undefined;
      });
    },
    snapshot: () => machine.snapshot(),
    restore: (chunks) => machine.restore(chunks),
  };
}
