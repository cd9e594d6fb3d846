import {
  ClientSession,
  type Clock,
  RaftError,
  type RaftNode,
  type SessionResult,
  type Timer,
} from "@mon/raft";
import { encodeBatch, tagBytes } from "./command-batch.ts";
import type { Outcome } from "./machine-fsm.ts";
import { contentOf, encodedBytes, writeValue } from "./values.ts";

export interface ExecutorDeps {
  readonly node: Pick<RaftNode<SessionResult<unknown>>, "propose" | "status" | "waitForLeader">;
  readonly clock: Clock;
  /** Eight random bytes, which no other executor has. */
  readonly id: Uint8Array;
  readonly timeoutMs: number;
  readonly maxEntryBytes: number;
}

interface Pending {
  readonly bytes: Uint8Array;
  readonly deadlineTick: number;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  isSettled: boolean;
}

/** The commands that are being proposed. */
interface Batch {
  readonly tag: Uint8Array;
  readonly commands: readonly Pending[];
  isApplied: boolean;
}

const tickMs = 100;
const retryMs = 20;
const queueMax = { commands: 65_536, bytes: 64 << 20 } as const;
/** What an entry has beside its commands: the header of its session and that of its batch. */
const entryOverheadBytes = 128;
const fencedReason =
  "the state of this replica differs from the majority's, and is not rebuilt yet. Use another replica";

/**
 * Applies each command of one process exactly once, in the order of the calls. It proposes one batch at a time, in a session, and repeats
 * it until the outcome is known. The commands that arrive meanwhile form the next batch.
 */
export class Executor {
  readonly #deps: ExecutorDeps;
  /** The commands that are not applied, and that no leader has. */
  #queue: Pending[] = [];
  #queuedBytes = 0;
  #batch: Batch | undefined;
  #batches = 0;
  #session: ClientSession | undefined;
  #sessions = 0;
  #isRunning = false;
  #ticks = 0;
  #timer: Timer | undefined;
  #lastError: unknown;
  #stopped: RaftError | undefined;

  constructor(deps: ExecutorDeps) {
    this.#deps = deps;
  }

  execute(command: unknown, signal: AbortSignal | undefined): Promise<unknown> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const bytes = this.#admit(command);
      // The current tick may end at once, so it does not count.
      const deadlineTick = this.#ticks + Math.ceil(this.#deps.timeoutMs / tickMs) + 1;
      const pending: Pending = { bytes, deadlineTick, isSettled: false, resolve, reject };
      this.#queue.push(signal === undefined ? pending : abortable(pending, signal));
      this.#queuedBytes += bytes.length;
      this.#timer ??= this.#deps.clock.setTimeout(() => this.#tick(), tickMs);
      if (!this.#isRunning) void this.#run();
    });
  }

  /** Handles a batch of any replica that this node has applied. */
  applied(tag: Uint8Array, outcomes: readonly Outcome[]): void {
    const batch = this.#batch;
    if (batch === undefined || Buffer.compare(batch.tag, tag) !== 0) return;
    batch.isApplied = true;
    for (const [at, pending] of batch.commands.entries()) settle(pending, outcomes[at]!);
  }

  /** Rejects all commands, and all further ones. */
  stop(cause: unknown): void {
    this.#stopped ??= new RaftError("RAFT_STOPPED", "the replica is closed", { cause });
    this.#timer?.cancel();
    rejectAll(this.#batch?.commands ?? [], unknownOutcome("the replica was closed", cause));
    rejectAll(this.#queue, this.#stopped);
    this.#setQueue([]);
  }

  #admit(command: unknown): Uint8Array {
    if (this.#stopped !== undefined) throw this.#stopped;
    const content = contentOf(command, "a command");
    const size = encodedBytes(content);
    if (size > this.#batchBytesMax) {
      throw new RaftError(
        "RAFT_PROPOSAL_TOO_LARGE",
        `expected a command of at most ${this.#batchBytesMax} bytes, got ${size}`,
      );
    }
    if (this.#queue.length >= queueMax.commands || this.#queuedBytes + size > queueMax.bytes) {
      throw new RaftError(
        "RAFT_OVERLOADED",
        `${this.#queue.length} commands with ${this.#queuedBytes} bytes are waiting: try again later`,
      );
    }
    const bytes = Buffer.allocUnsafe(size);
    writeValue(bytes, 0, content);
    return bytes;
  }

  get #batchBytesMax(): number {
    return this.#deps.maxEntryBytes - entryOverheadBytes;
  }

  async #run(): Promise<void> {
    const { clock, node } = this.#deps;
    this.#isRunning = true;
    try {
      while (this.#queue.length > 0) {
        // The other commands of this turn of the event loop join the batch.
        await new Promise<void>((resolve) => clock.setImmediate(resolve));
        await node.waitForLeader();
        this.#batch = this.#nextBatch();
        const isRefused = this.#batch !== undefined && (await this.#propose(this.#batch)) === "refused";
        if (isRefused) this.#setQueue([...this.#batch!.commands, ...this.#queue]);
        this.#batch = undefined;
        if (isRefused) await this.#pause();
      }
    } catch (error) {
      this.stop(error);
    } finally {
      this.#isRunning = false;
    }
  }

  #nextBatch(): Batch | undefined {
    const waiting = this.#queue.filter(({ isSettled }) => !isSettled);
    let count = 0;
    for (let bytes = 0; count < waiting.length; count++) {
      bytes += waiting[count]!.bytes.length;
      if (bytes > this.#batchBytesMax) break;
    }
    this.#setQueue(waiting.slice(count));
    if (count === 0) return undefined;
    const tag = Buffer.allocUnsafe(tagBytes);
    tag.set(this.#deps.id);
    tag.writeUInt32BE(this.#batches++ >>> 0, tagBytes - 4);
    return { tag, commands: waiting.slice(0, count), isApplied: false };
  }

  /** Proposes a batch until all of its commands are settled, or until it is certain that it will never be applied. */
  async #propose(batch: Batch): Promise<"settled" | "refused"> {
    const { node } = this.#deps;
    const session = this.#session ?? this.#newSession();
    // A session continues only after an applied batch, because the state machine accepts no gap in its numbers.
    this.#session = undefined;
    const entry = session.command(
      encodeBatch(
        batch.tag,
        batch.commands.map(({ bytes }) => bytes),
      ),
    );
    let mayBeApplied = false;
    while (!batch.commands.every(({ isSettled }) => isSettled)) {
      try {
        const { result } = await node.propose(entry);
        if (result.kind === "applied" || result.kind === "unavailable") {
          this.#session = session;
          if (!batch.isApplied) rejectAll(batch.commands, resultUnavailable());
        } else if (mayBeApplied) {
          rejectAll(batch.commands, unknownOutcome("its session has expired", undefined));
        } else {
          return "refused";
        }
      } catch (error) {
        this.#lastError = error;
        mayBeApplied ||= RaftError.from(error).code === "RAFT_OUTCOME_UNKNOWN";
        if (!mayBeApplied) return "refused";
        await this.#pause();
        await node.waitForLeader();
      }
    }
    if (batch.isApplied) this.#lastError = undefined;
    return "settled";
  }

  #newSession(): ClientSession {
    const { id, node } = this.#deps;
    const name = `${Buffer.from(id).toString("base64url")}.${this.#sessions++}`;
    return new ClientSession(name, { appliedIndex: () => node.status().applied });
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#deps.clock.setTimeout(resolve, retryMs));
  }

  #setQueue(queue: Pending[]): void {
    this.#queue = queue;
    this.#queuedBytes = queue.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** Rejects the commands whose time is up. */
  #tick(): void {
    const { clock, node, timeoutMs } = this.#deps;
    this.#ticks++;
    const isLate = ({ deadlineTick, isSettled }: Pending): boolean =>
      !isSettled && deadlineTick <= this.#ticks;
    const cause = this.#lastError;
    const proposed = this.#batch?.commands.filter(isLate) ?? [];
    const fenced = node.status().rebuildFrom === undefined ? undefined : fencedReason;
    if (proposed.length > 0)
      rejectAll(proposed, unknownOutcome(fenced ?? `no majority confirmed it within ${timeoutMs} ms`, cause));
    const queued = this.#queue.filter(isLate);
    if (queued.length > 0) {
      const reason =
        fenced ?? `no leader accepted it within ${timeoutMs} ms. Check that a majority of the replicas runs`;
      rejectAll(queued, new RaftError("RAFT_TIMEOUT", `the command was not applied: ${reason}`, { cause }));
    }
    this.#setQueue(this.#queue.filter(({ isSettled }) => !isSettled));
    const isIdle =
      this.#queue.length === 0 && (this.#batch?.commands ?? []).every(({ isSettled }) => isSettled);
    this.#timer = isIdle ? undefined : clock.setTimeout(() => this.#tick(), tickMs);
  }
}

/** Returns a command that is rejected when the signal is aborted. */
function abortable(pending: Pending, signal: AbortSignal): Pending {
  const abort = (): void => settle(wrapped, { error: signal.reason });
  const ending =
    (end: (value: unknown) => void) =>
    (value: unknown): void => {
      signal.removeEventListener("abort", abort);
      end(value);
    };
  const wrapped: Pending = { ...pending, resolve: ending(pending.resolve), reject: ending(pending.reject) };
  signal.addEventListener("abort", abort);
  return wrapped;
}

function settle(pending: Pending, outcome: Outcome): void {
  pending.isSettled = true;
  if ("result" in outcome) pending.resolve(outcome.result);
  else pending.reject(outcome.error);
}

function rejectAll(commands: readonly Pending[], error: RaftError): void {
  for (const pending of commands) settle(pending, { error });
}

function unknownOutcome(reason: string, cause: unknown): RaftError {
  return new RaftError(
    "RAFT_OUTCOME_UNKNOWN",
    `the command may have been applied, or may still be: ${reason}`,
    { cause },
  );
}

function resultUnavailable(): RaftError {
  return new RaftError(
    "RAFT_RESULT_UNAVAILABLE",
    "the command was applied, but its result is unavailable, because this replica fell behind and received it in a snapshot",
  );
}
