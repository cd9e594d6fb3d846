import { murmur3 } from "../bytes/murmur3.ts";
import { TimeSets } from "../chunk/time-sets.ts";
import type { SeriesColumn } from "../read/columns.ts";
import { SampleEncoder } from "../sample/encode-samples.ts";
import type { Series } from "../sample/sample.ts";
import { fragmentsOfColumns } from "./column-fragments.ts";
import type { Fragment } from "./fragment.ts";
import { wordsOf } from "./fragment-columns.ts";

/** The values of one fragment. They take 512 KiB, which fits into a message between brokers. */
const valuesMax = 65_536;

/** Converts the columns of partitions to fragments with columns, which a store takes much faster than one for each timestamp. */
export class ColumnTables {
  /** By their first series. Making an encoder costs more than using it, and consecutive chunks of a host share their series. */
  readonly #encoders = new WeakMap<
    Series,
    { readonly series: readonly Series[]; readonly encoder: SampleEncoder }
  >();

  /** @param columns - of different series, within one block, and not empty */
  *fragmentsOf(hostId: string, columns: readonly SeriesColumn[]): Generator<Fragment> {
    const timeSets = new TimeSets();
    const tables = Map.groupBy(
      columns.toSorted((a, b) => a.timestampsMs[0]! - b.timestampsMs[0]!),
      (column) => (fitsTable(column) ? timeSets.indexOf(column.timestampsMs) : undefined),
    );
    for (const [set, table] of tables) {
      if (set === undefined) yield* fragmentsOfColumns(hostId, table);
      else yield* this.#slicesOf(hostId, table);
    }
  }

  *#slicesOf(hostId: string, table: readonly SeriesColumn[]): Generator<Fragment> {
    const encoder = this.#encoderOf(table.map(({ series }) => series));
    const all = table[0]!.timestampsMs;
    const rowsMax = Math.ceil(valuesMax / (table.length + 1));
    for (let from = 0; from < all.length; from += rowsMax) {
      const timestampsMs = all.slice(from, from + rowsMax);
      const rows = timestampsMs.length;
      const values = new Float64Array(rows * table.length);
      const words = wordsOf(values);
      let at = -rows;
      // The encoder asks for the series in their canonical order, which is also that of the columns.
      const bytes = encoder.encode((place) => {
        const column = table[place]!;
        at += rows;
        values.set(rows === all.length ? column.values : column.values.subarray(from, from + rows), at);
        return { low: words[2 * at]! >>> 0, high: words[2 * at + 1]! >>> 0, flags: column.flags[0]! };
      });
      const { high, low } = murmur3(bytes);
      const columns = rows === 1 ? undefined : { timestampsMs, values };
      yield { hostId, timestampMs: timestampsMs[0]!, idHigh: high, idLow: low, bytes, columns };
    }
  }

  #encoderOf(series: readonly Series[]): SampleEncoder {
    const known = this.#encoders.get(series[0]!);
    if (known?.series.length === series.length && known.series.every((one, i) => one === series[i]))
      return known.encoder;
    const encoder = new SampleEncoder(series);
    this.#encoders.set(series[0]!, { series, encoder });
    return encoder;
  }
}

/** All rows of a table have the same flags. */
function fitsTable({ flags }: SeriesColumn): boolean {
  for (let i = 1; i < flags.length; i++) if (flags[i] !== flags[0]) return false;
  return true;
}
