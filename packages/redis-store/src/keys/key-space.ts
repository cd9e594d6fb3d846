/** Parts that the registry of hosts has. A constant of the key space: brokers must agree. */
export const registryPartitions = 16;

/** Parts that the queue has. A constant of the key space: brokers must agree. */
export const queuePartitions = 16;

/** The stretch of time whose chunks share a key. */
export const dayMs = 86_400_000;

/** What a host's id may be; nothing that matches can leave its hash tag or collide with another host's keys. */
const hostIdPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/** Whether keys can be made of an id. */
export function isHostId(text: string): boolean {
  return hostIdPattern.test(text);
}

/**
 * The names of all keys. The braces are literal: all keys of one host share the hash tag `{hostId}` and so a slot, all
 * of one partition of the registry `{p}`.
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

  /** String: the mark of a primary, under a tag of one of its slots. */
  mark(tag: string): string {
    return `${this.prefix}:meta:{${tag}}`;
  }

  /** Hash: when each process last wrote to a primary, under the same tags. */
  written(tag: string): string {
    return `${this.prefix}:written:{${tag}}`;
  }

  /** Set: times of which a primary has lost what was written, under the same tags. */
  gaps(tag: string): string {
    return `${this.prefix}:gaps:{${tag}}`;
  }

  /** String: written to find out whether a primary takes writes, under the same tags. */
  probe(tag: string): string {
    return `${this.prefix}:probe:{${tag}}`;
  }

  /** Hash: the retention record of each broker. */
  retention(): string {
    return `${this.prefix}:retention:{0}`;
  }

  /** Hash: fragments of one bucket. */
  metrics(hostId: string, bucketStartMs: number): string {
    return `${this.prefix}:metrics:{${hostId}}:${bucketStartMs}`;
  }

  /** Sorted set: buckets that have data in any form, by start. */
  index(hostId: string): string {
    return `${this.prefix}:index:metrics:{${hostId}}`;
  }

  /** Sorted set: blocks that may have fragments in them, by start. */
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

  /** Hash: how many bytes one partition of the queue holds, what is taken among them. */
  queueState(partition: number): string {
    return `${this.prefix}:queue:{${partition}}:state`;
  }

  /** Hash: how many changes one partition of the registry has had, and which count it is. */
  registryLog(partition: number): string {
    return `${this.prefix}:hosts:log:{${partition}}`;
  }
}

/** The day on which a block begins, in UTC. */
export function dayStart(blockStartMs: number): number {
  return Math.floor(blockStartMs / dayMs) * dayMs;
}
