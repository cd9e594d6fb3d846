import type { SimProcess, VirtualLoop } from "@mon/raft/internal";
import type { SeededRandom } from "@mon/raft/testing";
import { collect } from "../../../../../tools/harness/collect.ts";
import type { Coordinator } from "../../src/coordinator.ts";
import type { Peer, ReadPeer } from "../../src/peer.ts";
import type { SimQueries } from "./sim-queries.ts";

/** The receiver of simulated calls. */
export interface Callee {
  readonly process: SimProcess;
  readonly server: Peer & ReadPeer;
  readonly coordinator: Coordinator;
  readonly queries: SimQueries;
  readonly losses?: { receive(records: string): Promise<string> } | undefined;
}

/** The faults of the network. */
export interface NetworkWeather {
  /** The probability that a message is lost, in which case no reply arrives. */
  readonly loss: number;
  readonly delayMsMin: number;
  /** The maximum random delay, which also reorders messages. */
  readonly delayMsMax: number;
}

const calls = [
  "write",
  "scan",
  "partitions",
  "hourChecksums",
  "checksums",
  "pull",
  "receipts",
  "give",
  "losses",
] as const;
type CallName = (typeof calls)[number] | "exchangeLosses" | "work";

/** Carries calls between processes, late, out of order, or not at all. */
export class SimNetwork {
  readonly #loop: VirtualLoop;
  readonly #random: SeededRandom;
  readonly #find: (nodeId: string) => Callee | undefined;
  /** Blocked links, as "from>to". */
  readonly cuts: Set<string> = new Set();
  weather: NetworkWeather = { loss: 0, delayMsMin: 1, delayMsMax: 5 };
  /** Calls so far, by name. */
  readonly counts: Map<string, number> = new Map();
  /** Called when a call arrives. It may crash a process. */
  onCall: (from: string, to: string, name: string) => void = () => {};
  /** May change a request when it arrives: for planted bugs. */
  bend: (name: string, to: string, request: unknown) => unknown = (_, __, request) => request;

  constructor(loop: VirtualLoop, random: SeededRandom, find: (nodeId: string) => Callee | undefined) {
    this.#loop = loop;
    this.#random = random;
    this.#find = find;
  }

  /** How one process reaches another member, or itself. */
  peer(from: SimProcess, to: string): Peer & ReadPeer {
    const entries = calls.map((name) => [
      name,
      (request: unknown) => {
        this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
        return from.id === to ? this.#arrive(from, to, name, request) : this.#travel(from, to, name, request);
      },
    ]);
    // Each entry has the shape of the method that it stands for, except that the replies of a scan travel together.
    const peer = Object.fromEntries(entries);
    return {
      ...peer,
      async *scan(request) {
        yield* await peer.scan(request);
      },
    };
  }

  /** Runs work on another process, or on the caller's own. */
  call<Result>(from: SimProcess, to: string, work: (callee: Callee) => Promise<Result>): Promise<Result> {
    const reply =
      from.id === to ? this.#arrive(from, to, "work", work) : this.#travel(from, to, "work", work);
    return reply as Promise<Result>;
  }

  async exchangeLosses(from: SimProcess, to: string, records: string): Promise<string> {
    return String(await this.#travel(from, to, "exchangeLosses", records));
  }

  #travel(from: SimProcess, to: string, name: CallName, request: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#isLost(from.id, to)) return;
      this.#loop.schedule(
        this.#delayMs(),
        () => {
          this.#arrive(from, to, name, request).then(
            (reply) => {
              if (this.#isLost(to, from.id)) return;
              this.#loop.schedule(this.#delayMs(), () => resolve(reply), from);
            },
            (error: unknown) => reject(error),
          );
        },
        () => this.#find(to)?.process,
      );
    });
  }

  async #arrive(from: SimProcess, to: string, name: CallName, request: unknown): Promise<unknown> {
    this.onCall(from.id, to, name);
    const callee = this.#find(to);
    if (callee === undefined || callee.process.state === "dead") throw new Error(`expected ${to} to listen`);
    if (name === "work") return (request as (callee: Callee) => unknown)(callee);
    if (name === "exchangeLosses") return callee.losses!.receive(String(request));
    // The request is what the caller of this name gave.
    if (name === "scan") return collect(callee.server.scan(request as never));
    return callee.server[name]!(this.bend(name, to, request) as never);
  }

  #isLost(from: string, to: string): boolean {
    return this.cuts.has(`${from}>${to}`) || this.#random.chance(this.weather.loss);
  }

  #delayMs(): number {
    return this.#random.between(this.weather.delayMsMin, this.weather.delayMsMax);
  }
}
