import { setTimeout as delay } from "node:timers/promises";
import { type BulkResult, BulkWrites } from "./bulk-writes.ts";
import type { FaultContext, Scenario } from "./fault-context.ts";
import { throttle } from "./throttle.ts";

/** Each of three brokers runs for a quarter of the time. */
const quota = { runMs: 25, restMs: 25 } as const;
/** Rules begin to run a minute after the start, and would lower the capacity after it was measured. */
const rulesRunAfterMs = 70_000;
const warmUpMs = 8_000;
/** Requests in flight to each broker. Throttling adds latency, so a faster processor needs more of them to be saturated. */
const saturatingRequests = [16, 32, 64, 128];
/** The brokers are saturated when doubling the requests in flight raises their throughput by less than this factor. */
const gainMin = 1.1;
const capacityMs = 14_000;
const overloadMs = 30_000;
const storedShareMin = 0.7;
const refusalP95MsMax = 3_000;
const recoveryMsMax = 30_000;
/** The cluster has recovered when it stores every request of this long a period, at half its capacity. */
const recoveredMs = 5_000;
/** What a broker logs when it excludes a member or moves data. */
const disturbances = [
  '"to":"down"',
  "a member is impaired",
  "did a step of the hand-over",
  "handed partitions to their owners",
];

/** Senders offer throttled brokers twice what they can take. */
export const overloadScenario: Scenario = {
  async run(context) {
    const brokers = context.members.map((id) => context.brokers.running.get(id)!);
    using writes = new BulkWrites(brokers);
    await delay(rulesRunAfterMs);
    await writes.saturate(2 * brokers.length, warmUpMs);
    const endThrottling = throttle(brokers, quota);
    try {
      await overload(context, writes);
    } finally {
      await endThrottling();
    }
  },
};

async function overload(
  { brokers, members, note, alarm, log }: FaultContext,
  writes: BulkWrites,
): Promise<void> {
  const report = (isViolation: boolean, text: string): void => (isViolation ? alarm : log)(text);
  const capacity = await measureCapacity(writes, members.length);
  // A follower that misses a heartbeat only polls the others. An election raises the term.
  const termOf = (nodeId: string): number =>
    Number([...brokers.logOf(nodeId).matchAll(/"term":(\d+)/g)].at(-1)?.[1]);
  const terms = members.map(termOf);
  const logLengths = members.map((nodeId) => brokers.logOf(nodeId).length);

  note("overload");
  const offered = await writes.offer(2 * capacity, overloadMs);
  const endMs = performance.now();
  const recoveryMs = await recover(writes, capacity / 2);
  const results = await Promise.all(offered);

  const share =
    (2 * withOutcome(results, "stored").filter(({ endedAtMs }) => endedAtMs <= endMs).length) /
    results.length;
  report(
    !(share >= storedShareMin),
    `stored ${Math.round(100 * share)} % of the capacity of ${capacity.toFixed(1)} requests per second`,
  );
  const refused = withOutcome(results, "refused");
  const p95Ms = Math.round(
    refused.map(({ tookMs }) => tookMs).sort((a, b) => a - b)[Math.floor(0.95 * refused.length)] ?? 0,
  );
  report(p95Ms > refusalP95MsMax, `refused ${refused.length} requests, 95 % of them within ${p95Ms} ms`);
  for (const [reason, { length }] of Map.groupBy(refused, (result) => result.reason))
    log(`  ${length}: ${reason}`);
  const failed = withOutcome(results, "failed");
  if (failed.length > 0) alarm(`${failed.length} requests failed, the first with: ${failed[0]!.reason}`);
  if (recoveryMs === undefined) alarm(`the cluster did not recover within ${recoveryMsMax} ms`);
  else log(`the cluster recovered within ${recoveryMs} ms`);
  for (const [i, nodeId] of members.entries()) {
    if (termOf(nodeId) !== terms[i]) alarm(`${nodeId} went from term ${terms[i]} to ${termOf(nodeId)}`);
    for (const text of disturbances)
      if (brokers.logOf(nodeId).includes(text, logLengths[i])) alarm(`${nodeId} logged ${text}`);
  }
}

/** Returns the most requests per second that the brokers store. */
async function measureCapacity(writes: BulkWrites, brokers: number): Promise<number> {
  let capacity = 0;
  for (const requests of saturatingRequests) {
    const results = await writes.saturate(requests * brokers, capacityMs);
    const perSecond = (1_000 * withOutcome(results, "stored").length) / capacityMs;
    if (perSecond < gainMin * capacity) return Math.max(capacity, perSecond);
    capacity = perSecond;
  }
  return capacity;
}

/** Returns the time until a period began in which all requests were stored, or undefined if none did in time. */
async function recover(writes: BulkWrites, perSecond: number): Promise<number | undefined> {
  const startMs = performance.now();
  for (let elapsedMs = 0; elapsedMs <= recoveryMsMax; elapsedMs = Math.round(performance.now() - startMs)) {
    const results = await Promise.all(await writes.offer(perSecond, recoveredMs));
    if (results.every(({ outcome }) => outcome === "stored")) return elapsedMs;
  }
  return undefined;
}

function withOutcome(results: readonly BulkResult[], wanted: BulkResult["outcome"]): BulkResult[] {
  return results.filter(({ outcome }) => outcome === wanted);
}
