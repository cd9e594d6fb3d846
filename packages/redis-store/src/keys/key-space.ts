/** The number of partitions of the host registry. It is part of the key format, so all brokers must use the same value. */
export const registryPartitions = 16;

/** The number of partitions of the queue. It is part of the key format, so all brokers must use the same value. */
export const queuePartitions = 16;

/** The chunks and segments of one day share a key. */
export const dayMs = 86_400_000;

/** Valid host ids. They contain no braces or colons, so an id cannot escape its hash tag or collide with another host's keys. */
const hostIdPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/** The rule for host ids, for errors. */
export const hostIdRule = "1 to 128 letters, digits, '.', '_' and '-' that begin with a letter or digit";

/** Whether a string is a valid host id, and so safe to use in a key. */
export function isHostId(text: string): boolean {
  return hostIdPattern.test(text);
}

/**
 * Builds the names of all keys. The braces are literal hash tags: all keys of a host have the tag `{hostId}` and are therefore in
 * one slot, and all keys of registry partition `p` have the tag `{p}`.
 */
export class KeySpace {
  readonly prefix: string;

  /** @throws {RangeError} when the prefix is empty, or holds a brace, a space or anything but printable ASCII */
  constructor(prefix: string) {
    if (!/^[!-z|~]{1,64}$/.test(prefix))
      throw new RangeError(
        `expected a key prefix of 1 to 64 printable characters without braces and spaces, got ${JSON.stringify(prefix)}`,
      );
    this.prefix = prefix;
  }

  /** String: the store mark of a primary. `tag` must hash to one of the primary's slots. */
  mark(tag: string): string {
    return `${this.prefix}:meta:{${tag}}`;
  }

  /** Hash: the time of each process's last write to a primary. `tag` is as for {@link mark}. */
  written(tag: string): string {
    return `${this.prefix}:written:{${tag}}`;
  }

  /** Set: the time ranges whose writes a primary has lost. `tag` is as for {@link mark}. */
  gaps(tag: string): string {
    return `${this.prefix}:gaps:{${tag}}`;
  }

  /** String: written only to test whether a primary accepts writes. `tag` is as for {@link mark}. */
  probe(tag: string): string {
    return `${this.prefix}:probe:{${tag}}`;
  }

  /** Hash: the retention record of each broker. */
  retention(): string {
    return `${this.prefix}:retention:{0}`;
  }

  /** Hash: the deletes and expiry cutoffs that brokers note for their backups. */
  removals(): string {
    return `${this.prefix}:removals:{0}`;
  }

  /** Hash: the latest cutoff of a trim. */
  trimmed(): string {
    return `${this.prefix}:trimmed:{0}`;
  }

  /** Hash: fragments of one bucket. */
  metrics(hostId: string, bucketStartMs: number): string {
    return `${this.prefix}:metrics:{${hostId}}:${bucketStartMs}`;
  }

  /** Sorted set: the buckets that have data, packed or not, scored by their start time. */
  index(hostId: string): string {
    return `${this.prefix}:index:metrics:{${hostId}}`;
  }

  /** Sorted set: the blocks that may still hold unpacked reports (fragments), scored by their start time. */
  unpacked(hostId: string): string {
    return `${this.prefix}:unpacked:{${hostId}}`;
  }

  /** Hash: headers of the chunks whose blocks begin on one day. */
  chunks(hostId: string, dayStartMs: number): string {
    return `${this.prefix}:chunks:{${hostId}}:${dayStartMs}`;
  }

  /** Hash: columns of the same chunks. */
  columns(hostId: string, dayStartMs: number): string {
    return `${this.prefix}:columns:{${hostId}}:${dayStartMs}`;
  }

  /** Hash: the series of a host. */
  series(hostId: string): string {
    return `${this.prefix}:series:{${hostId}}`;
  }

  /** Hash: the version of a host, its newest fragments, its metadata. */
  host(hostId: string): string {
    return `${this.prefix}:hosts:{${hostId}}`;
  }

  /** String: changes whenever samples of a host are deleted, and expires a day later. */
  deleteToken(hostId: string): string {
    return `${this.prefix}:deleted:{${hostId}}`;
  }

  /** Sorted set: hosts of one partition, by the number of the last change of their series or metadata. */
  registry(partition: number): string {
    return `${this.prefix}:hosts:index:{${partition}}`;
  }

  /** List: reports of one partition of the queue that no consumer has taken. */
  queue(partition: number): string {
    return `${this.prefix}:queue:{${partition}}`;
  }

  /** List: reports that a consumer has taken from one partition in one call, and not finished. */
  queueTaken(partition: number, taking: string): string {
    return `${this.prefix}:queue:{${partition}}:taken:${taking}`;
  }

  /** Sorted set: calls of consumers, by when their lease ends. */
  queueLeases(partition: number): string {
    return `${this.prefix}:queue:{${partition}}:leases`;
  }

  /** Hash: the size in bytes of one partition of the queue, including reports that consumers have taken. */
  queueState(partition: number): string {
    return `${this.prefix}:queue:{${partition}}:state`;
  }

  /** Hash: the change counter of one registry partition, and an epoch that changes when the counter restarts. */
  registryLog(partition: number): string {
    return `${this.prefix}:hosts:log:{${partition}}`;
  }
}

/** Returns the start of the UTC day on which a block begins. */
export function dayStart(blockStartMs: number): number {
  return Math.floor(blockStartMs / dayMs) * dayMs;
}
