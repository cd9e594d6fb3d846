import type { RuleSample, RuleStore } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { type HostStates, hostUpName } from "./host-states.ts";

/** The metric with a host's state in its `state` label. Its value is always 1. */
const statusName = "mon_host_status";
/** How often an unchanged series is rewritten. It is well within the five-minute lookback of queries. */
export const repeatMs = 60_000;
const lookBackMs = 300_000;

/** The values that were last written for a host. */
interface Written {
  readonly isUp: boolean | undefined;
  readonly states: readonly string[];
}

/**
 * Records `mon_host_up` and `mon_host_status` for all hosts. Changes are written at the next evaluation, and all series
 * once a minute. A series gets a stale marker when its host is forgotten or in maintenance, or has left that state.
 */
export class HostHistory {
  readonly #store: Pick<RuleStore, "select" | "write">;
  readonly #hosts: HostStates;
  #written = new Map<string, Written>();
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
        const states = [...(this.#written.get(instance)?.states ?? []), labels.get("state")];
        this.#written.set(instance, { isUp: undefined, states });
      }
    }
  }

  /** Writes the changes in O(hosts). @throws if the write fails, in which case the next call writes the same changes */
  async evaluate(atMs: number): Promise<void> {
    const isRepeated = atMs >= this.#repeatAtMs;
    const present = new Map<string, Written>();
    const samples: RuleSample[] = [];
    for (const [instance, isUp, state] of this.#hosts()) {
      const before = this.#written.get(instance);
      const states = [state];
      present.set(instance, { isUp, states });
      if (!isRepeated && before?.isUp === isUp && before.states[0] === state) continue;
      const left = before?.states.filter((old) => old !== state) ?? [];
      samples.push(upSample(instance, Number(isUp)), ...statusSamples(instance, states, 1));
      samples.push(...statusSamples(instance, left, undefined));
    }
    for (const [instance, { states }] of this.#written) {
      if (!present.has(instance))
        samples.push(upSample(instance, undefined), ...statusSamples(instance, states, undefined));
    }
    if (samples.length > 0) await this.#store.write(samples, atMs);
    this.#written = present;
    if (isRepeated) this.#repeatAtMs = atMs + repeatMs;
  }
}

function upSample(instance: string, value: number | undefined): RuleSample {
  return { labels: Labels.from(Object.entries({ __name__: hostUpName, instance })), value };
}

function statusSamples(instance: string, states: readonly string[], value: 1 | undefined): RuleSample[] {
  return states.map((state) => ({
    labels: Labels.from(Object.entries({ __name__: statusName, instance, state })),
    value,
  }));
}
