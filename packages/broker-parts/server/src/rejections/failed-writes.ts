import { Code, type ConnectError } from "@connectrpc/connect";
import type { AccessRefusal } from "@mon/cluster";
import type { RejectionLog } from "@mon/intake";
import { type NodeRequest, stopping } from "@mon/rpc";
import { type Attempt, attemptOf, isMisdirectedWrite } from "./write-attempt.ts";

/** The operations that senders need to deliver samples, each with its protocol. */
const protocols: ReadonlyMap<string, string> = new Map([
  ["mon.v1.MonitorService/Register", "mon"],
  ["mon.v1.MonitorService/Heartbeat", "mon"],
  ["mon.v1.MonitorService/Report", "mon"],
  ["mon.v1.MonitorService/Push", "mon"],
  ["POST /api/v1/write", "remote_write"],
  ["POST /v1/metrics", "otlp"],
  ["POST /api/v1/otlp/v1/metrics", "otlp"],
  ["opentelemetry.proto.collector.metrics.v1.MetricsService/Export", "otlp"],
  ["POST /api/v1/import", "import"],
  ["POST /api/v1/import/native", "import"],
  ["POST /api/v1/import/prometheus", "import"],
  ["mon.v1.ImportService/GetImportRange", "import"],
  ["mon.v1.ImportService/ImportSeries", "import"],
]);

/** Whether senders need an operation to deliver samples. */
export function isWrite({ operation = "" }: Attempt): boolean {
  return protocols.has(operation);
}

const accessCauses: Readonly<Record<AccessRefusal["code"], string>> = {
  UNAUTHENTICATED: "unauthenticated",
  // This code follows many invalid tokens.
  RESOURCE_EXHAUSTED: "unauthenticated",
  PERMISSION_DENIED: "permission_denied",
  // A starting member has not loaded the tokens yet.
  UNAVAILABLE: "restarting",
};

const messageCauses: Partial<Record<Code, string>> = {
  [Code.InvalidArgument]: "malformed",
  [Code.ResourceExhausted]: "message_too_large",
  [Code.Unimplemented]: "content_type",
};

/** The causes of the statuses with which a server ends a request outside its route. */
const statusCauses: Readonly<Record<number, string>> = {
  408: "request_timeout",
  431: "headers_too_large",
  500: "internal_error",
};

/** Records the writes that the ports turn away before a protocol has read them. It ignores operations that are not writes. */
export class FailedWrites {
  readonly #log: Pick<RejectionLog, "record">;

  constructor(log: Pick<RejectionLog, "record">) {
    this.#log = log;
  }

  add(cause: string, { operation, address = "" }: Attempt, message: string): void {
    const protocol = operation === undefined ? "unknown" : protocols.get(operation);
    if (protocol !== undefined) this.#log.record(cause, 1, { protocol, address, message });
  }

  /** Records a request for which the port has no route. */
  addUnserved(request: NodeRequest): void {
    const { operation = "", address } = attemptOf(request);
    if (protocols.has(operation))
      this.add("wrong_protocol", { operation, address }, `this port does not serve ${operation}`);
    else if (isMisdirectedWrite(request)) this.add("wrong_path", { address }, `no such route: ${operation}`);
  }

  /** Records a caller that was denied access. */
  addDenied(attempt: Attempt, { code, reason }: AccessRefusal): void {
    this.add(accessCauses[code], attempt, reason);
  }

  /** Records a request that the server has ended with an HTTP status. */
  addStatus(attempt: Attempt, status: number, message: string): void {
    const cause = statusCauses[status];
    if (cause !== undefined) this.add(cause, attempt, message);
  }

  /** Records a call that has failed because of the broker. A stream is also ended at a stop if it has nothing to send. */
  addOwnError(attempt: Attempt, { code, rawMessage, cause }: ConnectError, isStream: boolean): void {
    // Connect also reports a broken connection as an internal error, with the socket's error as its cause.
    if (code === Code.Internal && cause === undefined) this.add("internal_error", attempt, rawMessage);
    else if (!isStream && rawMessage === stopping().rawMessage) this.add("restarting", attempt, rawMessage);
  }

  /** Records a call whose message could not be read. Other errors, such as a sender that disconnects, lose no data. */
  addError(attempt: Attempt, { code, rawMessage }: ConnectError): void {
    const cause = messageCauses[code];
    if (cause !== undefined) this.add(cause, attempt, rawMessage);
  }
}
