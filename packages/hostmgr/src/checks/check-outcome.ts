import { findsExpression } from "@mon/regex/internal";
import type { CheckSpec, GrpcCheck, HttpCheck } from "./check-spec.ts";
import type { CheckStatus } from "./check-state.ts";
import type { GrpcReading, HttpReading, Probes, ScriptReading } from "./probes.ts";

/** The outcome of one run of a check. */
export interface CheckOutcome {
  readonly status: CheckStatus;
  /** A human-readable result of at most 4 KB. It never includes an HTTP body, so checks cannot be used to read internal pages. */
  readonly output: string;
  /** Set for a failure that the host itself has caused, by refusing the connection or by its response. The network works then. */
  readonly isAnswered?: boolean;
}

/**
 * Runs a check once. Never rejects: a failure is an outcome.
 *
 * @param nowMs - a monotonic clock, for latencies
 */
export async function outcomeOf(
  check: CheckSpec,
  probes: Probes,
  signal: AbortSignal,
  nowMs: () => number,
): Promise<CheckOutcome> {
  const { status, output } = await runCheck(check, probes, signal, nowMs);
  return { status, output };
}

/** Like {@link outcomeOf}, but also sets {@link CheckOutcome.isAnswered}. */
export async function runCheck(
  check: CheckSpec,
  probes: Probes,
  signal: AbortSignal,
  nowMs: () => number,
): Promise<CheckOutcome> {
  try {
    switch (check.kind) {
      case "tcp":
        await probes.connect(check, { signal });
        return { status: "passing", output: `${check.host}:${check.port} accepts connections` };
      case "http": {
        const beganMs = nowMs();
        return answered(ofHttp(check, await probes.get(check.url, { signal }), nowMs() - beganMs));
      }
      case "grpc":
        return answered(ofGrpc(check, await probes.grpcHealth(check, { signal })));
      case "script":
        return ofScript(await probes.run(check, { signal }));
      default:
        return check satisfies never;
    }
  } catch (error) {
    const reason = signal.aborted ? signal.reason : error;
    const output = reason instanceof Error ? reason.message : String(reason);
    return { status: "critical", output, ...(isFromHost(reason) && { isAnswered: true }) };
  }
}

function answered(outcome: CheckOutcome): CheckOutcome {
  return outcome.status === "critical" ? { ...outcome, isAnswered: true } : outcome;
}

/** The codes of errors that only a packet from the host can cause. */
const answerCodes: readonly unknown[] = ["ECONNREFUSED", "ECONNRESET", "HOST_IO_BAD_ANSWER"];
const causesMax = 4;

/** Whether an error or one of its causes shows that the host has responded. */
function isFromHost(error: unknown, depth = 0): boolean {
  if (!(error instanceof Error) || depth > causesMax) return false;
  return ("code" in error && answerCodes.includes(error.code)) || isFromHost(error.cause, depth + 1);
}

function ofHttp(
  { statuses, bodyMatch, latencyMsMax }: HttpCheck,
  { status, body }: HttpReading,
  tookMs: number,
): CheckOutcome {
  if (!statuses.some(([from, to]) => status >= from && status <= to)) {
    const wanted = statuses.map(([from, to]) => (from === to ? from : `${from}–${to}`)).join(", ");
    return {
      status: status === 429 ? "warning" : "critical",
      output: `expected status ${wanted}, got ${status}`,
    };
  }
  if (bodyMatch !== undefined && !findsExpression(bodyMatch.pattern(), Buffer.from(body).toString())) {
    const where = `the first ${body.length} bytes of the body`;
    return {
      status: "critical",
      output: `status ${status}, but ${where} do not match ${bodyMatch.pattern()}`,
    };
  }
  if (latencyMsMax !== undefined && tookMs > latencyMsMax) {
    const took = Math.round(tookMs);
    return {
      status: "warning",
      output: `status ${status}, but the answer took ${took} ms, more than ${latencyMsMax}`,
    };
  }
  return { status: "passing", output: String(status) };
}

const servings = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"];
const unimplemented = 12;

function ofGrpc({ service }: GrpcCheck, { code, message, serving }: GrpcReading): CheckOutcome {
  const whose = service === "" ? "the server" : service;
  if (code === unimplemented)
    return { status: "critical", output: "UNIMPLEMENTED: the server has no grpc.health.v1.Health service" };
  if (code !== 0) return { status: "critical", output: `gRPC status ${code}${message && `: ${message}`}` };
  const name = servings[serving ?? 0] ?? String(serving);
  return { status: serving === 1 ? "passing" : "critical", output: `${whose} is ${name}` };
}

function ofScript({ exitCode, signal, output }: ScriptReading): CheckOutcome {
  const statuses: readonly CheckStatus[] = ["passing", "warning"];
  if (exitCode === undefined) return { status: "critical", output: output || `killed by ${signal}` };
  return { status: statuses[exitCode] ?? "critical", output: output || `exit code ${exitCode}` };
}
