import type { TargetReport } from "@mon/client";
import { isSecretParameter, redactedText, redactedUrl } from "@mon/http-client/internal";
import { sortedLabels } from "@mon/prometheus-config";
import { type ScrapeTarget, TargetState } from "@mon/proto";
import type { Discovered } from "./job-targets.ts";
import type { TargetStatus } from "./scrape-loop.ts";
import { storedLabels } from "./series-labels.ts";
import type { TargetSnapshot } from "./target-manager.ts";

type TargetMessage = Partial<Omit<ScrapeTarget, "$typeName" | "$unknown">>;

/** Identifies a report. */
export interface ReportHeader {
  readonly hostId: string;
  readonly agentId: string;
  readonly scrapeGroup?: string;
  readonly scrapesAll?: boolean;
  readonly reportedAtMs: bigint;
}

/** The size of all targets, and the part of it in which they also have their discovered labels. A broker accepts 8 MiB. */
const bytesMax = { all: 6 * 1_048_576, detailed: 2 * 1_048_576 } as const;
/** With at least `labelBytes` for each label, a part also stays below a broker's limit on the elements of a message. */
const partBytesMax = 96 * 1_024;
const labelBytes = 12;
const targetBytes = 48;
const droppedPerJobMax = 100;
const problemsMax = 20;
const textLengthMax = 1_000;

/** Converts a snapshot to the parts of a report. If it is too large, the targets that are down have priority. */
export function targetReport(snapshot: TargetSnapshot, header: ReportHeader): TargetReport[] {
  const activeByJob = Map.groupBy(snapshot.active, ({ target }) => target.jobName);
  const droppedByJob = new Map(
    snapshot.jobs.map(({ job, dropped }) => [job.settings.jobName, dropped.length]),
  );
  const jobs = Array.from(new Set([...droppedByJob.keys(), ...activeByJob.keys()]), (name) => ({
    name,
    activeTargets: activeByJob.get(name)?.length ?? 0,
    droppedTargets: droppedByJob.get(name) ?? 0,
  }));
  const problems = snapshot.problems.slice(0, problemsMax).map(shortened);
  const parts: TargetMessage[][] = [[]];
  let bytes = 0;
  for (const [target, discovered, url] of targetsOf(snapshot)) {
    if (bytes < bytesMax.detailed) target.discoveredLabels = shownLabels(discovered?.() ?? [], url);
    else if (target.state === TargetState.DROPPED) break;
    bytes += sizeOf(target);
    if (bytes > bytesMax.all) break;
    if (bytes > parts.length * partBytesMax) parts.push([]);
    parts.at(-1)!.push(target);
  }
  return parts.map((targets, i) => ({ ...header, ...(i === 0 && { jobs, problems }), targets }));
}

function* targetsOf({
  active,
  jobs,
}: TargetSnapshot): Generator<[TargetMessage, Discovered | undefined, URL?]> {
  const errorOf = ({ last, rejection }: TargetStatus): string => last?.failure ?? rejection?.message ?? "";
  const downFirst = active.toSorted((a, b) => Number(errorOf(a) === "") - Number(errorOf(b) === ""));
  for (const status of downFirst) {
    const { target, last, rejection, sharedId = "" } = status;
    const { jobName, url, intervalMs, timeoutMs } = target;
    const outcome = last && {
      state: last.failure === undefined && !rejection?.isTotal ? TargetState.UP : TargetState.DOWN,
      lastError: shortened(errorOf(status)),
      scrapedAtMs: BigInt(last.startedAtMs),
      durationMs: last.durationSeconds * 1_000,
    };
    yield [
      {
        job: jobName,
        url: redactedUrl(url),
        labels: shownLabels(Object.entries(storedLabels(target))),
        intervalMs,
        timeoutMs,
        sharedId,
        ...outcome,
      },
      target.discovered,
      url,
    ];
  }
  for (const { job, dropped } of jobs)
    for (const discovered of dropped.slice(0, job.droppedMax || droppedPerJobMax))
      yield [{ job: job.settings.jobName, state: TargetState.DROPPED }, discovered];
}

/** Sorts and shortens labels, and hides the same secrets as {@link redactedUrl}, also in the labels that they were copied from. */
function shownLabels(labels: Iterable<[string, string]>, url?: URL): Record<string, string> {
  const parameters = url?.search ? [...url.searchParams] : [];
  const secrets = parameters.flatMap(([name, value]) => (isSecretParameter(name) ? value : []));
  const isSecret = (name: string, value: string): boolean =>
    name.startsWith("__") &&
    (secrets.includes(value) || isSecretParameter(/_param_(.*)/.exec(name)?.[1] ?? ""));
  return Object.fromEntries(
    sortedLabels(labels).map(([name, value]) => [name, isSecret(name, value) ? "xxxxx" : shortened(value)]),
  );
}

/** Hides passwords first, because the cut could remove the `@` that marks one. */
function shortened(text: string): string {
  return redactedText(text.slice(0, 4 * textLengthMax))
    .slice(0, textLengthMax)
    .toWellFormed();
}

function sizeOf({
  job,
  url,
  lastError,
  sharedId,
  labels = {},
  discoveredLabels = {},
}: TargetMessage): number {
  const pairs = [...Object.entries(labels), ...Object.entries(discoveredLabels)];
  return (
    targetBytes +
    pairs.length * labelBytes +
    Buffer.byteLength([job, url, lastError, sharedId, ...pairs].join(""))
  );
}
