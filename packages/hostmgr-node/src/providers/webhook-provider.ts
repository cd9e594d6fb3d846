import { createHmac } from "node:crypto";
import { assertOptionNames, InvalidInputError } from "@mon/base/internal";
import { systemClock } from "@mon/base/node";
import { textOf } from "@mon/config-file/internal";
import type { Clock } from "@mon/hostmgr/hosts";
import {
  type BrokerProvider,
  type BrokerRequest,
  type InstanceState,
  type ProviderCallOptions,
  ProviderError,
} from "@mon/hostmgr/scaling";
import { AddressChooser, type AddressPolicy } from "../checked-address.ts";
import { exchange, type HttpAnswer } from "../http-exchange.ts";
import { RetryingService, type RetryOptions } from "./retrying-service.ts";

/** Where requests go, and how they are signed. */
export interface WebhookProviderOptions extends AddressPolicy, RetryOptions {
  /** An http or https URL. Redirects are not followed. */
  readonly url: string;
  /** Shared with the receiver; at least 32 characters. */
  readonly secret: string;
}

/** The body of a request. */
type WebhookRequest =
  | ({ readonly action: "create" | "delete" } & BrokerRequest)
  | { readonly action: "look"; readonly nodeId: string }
  | { readonly action: "list" };

const answerBytesMax = 1_048_576;
const states: readonly unknown[] = ["absent", "present", "failed"] satisfies InstanceState[];

/**
 * Creates and deletes brokers through another service. Each request is a signed POST to one URL. `docs/formats/broker-webhook.md`
 * specifies the requests.
 */
export class WebhookProvider implements BrokerProvider {
  readonly #url: URL;
  readonly #secret: string;
  readonly #clock: Clock;
  readonly #addresses: AddressChooser;
  readonly #service: RetryingService;

  /** @throws {RangeError} for an invalid URL, secret or range */
  constructor(options: WebhookProviderOptions) {
    assertOptionNames("WebhookProvider", options, [
      "url",
      "secret",
      "ranges",
      "resolver",
      "timeoutMs",
      "attemptsMax",
      "clock",
    ]);
    const { url, secret, ranges, resolver, clock = systemClock } = options;
    const parsed = URL.parse(url);
    if (parsed === null || !/^https?:$/.test(parsed.protocol))
      throw new InvalidInputError(`expected an http or https URL, got ${JSON.stringify(url)}`);
    if (secret.length < 32)
      throw new InvalidInputError(`expected a secret of at least 32 characters, got ${secret.length}`);
    this.#url = parsed;
    this.#secret = secret;
    this.#clock = clock;
    this.#addresses = new AddressChooser({ ranges, ...(resolver && { resolver }) });
    this.#service = new RetryingService(options);
  }

  async create({ nodeId, key }: BrokerRequest, { signal }: ProviderCallOptions): Promise<void> {
    await this.#ask({ action: "create", nodeId, key }, signal);
  }

  async delete({ nodeId, key }: BrokerRequest, { signal }: ProviderCallOptions): Promise<void> {
    await this.#ask({ action: "delete", nodeId, key }, signal);
  }

  async look(nodeId: string, { signal }: ProviderCallOptions): Promise<InstanceState> {
    const { state } = fieldsOf(await this.#ask({ action: "look", nodeId }, signal));
    if (!isState(state)) throw badAnswer(`expected a state of ${states.join(", ")}`, state);
    return state;
  }

  async list({ signal }: ProviderCallOptions): Promise<readonly string[]> {
    const { nodeIds } = fieldsOf(await this.#ask({ action: "list" }, signal));
    if (!Array.isArray(nodeIds) || !nodeIds.every((nodeId) => typeof nodeId === "string"))
      throw badAnswer("expected nodeIds to be a list of strings", nodeIds);
    return nodeIds;
  }

  async #ask(request: WebhookRequest, signal: AbortSignal): Promise<Buffer> {
    const { status, body } = await this.#service.ask((until) => this.#send(request, until), signal);
    if (status >= 200 && status < 300) return body;
    throw new ProviderError("PROVIDER_REFUSED", `expected status 200 to 299, got ${status}`);
  }

  async #send(request: WebhookRequest, signal: AbortSignal): Promise<HttpAnswer> {
    const body = JSON.stringify(request);
    const timestamp = String(this.#clock.now());
    const signature = createHmac("sha256", this.#secret).update(`${timestamp}.${body}`).digest("hex");
    const headers = {
      "content-type": "application/json",
      "mon-timestamp": timestamp,
      "mon-signature": signature,
      // A create and a delete with the same key are different requests.
      ...("key" in request ? { "idempotency-key": `${request.action}-${request.key}` } : {}),
    };
    const address = await this.#addresses.choose(this.#url.hostname, signal);
    const post = { method: "POST", url: this.#url, address, headers, body } as const;
    return await exchange({ ...post, bodyBytesMax: answerBytesMax }, signal);
  }
}

function isState(value: unknown): value is InstanceState {
  return states.includes(value);
}

function fieldsOf(body: Buffer): Readonly<Record<string, unknown>> {
  let value: unknown;
  try {
    value = JSON.parse(textOf(body));
  } catch (error) {
    throw new ProviderError("PROVIDER_UNAVAILABLE", "the answer is not JSON", { cause: error });
  }
  if (typeof value !== "object" || value === null) throw badAnswer("expected an object", value);
  // The cast is safe, because the field values stay `unknown`.
  return value as Record<string, unknown>;
}

function badAnswer(expected: string, got: unknown): ProviderError {
  const shown = String(JSON.stringify(got)).slice(0, 100);
  return new ProviderError("PROVIDER_UNAVAILABLE", `${expected}, got ${shown}`);
}
