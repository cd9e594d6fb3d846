import { randomUUID } from "node:crypto";
import { ChangeLog } from "@mon/store/internal";

/** A position in a member's change log. */
export interface ChangeMark {
  /** Identifies the log. It changes when the member restarts or reopens its store. */
  readonly logId: string;
  readonly change: number;
}

/** What has changed at a member since a mark. */
export interface Changes extends ChangeMark {
  /** Whether any data may have changed. */
  readonly isAll: boolean;
  /** If not `isAll`, one timestamp in each time range that has changed. */
  readonly timestampsMs: readonly number[];
}

const noMark: ChangeMark = { logId: "", change: 0 };
const logIds = new WeakMap<ChangeLog, string>();

/** Returns the {@link ChangeMark.logId} of a log. */
export function logIdOf(log: ChangeLog): string {
  const logId = logIds.get(log) ?? randomUUID();
  logIds.set(log, logId);
  return logId;
}

/** Returns a member's changes since a mark. @param log - undefined if its store keeps no change log */
export function changesSince(log: ChangeLog | undefined, mark: ChangeMark): Changes {
  if (log === undefined) return { ...noMark, isAll: true, timestampsMs: [] };
  const logId = logIdOf(log);
  const timestampsMs = mark.logId === logId ? log.changedAfter(mark.change) : undefined;
  return { logId, change: log.last, isAll: timestampsMs === undefined, timestampsMs: timestampsMs ?? [] };
}

/** Combines the change logs of all members into one, so that cached results of cluster queries can be validated. */
export class ChangeMirror {
  readonly #log = new ChangeLog();
  #marks = new Map<string, ChangeMark>();
  #epoch = 0;

  /**
   * Fetches the changes of all members that hold data.
   *
   * @returns a log of all writes that were acknowledged before the call, or undefined if a member does not respond
   */
  async refresh(
    { epoch, nodeIds }: { readonly epoch: number; readonly nodeIds: readonly string[] },
    ask: (nodeId: string, mark: ChangeMark) => Promise<Changes>,
  ): Promise<ChangeLog | undefined> {
    const asked = nodeIds.map(async (nodeId) => await ask(nodeId, this.#marks.get(nodeId) ?? noMark));
    const answers = await Promise.all(asked).catch(() => undefined);
    if (answers === undefined) return undefined;
    // After a ring change everything counts as changed, because data may have been lost with a member.
    const isOtherRing = epoch !== this.#epoch || nodeIds.length !== this.#marks.size;
    if (isOtherRing || answers.some(({ isAll }) => isAll)) this.#log.noteAll();
    else
      this.#log.note(
        answers.flatMap(({ timestampsMs }) => timestampsMs.map((timestampMs) => ({ timestampMs }))),
      );
    this.#epoch = epoch;
    this.#marks = new Map(answers.map(({ logId, change }, i) => [nodeIds[i]!, { logId, change }]));
    return this.#log;
  }
}
