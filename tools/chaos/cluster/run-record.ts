import type { RoundCounts } from "../driver.ts";
import { type DatedRun, datesOf, recordRun, tableOf } from "../recorded-runs.ts";

/** The totals of the rounds of one scenario in one setting. */
export interface ClusterTotal extends RoundCounts {
  readonly acknowledged: number;
  readonly lost: number;
  readonly doubled: number;
  /** The number of query results that were still marked as partial after the cluster had settled. */
  readonly partial: number;
  /** The seed and the failure of each failed round. */
  readonly reasons: readonly string[];
  /** For each round, the longest time without an acknowledgement. */
  readonly stallsMs: readonly number[];
  /** For each fault, the time until every host could report again. */
  readonly writableMs: readonly number[];
  /** For each round, the time during which agents had late reports. It is absent in runs without agents. */
  readonly unansweredMs?: readonly number[];
  /** For each round, the fraction of reports that had to be sent again. */
  readonly errorParts: readonly number[];
}

const sources = [
  "packages/broker-parts/replication/src",
  "packages/broker-parts/cluster/src",
  "packages/broker-parts/cluster-node/src",
  "packages/broker-parts/store-node/src",
  "packages/broker-parts/server/src",
  "packages/broker-parts/query-node/src",
  "packages/level-store/src",
  "packages/support/store-engine/src",
  "packages/redis-store/src",
];

/** Rounds of one command, on one commit. */
interface ClusterRun extends DatedRun {
  readonly firstSeed: number;
  readonly calmMs: number;
  /** By setting and scenario. */
  readonly scenarios: Readonly<Record<string, ClusterTotal>>;
}

/** Records a run as the latest one. */
export function recordClusterRun(run: Omit<ClusterRun, keyof DatedRun>): void {
  recordRun<ClusterRun>("chaos-cluster", sources, run, pageOf);
}

/** What happens in each scenario. */
const faults: Readonly<Record<string, string>> = {
  clock: "a clock is an hour wrong",
  "first-disk": "the first broker of the list loses its disk",
  "freeze-leader": "SIGSTOP for 10 s",
  "full-disk": "a disk is full for 12 s",
  grow: "two brokers join and leave in turn",
  "join-two": "two brokers join at once",
  "kill-leader": "SIGKILL; restarted after it counts as down",
  "kill-moving-leader": "SIGKILL while data moves",
  "kill-owner": "SIGKILL; restarted after it counts as down",
  "kill-source": "SIGKILL while data moves",
  "kill-target": "SIGKILL while data moves to it",
  "many-reports": "another broker leads while 100,000 reports are sent",
  metadata: "the leader fails while clients change tokens",
  partition: "one broker is cut off for 15 s",
  "partition-total": "all links are cut for 45 s",
  "partition-one-way": "the same, in one direction",
  pause: "SIGSTOP for 5 s",
  "pause-long": "SIGSTOP for 30 s",
  "removed-back": "a removed broker returns",
  "replace-disk": "a broker loses its disk",
  restart: "all are killed at once",
  roll: "restarted in turn",
  "start-in-order": "all are killed, and started one by one",
  "two-dead": "two of three are dead for 30 s",
};

/** Returns the table row for a name such as `level-2, kill-leader`: the scenario, and a suffix if its brokers share a Redis. */
function rowOf(name: string): string {
  const [setting, scenario] = name.split(", ");
  if (setting === "level-mixed") return "with one broker of the last release: several scenarios";
  return `${scenario}${setting!.startsWith("redis") ? ", Redis" : ""}`;
}

/** Renders the Markdown page. */
function pageOf(runs: readonly ClusterRun[]): string {
  const totalsByRow = Map.groupBy(
    runs.flatMap(({ scenarios }) => Object.entries(scenarios)),
    ([name]) => rowOf(name),
  );
  const rows = [...totalsByRow]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, entries]) => {
      const totals = entries.map(([, total]) => total);
      const sum = (of: (total: ClusterTotal) => number): string =>
        totals.reduce((all, total) => all + of(total), 0).toLocaleString("en");
      const most = (values: readonly number[]): number | undefined =>
        values.length === 0 ? undefined : Math.max(...values);
      return [
        name in faults ? `${name}: ${faults[name]}` : name,
        datesOf(runs.filter(({ scenarios }) => Object.keys(scenarios).some((each) => rowOf(each) === name))),
        ...[sum(({ rounds }) => rounds), sum(({ failures }) => failures)],
        ...[sum(({ acknowledged }) => acknowledged), sum(({ lost, doubled }) => lost + doubled)],
        seconds(most(totals.flatMap((total) => total.writableMs))),
        percent(most(totals.flatMap((total) => total.errorParts))),
      ];
    });
  const head = [
    ...["scenario", "date", "rounds", "failed", "acknowledged", "lost or doubled"],
    ...["writable again, s", "sent again, %"],
  ];
  return `# Clusters under faults

\`npm run chaos -- cluster --write\` records the latest run in [chaos-cluster.json](chaos-cluster.json), which has all figures by setting, commit
and seed, and writes this page. Agents report 48 hosts to three or four real brokers while a fault happens. Afterwards every broker must
return all acknowledged reports, each once and unchanged, and nothing else, and all must have the same state. Otherwise the round failed.

${tableOf(head, rows)}
Brokers have embedded stores, or share a Redis. The last two columns have the worst round: the time until every host had a new report
acknowledged, and the share of reports that were sent more than once.

In the \`impaired\` scenarios a broker keeps running with a disk that hangs, takes 1 s for each sync or returns \`EIO\`; with 5 % of a core;
with the delays of 30 % packet loss; or with a link that works in one direction. From 15 s after the fault, or 30 s for starvation and packet
loss, no write or query through another broker may fail. Their p99 may be twice that with the same broker dead, plus 250 ms.

In \`overload\`, each broker runs for a quarter of the time, and senders offer twice the measured capacity for 30 s. The brokers must store 70 %
of that capacity, refuse the rest quickly, exclude no member, keep their leader, and recover within 30 s. The capacity is measured by doubling
the requests in flight until the throughput stops rising. Other work on the machine distorts the comparison.

\`tools/test/cluster-chaos.e2e.test.ts\` checks that the run finds one lost report in 100,000 (\`--plant\`).
`;
}

function percent(part: number | undefined): string {
  return part === undefined ? "–" : (100 * part).toFixed(1);
}

function seconds(ms: number | undefined): string {
  return ms === undefined ? "–" : (ms / 1_000).toFixed(1);
}
