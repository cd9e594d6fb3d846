import { Code, ConnectError } from "@connectrpc/connect";

/** The machine-readable error codes. {@link exitCodes} maps each to an exit code. */
type MonctlErrorCode =
  | "MONCTL_FAILURE"
  | "MONCTL_USAGE"
  | "MONCTL_NOT_FOUND"
  | "MONCTL_UNAUTHORISED"
  | "MONCTL_UNREACHABLE"
  | "MONCTL_CONFLICT"
  | "MONCTL_TIMEOUT"
  | "MONCTL_NOT_LEADER";

/** The exit code for each error; 0 is success. Scripts rely on these, so their meaning must never change. */
const exitCodes: Readonly<Record<MonctlErrorCode, number>> = Object.freeze({
  MONCTL_FAILURE: 1,
  MONCTL_USAGE: 2,
  MONCTL_NOT_FOUND: 3,
  MONCTL_UNAUTHORISED: 4,
  MONCTL_UNREACHABLE: 5,
  MONCTL_CONFLICT: 6,
  MONCTL_TIMEOUT: 7,
  MONCTL_NOT_LEADER: 8,
});

interface MonctlErrorOptions {
  hint?: string;
  cause?: unknown;
  details?: readonly string[];
  facts?: Readonly<Record<string, string | number>>;
}

/** The error of a command. `message` says what happened, and `hint` what to do about it. */
export class MonctlError extends Error {
  override readonly name: string = "MonctlError";
  readonly code: MonctlErrorCode;
  readonly hint: string | undefined;
  /** Lines that follow the message, such as one for each problem. */
  readonly details: readonly string[];
  /** Additional fields for the JSON form of the error. */
  readonly facts: Readonly<Record<string, string | number>>;

  constructor(code: MonctlErrorCode, message: string, options: MonctlErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.hint = options.hint;
    this.details = options.details ?? [];
    this.facts = options.facts ?? {};
  }

  get exitCode(): number {
    return exitCodes[this.code];
  }

  /** The shape that `--json` prints. */
  toJSON(): { error: { code: MonctlErrorCode; message: string; hint: string | null } } {
    const message = [this.message, ...this.details].join("\n");
    return { error: { code: this.code, message, hint: this.hint ?? null, ...this.facts } };
  }

  /** Converts any thrown value to a {@link MonctlError}. One that already is such an error is returned unchanged. */
  static from(reason: unknown): MonctlError {
    if (reason instanceof MonctlError) return reason;
    if (reason instanceof ConnectError) {
      return reason.cause instanceof MonctlError ? reason.cause : fromConnectError(reason);
    }
    const message = reason instanceof Error ? reason.message : String(reason);
    return new MonctlError("MONCTL_FAILURE", message, { cause: reason });
  }
}

/** Creates a usage error that lists the problems of input files, one on each line. */
export function problemsError(lines: readonly string[], cause?: unknown): MonctlError {
  return lines.length === 1
    ? new MonctlError("MONCTL_USAGE", lines[0]!, { cause })
    : new MonctlError("MONCTL_USAGE", `${lines.length} problems:`, { details: lines, cause });
}

const codes: ReadonlyMap<Code, { code: MonctlErrorCode; hint?: string }> = new Map([
  [Code.InvalidArgument, { code: "MONCTL_USAGE" }],
  [Code.OutOfRange, { code: "MONCTL_USAGE" }],
  [Code.NotFound, { code: "MONCTL_NOT_FOUND" }],
  [
    Code.Unauthenticated,
    { code: "MONCTL_UNAUTHORISED", hint: "provide a token with --token-file or MON_TOKEN" },
  ],
  [Code.PermissionDenied, { code: "MONCTL_UNAUTHORISED" }],
  [
    Code.Unavailable,
    {
      code: "MONCTL_UNREACHABLE",
      hint: "unless this names another cause, the broker or its store may be starting or stopping; try again",
    },
  ],
  // Calls that monctl cancels itself are never reported, so this code means that the connection was lost.
  [Code.Canceled, { code: "MONCTL_UNREACHABLE", hint: "try again" }],
  [Code.Aborted, { code: "MONCTL_CONFLICT" }],
  [Code.AlreadyExists, { code: "MONCTL_CONFLICT" }],
  [Code.DeadlineExceeded, { code: "MONCTL_TIMEOUT", hint: "allow more time with --timeout" }],
  [Code.FailedPrecondition, { code: "MONCTL_NOT_LEADER" }],
  [
    Code.Unimplemented,
    {
      code: "MONCTL_FAILURE",
      hint: "the address is not a broker's gRPC port, or the broker is older than this monctl",
    },
  ],
]);

/** The prefix of a broker's error when the broker is running but its cluster has no leader or quorum. */
const raftCode = /^RAFT_[A-Z_]+: /;

function fromConnectError(error: ConnectError): MonctlError {
  // Any other cancellation means that the connection was lost.
  if (error.code === Code.Canceled && error.rawMessage.endsWith("cancelled by an admin"))
    return new MonctlError("MONCTL_FAILURE", error.rawMessage, { cause: error });
  const isLeaderless = error.code === Code.Unavailable && raftCode.test(error.rawMessage);
  const { code, hint } = codes.get(isLeaderless ? Code.FailedPrecondition : error.code) ?? {
    code: "MONCTL_FAILURE" as const,
  };
  const said = error.rawMessage || `the broker answered ${Code[error.code]}`;
  const message = error.code === Code.Canceled ? `the connection to the broker was lost: ${said}` : said;
  return new MonctlError(code, message, { ...(hint === undefined ? {} : { hint }), cause: error });
}
