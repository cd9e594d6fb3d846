import { type Labels, PromqlError, type SeriesSamples } from "@mon/promql";

/** Samples that are held, 128 MB. They are an eighth of what the query reads, which by default may be no more than 50 million. */
const samplesMax = 8_000_000;

/** Joins series that are stored in pieces under several ids, hour by hour: the engine expects each set of labels once. */
export class ContinuedSeries {
  readonly #pieces = new Map<string, { readonly labels: Labels; readonly pieces: SeriesSamples[] }>();
  #samples = 0;

  /**
   * @param piece - its samples lie before, or after, those of each other piece
   * @throws {PromqlError} PROMQL_TOO_LARGE
   */
  add(piece: SeriesSamples): void {
    const { labels, values } = piece;
    this.#samples += values.length;
    if (this.#samples > samplesMax) {
      throw new PromqlError(
        "PROMQL_TOO_LARGE",
        `the query holds more than ${samplesMax} samples of ${labels.get("__name__")} at once: ask for a shorter range or fewer series`,
      );
    }
    const known = this.#pieces.get(labels.key);
    if (known === undefined) this.#pieces.set(labels.key, { labels, pieces: [piece] });
    else known.pieces.push(piece);
  }

  /** Gives the whole series, so many at once, and forgets them. */
  *take(seriesAtOnce: number): Generator<SeriesSamples[]> {
    this.#samples = 0;
    let batch: SeriesSamples[] = [];
    for (const [key, { labels, pieces }] of this.#pieces) {
      this.#pieces.delete(key);
      batch.push(pieces.length === 1 ? pieces[0]! : joined(labels, pieces));
      if (batch.length < seriesAtOnce) continue;
      yield batch;
      batch = [];
    }
    if (batch.length > 0) yield batch;
  }
}

function joined(labels: Labels, pieces: readonly SeriesSamples[]): SeriesSamples {
  const ordered = pieces
    .filter(({ values }) => values.length > 0)
    .sort((a, b) => a.timestampsMs[0]! - b.timestampsMs[0]!);
  const length = ordered.reduce((sum, { values }) => sum + values.length, 0);
  const [timestampsMs, values] = [new Float64Array(length), new Float64Array(length)];
  const skipped = ordered.some((piece) => piece.skipped !== undefined) ? new Float64Array(length) : undefined;
  let end = 0;
  for (const piece of ordered) {
    // Between arrays of one type this copies bits, so stale markers stay.
    timestampsMs.set(piece.timestampsMs, end);
    values.set(piece.values, end);
    if (piece.skipped !== undefined) skipped!.set(piece.skipped, end);
    end += piece.values.length;
  }
  return { labels, timestampsMs, values, skipped };
}
