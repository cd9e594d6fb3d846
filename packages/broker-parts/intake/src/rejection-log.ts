import type { Reason, Rejection } from "./reason.ts";

/** Rejections with the same host, reason and metric. */
export interface RejectionGroup {
  readonly hostId: string;
  readonly reason: Reason;
  /** The metric name. It is empty for rejections of whole reports, and for further metrics of a host that has too many groups. */
  readonly name: string;
  count: number;
  readonly firstMs: number;
  lastMs: number;
  /** The message of the last rejection. */
  message: string;
}

/** A group is forgotten this long after its last rejection. */
const keptMs = 3_600_000;
/** Beyond `namedGroups`, a host gets only one more group for each reason. */
const limits = { hosts: 500, namedGroups: 16, messageLength: 300 } as const;

/** Counts recent rejections by host, reason and metric, in a few megabytes at most. */
export class RejectionLog {
  readonly #now: () => number;
  /** Ordered by the time of the last rejection, oldest first. */
  readonly #hosts = new Map<string, RejectionGroup[]>();

  /** @param now - milliseconds since the Unix epoch */
  constructor(now: () => number) {
    this.#now = now;
  }

  add(rejections: readonly Rejection[]): void {
    if (rejections.length === 0) return;
    const nowMs = this.#now();
    let current: { readonly hostId: string; readonly groups: RejectionGroup[] } | undefined;
    for (const rejection of rejections) {
      const { hostId, message } = rejection;
      if (current?.hostId !== hostId) current = { hostId, groups: this.#touch(hostId, nowMs) };
      const group = groupOf(current.groups, rejection, nowMs);
      group.count++;
      group.lastMs = nowMs;
      group.message = message.slice(0, limits.messageLength);
    }
  }

  /** The groups of one host, or of all hosts, in no order. */
  recent(hostId?: string): Readonly<RejectionGroup>[] {
    const groups = hostId === undefined ? [...this.#hosts.values()].flat() : (this.#hosts.get(hostId) ?? []);
    return stillKept(groups, this.#now());
  }

  #touch(hostId: string, nowMs: number): RejectionGroup[] {
    const groups = stillKept(this.#hosts.get(hostId) ?? [], nowMs);
    this.#hosts.delete(hostId);
    this.#hosts.set(hostId, groups);
    if (this.#hosts.size > limits.hosts) this.#hosts.delete(this.#hosts.keys().next().value!);
    return groups;
  }
}

function stillKept(groups: readonly RejectionGroup[], nowMs: number): RejectionGroup[] {
  return groups.filter(({ lastMs }) => nowMs - lastMs < keptMs);
}

/** Finds or adds the group of a rejection. */
function groupOf(groups: RejectionGroup[], rejection: Rejection, nowMs: number): RejectionGroup {
  const { hostId, reason, name } = rejection;
  const known = groups.find((group) => group.reason === reason && group.name === name);
  if (known !== undefined) return known;
  if (name !== "" && groups.length >= limits.namedGroups)
    return groupOf(groups, { ...rejection, name: "" }, nowMs);
  const added = { hostId, reason, name, count: 0, firstMs: nowMs, lastMs: nowMs, message: "" };
  groups.push(added);
  return added;
}
