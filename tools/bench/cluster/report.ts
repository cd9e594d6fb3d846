import { ranged, twoDigits, whole } from "../figures.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import type { MigrationVisit } from "./migration.ts";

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
  return `${markdownTable(["reports", "p50 ms", "p99 ms", "loop delay p99.9 ms", "at most ms"], rows)}

Three brokers have ${visits[0]!.samples.toLocaleString("en")} packed samples in two copies. The fourth gets
${of(({ bytes }) => bytes / 1e6, whole)} MB in ${of(({ seconds }) => seconds)} s, ${of(({ bytes, seconds }) => bytes / seconds / 1e6)} MB/s; the default limit is 16 MiB/s a broker
(\`cluster.copyBytesPerSecondMax\`). The p99 of reports is ${ranged(p99, twoDigits)} times as high as before. 5,000 reports/s go to one broker, whose main
loop is measured. ${whole(visits.reduce((sum, { failed }) => sum + failed, 0))} reports had to be sent again.
`;
}
