/** The records of the disk buffer's files. `docs/formats/agent-buffer.md` describes the format. */
import { constants, crc32, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import type { Count, EncodedReport } from "@mon/client/internal";

/** The version of the records that this agent writes, and the highest that it reads. */
export const recordVersion = 1;

const magic = "MONB";
const offsets = { checksum: 4, length: 8, version: 12, reports: 16, samples: 20, payload: 24 } as const;
const entryOffsets = { length: 0, samples: 4, scraped: 8, report: 9 } as const;

/** A record ends with the report that reaches one of these limits. */
const recordBytesMax = 1_048_576;
const recordReportsMax = 500;
const decompressedBytesMax = 64 * 1_048_576;

/** A record with a valid checksum. */
export interface BufferRecord extends Count {
  readonly version: number;
  readonly payload: Buffer;
}

/** Splits reports into groups that each fit in a record. */
export function* recordGroups(reports: Iterable<EncodedReport>): Generator<EncodedReport[], void, void> {
  let group: EncodedReport[] = [];
  let bytes = 0;
  for (const report of reports) {
    bytes += report.bytes.length;
    if (group.push(report) < recordReportsMax && bytes < recordBytesMax) continue;
    yield group;
    group = [];
    bytes = 0;
  }
  if (group.length > 0) yield group;
}

/** Encodes one of the {@link recordGroups}. */
export function encodeRecord(reports: readonly EncodedReport[]): Buffer {
  const entries = reports.flatMap(({ bytes, samples, scraped }) => {
    const header = Buffer.alloc(entryOffsets.report);
    header.writeUInt32LE(bytes.length, entryOffsets.length);
    header.writeUInt32LE(samples, entryOffsets.samples);
    header[entryOffsets.scraped] = scraped === true ? 1 : 0;
    return [header, bytes];
  });
  const plain = Buffer.concat(entries);
  const params = { [constants.ZSTD_c_compressionLevel]: 1 };
  const payload = zstdCompressSync(plain, { params });
  const samples = reports.reduce((sum, report) => sum + report.samples, 0);
  const record = Buffer.concat([Buffer.alloc(offsets.payload), payload]);
  record.write(magic);
  record.writeUInt32LE(payload.length, offsets.length);
  record.writeUInt32LE(recordVersion, offsets.version);
  record.writeUInt32LE(reports.length, offsets.reports);
  record.writeUInt32LE(samples, offsets.samples);
  record.writeUInt32LE(crc32(record.subarray(offsets.length)), offsets.checksum);
  return record;
}

/** Returns the intact records of a file, including those after a damaged part, and the number of all other bytes. */
export function findRecords(file: Buffer): { records: BufferRecord[]; damagedBytes: number } {
  const records: BufferRecord[] = [];
  let damagedBytes = file.length;
  let start = file.indexOf(magic);
  while (start >= 0 && start + offsets.payload <= file.length) {
    const field = (offset: number): number => file.readUInt32LE(start + offset);
    const end = start + offsets.payload + field(offsets.length);
    const isIntact =
      end <= file.length && crc32(file.subarray(start + offsets.length, end)) === field(offsets.checksum);
    if (isIntact) {
      records.push({
        version: field(offsets.version),
        reports: field(offsets.reports),
        samples: field(offsets.samples),
        payload: file.subarray(start + offsets.payload, end),
      });
      damagedBytes -= end - start;
    }
    start = file.indexOf(magic, isIntact ? end : start + 1);
  }
  return { records, damagedBytes };
}

/** Returns the reports of a record in the order in which they were written. @throws if its payload is invalid */
export function decodeRecord(record: BufferRecord): EncodedReport[] {
  let rest = zstdDecompressSync(record.payload, { maxOutputLength: decompressedBytesMax });
  const reports: EncodedReport[] = [];
  while (reports.length < record.reports) {
    const end = entryOffsets.report + rest.readUInt32LE(entryOffsets.length);
    if (end > rest.length) throw new RangeError("a report is longer than its record");
    reports.push({
      bytes: rest.subarray(entryOffsets.report, end),
      samples: rest.readUInt32LE(entryOffsets.samples),
      ...(rest[entryOffsets.scraped] === 1 && { scraped: true }),
    });
    rest = rest.subarray(end);
  }
  return reports;
}
