import { MatchType } from "@mon/proto";
import type { ReportLedger } from "../redis/report-ledger.ts";
import type { Brokers } from "./brokers.ts";
import { metricName } from "./workload.ts";

/** How long query results may remain partial after the cluster has settled, in milliseconds. */
const wholeWithinMs = 60_000;

/** The problems found in the brokers' query results. */
export interface AnswersVerdict {
  /** Acknowledged reports that are missing from a result that claims to be complete. */
  readonly lost: readonly string[];
  readonly doubled: readonly string[];
  /** Results that were still marked as partial at the deadline, with what they lack. */
  readonly partial: readonly string[];
  /** Differences between the complete results of two brokers. */
  readonly differences: readonly string[];
}

/**
 * Compares each broker's query result with the ledger and with the other results.
 *
 * @throws if a broker does not respond
 */
export async function judgeAnswers(
  brokers: Brokers,
  nodeIds: readonly string[],
  ledger: ReportLedger,
  startMs: number,
): Promise<AnswersVerdict> {
  const lost: string[] = [];
  const doubled: string[] = [];
  const partial: string[] = [];
  const whole = new Map<string, Answer>();
  for (const nodeId of nodeIds) {
    // The brokers share one machine. Asking all at once would bring each query closer to its timeout.
    const answer = await readWhole(brokers, nodeId, startMs);
    const verdicts = ledger.hostIds.map((hostId) =>
      ledger.judge(hostId, answer.byHost.get(hostId) ?? new Map()),
    );
    const lacking = verdicts.flatMap((verdict) => verdict.lost.map((text) => `${nodeId}: ${text}`));
    doubled.push(...verdicts.flatMap((verdict) => verdict.doubled.map((text) => `${nodeId}: ${text}`)));
    if (answer.missing.length > 0) {
      partial.push(`${nodeId} lacks ${lacking.length}, and says so: ${answer.missing.join("; ")}`);
    } else {
      lost.push(...lacking);
      whole.set(nodeId, answer);
    }
  }
  const [first, ...others] = whole;
  const differences = others.flatMap(([nodeId, answer]) => {
    const difference = differenceOf(first![1], answer);
    return difference === undefined ? [] : `${first![0]} and ${nodeId} answer differently: ${difference}`;
  });
  return { lost, doubled, partial, differences };
}

/** The query result of one broker. */
interface Answer {
  /** Values by host and timestamp. */
  readonly byHost: ReadonlyMap<string, ReadonlyMap<number, readonly number[]>>;
  /** What the broker reports as missing. */
  readonly missing: readonly string[];
}

/**
 * Reads all reports from one broker, and retries for a while if the result is marked as partial, which is allowed temporarily.
 */
async function readWhole(brokers: Brokers, nodeId: string, startMs: number): Promise<Answer> {
  const fromMs = performance.now();
  while (true) {
    const answer = await readAll(brokers, nodeId, startMs);
    if (answer.missing.length === 0 || performance.now() - fromMs > wholeWithinMs) return answer;
  }
}

/** Reads all reports from one broker. A query reads its hosts sequentially, so several concurrent queries are faster. */
async function readAll(brokers: Brokers, nodeId: string, startMs: number): Promise<Answer> {
  const byHost = new Map<string, Map<number, number[]>>();
  const missing = new Set<string>();
  const read = async (lastDigits: string): Promise<void> => {
    let isWhole = false;
    const request = {
      name: metricName,
      matchers: [{ label: "__host__", type: MatchType.REGEXP, value: `.*[${lastDigits}]` }],
      startMs: BigInt(startMs),
      endMs: BigInt(Date.now() + 600_000),
    };
    for await (const { series, summary } of brokers.running.get(nodeId)!.query.queryRange(request)) {
      for (const { series: about, baseMs, offsetsMs, values } of series) {
        const found = byHost.get(about!.hostId) ?? new Map<number, number[]>();
        byHost.set(about!.hostId, found);
        for (const [i, offsetMs] of offsetsMs.entries()) {
          const atMs = Number(baseMs) + offsetMs;
          found.set(atMs, [...(found.get(atMs) ?? []), values[i]!]);
        }
      }
      isWhole ||= summary !== undefined;
      for (const text of summary?.missing ?? []) missing.add(text);
    }
    if (!isWhole) throw new Error(`the answer of ${nodeId} is partial`);
  };
  await Promise.all(["01", "23", "45", "67", "89"].map(read));
  return { byHost, missing: [...missing] };
}

/** Describes the first difference between two results, or returns undefined. */
function differenceOf(one: Answer, other: Answer): string | undefined {
  for (const hostId of new Set([...one.byHost.keys(), ...other.byHost.keys()])) {
    const values = one.byHost.get(hostId) ?? new Map<number, readonly number[]>();
    const others = other.byHost.get(hostId) ?? new Map<number, readonly number[]>();
    for (const timestampMs of new Set([...values.keys(), ...others.keys()])) {
      const [here, there] = [values, others].map((each) => each.get(timestampMs)?.join(", ") ?? "nothing");
      if (here !== there) return `${hostId}@${timestampMs}: ${here}, ${there}`;
    }
  }
  return undefined;
}
