import { type Clock, type NodeId, RaftError } from "@mon/raft";
import type { OpenCall } from "./plain-exchange.ts";
import { withResolvers } from "./with-resolvers.ts";

/** Reads the requests of a streaming call that arrived through Connect, with timeouts and local cancellation. */
export class IncomingCall<Request> implements OpenCall {
  readonly #requests: AsyncIterator<Request>;
  readonly #clock: Clock;
  peer: NodeId | undefined;
  #ended: RaftError | undefined;
  #reject: ((error: RaftError) => void) | undefined;

  constructor(requests: AsyncIterable<Request>, clock: Clock) {
    this.#requests = requests[Symbol.asyncIterator]();
    this.#clock = clock;
  }

  /**
   * Waits for the next request, and returns undefined at the end of the stream. Calls must not overlap.
   *
   * @param limitMs - the timeout; by default there is none
   * @throws {RaftError} the error that was passed to {@link end}, or RAFT_TIMEOUT
   * @throws {ConnectError} when the connection broke or the request is malformed
   */
  next(limitMs?: number): Promise<Request | undefined> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    const { promise, resolve, reject } = withResolvers<Request | undefined>();
    this.#reject = reject;
    const timer =
      limitMs === undefined
        ? undefined
        : this.#clock.setTimeout(
            () => reject(new RaftError("RAFT_TIMEOUT", `the peer sent nothing within ${limitMs} ms`)),
            limitMs,
          );
    this.#requests
      .next()
      .then(({ done, value }) => resolve(done === true ? undefined : value), reject)
      .finally(() => timer?.cancel());
    return promise;
  }

  /** Ends the call: pending and later calls of {@link next} reject with the error. */
  end(error: RaftError): void {
    this.#ended ??= error;
    this.#reject?.(error);
  }
}
