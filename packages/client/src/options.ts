import type { SecureClientSessionOptions } from "node:http2";
import { InvalidInputError } from "@mon/base/internal";

/** TLS material for `https:` brokers, as in `node:tls`. */
export type ClientTls = Pick<
  SecureClientSessionOptions,
  "ca" | "cert" | "key" | "passphrase" | "servername" | "minVersion"
>;

/**
 * The durability that an ack requires. `stored` waits for the broker's store. `queued` also accepts a durable queue in front of
 * the store, which answers sooner while the store is slow. A broker without a queue always stores the reports.
 */
export type AckDurability = "stored" | "queued";

/** The options of a client. */
export interface ClientOptions {
  /** Addresses of brokers, `http://host:port` (HTTP/2 without TLS) or `https://host:port`; tried in random order. */
  readonly brokers: readonly string[];
  /**
   * The maximum number of buffered reports, both waiting and in flight. In a full buffer, a new report replaces the oldest
   * waiting one. Default 100,000. A small buffer drops reports even in a short outage; a large one costs only memory.
   */
  readonly bufferReportsMax?: number;
  /** The maximum size of the buffered reports, encoded. Default 64 MiB, which is about 120,000 reports of 550 bytes. */
  readonly bufferBytesMax?: number;
  /**
   * The maximum number of batches in flight. Default 8, which with batches of 1 MiB matches the 8 MiB that a broker accepts
   * from one connection. With 1, each batch waits for the round trip and the disk sync of the previous one.
   */
  readonly windowBatches?: number;
  /** The maximum number of reports in a batch. Default 100; larger batches gain little. */
  readonly batchReportsMax?: number;
  /** The maximum number of samples in a batch. Default 10,000, a broker's default limit. A broker rejects larger batches. */
  readonly batchSamplesMax?: number;
  /** The maximum size of a batch in bytes. A larger report is sent alone. Default 1 MiB. */
  readonly batchBytesMax?: number;
  /**
   * The largest message that a broker takes, in bytes; a report that does not fit in one by itself is dropped as
   * `too-large`. Default 4 MiB.
   */
  readonly messageBytesMax?: number;
  /**
   * How long the first report of a batch waits for more, in milliseconds. Default 0: send immediately; reports that arrive
   * while the window is full form the next batch. Higher values give fewer, larger and later batches.
   */
  readonly lingerMs?: number;
  /** The durability that an ack needs. Default `stored`. */
  readonly durability?: AckDurability;
  /** The timeout for connecting and completing the HTTP/2 handshake, in milliseconds. Default 5,000. */
  readonly connectTimeoutMs?: number;
  /** The stream is replaced if batches are in flight and no outcome arrives for this many milliseconds. Default 30,000. */
  readonly ackTimeoutMs?: number;
  /**
   * If the client is waiting for a broker that sends nothing for this many milliseconds, not even a ping response, it probes
   * the other brokers. Default 800. It moves to the first one that answers and stays if none does, so a low value costs
   * connections, not reports.
   */
  readonly silenceTimeoutMs?: number;
  /**
   * The interval of HTTP/2 pings, in milliseconds. Default 20,000; brokers may close connections that ping more often than every
   * 10,000.
   */
  readonly pingIntervalMs?: number;
  /** How long a ping may go unanswered, in milliseconds. Default 10,000. */
  readonly pingTimeoutMs?: number;
  /** Upper bound of the first wait before a reconnect, in milliseconds. Default 100. */
  readonly backoffMsMin?: number;
  /** Upper bound of any wait before a reconnect, in milliseconds. Default 30,000. */
  readonly backoffMsMax?: number;
  /**
   * Whether the client moves to the broker that owns the host it registered first, and sends the scraped reports of many
   * hosts to their owners. That spreads the load over brokers and saves a hop. Default true. Otherwise it stays with a random broker until that
   * fails or closes the connection.
   */
  readonly preferOwner?: boolean;
  /** How long `stop` waits for outcomes, in milliseconds. Default 5,000. The rest is dropped. */
  readonly stopTimeoutMs?: number;
  /** Headers of every call, for example `authorization`. Default none. */
  readonly headers?: Readonly<Record<string, string>>;
  /** TLS material for `https:` brokers. Default: the system's roots. */
  readonly tls?: ClientTls;
}

/** {@link ClientOptions} with every default filled in. */
export type ResolvedOptions = Required<ClientOptions>;

/** The defaults of {@link ClientOptions}; `brokers` has none. */
export const defaults: Omit<ResolvedOptions, "brokers"> = Object.freeze({
  bufferReportsMax: 100_000,
  bufferBytesMax: 64 * 1024 * 1024,
  windowBatches: 8,
  batchReportsMax: 100,
  batchSamplesMax: 10_000,
  batchBytesMax: 1024 * 1024,
  messageBytesMax: 4 * 1024 * 1024,
  lingerMs: 0,
  durability: "stored",
  connectTimeoutMs: 5_000,
  ackTimeoutMs: 30_000,
  silenceTimeoutMs: 800,
  pingIntervalMs: 20_000,
  pingTimeoutMs: 10_000,
  backoffMsMin: 100,
  backoffMsMax: 30_000,
  preferOwner: true,
  stopTimeoutMs: 5_000,
  headers: Object.freeze({}),
  tls: Object.freeze({}),
});

/** Node's maximum timer delay. A longer timer would fire immediately. */
const timerMsMax = 0x7fffffff;

const ranges: Readonly<Record<string, readonly [min: number, max: number]>> = {
  bufferReportsMax: [1, 10_000_000],
  bufferBytesMax: [1, Number.MAX_SAFE_INTEGER],
  windowBatches: [1, 1_000],
  batchReportsMax: [1, 1_000_000],
  batchSamplesMax: [1, 1_000_000],
  batchBytesMax: [1, 0x7fffffff],
  messageBytesMax: [1_024, 0x7fffffff],
  lingerMs: [0, timerMsMax],
  connectTimeoutMs: [1, timerMsMax],
  ackTimeoutMs: [1, timerMsMax],
  silenceTimeoutMs: [1, timerMsMax],
  pingIntervalMs: [1, timerMsMax],
  pingTimeoutMs: [1, timerMsMax],
  backoffMsMin: [1, timerMsMax],
  backoffMsMax: [1, timerMsMax],
  stopTimeoutMs: [0, timerMsMax],
};

/**
 * Fills in defaults and checks every field.
 *
 * @throws {RangeError} with the field, the allowed values and the given one
 */
export function resolveOptions(options: ClientOptions): ResolvedOptions {
  const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
  for (const name of Object.keys(given)) {
    if (name !== "brokers" && !(name in defaults)) throw new InvalidInputError(`unknown option ${name}`);
  }
  const resolved: ResolvedOptions = { ...defaults, ...given, brokers: resolveBrokers(options.brokers) };
  for (const [name, [min, max]] of Object.entries(ranges)) {
    const value = resolved[name as keyof ResolvedOptions];
    if (typeof value !== "number" || !Number.isInteger(value) || value < min || value > max) {
      throw new InvalidInputError(
        `expected ${name} to be an integer from ${min} to ${max}, got ${String(value)}`,
      );
    }
  }
  if (resolved.durability !== "stored" && resolved.durability !== "queued") {
    throw new InvalidInputError(
      `expected durability to be stored or queued, got ${String(resolved.durability)}`,
    );
  }
  if (resolved.backoffMsMax < resolved.backoffMsMin) {
    throw new InvalidInputError(
      `expected backoffMsMax to be at least backoffMsMin (${resolved.backoffMsMin}), got ${resolved.backoffMsMax}`,
    );
  }
  return Object.freeze(resolved);
}

function resolveBrokers(brokers: unknown): readonly string[] {
  if (!Array.isArray(brokers) || brokers.length === 0) {
    throw new InvalidInputError("expected brokers to name at least one address");
  }
  return Object.freeze(brokers.map((address, index) => resolveBroker(address, index)));
}

function resolveBroker(address: unknown, index: number): string {
  const [zone] = /%[^\]]+(?=\])/.exec(String(address)) ?? [];
  if (zone !== undefined) {
    throw new InvalidInputError(
      `expected brokers[${index}] without the zone id ${zone}, got ${String(address)}`,
    );
  }
  const url = typeof address === "string" && URL.canParse(address) ? new URL(address) : undefined;
  const isOrigin = url?.pathname === "/" && url.search === "" && url.hash === "" && url.username === "";
  if (url === undefined || !isOrigin || (url.protocol !== "http:" && url.protocol !== "https:")) {
    throw new InvalidInputError(
      `expected brokers[${index}] to be http://host:port or https://host:port, got ${String(address)}`,
    );
  }
  return url.origin;
}
