import fc from "fast-check";
import { expect, it } from "vitest";
import { MergedAlerts } from "../src/routing/merged-alerts.ts";
import { standbyMsOf } from "../src/routing/senders.ts";
import { eventsOf, receiversOf, TestRouter } from "./support/test-router.ts";

const config = {
  route: { receiver: "a", group_by: ["team"], group_wait: "5s", group_interval: "20s" },
  inhibit_rules: [{ source_match: { alertname: "Cause" }, target_match: { alertname: "Effect" } }],
  receivers: receiversOf("a"),
};
const integrations = new Set(["a/webhook[0]"]);

/** Three brokers. Each second, each one first pulls the alerts and the logs of those that it reaches, and then all send. */
class Simulation {
  readonly brokers = [0, 1, 2].map(() => new TestRouter(config));
  readonly #merged = this.brokers.map(() => new MergedAlerts());
  /** Bit `3 * from + to` is set if the calls in that direction fail. */
  cuts = 0;

  /** Returns the events of each notification. */
  run(seconds: number): string[][] {
    return Array.from({ length: seconds }).flatMap(() => {
      const views = this.brokers.map((broker, from) => {
        const reached = [0, 1, 2].filter((to) => to !== from && !(this.cuts & (1 << (3 * from + to))));
        for (const to of reached) broker.log.merge(this.brokers[to]!.log.since(0), broker.nowMs);
        const senders = reached.map((to) => ({ nodeId: `${to}`, integrations, queued: new Set<string>() }));
        broker.conditions = { standbyMs: (message) => standbyMsOf(`${from}`, senders, message) };
        const alerts = [from, ...reached].flatMap((i) => [...this.brokers[i]!.alerts.values()]);
        return {
          alerts: this.#merged[from]!.merge(alerts, broker.nowMs, 50_000),
          isPartial: reached.length < 2,
        };
      });
      return this.brokers.flatMap((broker, i) => broker.step(views[i]).map(eventsOf));
    });
  }

  /** Fires or resolves one of six alerts, which form two groups across all brokers. Returns the event. */
  toggle(index: number): string {
    const broker = this.brokers[index % 3]!;
    const name = `A${index} team=${index % 2}`;
    const event = `${broker.alerts.get(name)?.state === "firing" ? "-" : "+"}${name}`;
    broker.change(event);
    return event;
  }
}

const step = fc.record({ index: fc.nat(5), seconds: fc.integer({ min: 1, max: 40 }), cuts: fc.nat(511) });
const steps = fc.array(step, { minLength: 5, maxLength: 20 });

it("three connected brokers send exactly what one broker would (P14)", () => {
  fc.assert(
    fc.property(steps, (timeline) => {
      const cluster = new Simulation();
      const single = new TestRouter(config);
      for (const { index, seconds } of timeline) {
        single.change(cluster.toggle(index));
        // Changes and flushes are at multiples of 5 s, so that each notification reaches all logs before the next change.
        const expected = Array.from({ length: 5 * seconds }).flatMap(() => single.step().map(eventsOf));
        expect(cluster.run(5 * seconds).sort()).toEqual(expected.sort());
      }
    }),
    { numRuns: 20 },
  );
});

it("whichever calls between brokers fail, the receiver learns of each firing alert, and in the end of each resolved one (P14)", () => {
  fc.assert(
    fc.property(steps, (timeline) => {
      const cluster = new Simulation();
      // The brokers act one after the other within each second.
      for (const [i, broker] of cluster.brokers.entries()) broker.nowMs += 100 * i;
      /** The alerts that the receiver has not known as firing at any time since they fired. */
      const missed = new Set<string>();
      const actual = new Map<string, string>();
      const received = new Map<string, string>();
      const firing = (states: Map<string, string>) =>
        [...states.values()].filter((event) => event.startsWith("+")).sort();
      const run = (seconds: number): void => {
        for (const event of cluster.run(seconds).flat()) {
          received.set(event.slice(1), event);
          missed.delete(event);
        }
      };
      for (const { index, seconds, cuts } of timeline) {
        cluster.cuts = cuts;
        const event = cluster.toggle(index).split(" ")[0]!;
        actual.set(`A${index}`, event);
        if (received.get(`A${index}`) !== event) missed.add(event);
        run(seconds);
      }
      run(120);
      expect(firing(actual).filter((event) => missed.has(event))).toEqual([]);
      cluster.cuts = 0;
      run(120);
      expect(firing(received)).toEqual(firing(actual));
    }),
  );
});

it("an alert of an unreachable broker inhibits only until another broker would have taken it over (P14)", () => {
  const cluster = new Simulation();
  cluster.brokers[0]!.change("+Cause team=0");
  cluster.brokers[1]!.change("+Effect team=1");
  expect(cluster.run(100)).toEqual([["+Cause"]]);
  cluster.cuts = 511;
  expect([cluster.run(45), cluster.run(30)]).toEqual([[], [["+Effect"]]]);
});

it("a broker waits for one that has queued the message, and not for one that lacks the integration", () => {
  const message = { id: "m", groupKey: "{}:{}", integration: "a/webhook[0]" };
  const waitsOf = (other: object): Set<number> =>
    new Set(
      ["ab", "ba"].map(([own, nodeId]) =>
        standbyMsOf(own!, [{ nodeId: nodeId!, integrations, queued: new Set(), ...other }], message),
      ),
    );
  expect(waitsOf({})).toEqual(new Set([0, 15_000]));
  expect(waitsOf({ queued: new Set(["m"]) })).toEqual(new Set([0, Number.POSITIVE_INFINITY]));
  expect(waitsOf({ integrations: new Set() })).toEqual(new Set([0]));
});

it.each([0, 1, 2])(
  "an alert that only broker %d has is notified, although the others send its group at each interval (P14)",
  (hidden) => {
    const cluster = new Simulation();
    cluster.cuts = 0b001_001_001 << hidden;
    const runBusy = (change: string): string[] => {
      cluster.brokers[hidden]!.change(`${change} team=0`);
      return [0, 1, 2, 3].flatMap((i) => {
        cluster.brokers[(hidden + 1) % 3]!.change(`+Other team=0 id=${change}${i}`);
        return cluster.run(20).flat();
      });
    };
    for (const change of ["+Hidden", "-Hidden"]) expect(runBusy(change)).toContain(change);
  },
);
