import type { Redis } from "ioredis";

/** The timeout is measured as this many consecutive checks in which no data arrived. */
const checksMax = 5;

/**
 * Closes the client's socket when the server sends nothing for `timeoutMs` while a reply is due. The option `socketTimeout` of
 * ioredis would also close it after this process has stalled, with the reply waiting to be read; here a stall counts as one check.
 */
export function closeOnSilence(redis: Redis, timeoutMs: number): Redis {
  return redis.on("connect", () => {
    const { stream } = redis;
    let { bytesRead } = stream;
    let checks = 0;
    const timer = setInterval(() => {
      checks = redis.commandQueue.length > 0 && stream.bytesRead === bytesRead ? checks + 1 : 0;
      bytesRead = stream.bytesRead;
      if (checks > checksMax) stream.destroy(new Error(`no reply within ${timeoutMs} ms`));
      if (stream.destroyed) clearInterval(timer);
    }, timeoutMs / checksMax).unref();
  });
}
