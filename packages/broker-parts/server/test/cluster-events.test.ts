import { Labels, type SeriesSamples } from "@mon/promql";
import { ClusterEventKind } from "@mon/proto";
import { expect, it } from "vitest";
import { readClusterEvents, scalingEvents } from "../src/observe/cluster-events.ts";

/** Returns the events of series that have a digit for each minute, or a space where they have no sample. */
async function eventsOf(...all: [labels: Record<string, string>, minutes: string][]): Promise<string[]> {
  const series = all.map(([labels, minutes]): SeriesSamples => {
    const present = [...minutes].flatMap((digit, minute) => (digit === " " ? [] : minute));
    return {
      labels: Labels.from(Object.entries(labels)),
      timestampsMs: Float64Array.from(present, (minute) => minute * 60_000),
      values: Float64Array.from(present, (minute) => Number(minutes[minute])),
    };
  });
  const events = await readClusterEvents(
    {
      async *select({ matchers }) {
        yield series.filter(({ labels }) => labels.get("__name__") === matchers[0]!.value);
      },
    },
    { startMs: 0, endMs: 600_000 },
    new AbortController().signal,
  );
  return events.map(({ atMs, kind, subject, previous = "" }) =>
    `${atMs / 60_000} ${Object.entries(ClusterEventKind).find(([, value]) => value === kind)![0]} ${subject} ${previous}`.trim(),
  );
}

it("lists a change of a member once, however many brokers have seen it", async () => {
  const up = (instance: string, broker: string) => ({ __name__: "mon_cluster_member_up", instance, broker });
  expect(
    await eventsOf(
      [up("a", "a"), "111111"],
      [up("b", "a"), "111111"],
      [up("a", "c"), " 1011 "],
      [up("b", "c"), " 1011 "],
    ),
  ).toEqual(["1 MEMBER_JOINED c", "2 MEMBER_UNREACHABLE c", "3 MEMBER_RETURNED c", "5 MEMBER_LEFT c"]);
});

it("lists the leader of each new term", async () => {
  const of = (__name__: string, instance: string) => ({ __name__, instance });
  expect(
    await eventsOf(
      [of("mon_raft_leader", "a"), "1110"],
      [of("mon_raft_term", "a"), "1112"],
      [of("mon_raft_leader", "b"), "0011"],
      [of("mon_raft_term", "b"), "1122"],
    ),
  ).toEqual(["2 LEADER_ELECTED b a"]);
});

it("lists a failover that brokers notice at different times once, and no outage as one", async () => {
  const up = (instance: string, server: string) => ({ __name__: "mon_redis_up", instance, server });
  expect(
    await eventsOf(
      [up("a", "r1"), "101   "],
      [up("b", "r1"), "1010  "],
      [up("a", "r2"), "   111"],
      [up("b", "r2"), "    11"],
    ),
  ).toEqual(["3 REDIS_FAILOVER r2 r1"]);
});

it("lists only the scaling decisions that change the number of brokers", () => {
  const decisions = [3, 5, 5].map((desired, atMs) => ({ atMs, current: 3, desired }));
  expect(scalingEvents({ decisions })).toMatchObject([{ atMs: 1, previous: "3", subject: "5" }]);
});
