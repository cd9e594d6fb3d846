import type { OutgoingHttpHeaders } from "node:http";
import { formatDuration } from "@mon/base/internal";
import { HttpClient, redactedUrl } from "@mon/http-client/internal";
import type { Target } from "@mon/prometheus-config";
import { receiveBody } from "./body.ts";

/** A target's response with status 200. */
export interface ScrapeResponse {
  readonly contentType: string;
  /** The decompressed body. */
  readonly body: Buffer;
}

/** The targets of a job share a client, and with it an OAuth 2.0 token. */
interface SharedClient {
  readonly client: HttpClient;
  readonly users: Set<MetricsEndpoint>;
}

/** The agent did not run while a request was open, so its failure says nothing about the target. */
export class AgentPausedError extends Error {}

/** A timeout that is overdue by more than this shows that the process was paused. */
const overdueMsMax = 5_000;

const clients = new WeakMap<Target["http"], SharedClient>();

/** Requests a target's metrics over a connection that stays open, and follows redirects on the same host. */
export class MetricsEndpoint {
  /** Whether the last request got no response, for example because of a name lookup, a refused connection or a timeout. */
  isUnreachable = false;
  readonly #target: Target;
  readonly #headers: OutgoingHttpHeaders;
  readonly #shared: SharedClient;
  /** A controller is slow to create, so it is replaced only after it has fired. */
  #abort = new AbortController();

  constructor(target: Target) {
    this.#target = target;
    this.#headers = {
      accept: target.accept,
      "accept-encoding": target.acceptsGzip ? "gzip" : "identity",
      "user-agent": "mon-agent",
      "x-prometheus-scrape-timeout-seconds": String(target.timeoutMs / 1_000),
    };
    this.#shared = clients.get(target.http) ?? { client: createClient(target.http), users: new Set() };
    this.#shared.users.add(this);
    clients.set(target.http, this.#shared);
  }

  /** Calls must not overlap. @throws if the request fails or times out, or the final status is not 200 */
  async request(stopped: AbortSignal): Promise<ScrapeResponse> {
    stopped.throwIfAborted();
    this.isUnreachable = false;
    if (this.#target.refusal !== undefined) throw new Error(this.#target.refusal);
    const { url, timeoutMs, limits } = this.#target;
    if (this.#abort.signal.aborted) this.#abort = new AbortController();
    const { signal } = this.#abort;
    const dueMs = performance.now() + timeoutMs;
    let timedOutMs: number | undefined;
    const timer = setTimeout(() => {
      timedOutMs = performance.now();
      this.#cancel();
    }, timeoutMs);
    stopped.addEventListener("abort", this.#cancel);
    try {
      this.isUnreachable = true;
      const response = await this.#shared.client.request(url, { headers: this.#headers, signal });
      this.isUnreachable = false;
      if (response.statusCode !== 200) {
        response.destroy();
        throw new Error(`expected the status 200, got ${response.statusCode}`);
      }
      const body = await receiveBody(response, limits.body_size_limit);
      return { contentType: response.headers["content-type"] ?? "", body };
    } catch (error) {
      if ((timedOutMs ?? performance.now()) - dueMs > overdueMsMax) throw new AgentPausedError();
      throw signal.aborted
        ? new Error(`the target did not respond within ${formatDuration(timeoutMs)}`)
        : error;
    } finally {
      clearTimeout(timer);
      stopped.removeEventListener("abort", this.#cancel);
    }
  }

  /** Closes the job's connections if this was its last target. Otherwise the idle connection times out. */
  close(): void {
    const { client, users } = this.#shared;
    if (users.delete(this) && users.size === 0) client.close();
  }

  readonly #cancel = (): void => this.#abort.abort();
}

function createClient(config: Target["http"]): HttpClient {
  return new HttpClient(config, {
    keepsAlive: true,
    redirectRefusal(next, previous) {
      const redirect = `the target redirects to ${redactedUrl(next)}`;
      if (config.followsRedirects === false) return `${redirect}, but follow_redirects is false`;
      if (next.hostname === previous.hostname) return undefined;
      return `${redirect}, but only redirects on the same host are followed: scrape that address instead`;
    },
  });
}
