import { promisify } from "node:util";
import { zstdCompress, zstdDecompressSync } from "node:zlib";
import type { BackupMembership } from "@mon/backup-storage";
import { ringIdOf } from "@mon/backup-storage";
import type { ClusterState } from "@mon/cluster";
import { encodeStateBackup } from "@mon/cluster";
import { newestOf } from "@mon/config/versions";
import { pause } from "@mon/runtime";
import { configPart } from "@mon/shared-state";
import type { Consensus } from "../agreement/consensus.ts";

/** What a backup needs of a cluster member. */
interface Member {
  readonly state: ClusterState;
  readonly consensus: Pick<Consensus, "read" | "snapshot" | "sharedLog" | "raftStatus">;
}

/** The delay between attempts to reach a majority, in milliseconds. */
const retryMs = 500;

/** Saves the replicated state of a cluster, as this member knows it. */
export class ClusterBackup {
  readonly #member: Member;
  readonly #isReplaying: () => boolean;

  /** @param isReplaying - true until services such as the host watcher have received the replicated state */
  constructor(member: Member, isReplaying: () => boolean) {
    this.#member = member;
    this.#isReplaying = isReplaying;
  }

  /** Returns the content of a `cluster.backup` file. */
  async file(): Promise<Uint8Array> {
    const { state, consensus } = this.#member;
    const { number, settings } = newestOf(consensus.sharedLog.open(configPart).state);
    const snapshot = await consensus.snapshot();
    return encodeStateBackup({ state, snapshot, createdAtMs: Date.now(), ...(number > 0 && { settings }) });
  }

  /** Returns the document `membership`, or undefined while the cluster is unknown. */
  membership(): string | undefined {
    const { clusterId, scope, ring, change } = this.#member.state;
    if (clusterId === "") return undefined;
    const brokerIds = scope === "local" ? ring.members.map(({ id }) => id) : [];
    const appliedIndex = this.#member.consensus.raftStatus()?.applied ?? 0;
    const ringId = scope === "local" && change === undefined ? ringIdOf(this.#member.state) : undefined;
    return JSON.stringify({ clusterId, appliedIndex, brokerIds, ringId } satisfies BackupMembership);
  }

  /** Catches up with the leader, and returns the document `cluster`. Without a majority, it has the last state that is known here. */
  async prepare(
    signal: AbortSignal,
    waitMs: number,
  ): Promise<{ documents: Record<string, string>; omissions: string[] }> {
    const isCurrent = await this.#catchUp(signal, waitMs);
    const omissions = isCurrent
      ? []
      : [
          "the cluster's state may be outdated or partial, because no majority responded or the broker had just started",
        ];
    if (this.#member.state.clusterId === "") return { documents: {}, omissions };
    const compressed = await promisify(zstdCompress)(await this.file());
    return { documents: { cluster: compressed.toString("base64") }, omissions };
  }

  async #catchUp(stopped: AbortSignal, waitMs: number): Promise<boolean> {
    const timeout = AbortSignal.timeout(waitMs);
    const signal = AbortSignal.any([stopped, timeout]);
    while (!timeout.aborted) {
      stopped.throwIfAborted();
      // A read fails during an election.
      const state = await this.#member.consensus.read({ signal }).catch(() => undefined);
      if (state !== undefined && !this.#isReplaying()) return true;
      await pause(retryMs, signal);
    }
    return false;
  }
}

/** Returns the `cluster.backup` file that the document `cluster` contains. */
export function stateFileOf(document: string): Uint8Array {
  return zstdDecompressSync(Buffer.from(document, "base64"));
}
