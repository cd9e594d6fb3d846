import { setTimeout as delay } from "node:timers/promises";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { AdminService } from "@mon/proto";
import type { CleanResult } from "@mon/redis-store/internal";
import { StoreError } from "@mon/store";
import type { RedisPart } from "../redis-part.ts";
import { redisServers } from "../redis-status.ts";

export interface CleanDeps {
  /** The store; undefined where it is not in Redis. */
  readonly redis: () => RedisPart | undefined;
  /** Returns why the clock cannot be trusted to determine the age of data, or undefined if it can. */
  readonly clockProblem: () => string | undefined;
  readonly draining: AbortSignal;
}

/** How often progress is sent, in milliseconds. */
const progressMs = 1_000;

const nothing: CleanResult = {
  keys: 0,
  keysTotal: 0,
  keysRemoved: 0,
  expiriesSet: 0,
  blocksRemoved: 0,
  seriesRemoved: 0,
  hostsRemoved: 0,
  hostsFound: 0,
};

/** `CleanStore` of `mon.v1.AdminService`. */
export function createCleanService({
  redis,
  clockProblem,
  draining,
}: CleanDeps): Pick<ServiceImpl<typeof AdminService>, "cleanStore"> {
  return {
    async *cleanStore({ dryRun, purgeMemory }, context) {
      const part = redis();
      if (part === undefined)
        throw new ConnectError(
          "the store is not in Redis: only Redis needs cleaning",
          Code.FailedPrecondition,
        );
      const store = part.store.current;
      if (store === undefined) throw new ConnectError("the store is not open", Code.Unavailable);
      const problem = clockProblem();
      if (problem !== undefined) throw new ConnectError(problem, Code.Unavailable);
      const left = new AbortController();
      const signal = AbortSignal.any([context.signal, draining, left.signal]);
      const beganMs = performance.now();
      let progress = nothing;
      const onProgress = (now: CleanResult): void => {
        progress = now;
      };
      const done = store.clean({ isDry: dryRun, purgesMemory: purgeMemory, onProgress, signal });
      try {
        for (;;) {
          const result = await Promise.race([done, delay(progressMs, undefined, { ref: false })]);
          const message = cleanMessage(result ?? progress, performance.now() - beganMs);
          if (result !== undefined) {
            yield { ...message, isDone: true, servers: await redisServers(store) };
            return;
          }
          yield message;
        }
      } catch (error) {
        if (error instanceof StoreError || signal.aborted)
          throw new ConnectError(error instanceof Error ? error.message : String(error), Code.Unavailable);
        throw error;
      } finally {
        left.abort();
        // Wait for the cleaning to stop. The caller has already received its error, or has disconnected.
        await done.catch(() => {});
      }
    },
  };
}

function cleanMessage(result: CleanResult, elapsedMs: number) {
  return {
    keys: BigInt(result.keys),
    keysTotal: BigInt(result.keysTotal),
    keysRemoved: BigInt(result.keysRemoved),
    expiriesSet: BigInt(result.expiriesSet),
    blocksRemoved: BigInt(result.blocksRemoved),
    seriesRemoved: BigInt(result.seriesRemoved),
    hostsRemoved: BigInt(result.hostsRemoved),
    hostsFound: BigInt(result.hostsFound),
    elapsedMs: BigInt(Math.round(elapsedMs)),
  };
}
