import type { IncomingMessage } from "node:http";
import { hostIdFromAddress } from "@mon/base/internal";
import type { ByteBudget, RejectionDetail } from "@mon/intake";
import { type Route, stopping } from "@mon/rpc";
import { readCompressed } from "./body.ts";
import { extraLabelsOf, withExtraLabels } from "./extra-labels.ts";
import { type Forwarding, storeOnOwners } from "./forwarding/store-on-owners.ts";
import { PairSampler } from "./ha/pair-sampler.ts";
import { type HaPairs, ReplicaFilter } from "./ha/replica-filter.ts";
import { MalformedRequest } from "./proto-reader.ts";
import { Refusal, reasonsByStatus } from "./refusal.ts";
import { RequestStorer, type RequestStorerDeps } from "./request-storer.ts";
import type { WriteVersion } from "./series-labels.ts";
import { WriteResult } from "./write-result.ts";

/** Dependencies of {@link createRemoteWrite}. */
export interface RemoteWriteDeps extends RequestStorerDeps {
  /** Counts samples or requests that are rejected before they reach the intake. */
  readonly rejected: (reason: string, count: number, detail?: RejectionDetail) => void;
  /** Absent for a standalone broker. */
  readonly forwarding?: Forwarding | undefined;
  /** Without it, the samples of all replicas of an HA pair are stored. */
  readonly haPairs?: HaPairs;
  /** Limits the bytes of request bodies in flight. */
  readonly budget: ByteBudget;
  /** Maximum size of a request body, both before and after decompression. */
  readonly bodyBytesMax: number;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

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
  const storer = new RequestStorer(deps);
  const sampler = new PairSampler();
  const { haPairs, forwarding } = deps;
  return async (request, response, { caller }) => {
    const query = new URLSearchParams(/\?(.*)/.exec(request.url ?? "")?.[1]);
    if (query.get("get_vm_proto_version")) {
      // Older releases of vmagent ask this once, and then send zstd.
      request.resume();
      response.writeHead(200, { "content-type": "text/plain; charset=utf-8" }).end("1");
      return;
    }
    const { address } = caller;
    const result = new WriteResult();
    const { samples, histograms } = result;
    let version: WriteVersion = 1;
    let status = 204;
    let problem = "";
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
      const filter = haPairs && new ReplicaFilter(haPairs, body.bytes, version);
      const bytes = (await filter?.apply()) ?? body.bytes;
      if (filter?.hasReplicas !== true)
        for (const sighting of sampler.inspect(bytes, version, performance.now())) haPairs?.sighted(sighting);
      const { link, mayReportFor, hostPattern } = caller;
      const fallbackHost = hostIdFromAddress(caller.name);
      const isReplica = filter?.hasReplicas === true;
      const sender = { version, address, link, mayReportFor, hostPattern, fallbackHost, isReplica };
      if (forwarding === undefined) await storer.store(bytes, sender, result);
      else await storeOnOwners(forwarding, storer, bytes, sender, result);
      if (result.refusal !== undefined) throw new Refusal(503, result.refusal);
      if (filter !== undefined) {
        filter.complete(samples.written + histograms.written > 0);
        // Prometheus counts samples as failed unless the response says that they were written.
        samples.written += filter.discarded.samples - Math.min(filter.addedMarkers, samples.written);
        histograms.written += filter.discarded.histograms;
      }
      problem = result.problem;
      if (problem !== "") status = rejectionStatus(request, samples.written + histograms.written > 0);
    } catch (error) {
      if (error instanceof MalformedRequest) status = 400;
      else if (error instanceof Refusal) status = error.status;
      else throw error;
      const reason = (error instanceof Refusal ? error.reason : undefined) ?? reasonsByStatus[status];
      if (reason !== undefined) deps.rejected(reason, 1, { address, message: error.message });
      problem = error.message;
    }
    if (status === 503) response.setHeader("retry-after", retryAfterSeconds);
    if (status === 413) response.setHeader("connection", "close");
    if (status === 415) response.setHeader("accept", accepted).setHeader("accept-encoding", "snappy");
    // Senders of version 2 compare these with what they sent.
    if (version === 2) {
      const stale = Math.min(result.staleHistograms, samples.written);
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
