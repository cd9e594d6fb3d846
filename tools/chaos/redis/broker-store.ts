import { fromBinary } from "@bufbuild/protobuf";
import { type Client, ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { AdminService, MonitorService, QueryService, ReportSchema } from "@mon/proto";
import { type Fragment, type ReadRequest, StoreError, type WriteFate } from "@mon/store";
import type { ReadSlice, ReportedStore } from "./reported-store.ts";

/** The timeout of a call. It is generous, because the machine may be busy. */
const timeoutMs = 60_000;

/** Accesses a broker's store through the broker's API. The broker may be killed and restarted meanwhile. */
export class BrokerStore implements ReportedStore {
  readonly admin: Client<typeof AdminService>;
  readonly #monitor: Client<typeof MonitorService>;
  readonly #query: Client<typeof QueryService>;

  constructor(port: number) {
    const transport = createGrpcTransport({
      baseUrl: `http://127.0.0.1:${port}`,
      defaultTimeoutMs: timeoutMs,
    });
    this.admin = createClient(AdminService, transport);
    this.#monitor = createClient(MonitorService, transport);
    this.#query = createClient(QueryService, transport);
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    // A fragment's bytes encode its samples in the same way as a `Report` message.
    const reports = fragments.map(({ hostId, timestampMs, bytes }) => {
      return { ...fromBinary(ReportSchema, bytes), hostId, timestampMs: BigInt(timestampMs) };
    });
    const fates = new Array<WriteFate>(fragments.length);
    try {
      const { outcome } = await this.#monitor.push({ reports });
      const { copies, refusals, rejections, retryDelayMs } = outcome!;
      fates.fill({ status: "stored", durability: "process", copies });
      for (const { reportIndex, message } of refusals)
        fates[reportIndex] = { status: "retry", reason: message, retryDelayMs };
      for (const { reportIndex, message } of rejections)
        fates[reportIndex] = { status: "rejected", reason: message };
      return fates;
    } catch (error) {
      // The outcome is unknown.
      return fates.fill({ status: "retry", reason: ConnectError.from(error).message, retryDelayMs: 100 });
    }
  }

  /** @throws {StoreError} STORE_UNAVAILABLE if the query fails or its response is cut short */
  async *read({ hostId }: ReadRequest): AsyncGenerator<ReadSlice> {
    let isWhole = false;
    const range = { hosts: [hostId], startMs: 1n, endMs: BigInt(Date.now() + 600_000) };
    try {
      for await (const { series, summary } of this.#query.queryRange(range)) {
        isWhole ||= summary !== undefined;
        yield {
          missing: summary?.missing ?? [],
          columns: series.map(({ series: about, baseMs, offsetsMs, values }) => ({
            series: { name: about!.name },
            timestampsMs: offsetsMs.map((offsetMs) => Number(baseMs) + offsetMs),
            values,
          })),
        };
      }
    } catch (cause) {
      throw new StoreError("STORE_UNAVAILABLE", ConnectError.from(cause).message, { cause });
    }
    if (!isWhole) throw new StoreError("STORE_UNAVAILABLE", "the answer is partial");
  }

  async hosts({ limit }: { readonly limit: number }): Promise<readonly { readonly hostId: string }[]> {
    return (await this.#query.listHosts({ pageSize: Math.min(limit, 10_000) })).hosts;
  }

  async latest(hostIds: readonly string[]): Promise<readonly { readonly lastSeenMs: number }[]> {
    const { hosts } = await this.#query.queryLatest({ hosts: [...hostIds] });
    return hosts.map(({ lastSeenMs }) => ({ lastSeenMs: Number(lastSeenMs) }));
  }

  async stats(): Promise<{ readonly damage: readonly string[] }> {
    return (await this.admin.status({})).store!;
  }

  /** There is nothing to close, because idle connections time out. */
  async [Symbol.asyncDispose](): Promise<void> {}
}
