import { existsSync, readFileSync, rmSync } from "node:fs";
import { Consensus } from "@mon/cluster-node";
import type { ScalingCommand } from "@mon/hostmgr/scaling";
import type { CallOptions } from "@mon/raft";

/**
 * Preloaded into brokers: kills the leader at the point named in the file `DEATH_FILE`, and deletes the file so that it happens
 * once. `before left` means that a scaling action has done the work for the state `left` but has not committed it. `after left`
 * means that the state is committed and nothing further has been done.
 */
const file = process.env.DEATH_FILE!;
/** The fixed number of the scaling state machine in the Raft log. */
const scalingNumber = 2;
const part = Consensus.prototype.part;

Consensus.prototype.part = function (this: Consensus, wanted: { readonly number: number }) {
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
