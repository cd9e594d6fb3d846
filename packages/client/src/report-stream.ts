import type { DescMethodBiDiStreaming, MessageInitShape } from "@bufbuild/protobuf";
import { Durability, MonitorService, type ReportResponse, type ReportResponseSchema } from "@mon/proto";
import { ReportBatchSchema } from "@mon/proto/wire";
import type { BrokerConnection } from "./connection.ts";
import type { ResolvedOptions } from "./options.ts";
import type { Batch } from "./session.ts";

/** `MonitorService.Report` with the reports declared as bytes. The wire format is the same, and reports are not encoded again. */
const reportMethod: DescMethodBiDiStreaming<typeof ReportBatchSchema, typeof ReportResponseSchema> = {
  ...MonitorService.method.report,
  input: ReportBatchSchema,
};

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
  const response = await connection.transport.stream(
    reportMethod,
    signal,
    undefined,
    headers,
    requestsOf(batches, asked[durability]),
  );
  yield* response.message;
}

/** Maps the option to the request's field. `stored` is the default, so it is left unspecified. */
const asked = { stored: Durability.UNSPECIFIED, queued: Durability.QUEUED } as const;

async function* requestsOf(
  batches: AsyncIterable<Batch>,
  durability: Durability,
): AsyncGenerator<MessageInitShape<typeof ReportBatchSchema>> {
  for await (const { sequence, reports } of batches) {
    yield {
      sequence,
      durability,
      scraped: reports[0]?.scraped === true,
      reports: reports.map(({ bytes }) => bytes),
    };
  }
}
