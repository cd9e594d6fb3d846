import type { RuleSample, RuleStore } from "@mon/alerts";
import { SequentialMap } from "@mon/base/internal";
import { Labels } from "@mon/promql";
import { type HostStates, hostUpName } from "./host-states.ts";

/** The metric with a host's state in its `state` label. Its value is always 1. */
const statusName = "mon_host_status";
/** How often an unchanged series is rewritten. It is well within the five-minute lookback of queries. */
export const repeatMs = 60_000;
const lookBackMs = 300_000;

/** The samples of this many hosts are built and written at a time. */
const hostsPerWrite = 2_000;
const upLabels = Labels.empty.with("__name__", hostUpName);
const statusLabels = Labels.empty.with("__name__", statusName);

/**
 * Records `mon_host_up` and `mon_host_status` for all hosts. Changes are written at the next evaluation, and all series
 * once a minute. A series gets a stale marker when its host is forgotten or in maintenance, or has left that state.
 */
export class HostHistory {
  readonly #store: Pick<RuleStore, "select" | "write">;
  readonly #hosts: HostStates;
  /** The state that was last written for each host. A list has the states that a previous process did not end. */
  readonly #written = new SequentialMap<string | readonly string[]>();
  #repeatAtMs = 0;

  constructor(store: Pick<RuleStore, "select" | "write">, hosts: HostStates) {
    this.#store = store;
    this.#hosts = hosts;
  }

  /** Reads which series a previous process wrote and did not end. @throws errors of the store */
  async restore(atMs: number): Promise<void> {
    const matchers = [
      { label: "__name__", type: "=", value: statusName },
      { label: "job", type: "=", value: "" },
    ] as const;
    const request = { matchers, afterMs: atMs - lookBackMs, untilMs: atMs, lastOnly: true };
    for await (const batch of this.#store.select(request)) {
      for (const { labels, values } of batch) {
        if (values.at(-1) !== 1) continue;
        const instance = labels.get("instance");
        this.#written.set(instance, [this.#written.get(instance) ?? [], labels.get("state")].flat());
      }
    }
  }

  /** Writes the changes in O(hosts). @throws if the write fails, in which case the next call writes the same changes */
  async evaluate(atMs: number): Promise<void> {
    const isRepeated = atMs >= this.#repeatAtMs;
    let changes: Change[] = [];
    await this.#endAbsent(atMs);
    for (const [instance, isUp, state] of this.#hosts()) {
      if (!isRepeated && this.#written.get(instance) === state) continue;
      if (changes.push({ instance, isUp, state }) < hostsPerWrite) continue;
      await this.#write(changes, atMs);
      changes = [];
    }
    await this.#write(changes, atMs);
    if (isRepeated) this.#repeatAtMs = atMs + repeatMs;
  }

  async #endAbsent(atMs: number): Promise<void> {
    let present = 0;
    for (const [instance] of this.#hosts()) if (this.#written.has(instance)) present++;
    if (present === this.#written.size) return;
    const absent = new Set(this.#written.keys());
    for (const [instance] of this.#hosts()) absent.delete(instance);
    const changes = Array.from(absent, (instance) => ({ instance }));
    for (let at = 0; at < changes.length; at += hostsPerWrite)
      await this.#write(changes.slice(at, at + hostsPerWrite), atMs);
  }

  async #write(changes: readonly Change[], atMs: number): Promise<void> {
    if (changes.length === 0) return;
    const samples: RuleSample[] = [];
    for (const { instance, isUp, state } of changes) {
      const before = this.#written.get(instance);
      const status = statusLabels.with("instance", instance);
      samples.push({
        labels: upLabels.with("instance", instance),
        value: isUp === undefined ? undefined : Number(isUp),
      });
      if (state !== undefined) samples.push({ labels: status.with("state", state), value: 1 });
      if (before === undefined || before === state) continue;
      for (const left of [before].flat())
        if (left !== state) samples.push({ labels: status.with("state", left), value: undefined });
    }
    await this.#store.write(samples, atMs);
    for (const { instance, state } of changes) {
      if (state === undefined) this.#written.delete(instance);
      else this.#written.set(instance, state);
    }
  }
}

/** What to write for a host. Its series end if it has no state. */
interface Change {
  readonly instance: string;
  readonly isUp?: boolean;
  readonly state?: string;
}
