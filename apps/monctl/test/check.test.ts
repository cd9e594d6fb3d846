import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import type { Finished } from "./support/monctl.ts";
import { runToEnd } from "./support/run.ts";

const prometheus = `
rule_files: [app.rules]
alerting: { alertmanagers: [{ static_configs: [{ targets: ['localhost:9093'] }] }] }
scrape_configs: [{ job_name: node, bearer_token_file: token, static_configs: [{ targets: ['localhost:9100'] }] }]
`;
const alertmanager = `
templates: ['*.tmpl']
route: { receiver: ops }
receivers: [{ name: ops, webhook_configs: [{ url: 'http://localhost/hunter2' }] }]
`;

/** Writes the files, and checks those that end with `.yml`. */
async function check(files: Readonly<Record<string, string>>, ...options: string[]): Promise<Finished> {
  await using temp = await TempDirectory.create();
  for (const [name, text] of Object.entries(files)) await writeFile(join(temp.path, name), text);
  const paths = Object.keys(files).flatMap((name) => (name.endsWith(".yml") ? join(temp.path, name) : []));
  return await runToEnd(["check", ...paths, ...options]);
}

it("recognises both kinds of file, and only warns about the files that they miss", async () => {
  const { code, stdout } = await check({ "a.yml": prometheus, "b.yml": alertmanager }, "--json");
  expect(JSON.parse(stdout).files).toMatchObject([
    {
      kind: "prometheus",
      differs: [{ field: "alerting.alertmanagers" }],
      warnings: [{ field: "rule_files[0]" }, { field: "scrape_configs[0].bearer_token_file" }],
    },
    { kind: "alertmanager", warnings: [{ field: "templates[0]" }] },
  ]);
  expect(stdout).not.toContain("hunter2");
  expect(code).toBe(0);
});

it.each([
  ["a lost feature", { "a.yml": `${prometheus}remote_write: [{ url: x }]` }, /unsupported +remote_write: /],
  ["an unknown field", { "a.yml": "globl: {}" }, /error +globl: unknown field/],
  [
    "an invalid rule",
    { "a.yml": prometheus, "app.rules": "groups: [{ name: g, rules: [{ alert: A, expr: '(' }] }]" },
    /error .*app\.rules:1:/,
  ],
  ["an invalid template", { "a.yml": alertmanager, "a.tmpl": "{{ if }" }, /error .*a\.tmpl/],
  ["an unknown receiver", { "a.yml": "route: { receiver: ops }" }, /error +route/],
])("exits with 1 for %s, and still checks the next file", async (_, files, message) => {
  const { code, stdout } = await check({ ...files, "next.yml": "scrape_configs: []" });
  expect(stdout).toMatch(message);
  expect(stdout).toContain("next.yml: ok");
  expect(code).toBe(1);
});
