import { setTimeout as delay } from "node:timers/promises";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { AdminService } from "@mon/proto";
import { ConcurrencyLimiter, stopping } from "@mon/rpc";
import { StoreError, type StoreStats } from "@mon/store";
import type { Upkeep } from "../upkeep.ts";

export interface VerifyDeps {
  readonly upkeep: Pick<Upkeep, "verifyNow">;
  readonly isEmbedded: () => boolean;
  readonly stats: () => Promise<StoreStats>;
  readonly draining: AbortSignal;
}

/** How often progress is sent, in milliseconds. */
const progressMs = 1_000;
/** An operator waits for the result, so this is 16 times the rate of the daily verification. */
const bytesPerSecondMax = 128 * 1024 * 1024;

/** `VerifyStore` of `mon.v1.AdminService`. */
export function createVerifyService({
  upkeep,
  isEmbedded,
  stats,
  draining,
}: VerifyDeps): Pick<ServiceImpl<typeof AdminService>, "verifyStore"> {
  const limiter = new ConcurrencyLimiter(1, "verification");
  return {
    async *verifyStore(_request, context) {
      if (!isEmbedded())
        throw new ConnectError(
          "only the embedded store can be verified: monctl store losses lists what any store has lost",
          Code.FailedPrecondition,
        );
      const progress = { bytes: 0n, bytesTotal: BigInt((await stats()).bytes) };
      const leave = limiter.enter();
      const left = new AbortController();
      const done = upkeep.verifyNow({
        bytesPerSecondMax,
        signal: AbortSignal.any([context.signal, draining, left.signal]),
        onProgress(bytes) {
          progress.bytes = BigInt(bytes);
        },
      });
      try {
        while ((await Promise.race([done, delay(progressMs, undefined, { ref: false })])) === undefined)
          yield { ...progress };
        const damage = new Set([...(await done).damage, ...(await stats()).damage]);
        yield { ...progress, isDone: true, damage: [...damage] };
      } catch (error) {
        if (draining.aborted) throw stopping();
        throw error instanceof StoreError ? new ConnectError(error.message, Code.Unavailable) : error;
      } finally {
        left.abort();
        // The caller has already received the error, or has disconnected.
        await done.catch(() => {});
        leave();
      }
    },
  };
}
