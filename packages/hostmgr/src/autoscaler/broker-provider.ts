/** A request to create or delete a broker. */
export interface BrokerRequest {
  readonly nodeId: string;
  /** An idempotency key. Retries of a request use the same key, and a new attempt uses a new one. */
  readonly key: string;
}

/** The state of a broker at its provider. A `failed` one exited or did not start, and still has to be deleted. */
export type InstanceState = "absent" | "present" | "failed";

/** The only brokers that can be added and removed next, for providers with a fixed order. */
export interface ProviderEdge {
  /** The id of the next broker that can be created. */
  readonly next: string;
  /** The only broker that can be deleted; undefined when there is none. */
  readonly last: string | undefined;
}

/** After the signal aborts, a call sends no more requests, and rejects with the signal's reason. */
export interface ProviderCallOptions {
  readonly signal: AbortSignal;
}

/**
 * Creates and deletes brokers, such as processes, pods or virtual machines. All calls are idempotent, and a provider keeps no
 * state in the leader's memory, so a new leader can continue the previous one's work. Calls may overlap, even from several
 * leaders.
 *
 * A call rejects only with {@link ProviderError} or with its signal's reason. `providerConformance` of `@mon/hostmgr/conformance`
 * tests these rules.
 */
export interface BrokerProvider {
  /**
   * Requests a broker. Does nothing while a broker with this id exists. Resolves when the provider has accepted the request;
   * {@link look} tells when the broker exists.
   */
  create(request: BrokerRequest, options: ProviderCallOptions): Promise<void>;
  /**
   * Requests the deletion of a broker. Does nothing if the broker does not exist. Resolves when the provider has accepted the
   * request.
   */
  delete(request: BrokerRequest, options: ProviderCallOptions): Promise<void>;
  /** The state of a broker. While it is shutting down it is `present`. */
  look(nodeId: string, options: ProviderCallOptions): Promise<InstanceState>;
  /** The ids of all brokers that are not absent, in any order, without duplicates; `orphansOf` uses it. */
  list(options: ProviderCallOptions): Promise<readonly string[]>;
  /** Returns the next broker to create and to delete. Only providers with a fixed order, such as a StatefulSet, have it. */
  edge?(options: ProviderCallOptions): Promise<ProviderEdge>;
  /**
   * Calls `onChange` when a broker may have changed. It is only a hint that saves time: callers poll as well, so missing and
   * superfluous calls do no harm. Resolves after the signal has aborted, and never rejects.
   */
  watch?(onChange: () => void, options: ProviderCallOptions): Promise<void>;
}

/** Whether a failed request can be repeated. */
export type ProviderErrorCode =
  /** The outcome is unknown. Try again. */
  | "PROVIDER_UNAVAILABLE"
  /** The request will always fail: a permission is missing, the request is invalid, or it conflicts with another broker. */
  | "PROVIDER_REFUSED";

export class ProviderError extends Error {
  override readonly name = "ProviderError";
  readonly code: ProviderErrorCode;

  constructor(code: ProviderErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }

  /** Recognizes errors by code, since npm may install two copies of this package with different versions. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === ProviderError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("PROVIDER_")
      : super[Symbol.hasInstance](error);
  }

  /** Wraps any other error as `PROVIDER_UNAVAILABLE`. */
  static from(error: unknown): ProviderError {
    if (error instanceof ProviderError) return error;
    const message = error instanceof Error ? error.message : String(error);
    return new ProviderError("PROVIDER_UNAVAILABLE", message, { cause: error });
  }
}
