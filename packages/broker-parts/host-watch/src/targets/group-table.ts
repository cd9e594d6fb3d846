import { Code, ConnectError } from "@connectrpc/connect";
import { type GroupHeartbeat, TargetReach } from "@mon/proto";
import { reachFrom } from "./agent-reach.ts";
import { type Candidate, GroupPlan, hostOf, mayScrape } from "./group-plan.ts";
import { type Search, searchFor } from "./group-trials.ts";
import { agentKey } from "./target-table.ts";

type Heartbeat = Omit<GroupHeartbeat, "$typeName" | "$unknown">;

/** An agent's last heartbeat, as brokers pass it on. It has an age instead of a time, so that their clocks need not agree. */
export interface RelayedRecord {
  readonly heartbeat?: Heartbeat | undefined;
  readonly hostPattern: string;
  readonly ageMs: number;
}

/** An agent of a scrape group. Its times are monotonic. */
export interface Member extends Candidate, Omit<Heartbeat, "targetIds" | "isLeaving" | "reach"> {
  /** Of a dead agent, only the targets that still need another agent are kept. */
  readonly isAlive: boolean;
  readonly heardMs: number;
  /** Since when its heartbeats have arrived without a pause. */
  readonly steadyMs: number;
  /** When its targets last changed. */
  readonly listedMs: number;
}

/** The state of a scrape group. */
export interface Group {
  readonly plan: GroupPlan;
  /** The targets whose agents are all dead. */
  readonly abandoned: ReadonlySet<string>;
  /** The other targets without an owner. No live agent may write their hosts. */
  readonly forbidden: ReadonlySet<string>;
  /** The targets that have an owner or are abandoned, by host. */
  readonly byHost: ReadonlyMap<string, readonly string[]>;
}

/** Agents send a heartbeat every second. This leaves them time to move to another broker. */
const deadAfterMs = 15_000;
/** A longer time between two heartbeats is a pause, in which scrapes may have been missed or buffered. */
const pauseMs = 5_000;
/** How long a dead agent without targets is kept, so that its record replaces the older ones of other brokers. */
const tombstoneMs = 3_600_000;
/** Agents that keep restarting do not explain a host's silence for longer than this. */
const failoverMsMax = 300_000;
/** After a gap, `rate` needs two scrapes. This allows for them at the default interval of a minute. */
const recoveryMs = 150_000;
/** A host is down less than one interval after it is overdue, so the wait for a trial adds at most one interval. */
const trialIntervals = 1.6;
const forgottenList = "forgotten targets";
const limits = { members: 1_000, targets: 500_000, relayedCharacters: 8 * 1_048_576 } as const;

/** A broker's view of all scrape groups. It does no I/O. See ADR 88. */
export class GroupTable {
  readonly #now: () => number;
  readonly #members = new Map<string, Member>();
  readonly #groups = new Map<string, Group>();
  /** The groups whose plan is out of date. */
  readonly #changed = new Set<string>();
  /** When live agents recently dropped targets. An agent that has just died still lists them, but they are not abandoned. */
  readonly #removed = new Map<string, number>();
  /** When hosts last had only abandoned targets in a group, for up to `recoveryMs`, and when its dead agents were last heard. */
  readonly #gaps = new Map<string, { readonly atMs: number; readonly sinceMs: number }>();
  /** The searches of each group by target. An entry is deleted when they may have changed. */
  readonly #searches = new Map<string, ReadonlyMap<string, Search>>();

  constructor(monotonicNow: () => number) {
    this.#now = monotonicNow;
  }

  get members(): Member[] {
    return [...this.#members.values()];
  }

  get groups(): ReadonlyMap<string, Group> {
    this.#planChanged();
    return this.#groups;
  }

  /**
   * Records the heartbeat of an agent that is connected to this broker.
   *
   * @returns the decisions about its targets, or undefined if it has to send their ids
   * @throws {ConnectError} RESOURCE_EXHAUSTED
   */
  heartbeat(heartbeat: Heartbeat, hostPattern: string): Uint8Array | undefined {
    const member = this.#put(heartbeat, hostPattern, this.#now());
    if (member === "full")
      throw new ConnectError(
        `all scrape groups together may have ${limits.members} agents, which may list ${limits.targets} targets`,
        Code.ResourceExhausted,
      );
    return member && this.groups.get(member.group)!.plan.decisionsFor(member);
  }

  /** Returns a `TargetTrial` for each target of an agent whose heartbeat was just recorded, or nothing if none is requested. */
  trialsFor(heartbeat: Heartbeat): Uint8Array {
    const { id, group, targets } = this.#members.get(agentKey(heartbeat))!;
    const searches = this.#searchesOf(group);
    if (![...searches.values()].some(({ trials }) => trials.has(id))) return new Uint8Array();
    return Uint8Array.from(targets, (target) => searches.get(target)?.trials.get(id) ?? 0);
  }

  /** Returns the targets that have moved away from an agent because it cannot connect to them, and that their new owner reaches. */
  movedFrom({ id, group, reach, isAlive }: Member): string[] {
    const { owners } = this.groups.get(group)!.plan;
    return [...((isAlive && reach?.cutOff) || [])].filter((target) => {
      const state = this.#members.get(owners.get(target)?.id ?? id)!.reach?.byTarget.get(target);
      return state !== TargetReach.FAILING && state !== TargetReach.CUT_OFF;
    });
  }

  /** Returns all records without their targets, for another broker's {@link newerThan}. */
  summary(): RelayedRecord[] {
    return this.members.map((member) => this.#recordOf(member));
  }

  /** Returns the records that another broker lacks. If their targets exceed one message, later calls return the rest. */
  newerThan(summary: readonly RelayedRecord[]): RelayedRecord[] {
    const known = new Map(summary.map((record) => [record.heartbeat && agentKey(record.heartbeat), record]));
    let characters = 0;
    return this.members.flatMap((member) => {
      const other = known.get(member.id);
      const record = this.#recordOf(member, true);
      if (other !== undefined && other.ageMs <= record.ageMs) return [];
      if (other?.heartbeat?.listId === member.listId) return record;
      if (characters > limits.relayedCharacters) return [];
      const targetIds = [...member.targets].join("\n");
      characters += targetIds.length;
      return { ...record, heartbeat: { ...record.heartbeat, targetIds } };
    });
  }

  /** Adds another broker's records. Ages count from the time of the request, so that relaying never makes a heartbeat newer. */
  merge(records: readonly RelayedRecord[], requestedMs: number): void {
    for (const { heartbeat, hostPattern, ageMs } of records) {
      if (heartbeat === undefined) continue;
      const known = this.#members.get(agentKey(heartbeat));
      const heardMs = requestedMs - ageMs;
      if (known === undefined || heardMs > known.heardMs) this.#put(heartbeat, hostPattern, heardMs);
    }
  }

  /** Finds the agents that have died. Call this every second. */
  expire(): void {
    const nowMs = this.#now();
    for (const member of this.#members.values()) {
      const ageMs = nowMs - member.heardMs;
      if (member.isAlive && ageMs >= deadAfterMs) this.#members.set(member.id, { ...member, isAlive: false });
      else if (member.targets.size === 0 && ageMs >= tombstoneMs) this.#members.delete(member.id);
      else continue;
      this.#changed.add(member.group);
    }
    this.#planChanged();
    for (const [target, atMs] of this.#removed)
      if (nowMs - atMs > 2 * deadAfterMs) this.#removed.delete(target);
    this.#updateGaps(nowMs);
  }

  /** Forgets the targets of the selected dead agents. Their records become newer, so the other brokers follow. */
  forget(isSelected: (member: Member) => boolean): void {
    for (const member of this.#members.values()) {
      if (member.isAlive || member.listId === forgottenList || !isSelected(member)) continue;
      this.#members.set(member.id, {
        ...member,
        targets: new Set(),
        listId: forgottenList,
        heardMs: this.#now() - deadAfterMs,
      });
      this.#changed.add(member.group);
    }
  }

  /** Returns whether a group has a target on a host. */
  hasHost(hostId: string): boolean {
    for (const { byHost } of this.groups.values()) if (byHost.has(hostId)) return true;
    return false;
  }

  /** Returns whether the agents explain why a host is overdue: its targets are abandoned, or one is failing over or being tried. */
  isUnscraped(hostId: string, overdueMs: number, intervalMs: number): boolean {
    const nowMs = this.#now();
    const all = [...this.groups.values()].flatMap(
      ({ plan, byHost }) => byHost.get(hostId)?.map((target) => plan.owners.get(target)) ?? [],
    );
    const owners = all.filter((owner) => owner !== undefined);
    if (owners.length === 0) return all.length > 0;
    if (this.#awaitsTrial(hostId, overdueMs, intervalMs)) return true;
    // The next scrape is due within an interval, and may take another.
    const isRecent = (atMs: number): boolean => nowMs - atMs < pauseMs + 2 * intervalMs;
    return owners.some(({ id, sinceMs, ownedMs }) => {
      const { heardMs, steadyMs } = this.#members.get(id)!;
      if (heardMs < nowMs - overdueMs || isRecent(ownedMs)) return true;
      return overdueMs < failoverMsMax && isRecent(Math.max(sinceMs, steadyMs));
    });
  }

  /** Returns whether a host's targets are abandoned, or were so recently that rules may still lack their samples. */
  hasGap(hostId: string): boolean {
    return this.#gaps.has(hostId) && this.hasHost(hostId);
  }

  /** Returns how long ago the current {@link hasGap | gaps} began, once for each group. O(hosts with a gap). */
  gapAgesMs(): number[] {
    const startsMs = new Set<number>();
    for (const [hostId, { sinceMs }] of this.#gaps)
      if (!startsMs.has(sinceMs) && this.hasHost(hostId)) startsMs.add(sinceMs);
    return Array.from(startsMs, (sinceMs) => this.#now() - sinceMs);
  }

  #awaitsTrial(hostId: string, overdueMs: number, intervalMs: number): boolean {
    const waitsMs = {
      trying: Math.max(pauseMs, trialIntervals * intervalMs),
      reached: failoverMsMax,
      failed: 0,
    };
    return [...this.groups].some(([name, { byHost }]) =>
      byHost
        .get(hostId)
        ?.some((target) => overdueMs < waitsMs[this.#searchesOf(name).get(target)?.is ?? "failed"]),
    );
  }

  #searchesOf(name: string): ReadonlyMap<string, Search> {
    const { plan } = this.groups.get(name)!;
    const known = this.#searches.get(name);
    if (known !== undefined) return known;
    const searches = new Map<string, Search>();
    for (const { id, group, reach } of this.#members.values())
      for (const target of (group === name && reach?.byTarget.keys()) || []) {
        if (plan.owners.get(target)?.id !== id) continue;
        const search = searchFor(target, plan, (agent) => this.#members.get(agent)!);
        if (search !== undefined) searches.set(target, search);
      }
    this.#searches.set(name, searches);
    return searches;
  }

  #updateGaps(nowMs: number): void {
    for (const [name, { abandoned, byHost }] of this.#groups) {
      if (abandoned.size === 0) continue;
      const listers = this.members.filter(
        ({ group, targets, isAlive }) => group === name && targets.size > 0 && !isAlive,
      );
      const sinceMs = Math.min(nowMs, ...listers.map(({ heardMs }) => heardMs));
      for (const [hostId, targets] of byHost)
        if (targets.every((target) => abandoned.has(target)))
          this.#gaps.set(hostId, { atMs: nowMs, sinceMs });
    }
    for (const [hostId, { atMs }] of this.#gaps) if (nowMs - atMs > recoveryMs) this.#gaps.delete(hostId);
  }

  #recordOf(member: Member, withReach = false): RelayedRecord & { readonly heartbeat: Heartbeat } {
    const { group, hostId, agentId, configDigest, listId, isLeaving, canAddLabels, hostPattern, heardMs } =
      member;
    const reach = withReach && member.isAlive ? member.reach?.bytes : undefined;
    const heartbeat = {
      group,
      hostId,
      agentId,
      configDigest,
      listId,
      isLeaving,
      canAddLabels,
      ...(reach && { reach }),
    };
    return { heartbeat, hostPattern, ageMs: this.#now() - heardMs };
  }

  /** @returns undefined if the heartbeat refers to targets that are not known */
  #put(
    { targetIds, reach, ...heartbeat }: Heartbeat,
    hostPattern: string,
    heardMs: number,
  ): Member | "full" | undefined {
    const id = agentKey(heartbeat);
    const before = this.#members.get(id);
    const same = before?.listId === heartbeat.listId ? before : undefined;
    if (same === undefined && targetIds === undefined) return undefined;
    const targets = same?.targets ?? new Set(targetIds ? targetIds.split("\n") : []);
    if (same === undefined && !this.#hasRoom(id, targets.size)) return "full";
    const member: Member = {
      ...heartbeat,
      id,
      targets,
      hostPattern,
      heardMs,
      isAlive: this.#now() - heardMs < deadAfterMs,
      steadyMs: before !== undefined && heardMs - before.heardMs <= pauseMs ? before.steadyMs : heardMs,
      listedMs: same?.listedMs ?? heardMs,
      reach: reach && reachFrom(reach, targets, same?.reach),
    };
    this.#members.set(id, member);
    if (before !== undefined && same === undefined && member.isAlive) this.#noteRemovals(before, member);
    const inputs = ["group", "targets", "hostPattern", "isLeaving", "isAlive"] as const;
    if (before?.reach !== member.reach) this.#searches.delete(member.group);
    if (inputs.some((key) => before?.[key] !== member[key]) || before?.reach?.cutOff !== member.reach?.cutOff)
      this.#changed.add(member.group).add(before?.group ?? member.group);
    return member;
  }

  #hasRoom(id: string, targetCount: number): boolean {
    const others = this.members.filter((member) => member.id !== id);
    const total = others.reduce((sum, { targets }) => sum + targets.size, targetCount);
    return others.length < limits.members && total <= limits.targets;
  }

  #noteRemovals(before: Member, { targets, heardMs }: Member): void {
    for (const target of targets) if (!before.targets.has(target)) this.#removed.delete(target);
    for (const target of before.targets)
      if (!targets.has(target) && mayScrape(before, target) && this.#removed.size < limits.targets)
        this.#removed.set(target, heardMs);
  }

  #planChanged(): void {
    for (const name of this.#changed) {
      this.#changed.delete(name);
      this.#plan(name);
    }
  }

  #plan(name: string): void {
    this.#searches.delete(name);
    const members = this.members.filter(({ group }) => group === name);
    const live = members.filter(({ isAlive }) => isAlive);
    const plan = new GroupPlan(live, this.#groups.get(name)?.plan, this.#now());
    const unowned = ({ targets }: Member): string[] =>
      [...targets].filter((target) => !plan.owners.has(target));
    const abandoned = new Set<string>();
    for (const dead of members.filter(({ isAlive }) => !isAlive)) {
      const rest = unowned(dead).filter((target) => mayScrape(dead, target) && !this.#removed.has(target));
      if (rest.length < dead.targets.size) this.#members.set(dead.id, withOnly(dead, rest));
      for (const target of rest) abandoned.add(target);
    }
    const forbidden = new Set(live.flatMap(unowned).filter((target) => !abandoned.has(target)));
    const byHost = Map.groupBy([...plan.owners.keys(), ...abandoned], hostOf);
    if (members.length === 0) this.#groups.delete(name);
    else this.#groups.set(name, { plan, abandoned, forbidden, byHost });
  }
}

/** The new list has an id that no agent uses, so an agent that returns has to send its targets again. */
function withOnly(member: Member, targets: readonly string[]): Member {
  return { ...member, targets: new Set(targets), listId: `rest of ${targets.length}` };
}
