import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import type { AlertFacts, ClusterFacts, HealthFacts, MemberFacts } from "../src/health/facts.ts";
import { findingKinds, findingText } from "../src/health/finding.ts";
import { findingsFrom } from "../src/health/findings.ts";

const day = 86_400_000;
const nowMs = 1_700_000_000_000;

function member(nodeId: string, change: Partial<MemberFacts> = {}): MemberFacts {
  return {
    nodeId,
    state: "active",
    version: "1.2.0",
    agentAddress: `${nodeId}:7400`,
    silentMs: nodeId === "a" ? undefined : 200,
    takesReports: true,
    ...change,
  };
}

const dead = { state: "down", silentMs: 60_000, takesReports: false } as const;
const suspect = { silentMs: 3_000, takesReports: false } as const;

function clusterOf(change: Partial<ClusterFacts> = {}): ClusterFacts {
  return {
    nodeId: "a",
    scope: "local",
    isLogUsable: true,
    leaderId: "a",
    members: ["a", "b", "c"].map((nodeId) => member(nodeId)),
    copies: { wanted: 2, least: 2, missingShare: 0 },
    exclusion: undefined,
    idleSettings: [],
    refusedShare: 0,
    change: undefined,
    ...change,
  };
}

function findings(change: Partial<HealthFacts>) {
  return findingsFrom({
    refusal: undefined,
    store: { damage: [] },
    clock: { offset: undefined, doubt: undefined },
    hostListProblems: [],
    ruleProblems: [],
    certificates: [],
    cluster: undefined,
    nowMs,
    ...change,
  });
}

function told(change: Partial<HealthFacts>): string[] {
  return findings(change).map((finding) => `${finding.severity}: ${findingText(finding)}`);
}

const inCluster = (change: Partial<ClusterFacts>): Partial<HealthFacts> => ({ cluster: clusterOf(change) });
const certificate = (lifeDays: number, leftDays: number) => ({
  key: "tls.certFile",
  beginsAtMs: nowMs - (lifeDays - leftDays) * day,
  endsAtMs: nowMs + leftDays * day,
});

describe("findings", () => {
  it.each<[string, Partial<HealthFacts>, readonly string[]]>([
    ["nothing of a broker that is well", {}, []],
    ["nothing of a cluster that is well", inCluster({}), []],
    [
      "that reports are refused while a shared store is down",
      {
        ...inCluster({ scope: "shared", copies: undefined }),
        store: { damage: [], unavailable: "redis is down" },
      },
      ["critical: redis is down: reports are refused"],
    ],
    [
      "a migration",
      { store: { damage: [], migration: "samples are being moved" } },
      [
        "notice: samples are being moved: queries over that time are partial, rules that read it wait, and backups fail",
      ],
    ],
    [
      "a slot that is refused",
      { store: { damage: [], unavailableShards: ["the move of slot 1 was interrupted"] } },
      ["critical: the move of slot 1 was interrupted: the reports of some hosts are refused"],
    ],
    [
      "a shard that writes avoid",
      { store: { damage: [], unavailableShards: ["a is down"], avoidsUnavailableShards: true } },
      ["critical: a is down: reports go to the other shards, and queries that need this one may fail"],
    ],
    [
      "a shorter retention, with what it deletes",
      {
        pendingRetentions: [{ summary: "the retention is shortened", consequence: "2 GiB will be deleted" }],
      },
      ["notice: the retention is shortened: 2 GiB will be deleted"],
    ],
    [
      "hosts that fell silent, event by event",
      {
        silence: {
          outages: [
            { sinceMs: nowMs - 60_000, hosts: ["a", "b", "c", "d", "e", "f"], common: "rack=r12" },
            { sinceMs: nowMs - 2 * day, hosts: ["db-7"], common: "" },
          ],
          unheardSinceMs: undefined,
        },
      },
      [
        "warning: 6 hosts silent since 22:12 UTC (all rack=r12): a, b, c, d and 2 more",
        "warning: 1 host silent since 2023-11-12 22:13 UTC: db-7",
      ],
    ],
    [
      "an isolated broker, and its suspect hosts",
      { silence: { outages: [], unheardSinceMs: undefined, isolatedSinceMs: nowMs, suspect: ["a", "b"] } },
      [
        "critical: this broker has reached neither other brokers nor hosts since 22:13 UTC: it cannot tell whether hosts are down, and shows them as suspect",
        "warning: 2 hosts suspect: a, b",
      ],
    ],
    [
      "many events in few lines, after the silence of all",
      {
        silence: {
          outages: ["a", "b", "c", "d"].map((key) => ({ sinceMs: nowMs, hosts: [key], common: "" })),
          unheardSinceMs: nowMs - 60_000,
        },
      },
      [
        "warning: no reports since 22:12 UTC: all hosts are silent, or this broker is cut off from them",
        "warning: 1 host silent since 22:13 UTC: a",
        "warning: 1 host silent since 22:13 UTC: b",
        "warning: 2 other hosts silent, the first since 22:13 UTC: c, d",
      ],
    ],
    [
      "a dead broker, and how many copies are left",
      inCluster({
        members: [member("a"), member("b"), member("c", dead)],
        copies: { wanted: 2, least: 1, missingShare: 0.667 },
      }),
      [
        "warning: broker c is down: other brokers take over its share",
        "warning: 67 % of the data has 1 of 2 copies: it is lost if another disk fails",
      ],
    ],
    [
      "two of three copies, which survive the failure of a disk",
      inCluster({ copies: { wanted: 3, least: 2, missingShare: 1 } }),
      ["warning: all data has 2 of 3 copies: the cluster tolerates fewer failures"],
    ],
    [
      "dead brokers that may have acknowledged writes alone",
      inCluster({
        members: [member("a"), member("b", dead), member("c", dead)],
        copies: { wanted: 3, least: 1, missingShare: 1 },
        missedHolders: ["b", "c"],
      }),
      [
        "warning: brokers b and c are down",
        "warning: some data may have no reachable copy: query results are partial, because it may be only on brokers b and c",
      ],
    ],
    [
      "a dead broker that alone had something",
      inCluster({
        members: [member("a"), member("b", dead)],
        copies: { wanted: 1, least: 0, missingShare: 0.5 },
      }),
      [
        "critical: broker b is down",
        "critical: 50 % of the data has 0 of 1 copies: query results are incomplete",
      ],
    ],
    [
      "a lost majority where each has a store, and that reports are refused",
      {
        refusal: "too few brokers answer to store reports",
        ...inCluster({
          members: [member("a"), member("b", dead), member("c", { ...suspect, silentMs: 20_000 })],
          leaderId: undefined,
          refusedShare: 1,
          copies: { wanted: 2, least: 0, missingShare: 1 },
        }),
      },
      [
        "critical: too few brokers answer to store reports: reports are refused",
        "critical: brokers b and c are down",
        "critical: some data has 0 of 2 copies: query results are incomplete",
        "warning: no leader of the cluster is known: changes of the cluster wait for a majority",
      ],
    ],
    [
      "a broker that has just gone silent",
      inCluster({ members: [member("a"), member("b", suspect)] }),
      ["notice: broker b does not answer: that counts as down after 10 seconds"],
    ],
    [
      "nothing of a broker that is back, and down by what the cluster has agreed on",
      inCluster({ members: [member("a"), member("b", { state: "down" })] }),
      [],
    ],
    [
      "a broker whose disk is full",
      inCluster({ members: [member("a"), member("b", { takesReports: false })] }),
      ["notice: broker b stores nothing for now: other brokers store the reports meanwhile"],
    ],
    ...(["shared", "local"] as const).map((scope): [string, Partial<HealthFacts>, string[]] => [
      `no other broker that stores reports, when all ${scope} stores are full`,
      {
        store: { damage: [], unavailable: "the store is full" },
        ...inCluster({ scope, members: ["a", "b", "c"].map((id) => member(id, { takesReports: false })) }),
      },
      ["critical: the store is full: reports are refused", "notice: brokers b and c store nothing for now"],
    ]),
    [
      "hosts that too few brokers are there for",
      inCluster({ refusedShare: 0.2 }),
      ["critical: 20 % of the reports are refused: too few brokers can store them"],
    ],
    [
      "a dead broker whose copies were replaced, and not one that has left on request",
      inCluster({
        members: [
          member("a"),
          member("b", { state: "left", silentMs: undefined }),
          member("c", { state: "left", silentMs: undefined, isEvicted: true }),
        ],
      }),
      [
        "warning: broker c is down: other brokers have taken over its share, but the cluster tolerates fewer failures",
      ],
    ],
    [
      "only that it is no member, to a broker that has left",
      inCluster({ members: [member("b", dead), member("c", dead)], leaderId: undefined }),
      ["warning: this broker is not a member of the cluster: it has left, and stores nothing"],
    ],
    [
      "only the findings of others, on a broker that was removed without its knowledge",
      inCluster({
        members: [member("a"), member("b", dead), member("c", dead)],
        exclusion: "a was removed from the cluster",
      }),
      ["warning: this broker is not a member of the cluster: a was removed from the cluster"],
    ],
    [
      "a key that has no effect",
      inCluster({
        idleSettings: [
          { key: "cluster.copies", configured: "3", agreed: "2", command: "monctl ring set --copies 3" },
        ],
      }),
      ["notice: cluster.copies is 3 here, which has no effect: the cluster has 2"],
    ],
    [
      "a broker that has left, and died before it had handed over all its data",
      inCluster({ members: [member("a"), member("b"), member("c", { ...dead, state: "left" })] }),
      ["warning: broker c is down: other brokers take over its share"],
    ],
    [
      "builds of one version from different commits",
      inCluster({
        members: [
          member("a", { version: "1.9.0+1a2b3c4" }),
          member("b", { version: "1.9.0+f00ba12" }),
          member("c", { version: "1.9.0" }),
        ],
      }),
      [],
    ],
    [
      "an upgrade that is not done",
      inCluster({
        members: [
          member("a", { version: "1.10.0" }),
          member("b", { version: "1.9.0" }),
          member("c", { version: "1.9.1" }),
          member("d", { version: "1.8.0", state: "left" }),
        ],
      }),
      [
        "notice: brokers c and b are older than version 1.10.0: brokers work together only if they are at most one minor version apart",
      ],
    ],
    [
      "a clock that makes it refuse reports, once",
      { refusal: "this clock is 60 s off", clock: { offset: "this clock is 60 s off", doubt: undefined } },
      ["critical: this clock is 60 s off: reports are refused"],
    ],
    [
      "a store that cannot be written, of a broker that is alone",
      { store: { unavailable: "no space left", damage: [] } },
      ["critical: no space left: reports are refused"],
    ],
    ["nothing of a certificate that is good", { certificates: [certificate(365, 31)] }, []],
    [
      "a certificate that expires",
      { certificates: [certificate(365, 20)] },
      ["notice: the certificate of tls.certFile expires in 20 days: callers refuse to connect from then on"],
    ],
    [
      "a certificate that was not renewed in its last week",
      { certificates: [certificate(365, 3)] },
      ["warning: the certificate of tls.certFile expires in 3 days: callers refuse to connect from then on"],
    ],
    [
      "a certificate that is over",
      { certificates: [certificate(365, -1)] },
      ["critical: the certificate of tls.certFile has expired: callers refuse to connect"],
    ],
    ["nothing of one for a day that programs renew", { certificates: [certificate(1, 0.5)] }, []],
  ])("name %s", (_, facts, expected) => {
    expect(told(facts)).toEqual(expected);
  });

  const change = { wish: "add d", ageMs: 240_000, waitsFor: ["b", "d"], isDraining: false, absent: [] };
  it.each<[string, Partial<ClusterFacts>, readonly string[]]>([
    ["is under way", { change }, []],
    ["waits for one that is down", { change, members: [member("a"), member("d", dead)] }, ["d"]],
    ["copies from one that does not answer", { change: { ...change, absent: ["c"] } }, ["c"]],
    ["waits for writes that take minutes", { change: { ...change, isDraining: true } }, ["b", "d"]],
    ["waits for writes that have just begun", { change: { ...change, isDraining: true, ageMs: 2_000 } }, []],
  ])("name whom a change of the ring that %s waits for", (_, facts, expected) => {
    const hanging = findings(inCluster(facts)).filter(({ kind }) => kind === "ring_change_hangs");
    expect(hanging.flatMap(({ brokerIds }) => brokerIds)).toEqual(expected);
    if (expected.length === 0) return;
    expect(hanging[0]!.summary).toMatch(
      /^a change of the ring \(add d\) began 4 minutes ago, and now waits for broker/,
    );
    expect(JSON.stringify(hanging)).toContain("the change cannot finish");
    expect(hanging[0]!.remedy).toContain("monctl ring abort");
  });

  const alert: AlertFacts = {
    name: "HostDown",
    summary: "db-7 is down",
    instance: "db-7",
    severity: "critical",
    sinceMs: nowMs,
    isAboutBroker: false,
  };
  const silence = { outages: [{ sinceMs: nowMs, hosts: ["db-7"], common: "" }], unheardSinceMs: undefined };

  it("name a silent host once, as badly as its alert, and other alerts by rule", () => {
    const disk = { ...alert, name: "HostDiskFull", summary: "/ of db-7 is 99 % full" };
    const elsewhere = { ...disk, instance: "db-8", summary: "/ of db-8 is 98 % full", sinceMs: nowMs + 1 };
    expect(told({ silence, alerts: [alert, disk, elsewhere] })).toEqual([
      "critical: 1 host silent since 22:13 UTC: db-7",
      "critical: / of db-7 is 99 % full (HostDiskFull since 22:13 UTC, and 1 more)",
    ]);
    expect(told({ alerts: [{ ...alert, summary: "" }] })).toEqual([
      "critical: an alert fires for db-7 (HostDown since 22:13 UTC)",
    ]);
  });

  it("leave out alerts that say what a finding says", () => {
    const alerts = ["MonStoreUnavailable", "MonNotReady"].map((name) => ({ ...alert, name }));
    expect(told({ store: { damage: [], unavailable: "the disk is full" }, alerts })).toHaveLength(1);
  });

  it("are all explained to operators", () => {
    const page = readFileSync(new URL("../../../../docs/operations.md", import.meta.url), "utf8");
    const explained = [...page.matchAll(/^\| `(\w+)` +\| (?:critical|warning|notice)/gm)].map(
      ([, kind]) => kind,
    );
    expect(explained).toEqual([...findingKinds]);
  });

  it("take a few lines, however much is wrong", () => {
    const ids = Array.from({ length: 40 }, (_, index) => `mon-${index}`);
    const damage = ids.map((id) => `a block of ${id} is damaged`);
    const facts = {
      store: { damage },
      ...inCluster({ members: [member("a"), ...ids.map((id) => member(id, dead))] }),
    };
    expect(told(facts)).toEqual([
      "warning: a block of mon-0 is damaged",
      "warning: a block of mon-1 is damaged",
      "warning: 38 more of the same kind",
      "warning: brokers mon-0, mon-1, mon-2, mon-3 and 36 others are down: other brokers take over their share",
    ]);
  });

  it("have a remedy, unless they end by themselves", () => {
    const [down] = findings(inCluster({ members: [member("a"), member("b"), member("c", dead)] }));
    expect(down!.remedy).toMatch(/^start it; /);
    expect(down!.brokerIds).toEqual(["c"]);
  });
});

it("names the brokers whose notifications fail, once for each problem", () => {
  const failing = { summary: "a notification to slack failed", answer: "HTTP 404", ongoing: true };
  const deliveryProblems = [
    {
      brokerId: "a",
      summary: "2 notifications wait for the rate limit of wecom",
      answer: "",
      ongoing: false,
    },
    { brokerId: "a", ...failing },
    { brokerId: "b", ...failing },
  ];
  expect(findings({ ...inCluster({}), deliveryProblems })).toMatchObject([
    {
      kind: "alert_delivery",
      severity: "warning",
      summary: `on a, b, ${failing.summary}`,
      meaning: "HTTP 404",
      brokerIds: ["a", "b"],
    },
    { kind: "alert_delivery", severity: "notice", brokerIds: ["a"] },
  ]);
});

it.each([
  [["east", "east", "west"], "abc", "zone east would end the majority: it has 2 of 3 voters"],
  [["east", "west"], "a", "zone east would end the majority: it has 1 of 1 voters"],
  [["east", "east", "east", "west", "north"], "abcde", "it has 3 of 5 voters"],
  [["east", "east", "west", "north"], "acd", undefined],
  [["east", "east", "east"], "abc", undefined],
  [["", "", "west"], "abc", undefined],
])("checks whether the zones %j with the voters %s outlast the loss of one", (zones, voters, text) => {
  const members = zones.map((zone, i) => member("abcde"[i]!, { zone }));
  expect(findings({ cluster: clusterOf({ members, voters: [...voters] }) })).toMatchObject(
    text === undefined
      ? []
      : [{ kind: "zone_majority", severity: "warning", summary: expect.stringContaining(text) }],
  );
});
