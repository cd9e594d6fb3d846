import { RaftError } from "../errors.ts";
import type { FSM } from "../fsm.ts";
import { ClientSession } from "../node/client-session.ts";
import { decodeSessionCommand, encodeSessionCommand } from "../node/session-command.ts";
import type { SessionResult } from "../node/sessions.ts";
import type { Referee } from "./referee/referee.ts";
import { hold } from "./referee/violation.ts";
import type { SeededRandom } from "./seeded-random.ts";
import type { SimHost } from "./sim-host.ts";
import type { VirtualLoop } from "./virtual-loop.ts";
import type { SimulationWorkload, WorkloadCall, WorkloadQuery } from "./workload.ts";

/** The dependencies of a {@link SimClient}. */
export interface SimClientDeps {
  readonly loop: VirtualLoop;
  readonly random: SeededRandom;
  readonly referee: Referee;
  readonly hosts: readonly SimHost[];
  readonly workload: SimulationWorkload<FSM>;
  readonly thinkMsMean: number;
  readonly queryRate: number;
  /** Whether sessions are evicted. The client then often opens a new one. */
  readonly evicts: boolean;
  /** Whether a query waits for the disk. */
  readonly onDisk: boolean;
}

/** The operation that a client has in progress. */
type Call =
  | {
      readonly kind: "command";
      readonly input: Uint8Array;
      readonly bytes: Uint8Array;
      readonly calledAt: number;
    }
  | { readonly kind: "query"; readonly query: WorkloadQuery<FSM>; readonly calledAt: number };

/**
 * A client that runs one operation at a time on random nodes, and retries each until it knows the outcome. Commands use a
 * session, so that retries are safe.
 */
export class SimClient {
  /** The completed calls with their results, in order. */
  readonly calls: WorkloadCall[] = [];
  readonly #deps: SimClientDeps;
  readonly #id: string;
  #session: ClientSession | undefined;
  #sessionCount = 0;
  #serial = 0;
  #call: Call | undefined;
  /** The current attempt number. Responses to earlier attempts are ignored. */
  #attempt = 0;
  #stopped = false;

  constructor(id: string, deps: SimClientDeps) {
    this.#deps = deps;
    this.#id = id;
  }

  /** Whether it waits for an answer. */
  get busy(): boolean {
    return this.#call !== undefined;
  }

  /** Begins to work. */
  start(): void {
    this.#think();
  }

  /** Stops starting new operations. The current one is still retried until its outcome is known. */
  finish(): void {
    this.#stopped = true;
  }

  #think(): void {
    const { loop, random, thinkMsMean } = this.#deps;
    loop.schedule(random.exponential(thinkMsMean), () => {
      if (!this.#stopped) {
        this.#call = this.#next();
        this.#try();
      }
    });
  }

  #next(): Call {
    const { loop, queryRate, random, workload } = this.#deps;
    const calledAt = loop.now;
    if (random.chance(queryRate)) {
      const query = workload.query?.(random) ?? { input: undefined, run: () => undefined };
      return { kind: "query", query, calledAt };
    }
    const input = workload.command(random);
    return { kind: "command", input, bytes: this.#encode(input), calledAt };
  }

  /** Without evictions, the session has a plain id, as in the logs of releases before 0.6. */
  #encode(input: Uint8Array): Uint8Array {
    const { evicts, hosts, random } = this.#deps;
    if (!evicts) return encodeSessionCommand(new TextEncoder().encode(this.#id), ++this.#serial, input);
    if (this.#session === undefined || random.chance(0.5)) {
      const appliedIndex = (): number =>
        random.pick(hosts.filter(({ used }) => used)).node?.status().applied ?? 0;
      this.#session = new ClientSession(`${this.#id}.${++this.#sessionCount}`, { appliedIndex });
    }
    return this.#session.command(input);
  }

  #try(): void {
    const { hosts, loop, random } = this.#deps;
    const call = this.#call!;
    const attempt = ++this.#attempt;
    const again = (): void => {
      if (attempt === this.#attempt) {
        this.#try();
      }
    };
    const running = hosts.filter(({ node }) => node !== undefined);
    if (running.length === 0) {
      loop.schedule(RETRY_MS, again);
      return;
    }
    loop.schedule(ATTEMPT_TIMEOUT_MS, again);
    const host = random.pick(running);
    const failed = (error: unknown): void => {
      if (attempt === this.#attempt && error instanceof RaftError) {
        loop.schedule(random.exponential(RETRY_MS), again);
      }
    };
    host.call((node) => {
      if (attempt !== this.#attempt) {
        return;
      }
      if (call.kind === "query") {
        this.#ask(call.query, host, attempt).catch(failed);
      } else {
        node.propose(call.bytes).then((applied) => {
          this.#deps.referee.answered(applied);
          if (attempt === this.#attempt) {
            this.#told(call, applied.result);
          }
        }, failed);
      }
    });
  }

  async #ask(query: WorkloadQuery<FSM>, host: SimHost, attempt: number): Promise<void> {
    const { loop, onDisk, referee } = this.#deps;
    const floor = referee.acknowledged;
    const calledAt = loop.now;
    const { output, revision, startedAt } = await host.node!.read(() => {
      const startedAt = host.state.revision;
      const look = (): { output: unknown; revision: number; startedAt: number } => {
        const { machine, revision } = host.state;
        return { output: query.run(machine), revision, startedAt };
      };
      return onDisk ? host.disk.read(look) : look();
    });
    referee.later(() =>
      hold(
        revision === startedAt,
        "reads are linearizable",
        () => `the state machine went from ${startedAt} to ${revision} during a query`,
      ),
    );
    referee.wasRead(floor, revision);
    if (attempt === this.#attempt) {
      const { input } = query;
      this.#done({
        kind: "query",
        input,
        output,
        calledAt,
        returnedAt: loop.now,
        revision: revision + 0.5,
      });
    }
  }

  #told(call: Call & { kind: "command" }, result: SessionResult<unknown>): void {
    const { evicts, loop, referee } = this.#deps;
    const command = decodeSessionCommand(call.bytes)!;
    const request = requestName(command.id, command.serial);
    const returnedAt = loop.now;
    const isApplied = result.kind === "applied" || result.kind === "unavailable";
    if (!isApplied) this.#session = undefined;
    // The referee learns the request's index only at the end of this step.
    referee.later(() => {
      hold(
        isApplied || (evicts && result.kind === "expired"),
        "each request once",
        () => `${request} was not applied: ${result.kind}`,
      );
      const revision = referee.machines.indexOf(request);
      // An expired command may have taken effect before, and the history of the workload must then have it.
      const first = (result.kind === "applied" ? result : referee.machines.resultOf(request)) as
        | SessionResult<unknown>
        | undefined;
      if (first?.kind !== "applied") return;
      const { calledAt, input } = call;
      this.calls.push({ kind: "command", input, output: first.result, calledAt, returnedAt, revision });
    });
    this.#done(undefined);
  }

  #done(call: WorkloadCall | undefined): void {
    if (call !== undefined) {
      this.calls.push(call);
    }
    this.#attempt++;
    this.#call = undefined;
    this.#think();
  }
}

/** Names a command of a session. */
export function requestName(clientId: string, serial: number): string {
  return `${clientId}/${serial}`;
}

const RETRY_MS = 100;
const ATTEMPT_TIMEOUT_MS = 5000;
