import { isLabelName } from "@mon/promql/internal";
import type { Series } from "@mon/store";
import { isClassicMetricName } from "../prometheus-api/exposition.ts";
import type { ExportedSeries } from "./export-reader.ts";
import {
  bitsAt,
  defaultNanBits,
  type Format,
  histogramTextsOf,
  kindNames,
  numberText,
  piecesOf,
  samplesPerPieceWith,
  timestampFormatter,
} from "./format.ts";

/** CSV as in RFC 4180, with a row for each sample. It has the columns of `monctl query --output csv`, and two more. */
export class CsvFormat implements Format {
  readonly mergesHosts = false;
  readonly head = "host,series,time,time_ms,value,kind,nan\r\n";
  readonly tail = "";
  readonly #timestampTexts = timestampFormatter(timeCells);

  *write(section: readonly ExportedSeries[]): Generator<string> {
    for (const one of section) {
      const identity = `${one.hostId},${cell(selectorOf(one.series))}`;
      const kind = kindNames[one.series.kind] ?? "";
      for (const { timestampsMs, values } of piecesOf(one, samplesPerPieceWith(identity))) {
        const times = this.#timestampTexts(timestampsMs);
        let text = "";
        for (let i = 0; i < values.length; i++) {
          const bits = Number.isNaN(values[i]) ? bitsAt(values, i) : defaultNanBits;
          text += `${identity},${times[i]},${numberText(values[i]!)},${kind},${bits === defaultNanBits ? "" : `0x${bits}`}\r\n`;
        }
        yield text;
      }
      for (const [timestampMs, json] of histogramTextsOf(one))
        yield `${identity},${timeCells(timestampMs)},${cell(json)},${kind},\r\n`;
    }
  }
}

function timeCells(timestampMs: number): string {
  return `${new Date(timestampMs).toISOString()},${timestampMs}`;
}

function selectorOf({ name, labels }: Series): string {
  const pairs = labels.map(
    (label) => `${isLabelName(label.name) ? label.name : quoted(label.name)}=${quoted(label.value)}`,
  );
  if (!isClassicMetricName(name)) return `{${[quoted(name), ...pairs].join()}}`;
  return pairs.length === 0 ? name : `${name}{${pairs.join()}}`;
}

/** Spreadsheets of some locales start a cell at any semicolon, even between quotes, and would evaluate a formula there. */
function quoted(text: string): string {
  return JSON.stringify(text).replaceAll(";", "\\u003b");
}

function cell(text: string): string {
  return /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
