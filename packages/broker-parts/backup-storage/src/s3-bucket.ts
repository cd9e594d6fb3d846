import { backoffMs, type Clock, sleep } from "@mon/base/internal";
import { S3mini, S3ServiceError } from "s3mini";
import { s3Fetch } from "./s3-fetch.ts";

/** How to reach S3-compatible storage. */
export interface S3Options {
  /** The server's URL. The bucket's name replaces `{bucket}` in it, or else is appended as a path. */
  readonly endpoint: string;
  /** Default: `us-east-1`, which servers without regions accept. */
  readonly region?: string | undefined;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

/** The time for one request with its response. A part of 8 MiB needs 28 KB/s. */
const timeoutMs = 300_000;
/** A request is sent at most this often. The delays between the attempts add up to 7.5 seconds. */
const attemptsMax = 5;
const retryMsMin = 500;
const retryMsMax = 4_000;

/** Sends requests to one bucket, with timeouts and retries. */
export class S3Bucket {
  readonly name: string;
  readonly #url: string;
  readonly #options: S3Options;
  readonly #clock: Pick<Clock, "setTimeout">;

  /** @throws {RangeError} for an invalid endpoint */
  constructor(name: string, options: S3Options, clock: Pick<Clock, "setTimeout">) {
    const endpoint = options.endpoint.replace(/\/$/, "");
    this.name = name;
    this.#url = endpoint.includes("{bucket}") ? endpoint.replace("{bucket}", name) : `${endpoint}/${name}`;
    this.#options = options;
    this.#clock = clock;
    // The value is left out of the message, because it may contain a password.
    if (!/^https?:\/\/[^@?#]+$/i.test(this.#url) || !URL.canParse(this.#url))
      throw new RangeError("the S3 endpoint must be an http or https URL without user, password and query");
  }

  /**
   * Runs a request, and repeats it after a network error or a server's temporary failure.
   *
   * @param action - completes the error message "cannot …"
   * @param send - must also read the response, so that a truncated one is retried
   */
  async request<Result>(
    action: string,
    signal: AbortSignal | undefined,
    send: (client: S3mini) => Promise<Result>,
  ): Promise<Result> {
    for (let attempt = 1; ; attempt++) {
      const timeout = new AbortController();
      const timer = this.#clock.setTimeout(
        () => timeout.abort(new Error(`no response within ${timeoutMs / 1_000} s`)),
        timeoutMs,
      );
      try {
        return await send(
          this.#client(signal === undefined ? timeout.signal : AbortSignal.any([signal, timeout.signal])),
        );
      } catch (error) {
        signal?.throwIfAborted();
        // The error is not kept as the cause, because a server's response may quote the signed request.
        if (attempt === attemptsMax || !isTemporary(error))
          throw new Error(`cannot ${action} at ${this.#url}: ${reasonOf(error)}`);
      } finally {
        timer.cancel();
      }
      await sleep(this.#clock, backoffMs(attempt - 1, retryMsMin, retryMsMax), signal);
    }
  }

  /** The client's methods take no signal, so each request gets its own client. Connections are pooled by `s3Fetch`. */
  #client(signal: AbortSignal): S3mini {
    return new S3mini({
      ...this.#options,
      endpoint: this.#url,
      region: this.#options.region || "us-east-1",
      fetch: (url, init) => s3Fetch(String(url), { ...init, signal }),
    });
  }
}

function isTemporary(error: unknown): boolean {
  if (!(error instanceof S3ServiceError)) return true;
  return (
    error.status >= 500 ||
    error.status === 429 ||
    error.code === "RequestTimeout" ||
    error.code === "BadDigest"
  );
}

function reasonOf(error: unknown): string {
  if (error instanceof S3ServiceError) {
    const message = /<Message>([^<]{1,300})/.exec(error.body ?? "")?.[1];
    return `status ${error.status}, ${error.code}${message === undefined ? "" : ` (${message})`}`;
  }
  if (!(error instanceof Error)) return String(error);
  // The client reports the reason of a network error as its cause.
  return (error.cause !== undefined && reasonOf(error.cause)) || error.message;
}
