/** The response to a GET. */
export interface HttpReading {
  readonly status: number;
  /** The beginning of the body, at most {@link bodyBytesMax}. */
  readonly body: Uint8Array;
}

/** The response to `grpc.health.v1.Health/Check`. */
export interface GrpcReading {
  /** The gRPC status; 0 for OK. */
  readonly code: number;
  /** The message of the status. */
  readonly message: string;
  /** The ServingStatus of the answer: 0 unknown, 1 serving, 2 not serving, 3 service unknown. Undefined unless OK. */
  readonly serving: number | undefined;
}

/** How a script ended. */
export interface ScriptReading {
  /** Undefined when a signal ended it. */
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  /** The end of stdout and stderr in the order of arrival; at most 4 KB, with a note when there was more. */
  readonly output: string;
}

export interface ProbeOptions {
  /** Cancels the probe, which then closes what it opened, and rejects. */
  readonly signal: AbortSignal;
}

/**
 * The I/O that checks need. Each call rejects with a human-readable error if there is no response or the address is not allowed,
 * and settles soon after its signal aborts. An implementation must validate the very address that it connects to, because a
 * second DNS lookup could return another one.
 */
export interface Probes {
  /** Resolves when a connection is accepted; it is closed at once. */
  connect(target: { readonly host: string; readonly port: number }, options: ProbeOptions): Promise<void>;
  /** Follows no redirect. */
  get(url: string, options: ProbeOptions): Promise<HttpReading>;
  grpcHealth(
    target: {
      readonly host: string;
      readonly port: number;
      readonly service: string;
      readonly isTls: boolean;
    },
    options: ProbeOptions,
  ): Promise<GrpcReading>;
  /** Runs a program without a shell and with a minimal environment, and kills any child processes that it leaves behind. */
  run(
    script: { readonly path: string; readonly args: readonly string[] },
    options: ProbeOptions,
  ): Promise<ScriptReading>;
}

/** Bytes of an HTTP body that are read. */
export const bodyBytesMax = 4_096;
/** Bytes of a program's output that are kept. */
export const outputBytesMax = 4_096;
