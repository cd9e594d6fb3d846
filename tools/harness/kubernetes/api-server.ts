import { type ChildProcess, spawn } from "node:child_process";
import { generateKeyPairSync, randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import path from "node:path";

/** A real Kubernetes API server and etcd on loopback. It validates and stores objects, but has no nodes to run them. */
export class ApiServer implements AsyncDisposable {
  /** For `KUBECONFIG`. */
  readonly kubeconfig: string;
  readonly #processes: readonly ChildProcess[];

  private constructor(kubeconfig: string, processes: readonly ChildProcess[]) {
    this.kubeconfig = kubeconfig;
    this.#processes = processes;
  }

  /**
   * @param program - `kube-apiserver`, with `etcd` beside it
   * @param folder - for data and logs
   */
  static async start(program: string, folder: string): Promise<ApiServer> {
    const file = (name: string): string => path.join(folder, name);
    const address = `127.${randomInt(1, 255)}.${randomInt(1, 255)}.1`;
    const [clients, peers] = [`http://${address}:2379`, `http://${address}:2380`];
    const token = randomUUID();
    await mkdir(folder, { recursive: true });
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    await writeFile(file("accounts.key"), privateKey.export({ type: "pkcs8", format: "pem" }));
    await writeFile(file("tokens.csv"), `${token},admin,admin,system:masters\n`);
    await writeFile(
      file("kubeconfig"),
      JSON.stringify({
        apiVersion: "v1",
        kind: "Config",
        "current-context": "here",
        contexts: [{ name: "here", context: { cluster: "here", user: "admin" } }],
        clusters: [
          { name: "here", cluster: { server: `https://${address}:6443`, "insecure-skip-tls-verify": true } },
        ],
        users: [{ name: "admin", user: { token } }],
      }),
    );

    const start = (name: string, options: Readonly<Record<string, string>>): ChildProcess => {
      const log = openSync(file(`${path.basename(name)}.log`), "w");
      const args = Object.entries(options).map(([key, value]) => `--${key}=${value}`);
      const child = spawn(name, args, { stdio: ["ignore", log, log] });
      closeSync(log);
      return child;
    };
    const etcd = start(path.join(path.dirname(program), "etcd"), {
      "data-dir": file("etcd"),
      "listen-client-urls": clients,
      "advertise-client-urls": clients,
      "listen-peer-urls": peers,
      "initial-advertise-peer-urls": peers,
      "initial-cluster": `default=${peers}`,
    });
    const server = start(program, {
      "etcd-servers": clients,
      "bind-address": address,
      "advertise-address": address,
      "cert-dir": file("certificates"),
      "service-account-issuer": "https://kubernetes",
      "service-account-key-file": file("accounts.key"),
      "service-account-signing-key-file": file("accounts.key"),
      "token-auth-file": file("tokens.csv"),
      "authorization-mode": "RBAC",
      "service-cluster-ip-range": "10.0.0.0/24",
    });
    return new ApiServer(file("kubeconfig"), [server, etcd]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#processes) {
      if (child.exitCode !== null) continue;
      const exited = once(child, "exit");
      child.kill("SIGTERM");
      await exited;
    }
  }
}
