import { setTimeout as delay } from "node:timers/promises";
import { FieldWriter } from "../../harness/raft-service/protobuf.ts";
import { percentile } from "../percentile.ts";
import type { PutConnection } from "./put-connection.ts";

/** The size of each value. */
export const valueBytes = 256;
/** The number of keys, which are written in rotation. */
export const keyCount = 100_000;
/** The delay before a client retries a failed put. */
const retryMs = 5;
const fillAttemptsMax = 1_000;

/** The throughput and latency of a load. */
export interface LoadResult {
  readonly puts: number;
  readonly failed: number;
  readonly seconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Runs concurrent clients, each of which sends its next put when the previous one is acknowledged. */
export async function runLoad(
  connection: PutConnection,
  clients: number,
  seconds: number,
): Promise<LoadResult> {
  // The first call encodes all requests, which must not be measured.
  nextPut();
  const latencies: number[] = [];
  let failed = 0;
  const beganMs = performance.now();
  const endMs = beganMs + seconds * 1_000;
  const client = (): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<void>();
    let sentMs = beganMs;
    const put = (): void => connection.put(nextPut(), done);
    const done = (ok: boolean): void => {
      const nowMs = performance.now();
      if (ok) latencies.push(nowMs - sentMs);
      else failed++;
      if (nowMs >= endMs) {
        resolve();
      } else if (ok) {
        sentMs = nowMs;
        put();
      } else {
        void delay(retryMs).then(() => {
          sentMs = performance.now();
          put();
        });
      }
    };
    put();
    return promise;
  };
  await Promise.all(Array.from({ length: clients }, client));
  const elapsedMs = performance.now() - beganMs;
  const sorted = Float64Array.from(latencies).sort();
  return {
    puts: sorted.length,
    failed,
    seconds: elapsedMs / 1_000,
    p50Ms: percentile(sorted, 0.5),
    p99Ms: percentile(sorted, 0.99),
  };
}

/** etcd's `PutRequest`, and the service's `Put`. */
export function putRequest(key: string): Uint8Array {
  const writer = new FieldWriter(32 + valueBytes);
  writer.bytes(1, Buffer.from(key));
  writer.bytes(2, Buffer.alloc(valueBytes, 0x5a));
  return writer.finish();
}

/** Writes every key once, so that each measurement has the whole state. @throws {Error} if puts keep failing */
export async function fillKeys(connection: PutConnection, clients: number): Promise<void> {
  let left = keyCount;
  const client = async (): Promise<void> => {
    while (left-- > 0) {
      const put = nextPut();
      for (let attempt = 1; !(await new Promise((resolve) => connection.put(put, resolve))); attempt++) {
        if (attempt === fillAttemptsMax) throw new Error(`a put has failed ${attempt} times`);
        await delay(retryMs);
      }
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
}

let putRequests: readonly Uint8Array[] | undefined;
let next = 0;

/** Each load continues with the key after the last one of the load before. */
function nextPut(): Uint8Array {
  putRequests ??= Array.from({ length: keyCount }, (_, at) => putRequest(`key-${at}`));
  return putRequests[next++ % keyCount]!;
}
