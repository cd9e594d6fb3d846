import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, inject, vi } from "vitest";
import type { TestAuthority } from "../../../../tools/harness/certificate.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { runToEnd } from "./run.ts";

const program = inject("programs").broker!;

/** The real broker, in a process of its own, with a directory that goes away with it. */
export interface BrokerProcess extends AsyncDisposable {
  /** Its gRPC port, with the host. */
  readonly address: string;
  /** Its peer port, with the host, if it is in a cluster. */
  readonly peerAddress: string;
  /** For data, and for whatever a test keeps. */
  readonly directory: string;
}

/**
 * Starts the real broker on free ports.
 *
 * @param authority - who signs its certificate; absent for no TLS, and where `args` say what there is
 * @param args - arguments besides data directory and ports
 * @throws when it ends before it serves, with what it wrote
 */
export async function startBrokerProcess(
  authority?: TestAuthority,
  args: readonly string[] = [],
): Promise<BrokerProcess> {
  const directory = await mkdtemp(join(tmpdir(), "monctl-broker-"));
  const ports = ["--data-dir", join(directory, "data"), "--grpc-port", "0", "--http-port", "0"];
  const child = spawn(
    process.execPath,
    [program.file, ...ports, ...(await tlsFlags(directory, authority)), ...args],
    { env: program.env, stdio: ["ignore", "pipe", "pipe"] },
  );
  const exited = once(child, "close");
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    errors += text;
  });
  const [port, peer] = await new Promise<number[]>((resolve, reject) => {
    createInterface(child.stdout).on("line", (line) => {
      const { msg, grpcPort, peerPort } = JSON.parse(line);
      if (msg === "serving") resolve([grpcPort, peerPort]);
    });
    exited.then(() => reject(new Error(`expected a broker that serves, got ${errors}`)), reject);
  });
  return {
    address: `127.0.0.1:${port}`,
    peerAddress: `127.0.0.1:${peer}`,
    directory,
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await exited;
      await rm(directory, { recursive: true });
    },
  };
}

/** What the tests of commands run against. */
export const deployments = ["a single broker", "a cluster"] as const;

/** Starts the broker `one`. In a cluster it joins the leader `zero`, so that its changes and reads take the longer way. */
export async function startDeployment(
  deployment: (typeof deployments)[number],
  args: readonly string[] = [],
): Promise<BrokerProcess> {
  if (deployment === "a single broker")
    return await startBrokerProcess(undefined, ["--node-id", "one", ...args]);
  const member = (nodeId: string, ...how: string[]): Promise<BrokerProcess> =>
    startBrokerProcess(undefined, ["--node-id", nodeId, "--peer-port", "0", ...how, ...args]);
  await using started = new AsyncDisposableStack();
  const leader = started.use(await member("zero", "--bootstrap"));
  const broker = started.use(await member("one", "--join", leader.peerAddress));
  await vi.waitFor(async () => {
    const { stdout } = await runToEnd(["cluster", "members", "--broker", broker.address]);
    expect(stdout.match(/\bactive\b/g)).toHaveLength(2);
    // Rules, silences and settings are refused until the members have agreed on the version of their commands.
    expect((await runToEnd(["alert", "remove", "none", "--broker", broker.address])).code).toBe(3);
  }, waiting);
  const all = started.move();
  return { ...broker, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

async function tlsFlags(directory: string, authority: TestAuthority | undefined): Promise<string[]> {
  if (authority === undefined) return [];
  const { certificate, key } = authority.issue();
  const files = { certFile: join(directory, "cert.pem"), keyFile: join(directory, "key.pem") };
  await Promise.all([writeFile(files.certFile, certificate), writeFile(files.keyFile, key)]);
  return ["--set", `tls.certFile=${files.certFile}`, "--set", `tls.keyFile=${files.keyFile}`];
}
