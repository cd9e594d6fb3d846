import { ranged, twoDigits, whole } from "../figures.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import type { MigrationVisit } from "./migration.ts";
import type { SlowPeerPair } from "./slow-peer.ts";

/** Results of a scope, by its name. */
export type ByScope<Result> = ReadonlyMap<string, Result>;

export function slowPeerSection(scopes: ByScope<readonly SlowPeerPair[]>): string {
  const rows = [...scopes].map(([scope, pairs]) => [
    scope,
    ranged(spread(pairs.map(({ calm }) => calm.p99Ms)), twoDigits),
    ranged(spread(pairs.map(({ slow }) => slow.p99Ms)), twoDigits),
    ranged(spread(pairs.map(({ calm, slow }) => slow.p99Ms / calm.p99Ms)), twoDigits),
    whole(pairs.reduce((sum, { failed }) => sum + failed, 0)),
  ]);
  return `## One broker stalls

${markdownTable(["data", "p99 ms, all running", "p99 ms, one is stopped", "ratio", "failed"], rows)}

One of three brokers is paused with SIGSTOP for 5 s out of every 10. Another one receives all reports at a fixed rate. The latency is that of
the hosts that the paused broker does not own.
`;
}

export function migrationSection(visits: readonly MigrationVisit[]): string {
  const of = (pick: (visit: MigrationVisit) => number, format = twoDigits): string =>
    ranged(spread(visits.map(pick)), format);
  const rows = [0, 1].map((at) => [
    at === 0 ? "before" : "while data is copied",
    of(({ latency }) => latency[at]!.p50Ms),
    of(({ latency }) => latency[at]!.p99Ms),
    of(({ delay }) => delay[at]!.p999Ms),
    of(({ delay }) => delay[at]!.maxMs),
  ]);
  const p99 = spread(visits.map(({ latency: [before, meanwhile] }) => meanwhile.p99Ms / before.p99Ms));
  return `## A fourth broker joins

${markdownTable(["reports", "p50 ms", "p99 ms", "loop delay p99.9 ms", "at most ms"], rows)}

Three brokers have ${visits[0]!.samples.toLocaleString("en")} packed samples in two copies. The fourth gets
${of(({ bytes }) => bytes / 1e6, whole)} MB in ${of(({ seconds }) => seconds)} s, ${of(({ bytes, seconds }) => bytes / seconds / 1e6)} MB/s; the default limit is 16 MiB/s a broker
(\`cluster.copyBytesPerSecondMax\`). The p99 of reports is ${ranged(p99, twoDigits)} times as high as before. 5,000 reports/s go to one broker, whose main
loop is measured. ${whole(visits.reduce((sum, { failed }) => sum + failed, 0))} reports had to be sent again.
`;
}
