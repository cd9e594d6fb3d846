import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { TestAuthority } from "./certificate.ts";

interface Pod {
  readonly kind: "Pod";
  readonly apiVersion: "v1";
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly resourceVersion: string;
    readonly labels: { readonly app: string };
  };
}

interface PodEvent {
  readonly version: number;
  readonly type: "ADDED" | "DELETED";
  readonly object: Pod;
}

/** Starts and stops the processes of pods. */
export interface Kubelet {
  start(pod: string): void;
  /** Stops the pod. It is deleted once this resolves. */
  stop(pod: string): Promise<void>;
}

interface Fault {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
}

const namespace = "monitoring";
const resources = {
  "/api": { kind: "APIVersions", versions: ["v1"] },
  "/apis": {
    kind: "APIGroupList",
    apiVersion: "v1",
    groups: [
      {
        name: "apps",
        versions: [{ groupVersion: "apps/v1", version: "v1" }],
        preferredVersion: { groupVersion: "apps/v1", version: "v1" },
      },
    ],
  },
  "/api/v1": {
    kind: "APIResourceList",
    groupVersion: "v1",
    resources: [
      { name: "pods", singularName: "pod", namespaced: true, kind: "Pod", verbs: ["get", "list", "watch"] },
    ],
  },
  "/apis/apps/v1": {
    kind: "APIResourceList",
    apiVersion: "v1",
    groupVersion: "apps/v1",
    resources: [
      {
        name: "statefulsets",
        singularName: "statefulset",
        namespaced: true,
        kind: "StatefulSet",
        verbs: ["get"],
      },
      {
        name: "statefulsets/scale",
        singularName: "",
        namespaced: true,
        group: "autoscaling",
        version: "v1",
        kind: "Scale",
        verbs: ["get", "patch", "update"],
      },
    ],
  },
} as const;

/**
 * A fake Kubernetes API server and StatefulSet controller, with just enough to scale a StatefulSet. It has TLS with its own
 * CA, tokens, resource version checks, watches and fault injection.
 */
export class KubernetesApi implements AsyncDisposable {
  /** The requests and their response statuses, such as `GET /pods/mon-3 404`. */
  readonly log: string[] = [];
  /** The root of a simulated pod file system, with the service account's files at their usual path. */
  readonly podFolder: string;
  /** The token that the server accepts. */
  token = "first";
  /** Injects faults. It returns an error response, "silence" for no response, or undefined to serve the request normally. */
  interfere: (request: string) => Fault | "silence" | undefined = () => undefined;
  readonly #server: https.Server;
  readonly #kubelet: Kubelet;
  readonly #pods = new Map<string, Pod>();
  /** Pods that are terminating. */
  readonly #ending = new Set<string>();
  readonly #watches = new Set<ServerResponse>();
  #events: PodEvent[] = [];
  /** The newest resource version whose events were discarded. */
  #forgotten = 0;
  #version = 100;
  #scaleVersion = 100;
  #replicas = 0;

  private constructor(server: https.Server, podFolder: string, kubelet: Kubelet) {
    this.#server = server;
    this.podFolder = podFolder;
    this.#kubelet = kubelet;
    server.on(
      "request",
      (request: IncomingMessage, response: ServerResponse) => void this.#serve(request, response),
    );
  }

  /**
   * @param replicas - of the StatefulSet `mon` in the namespace `monitoring`
   * @param kubelet - runs the pods; by default they have no processes
   */
  static async start(replicas: number, kubelet: Kubelet = emptyPods): Promise<KubernetesApi> {
    const authority = new TestAuthority();
    const { certificate, key } = authority.issue();
    const server = https.createServer({ key, cert: certificate });
    const folder = await mkdtemp(path.join(os.tmpdir(), "mon-kubernetes-"));
    const api = new KubernetesApi(server, folder, kubelet);
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    await mkdir(path.dirname(api.tokenFile), { recursive: true });
    const account = { token: api.token, "ca.crt": authority.certificate, namespace };
    for (const [name, text] of Object.entries(account))
      await writeFile(path.join(path.dirname(api.tokenFile), name), text);
    await writeFile(api.configFile, JSON.stringify(api.#config(authority.certificate)));
    api.scale(replicas);
    return api;
  }

  /** The path of the service account's token. */
  get tokenFile(): string {
    return path.join(this.podFolder, "var/run/secrets/kubernetes.io/serviceaccount/token");
  }

  /** The path of a kubeconfig file for this server. */
  get configFile(): string {
    return path.join(this.podFolder, "config");
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get replicas(): number {
    return this.#replicas;
  }

  get pods(): string[] {
    return [...this.#pods.keys()];
  }

  get watches(): number {
    return this.#watches.size;
  }

  /** Sets the number of replicas, as an operator might. */
  scale(replicas: number): void {
    this.#replicas = replicas;
    this.#scaleVersion = ++this.#version;
    this.#control();
  }

  /** Discards all events, and ends the open watches with 410 Expired. */
  forget(): void {
    this.#forgotten = this.#version;
    this.#events = [];
    const object = status(410, "Expired", "too old resource version");
    for (const watch of this.#watches) watch.end(`${JSON.stringify({ type: "ERROR", object })}\n`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
    await rm(this.podFolder, { recursive: true });
  }

  /** Creates missing pods and terminates surplus ones. */
  #control(): void {
    for (let ordinal = 0; ordinal < this.#replicas; ordinal++) {
      const name = `mon-${ordinal}`;
      if (this.#pods.has(name)) continue;
      this.#emit("ADDED", name);
      this.#kubelet.start(name);
    }
    for (const name of this.pods.reverse())
      if (Number(name.slice("mon-".length)) >= this.#replicas && !this.#ending.has(name))
        void this.#end(name);
  }

  async #end(name: string): Promise<void> {
    this.#ending.add(name);
    await this.#kubelet.stop(name);
    this.#ending.delete(name);
    this.#emit("DELETED", name);
    // The set may have been scaled up again meanwhile.
    this.#control();
  }

  #emit(type: PodEvent["type"], name: string): void {
    const version = ++this.#version;
    const metadata = { name, namespace, resourceVersion: String(version), labels: { app: "mon" } };
    const object: Pod = { kind: "Pod", apiVersion: "v1", metadata };
    if (type === "ADDED") this.#pods.set(name, object);
    else this.#pods.delete(name);
    this.#events.push({ version, type, object });
    for (const watch of this.#watches) watch.write(`${JSON.stringify({ type, object })}\n`);
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const parts: Buffer[] = [];
    for await (const part of request) parts.push(part as Buffer);
    const body = parts.length === 0 ? undefined : JSON.parse(Buffer.concat(parts).toString());
    const url = new URL(request.url ?? "/", "https://localhost");
    const place = url.pathname.replace(/^.*\/namespaces\/monitoring/, "");
    const asked = `${request.method} ${place}`;
    const answer = (code: number, content: object, headers: Record<string, string> = {}): void => {
      this.log.push(`${asked} ${code}`);
      response.writeHead(code, { "content-type": "application/json", ...headers });
      response.end(JSON.stringify(content));
    };
    const fault = this.interfere(asked);
    if (fault === "silence") return;
    if (fault !== undefined) answer(fault.status, status(fault.status, "Fault", "on request"), fault.headers);
    else if (request.headers.authorization !== `Bearer ${this.token}`)
      answer(401, status(401, "Unauthorized", "Unauthorized"));
    else if (place === "/pods") this.#servePods(url.searchParams, response, answer);
    else if (place === "/statefulsets/mon") answer(200, this.#statefulSet());
    else if (place === "/statefulsets/mon/scale") this.#serveScale(request.method, body, answer);
    else {
      const found =
        Object.entries(resources).find(([known]) => known === place)?.[1] ??
        this.#pods.get(place.slice("/pods/".length));
      answer(found === undefined ? 404 : 200, found ?? status(404, "NotFound", `${place} not found`));
    }
  }

  #serveScale(method: string | undefined, body: Scale | undefined, answer: Answer): void {
    if (method === "GET" || body === undefined) {
      answer(200, this.#scale());
      return;
    }
    // A request without a resource version is applied unconditionally.
    const version = body.metadata?.resourceVersion;
    if (version !== undefined && version !== String(this.#scaleVersion)) {
      answer(409, status(409, "Conflict", "the object has been modified"));
      return;
    }
    this.scale(body.spec.replicas ?? 0);
    answer(200, this.#scale());
  }

  #servePods(query: URLSearchParams, response: ServerResponse, answer: Answer): void {
    if (!["app=mon", "", null].includes(query.get("labelSelector"))) {
      answer(400, status(400, "BadRequest", "unable to parse the selector"));
      return;
    }
    const pods = [...this.#pods.values()];
    if (!query.has("watch")) {
      const metadata = { resourceVersion: String(this.#version) };
      answer(200, { kind: "PodList", apiVersion: "v1", metadata, items: pods });
      return;
    }
    const since = Number(query.get("resourceVersion") ?? 0);
    if (since > 0 && since < this.#forgotten) {
      answer(410, status(410, "Expired", "too old resource version"));
      return;
    }
    this.log.push("GET /pods?watch 200");
    response.writeHead(200, { "content-type": "application/json" });
    response.flushHeaders();
    const missed =
      since === 0
        ? pods.map((object) => ({ type: "ADDED", object }))
        : this.#events.filter(({ version }) => version > since);
    for (const { type, object } of missed) response.write(`${JSON.stringify({ type, object })}\n`);
    this.#watches.add(response);
    response.on("close", () => this.#watches.delete(response));
  }

  #config(authority: string): object {
    const cluster = {
      server: `https://127.0.0.1:${this.port}`,
      "certificate-authority-data": Buffer.from(authority).toString("base64"),
    };
    return {
      kind: "Config",
      apiVersion: "v1",
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user: { token: this.token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test", namespace } }],
      "current-context": "test",
    };
  }

  #scale(): object {
    return {
      kind: "Scale",
      apiVersion: "autoscaling/v1",
      metadata: { name: "mon", namespace, resourceVersion: String(this.#scaleVersion) },
      // Kubernetes omits a replica count of zero.
      spec: this.#replicas === 0 ? {} : { replicas: this.#replicas },
      status: { replicas: this.#pods.size, selector: "app=mon" },
    };
  }

  #statefulSet(): object {
    return {
      kind: "StatefulSet",
      apiVersion: "apps/v1",
      metadata: { name: "mon", namespace, resourceVersion: String(this.#scaleVersion) },
      spec: { replicas: this.#replicas, selector: { matchLabels: { app: "mon" } } },
    };
  }
}

const emptyPods: Kubelet = { start: () => {}, stop: () => Promise.resolve() };

type Answer = (code: number, content: object) => void;

interface Scale {
  readonly metadata?: { readonly resourceVersion?: string };
  readonly spec: { readonly replicas?: number };
}

function status(code: number, reason: string, message: string): object {
  return { kind: "Status", apiVersion: "v1", metadata: {}, status: "Failure", message, reason, code };
}
