import {
  assertOptionNames,
  type Clock,
  formatHostAndPort,
  InvalidInputError,
  monotonicNow,
  type Timer,
} from "@mon/base/internal";
import { AddressSpace, type AddressSpaceOptions } from "./address-space.ts";
import {
  type AgentIdentity,
  type IdentityExpectation,
  type IdentityVerdict,
  identityOf,
  judgeIdentity,
} from "./agent-identity.ts";
import { type ProbeOutcome, ScanPace, type ScanPaceOptions } from "./scan-pace.ts";

export interface ScanOptions extends AddressSpaceOptions {
  /** The port of agents. */
  readonly port: number;
  /** The agents that the cluster accepts. */
  readonly expected: IdentityExpectation;
  readonly pace?: Partial<ScanPaceOptions> | undefined;
  /** The maximum number of concurrent identifications. Default 64. Probing pauses at this limit. */
  readonly identificationsMax?: number | undefined;
  /** The timeout of an identification. Default 2,000 ms. */
  readonly identifyTimeoutMs?: number | undefined;
}

/** The connections of a scan. */
export interface ScanDialer {
  /** Connects, and closes the connection. Rejects only with the signal's reason. */
  probe(address: string, port: number, options: DialOptions): Promise<ProbeOutcome>;
  /**
   * Requests the identity of the agent at an address, and returns the first few kilobytes of the response. Rejects if there is no
   * valid response.
   */
  identify(address: string, port: number, options: DialOptions): Promise<Uint8Array>;
}

export interface DialOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** A program that listens on the port of agents. */
export interface ScanFinding {
  /** address:port, with brackets around IPv6. */
  readonly address: string;
  readonly verdict: IdentityVerdict;
  /** A human-readable reason for the verdict. */
  readonly reason: string;
  /** Undefined if the program is not an agent. */
  readonly identity: AgentIdentity | undefined;
}

export interface ScanDeps {
  readonly clock: Clock;
  readonly dialer: ScanDialer;
  /** Called for each finding. An error that it throws ends the scan. */
  readonly onFound?: ((finding: ScanFinding) => void) | undefined;
}

export interface ScanProgress {
  readonly state: "ready" | "scanning" | "done" | "cancelled" | "failed";
  /** All addresses of the scan. */
  readonly addresses: number;
  /** Addresses that are done. */
  readonly looked: number;
  /** How many of those were excluded, or may not be connected to. */
  readonly skipped: number;
  readonly open: number;
  readonly refused: number;
  readonly silent: number;
  /** Addresses that were not probed, because the machine had no free sockets in nine attempts. */
  readonly unknown: number;
  /** All probes, including repeated ones. */
  readonly probes: number;
  readonly verdicts: Readonly<Record<IdentityVerdict, number>>;
  /** The last 100 findings that were not accepted. */
  readonly rejected: readonly ScanFinding[];
  /** The current limit of concurrent probes. */
  readonly window: number;
  readonly tookMs: number;
  /** The estimated remaining time; undefined before the first results. */
  readonly remainingMs: number | undefined;
}

/** How often a probe is repeated when the machine has no free sockets. */
const exhaustionsMax = 8;
const rejectedMax = 100;
/** The number of consecutive excluded addresses after which the scan yields to the event loop. */
const skipsMax = 4_096;

interface Target {
  readonly address: string;
  readonly silences: number;
  readonly exhaustions: number;
}

/**
 * Scans ranges for agents: it probes a port at each address, and identifies what listens there. A silent address is probed twice,
 * because Linux does not retransmit a lost SYN within the first second. Memory use depends on the concurrency, not on the size of
 * the ranges.
 *
 * The state goes from `ready` to `scanning`, and then to `done`, `cancelled` or `failed`.
 */
export class Scan {
  readonly #options: ScanOptions;
  readonly #deps: ScanDeps;
  readonly #space: AddressSpace;
  readonly #pace: ScanPace;
  readonly #identificationsMax: number;
  readonly #identifyTimeoutMs: number;
  #resolve!: () => void;
  #reject!: (reason: unknown) => void;
  readonly #over = new Promise<void>((resolve, reject) => {
    this.#resolve = resolve;
    this.#reject = reject;
  });
  readonly #abort = new AbortController();
  #state: ScanProgress["state"] = "ready";
  #index = 0;
  /** Addresses to probe again, before new ones; bounded by the concurrency. */
  readonly #again: Target[] = [];
  #probing = 0;
  #identifying = 0;
  #timer: Timer | undefined;
  #beganMs = 0;
  #endedMs: number | undefined;
  #probes = 0;
  readonly #counts = { skipped: 0, open: 0, refused: 0, silent: 0, unknown: 0 };
  readonly #verdicts: Record<IdentityVerdict, number> = {
    accepted: 0,
    incompatible: 0,
    "foreign cluster": 0,
    "not an agent": 0,
  };
  readonly #rejected: ScanFinding[] = [];

  /** @throws {RangeError} for invalid ranges, port or pace, and for too many addresses */
  constructor(options: ScanOptions, deps: ScanDeps) {
    assertOptionNames("Scan", options, [
      "ranges",
      "excludes",
      "allowLarge",
      "seed",
      "port",
      "expected",
      "pace",
      "identificationsMax",
      "identifyTimeoutMs",
    ]);
    const { port, pace, identificationsMax = 64, identifyTimeoutMs = 2_000 } = options;
    if (!Number.isInteger(port) || port < 1 || port > 65_535)
      throw new InvalidInputError(`expected port from 1 to 65535, got ${port}`);
    this.#options = options;
    this.#deps = deps;
    this.#space = new AddressSpace(options);
    this.#pace = new ScanPace(monotonicNow(deps.clock), pace);
    this.#identificationsMax = identificationsMax;
    this.#identifyTimeoutMs = identifyTimeoutMs;
  }

  get progress(): ScanProgress {
    const { skipped, open, refused, silent, unknown } = this.#counts;
    const looked = skipped + open + refused + silent + unknown;
    const nowMs = this.#endedMs ?? monotonicNow(this.#deps.clock);
    const tookMs = this.#state === "ready" ? 0 : nowMs - this.#beganMs;
    const probed = looked - skipped;
    const left = this.#space.size - looked;
    return {
      state: this.#state,
      addresses: this.#space.size,
      looked,
      ...this.#counts,
      probes: this.#probes,
      verdicts: { ...this.#verdicts },
      rejected: [...this.#rejected],
      window: this.#pace.window,
      tookMs,
      remainingMs: left === 0 ? 0 : probed === 0 ? undefined : Math.ceil((tookMs / probed) * left),
    };
  }

  /**
   * Runs the scan, once. Findings are reported as they come, also before a cancellation.
   *
   * @returns the final progress, when all probes have ended
   * @throws the signal's reason, with progress `cancelled`
   * @throws {TypeError} if the scan has already been run
   */
  async run(signal: AbortSignal = new AbortController().signal): Promise<ScanProgress> {
    if (this.#state !== "ready") throw new TypeError(`a scan runs only once, and this one is ${this.#state}`);
    const cancel = (): void => this.#end("cancelled", signal.reason);
    this.#state = "scanning";
    this.#beganMs = monotonicNow(this.#deps.clock);
    signal.addEventListener("abort", cancel, { once: true });
    try {
      if (signal.aborted) cancel();
      else this.#advance();
      await this.#over;
      return this.progress;
    } finally {
      signal.removeEventListener("abort", cancel);
    }
  }

  /** Starts the probes that may start now, and sets a timer for the next ones. */
  #advance(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (let skips = 0; this.#state === "scanning"; ) {
      if (this.#again.length === 0 && this.#index === this.#space.size) {
        if (this.#probing + this.#identifying === 0) this.#end("done");
        return;
      }
      if (this.#identifying >= this.#identificationsMax) return;
      const waitMs = this.#pace.waitMs(monotonicNow(this.#deps.clock));
      if (waitMs === undefined) return;
      if (waitMs > 0 || skips === skipsMax) {
        this.#timer = this.#deps.clock.setTimeout(() => this.#advance(), waitMs);
        return;
      }
      const target = this.#again.pop() ?? this.#next();
      if (target === undefined) skips++;
      else this.#probe(target).catch((error: unknown) => this.#end("failed", error));
    }
  }

  /** The next address; undefined for an excluded one. */
  #next(): Target | undefined {
    const address = this.#space.at(this.#index++);
    if (address !== undefined) return { address, silences: 0, exhaustions: 0 };
    this.#counts.skipped++;
    return undefined;
  }

  async #probe(target: Target): Promise<void> {
    const { clock, dialer } = this.#deps;
    const { timeoutMs } = this.#pace;
    const { signal } = this.#abort;
    const beganMs = monotonicNow(clock);
    this.#pace.began(beganMs);
    this.#probing++;
    this.#probes++;
    let outcome: ProbeOutcome | undefined;
    try {
      outcome = await dialer.probe(target.address, this.#options.port, { timeoutMs, signal });
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.#probing--;
      this.#settle();
    }
    if (outcome === undefined || signal.aborted) return;
    const nowMs = monotonicNow(clock);
    this.#pace.ended(outcome, nowMs - beganMs, nowMs);
    this.#note(target, outcome);
    this.#advance();
  }

  #note(target: Target, outcome: ProbeOutcome): void {
    const { address, silences, exhaustions } = target;
    if (outcome === "exhausted") {
      if (exhaustions < exhaustionsMax) this.#again.push({ ...target, exhaustions: exhaustions + 1 });
      else this.#counts.unknown++;
      return;
    }
    if (outcome === "silent" && silences === 0) {
      this.#again.push({ ...target, silences: 1 });
      return;
    }
    this.#counts[outcome]++;
    if (outcome === "open") this.#identify(address).catch((error: unknown) => this.#end("failed", error));
  }

  async #identify(address: string): Promise<void> {
    const { port } = this.#options;
    const { signal } = this.#abort;
    this.#identifying++;
    const options = { timeoutMs: this.#identifyTimeoutMs, signal };
    const answer = await this.#deps.dialer.identify(address, port, options).then(
      (body) => ({ identity: identityOf(body), reason: "its answer is not an agent's" }),
      (error: unknown) => ({
        identity: undefined,
        reason: error instanceof Error ? error.message.slice(0, 200) : "no answer",
      }),
    );
    this.#identifying--;
    this.#settle();
    if (signal.aborted) return;
    this.#found(address, answer.identity, answer.reason);
    this.#advance();
  }

  #found(address: string, identity: AgentIdentity | undefined, otherwise: string): void {
    const { port, expected } = this.#options;
    const judged =
      identity === undefined
        ? ({ verdict: "not an agent", reason: otherwise } as const)
        : judgeIdentity(identity, expected);
    const found = formatHostAndPort({ host: address, port });
    const finding: ScanFinding = { address: found, ...judged, identity };
    this.#verdicts[finding.verdict]++;
    if (finding.verdict !== "accepted") {
      this.#rejected.push(finding);
      if (this.#rejected.length > rejectedMax) this.#rejected.shift();
    }
    this.#deps.onFound?.(finding);
  }

  #end(state: "done" | "cancelled" | "failed", reason?: unknown): void {
    if (this.#state !== "scanning") return;
    this.#state = state;
    this.#endedMs = monotonicNow(this.#deps.clock);
    this.#timer?.cancel();
    this.#again.length = 0;
    if (state === "done") {
      this.#resolve();
      return;
    }
    this.#abort.abort(reason);
    this.#settle();
  }

  /** Ends a cancelled scan when its last probe has ended. */
  #settle(): void {
    if (!this.#abort.signal.aborted || this.#probing + this.#identifying > 0) return;
    this.#reject(this.#abort.signal.reason);
  }
}
