import { ConfigSection } from "@mon/config-file/internal";
import { describe, expect, it } from "vitest";
import { type PrometheusConfig, readPrometheusConfig } from "../src/config.ts";
import { staticTargets } from "../src/job.ts";
import { assertDistinct, distinctTargets, type Target, targetOf } from "../src/target.ts";

const defaults = { ownHostId: "web-1", intervalMs: 15_000 };

/** Reads a file as `--scrape-config` does. */
function configOf(text: string): PrometheusConfig {
  return readPrometheusConfig(ConfigSection.parse(text, { directory: "/etc/mon" }), {
    ...defaults,
    scrapeOnly: defaults,
  });
}

/** A file with one job that has the given fields. */
function fileWith(fields: string, group = "targets: ['localhost:9100']"): string {
  return `scrape_configs: [{ job_name: a, static_configs: [{ ${group} }], ${fields} }]`;
}

function read(text: string): Target[] {
  return configOf(text).jobs.flatMap(staticTargets);
}

it("reads targets with their host, labels and the settings that they inherit", () => {
  const text = `
global: { scrape_interval: 1m30s, scrape_timeout: 20s, sample_limit: 1_000, external_labels: { a: b } }
rule_files: [rules.yml]
scrape_configs:
  - &node
    job_name: node
    scrape_interval: 5s
    static_configs: [{ targets: ['localhost:9100'], labels: { env: prod } }]
  - { job_name: db, honor_labels: yes, metrics_path: m, scheme: https, static_configs: [{ targets: ['DB-1:9187'] }] }
  - { <<: *node, job_name: copy, body_size_limit: 1KB, basic_auth: { password_file: secret } }
  - job_name: empty
`;
  const [local, remote, copy] = read(text);
  expect(local).toMatchObject({ hostId: "web-1", intervalMs: 5_000, timeoutMs: 5_000, honorsLabels: false });
  expect(local!.labels).toEqual({ job: "node", instance: "web-1:9100", env: "prod" });
  expect(remote).toMatchObject({ hostId: "db-1", intervalMs: 90_000, timeoutMs: 20_000, honorsLabels: true });
  expect(remote!.labels).toEqual({ job: "db", instance: "DB-1:9187" });
  expect(remote!.url.href).toBe("https://db-1:9187/m");
  expect(copy).toMatchObject({
    intervalMs: 5_000,
    limits: { sample_limit: 1_000, body_size_limit: 1_024 },
    http: { authorization: { password: { file: "/etc/mon/secret" } } },
  });
  const { unsupported, differs } = Object.groupBy(configOf(text).findings, ({ kind }) => kind);
  expect(unsupported).toMatchObject([{ field: "rule_files" }]);
  expect(differs![0]!.message).toContain("instance is web-1:9100, but localhost:9100 in Prometheus");
});

it("keeps the spelling of values that look like numbers or booleans", () => {
  const group = "targets: ['localhost:1'], labels: { version: 1.10, rack: 007, on: True, team: , gone: ~ }";
  const [target] = read(
    `global:\n${fileWith("params: { id: [1e3, 0x10] }, basic_auth: { password: 0123 }", group)}`,
  );
  expect(target!.labels).toEqual({ job: "a", instance: "web-1:1", version: "1.10", rack: "007", on: "True" });
  expect(target!.url.search).toBe("?id=1e3&id=0x10");
  expect(target!.http.authorization).toMatchObject({ password: { text: "0123" } });
});

it("lengthens the default interval to a job's timeout", () => {
  expect(read(fileWith("scrape_timeout: 30s"))).toMatchObject([{ intervalMs: 30_000, timeoutMs: 30_000 }]);
});

describe("relabel_configs", () => {
  it("can direct the targets to one exporter, as for blackbox_exporter", () => {
    const fields = `metrics_path: /probe, params: { module: [http] }, relabel_configs: [
      { source_labels: [__address__], target_label: __param_target },
      { source_labels: [__param_target], target_label: instance },
      { target_label: __address__, replacement: '127.0.0.1:9115' }]`;
    const [target] = read(fileWith(fields, "targets: ['http://localhost/a']"));
    expect(target!.url.href).toBe(
      "http://127.0.0.1:9115/probe?module=http&target=http%3A%2F%2Flocalhost%2Fa",
    );
    expect(target!.labels).toEqual({ job: "a", instance: "http://localhost/a" });
  });

  const unchanged = { x: "Foo-1", y: "Foo-1" };
  it.each([
    // A reference takes the longest name, so `$1_` is empty.
    [
      // biome-ignore lint/suspicious/noTemplateCurlyInString: this is Go's syntax.
      "source_labels: [x], regex: '(?P<n>.+)-(.)', target_label: 'z$2', replacement: '${n}$1_$9$$'",
      { ...unchanged, z1: "Foo$" },
    ],
    ["source_labels: [x], regex: Foo, target_label: z", unchanged],
    ["target_label: y, replacement: ", { x: "Foo-1" }],
    [
      "source_labels: [x, y], separator: +, target_label: x, action: LowerCase",
      { x: "foo-1+foo-1", y: "Foo-1" },
    ],
    ["source_labels: [x], target_label: x, action: uppercase", { x: "FOO-1", y: "Foo-1" }],
    ["regex: '(x)', replacement: 'new_$1', action: labelmap", { ...unchanged, new_x: "Foo-1" }],
    ["regex: x, action: labeldrop", { y: "Foo-1" }],
    ["regex: '__.*|job|x', action: labelkeep", { x: "Foo-1" }],
    ["source_labels: [x], regex: '(?i)[[:lower:]]+-1', action: keep", unchanged],
    ["source_labels: [x], regex: 'Foo.*', action: drop", undefined],
    ["source_labels: [x], target_label: y, action: keepequal", unchanged],
    ["source_labels: [x], target_label: y, action: dropequal", undefined],
  ])("applies %s", (rule, labels) => {
    const group = "targets: ['localhost:1'], labels: { x: Foo-1, y: Foo-1 }";
    const [target] = read(fileWith(`relabel_configs: [{ ${rule} }]`, group));
    expect(target?.labels).toEqual(labels && { job: "a", instance: "web-1:1", ...labels });
  });
});

it.each([
  ["a: [", /^invalid YAML on line 1: /],
  [`globl: {}\n${fileWith("")}`, /^globl: unknown field/],
  [`global: { scrape_intervall: 1s }\n${fileWith("")}`, /^global\.scrape_intervall: /],
  ["scrape_configs: [{ job_name: a }, { job_name: a }]", /\[1\]\.job_name: another job is already named a$/],
  [fileWith("tls_config: { ca_fil: a }"), /tls_config\.ca_fil: unknown field/],
  [fileWith("tls_config: { cert_file: a }"), /tls_config\.key_file: /],
  [fileWith("", "targets: ['a b']"), /targets\[0\]: expected host:port, got a b$/],
  [fileWith("", "targets: ['http://localhost:9100']"), /targets\[0\]: expected host:port, got http:/],
  [fileWith("", "targets: ['me:hunter2@localhost:1']"), /without credentials; put those in basic_auth$/],
  [fileWith("scheme: ftp"), /expected the scheme http or https, got ftp$/],
  [fileWith("honor_labels: maybe"), /honor_labels: expected true or false, got maybe$/],
  [fileWith("scrape_interval: 15"), /scrape_interval: expected a duration/],
  [fileWith("scrape_interval: 5s, scrape_timeout: 6s"), /scrape_timeout: it must not be greater/],
  [fileWith("sample_limit: -1"), /sample_limit: expected a non-negative integer/],
  [fileWith("params: { a: b }"), /params\.a: expected a list, got a single value$/],
  [fileWith("basic_auth: username:\u00a0a"), /basic_auth: expected a mapping.*no-break space/],
  [fileWith("basic_auth: hunter2"), /basic_auth: expected a mapping, got a single value$/],
  [fileWith("basic_auth: {}, authorization: {}"), /authorization: it cannot be combined with basic_auth/],
  [fileWith("relabel_configs: [{ action: replace }]"), /\[0\]\.target_label: the action replace needs/],
  [
    fileWith("relabel_configs: [{ action: labeldrop, source_labels: [a] }]"),
    /source_labels: the action labeldrop does not/,
  ],
  [fileWith("relabel_configs: [{ action: keep, regex: '(?=a)' }]"), /\[0\]\.regex: error parsing regexp/],
])("refuses by the name of the field: %s", (text, message) => {
  expect(() => read(text)).toThrow(message);
});

describe("targets with the same labels", () => {
  const urlLabels = (...urls: string[]) =>
    distinctTargets(urls.map((url) => targetOf(new URL(url), defaults))).map(
      ({ labels }) => labels.scrape_url,
    );

  it("are told apart by their URL, without its secrets", () => {
    expect(
      urlLabels("http://me:pw@localhost:1/a?token=t&m=1", "http://127.0.0.2:1/a", "http://localhost:2/a"),
    ).toEqual(["http://localhost:1/a?token=xxxxx&m=1", "http://127.0.0.2:1/a", undefined]);
  });

  it("are scraped once if they are the same", () => {
    expect(urlLabels("http://localhost:1/a", "http://localhost:1/a")).toEqual([undefined]);
  });

  it("are refused if they differ only in a secret", () => {
    const targets = ["a", "b"].map((key) => targetOf(new URL(`http://localhost:1/?key=${key}`), defaults));
    expect(() => assertDistinct(targets)).toThrow("the same labels");
  });
});
