import { createHash } from "node:crypto";

/** A Lua script, which servers cache under the SHA-1 of its source. */
export class Script {
  readonly source: string;
  /** The SHA-1 of the source in hexadecimal, for EVALSHA. */
  readonly sha: string;

  /** @param source - ASCII */
  constructor(source: string) {
    this.source = source;
    this.sha = createHash("sha1").update(source).digest("hex");
  }
}

/**
 * Returns a Lua statement that lets the rest of a script run on a server that is out of memory, as a delete must. Redis checks
 * memory only at a script's first write, and always allows removals. The statement is therefore an HDEL that removes nothing.
 */
export function evenWhenFull(hashKey: string): string {
  return `redis.call('HDEL', ${hashKey}, '')`;
}
