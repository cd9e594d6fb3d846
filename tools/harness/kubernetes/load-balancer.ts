import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { findProgram, root } from "../../setup.mjs";
import type { PodNetwork } from "./pod-network.ts";

/** A program that `deploy` has a configuration for. */
export type BalancerName = "haproxy" | "nginx";

const files = { haproxy: "haproxy.cfg", nginx: "nginx.conf" } as const;

/** The arguments that check a configuration, and those that run it in the foreground. */
const commands = {
  haproxy: { check: ["-c", "-f"], serve: ["-db", "-f"] },
  nginx: { check: ["-t", "-c"], serve: ["-g", "daemon off;", "-c"] },
} as const;

/** Returns the environment in which an unpacked program finds the libraries that were unpacked with it. */
export function environmentOf(program: string): NodeJS.ProcessEnv {
  return { LD_LIBRARY_PATH: globSync(path.join(program, "../../lib/*-linux-gnu")).join(":") };
}

/** HAProxy or nginx with the configuration in `deploy`, at the network's address for `mon.example.org`. */
export class LoadBalancer implements AsyncDisposable {
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;

  private constructor(process: ChildProcess) {
    this.#process = process;
    this.#exited = once(process, "exit");
  }

  /**
   * @param folder - for its files
   * @param caFile - the brokers' CA certificate
   * @throws if the load balancer rejects the configuration
   */
  static async start(
    name: BalancerName,
    network: PodNetwork,
    folder: string,
    caFile: string,
  ): Promise<LoadBalancer> {
    const program = findProgram(name)!;
    const installation = path.dirname(path.dirname(program));
    const text = await readFile(path.join(root, "deploy", name, files[name]), "utf8");
    const modules = globSync(path.join(installation, "lib/nginx/modules/*.so"));
    const here = network
      .resolve(text)
      .replaceAll("/etc/mon/ca.pem", caFile)
      .replace(
        "include /etc/nginx/modules-enabled/*.conf;",
        modules.map((file) => `load_module ${file};`).join(" "),
      )
      .replaceAll(/\/(?:run|var\/log\/nginx)\//g, `${folder}/`)
      .replaceAll("bind :", `bind ${network.balancer}:`)
      .replaceAll("listen 7", `listen ${network.balancer}:7`);
    await mkdir(folder, { recursive: true });
    const file = path.join(folder, files[name]);
    await writeFile(file, here);

    const env = environmentOf(program);
    const { check, serve } = commands[name];
    await promisify(execFile)(program, [...check, file], { env });
    return new LoadBalancer(spawn(program, [...serve, file], { env, stdio: "ignore" }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill("SIGTERM");
    await this.#exited;
  }
}
