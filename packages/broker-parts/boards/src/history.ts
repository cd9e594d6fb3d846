import { Buffer } from "node:buffer";
import type { Board, BoardContent } from "./board.ts";

/** The earlier versions of one board, and the size of those of all boards. Members with different limits would diverge. */
const historyMax = { versions: 10, totalBytes: 4_194_304 } as const;

/** Returns the history of a board after an update. Renaming it or saving it unchanged adds no version. */
export function historyAfter({ history = [], ...replaced }: Board, next: BoardContent): readonly Board[] {
  const shown = ({ charts, layout }: BoardContent): string => JSON.stringify(layout ?? charts);
  return shown(replaced) === shown(next) ? history : [replaced, ...history].slice(0, historyMax.versions);
}

/** Evicts the versions that were replaced longest ago, until the others fit into the limit. */
export function withBoundedHistory(boards: readonly Board[]): Board[] {
  const versions = boards.flatMap(({ history = [], revision }) =>
    history.map((version, index) => ({ version, replacedBy: history[index - 1]?.revision ?? revision })),
  );
  const kept = new Set<Board>();
  let bytes = 0;
  for (const { version } of versions.sort((a, b) => b.replacedBy - a.replacedBy)) {
    bytes += Buffer.byteLength(JSON.stringify(version));
    if (bytes > historyMax.totalBytes) break;
    kept.add(version);
  }
  return boards.map(({ history: all = [], ...board }) => {
    const history = all.filter((version) => kept.has(version));
    return history.length === 0 ? board : { ...board, history };
  });
}
