import type { IncomingMessage } from "node:http";
import { hostIdFromAddress } from "@mon/base/internal";
import type { ByteBudget, DescribeMetrics, ProtocolIntake, Rejection, RejectionDetail } from "@mon/intake";
import { type Caller, type Route, stopping } from "@mon/rpc";
import { readCompressed } from "./body.ts";
import { buffers } from "./buffers.ts";
import { extraLabelsOf, withExtraLabels } from "./extra-labels.ts";
import { PairSampler } from "./ha/pair-sampler.ts";
import { type HaPairs, ReplicaFilter } from "./ha/replica-filter.ts";
import { SentHistograms } from "./histograms/sent-histograms.ts";
import { HostTables } from "./host-tables.ts";
import { PartScheduler } from "./part-scheduler.ts";
import { MalformedRequest } from "./proto-reader.ts";
import { Refusal, reasonsByStatus } from "./refusal.ts";
import { RecentMetadata } from "./sent-metadata.ts";
import type { WriteVersion } from "./series-labels.ts";
import { type RequestPart, WriteRequest } from "./write-request.ts";

/** Dependencies of {@link createRemoteWrite}. */
export interface RemoteWriteDeps {
  /** Its rules must accept NaN and infinite values. */
  readonly intake: ProtocolIntake;
  /** Counts samples or requests that are rejected before they reach the intake. */
  readonly rejected: (reason: string, count: number, detail?: RejectionDetail) => void;
  /** Receives the type, help text and unit of metrics. */
  readonly describe?: DescribeMetrics;
  /** Without it, the samples of all replicas of an HA pair are stored. */
  readonly haPairs?: HaPairs;
  /** Limits the bytes of request bodies in flight. */
  readonly budget: ByteBudget;
  /** Maximum size of a request body, both before and after decompression. */
  readonly bodyBytesMax: number;
  /** The most samples that may be submitted at a time; by default 5,000. */
  readonly samplesMax?: () => number;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** Maximum number of rejections that a response describes. */
const namedMax = 5;
const retryAfterSeconds = 1;
const accepted =
  "application/x-protobuf;proto=io.prometheus.write.v2.Request, application/x-protobuf;proto=prometheus.WriteRequest";

/**
 * Serves `POST /api/v1/write`, Prometheus's remote write, in versions 1 and 2. Valid samples are stored even if others in the
 * request are rejected. After a 503 the sender retries the whole request, which is safe.
 *
 * @see https://prometheus.io/docs/specs/prw/remote_write_spec_2_0/
 */
export function createRemoteWrite(deps: RemoteWriteDeps): Route {
  const recent = new RecentMetadata();
  const scheduler = new PartScheduler();
  const sampler = new PairSampler();
  const { haPairs } = deps;
  return async (request, response, { caller }) => {
    const query = new URLSearchParams(/\?(.*)/.exec(request.url ?? "")?.[1]);
    if (query.get("get_vm_proto_version")) {
      // Older releases of vmagent ask this once, and then send zstd.
      request.resume();
      response.writeHead(200, { "content-type": "text/plain; charset=utf-8" }).end("1");
      return;
    }
    const { address } = caller;
    const samples = new Tally("sample");
    const histograms = new Tally("native histogram");
    let version: WriteVersion = 1;
    let status = 204;
    let problem = "";
    let write: WriteRequest | undefined;
    try {
      version = versionOf(request);
      if (deps.draining.aborted) throw new Refusal(503, stopping().rawMessage, "restarting");
      const extra = extraLabelsOf(query);
      if (version === 2 && extra.size > 0)
        throw new Refusal(
          415,
          "extra_label needs version 1 of remote write: use that, or external_labels instead",
        );
      const addLabels =
        extra.size > 0 ? (sent: Buffer) => withExtraLabels(sent, extra, deps.bodyBytesMax) : undefined;
      await using body = await readCompressed(request, deps.bodyBytesMax, deps.budget, addLabels);
      recent.advance(performance.now());
      const filter = haPairs && new ReplicaFilter(haPairs, body.bytes, version);
      const bytes = (await filter?.apply()) ?? body.bytes;
      if (filter?.hasReplicas !== true)
        for (const sighting of sampler.inspect(bytes, version, performance.now())) haPairs?.sighted(sighting);
      write = new WriteRequest(bytes, version, hostIdFromAddress(caller.name), recent);
      using tables = new HostTables(bytes);
      const submit = (part: RequestPart): Promise<PartOutcome> =>
        submitPart(deps.intake, part, caller, filter?.hasReplicas === true);
      const parts = write.parts(deps.samplesMax?.(), tables, new SentHistograms(), deps.intake.dictionaryOf);
      for await (const [part, outcome] of scheduler.run(parts, submit)) {
        if (outcome.refusal !== undefined) throw new Refusal(503, outcome.refusal);
        ("histograms" in part ? histograms : samples).add(outcome);
        // A refusal throws above, so its buffer is not reused: the store may still be reading it for a write that timed out.
        if ("reports" in part) buffers.give(part.reports[0]!);
      }
      if (filter !== undefined) {
        filter.complete(samples.written + histograms.written > 0);
        // Prometheus counts samples as failed unless the response says that they were written.
        samples.written += filter.discarded.samples - Math.min(filter.addedMarkers, samples.written);
        histograms.written += filter.discarded.histograms;
      }
      problem = [...samples.problems(), ...histograms.problems()].join("\n");
      if (problem !== "") status = rejectionStatus(request, samples.written + histograms.written > 0);
    } catch (error) {
      if (error instanceof MalformedRequest) status = 400;
      else if (error instanceof Refusal) status = error.status;
      else throw error;
      const reason = (error instanceof Refusal ? error.reason : undefined) ?? reasonsByStatus[status];
      if (reason !== undefined) deps.rejected(reason, 1, { address, message: error.message });
      problem = error.message;
    }
    // Metadata is recorded even after a refusal, because the retry would skip it as recently seen.
    if (write !== undefined && write.metadata.length > 0) deps.describe?.(write.metadata);
    if (status === 503) response.setHeader("retry-after", retryAfterSeconds);
    if (status === 413) response.setHeader("connection", "close");
    if (status === 415) response.setHeader("accept", accepted).setHeader("accept-encoding", "snappy");
    // Senders of version 2 compare these with what they sent.
    if (version === 2) {
      const stale = Math.min(write?.staleHistograms ?? 0, samples.written);
      response.setHeader("x-prometheus-remote-write-samples-written", samples.written - stale);
      response.setHeader("x-prometheus-remote-write-histograms-written", histograms.written + stale);
      response.setHeader("x-prometheus-remote-write-exemplars-written", 0);
    }
    if (status === 204) response.writeHead(204).end();
    else response.writeHead(status, { "content-type": "text/plain; charset=utf-8" }).end(`${problem}\n`);
  };
}

/** Returns the status for a request of which samples were rejected. No sender may send it again. */
function rejectionStatus({ headers }: IncomingMessage, hasStored: boolean): number {
  // Telegraf repeats a batch after any failure, and sends nothing newer meanwhile.
  if (hasStored && /^telegraf\b/i.test(headers["user-agent"] ?? "")) return 200;
  // After a 400, vmagent and vmalert would send these samples again in Snappy, and stop using zstd.
  return "x-victoriametrics-remote-write-version" in headers ? 409 : 400;
}

/** What became of the floats or the histograms of a part. */
interface PartOutcome {
  readonly stored: number;
  readonly rejected: number;
  readonly rejections: readonly Pick<Rejection, "hostId" | "name" | "message">[];
  /** Why some could not be stored now, although a retry may store them. */
  readonly refusal?: string | undefined;
}

async function submitPart(
  intake: ProtocolIntake,
  part: RequestPart,
  { address, link, mayReportFor }: Caller,
  mayOverlap: boolean,
): Promise<PartOutcome> {
  // Two replicas of an HA pair may both store a timestamp, each with its own value.
  const sender = {
    protocol: "remote_write",
    address,
    link,
    ...(!mayOverlap && { conflictCheck: "bounded" as const }),
  };
  const options = { mayReportFor, sender };
  if ("histograms" in part) {
    const outcome = await intake.submitHistograms(part.histograms, options);
    return { ...outcome, rejected: outcome.rejections.length };
  }
  const { refusals, rejections } = await ("tables" in part
    ? intake.submitTables(part.tables, options)
    : intake.submit("slotReports" in part ? part.slotReports : part.reports, options));
  let rejected = 0;
  for (const { reportIndex, sampleIndex } of rejections)
    rejected += sampleIndex === undefined ? part.sampleCounts[reportIndex]! : 1;
  rejected = Math.min(part.samples, rejected);
  return { stored: part.samples - rejected, rejected, rejections, refusal: refusals[0]?.message };
}

/** Counts the written and the rejected floats or histograms of a request. */
class Tally {
  written = 0;
  #rejected = 0;
  readonly #examples: PartOutcome["rejections"][number][] = [];
  readonly #noun: string;

  constructor(noun: string) {
    this.#noun = noun;
  }

  add({ stored, rejected, rejections }: PartOutcome): void {
    this.written += stored;
    this.#rejected += rejected;
    this.#examples.push(...rejections.slice(0, namedMax - this.#examples.length));
  }

  /** Returns a line that describes what was not stored and why, or none if everything was. */
  problems(): string[] {
    const count = this.#rejected;
    if (count === 0) return [];
    const more = count > this.#examples.length ? "; …" : "";
    const reasons = Array.from(
      Map.groupBy(this.#examples, ({ message }) => message),
      ([message, same]) =>
        `${[...new Set(same.map(({ hostId, name }) => `${name || "all"} of ${hostId}`))].join(", ")}: ${message}`,
    );
    return [`${count} ${this.#noun}${count === 1 ? "" : "s"} rejected: ${reasons.join("; ")}${more}`];
  }
}

/**
 * As in Prometheus, both headers may be absent. VictoriaMetrics also accepts zstd, and Telegraf's default type.
 *
 * @throws {Refusal} 415 if the content type or encoding is not that of remote write
 */
function versionOf({ headers }: IncomingMessage): WriteVersion {
  const version = versionOfType(headers["content-type"] ?? "");
  const encoding = headers["content-encoding"]?.toLowerCase() || "snappy";
  if (encoding === "snappy" || (encoding === "zstd" && version === 1)) return version;
  const expected = version === 1 ? "snappy or zstd" : "snappy";
  throw new Refusal(415, `content-encoding: expected ${expected}, got ${encoding.slice(0, 64)}`);
}

function versionOfType(type: string): WriteVersion {
  const [media = "", proto = "prometheus.WriteRequest"] = type
    .replace(/;\s*charset=[^;]*/i, "")
    .split(/;\s*proto=/);
  if (["application/x-protobuf", "text/plain", ""].includes(media.trim().toLowerCase())) {
    if (proto === "prometheus.WriteRequest") return 1;
    if (proto === "io.prometheus.write.v2.Request") return 2;
  }
  const expected =
    "application/x-protobuf, with proto=prometheus.WriteRequest or proto=io.prometheus.write.v2.Request";
  throw new Refusal(415, `content-type: expected ${expected}, got ${type.slice(0, 128)}`);
}
