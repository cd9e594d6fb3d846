import { isHostId, KeySpace } from "../keys/key-space.ts";
import type { Command } from "../servers/server-commands.ts";

/** A key of a host, as {@link PlainKeys.parse} finds it. Only a data key has a timestamp. */
export interface ParsedKey {
  readonly hostId: string;
  readonly timestampMs?: number;
}

const hostKeyPatterns = {
  tagged: /^(?:metrics:\{([^{}]+)\}:(-?\d{1,16})|(?:index:metrics|hosts|latest):\{([^{}]+)\})$/,
  untagged: /^(?:metrics:([^:]+):(-?\d{1,16})|(?:index:metrics|hosts|latest):([^:]+))$/,
} as const;

/** The key names of the plain layout. */
export class PlainKeys {
  /** Whether host ids are in literal braces, which in a cluster put all keys of a host into one slot. */
  readonly hasHashTags: boolean;
  /** The store's marks and records, which have the same names in both layouts. */
  readonly shared: Pick<
    KeySpace,
    "mark" | "written" | "gaps" | "probe" | "retention" | "removals" | "trimmed"
  >;
  /** Sorted set: the ids of all hosts, each with score 0, so that they are ordered by id. */
  readonly hostList: string;
  /** List: reports that wait to be stored, the oldest first. */
  readonly queue: string;
  /** String: exists while a broker drains the queue. */
  readonly queueLease: string;
  readonly #prefix: string;

  /** @throws {RangeError} when the prefix is invalid */
  constructor(prefix: string, hasHashTags: boolean) {
    this.hasHashTags = hasHashTags;
    this.shared = new KeySpace(prefix);
    this.hostList = `${prefix}:index:hosts`;
    this.queue = `${prefix}:queue:metrics`;
    this.queueLease = `${prefix}:queue:lease`;
    this.#prefix = prefix;
  }

  /** Hash: the field `data` has the samples as JSON. Further reports with that timestamp are in `data:<id>`. */
  metrics(hostId: string, timestampMs: number): string {
    return `${this.#prefix}:metrics:${this.#named(hostId)}:${timestampMs}`;
  }

  /** Sorted set: the names of the host's data keys, scored by timestamp. */
  index(hostId: string): string {
    return `${this.#prefix}:index:metrics:${this.#named(hostId)}`;
  }

  /** Hash: `last_seen` and the host's metadata. */
  host(hostId: string): string {
    return `${this.#prefix}:hosts:${this.#named(hostId)}`;
  }

  /** Hash: the last value of each series of the host. */
  latest(hostId: string): string {
    return `${this.#prefix}:latest:${this.#named(hostId)}`;
  }

  /** Returns undefined for a key that does not belong to a host of this store. */
  parse(key: string): ParsedKey | undefined {
    if (!key.startsWith(`${this.#prefix}:`)) return undefined;
    const pattern = this.hasHashTags ? hostKeyPatterns.tagged : hostKeyPatterns.untagged;
    const [, dataHostId, timestamp, otherHostId] = pattern.exec(key.slice(this.#prefix.length + 1)) ?? [];
    const hostId = dataHostId ?? otherHostId ?? "";
    if (!isHostId(hostId)) return undefined;
    return timestamp === undefined ? { hostId } : { hostId, timestampMs: Number(timestamp) };
  }

  /** Returns the key of a command if it belongs to a host and has no hash tag. The whole key then determines the slot. */
  untaggedKeyOf(command: Command): string | undefined {
    if (this.hasHashTags) return undefined;
    const key = command[command[0] === "EVAL" ? 3 : 1];
    return typeof key === "string" && this.parse(key) !== undefined ? key : undefined;
  }

  #named(hostId: string): string {
    return this.hasHashTags ? `{${hostId}}` : hostId;
  }
}
