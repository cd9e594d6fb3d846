import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import type { Clock } from "@mon/base/internal";
import { bootIdHeader } from "@mon/clock-check";
import type { ByteBudget, CheckedSender, Intake, ProtocolIntake, Sender, TimeJudge } from "@mon/intake";
import {
  type HeartbeatRequest,
  HeartbeatResponseSchema,
  type MonitorService,
  type PushResponse,
  PushResponseSchema,
  type RegisterRequest,
  RegisterResponseSchema,
  type ReportResponse,
  type ReportRingSchema,
} from "@mon/proto";
import type { PushBatch, ReportBatch } from "@mon/proto/wire";
import {
  type BrokerIdentity,
  type Caller,
  type Connection,
  connectionKey,
  elementsMaxFor,
  MessageBuffers,
  type MessageProgress,
  outcomeMessage,
  stopping,
} from "@mon/rpc";
import type { OwnAgent } from "../access/own-agent.ts";
import type { Telemetry } from "../observe/telemetry.ts";
import { ReportCall } from "../ports/report-call.ts";
import { countCallError } from "../ports/rpc-handler.ts";
import type { FailedWrites } from "../rejections/failed-writes.ts";
import { Admission, refusedOutcome } from "./admission.ts";
import { type JsonPush, pushFromJson } from "./json-push.ts";
import type { Liveness } from "./liveness.ts";
import type { MetadataWriter } from "./metadata-writer.ts";
import { answerReports } from "./report-answers.ts";
import { mayQueue } from "./report-batch.ts";
import type { Sending } from "./report-stream.ts";

/** Dependencies of {@link MonitorHandlers}. */
export interface MonitorDeps {
  readonly identity: BrokerIdentity;
  readonly intake: Intake;
  /** The entry for batches of scraped samples. */
  readonly scrapeIntake: ProtocolIntake;
  /** Returns the {@link TimeJudge} for reports from a sender, given its address and, if it sent one, its machine's boot id. */
  readonly judgeOf?: ((address: string, bootId: string | undefined) => TimeJudge) | undefined;
  readonly budget: ByteBudget;
  readonly metadataWriter: MetadataWriter;
  readonly liveness: Liveness;
  readonly ownAgent?: OwnAgent | undefined;
  readonly telemetry: Telemetry;
  readonly failedWrites?: FailedWrites | undefined;
  readonly clock: Clock;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
  readonly heartbeatIntervalMs: number;
  /** The gRPC addresses of all brokers of the cluster; absent for a single broker. */
  readonly brokerAddresses?: (() => readonly string[]) | undefined;
  /** The cluster's id; absent for a single broker. */
  readonly clusterId?: (() => string) | undefined;
  /** The ring, from which clients compute the broker of a report; absent for a single broker. */
  readonly ring?: (() => MessageInitShape<typeof ReportRingSchema>) | undefined;
  /** Called when a host registers, before its first heartbeat counts. */
  readonly registered?: ((hostId: string, agentVersion: string) => void) | undefined;
  /** Called after the last heartbeat of an agent that stops gracefully. */
  readonly agentStopped?: ((hostId: string, nowMs: number) => void) | undefined;
  readonly messageBytesMax: number;
  /** Returns the current limit of samples per message. */
  readonly samplesMax: () => number;
}

/** A batch, in Protobuf or JSON. */
type SentBatch = Pick<PushBatch, "reports" | "durability"> | JsonPush;

/** How long a registration waits for the store, in milliseconds. */
const registerMsMax = 200;

/** Maximum number of entries in a registration's metadata, and maximum bytes per entry. */
const metadataLimits = { entries: 32, bytes: 1_024 } as const;

/**
 * The handlers of `mon.v1.MonitorService`. Batches arrive as wire twins: messages with the same encoding whose reports are left
 * as bytes.
 */
export class MonitorHandlers {
  readonly #deps: MonitorDeps;
  readonly #buffers = new MessageBuffers();

  constructor(deps: MonitorDeps) {
    this.#deps = deps;
  }

  /** The handlers of the calls whose messages are fully decoded. */
  get typed(): Pick<ServiceImpl<typeof MonitorService>, "register" | "heartbeat"> {
    return {
      register: (request, context) => this.#register(request, context),
      heartbeat: (request, context) => this.#heartbeat(request, context),
    };
  }

  /** Decodes a batch in JSON. @throws {MessageError} */
  async pushFromJson(bytes: Uint8Array, elementsMax: number, header: Headers): Promise<JsonPush> {
    // Connect and gRPC clients send Protobuf's JSON, which omits zeros. For others, such as scripts, a missing value is an
    // error.
    const isGenerated =
      header.has("connect-protocol-version") ||
      header.get("content-type")?.startsWith("application/json") !== true;
    const samplesMax = this.#deps.samplesMax();
    const options = { samplesMax, elementsMax, omitsDefaults: isGenerated, nextTurn };
    return await pushFromJson(bytes, options);
  }

  async pushBatch(batch: SentBatch, context: HandlerContext): Promise<PushResponse> {
    return create(PushResponseSchema, { outcome: outcomeMessage(await this.#push(batch, context)) });
  }

  async *reportBatches(
    batches: AsyncIterable<ReportBatch>,
    context: HandlerContext,
  ): AsyncGenerator<ReportResponse> {
    const { budget, telemetry, draining } = this.#deps;
    const { budget: connectionBudget, caller } = context.values.get(connectionKey);
    telemetry.streams++;
    try {
      yield* answerReports(batches, {
        intake: this.#deps.intake.native,
        scrapeIntake: this.#deps.scrapeIntake,
        sending: this.#sendingOf(caller, context.requestHeader.get(bootIdHeader), "stream"),
        admission: new Admission(connectionBudget, budget),
        acked: (durationMs) => telemetry.ackLatency.record(durationMs),
        refused: (reports) => this.#countRefused(reports, caller),
        refusedAtStop: () => this.#countRefusedAtStop(caller),
        draining,
        signal: context.signal,
      });
    } finally {
      telemetry.streams--;
    }
  }

  /** Serves a `Report` call that came as plain gRPC. */
  async reportCall(
    request: Http2ServerRequest,
    response: Http2ServerResponse,
    connection: Connection,
    progress: MessageProgress,
  ): Promise<void> {
    const { budget, telemetry, draining, messageBytesMax } = this.#deps;
    telemetry.streams++;
    const call = new ReportCall(request, response, {
      intake: this.#deps.intake.native,
      scrapeIntake: this.#deps.scrapeIntake,
      sending: this.#sendingOf(connection.caller, request.headers[bootIdHeader], "stream"),
      admission: new Admission(connection.budget, budget),
      assertAllowed: () => connection.caller?.assertAllowed(),
      acked: (durationMs) => telemetry.ackLatency.record(durationMs),
      refused: (reports) => this.#countRefused(reports, connection.caller),
      refusedAtStop: () => this.#countRefusedAtStop(connection.caller),
      draining,
      messageBytesMax,
      messageElementsMax: () => elementsMaxFor(this.#deps.samplesMax()),
      buffers: this.#buffers,
      progress,
      failed: (error) => {
        countCallError(telemetry, error);
        const attempt = { operation: "mon.v1.MonitorService/Report", address: connection.caller?.address };
        this.#deps.failedWrites?.addError(attempt, error);
        this.#deps.failedWrites?.addOwnError(attempt, error, true);
      },
    });
    try {
      await call.run();
    } finally {
      telemetry.streams--;
    }
  }

  async #push(batch: SentBatch, context: HandlerContext) {
    const { reports } = batch;
    const { budget, telemetry, draining, brokerAddresses } = this.#deps;
    // While draining, a cluster member forwards the reports that still arrive. A standalone broker cannot, so it refuses them.
    if (draining.aborted && (brokerAddresses?.().length ?? 1) <= 1) throw stopping();
    const arrivedAt = performance.now();
    const { budget: connectionBudget, caller } = context.values.get(connectionKey);
    const admission = new Admission(connectionBudget, budget);
    const bytes = "bytesSent" in batch ? batch.bytesSent : sizeOf(batch.reports);
    const refusal = await admission.enter(bytes, context.signal);
    if (refusal !== undefined) {
      this.#countRefused(reports.length, caller);
      return refusedOutcome(reports.length, refusal);
    }
    const sending = this.#sendingOf(caller, context.requestHeader.get(bootIdHeader), "push");
    try {
      const outcome = await this.#deps.intake.native.submit(reports, sending(mayQueue(batch)));
      telemetry.ackLatency.record(performance.now() - arrivedAt);
      return outcome;
    } finally {
      admission.leave(bytes);
    }
  }

  /** Returns the options for a caller's batches. Only pushes are checked for conflicts, and only a stream counts as one sender. */
  #sendingOf(
    caller: Caller | undefined,
    bootId: string | string[] | null | undefined,
    call: "push" | "stream",
  ): Sending {
    const { judgeOf } = this.#deps;
    const judge = caller && judgeOf?.(caller.address, typeof bootId === "string" ? bootId : undefined);
    const sender: CheckedSender =
      call === "push"
        ? { ...senderOf(caller), conflictCheck: "always" }
        : {
            ...senderOf(caller),
            link: caller && {
              name: `an agent at ${caller.address.replace(/^::ffff:/, "")}`,
              connection: undefined,
              isStream: true,
            },
          };
    const mayReportFor = caller?.mayReportFor;
    return (mayQueue) => ({ mayReportFor, mayQueue, judge, sender });
  }

  /** Counts a batch that was not admitted, which the intake does not see. */
  #countRefused(reports: number, caller: Caller | undefined): void {
    const { counters, rejected } = this.#deps.intake;
    rejected.record("unavailable", reports, { ...senderOf(caller), message: "too many bytes are in flight" });
    counters.batches++;
    counters.reportsRefused += reports;
  }

  #countRefusedAtStop(caller: Caller | undefined): void {
    this.#deps.intake.rejected.record("restarting", 1, {
      ...senderOf(caller),
      message: stopping().rawMessage,
    });
  }

  async #register(request: RegisterRequest, context: HandlerContext) {
    const { identity, metadataWriter, liveness, ownAgent, clock } = this.#deps;
    const { caller } = context.values.get(connectionKey);
    assertHostId(request.hostId);
    caller?.assertHost(request.hostId);
    assertMetadata(request.metadata);
    const own = { agent_name: request.agentName, agent_version: request.agentVersion };
    assertMetadata(own);
    const metadata = { ...request.metadata, ...own };
    const written = metadataWriter.take(request.hostId, metadata);
    if (written === undefined)
      throw new ConnectError("the queue of host metadata is full: register again later", Code.Unavailable);
    // Waits a moment, so that a query right after the registration finds the metadata, but never long for a slow store.
    await Promise.race([written, delay(registerMsMax, undefined, { ref: false })]);
    this.#deps.registered?.(request.hostId, request.agentVersion);
    liveness.beat(request.hostId, clock.now());
    const isOwnAgent = ownAgent?.is(caller) === true;
    if (isOwnAgent) ownAgent.hostId = request.hostId;
    return create(RegisterResponseSchema, {
      brokerId: identity.brokerId,
      brokerVersion: identity.version,
      heartbeatIntervalMs: this.#deps.heartbeatIntervalMs,
      messageBytesMax: this.#deps.messageBytesMax,
      samplesMax: this.#deps.samplesMax(),
      clusterId: this.#deps.clusterId?.() ?? "",
      // Other members would refuse the token of this broker's own agent.
      ...(!isOwnAgent && {
        brokerAddresses: [...(this.#deps.brokerAddresses?.() ?? [])],
        ring: this.#deps.ring?.(),
      }),
    });
  }

  #heartbeat({ hostId, senderTimeMs, reportsDropped, isLast }: HeartbeatRequest, context: HandlerContext) {
    assertHostId(hostId);
    context.values.get(connectionKey).caller?.assertHost(hostId);
    const nowMs = this.#deps.clock.now();
    this.#deps.liveness.beat(hostId, nowMs, {
      clockOffsetMs: senderTimeMs === 0n ? undefined : Number(senderTimeMs) - nowMs,
      reportsDropped: Number(reportsDropped),
    });
    if (isLast) this.#deps.agentStopped?.(hostId, nowMs);
    return create(HeartbeatResponseSchema, { brokerTimeMs: BigInt(nowMs) });
  }
}

function senderOf(caller: Caller | undefined): Sender {
  return { protocol: "mon", address: caller?.address ?? "" };
}

function sizeOf(reports: readonly Uint8Array[]): number {
  return reports.reduce((bytes, { length }) => bytes + length, 0);
}

function assertHostId(hostId: string): void {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/.test(hostId)) return;
  const shown = JSON.stringify(hostId.slice(0, 128));
  throw new ConnectError(
    `host_id: expected [A-Za-z0-9][A-Za-z0-9._-]{0,127}, got ${shown}`,
    Code.InvalidArgument,
  );
}

function assertMetadata(metadata: Readonly<Record<string, string>>): void {
  const { length } = Object.keys(metadata);
  if (length > metadataLimits.entries) {
    throw new ConnectError(
      `metadata: expected at most ${metadataLimits.entries} entries, got ${length}`,
      Code.InvalidArgument,
    );
  }
  for (const [key, value] of Object.entries(metadata)) {
    const size = Buffer.byteLength(key) + Buffer.byteLength(value);
    if (size <= metadataLimits.bytes) continue;
    throw new ConnectError(
      `metadata[${JSON.stringify(key.slice(0, 64))}]: expected at most ${metadataLimits.bytes} bytes, got ${size}`,
      Code.InvalidArgument,
    );
  }
}
