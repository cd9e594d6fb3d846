import type { RedisLayout } from "@mon/redis-store/internal";
import type { RoundCounts } from "../driver.ts";
import { type DatedRun, datesOf, recordRun, tableOf } from "../recorded-runs.ts";

/** The totals of the rounds of one scenario. */
export interface RedisTotal extends RoundCounts {
  readonly acknowledged: number;
  readonly verified: number;
  readonly lost: number;
  readonly doubled: number;
  /** The seed and the failure of each failed round. */
  readonly reasons: readonly string[];
  readonly reads: number;
  readonly rateMin: number;
  readonly stallMsMax: number;
  readonly faults: Readonly<Record<string, number>>;
}

const sources = [
  "packages/broker-parts/store-node/src",
  "packages/broker-parts/migration/src",
  "packages/redis-store/src",
  "packages/store/src",
  "packages/support/store-engine/src",
  "tools/chaos/redis",
];

/** Rounds of one command, on one commit. */
interface RedisRun extends DatedRun {
  readonly redis: string;
  readonly layout: RedisLayout;
  readonly firstSeed: number;
  readonly calmMs: number;
  readonly scenarios: Readonly<Record<string, RedisTotal>>;
}

/** Records a run as the latest one. */
export function recordRedisRun(run: Omit<RedisRun, keyof DatedRun>): void {
  recordRun<RedisRun>("chaos-redis", sources, run, pageOf);
}

/** What happens in each scenario. */
const faults: Readonly<Record<string, string>> = {
  "sentinel-kill": "SIGKILL of a primary, which returns empty",
  "sentinel-pause": "SIGSTOP of a primary",
  "cluster-kill": "SIGKILL of a primary",
  "cluster-pause": "SIGSTOP of a primary",
  "cluster-slots": "slots in use are moved key by key",
  "cluster-reshard": "a tenth of the slots moves there and back",
  "cluster-flush": "a failover loses a segment whose journal still exists",
  empty: "the only server is killed and starts empty",
  memory: "the server is full for a time",
  packing: "packing processes are killed at every step",
  "paused-writer": "SIGSTOP of a second writer until its journal is adopted",
  manifest: "the manifest is deleted",
  upgrade: "processes that move the layout of 0.5.0 are killed",
  migration: "a broker that moves its LevelDB to Redis is killed",
};

/** The totals of each scenario in the runs of one layout. */
function layoutTable(all: readonly RedisRun[], wanted: RedisLayout): string {
  const runs = all.filter(({ layout }) => layout === wanted);
  const names = [...new Set(runs.flatMap(({ scenarios }) => Object.keys(scenarios)))];
  const rows = names.map((name) => {
    const totals = runs.flatMap(({ scenarios }) => scenarios[name] ?? []);
    const sum = (of: (total: RedisTotal) => number): string =>
      totals.reduce((all, total) => all + of(total), 0).toLocaleString("en");
    return [
      name in faults ? `${name}: ${faults[name]}` : name,
      datesOf(runs.filter(({ scenarios }) => name in scenarios)),
      sum(({ rounds }) => rounds),
      sum(({ invalid }) => invalid),
      sum(({ failures }) => failures),
      sum(({ acknowledged }) => acknowledged),
      sum(({ reads }) => reads),
      sum(({ lost }) => lost),
      sum(({ doubled }) => doubled),
      (Math.max(...totals.map(({ stallMsMax }) => stallMsMax)) / 1_000).toFixed(1),
    ];
  });
  const head = [
    "scenario",
    "date",
    "rounds",
    "invalid",
    "failed",
    "acknowledged",
    "reads judged",
    "lost",
    "doubled",
    "longest stall, s",
  ];
  return tableOf(head, rows);
}

/** Renders the Markdown page. */
function pageOf(runs: readonly RedisRun[]): string {
  const versions = [...new Set(runs.map(({ redis }) => redis))].join(", ");
  return `# Redis under faults

\`npm run chaos -- redis --ledger\` records the latest run in [chaos-redis.json](chaos-redis.json), which has its commit and seeds, and writes this page.
96 hosts report through \`@mon/redis-store\` to Redis ${versions} with an append-only file while a fault happens. What was acknowledged is compared with
the writer's own list, during and after it.

## Packed layout

${layoutTable(runs, "packed")}
## Plain layout

These runs have \`--layout plain\`.

${layoutTable(runs, "plain")}
- **Invalid**: fewer than 50 reports a second were acknowledged.
- **Longest stall**: the longest time in which no host had a report acknowledged. A primary counts as dead after a second.

\`tools/test/redis-chaos.e2e.test.ts\` checks that the run finds one lost or doubled report in 200 (\`--plant\`).
`;
}
