import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Manifest, objectOf } from "./chart.ts";
import { PodNetwork } from "./pod-network.ts";
import { type PodAccount, type PodPlace, PodProcess } from "./pod-process.ts";
import { monctl, type Secrets } from "./secrets.ts";

/** Acts as the StatefulSet controller: runs the pods of a rendered chart as local processes. Their volumes are retained. */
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

  /** Starts or stops the highest-numbered pods, all in parallel, to reach the given count. */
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

  /** Performs a rolling upgrade: replaces the pods from last to first, and waits after each until all are ready. */
  async upgrade(manifests: readonly Manifest[]): Promise<void> {
    this.#manifests = manifests;
    for (let ordinal = this.#pods.length - 1; ordinal >= 0; ordinal--) {
      await this.#pods[ordinal]!.stop();
      this.#pods[ordinal] = this.#create(ordinal);
      await this.#pods[ordinal]!.start();
      await this.untilReady();
    }
  }

  /** @throws {Error} if a broker exits */
  async untilReady(): Promise<void> {
    while (!(await Promise.all(this.#pods.map((pod) => pod.isReady()))).every(Boolean)) await sleep(100);
  }

  /** Creates the agent pod of a node. */
  createAgent(node: string): PodProcess {
    const spec = objectOf(this.#manifests, "DaemonSet", "mon-agent").spec!.template!.spec;
    return new PodProcess(spec, this.#placeOf(node, ""));
  }

  /** Creates the pod of a scraper. */
  createScraper(ordinal: number, account?: PodAccount): PodProcess {
    const spec = objectOf(this.#manifests, "StatefulSet", "mon-scraper").spec!.template!.spec;
    const place = this.#placeOf(`mon-scraper-${ordinal}`, this.network.addressOf(100 + ordinal));
    return new PodProcess(spec, { ...place, ...(account && { account }) });
  }

  /**
   * Runs `monctl` against one broker as the admin.
   *
   * @returns its output
   */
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
