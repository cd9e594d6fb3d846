import { setTimeout as delay } from "node:timers/promises";
import { type ClusterMember, MemberState, PeerHealth } from "@mon/proto";
import type { Broker } from "./broker.ts";
import { confirmed } from "./confirm.ts";
import type { Context } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { enumWord } from "./json.ts";
import { isAlive, isDead, lossOf, nextRemovalStep, type RemovalSituation } from "./removal-step.ts";
import { signerWarning } from "./signer-warning.ts";
import { printable } from "./text.ts";

/** The options of a removal. */
export interface RemovalOptions {
  /** Whether to wait until the broker is no longer a member. If false, the command returns at the first step that has to wait. */
  readonly wait: boolean;
  /** Whether to skip the confirmation when the broker has the only copy of some data, or of the CA's key. */
  readonly yes: boolean;
  /** Whether the broker only gives up its share, and will rejoin with a new disk. */
  readonly mayReturn?: boolean;
}

/** The result of a removal, which may be unfinished. */
export interface Removal {
  /** `removed`, `replaced` when it has already joined with its new disk, or the state of the member. */
  readonly state: string;
  /** Whether the broker responded while it had a share, in which case its process may still be running. */
  readonly wasAlive: boolean;
}

/** The dependencies of {@link runRemoval}. */
export interface RemovalDeps {
  /** The broker to send requests to. If possible, it is not the one being removed. */
  readonly broker: Pick<Broker, "call"> & {
    readonly admin: Pick<Broker["admin"], "listMembers" | "getRing" | "getRaftStatus" | "leave" | "remove">;
  };
  /** Asks the operator whether reports may be lost. */
  readonly confirm: (loss: string) => Promise<boolean>;
  readonly onWait: (reason: string) => void;
  /** Called when the removal begins to wait for other brokers that are dead, and when these change. */
  readonly onBlocked: (nodeIds: readonly string[]) => void;
  readonly pause: (delayMs: number) => Promise<void>;
}

/** The poll interval, and how many consecutive failures are tolerated. Calls fail for a while if the leader is being removed. */
const pollMs = 500;
const failuresMax = 60;

/** Runs {@link runRemoval} for a command. */
export async function removeBroker(
  context: Context,
  nodeId: string,
  options: RemovalOptions,
): Promise<Removal> {
  const { output, stop, now } = context;
  const { broker, close } = await brokerBeside(context, nodeId);
  try {
    const warning = await signerWarning(broker, nodeId);
    if (warning !== undefined) {
      // A broker that only gets a new disk usually keeps its configuration files.
      if (options.yes || options.mayReturn) output.note(warning);
      else if (!(await confirmed(context, warning, `remove ${nodeId}?`)))
        throw new MonctlError("MONCTL_CONFLICT", `${nodeId} was not removed`);
    }
    return await runRemoval(nodeId, options, {
      broker,
      confirm: (loss) => confirmed(context, loss, `remove ${nodeId}?`),
      onWait: (reason) => output.progress(`${nodeId}: ${reason}`, now()),
      onBlocked: (nodeIds) => {
        output.endProgress();
        for (const id of nodeIds.map(printable))
          output.note(
            `${id} does not answer, and may hold up this command: start it, or run ` +
              `monctl cluster replace ${id} or monctl cluster remove ${id} in another terminal`,
          );
      },
      pause: (delayMs) => delay(delayMs, undefined, { signal: stop }),
    });
  } finally {
    output.endProgress();
    close();
  }
}

/**
 * Removes a broker from its cluster, in any state. A running broker hands over its leadership, its share and its vote. A dead one
 * is removed from the ring, and the others copy its data from each other. An interrupted removal is resumed.
 *
 * @throws {MonctlError} MONCTL_NOT_FOUND for a broker that never was a member, MONCTL_CONFLICT when the cluster or the user refuses
 */
export async function runRemoval(
  nodeId: string,
  { wait, yes, mayReturn = false }: RemovalOptions,
  deps: RemovalDeps,
): Promise<Removal> {
  const { broker, pause } = deps;
  let isConfirmed = yes;
  let first: ClusterMember | undefined;
  let requested: string | undefined;
  let blocked = "";
  let wasAlive = false;
  let failures = 0;
  for (;;) {
    const cluster = await readCluster(deps, first === undefined ? 0 : failuresMax);
    const { members, removed } = cluster.members;
    const member = members.find(({ facts }) => facts?.nodeId === nodeId);
    if (member === undefined) {
      if (first === undefined && !removed.some((each) => each.nodeId === nodeId))
        throw new MonctlError("MONCTL_NOT_FOUND", `${nodeId} is not a member of the cluster`);
      return { state: "removed", wasAlive };
    }
    first ??= member;
    // A new incarnation means that the broker has already rejoined with a new disk.
    if (member.facts?.incarnation !== first.facts?.incarnation)
      return { state: mayReturn ? "replaced" : "removed", wasAlive: false };
    const state = enumWord(MemberState, member.state);
    if (member.state !== MemberState.LEFT && member.health !== PeerHealth.UNSPECIFIED)
      wasAlive = isAlive(member);
    const situation = {
      ...cluster,
      nodeId,
      member,
      mayReturn,
      isDead: isDead(member),
    };
    const step = nextRemovalStep(situation);
    if (step.kind === "done") return { state, wasAlive };
    if (step.kind === "wait") {
      if (step.blockers.length > 0 && step.blockers.join() !== blocked) deps.onBlocked(step.blockers);
      blocked = step.blockers.join();
      if (!wait) return { state: member.state === MemberState.LEFT ? "leaving" : state, wasAlive };
      deps.onWait(step.reason);
      await pause(pollMs);
      continue;
    }
    const loss = isConfirmed || !situation.isDead ? undefined : lossOf(situation);
    if (loss !== undefined) {
      isConfirmed = await deps.confirm(loss);
      if (!isConfirmed) throw new MonctlError("MONCTL_CONFLICT", `${nodeId} was not removed`);
    }
    const request = `${step.kind} ${state}`;
    const isRepeated = request === requested;
    requested = request;
    try {
      if (step.kind === "leave") await broker.admin.leave({ nodeId }, broker.call);
      else await broker.admin.remove({ nodeId, mayReturn }, broker.call);
      if (mayReturn && member.state === MemberState.LEFT) return { state, wasAlive };
      failures = 0;
    } catch (reason) {
      // The first refusal may be due to a change since the state was read.
      const isStale = MonctlError.from(reason).code === "MONCTL_CONFLICT" && !isRepeated;
      if (!isStale && (!isRetryable(reason) || failures++ >= failuresMax)) throw reason;
    }
    if (isRepeated) await pause(pollMs);
  }
}

/** Fetches the members, the ring and the Raft status. @param retries - how many retryable failures to tolerate */
async function readCluster(
  { broker: { admin, call }, pause }: RemovalDeps,
  retries: number,
): Promise<Pick<RemovalSituation, "members" | "ring" | "raft">> {
  for (let failures = 0; ; failures++) {
    try {
      const members = await admin.listMembers({}, call);
      return { members, ring: await admin.getRing({}, call), raft: await admin.getRaftStatus({}, call) };
    } catch (reason) {
      if (failures >= retries || !isRetryable(reason)) throw reason;
      await pause(pollMs);
    }
  }
}

function isRetryable(reason: unknown): boolean {
  return ["MONCTL_UNREACHABLE", "MONCTL_NOT_LEADER", "MONCTL_TIMEOUT"].includes(
    MonctlError.from(reason).code,
  );
}

/** Connects to a broker other than the one being removed, if possible, because a removed broker gets no more updates. */
async function brokerBeside(
  context: Context,
  nodeId: string,
): Promise<{ readonly broker: Broker; readonly close: () => void }> {
  const broker = await context.broker();
  const { members } = await broker.admin.listMembers({ stale: true }, broker.call);
  const isAsked = members.some(
    ({ facts, health }) => facts?.nodeId === nodeId && health === PeerHealth.UNSPECIFIED,
  );
  const others = isAsked ? members.filter(({ health }) => health === PeerHealth.ALIVE) : [];
  const other = others.find(({ state }) => state === MemberState.ACTIVE) ?? others[0];
  if (other?.facts === undefined) return { broker, close: () => {} };
  const beside = await context.brokerAt(other.facts.agentAddress);
  return { broker: beside, close: () => beside.close() };
}
