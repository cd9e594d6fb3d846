import type { Fragment } from "./fragment/fragment.ts";
import {
  type ColumnFragment,
  columnsProblem,
  hasColumns,
  rowsOf,
  withoutSamples,
} from "./fragment/fragment-columns.ts";
import type { Appender, MetricStore, WriteFate } from "./store.ts";

type Write<Written = Fragment> = (fragments: readonly Written[]) => Promise<readonly WriteFate[]>;

/** The maximum number of rows in one write, and the size at which it is full. */
const rowBatch = { rows: 500, bytes: 1_048_576 } as const;

/** Writes fragments, which may have columns, to any store. */
export function writeFragments(
  store: Pick<MetricStore, keyof Appender>,
  fragments: readonly Fragment[],
): Promise<readonly WriteFate[]> {
  if (store.writesColumns || !fragments.some(hasColumns)) return store.write(fragments);
  const write: Write = (rows) => store.write(rows);
  return writeAfterFirstRows(fragments, write, (admitted) => writeLaterRows(admitted, write));
}

/**
 * Writes fragments in two steps. `write` gets them without their columns, and so applies the series limits. `writeRest` then gets the
 * columns of the admitted series.
 */
export async function writeAfterFirstRows(
  fragments: readonly Fragment[],
  write: Write,
  writeRest: Write<ColumnFragment>,
): Promise<readonly WriteFate[]> {
  const fates: WriteFate[] = [];
  const valid: number[] = [];
  for (const [index, fragment] of fragments.entries()) {
    const reason = hasColumns(fragment) ? columnsProblem(fragment) : undefined;
    if (reason === undefined) valid.push(index);
    else fates[index] = { status: "rejected", reason };
  }
  const ofFirstRows = await write(valid.map((index) => ({ ...fragments[index]!, columns: undefined })));
  const admitted = new Map<number, ColumnFragment>();
  for (const [at, index] of valid.entries()) {
    const fragment = fragments[index]!;
    const fate = ofFirstRows[at]!;
    fates[index] = fate;
    if (fate.status === "stored" && hasColumns(fragment))
      admitted.set(index, withoutSamples(fragment, fate.refusedSamples ?? []));
  }
  const ofRest = await writeRest([...admitted.values()]);
  for (const [at, index] of [...admitted.keys()].entries())
    fates[index] = joinFates(fates[index]!, ofRest[at]);
  return fates;
}

/**
 * Writes all rows but the first as fragments, in batches.
 *
 * @returns a result for each fragment that has more than one row, at its index
 */
export async function writeLaterRows(
  fragments: readonly ColumnFragment[],
  write: Write,
): Promise<readonly WriteFate[]> {
  const fates: WriteFate[] = [];
  let batch: { readonly index: number; readonly row: Fragment }[] = [];
  let bytes = 0;
  const flush = async (): Promise<void> => {
    const written = await write(batch.map(({ row }) => row));
    for (const [at, { index }] of batch.entries())
      fates[index] = joinFates(fates[index] ?? written[at]!, written[at]);
    batch = [];
    bytes = 0;
  };
  for (const [index, fragment] of fragments.entries()) {
    for (const row of rowsOf(fragment, 1)) {
      batch.push({ index, row });
      bytes += row.bytes.length;
      if (batch.length === rowBatch.rows || bytes >= rowBatch.bytes) await flush();
    }
  }
  if (batch.length > 0) await flush();
  return fates;
}

/** Combines the result of earlier rows with that of later rows of their admitted series. */
function joinFates(earlier: WriteFate, later: WriteFate | undefined): WriteFate {
  if (earlier.status !== "stored" || later === undefined) return earlier;
  if (later.status === "retry") return later;
  if (later.status === "stored" && later.refusedSamples === undefined)
    return later.copies < earlier.copies ? { ...earlier, copies: later.copies } : earlier;
  const reason =
    later.status === "rejected" ? later.reason : "series of the host were removed during the write";
  return { status: "retry", reason, retryDelayMs: 1_000 };
}
