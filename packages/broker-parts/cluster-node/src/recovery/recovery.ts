import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import { makeDirectory } from "@mon/base/node";
import { recoveredState } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { newestOf } from "@mon/config/versions";
import { emptyConfState } from "@mon/raft/internal";
import type { LogPosition } from "@mon/raft/storage";
import { LevelStorage } from "@mon/raft-level";
import { absentSinceMs, lossOfMembers, Placement } from "@mon/replication";
import { alertsPart, boardsPart, configPart, hostsPart } from "@mon/shared-state";
import { allTime, type Loss, lossWithoutCopies } from "@mon/store/internal";
import type { Agreement } from "../agreement/agreement.ts";
import { readPresence } from "../copies/presence-file.ts";
import { ClusterStartError } from "../joining/cluster-start-error.ts";
import { IdentityFile, newIncarnation, raftDirectory } from "../joining/identity-file.ts";
import { memberFacts } from "../joining/member-facts.ts";
import { PeerClients } from "../peers/peer-clients.ts";
import type { PeerTls } from "../peers/peer-tls.ts";
import { type RecoverableState, readRecoverableState, readRecoverableStateIn } from "./recoverable-state.ts";

export interface RecoveryDeps {
  readonly config: BrokerConfig;
  readonly tls: PeerTls | undefined;
  /** The broker's version, as semver. */
  readonly version: string;
  /** Prints text for the operator. */
  readonly say: (text: string) => void;
  /** Durably records that the new cluster lacks samples which only the lost brokers had. */
  readonly recordLoss: (loss: Loss) => void;
  /** Returns a loss if the shared store may lack what it had at the time of a backup. */
  readonly sharedStoreLoss: (backupAtMs: number) => Promise<Loss | undefined>;
}

/** The options of a recovery. */
export interface RecoveryRequest {
  /** A file, directory or S3 URL with a backup of the cluster's state, or undefined to use the broker's own log. */
  readonly backup: string | undefined;
  /** Whether the operator has confirmed the recovery. Otherwise it is only described. */
  readonly isAgreed: boolean;
}

/** The timeout for pinging another broker, in milliseconds. */
const timeoutMs = 2_000;

/**
 * Recovers from the loss of a majority of the voters. It makes a stopped broker the only member of a new cluster, which starts
 * from the old cluster's state.
 *
 * Raft cannot do this safely, because the silent members may be alive and commit something else. So the broker gets a new log,
 * incarnation and cluster id, and it and the old members refuse each other until they join again. Writing the identity file
 * switches to all of these atomically. The old log is left in place.
 *
 * @throws {ClusterStartError} when there is no state to continue with, or a majority answers; RaftError when the log is in use or damaged
 */
export async function recoverCluster(
  deps: RecoveryDeps,
  { backup, isAgreed }: RecoveryRequest,
): Promise<void> {
  const { dataDir } = deps.config;
  const known = IdentityFile.find(deps.config)?.identity;
  if (backup !== undefined) {
    if (known === undefined)
      return await continueAlone(deps, await readRecoverableStateIn(backup, deps), isAgreed);
    const reason = `the data directory ${dataDir} belongs to the cluster ${known.clusterId}: recover it without a backup, or take identity.json and raft out of it`;
    throw new ClusterStartError("data", reason);
  }
  if (known?.stage !== "member") {
    const reason = `there is no member of a cluster in ${dataDir}: begin with a backup of the cluster's state`;
    throw new ClusterStartError("data", reason);
  }
  // Holding the log open keeps the broker from starting during the recovery.
  await using storage = new LevelStorage({ directory: raftDirectory(dataDir, known.clusterId) });
  await continueAlone(deps, await readRecoverableState(storage), isAgreed);
}

/** Returns the samples that the new cluster may lack, if any. */
async function lossOf(
  deps: RecoveryDeps,
  { agreement, last, atMs }: RecoverableState,
): Promise<Loss | undefined> {
  const { nodeId, dataDir } = deps.config;
  const { scope, ring, members } = agreement.cluster.state;
  const nowMs = Date.now();
  // A broker that still has its data directory checks a shared store at each start.
  if (scope !== "local") return last.index === 0 ? await deps.sharedStoreLoss(atMs ?? nowMs) : undefined;
  // The time of the old cluster's last write is unknown, so no backup of its samples can end this loss.
  if (last.index === 0)
    return lossWithoutCopies("the cluster was recovered from a backup", { ...allTime, endMs: nowMs });
  const placement = new Placement(ring);
  // In a cluster of two, the other broker may have acknowledged samples alone while this one was absent.
  const isAbsent = absentSinceMs(readPresence(dataDir), nowMs) !== undefined;
  const quorum = isAbsent ? placement.quorumMin : placement.quorum;
  const gone = ring.members
    .flatMap(({ id }) => (id === nodeId ? [] : (members.get(id) ?? [])))
    .map((member) => ({ ...member, sinceMs: nowMs }));
  return gone.length >= quorum ? lossOfMembers(gone, quorum) : undefined;
}

async function continueAlone(deps: RecoveryDeps, lost: RecoverableState, isAgreed: boolean): Promise<void> {
  const { config, tls, say } = deps;
  const { nodeId } = config;
  await assertLost(lost, nodeId, tls);
  say(summaryOf(lost, nodeId));
  const loss = await lossOf(deps, lost);
  if (loss !== undefined && lost.agreement.cluster.state.scope === "shared") say(`lost:   ${loss.reason}\n`);
  if (!isAgreed) {
    say("\nNothing has changed. If the brokers that go will not return, run it with --yes.\n");
    return;
  }
  if (loss !== undefined) deps.recordLoss(loss);
  await createCluster(deps, lost);
  say(`\nDone. From now on, start ${nodeId} without --recover-cluster; others join it.\n`);
}

/** Creates a log that starts from the recovered state, with this broker as its only member. */
async function createCluster(
  { config, version }: RecoveryDeps,
  { agreement, last }: RecoverableState,
): Promise<void> {
  const { nodeId, dataDir } = config;
  const incarnation = newIncarnation();
  const member = memberFacts({
    config,
    version,
    identity: { nodeId, incarnation },
    knownVersion: agreement.knownVersion,
    // If a port is 0, the broker reports the real one when it starts.
    agentPort: config.listen.grpcPort,
    peerPort: config.cluster.listenPort,
  });
  const mark = randomBytes(4).toString("hex");
  const state = recoveredState(agreement.cluster.state, { member, mark, atMs: Date.now() });
  await agreement.replaceCluster(state);
  const { clusterId, isGuarded } = state;
  const directory = raftDirectory(dataDir, clusterId);
  const image = `${directory}.image`;
  try {
    makeDirectory(dataDir);
    await writeImage(image, agreement, { index: last.index + 1, term: last.term + 1 });
    await LevelStorage.restore(image, directory, { nodeId, clusterId });
  } catch (error) {
    await rm(directory, { recursive: true, force: true });
    throw error;
  } finally {
    await rm(image, { recursive: true, force: true });
  }
  IdentityFile.create(config, { clusterId, incarnation, stage: "member", peers: {}, isGuarded });
}

/** Writes a log that has a snapshot of what was agreed on, no entries, and no member yet. */
async function writeImage(directory: string, agreement: Agreement, position: LogPosition): Promise<void> {
  await using storage = new LevelStorage({ directory });
  const sink = await storage.snapshots.create({ ...position, conf: emptyConfState, confIndex: 0 });
  for await (const chunk of (await agreement.snapshot()).chunks()) await sink.write(chunk);
  await sink.commit();
  await storage.log.open();
  const hardState = { term: position.term, votedFor: undefined, commit: position.index };
  await storage.log.append({ hardState, reset: position, entries: [] });
}

/** @throws {ClusterStartError} when a majority of the voters answers */
async function assertLost(
  { agreement, conf, last }: RecoverableState,
  nodeId: string,
  tls: PeerTls | undefined,
): Promise<void> {
  const { state } = agreement.cluster;
  const clients = new PeerClients(tls);
  const answers = async (id: string): Promise<boolean> => {
    const address = state.members.get(id)?.peerAddress;
    // When it recovers from a backup, this broker does not count as a surviving voter.
    if (id === nodeId || address === undefined) return id === nodeId && last.index > 0;
    const ping = { nodeId, clusterId: state.clusterId, receiverNodeId: id };
    try {
      await clients.once(address, (client) => client.ping(ping, { timeoutMs }));
      return true;
    } catch (error) {
      // A refusal means that the voter is alive, but does not know this broker.
      return ConnectError.from(error).code === Code.PermissionDenied;
    }
  };
  const voters = [...new Set([...conf.voters, ...conf.votersOutgoing])].sort();
  const answered = await Promise.all(voters.map(answers));
  const there = new Set(voters.filter((_, at) => answered[at]));
  const isLost = (ids: readonly string[]): boolean =>
    ids.length > 0 && ids.filter((id) => there.has(id)).length <= ids.length / 2;
  if (isLost(conf.voters) || isLost(conf.votersOutgoing)) return;
  const reason = `of the voters ${voters.join(", ")} a majority is left, ${[...there].join(", ")}: start ${nodeId} as always, or have it join them`;
  throw new ClusterStartError("configuration", reason);
}

function summaryOf({ agreement, conf, last, atMs, hasAllParts }: RecoverableState, nodeId: string): string {
  const { state } = agreement.cluster;
  const others = [...state.members.values()]
    .filter((member) => member.nodeId !== nodeId)
    .sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
  const isBackup = last.index === 0;
  const what = isBackup ? "a backup" : `entry ${last.index} of term ${last.term}`;
  const when = atMs === undefined ? "" : `, of ${new Date(atMs).toISOString()}`;
  const doubt = isBackup || conf.voters.includes(nodeId) ? "" : `; ${nodeId} had no vote, and may be behind`;
  const { rules, silences } = agreement.machineOf(alertsPart);
  const hosts = agreement.machineOf(hostsPart);
  const { settings } = newestOf(agreement.machineOf(configPart).state);
  const { boards } = agreement.machineOf(boardsPart).state;
  const lines = [
    `cluster ${state.clusterId}`,
    `up to:  ${what}${when}${doubt}`,
    `stays:  ${nodeId}, alone, with the whole ring; its parameters; tokens (${state.tokens.size})`,
    `stays:  changed settings (${Object.keys(settings).length}), hosts (${hosts.size}), rule files (${rules.size}), silences (${silences.length}), boards (${boards.length})`,
    ...(hasAllParts
      ? []
      : ["lost:   registered hosts, applied rules and silences, which an earlier release did not back up"]),
    ...others.map((other) => `goes:   ${other.nodeId} at ${other.peerAddress}, ${other.state}`),
    "lost:   what was agreed on after that. If another broker is left, recover the one with the higher term, then entry",
    ...(state.scope === "local" ? [`lost:   reports that ${nodeId} has no copy of`] : []),
  ];
  return `${lines.join("\n")}\n`;
}
