import { textLines } from "@mon/prometheus";
import { MalformedInput } from "@mon/prometheus/formats";
import { type CsvHeader, nextHeader } from "./header.ts";
import { isAnnotation } from "./known-exports.ts";
import { type CsvRecord, RecordParser } from "./records.ts";

/** A data row, and the header above it. */
export interface CsvRow extends CsvRecord {
  readonly header: CsvHeader;
}

const headersMax = 10_000;

/** Assigns the rows of a file to their headers. Concatenated files and InfluxDB's exports have several, whose columns may differ. */
export class CsvTables {
  readonly #first: CsvHeader;
  readonly #headers = new Map<string, CsvHeader>();

  constructor(first: CsvHeader) {
    this.#first = first;
  }

  /** Yields the data rows of each chunk. Equal headers are the same object, in every pass over the file. @throws {MalformedInput} */
  async *rows(content: AsyncIterable<Buffer>): AsyncGenerator<CsvRow[], void, void> {
    const first = this.#first;
    const parser = new RecordParser(first.delimiter);
    let header = first;
    let groupKey: readonly string[] | undefined;
    for await (const lines of textLines(content)) {
      const rows: CsvRow[] = [];
      for (const record of lines.flatMap((one) => parser.read(one) ?? [])) {
        const { line, cells } = record;
        if (header.knownExport !== undefined && isAnnotation(cells)) {
          if (cells[0] === "#group") groupKey = cells;
        } else if (line === first.line || line > first.lastLine) {
          const next = nextHeader(header, record);
          if (next === undefined) rows.push({ line, cells, header });
          else header = this.#intern({ ...next, groupKey });
          groupKey = undefined;
        }
      }
      yield rows;
    }
    parser.end();
  }

  #intern(header: CsvHeader): CsvHeader {
    const key = JSON.stringify([header.titles, header.groupKey]);
    const known = this.#headers.get(key) ?? header;
    if (this.#headers.set(key, known).size <= headersMax) return known;
    throw new MalformedInput(
      `line ${header.line}: the file has more than ${headersMax} different headers: split it`,
    );
  }
}
