import {
  AppsV1Api,
  type ConfigurationOptions,
  CoreV1Api,
  type KubeConfig,
  type V1Scale,
  Watch,
} from "@kubernetes/client-node";
import { assertOptionNames, InvalidInputError, sleep } from "@mon/base/internal";
import { systemClock } from "@mon/base/node";
import {
  type BrokerProvider,
  type BrokerRequest,
  type InstanceState,
  type ProviderCallOptions,
  type ProviderEdge,
  ProviderError,
} from "@mon/hostmgr/scaling";
import { answerOf, type ClientAnswer, contentOf } from "./client-answer.ts";
import { RetryingService, type RetryOptions } from "./retrying-service.ts";

/** The StatefulSet, and how to reach the API server. */
export interface KubernetesProviderOptions extends RetryOptions {
  /** Name of the StatefulSet, in the namespace of the configuration's context, or `default`. */
  readonly statefulSet: string;
  /** The API server and the credentials. */
  readonly kubeConfig: KubeConfig;
}

/** How often a change is repeated after a conflict with another change. */
const conflictsMax = 10;
/** The server ends a watch after this time. */
const watchSeconds = 240;
/** The client's timeout for a watch, in case the server does not end it. */
const watchTimeoutMs = 300_000;
/** The pause between two watches. */
const watchPauseMs = 5_000;

/**
 * Scales a StatefulSet. Its pods are the brokers, and the pod names, such as `mon-0`, are their ids. A StatefulSet adds and
 * removes only the last pod ({@link edge}), and restarts pods that exit, so no broker counts as failed. Updates use optimistic
 * concurrency: after a conflicting change, the provider reads the number of replicas again and retries.
 */
export class KubernetesProvider implements BrokerProvider {
  readonly #name: string;
  readonly #namespace: string;
  readonly #options: KubernetesProviderOptions;
  readonly #service: RetryingService;
  readonly #apps: AppsV1Api;
  readonly #core: CoreV1Api;

  /** @throws {RangeError} for an invalid name, or without an API server */
  constructor(options: KubernetesProviderOptions) {
    assertOptionNames("KubernetesProvider", options, [
      "statefulSet",
      "kubeConfig",
      "timeoutMs",
      "attemptsMax",
      "clock",
    ]);
    const { statefulSet, kubeConfig } = options;
    if (!/^[a-z\d]([a-z\d.-]*[a-z\d])?$/.test(statefulSet))
      throw new InvalidInputError(`expected the name of a StatefulSet, got ${JSON.stringify(statefulSet)}`);
    const server = kubeConfig.getCurrentCluster()?.server;
    if (server === undefined || URL.parse(server)?.protocol !== "https:")
      throw new InvalidInputError(
        `expected the https URL of an API server in the kubeconfig, got ${JSON.stringify(server)}`,
      );
    this.#name = statefulSet;
    this.#namespace = kubeConfig.getContextObject(kubeConfig.getCurrentContext())?.namespace ?? "default";
    this.#options = options;
    this.#service = new RetryingService(options);
    this.#apps = kubeConfig.makeApiClient(AppsV1Api);
    this.#core = kubeConfig.makeApiClient(CoreV1Api);
  }

  async create({ nodeId }: BrokerRequest, { signal }: ProviderCallOptions): Promise<void> {
    const ordinal = this.#ordinalOf(nodeId);
    await this.#resize((replicas) => {
      if (ordinal > replicas)
        throw outOfOrder(`cannot start ${nodeId}: ${this.#name}-${replicas} has to be started first`);
      return Math.max(replicas, ordinal + 1);
    }, signal);
  }

  async delete({ nodeId }: BrokerRequest, { signal }: ProviderCallOptions): Promise<void> {
    const ordinal = this.#ordinalOf(nodeId);
    await this.#resize((replicas) => {
      if (ordinal < replicas - 1)
        throw outOfOrder(`cannot remove ${nodeId}: ${this.#name}-${replicas - 1} has to be removed first`);
      return Math.min(replicas, ordinal);
    }, signal);
  }

  async look(nodeId: string, { signal }: ProviderCallOptions): Promise<InstanceState> {
    if (this.#ordinalOf(nodeId) < replicasOf(await this.#scale(signal))) return "present";
    const pod = { name: nodeId, namespace: this.#namespace };
    const answer = await this.#ask((options) => this.#core.readNamespacedPod(pod, options), signal);
    if (answer.status === 404) return "absent";
    contentOf(answer);
    return "present";
  }

  async list({ signal }: ProviderCallOptions): Promise<readonly string[]> {
    const scale = await this.#scale(signal);
    const wanted = Array.from({ length: replicasOf(scale) }, (_, ordinal) => `${this.#name}-${ordinal}`);
    const pods = { namespace: this.#namespace, ...selectorOf(scale) };
    const { items } = contentOf(
      await this.#ask((options) => this.#core.listNamespacedPod(pods, options), signal),
    );
    return [...new Set([...wanted, ...items.map(({ metadata }) => metadata!.name!)])];
  }

  async edge({ signal }: ProviderCallOptions): Promise<ProviderEdge> {
    const replicas = replicasOf(await this.#scale(signal));
    const last = replicas === 0 ? undefined : `${this.#name}-${replicas - 1}`;
    return { next: `${this.#name}-${replicas}`, last };
  }

  async watch(onChange: () => void, { signal }: ProviderCallOptions): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#follow(selectorOf(await this.#scale(signal)), onChange, signal);
      } catch {
        // The caller also polls, so a failed watch only delays the detection of changes.
      }
      await sleep(this.#options.clock ?? systemClock, watchPauseMs, signal).catch(() => {});
    }
  }

  /**
   * Watches pods until the server ends the watch. Each watch starts from the current state instead of resuming at the last
   * resource version, so it cannot fail because that version has expired.
   */
  async #follow(selector: object, onChange: () => void, signal: AbortSignal): Promise<void> {
    const { promise: ended, resolve: end, reject } = Promise.withResolvers<void>();
    const until = AbortSignal.any([signal, AbortSignal.timeout(watchTimeoutMs)]);
    until.addEventListener("abort", () => end(), { once: true });
    const place = `/api/v1/namespaces/${this.#namespace}/pods`;
    const query = { ...selector, timeoutSeconds: watchSeconds };
    const request = new Watch(this.#options.kubeConfig).watch(place, query, onChange, () => end());
    // A watch can be cancelled only after the server has answered.
    request.then((controller) => ended.then(() => controller.abort()), reject);
    await ended;
  }

  /** @param wanted - returns the new number of replicas for the current one */
  async #resize(wanted: (replicas: number) => number, signal: AbortSignal): Promise<void> {
    for (let attempt = 0; attempt < conflictsMax; attempt++) {
      const scale = await this.#scale(signal);
      const replicas = wanted(replicasOf(scale));
      if (replicas === replicasOf(scale)) return;
      // The body has the version that was read, so the server rejects the change if there was another one.
      const change = { ...this.#statefulSet, body: { ...scale, spec: { replicas } } };
      const answer = await this.#ask(
        (options) => this.#apps.replaceNamespacedStatefulSetScale(change, options),
        signal,
      );
      if (answer.status !== 409) {
        contentOf(answer);
        return;
      }
    }
    throw new ProviderError(
      "PROVIDER_UNAVAILABLE",
      `could not scale ${this.#name}: ${conflictsMax} attempts conflicted with other changes`,
    );
  }

  async #scale(signal: AbortSignal): Promise<V1Scale> {
    return contentOf(
      await this.#ask(
        (options) => this.#apps.readNamespacedStatefulSetScale(this.#statefulSet, options),
        signal,
      ),
    );
  }

  get #statefulSet(): { readonly name: string; readonly namespace: string } {
    return { name: this.#name, namespace: this.#namespace };
  }

  #ask<Content>(
    call: (options: ConfigurationOptions) => Promise<Content>,
    signal: AbortSignal,
  ): Promise<ClientAnswer<Content>> {
    return this.#service.ask((until) => answerOf(call, until), signal);
  }

  #ordinalOf(nodeId: string): number {
    const ordinal = nodeId.startsWith(`${this.#name}-`) ? nodeId.slice(this.#name.length + 1) : "";
    if (/^(0|[1-9]\d{0,5})$/.test(ordinal)) return Number(ordinal);
    throw new ProviderError(
      "PROVIDER_REFUSED",
      `expected a pod of ${this.#name}, got ${JSON.stringify(nodeId)}`,
    );
  }
}

function replicasOf({ spec }: V1Scale): number {
  // The API omits zero.
  return spec?.replicas ?? 0;
}

function selectorOf({ status }: V1Scale): { readonly labelSelector: string } {
  return { labelSelector: status?.selector ?? "" };
}

function outOfOrder(message: string): ProviderError {
  return new ProviderError("PROVIDER_UNAVAILABLE", message);
}
