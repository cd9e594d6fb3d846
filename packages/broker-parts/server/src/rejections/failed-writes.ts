import { Code, type ConnectError } from "@connectrpc/connect";
import type { AccessRefusal } from "@mon/cluster";
import type { RejectionLog } from "@mon/intake";

/** The operations that senders need to deliver samples, each with its protocol. */
const protocols: ReadonlyMap<string, string> = new Map([
  ["mon.v1.MonitorService/Register", "mon"],
  ["mon.v1.MonitorService/Heartbeat", "mon"],
  ["mon.v1.MonitorService/Report", "mon"],
  ["mon.v1.MonitorService/Push", "mon"],
  ["POST /api/v1/write", "remote_write"],
  ["POST /v1/metrics", "otlp"],
  ["opentelemetry.proto.collector.metrics.v1.MetricsService/Export", "otlp"],
  ["POST /api/v1/import", "import"],
  ["POST /api/v1/import/native", "import"],
  ["POST /api/v1/import/prometheus", "import"],
  ["mon.v1.ImportService/GetImportRange", "import"],
  ["mon.v1.ImportService/ImportSeries", "import"],
]);

const accessCauses: Readonly<Record<AccessRefusal["code"], string | undefined>> = {
  UNAUTHENTICATED: "unauthenticated",
  // This code follows many invalid tokens.
  RESOURCE_EXHAUSTED: "unauthenticated",
  PERMISSION_DENIED: "permission_denied",
  // A starting member has not loaded the tokens yet. That is part of every restart.
  UNAVAILABLE: undefined,
};

const messageCauses: Partial<Record<Code, string>> = {
  [Code.InvalidArgument]: "malformed",
  [Code.ResourceExhausted]: "message_too_large",
  [Code.Unimplemented]: "content_type",
};

/** A request, or a connection that failed before its first one. */
interface Attempt {
  /** `package.Service/Method` or `POST /path`; absent if it is not known. */
  readonly operation?: string | undefined;
  readonly address: string | undefined;
}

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

  /** Records a caller that was denied access. */
  addDenied(attempt: Attempt, { code, reason }: AccessRefusal): void {
    const cause = accessCauses[code];
    if (cause !== undefined) this.add(cause, attempt, reason);
  }

  /** Records a call whose message could not be read. Other errors, such as a sender that disconnects, lose no data. */
  addError(attempt: Attempt, { code, rawMessage }: ConnectError): void {
    const cause = messageCauses[code];
    if (cause !== undefined) this.add(cause, attempt, rawMessage);
  }
}
