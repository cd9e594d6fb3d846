import { randomUUID } from "node:crypto";
import { ChangeLog } from "@mon/store";

/** A place in a member's log of changes. */
export interface ChangeMark {
  /** Another one after each start, and after its store was opened again. */
  readonly logId: string;
  readonly change: number;
}

/** What has changed at a member since a mark. */
export interface Changes extends ChangeMark {
  /** Whether anything may have. */
  readonly isAll: boolean;
  /** Otherwise an instant of each stretch of time that has. */
  readonly timestampsMs: readonly number[];
}

const noMark: ChangeMark = { logId: "", change: 0 };
const logIds = new WeakMap<ChangeLog, string>();

/** What a member answers when it is asked for its changes. @param log - undefined when its store keeps none */
export function changesSince(log: ChangeLog | undefined, mark: ChangeMark): Changes {
  if (log === undefined) return { ...noMark, isAll: true, timestampsMs: [] };
  const logId = logIds.get(log) ?? randomUUID();
  logIds.set(log, logId);
  const timestampsMs = mark.logId === logId ? log.changedAfter(mark.change) : undefined;
  return { logId, change: log.last, isAll: timestampsMs === undefined, timestampsMs: timestampsMs ?? [] };
}

/** The changes of all members' stores in one log, so that results of queries over their union can be used again. */
export class ChangeMirror {
  readonly #log = new ChangeLog();
  #marks = new Map<string, ChangeMark>();
  #epoch = 0;

  /**
   * Asks all members that hold data.
   *
   * @returns a log with all that was acknowledged before the call; undefined when a member does not answer
   */
  async refresh(
    { epoch, nodeIds }: { readonly epoch: number; readonly nodeIds: readonly string[] },
    ask: (nodeId: string, mark: ChangeMark) => Promise<Changes>,
  ): Promise<ChangeLog | undefined> {
    const asked = nodeIds.map(async (nodeId) => await ask(nodeId, this.#marks.get(nodeId) ?? noMark));
    const answers = await Promise.all(asked).catch(() => undefined);
    if (answers === undefined) return undefined;
    // Data may have gone with a member.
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
