import { execFile } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { Program } from "../../../tools/harness/program.ts";
import { programFolder } from "../../../tools/harness/programs.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { buildPage } from "./support/page-build.ts";
import { Visitor } from "./support/visitor.ts";

const isFull = process.env.MON_TEST === "full";
const adminToken = `mon_0123456789abcdef_${"x".repeat(43)}`;

const scrapeConfig = (address: string): string => `global: { scrape_interval: 1s }
scrape_configs:
  - job_name: node
    static_configs: [{ targets: ["${address}"], labels: { instance: by-prometheus } }]
`;

it.runIf(isFull)(
  "shows an agent command and a Prometheus configuration that work with TLS and tokens",
  { timeout: 240_000 },
  async () => {
    await buildPage();
    await using temp = await TempDirectory.create();
    const authority = new TestAuthority();
    const caFile = join(temp.path, "authority.pem");
    await writeFile(caFile, authority.certificate);
    const args = ["--set", `access.adminToken=${adminToken}`, "--set", `tls.clientCaFile=${caFile}`];
    await using broker = await BrokerProcess.start({ authority, args });
    await using visitor = await Visitor.start();
    const page = await visitor.open(broker.httpUrl, "#/settings/add-host", { ignoreHTTPSErrors: true });
    await page.getByLabel("Token", { exact: true }).fill(adminToken);
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByRole("button", { name: "Create agent token" }).click();
    await page.getByRole("button", { name: "Create", exact: true }).click();
    await page.getByText("The new token is in the text below.").waitFor();
    await page.getByText("Waiting for the first data").waitFor();

    // `mon-agent` is installed in the directory of the test.
    const agent = appCommand("agent");
    const script = `#!/bin/sh\nexec ${[process.execPath, ...agent.args].map((part) => `'${part}'`).join(" ")} "$@"\n`;
    await writeFile(join(temp.path, "mon-agent"), script, { mode: 0o755 });
    const [saveAuthority, runAgent] = await page.locator("main pre").allTextContents();
    await promisify(execFile)("sh", ["-c", `${saveAuthority}\n${runAgent} --once --host-id by-agent`], {
      cwd: temp.path,
      env: { ...agent.env, PATH: `${temp.path}:${agent.env.PATH}` },
    });
    await page.getByRole("link", { name: "by-agent" }).waitFor();

    await page.getByRole("radio", { name: "Prometheus" }).check();
    const remoteWrite = await page.locator("pre", { hasText: "remote_write" }).textContent();
    // The scrape must succeed, because a target whose `up` is 0 does not become a host.
    await using exporter = createServer((_, response) => response.end("node_load1 0.5\n"));
    await once(exporter.listen(0, "127.0.0.1"), "listening");
    const { port } = exporter.address() as AddressInfo;
    await writeFile(join(temp.path, "prometheus.yml"), scrapeConfig(`127.0.0.1:${port}`) + remoteWrite);
    const { program } = await Program.start(
      join(programFolder("promtool"), "bin/prometheus"),
      ["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:0"],
      { cwd: temp.path, until: /Server is ready/ },
    );
    await using _prometheus = program;
    await page.getByRole("link", { name: "by-prometheus" }).waitFor();
    visitor.excuse(/401/);
    expect(await visitor.leave()).toEqual([]);
  },
);
