import { existsSync, readFileSync, rmSync } from "node:fs";
import { ClusterNode } from "@mon/cluster-node/member";
import type { ScalingCommand } from "@mon/hostmgr/scaling";
import type { CallOptions } from "@mon/raft";

/**
 * Loaded before brokers, it kills the one that leads at the moment that is written in the file `DEATH_FILE`: `before left`, when all
 * is done for an action to come to that state and it is not known yet, or `after left`, when all know it and nothing more is done. Once:
 * the file is gone then.
 */
const file = process.env.DEATH_FILE!;
/** The number of the part in the log, which never changes. */
const scalingNumber = 2;
const part = ClusterNode.prototype.part;

ClusterNode.prototype.part = function (this: ClusterNode, wanted: { readonly number: number }) {
  const agreed = part.call(this, wanted as never);
  if (wanted.number !== scalingNumber) return agreed;
  const propose = async (command: ScalingCommand, options: CallOptions): Promise<void> => {
    const state = stateIn(command);
    dieAt(`before ${state}`);
    await agreed.propose(command as never, options);
    dieAt(`after ${state}`);
  };
  return Object.create(agreed, { propose: { value: propose } });
} as typeof part;

function stateIn(command: ScalingCommand): string | undefined {
  if (command.kind === "decide") return command.actions[0]?.state;
  return command.kind === "advance" ? command.action.state : undefined;
}

function dieAt(moment: string): void {
  if (!existsSync(file) || readFileSync(file, "utf8") !== moment) return;
  rmSync(file);
  process.kill(process.pid, "SIGKILL");
}
