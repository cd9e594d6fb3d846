import { type Reply, ReplyError } from "../wire/reply.ts";
import { absentCode } from "./key-guard.ts";
import type { ServerFault } from "./server-error.ts";

/** What to do about an error reply. */
export type Treatment =
  /** The command was not executed. Resend it to the server that the reply names, or to the slot's owner. */
  | "follow"
  /** The command was not executed. Load the scripts and resend it. */
  | "reload"
  /** The command was not executed, because its slot is moving and a key is missing. Check that no repair hides the key, and resend it. */
  | "check"
  /** The server cannot execute the command in its current state. Return the error to the caller. */
  | "refuse";

/** The classification of an error reply. All of these errors are retryable. */
export interface ReplyFault {
  readonly fault: ServerFault;
  readonly treatment: Treatment;
  /** Whether the topology should be read again. */
  readonly isStale: boolean;
  /** Whether the whole server is unavailable, which counts as a failure for its circuit breaker. */
  readonly isOutage: boolean;
  /** How long the caller should wait before it retries. */
  readonly retryDelayMs: number;
}

/**
 * The errors that are about the server's state and not the command. Each refuses the command before any of it is done. Other
 * errors (WRONGTYPE, CROSSSLOT, ERR) are returned to the caller as replies.
 */
const faults: ReadonlyMap<string, ReplyFault> = new Map([
  // MOVED means that the assignment of slots has changed.
  row("MOVED", "follow", "unserved", { retryDelayMs: 100, isStale: true }),
  // The slot is migrating: the server no longer has the key (ASK), or has only some of the keys (TRYAGAIN).
  row("ASK", "follow", "unserved", { retryDelayMs: 100 }),
  row("TRYAGAIN", "follow", "unserved", { retryDelayMs: 100 }),
  row(absentCode, "check", "unserved", { retryDelayMs: 100 }),
  row("NOSCRIPT", "reload", "unexpected", { retryDelayMs: 100 }),
  row("CLUSTERDOWN", "refuse", "unserved", { retryDelayMs: 500, isStale: true }),
  row("READONLY", "refuse", "read-only", { retryDelayMs: 250, isStale: true }),
  // Blocking commands such as WAIT get this reply when the server becomes a replica.
  row("UNBLOCKED", "refuse", "read-only", { retryDelayMs: 250, isStale: true }),
  row("LOADING", "refuse", "busy", { retryDelayMs: 500, isStale: true, isOutage: true }),
  row("MASTERDOWN", "refuse", "busy", { retryDelayMs: 500, isStale: true, isOutage: true }),
  row("BUSY", "refuse", "busy", { retryDelayMs: 500, isOutage: true }),
  row("OOM", "refuse", "out-of-memory", { retryDelayMs: 1000 }),
  row("NOREPLICAS", "refuse", "too-few-replicas", { retryDelayMs: 500 }),
  row("MISCONF", "refuse", "cannot-persist", { retryDelayMs: 1000 }),
  // These are retried too, so that reports are not dropped because an operator mistyped a password.
  row("NOAUTH", "refuse", "not-permitted", { retryDelayMs: 1000 }),
  row("NOPERM", "refuse", "not-permitted", { retryDelayMs: 1000 }),
  row("WRONGPASS", "refuse", "not-permitted", { retryDelayMs: 1000 }),
]);

function row(
  code: string,
  treatment: Treatment,
  fault: ServerFault,
  { retryDelayMs, isStale = false, isOutage = false }: Partial<ReplyFault> & { retryDelayMs: number },
): readonly [string, ReplyFault] {
  return [code, { treatment, fault, isStale, isOutage, retryDelayMs }];
}

/**
 * Classifies an error reply. Returns undefined if the error concerns the command, not the server's state.
 *
 * Before Redis 7, an error within a script is wrapped in ERR.
 */
export function faultOf(error: ReplyError): ReplyFault | undefined {
  if (error.code !== "ERR") return faults.get(error.code);
  const quoted = /^ERR Error running script .*?: -?([A-Z]+) /.exec(error.message)?.[1];
  return quoted === undefined ? undefined : faults.get(quoted);
}

/** Returns the text of an error reply for users. It omits the script and the line at which the server has refused a command. */
export function describeReply(error: ReplyError): string {
  const fault = faultOf(error)?.fault;
  if (fault === undefined) return error.message;
  if (fault === "too-few-replicas")
    return "it refuses writes, because fewer replicas are in sync than min-replicas-to-write requires (NOREPLICAS)";
  return error.message.replace(/^ERR Error running script .*?: -?(?=[A-Z]+ )| script: \w+, on @\S+$/, "");
}

/** An error reply that is about the server's state. */
export interface StateError {
  readonly error: ReplyError;
  readonly fault: ReplyFault;
}

/** Returns the first error about the server's state in `replies[from..to)`. */
export function stateErrorIn(replies: readonly Reply[], from: number, to: number): StateError | undefined {
  for (let i = from; i < to; i++) {
    const error = replies[i];
    if (!(error instanceof ReplyError)) continue;
    const fault = faultOf(error);
    if (fault !== undefined) return { error, fault };
  }
  return undefined;
}

/** Parses a MOVED or ASK reply. Returns undefined for any other reply. */
export function redirectionOf(
  error: ReplyError,
  askedHost: string,
): { readonly slot: number; readonly host: string; readonly port: number } | undefined {
  const parts = /^(?:MOVED|ASK) (\d+) (.*):(\d+)$/.exec(error.message);
  if (parts === null) return undefined;
  const [, slot, host, port] = parts;
  // An empty host or `?` stands for the host to which the command was sent.
  return { slot: Number(slot), host: host === "" || host === "?" ? askedHost : host!, port: Number(port) };
}
