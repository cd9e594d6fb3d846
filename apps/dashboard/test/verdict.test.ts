import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  AlertSchema,
  BrokerState,
  FindingSeverity,
  FleetOutageSchema,
  GetTimelineResponseSchema,
  HostAlarmSchema,
  HostMaintenanceSchema,
  HostState,
  ListAlertHistoryResponseSchema,
  type StatusResponse,
  StatusResponseSchema,
} from "@mon/proto";
import { describe, expect, it } from "vitest";
import { filterFrom, matcherOf } from "../src/hosts/host-selection.ts";
import { messages as hostMessages } from "../src/hosts/messages.ts";
import { Format } from "../src/i18n/format.ts";
import { pointFromStatus } from "../src/intake/intake-history.ts";
import { messages } from "../src/overview/messages.ts";
import { type ProblemInputs, problemsOf, type Wording } from "../src/overview/problems.ts";
import { timelineEvents } from "../src/overview/timeline-events.ts";
import { type VerdictInputs, verdictOf } from "../src/overview/verdict.ts";
import { fleetOf, hostOf } from "./support/fleet-of.ts";

type Change = Partial<ProblemInputs & VerdictInputs>;

const wording: Wording = {
  t: messages.en,
  hostText: hostMessages.en,
  format: new Format("en", "UTC", () => 0),
};
const status = (change: MessageInitShape<typeof StatusResponseSchema> = {}): StatusResponse =>
  create(StatusResponseSchema, {
    state: BrokerState.SERVING,
    intake: { samplesPerSecond: 412, ackLatency: { count: 10n, p99Ms: 1.8 } },
    ...(change as object),
  });
const usual = {
  ...{
    status: status(),
    history: [pointFromStatus(status())],
    pending: [],
    silenceMs: 0,
    failing: false,
    isOutdated: false,
    haveRulesRun: true,
  },
  ...{
    fleet: fleetOf(hostOf("a"), hostOf("b")),
    alarm: undefined,
    usage: undefined,
    alerts: [],
  },
};
const down = (key: string) => hostOf(key, { state: "down" });
const alert = (alertname: string, hostId: string) =>
  create(AlertSchema, { labels: { alertname, severity: "critical" }, hostId, fingerprint: `f-${hostId}` });

function problems(change: Change): string[] {
  return problemsOf({ ...usual, ...change }, wording).map(({ tone, title, detail, link }) =>
    `${tone}: ${title}: ${detail} > ${[link.to, ...Object.values(link.params ?? {})].join(" ")}`.replaceAll(
      "\u00a0",
      " ",
    ),
  );
}

function verdict(change: Change): string {
  const inputs = { ...usual, ...change };
  const { level, title, detail } = verdictOf({ ...inputs, problems: problemsOf(inputs, wording) }, wording);
  return `${level}: ${title}: ${detail}`.replaceAll("\u00a0", " ");
}

describe("the verdict", () => {
  it("gives the figures when all is well", () => {
    expect(verdict({})).toBe(
      "good: All well: 2 of 2 hosts healthy · 0 alerts firing · 412 samples/s stored · acknowledged in 1.80 ms (p99)",
    );
  });

  it("says in a cluster which figures are those of one broker", () => {
    expect(verdict({ status: status({ clusterId: "c" }) })).toContain("firing · this broker: 412 samples/s");
  });

  it("says that no data arrives, unless hosts report as often as usual", () => {
    const idle = status({ intake: { samplesPerSecond: 0 } });
    const fleet = fleetOf(hostOf("a", { state: "registered" }));
    expect(verdict({ status: idle, fleet })).toBe(
      "waiting: No data: 1 host known, and no report arrives now.",
    );
    expect(verdict({ status: idle })).toContain("good: All well");
  });

  it.each<[Change, string]>([
    [{ haveRulesRun: false }, "waiting: Ready: Alert rules have not run yet."],
    [{ pending: [alert("Full", "a")] }, "good: Nothing urgent"],
    [{ fleet: fleetOf() }, "waiting: Ready: No host has reported yet."],
    [{ fleet: fleetOf(down("a")) }, "bad: 1 problem needs attention: 0 of 1 host healthy"],
    [{ status: status({ state: BrokerState.STARTING }) }, "waiting: Starting"],
    [{ status: status({ state: BrokerState.DRAINING }) }, "warning: Stopping"],
    [{ isOutdated: true, silenceMs: 12_000 }, "bad: No response: The broker has not responded for 12 s."],
    [{ status: null, failing: true }, "bad: No connection"],
    [{ status: null }, "waiting: Connecting"],
  ])("is not that all is well in case %#", (change, expected) => {
    expect(verdict(change)).toContain(expected);
  });
});

describe("the problems", () => {
  it("name hosts that fell silent together only once", () => {
    const outages = [
      create(FleetOutageSchema, { keys: ["db-7", "db-8"], common: "rack=r1", commonCount: 6 }),
    ];
    const findings = [{ kind: "hosts_silent", severity: FindingSeverity.WARNING }];
    const fleet = { ...fleetOf(down("db-7"), down("db-8")), outages };
    expect(problems({ fleet, status: status({ findings }), alerts: [alert("HostDown", "db-7")] })).toEqual([
      "bad: 2 hosts stopped reporting (2 of 6 rack=r1): db-7, db-8 · since Jan 1 00:00 > /hosts down",
    ]);
  });

  it("name a few hosts of each state, but none in maintenance", () => {
    const maintained = hostOf("m", { state: "down", maintenance: create(HostMaintenanceSchema) });
    const fleet = fleetOf(
      ...[..."abcde"].map(down),
      hostOf("s", { state: "suspect", reason: "a check fails" }),
      maintained,
    );
    expect(problems({ fleet })).toEqual([
      "bad: 5 hosts are down: a, b, c, d and 1 more · since Jan 1 00:00 > /hosts down",
      "warning: 1 host is suspect: s · A check fails · since Jan 1 00:00 > /hosts/s",
    ]);
  });

  it("have one entry for each rule", () => {
    expect(problems({ alerts: [alert("Full", "a"), alert("Full", "b"), alert("Hot", "c")] })).toEqual([
      "bad: Full (2 alerts): a, b · since Jan 1 00:00 > /alerts Full",
      "bad: Hot: c · since Jan 1 00:00 > /alerts/f-c 0",
    ]);
  });

  it("link to exactly the hosts that they count", () => {
    const maintained = hostOf("m", { state: "down", maintenance: create(HostMaintenanceSchema) });
    const outages = [create(FleetOutageSchema, { keys: ["a", "b", "c"] })];
    for (const fleet of [
      fleetOf(...["a", "b", "c"].map(down), maintained),
      { ...fleetOf(...["a", "b", "c", "d", "e"].map(down), maintained), outages },
    ]) {
      const listed = problemsOf({ ...usual, fleet }, wording).map(({ link }) => {
        const filter = filterFrom(new URLSearchParams(link.params as Record<string, string>));
        return fleet.hosts
          .filter(matcherOf(filter))
          .map(({ key }) => key)
          .join("");
      });
      expect(listed).toEqual(fleet.outages.length === 0 ? ["abc"] : ["abc", "de"]);
    }
  });

  it("say why no host is marked as down when very many fail", () => {
    const alarm = create(HostAlarmSchema, { failing: 9n, watched: 9n });
    expect(problems({ alarm })).toEqual([
      expect.stringContaining("9 of 9 hosts failed at once: They are not marked as down"),
    ]);
  });

  it("include rejected samples and a store that is behind", () => {
    const findings = [
      {
        kind: "samples_rejected",
        severity: FindingSeverity.WARNING,
        summary: "samples from shop were rejected",
        remedy: "check the clock; monctl rejections has the details",
      },
    ];
    const full = status({ findings, intake: { bytesInFlight: 90n, bytesInFlightMax: 100n } });
    expect(problems({ status: full })).toEqual([
      "warning: Samples from shop were rejected: Check the clock. > /settings/intake",
      expect.stringContaining("take 90.0 % of their memory limit"),
    ]);
  });

  it("include the broker's findings, the worst first, with a link in place of a command", () => {
    const remedy = "start it, or `monctl cluster remove c`";
    const findings = [
      { severity: FindingSeverity.WARNING, summary: "all data has 1 of 2 copies" },
      {
        severity: FindingSeverity.CRITICAL,
        summary: "broker c is down",
        meaning: "results are partial",
        remedy,
      },
    ];
    expect(problems({ status: status({ findings }) })).toEqual([
      "bad: Broker c is down: Results are partial. Start it. > /cluster",
      "warning: All data has 1 of 2 copies:  > /cluster",
    ]);
  });
});

it("joins outages that began within three minutes into one event, which lasts until the last has ended", () => {
  const episode = (key: string, startMs: bigint, endMs: bigint) => ({
    key,
    state: HostState.DOWN,
    startMs,
    endMs,
  });
  const episodes = [
    episode("c", 900_000n, 0n),
    episode("b", 60_000n, 300_000n),
    episode("a", 1_000n, 500_000n),
  ];
  const events = timelineEvents(
    create(ListAlertHistoryResponseSchema),
    create(GetTimelineResponseSchema, { episodes }),
    wording,
  );
  expect(events).toMatchObject([
    { title: "1 host down", startMs: 900_000, endMs: undefined, link: { to: "/hosts/c" } },
    { title: "2 hosts down", startMs: 1_000, endMs: 500_000, link: { params: { compare: "a,b" } } },
  ]);
});
