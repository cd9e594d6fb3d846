import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { type WebhookMessage, WebhookTemplate } from "../src/index.ts";
import type { WebhookAlert } from "../src/notify/webhook-message.ts";
import { amtool } from "./support/promtool.ts";

const firing: WebhookAlert = {
  status: "firing",
  labels: { instance: "db-7", alertname: "HostDown", Zone: "b" },
  annotations: { summary: "db-7 is DOWN" },
  startsAt: "2025-07-01T15:04:05.120Z",
  endsAt: "0001-01-01T00:00:00Z",
  generatorURL: "http://localhost",
  fingerprint: "0123456789abcdef",
};
const message: WebhookMessage = {
  version: "4",
  groupKey: "{}",
  truncatedAlerts: 0,
  status: "firing",
  receiver: "mon",
  groupLabels: { alertname: "HostDown" },
  commonLabels: { alertname: "HostDown", Zone: "b", job: "node" },
  commonAnnotations: {},
  externalURL: "http://localhost",
  alerts: [firing, { ...firing, status: "resolved", endsAt: "2025-07-01T16:34:35.120Z" }],
};
const render = (text: string): string =>
  new WebhookTemplate(text).render(message, Date.parse("2025-07-01T15:06:05.120Z"));

describe("a body template", () => {
  it.runIf(amtool !== undefined)("renders fields, methods and functions as amtool does", async () => {
    const text = [
      "{{ .Receiver }} {{ .Status | toUpper }} {{ .ExternalURL }} {{ len .Alerts }} {{ .Alerts.Firing | len }}",
      "{{ range .Alerts.Resolved }}{{ .EndsAt.Sub .StartsAt }} {{ .GeneratorURL }} {{ .Fingerprint }}{{ end }}",
      "{{ range .Alerts }}{{ .StartsAt }} {{ .EndsAt }} {{ .EndsAt.IsZero }} {{ .EndsAt.Unix }} {{ end }}",
      '{{ range $i, $a := .Alerts }}{{ $i }} {{ ($a.StartsAt.Add 28800e9).Format "2006-01-02 15:04:05" }} {{ end }}',
      "{{ range (index .Alerts 0).Labels.SortedPairs }}{{ .Name }}={{ .Value }} {{ . }} {{ end }}",
      '{{ .CommonLabels.Names }} {{ .CommonLabels.SortedPairs.Values | join "," }} {{ .CommonLabels.nosuch }}',
      '{{ (.CommonLabels.Remove .GroupLabels.Names).Values }} {{ len (.CommonLabels.Remove (stringSlice "job")) }}',
      '{{ range $name, $value := .CommonLabels }}{{ $name }}:{{ $value }} {{ end }}{{ index .CommonLabels "job" }}',
      "{{ if .CommonAnnotations }}some{{ else }}none{{ end }} {{ len (slice .Alerts 1).Firing }}",
      "{{ title `db-7 is DOWN, it's web.example.org a..b a_b 1st x:y 主机down` }}",
    ].join("\n");
    const folder = await mkdtemp(path.join(os.tmpdir(), "mon-amtool-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const data = path.join(folder, "data.json");
    await writeFile(data, JSON.stringify(message));
    const options = [
      `--template.glob=${folder}/*.tmpl`,
      `--template.data=${data}`,
      `--template.text=${text}`,
    ];
    const { stdout } = await promisify(execFile)(amtool!, ["template", "render", ...options]);
    expect(render(text)).toBe(stdout);
  });

  // These are newer than Debian's amtool.
  it.each([
    ['$t | tz "Asia/Shanghai" | date "2006-01-02 15:04 MST"', "2025-07-01 23:04 CST"],
    ['$t | tz "Europe/Berlin"', "2025-07-01 17:04:05.12 +0200 CEST"],
    ['($t | tz "America/New_York").AddDate 0 6 0', "2026-01-01 11:04:05.12 -0500 EST"],
    ['$t | tz "Asia/Kathmandu" | date "-07:00 MST"', "+05:45 +0545"],
    ["since $t | humanizeDuration", "2m 0s"],
    ["now.UTC.Minute", "6"],
    ['toDate "2 Jan 06 3:04PM -0700" "9 feb 24 1:30PM +0100"', "2024-02-09 13:30:00 +0100 +0100"],
    ['(toDate "2006-01-02" "2025-02-30").IsZero', "true"],
    ['(mustToDate "20060102150405" "19700101000001.5").UnixMilli', "1500"],
    ['.CommonLabels.Values.Join ":"', "HostDown:b:node"],
    [".CommonLabels", "alertname=HostDown, Zone=b, job=node"],
    ['trimSpace " a " | safeUrl | printf "%s+%%C3%%BC" | urlUnescape', "a ü"],
    ['base64encode "??>a"', "Pz8-YQ=="],
    ['base64decode "Pz8-YQ=="', "??>a"],
    [
      'dict "b" (append (list 1) nil $t) "a" .GroupLabels | toJson',
      '{"a":{"alertname":"HostDown"},"b":[1,null,"2025-07-01T15:04:05.12Z"]}',
    ],
    [".Alerts.Firing | toJson", JSON.stringify([firing])],
    ['print .RouteLabels.team (routeLabels "team")', ""],
    // These are extensions that only mon has.
    ["len .Resolved | humanize", "1"],
    ['slice $t 0 10 | print ($t | reReplaceAll "T.*" " ")', "2025-07-01 2025-07-01"],
  ])("renders %s", (action, text) => {
    expect(render(`{{ $t := (index .Alerts 0).StartsAt }}{{ ${action} }}`)).toBe(text);
  });

  it.each([
    ["{{ .Alert }}", "can't evaluate field Alert in type template.Data"],
    ["{{ range .Alerts.Resolved }}{{ .EndAt }}{{ end }}", "can't evaluate field EndAt"],
    ['{{ if eq .Status "resolved" }}{{ join .Alerts }}{{ end }}', "error calling join: wrong number of args"],
    ["{{ if .CommonAnnotations.runbook }}{{ .Runbook }}{{ end }}", "can't evaluate field Runbook"],
    ['{{ now | tz "Asia/Shangai" }}', "unknown time zone Asia/Shangai"],
    ['{{ template "body" . }}', 'template "body" not defined'],
    ['{{ define "body" }}a{{ end }}\n', 'an empty body: add {{ template "body" . }}'],
  ])("fails the check with %s", (text, error) => {
    expect(() => new WebhookTemplate(text).check()).toThrow(error);
  });

  it("passes the check if it needs annotations that only real alerts have", () => {
    const text =
      '{{ range .Alerts }}{{ humanize .Annotations.value }}{{ humanize (index .Labels "a.b") }}{{ end }}';
    expect(() => new WebhookTemplate(text).check()).not.toThrow();
  });
});
