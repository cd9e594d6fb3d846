import { type ChildProcess, spawn } from "node:child_process";
import { generateKeyPairSync, randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { get } from "node:https";
import path from "node:path";
import { until } from "../until.ts";

/** A real Kubernetes API server, etcd and controller manager on loopback. They create and admit pods, but no node runs them. */
export class ApiServer implements AsyncDisposable {
  /** For `KUBECONFIG`. */
  readonly kubeconfig: string;
  /** Its IP address. The port is 6443. */
  readonly address: string;
  readonly #processes: ChildProcess[];

  private constructor(kubeconfig: string, address: string, processes: ChildProcess[]) {
    this.address = address;
    this.kubeconfig = kubeconfig;
    this.#processes = processes;
  }

  /**
   * @param program - `kube-apiserver`, with `etcd` and `kube-controller-manager` beside it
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
      // The default reconciler refuses a loopback address.
      "endpoint-reconciler-type": "none",
      "cert-dir": file("certificates"),
      "service-account-issuer": "https://kubernetes",
      "service-account-key-file": file("accounts.key"),
      "service-account-signing-key-file": file("accounts.key"),
      "token-auth-file": file("tokens.csv"),
      "authorization-mode": "RBAC",
      "service-cluster-ip-range": "10.0.0.0/24",
    });
    const started = new ApiServer(file("kubeconfig"), address, [server, etcd]);
    try {
      await until("the API server to be ready", () => {
        if (server.exitCode !== null)
          throw new Error(readFileSync(file("kube-apiserver.log"), "utf8").slice(-2000));
        return isReady(address);
      });
    } catch (error) {
      await started[Symbol.asyncDispose]();
      throw error;
    }
    started.#processes.unshift(
      start(path.join(path.dirname(program), "kube-controller-manager"), {
        kubeconfig: file("kubeconfig"),
        controllers: "daemonset,resourcequota,serviceaccount,statefulset",
        "leader-elect": "false",
        "secure-port": "0",
      }),
    );
    return started;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#processes) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      const exited = once(child, "exit");
      child.kill("SIGTERM");
      await exited;
    }
  }
}

function isReady(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    get(`https://${address}:6443/readyz`, { rejectUnauthorized: false, agent: false }, (response) =>
      resolve(response.resume().statusCode === 200),
    ).once("error", () => resolve(false));
  });
}
