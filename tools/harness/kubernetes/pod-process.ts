import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { root } from "../../setup.mjs";
import { type Container, type Manifest, objectOf, type PodSpec, type Volume } from "./chart.ts";
import type { PodNetwork } from "./pod-network.ts";
import type { Secrets } from "./secrets.ts";

const programs = path.join(root, "apps/mon/dist/bin");
const followParent = path.join(root, "tools/harness/follow-parent.mjs");

/** The name, address and resources of a pod on this machine. */
export interface PodPlace {
  readonly name: string;
  readonly address: string;
  readonly network: PodNetwork;
  /** The parent folder of its volumes. Persistent volumes outlive the pod. */
  readonly folder: string;
  readonly manifests: readonly Manifest[];
  readonly secrets: Secrets;
  readonly account?: PodAccount;
}

/** What Kubernetes gives a pod to reach the API server. */
export interface PodAccount {
  /** The folder with `token`, `ca.crt` and `namespace`. */
  readonly folder: string;
  readonly env: Readonly<Record<string, string>>;
}

/** Prefixes a command so that it finds the account's files at their usual path, in a mount namespace of its own. */
function withAccount({ folder }: PodAccount): string[] {
  const parent = "/var/run/secrets/kubernetes.io";
  const script = `mount -t tmpfs tmpfs /var/run; mkdir -p ${parent}; ln -s "$0" ${parent}/serviceaccount; exec "$@"`;
  return ["unshare", "--map-root-user", "--mount", "sh", "-ec", script, folder];
}

interface RunningContainer {
  readonly process: ChildProcess;
  readonly exited: Promise<number>;
}

/** A pod whose containers are processes, with the command lines, variables and volumes of its manifest. */
export class PodProcess {
  readonly #spec: PodSpec;
  readonly #place: PodPlace;
  #container: RunningContainer | undefined;

  constructor(spec: PodSpec, place: PodPlace) {
    this.#spec = spec;
    this.#place = place;
  }

  /** Creates the volumes, runs the init containers to completion, and starts the main container. */
  async start(): Promise<void> {
    for (const volume of this.#spec.volumes) this.#fill(volume);
    for (const container of this.#spec.initContainers ?? []) {
      const { exited } = this.#run(container);
      const code = await exited;
      if (code !== 0) throw new Error(`${container.command[0]} ended with ${code}: ${this.#output()}`);
    }
    this.#container = this.#run(this.#spec.containers[0]);
  }

  /** Sends SIGTERM. @returns the exit code of its container; undefined when that was never started */
  async stop(): Promise<number | undefined> {
    this.#container?.process.kill("SIGTERM");
    return await this.#container?.exited;
  }

  /**
   * Performs the readiness probe.
   *
   * @throws {Error} if the container has exited
   */
  isReady(): Promise<boolean> {
    const { exitCode } = this.#container!.process;
    if (exitCode !== null) throw new Error(`${this.#place.name} ended with ${exitCode}: ${this.#output()}`);
    const { readinessProbe, ports } = this.#spec.containers[0];
    const { httpGet } = readinessProbe!;
    const port = ports!.find(({ name }) => name === httpGet.port)!.containerPort;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    // The kubelet does not check certificates either.
    const url = `${httpGet.scheme ?? "HTTP"}://${this.#place.address}:${port}${httpGet.path}`;
    const { get } = httpGet.scheme === "HTTPS" ? https : http;
    get(url, { rejectUnauthorized: false, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    }).once("error", () => resolve(false));
    return promise;
  }

  #run(container: Container): RunningContainer {
    const { account } = this.#place;
    const env: Record<string, string> = { ...account?.env };
    const expand = (text: string): string =>
      this.#localise(
        text.replace(/\$\((\w+)\)/g, (whole, name: string) => env[name] ?? whole),
        container,
      );
    for (const { name, value, valueFrom } of container.env ?? [])
      env[name] = valueFrom === undefined ? expand(value ?? "") : this.#field(valueFrom.fieldRef.fieldPath);
    const [program, ...args] = [...container.command, ...container.args].map(expand);
    for (const { name } of container.volumeMounts) mkdirSync(this.#folderOf(name), { recursive: true });
    const wordsOf = (name: string): string[] => [
      process.execPath,
      "--import",
      followParent,
      path.join(programs, `${name}.cjs`),
    ];
    const inShell = (script: string): string =>
      script.replace(/(?<=exec )mon-\w+/, (name) => `'${wordsOf(name).join("' '")}'`);
    const own = program === "sh" ? ["/bin/sh", ...args.map(inShell)] : [...wordsOf(program!), ...args];
    const log = openSync(this.#log, "a");
    const [command, ...words] = [...(account ? withAccount(account) : []), ...own];
    const child = spawn(command!, words, {
      stdio: ["ignore", log, log, "ipc"],
      cwd: this.#place.folder,
      env,
    });
    closeSync(log);
    const exited = once(child, "exit").then(([code, signal]) => code ?? signal);
    return { process: child, exited };
  }

  /** Each pod is on a node of the same name, and has no labels. */
  #field(fieldPath: string): string {
    return fieldPath.startsWith("metadata.labels") ? "" : this.#place.name;
  }

  /** Replaces container paths and host names with their local equivalents. */
  #localise(text: string, { volumeMounts }: Container): string {
    const mounts = new Map(volumeMounts.map(({ name, mountPath }) => [mountPath, this.#folderOf(name)]));
    const local = text.replace(
      new RegExp([...mounts.keys()].join("|"), "g"),
      (mountPath) => mounts.get(mountPath)!,
    );
    return this.#place.network
      .resolve(local)
      .replace(/0\.0\.0\.0|(?<=^--listen=)(?=:)/g, this.#place.address);
  }

  /** The path of the file that receives the containers' output. */
  get #log(): string {
    return path.join(this.#place.folder, "log");
  }

  #folderOf(volume: string): string {
    return path.join(this.#place.folder, volume);
  }

  /** Recreates a volume's files. This happens at each start of the pod. */
  #fill({ name, secret }: Volume): void {
    const { manifests, secrets } = this.#place;
    const folder = this.#folderOf(name);
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    if (secret?.secretName === "mon" || secret?.secretName === "mon-agent") {
      const source = secrets[secret.secretName];
      if (secret.items === undefined) cpSync(source, folder, { recursive: true });
      for (const { key, path: file } of secret.items ?? [])
        cpSync(path.join(source, key), path.join(folder, file));
    } else if (secret !== undefined) {
      for (const [file, base64] of Object.entries(objectOf(manifests, "Secret", secret.secretName).data!)) {
        const text = Buffer.from(base64, "base64").toString();
        const isConfig = file === "broker.yaml";
        writeFileSync(
          path.join(folder, file),
          isConfig ? this.#localise(text, this.#spec.containers[0]) : text,
        );
      }
    }
  }

  #output(): string {
    return readFileSync(this.#log, "utf8").slice(-2000);
  }
}
