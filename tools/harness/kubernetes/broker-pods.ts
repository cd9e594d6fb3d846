import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Manifest, objectOf } from "./chart.ts";
import { PodNetwork } from "./pod-network.ts";
import { type PodPlace, PodProcess } from "./pod-process.ts";
import { monctl, type Secrets } from "./secrets.ts";

/** The pods of a rendered chart on this machine, in the part of a StatefulSet's controller. Their volumes are retained. */
export class BrokerPods implements AsyncDisposable {
  readonly network: PodNetwork = new PodNetwork();
  readonly #folder: string;
  readonly #secrets: Secrets;
  #manifests: readonly Manifest[];
  #pods: PodProcess[] = [];

  /** @param folder - for volumes and logs */
  constructor(folder: string, manifests: readonly Manifest[], secrets: Secrets) {
    this.#folder = folder;
    this.#manifests = manifests;
    this.#secrets = secrets;
  }

  /** Starts or stops the last pods until there are as many, all at the same time. */
  async scale(replicas: number): Promise<void> {
    const removed = this.#pods.splice(replicas);
    const added = Array.from({ length: replicas - this.#pods.length }, (_, index) =>
      this.#create(this.#pods.length + index),
    );
    this.#pods.push(...added);
    await Promise.all([...removed.map((pod) => pod.stop()), ...added.map((pod) => pod.start())]);
  }

  /** Deletes all pods at once, and starts them again. */
  async restart(): Promise<void> {
    const { length } = this.#pods;
    await this.scale(0);
    await this.scale(length);
  }

  /** Installs another version of the chart: replaces the pods one by one, the last first, each once all are ready. */
  async upgrade(manifests: readonly Manifest[]): Promise<void> {
    this.#manifests = manifests;
    for (let ordinal = this.#pods.length - 1; ordinal >= 0; ordinal--) {
      await this.#pods[ordinal]!.stop();
      this.#pods[ordinal] = this.#create(ordinal);
      await this.#pods[ordinal]!.start();
      await this.untilReady();
    }
  }

  /** @throws {Error} when a broker ends */
  async untilReady(): Promise<void> {
    while (!(await Promise.all(this.#pods.map((pod) => pod.isReady()))).every(Boolean)) await sleep(100);
  }

  /** The agent of a node. */
  createAgent(node: string): PodProcess {
    const spec = objectOf(this.#manifests, "DaemonSet", "mon-agent").spec!.template!.spec;
    return new PodProcess(spec, this.#placeOf(node, ""));
  }

  /** Has `monctl` ask one of the brokers as the admin. @returns what it prints */
  async ask(ordinal: number, ...args: readonly string[]): Promise<string> {
    const { mon } = this.#secrets;
    const access = ["--ca", path.join(mon, "ca.pem"), "--token-file", path.join(mon, "admin.token")];
    return await monctl("--broker", `https://${this.network.addressOf(ordinal)}:7400`, ...access, ...args);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.scale(0);
  }

  #create(ordinal: number): PodProcess {
    const spec = objectOf(this.#manifests, "StatefulSet").spec!.template!.spec;
    return new PodProcess(spec, this.#placeOf(`mon-${ordinal}`, this.network.addressOf(ordinal)));
  }

  #placeOf(name: string, address: string): PodPlace {
    const folder = path.join(this.#folder, name);
    return {
      name,
      address,
      folder,
      network: this.network,
      manifests: this.#manifests,
      secrets: this.#secrets,
    };
  }
}
