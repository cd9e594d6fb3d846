import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer as createHttpServer } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { type AddressInfo, connect, type Server } from "node:net";
import path from "node:path";
import { pipeline } from "node:stream";
import { zstdCompressSync } from "node:zlib";
import { expect, onTestFinished, test, vi } from "vitest";
import { TestAuthority } from "../harness/certificate.ts";
import { TempDirectory } from "../harness/temp-directory.ts";
import { waiting } from "../harness/waiting.ts";
import { ensureNode, ensureOldestNode, root } from "../setup.mjs";

const isFull = process.env.MON_TEST === "full";
const built = path.join(root, "apps/mon/dist");

const releases: [string, () => Promise<string>][] = [["22.15", ensureOldestNode]];
if (isFull)
  releases.push([process.versions.node, async () => process.execPath], ["26", () => ensureNode(26, 0)]);

/** Starts a command of the built package, and collects its output. */
function start(
  node: string,
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
  cwd?: string,
) {
  const child = spawn(node, [path.join(built, "bin", `${command}.cjs`), ...args], { env, cwd });
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const)
    child[name].on("data", (chunk) => {
      output[name] += chunk;
    });
  const ended = once(child, "close").then(([code]) => ({ code, ...output }));
  onTestFinished(async () => void (child.kill("SIGKILL") && (await ended)));
  return { child, output, ended };
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Starts an HTTPS webhook that only a proxy can reach. @returns the variables with which a broker notifies it */
async function startWebhookBehindProxy(folder: string): Promise<NodeJS.ProcessEnv> {
  const authority = new TestAuthority();
  await writeFile(path.join(folder, "ca.pem"), authority.certificate);
  const { certificate: cert, key } = authority.issue(undefined, ["127.0.0.2"]);
  const port = await listen(
    createHttpsServer({ cert, key }, ({ headers }, response) =>
      response.writeHead(headers.authorization === "Bearer a-token" ? 202 : 401).end(),
    ),
  );
  const proxy = createHttpServer().on("connect", (_, socket) => {
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});
  });
  return {
    HTTPS_PROXY: `http://127.0.0.1:${await listen(proxy)}`,
    NODE_EXTRA_CA_CERTS: path.join(folder, "ca.pem"),
    MON_ALERTS_WEBHOOK_URL: `https://127.0.0.2:${port}/`,
    MON_ALERTS_WEBHOOK_BEARER_TOKEN: "a-token",
  };
}

test.each(releases)(
  "on Node %s, the built agent runs with the options of its unit, and the broker notifies and prints no error",
  async (_, findNode) => {
    const node = await findNode();
    const temp = await TempDirectory.create();
    onTestFinished(() => temp[Symbol.asyncDispose]());
    const args = ["--data-dir", path.join(temp.path, "data"), "--grpc-port", "0", "--http-port", "0"];
    const broker = start(node, "mon-broker", args, await startWebhookBehindProxy(temp.path));
    const { grpcPort, httpPort } = await vi.waitFor(
      () => JSON.parse(/^.*"msg":"serving".*$/m.exec(broker.output.stdout)![0]),
      waiting,
    );
    const address = ["--broker", `http://127.0.0.1:${grpcPort}`];
    const monctl = (...words: string[]) => start(node, "monctl", [...address, ...words]).ended;

    const chart = await readFile(
      new URL("../../deploy/helm/mon/templates/agent.yaml", import.meta.url),
      "utf8",
    );
    const [, NODE_OPTIONS] = /NODE_OPTIONS, value: (.+) \}/.exec(chart)!;
    const scrape = ["--scrape", `http://127.0.0.1:${httpPort}/metrics`];
    const agent = start(node, "mon-agent", [...address, ...scrape, "--host-id", "box", "--once"], {
      NODE_OPTIONS,
    });
    expect(await agent.ended).toMatchObject({ code: 0, stderr: expect.not.stringContaining("Error") });
    expect(await monctl("query", "system_uptime_seconds")).toMatchObject({
      stdout: expect.stringContaining("box"),
    });
    expect(await monctl("alert", "send-test", "webhook")).toEqual({
      code: 0,
      stdout: expect.stringContaining("HTTP 202"),
      stderr: "",
    });
    broker.child.kill();
    expect(await broker.ended).toMatchObject({ code: 0, stderr: "" });
  },
);

/** One use of each command. A standalone broker refuses some, and that refusal is their expected outcome. */
const commandLines: readonly [line: string, output: string | RegExp][] = [
  ["import history.prom.zst", /\b2 samples/],
  ["push load=3 --host web-1", ""],
  ["query count_over_time(load[1h])", / 3 /],
  ["status", ""],
  ["hosts", "web-1"],
  ["targets", ""],
  ["rejections", "zstd"],
  ["queries", ""],
  ["usage", "web-1"],
  ["timeline", /started|change/],
  ["metrics", "load"],
  ["changes", ""],
  ["alert rules", ""],
  ["board list", ""],
  ["check prometheus.yml", ""],
  ["export load --file load.jsonl.gz", ""],
  ["backup create mon.backup", ""],
  ["backup restore mon.backup", ""],
  ["delete load --yes", "3 samples"],
  ["store verify", ""],
  ["migrate status", "migration"],
  ["config get", ""],
  ["tls init --node-id mon-1 --host 127.0.0.1 --out tls", ""],
  ["completion bash", "monctl"],
  ["cluster", /standalone|cluster/],
  ["ring", /standalone|cluster/],
  ["raft", /standalone|cluster/],
  ["scale", /standalone|cluster/],
  ["adopt --dry-run", ""],
  ["token create admin", ""],
];

test.runIf(isFull).each(releases)(
  "on Node %s, each command of the built package runs",
  async (_, findNode) => {
    const node = await findNode();
    const temp = await TempDirectory.create();
    onTestFinished(() => temp[Symbol.asyncDispose]());
    const ports = ["--grpc-port", "0", "--http-port", "0"];
    const mon = start(node, "mon", ["start", "--data-dir", "data", ...ports], {}, temp.path);
    const [, url] = await vi.waitFor(() => /open (\S+) /.exec(mon.output.stdout)!.slice(), waiting);
    const [, MON_BROKER] = await vi.waitFor(() => /--broker (\S+)/.exec(mon.output.stdout)!.slice(), waiting);
    const monctl = (line: string) => start(node, "monctl", line.split(" "), { MON_BROKER }, temp.path).ended;

    const frames = [2, 1].map((ago) =>
      zstdCompressSync(`load{instance="web-1"} 1 ${Date.now() - ago * 60_000}\n`),
    );
    await writeFile(path.join(temp.path, "history.prom.zst"), Buffer.concat(frames));
    await writeFile(path.join(temp.path, "prometheus.yml"), "scrape_configs: []\n");
    for (const route of ["/api/v1/import/prometheus", "/api/v1/write", "/v1/metrics"]) {
      const headers = { "content-type": "application/x-protobuf", "content-encoding": "zstd" };
      const body = frames[0]!.subarray(0, -5);
      expect((await fetch(new URL(route, url), { method: "POST", headers, body })).status, route).toBe(400);
    }

    const listed = [...(await monctl("--help")).stdout.matchAll(/^ {2}([a-z]+) {2}/gm)].map(
      ([, name]) => name,
    );
    const used = new Set(["help", "watch", ...commandLines.map(([line]) => line.split(" ")[0])]);
    expect(new Set(listed)).toEqual(used);
    const watch = start(node, "monctl", ["watch", "--count", "1"], { MON_BROKER });
    await vi.waitFor(async () => {
      await monctl("push watched=1 --host web-1");
      expect(watch.child.exitCode).toBe(0);
    }, waiting);
    for (const [line, output] of commandLines) {
      const { code, stdout, stderr } = await monctl(line);
      expect(stdout + stderr, line).toMatch(output);
      expect(stderr, line).not.toMatch(/is not (defined|a function|a constructor)|\w+Error/);
      if (output === "") expect(code, `${line}: ${stdout}${stderr}`).toBe(0);
    }
    mon.child.kill();
    expect(await mon.ended).toMatchObject({ code: 0 });
  },
);
