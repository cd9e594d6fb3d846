import { type Clock, monotonicNow } from "@mon/base/internal";
import type { ShareRequest, ShareResponse } from "@mon/client/internal";
import { pause } from "./pause.ts";
import type { Reachability } from "./reachability.ts";
import type { Share, TargetList } from "./share.ts";

/** The dependencies of a {@link Membership}. */
export interface MembershipDeps {
  readonly share: Share;
  readonly reachability: Pick<Reachability, "encode" | "apply">;
  readonly clock: Clock;
  readonly identity: () => Pick<ShareRequest, "group" | "hostId" | "agentId" | "configDigest">;
  /** Must not reject. */
  readonly send: (heartbeat: ShareRequest, timeoutMs: number) => Promise<ShareResponse>;
  /** Called when the share or the refusal has changed. */
  readonly onChange: () => void;
}

const heartbeatMs = 1_000;
const timeoutMs = 3_000;
const refusedRetryMs = 10_000;
/**
 * How long a stopping agent stays. It also waits without a successor, because a broker that has just started may not know one yet. The
 * minimum counts from a broker's first response, because its broker may be restarting, too.
 */
const leaveMs = { min: 4_000, max: 20_000 } as const;

/** Sends an agent's heartbeats to its scrape group, and applies the responses. Without a response, the share stays as it is. */
export class Membership {
  /** Why the connected broker cannot divide the targets. The agent scrapes all of them meanwhile. */
  refusal: string | undefined;
  /** The last list of targets to which a broker has responded. */
  decidedList: TargetList | undefined;
  readonly #deps: MembershipDeps;

  constructor(deps: MembershipDeps) {
    this.#deps = deps;
  }

  /** Takes part in the group until the signal fires, and resolves when the share is handed over. */
  async run(signal: AbortSignal): Promise<void> {
    const { share, clock } = this.#deps;
    while (!signal.aborted) {
      await this.#beat(false);
      await pause(clock, this.refusal === undefined ? heartbeatMs : refusedRetryMs, signal);
    }
    const startMs = monotonicNow(clock);
    const elapsedMs = (): number => monotonicNow(clock) - startMs;
    let announcedMs: number | undefined;
    while (elapsedMs() < leaveMs.max) {
      if (await this.#beat(true)) announcedMs ??= elapsedMs();
      if (announcedMs !== undefined && elapsedMs() - announcedMs >= leaveMs.min && share.isSettled) return;
      await pause(clock, heartbeatMs);
    }
  }

  /** @returns whether a broker has responded */
  async #beat(isLeaving: boolean): Promise<boolean> {
    const { share, reachability, identity, send, onChange } = this.#deps;
    const { list } = share;
    const heartbeat = {
      ...identity(),
      listId: list.listId,
      isLeaving,
      canAddLabels: true,
      reach: reachability.encode(list),
    };
    let response = await send(heartbeat, timeoutMs);
    if (response !== undefined && "decisions" in response && response.needsTargetIds)
      response = await send({ ...heartbeat, targetIds: list.ids.join("\n") }, timeoutMs);
    if (response === undefined) return false;
    this.decidedList = list;
    const before = this.refusal;
    this.refusal = "refusal" in response ? response.refusal : undefined;
    if (share.apply(list, "decisions" in response ? response.decisions : []) || this.refusal !== before)
      onChange();
    reachability.apply(list, "trials" in response ? response.trials : []);
    return true;
  }
}
