import { ConfigSection } from "@mon/config-file/internal";
import { expect, it } from "vitest";
import { readAlertmanagerConfig } from "../src/routing/alertmanager-config.ts";
import { explainRoute } from "../src/routing/explain-route.ts";
import { labelsOf, routingOf } from "./support/test-router.ts";

const withChild = (child: object, rest: object = {}): object => ({
  route: { receiver: "a", group_by: ["job"], repeat_interval: "1d", routes: [child] },
  receivers: [{ name: "a" }, { name: "b" }],
  ...rest,
});
const withPeriod = (period: object): object =>
  withChild({ mute_time_intervals: ["t"] }, { time_intervals: [{ name: "t", time_intervals: [period] }] });
const explain = (config: object, alert = "A", atMs = 0) =>
  explainRoute(routingOf(config), labelsOf(alert), { atMs });

it("inherits what a route does not set, and takes zero and an empty list as set", () => {
  expect(explain(withChild({ group_wait: "0s", group_by: [] })).routes).toMatchObject([
    { receiver: "a", groupBy: [], groupWaitMs: 0, groupIntervalMs: 300_000, repeatIntervalMs: 86_400_000 },
  ]);
  expect(explain(withChild({ group_wait: null, group_by: null })).routes).toMatchObject([
    { groupBy: ["job"], groupWaitMs: 30_000 },
  ]);
});

it.each([
  ['{b = "x,y", a != two words,}', ['a!="two words"', 'b="x,y"']],
  [String.raw`a=~"\d+\\.\"x"`, [String.raw`a=~"\\d+\\.\"x"`]],
  ["a='x'", [`a="'x'"`]],
  ['"service name"=x,服务.name=', ['"service name"="x"', '服务.name=""']],
])("parses the matchers %s", (line, matchers) => {
  expect(explain(withChild({ matchers: [line] })).steps[1]).toMatchObject({ matchers });
});

it.each([
  [{ times: [{ start_time: "09:00", end_time: "17:00" }] }, "2027-01-04T09:00Z", "2027-01-04T17:00Z"],
  [
    { times: [{ start_time: "23:00", end_time: "24:00" }], location: "Europe/Madrid" },
    "2027-03-28T21:30Z",
    "2027-03-27T21:30Z",
  ],
  [{ weekdays: ["Monday:friday"], location: "Asia/Tokyo" }, "2027-01-03T15:00Z", "2027-01-03T14:59Z"],
  [{ days_of_month: ["-2:-1"] }, "2027-02-27", "2028-02-27"],
  [{ months: ["march:5"], years: [2027] }, "2027-05-31", "2028-05-31"],
])("the time interval %j contains %s and not %s", (period, inside, outside) => {
  const reasons = [inside, outside].map(
    (time) => explain(withPeriod(period), "A", Date.parse(time)).routes[0]!.muteReason,
  );
  expect(reasons).toEqual(["muted during t", ""]);
});

it.each([
  [{}, "route: the file needs a route"],
  [withChild({}, { route: { receiver: "a", match: { a: "b" } } }), "the root route must match all alerts"],
  [withChild({}, { inhibit_rule: [] }), "inhibit_rule: unknown field"],
  [withChild({}, { inhibit_rules: [{ equals: [] }] }), "inhibit_rules[0].equals: unknown field"],
  [withChild({ reciever: "b" }), "route.routes[0].reciever: unknown field"],
  [withChild({ receiver: "c" }), 'there is no receiver "c"'],
  [withChild({ active_time_intervals: ["t"] }), 'there is no time interval "t"'],
  [withChild({ group_interval: "0s" }), "group_interval: expected a duration above 0"],
  [withChild({ group_by: ["...", "a"] }), "stands for all labels"],
  [withChild({ match_re: { a: null } }), "the regular expression is missing"],
  [withChild({ match_re: { a: "(" } }), "route.routes[0].match_re.a: "],
  [withChild({ matchers: ['a="b'] }), "unescaped double quote"],
  [withPeriod({ weekdays: ["saturday:sunday"] }), "a week begins on Sunday"],
  [withPeriod({ days_of_month: [0] }), "days_of_month[0]"],
  [withPeriod({ times: [{ start_time: "22:00", end_time: "06:00" }] }), "crosses midnight"],
  [withPeriod({ location: "Mars" }), "expected a time zone"],
  ["{receivers: [{name: a}], route: &r {receiver: a, routes: [*r]}}", "nested more than 64"],
])("refuses invalid file %#", (config, message) => {
  expect(() => routingOf(config)).toThrow(message);
});

it("reports the fields that it accepts without applying them", () => {
  const root = ConfigSection.parse(
    JSON.stringify(withChild({ labels: { a: "{{" } }, { tracing: { insecure: true } })),
  );
  readAlertmanagerConfig(root);
  expect(root.findings.filter(({ kind }) => kind !== "works")).toMatchObject([
    { kind: "warning", field: "route.routes[0].labels.a" },
    { kind: "differs", field: "tracing" },
  ]);
});

it("sends the starter rules' watchdog only through a route that names it", () => {
  expect(explain(withChild({}), "MonWatchdog").routes).toEqual([]);
  for (const matcher of ["alertname!=Watchdog", "alertname!~Watchdog|Info"])
    expect(explain(withChild({ matchers: [matcher] }), "MonWatchdog").routes).toEqual([]);
  expect(explain(withChild({ match_re: { alertname: ".*Watchdog" } }), "MonWatchdog").routes).toHaveLength(1);
  expect(explain(withChild({ match: { alertname: "MonWatchdog" } }), "MonWatchdog").routes).toHaveLength(1);
});
