import { existsSync } from "node:fs";
import { RaftError } from "@mon/raft";
import type { Logger } from "@mon/runtime";
import type { LocalLog } from "./local-log.ts";
import type { Addition, Collection, SharedLog } from "./part.ts";
import { setAside } from "./part-file.ts";
import { sharedParts } from "./parts.ts";

interface AdoptionDeps {
  readonly nodeId: string;
  readonly local: LocalLog;
  readonly log: SharedLog;
  readonly now: () => number;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/**
 * Adds the state from the time when this broker was standalone to its cluster. Only missing items are added, so the call can be repeated
 * after a crash. Each adopted file is then renamed, so that an item that is deleted later does not return.
 *
 * @throws {RaftError} if the cluster does not commit; any error about an essential file. Other files that fail stay for `monctl adopt`.
 */
export async function adoptOwnFiles(occasion: "forming" | "joining", deps: AdoptionDeps): Promise<void> {
  const { nodeId, local, log, now, logger } = deps;
  for (const part of sharedParts.filter(({ onJoin }) => occasion === "forming" || onJoin === "adopt")) {
    const file = local.pathOf(part.file.name);
    if (file === undefined || !existsSync(file)) continue;
    const target = log.open(part);
    await target.catchUp();
    try {
      const { state } = local.open(part);
      const additions = additionsOf(part.collections, { nodeId, state }, target.state, now());
      for (const { command } of additions) await target.propose(command);
      if (part.file.essential === undefined && existsSync(file)) setAside(file, "adopted");
      logger.info(
        { file, items: additions.flatMap(({ items }) => items).length },
        "the cluster has adopted a file",
      );
    } catch (error) {
      if (error instanceof RaftError || part.file.essential !== undefined) throw error;
      logger.warn({ file, err: error }, "the cluster could not adopt a file");
    }
  }
}

/** Returns the commands that add the items of one state that another lacks. */
export function additionsOf<State, Command>(
  collections: readonly Collection<State, Command>[],
  origin: { readonly nodeId: string; readonly state: State },
  target: State,
  nowMs: number,
): Addition<Command>[] {
  return collections.flatMap((collection) => {
    const saved = collection.save(origin.state, nowMs);
    return saved === undefined ? [] : [...collection.additions(saved, target, { nowMs, origin })];
  });
}
