import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { startAlertmanager } from "../../../tools/harness/alertmanager.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { AlertmanagerClient, type AlertSenders, startAlertSenders } from "./support/alertmanager-client.ts";

const timeout = 180_000;
const stack = new AsyncDisposableStack();
const startMs = Date.now();
const at = (hours: number): string => new Date(startMs + hours * 3_600_000).toISOString();
/** The broker, and then Alertmanager. */
const sides: { client: AlertmanagerClient; inbox: AlertInbox }[] = [];
let senders: AlertSenders;

const configOf = ({ url }: AlertInbox) => ({
  global: { resolve_timeout: "7h", smtp_auth_password: "hidden" },
  route: {
    receiver: "ops",
    group_by: ["alertname"],
    group_wait: "0s",
    group_interval: "1s",
    routes: [
      { matchers: ['team="db"'], receiver: "db", group_by: ["team", "zone"], continue: true },
      { match_re: { team: "db|web" }, group_by: ["..."] },
    ],
  },
  inhibit_rules: [
    { source_match: { alertname: "Cause" }, target_match: { alertname: "Effect" }, equal: ["zone"] },
  ],
  time_intervals: [
    {
      name: "night",
      time_intervals: [{ times: [{ start_time: "01:00", end_time: "05:00" }], years: ["2030"] }],
    },
  ],
  receivers: [{ name: "ops", webhook_configs: [{ url: `${url}hidden` }] }, { name: "db" }],
});

beforeAll(async () => {
  const { path } = stack.use(await TempDirectory.create());
  const [ours, theirs] = [stack.use(await AlertInbox.start()), stack.use(await AlertInbox.start())];
  const file = join(path, "alertmanager.yml");
  await writeFile(file, JSON.stringify(configOf(ours)));
  const settings = ["starterRules=false", 'externalLabels=["region=eu"]'].flatMap((each) => [
    "--set",
    `alerts.${each}`,
  ]);
  const { httpUrl } = stack.use(
    await BrokerProcess.start({ args: ["--alertmanager-config", file, ...settings] }),
  );
  const { url } = stack.use(await startAlertmanager(configOf(theirs)));
  sides.push(
    { client: new AlertmanagerClient(httpUrl), inbox: ours },
    { client: new AlertmanagerClient(url), inbox: theirs },
  );
  senders = stack.use(await startAlertSenders(path, { prometheus: [httpUrl, url], vmalert: [httpUrl, url] }));
}, timeout);
afterAll(() => stack.disposeAsync());

/** Parses JSON without what must differ: random ids, exact times, and a field that Alertmanager 0.25 lacks. */
function comparable(text: string): unknown {
  return JSON.parse(text.replaceAll(/[0-9a-f-]{36}/g, "id") || "null", (name, value) => {
    if (name.endsWith("At")) return Math.floor((Date.parse(value) - startMs) / 3_600_000 + 0.5);
    return name === "mutedBy" ? undefined : value;
  });
}

/** Expects the same result from both sides, and returns it. */
async function same<T>(
  run: (client: AlertmanagerClient, inbox: AlertInbox) => Promise<T>,
  what?: string,
): Promise<T> {
  const [ours, theirs] = await Promise.all(sides.map(({ client, inbox }) => run(client, inbox)));
  expect(ours, what).toEqual(theirs);
  return ours!;
}

function sameResponse(method: string, path: string, body?: unknown): Promise<unknown> {
  return same(
    async (client) => {
      const { status, text } = await client.send(method, path, body);
      return status === 200 ? comparable(text) : status;
    },
    `${method} ${path} ${JSON.stringify(body)}`,
  );
}

/** Alertmanager groups and inhibits alerts a moment after it has responded to their post. */
const sameList = (path: string): Promise<unknown> => vi.waitFor(() => sameResponse("GET", path), waiting);

const matcher = { name: "job", value: "shop", isRegex: false };
const silence = {
  matchers: [matcher],
  startsAt: at(-1),
  endsAt: at(1),
  createdBy: "ann",
  comment: "release",
};

describe("a broker behaves as Alertmanager does", { timeout }, () => {
  it("when it validates alerts", async () => {
    const labels = { alertname: "Valid" };
    const times = [
      "2020-01-02T03:04:05",
      "2020-01-02 03:04:05",
      "2020-01-02T03:04:05.123456789+02:00",
      "2020-01-02T03:04:05.000+0200",
      "2020-02-30T00:00:00Z",
      "0001-01-01T00:00:00Z",
      "yesterday",
      5,
      null,
    ];
    const bodies = [
      [],
      {},
      [{}],
      [{ labels: {} }],
      [{ labels: { alertname: "" } }],
      [{ labels: { alertname: 1 } }],
      [{ labels: { "": "a" } }],
      [{ labels, annotations: [] }],
      [{ labels, startsAt: at(2), endsAt: at(1) }],
      [{ labels, startsAt: at(8) }],
      [{ Labels: { ...labels, empty: "" }, annotations: null, status: "firing" }],
      [
        { labels: {} },
        {
          labels: { alertname: "BesideInvalid" },
          annotations: { empty: "" },
          generatorURL: "/graph?g0.expr=up",
        },
      ],
      ...times.map((startsAt, i) => [{ labels: { alertname: `Time${i}` }, startsAt }]),
    ];
    for (const body of bodies) await sameResponse("POST", "alerts", body);
    expect(await sameList("alerts")).not.toEqual([]);
  });

  it("when it merges any two periods of an alert", async () => {
    const periods = [undefined, -4, -2, 1].flatMap((start) =>
      [undefined, -3, -1, 2, 9].map((end) => ({ startsAt: start && at(start), endsAt: end && at(end) })),
    );
    const pairs = periods.flatMap((first) => periods.map((second) => [first, second]));
    for (const step of [0, 1]) {
      const alerts = pairs.map((pair, i) => ({
        labels: { alertname: "Merged", i: `${i}` },
        annotations: { step: `${step}` },
        ...pair[step],
      }));
      await sameResponse("POST", "alerts", alerts);
      await sameResponse("GET", "alerts?filter=alertname=Merged");
    }
    await sameResponse(
      "POST",
      "alerts",
      pairs.map((_, i) => ({ labels: { alertname: "Merged", i: `${i}` }, endsAt: at(-1) })),
    );
  });

  it("when it validates, filters and sorts silences", async () => {
    const changes = [
      {},
      ...Object.keys(silence).map((name) => ({ [name]: undefined })),
      { startsAt: at(3), endsAt: at(4) },
      { startsAt: at(2), endsAt: at(5) },
      { startsAt: at(2) },
      { startsAt: at(-2), endsAt: at(-1) },
      { id: crypto.randomUUID() },
      { matchers: [] },
      ...[
        { isRegex: undefined },
        { name: "" },
        { value: "" },
        { value: ".*", isRegex: true },
        { value: "(", isRegex: true },
      ].map((change) => ({ matchers: [{ ...matcher, ...change }] })),
      {
        endsAt: at(6),
        matchers: [
          { name: "zone", value: "c|d", isRegex: true },
          { ...matcher, isEqual: false },
        ],
      },
    ];
    for (const change of changes) await sameResponse("POST", "silences", { ...silence, ...change });
    for (const filter of ["", 'job="shop"', "job!=shop", "zone=c", "zone=~c|d", "job"])
      await sameResponse("GET", `silences${filter && `?filter=${filter}`}`);
    await sameResponse("GET", `silence/${crypto.randomUUID()}`);
  });

  it("when it lists and groups active, silenced and inhibited alerts", async () => {
    const all = [
      { alertname: "Cause", zone: "a", team: "db" },
      { alertname: "Effect", zone: "a", team: "db", instance: "1" },
      { alertname: "Effect", zone: "a", job: "shop" },
      { alertname: "Effect", zone: "b", team: "web" },
      { alertname: "Effect", zone: "c" },
      { team: "db" },
    ];
    await sameResponse(
      "POST",
      "alerts",
      all.map((labels) => ({ labels })),
    );
    const queries = [
      "",
      "active=false",
      "silenced=false",
      "inhibited=0",
      "active=False&silenced=false",
      "active=maybe",
      "receiver=d.",
      "receiver=d",
      "receiver=(",
      'filter=zone=~"a|b"&filter=team!=db',
      'filter=zone=""',
      "filter=zone",
      "filter=zone=~(",
    ];
    for (const query of queries)
      for (const path of ["alerts", "alerts/groups"]) await sameList(`${path}?${query}`);
    expect(await sameList("alerts?active=false")).toHaveLength(3);
    await sameResponse("GET", "receivers");
  });

  it("for amtool, and hides its secrets", async () => {
    await same(async (client) => {
      const json = async (line: string) => comparable(await client.amtool(`-o json ${line}`));
      await client.amtool("alert add ByHand job=db --annotation=summary=text");
      const id = await client.amtool("silence add ByHand job=~d. --author=ann --comment=first");
      const silenced = await json("alert query --silenced ByHand");
      expect(silenced).toHaveLength(1);
      const update = async (options: string): Promise<string> =>
        JSON.parse(await client.amtool(`-o json silence update ${options} ${id}`))[0].id;
      expect(await update("--duration=3h --comment=second")).toBe(id);
      const exported = await client.amtool("-o json silence query ByHand");
      const moved = await update(`--start=${at(1)}`);
      expect(moved).not.toBe(id);
      await client.amtool(`silence expire ${moved}`);
      const expired = [await json("silence query --expired ByHand"), await json("alert query ByHand")];
      await client.amtool("silence import", exported.replace(id, crypto.randomUUID()));
      return [silenced, comparable(exported), expired, await json("silence query ByHand")];
    });
    for (const line of ["config routes show", "config routes test team=db", "cluster show"])
      await same((client) => client.amtool(line));
    expect(await sides[0]!.client.amtool("-o extended config show")).not.toContain("hidden");
  });

  it("when Prometheus and vmalert fire and resolve alerts", async () => {
    const names = ["FromPrometheus", "FromVmalert"];
    for (const { inbox } of sides) for (const name of names) await inbox.fires(name);
    expect(await sameList("alerts?filter=alertname=~From.*")).toHaveLength(2);
    await senders.resolve();
    for (const name of names) {
      const messages = await same(async (_, inbox) => {
        await inbox.ends(name);
        return comparable(
          JSON.stringify(inbox.messages.filter(([first]) => first!.labels.alertname === name)),
        );
      });
      expect(messages).toHaveLength(2);
    }
  });
});
