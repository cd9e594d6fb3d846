import { createHash } from "node:crypto";

/** A script that servers keep by the SHA-1 of its text. */
export class Script {
  readonly source: string;
  /** In hexadecimal: what EVALSHA takes. */
  readonly sha: string;

  /** @param source - ASCII */
  constructor(source: string) {
    this.source = source;
    this.sha = createHash("sha1").update(source).digest("hex");
  }
}

/**
 * Lua that removes nothing from a hash. A server that is out of memory refuses a script only at its first write, and never refuses a
 * removal. So a script that begins with this can run there, which a delete needs.
 */
export function evenWhenFull(hashKey: string): string {
  return `redis.call('HDEL', ${hashKey}, '')`;
}
