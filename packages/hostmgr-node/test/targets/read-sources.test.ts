import { ConfigSection } from "@mon/config-file/internal";
import { expect, it } from "vitest";
import { readTargetSources } from "../../src/targets/read-sources.ts";

it("resolves the files that entries name, and records what has no effect", () => {
  const job = ConfigSection.parse(
    `
file_sd_configs: [{ files: [targets/*.json] }]
http_sd_configs: [{ url: "http://127.0.0.1", bearer_token_file: token }]
docker_sd_configs: [{ host: "tcp://127.0.0.1:1", bearer_token: t }]
ec2_sd_configs: [{ region: x }]
gce_sd_configs: []`,
    { directory: "/conf" },
  );
  expect(readTargetSources(job).map(({ path }) => path)).toEqual([
    "file_sd_configs[0]",
    "http_sd_configs[0]",
    "docker_sd_configs[0]",
  ]);
  job.refuseUnread();
  expect(job.references.map(({ file }) => file)).toEqual(["/conf/targets/*.json", "/conf/token"]);
  expect(job.findings).toMatchObject([
    { kind: "unsupported", field: "ec2_sd_configs" },
    { kind: "warning", field: "docker_sd_configs[0].host" },
  ]);
});

it.each([
  ["file", "", "files: list at least one"],
  ["file", "files: [a.txt]", "files[0]: expected a .json"],
  ["file", "files: ['*/a.json']", "files[0]: expected"],
  ["file", "files: ['[a.json']", "files[0]: expected"],
  ["file", "files: [a.json], refresh: 1m", "refresh: unknown field"],
  ["http", "url: 'localhost:80'", "url: expected a URL"],
  ["dns", "names: [a], type: A", "port: records of the type A require a port"],
  ["dns", "names: [a], type: TXT", "type: expected one of SRV, A, AAAA, MX, NS, got TXT"],
  ["dns", "names: [a], port: 70000", "port: expected a port"],
  ["consul", "token: t, authorization: {}", "token: it cannot be combined"],
  ["consul", "username: u, basic_auth: {}", "username: it cannot be combined"],
  ["kubernetes", "", "role: expected one of"],
  ["kubernetes", "role: pod, bearer_token: t", "api_server: this field is required"],
  ["kubernetes", "role: pod, api_server: localhost, kubeconfig_file: k", "kubeconfig_file: it cannot"],
  [
    "kubernetes",
    "role: pod, kubeconfig_file: k, namespaces: { own_namespace: true }",
    "namespaces.own_namespace",
  ],
  ["kubernetes", "role: pod, namespaces: { name: [a] }", "namespaces.name: unknown field"],
  ["kubernetes", "role: pod, attach_metadata: { nodes: true }", "attach_metadata.nodes: unknown field"],
  ["kubernetes", "role: node, selectors: [{ role: pod }]", "selectors[0].role: expected one of node,"],
  ["kubernetes", "role: pod, selectors: [{ role: pod }, { role: pod }]", "selectors[1].role: another"],
  ["docker", "", "host: expected a URL"],
  [
    "dockerswarm",
    "host: 'unix:///a', role: tasks, filters: [{ value: a }]",
    "filters[0].value: unknown field",
  ],
])("refuses the %s entry { %s }", (kind, fields, message) => {
  const job = ConfigSection.parse(`${kind}_sd_configs: [{ ${fields} }]`);
  expect(() => readTargetSources(job)).toThrow(`${kind}_sd_configs[0].${message}`);
});
