import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { ReportResponseSchema } from "@mon/proto";
import { checkBinary } from "@mon/proto/check";
import { ReportBatchSchema } from "@mon/proto/wire";
import { outcomeMessage } from "@mon/rpc";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decodeReportBatch, encodeReportResponse } from "../src/services/report-batch.ts";

const seed = Number(process.env.SEED ?? 20261123);
const uint32 = fc.integer({ min: 0, max: 0xffffffff });

describe("a report batch", () => {
  it("is decoded as protobuf-es decodes it, whatever the bytes, or refused when the check refuses them", () => {
    const batch = fc
      .record({
        sequence: uint32,
        scraped: fc.boolean(),
        reports: fc.array(fc.uint8Array({ maxLength: 200 }), { maxLength: 4 }),
      })
      .map((message) => toBinary(ReportBatchSchema, create(ReportBatchSchema, message)));
    // The inputs are a valid batch with some bytes changed, and arbitrary bytes.
    const changed = fc
      .tuple(batch, fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 }))
      .map(([bytes, changes]) => {
        for (const [at, byte] of changes) if (bytes.length > 0) bytes[at % bytes.length] = byte;
        return bytes;
      });
    fc.assert(
      fc.property(fc.oneof(batch, changed, fc.uint8Array({ maxLength: 30 })), (bytes) => {
        let expected: { sequence: number; scraped: boolean; reports: Uint8Array[] };
        try {
          checkBinary(ReportBatchSchema, bytes, 100);
          expected = fromBinary(ReportBatchSchema, bytes);
        } catch {
          expect(() => decodeReportBatch(bytes, 100)).toThrow(
            expect.objectContaining({ code: Code.InvalidArgument }),
          );
          return;
        }
        const { sequence, scraped, reports } = decodeReportBatch(bytes, 100);
        expect(scraped).toBe(expected.scraped);
        expect(sequence).toBe(expected.sequence);
        expect(reports.map((report) => [...report])).toEqual(expected.reports.map((report) => [...report]));
      }),
      { numRuns: 5_000, seed },
    );
  });

  it("may not have more elements than the limit, be they reports or unknown fields", () => {
    for (const element of [
      [0x12, 0],
      [0x78, 0],
      [0x08, 1, 0x78, 0],
    ]) {
      const bytes = Uint8Array.from(Array.from({ length: 101 }, () => element).flat());
      expect(() => decodeReportBatch(bytes, 100)).toThrow(
        expect.objectContaining({
          code: Code.ResourceExhausted,
          rawMessage: expect.stringContaining("at most 100"),
        }),
      );
    }
  });

  it("is answered with the bytes that protobuf-es makes of the answer", () => {
    const outcome = fc.record({
      reportsStored: uint32,
      samplesStored: uint32,
      durability: fc.constantFrom(undefined, "memory" as const, "process" as const, "fsync" as const),
      copies: fc.nat(9),
      rejections: fc.constantFrom(
        [],
        [{ reportIndex: 3, hostId: "h", name: "", reason: "malformed" as const, field: "f", message: "m" }],
      ),
      refusals: fc.constantFrom([], [{ reportIndex: 1, message: "the disk is full" }]),
      retryDelayMs: fc.constantFrom(0, 250),
    });
    fc.assert(
      fc.property(uint32, outcome, (sequence, answer) => {
        // A retry delay is sent only together with refusals.
        const consistent = answer.refusals.length === 0 ? { ...answer, retryDelayMs: 0 } : answer;
        const message = create(ReportResponseSchema, { sequence, outcome: outcomeMessage(consistent) });
        expect(encodeReportResponse(sequence, consistent)).toEqual(toBinary(ReportResponseSchema, message));
      }),
      { numRuns: 2_000, seed },
    );
  });
});
