import type { RoundCounts } from "../driver.ts";
import { type DatedRun, recordRun, tableOf } from "../recorded-runs.ts";

/** The totals of several rounds. */
export interface ChaosTotal extends RoundCounts {
  readonly operations: number;
  readonly keys: number;
  readonly illegal: number;
  readonly unknown: number;
  readonly snapshotInstalls: number;
  readonly diskRetries: number;
  readonly faults: Readonly<Record<string, number>>;
}

const sources = ["packages/raft/src", "packages/raft-level/src", "packages/raft-connect/src"];

/** Rounds of one command, on one commit. */
interface RaftRun extends DatedRun, ChaosTotal {
  readonly firstSeed: number;
  readonly network: string;
  readonly durationMs: number;
}

/** Records a run as the latest one. */
export function recordRaftRun(run: Omit<RaftRun, keyof DatedRun>): void {
  recordRun<RaftRun>("chaos-raft", sources, run, pageOf);
}

/** Renders the Markdown page. */
function pageOf(runs: readonly RaftRun[]): string {
  const rows = runs.map((run) => {
    const faults = Object.values(run.faults).reduce((sum, count) => sum + count, 0);
    const counts = [
      run.rounds,
      run.invalid,
      run.failures,
      run.operations,
      run.keys,
      run.illegal,
      run.unknown,
      faults,
    ];
    return [`${run.date}, ${run.commit}`, ...counts.map((count) => count.toLocaleString("en"))];
  });
  const head = [
    ...["commit", "rounds", "invalid", "failed", "operations", "histories", "illegal", "unknown", "faults"],
  ];
  return `# Raft under faults

\`npm run chaos -- raft --ledger\` records the latest run in [chaos-raft.json](chaos-raft.json), which has its seeds and faults by kind, and writes
this page. Clients use a key-value service on \`@mon/raft\`: three or five processes with disks and networks of their own.

${tableOf(head, rows)}
- **Histories**: what clients saw of each key. **Illegal**: not linearizable. **Unknown**: not searched to the end.
- **Failed**: a round with an illegal or unknown history, or with members that differ in the end. **Invalid**: too little load.
- **Faults**: SIGKILL, SIGSTOP, partitions in one or both directions, full disks, transfers of leadership, changes of membership, snapshots.

\`tools/test/chaos.e2e.test.ts\` checks that the run finds planted mistakes (\`--plant\`).
`;
}
