import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer as createHttpServer } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { type AddressInfo, connect, type Server } from "node:net";
import path from "node:path";
import { pipeline } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { TestAuthority } from "../harness/certificate.ts";
import { TempDirectory } from "../harness/temp-directory.ts";
import { waiting } from "../harness/waiting.ts";
import { ensureNode, root } from "../setup.mjs";

const built = path.join(root, "apps/mon/dist");

const releases: [string, () => Promise<string>][] = [[process.versions.node, async () => process.execPath]];
if (process.env.MON_TEST === "full")
  releases.push(["22", () => ensureNode(22, 15)], ["26", () => ensureNode(26, 0)]);

/** Starts a command of the built package, and collects its output. */
function start(node: string, command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const child = spawn(node, [path.join(built, "bin", `${command}.cjs`), ...args], { env });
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
