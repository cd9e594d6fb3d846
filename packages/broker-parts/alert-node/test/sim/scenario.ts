import fc from "fast-check";

/** The setups of the simulation. With `replicated`, each sample is stored on two brokers, or on the last one of a pair. */
export const setups = {
  "one broker": { brokers: ["a"], storage: "shared" },
  "a shared store": { brokers: ["a", "b", "c"], storage: "shared" },
  "embedded stores": { brokers: ["a", "b", "c"], storage: "replicated" },
  "a pair with embedded stores": { brokers: ["a", "b"], storage: "replicated" },
} as const;

export type Setup = (typeof setups)[keyof typeof setups];

export const intervalMs = 5_000;
export const repeatMs = 60_000;
/** How much earlier than the oracle a cluster may send, because its group intervals begin at other times. */
export const leadMs = 10_000;
export const hosts: readonly string[] = ["h0", "h1", "h2"];

/** The ranges are shorter than the outages, so that a rule gives a wrong result if it is evaluated without the newest samples. */
export const rules: string = JSON.stringify({
  groups: [
    { alert: "High", expr: "last_over_time(level[10s]) == 1" },
    { alert: "HighForLong", expr: "last_over_time(level[10s]) == 1", for: "20s" },
    { alert: "Absent", expr: "absent_over_time(level[10s])" },
    { alert: "Repeated", expr: "count(last_over_time(level[10s]))" },
    { alert: "Acknowledged", expr: "count(last_over_time(level[10s]))" },
    { alert: "RecordingAbsent", expr: "absent_over_time(level:count[30s]) and on () level offset 30s" },
    { record: "level:count", expr: "count(last_over_time(level[10s]))" },
  ].map((rule) => ({ name: rule.alert ?? rule.record, rules: [rule] })),
});

const faultKinds = ["rolling restart", "crash", "older disk", "partition", "outage", "total crash"] as const;

export interface Fault {
  readonly kind: (typeof faultKinds)[number];
  /** Selects the affected broker. */
  readonly broker: number;
  readonly seconds: number;
  /** How long everything works afterwards. */
  readonly calmSeconds: number;
}

export interface Scenario {
  readonly faults: readonly Fault[];
  /** For each host, the seconds between the changes of its level. They repeat. */
  readonly levels: readonly (readonly number[])[];
  /** For each host, the percentage of the brokers' wait after which it delivers its backlog. */
  readonly lateness: readonly number[];
}

const forEachHost = { minLength: hosts.length, maxLength: hosts.length };

export const scenarios: fc.Arbitrary<Scenario> = fc.noBias(
  fc.record({
    faults: fc.array(
      fc.record({
        kind: fc.constantFrom(...faultKinds),
        broker: fc.nat(2),
        seconds: fc.integer({ min: 1, max: 120 }),
        calmSeconds: fc.integer({ min: 5, max: 100 }),
      }),
      { minLength: 1, maxLength: 5 },
    ),
    levels: fc.array(fc.array(fc.integer({ min: 5, max: 150 }), { minLength: 1, maxLength: 5 }), forEachHost),
    lateness: fc.array(fc.nat(90), forEachHost),
  }),
);
