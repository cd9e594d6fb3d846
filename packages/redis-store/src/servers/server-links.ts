import { Link, type LinkError, type LinkOptions, type ServerAddress } from "../wire/link.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import { Breaker } from "./breaker.ts";
import { Lane } from "./lane.ts";
import { faultOf } from "./reply-faults.ts";
import { ServerError } from "./server-error.ts";
import type { ServerUse } from "./servers.ts";

/** How the links to one server behave. */
export interface ServerLinksOptions {
  readonly purpose: "write" | "read";
  readonly link: LinkOptions;
  readonly connections: number;
  readonly inFlightBytesMax: number;
  readonly reconnectDelayMsMin: number;
  readonly reconnectDelayMsMax: number;
  readonly breakerFailures: number;
  readonly breakerOpenMs: number;
}

export interface ServerLinksDeps {
  /** Prepares an authenticated link for use. If it rejects, the attempt to connect has failed. */
  readonly prepare: (link: Link) => Promise<void>;
  readonly random: () => number;
  /** Called when a link has been opened. */
  readonly onOpened: () => void;
  /** Called when a link has ended, or could not be opened. */
  readonly onFailed: () => void;
}

/** The read or write connections to one server, with a shared limit on bytes in flight and a shared circuit breaker. */
export class ServerLinks {
  readonly address: ServerAddress;
  readonly name: string;
  readonly #options: ServerLinksOptions;
  readonly #lanes: readonly Lane[];
  readonly #breaker: Breaker;
  #inFlightBytes = 0;
  #opened = 0;
  #broken = 0;
  #refused = 0;

  /** Begins to connect. */
  constructor(address: ServerAddress, options: ServerLinksOptions, deps: ServerLinksDeps) {
    this.address = address;
    this.name = nameOf(address);
    this.#options = options;
    this.#breaker = new Breaker({ failures: options.breakerFailures, openMs: options.breakerOpenMs });
    const open = async (signal: AbortSignal): Promise<Link> => {
      const link = await Link.open(address, options.link, signal);
      const close = (): void => link.close();
      signal.addEventListener("abort", close, { once: true });
      try {
        await deps.prepare(link);
        return link;
      } finally {
        signal.removeEventListener("abort", close);
      }
    };
    const onOpened = (): void => {
      this.#opened++;
      this.#breaker.succeeded();
      deps.onOpened();
    };
    const onFailed = (): void => {
      this.#broken++;
      this.#breaker.failed(performance.now());
      deps.onFailed();
    };
    const { random } = deps;
    this.#lanes = Array.from(
      { length: options.connections },
      () => new Lane(options, { open, random, onOpened, onFailed }),
    );
  }

  /** Returns the lane for a slot. A slot always uses the same lane, so that its commands stay in order. */
  laneOf(slot: number): Lane {
    return this.#lanes[slot % this.#lanes.length]!;
  }

  /** Resolves when every lane has connected or failed once. */
  async ready(): Promise<void> {
    await Promise.all(this.#lanes.map((lane) => lane.attempt));
  }

  /**
   * Sends commands on a lane and waits for their replies.
   *
   * @throws {ServerError} if the commands were refused before sending, or, with `isInDoubt`, if the link broke
   */
  async exchange(
    lane: Lane,
    commands: Uint8Array,
    count: number,
    isTransient = false,
  ): Promise<readonly Reply[]> {
    const { link } = lane;
    if (link === undefined)
      throw this.#refusal("disconnected", "is not connected", lane.waitMs(), lane.failure);
    const { inFlightBytesMax } = this.#options;
    const bytes = commands.length;
    // A batch that exceeds the limit by itself is allowed when nothing else is in flight. Otherwise it could never be sent.
    if (this.#inFlightBytes > 0 && this.#inFlightBytes + bytes > inFlightBytesMax)
      throw this.#refusal("congested", `has ${this.#inFlightBytes} bytes in flight`, 50);
    const nowMs = performance.now();
    if (!this.#breaker.allows(nowMs))
      throw this.#refusal("broken-circuit", "has failed too often", this.#breaker.waitMs(nowMs));
    this.#inFlightBytes += bytes;
    try {
      const replies = await link.send(commands, count, isTransient);
      if (replies.some(isOutage)) this.#breaker.failed(performance.now());
      else this.#breaker.succeeded();
      return replies;
    } catch (error) {
      // `send` rejects only with LinkError.
      const { message } = error as LinkError;
      const facts = { fault: "cut", isRetryable: true, isInDoubt: true, retryDelayMs: 100 } as const;
      throw new ServerError("STORE_UNAVAILABLE", message, facts, { cause: error });
    } finally {
      this.#inFlightBytes -= bytes;
    }
  }

  use(): ServerUse {
    const { purpose, connections, inFlightBytesMax } = this.#options;
    return {
      name: this.name,
      purpose,
      breaker: this.#breaker.state(performance.now()),
      connections: this.#lanes.filter((lane) => lane.link !== undefined).length,
      connectionsMax: connections,
      failure: this.#lanes.find((lane) => lane.failure !== undefined)?.failure?.message,
      inFlightBytes: this.#inFlightBytes,
      inFlightBytesMax,
      opened: this.#opened,
      broken: this.#broken,
      refused: this.#refused,
    };
  }

  /** Closes the links so that they reconnect, because the server's name may now resolve to another address. */
  renew(reason: string): void {
    for (const lane of this.#lanes) lane.renew(reason);
  }

  /** Disconnects and stops reconnecting. The outcome of unanswered commands is unknown. Idempotent. */
  close(): void {
    for (const lane of this.#lanes) lane.close();
  }

  #refusal(
    fault: "disconnected" | "broken-circuit" | "congested",
    what: string,
    waitMs: number,
    cause?: LinkError,
  ): ServerError {
    this.#refused++;
    const facts = {
      fault,
      isRetryable: true,
      isInDoubt: false,
      retryDelayMs: Math.max(50, Math.ceil(waitMs)),
    };
    const why = cause === undefined ? "" : `: ${cause.reason}`;
    return new ServerError("STORE_UNAVAILABLE", `redis at ${this.name} ${what}${why}`, facts, { cause });
  }
}

function isOutage(reply: Reply): boolean {
  return reply instanceof ReplyError && faultOf(reply)?.isOutage === true;
}

/** `host:port`, the host in brackets when it is an IPv6 address. */
export function nameOf({ host, port }: ServerAddress): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
