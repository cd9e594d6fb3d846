import { appendRun, type DatedRun, tableOf } from "../recorded-runs.ts";
import type { ChaosTotal } from "./main.ts";

const sources = ["packages/raft/src", "packages/raft-level/src", "packages/raft-connect/src"];

/** Rounds of one command, on one commit. */
interface RaftRun extends DatedRun, ChaosTotal {
  readonly firstSeed: number;
  readonly network: string;
  readonly durationMs: number;
}

/** Appends a run to the recorded results. */
export function appendRaftRun(run: Omit<RaftRun, keyof DatedRun>): void {
  appendRun<RaftRun>("chaos-raft", sources, run, pageOf);
}

/** Renders the Markdown page of all runs, with one row for each commit, newest first. */
function pageOf(runs: readonly RaftRun[]): string {
  const byCommit = Map.groupBy(runs.toReversed(), ({ commit }) => commit);
  const groups: (readonly [string, readonly RaftRun[]])[] = [...byCommit, ["all", runs]];
  const rows = groups.map(([commit, own]) => {
    const sum = (of: (run: RaftRun) => number): string =>
      own.reduce((all, run) => all + of(run), 0).toLocaleString("en");
    return [
      commit === "all" ? commit : `${own[0]!.date}, ${commit}`,
      ...[sum(({ rounds }) => rounds), sum(({ invalid }) => invalid), sum(({ failures }) => failures)],
      ...[sum(({ operations }) => operations), sum(({ keys }) => keys), sum(({ illegal }) => illegal)],
      ...[
        sum(({ unknown }) => unknown),
        sum(({ faults }) => Object.values(faults).reduce((a, b) => a + b, 0)),
      ],
    ];
  });
  const head = [
    ...["commit", "rounds", "invalid", "failed", "operations", "histories", "illegal", "unknown", "faults"],
  ];
  return `# Raft under faults

\`npm run chaos -- raft --ledger\` adds a run to [chaos-raft.json](chaos-raft.json), which has its seeds and faults by kind, and writes
this page. Clients use a key-value service on \`@mon/raft\`: three or five processes with disks and networks of their own.

${tableOf(head, rows)}
- **Histories**: what clients saw of each key. **Illegal**: not linearizable. **Unknown**: not searched to the end.
- **Failed**: a round with an illegal or unknown history, or with members that differ in the end. **Invalid**: too little load.
- **Faults**: SIGKILL, SIGSTOP, partitions in one or both directions, full disks, transfers of leadership, changes of membership, snapshots.

\`tools/test/chaos.e2e.test.ts\` checks that the run finds planted mistakes (\`--plant\`).
`;
}
