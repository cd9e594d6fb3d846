import { isDeepStrictEqual } from "node:util";
import { Backoff, type Clock, sleep } from "@mon/base/internal";
import { decodedBody, failureText } from "@mon/http-client/internal";
import { list, number, string, struct, unknown } from "../decode.ts";
import { type ApiEndpoint, JsonApi } from "../json-api.ts";
import type { KubernetesSelector } from "../source-config.ts";
import { decodeObject, keyOf, type Resource } from "./resource.ts";
import { watchEvents } from "./watch-events.ts";

/** The options of a {@link Reflector}. */
export interface ReflectorOptions {
  readonly resource: Resource;
  /** Empty for all namespaces. */
  readonly namespace: string;
  readonly selector: KubernetesSelector | undefined;
  readonly clock: Clock;
  /** Called before each watch, so that rotated credentials are used. */
  readonly endpoint: () => Promise<ApiEndpoint>;
  /** Called when the objects or the error may have changed. */
  readonly onChange: () => void;
}

/** Kubernetes supports 150,000 pods. */
const objectsMax = 1_000_000;
const pageSize = 500;
const pagesMax = 10_000;
const watchSeconds = 300;
/** The least pause between two watches. The same again is added at random, and that part doubles with each failure. */
const pauseMs = 500;
/** The code with which the server says that it no longer has a resource version. */
const gone = 410;

const decodePage = struct({
  metadata: struct({ resourceVersion: string, continue: string }),
  items: list(unknown),
});
const decodeStatus = struct({ code: number, message: string });

/**
 * Keeps a copy of the objects of one resource, like the reflector of client-go: it lists them, and then watches for changes. After a
 * failure it lists again, and keeps the old copy until the new one is complete.
 *
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes
 */
export class Reflector {
  readonly #options: ReflectorOptions;
  readonly #path: string;
  readonly #query: Readonly<Record<string, string | undefined>>;
  #objects: Map<string, object> | undefined;
  /** Where the next watch continues; empty if a list is needed. */
  #resourceVersion = "";
  #error = "";

  constructor(options: ReflectorOptions) {
    const { resource, namespace, selector } = options;
    this.#options = options;
    this.#path = `${resource.api}/${namespace && `namespaces/${encodeURIComponent(namespace)}/`}${resource.plural}`;
    this.#query = { labelSelector: selector?.label, fieldSelector: selector?.field };
  }

  /** The decoded objects by key; undefined before the first list. An object is replaced only if it has changed. */
  get objects(): ReadonlyMap<string, object> | undefined {
    return this.#objects;
  }

  /** Why the objects may be out of date, or an empty string. */
  get error(): string {
    return this.#error;
  }

  /** Runs until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, endpoint } = this.#options;
    const backoff = new Backoff({ msMin: pauseMs, msMax: 30_000, random: { next: Math.random } });
    while (!signal.aborted) {
      let api: JsonApi | undefined;
      try {
        api = new JsonApi(await endpoint(), clock);
        if (this.#resourceVersion === "") await this.#list(api, signal);
        await this.#watch(api, signal);
        if (this.#resourceVersion !== "") backoff.reset();
      } catch (error) {
        this.#resourceVersion = "";
        this.#setError(failureText(error));
      } finally {
        api?.close();
      }
      await sleep(clock, pauseMs + backoff.next(), signal);
    }
  }

  async #list(api: JsonApi, signal: AbortSignal): Promise<void> {
    const objects = new Map<string, object>();
    const query = { ...this.#query, limit: String(pageSize), continue: "" };
    for (let pages = 0; pages < pagesMax; pages++) {
      const { metadata, items } = await api.get({ path: this.#path, query, signal }, decodePage);
      // Otherwise any JSON from a proxy would count as an empty list.
      if (metadata.resourceVersion === "")
        throw new Error(`the response for ${this.#path} is not a Kubernetes list`);
      for (const item of items) this.#store(objects, item);
      query.continue = metadata.continue;
      if (query.continue !== "") continue;
      this.#objects = objects;
      this.#resourceVersion = metadata.resourceVersion;
      return this.#options.onChange();
    }
    throw new RangeError(`the list of ${this.#path} has more than ${pagesMax} pages`);
  }

  #watch(api: JsonApi, signal: AbortSignal): Promise<void> {
    const query = {
      ...this.#query,
      watch: "true",
      allowWatchBookmarks: "true",
      resourceVersion: this.#resourceVersion,
      timeoutSeconds: String(watchSeconds),
    };
    const timeoutMs = (watchSeconds + 30) * 1_000;
    return api.stream({ path: this.#path, query, timeoutMs, signal }, async (response) => {
      this.#setError("");
      for await (const { type, object } of watchEvents(decodedBody(response))) {
        if (type !== "ERROR") {
          this.#apply(type, object);
          continue;
        }
        const { code, message } = decodeStatus(object);
        if (code !== gone) throw new Error(`the watch failed with ${code}: ${message}`);
        this.#resourceVersion = "";
        return;
      }
    });
  }

  #apply(type: string, object: unknown): void {
    const { metadata } = decodeObject(object);
    this.#resourceVersion = metadata.resourceVersion;
    if (type === "BOOKMARK") return;
    const objects = this.#objects!;
    const isChanged = type === "DELETED" ? objects.delete(keyOf(metadata)) : this.#store(objects, object);
    if (isChanged) this.#options.onChange();
  }

  /** Returns whether the object differs from its last version. */
  #store(objects: Map<string, object>, object: unknown): boolean {
    const { metadata } = decodeObject(object);
    const key = keyOf(metadata);
    if (objects.size >= objectsMax && !objects.has(key))
      throw new RangeError(`${this.#path} has more than ${objectsMax} objects; add namespaces or selectors`);
    const previous = this.#objects?.get(key);
    const decoded = this.#options.resource.decode(object, metadata);
    const isSame = previous !== undefined && isDeepStrictEqual(previous, decoded);
    objects.set(key, isSame ? previous : decoded);
    return !isSame;
  }

  #setError(error: string): void {
    this.#error = error;
    this.#options.onChange();
  }
}
