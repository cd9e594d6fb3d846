import {
  ApiException,
  type ConfigurationOptions,
  Observable,
  type RequestContext,
  type ResponseContext,
} from "@kubernetes/client-node";
import { ProviderError } from "@mon/hostmgr/scaling";
import type { ServiceAnswer } from "./retrying-service.ts";

/** A response of a Kubernetes API server. */
export interface ClientAnswer<Content> extends ServiceAnswer {
  /** Absent when the server refused the request. */
  readonly content?: Content;
  /** The body of the refusal. */
  readonly refusal?: unknown;
}

/**
 * Sends one request with the Kubernetes client, and cancels it when the signal aborts.
 *
 * @throws the client's error when there is no answer
 */
export async function answerOf<Content>(
  call: (options: ConfigurationOptions) => Promise<Content>,
  signal: AbortSignal,
): Promise<ClientAnswer<Content>> {
  // The client accepts no signal, but its middleware can add one to a request.
  const withSignal = {
    pre: (request: RequestContext) => {
      request.setSignal(signal);
      return new Observable(Promise.resolve(request));
    },
    post: (response: ResponseContext) => new Observable(Promise.resolve(response)),
  };
  try {
    const content = await call({ middleware: [withSignal], middlewareMergeStrategy: "append" });
    return { status: 200, headers: {}, content };
  } catch (error) {
    if (error instanceof ApiException)
      return { status: error.code, headers: error.headers, refusal: error.body };
    // Version 2 of the client reports only `fetch failed`. The actual reason is in the error's cause.
    throw error instanceof TypeError && error.cause !== undefined ? error.cause : error;
  }
}

/** @throws {ProviderError} with the server's message when it refused the request */
export function contentOf<Content>({ status, content, refusal = "" }: ClientAnswer<Content>): Content {
  if (content !== undefined) return content;
  throw new ProviderError("PROVIDER_REFUSED", `status ${status}: ${String(refusal).slice(0, 1_000)}`);
}
