import { createAsyncIterable } from "@connectrpc/connect/protocol";
import { MonitorService, type ReportResponse } from "@mon/proto";
import { batchFrames } from "./batch-frames.ts";
import type { BrokerConnection } from "./connection.ts";
import type { ResolvedOptions } from "./options.ts";
import type { Batch } from "./session.ts";

/**
 * Opens the `Report` stream, sends batches and receives outcomes until either side ends it.
 *
 * @param batches - pulled one at a time, as the transport accepts them; their end half-closes the stream
 * @throws the error of Connect when the stream fails
 */
export async function* reportStream(
  connection: BrokerConnection,
  batches: AsyncIterable<Batch>,
  { headers, durability }: Pick<ResolvedOptions, "headers" | "durability">,
  signal: AbortSignal,
): AsyncGenerator<ReportResponse> {
  const transport = connection.transportWithBody(batchFrames(batches, durability));
  const response = await transport.stream(
    MonitorService.method.report,
    signal,
    undefined,
    headers,
    createAsyncIterable([]),
  );
  yield* response.message;
}
