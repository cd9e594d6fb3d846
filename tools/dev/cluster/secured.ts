import fs from "node:fs";
import { get } from "node:https";
import path from "node:path";
import { startApp } from "../../harness/children.mjs";
import { SetupError } from "../../setup.mjs";

/** The certificates, keys and token of a cluster with authentication. */
export class SecuredFiles {
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /** Uses `monctl` to create the missing files: a CA, broker and agent certificates, and an admin token. */
  static async make(directory: string, nodeIds: readonly string[]): Promise<SecuredFiles> {
    const files = new SecuredFiles(directory);
    const loopback = ["--host", "127.0.0.1"];
    if (!fs.existsSync(files.ca)) await monctl("init", ...loopback, "--out", directory);
    const signed = (out: string): string[] => ["--ca-dir", directory, "--out", out];
    for (const nodeId of nodeIds) {
      const own = path.join(directory, nodeId);
      if (!fs.existsSync(own)) await monctl("issue", "broker", nodeId, ...loopback, ...signed(own));
    }
    if (!fs.existsSync(files.#path("agent.pem"))) await monctl("issue", "agent", "*", ...signed(directory));
    return files;
  }

  get ca(): string {
    return this.#path("ca.pem");
  }

  get adminToken(): string {
    return this.#path("admin.token");
  }

  /** Values of `--set` for a broker. */
  settingsOf(nodeId: string): string[] {
    const certificate = {
      certFile: this.#path(nodeId, "broker.pem"),
      keyFile: this.#path(nodeId, "broker.key"),
    };
    const settings = Object.entries(certificate).flatMap(([key, file]) => [
      `tls.${key}=${file}`,
      `cluster.tls.${key}=${file}`,
    ]);
    return [...settings, `tls.clientCaFile=${this.ca}`, `cluster.tls.caFile=${this.ca}`];
  }

  /** The agents' arguments. One certificate is valid for all hosts. */
  get agentArgs(): string[] {
    return ["--ca", this.ca, "--cert", this.#path("agent.pem"), "--key", this.#path("agent.key")];
  }

  /** The environment variables that make the brokers accept the admin token. */
  get brokerEnvironment(): Record<string, string> {
    return { MON_ACCESS_ADMIN_TOKEN_FILE: this.adminToken };
  }

  /**
   * Returns the HTTP status of a GET request.
   *
   * @throws if there is no response
   */
  status(url: string): Promise<number> {
    return new Promise((resolve, reject) => {
      const request = get(url, { ca: fs.readFileSync(this.ca), timeout: 2_000 }, (response) => {
        response.resume();
        resolve(response.statusCode!);
      });
      request.once("timeout", () => request.destroy(new Error("no answer")));
      request.once("error", reject);
    });
  }

  #path(...names: readonly string[]): string {
    return path.join(this.#directory, ...names);
  }
}

async function monctl(...args: readonly string[]): Promise<void> {
  const code = await startApp("monctl", ["tls", ...args, "--quiet"], { stdio: ["ignore", "ignore", 2] })
    .exited;
  if (code !== 0) throw new SetupError(`monctl tls ${args[0]} ended with ${code}`);
}
