import { formatNumber, type QueryResult, type SeriesValues } from "@mon/promql";

/** Characters of an answer that are written at once: a millisecond of work. */
const pieceLength = 65_536;

/** Writes a result as the JSON of Prometheus's API, in pieces, since large ones are hundreds of megabytes. */
export function* resultText(result: QueryResult, timeMs: number, limit: number): Generator<string> {
  const at = timeMs / 1_000;
  switch (result.type) {
    case "scalar":
      yield `{"resultType":"scalar","result":[${at},"${formatNumber(result.value)}"]}`;
      return;
    case "string":
      yield `{"resultType":"string","result":[${at},${JSON.stringify(result.value)}]}`;
      return;
    case "vector": {
      const head = `,"value":[${at},"`;
      yield `{"resultType":"vector","result":[`;
      yield* pieces(result.samples.slice(0, limit), ({ labels, value }) => [
        `{"metric":${labels.toJsonText()}${head}${formatNumber(value)}"]}`,
      ]);
      yield "]}";
      return;
    }
    case "matrix":
      yield `{"resultType":"matrix","result":[`;
      yield* pieces(result.series.slice(0, limit), seriesTexts());
      yield "]}";
  }
}

/** Writes series. Most have the same instants, whose texts are made once. */
function seriesTexts(): (series: SeriesValues) => Iterable<string> {
  let last: Float64Array | undefined;
  let heads: string[] = [];
  return function* seriesText({ labels, timestampsMs, values }) {
    if (timestampsMs !== last) {
      last = timestampsMs;
      heads = Array.from(timestampsMs, (ms, i) => `${i === 0 ? "" : ","}[${ms / 1_000},"`);
    }
    let text = `{"metric":${labels.toJsonText()},"values":[`;
    for (let i = 0; i < values.length; i++) {
      text += `${heads[i]}${formatNumber(values[i]!)}"]`;
      if (text.length < pieceLength) continue;
      yield text;
      text = "";
    }
    yield `${text}]}`;
  };
}

/** Joins the texts of entries, with commas between these, to pieces of some length. */
function* pieces<Entry>(
  entries: readonly Entry[],
  textOf: (entry: Entry) => Iterable<string>,
): Generator<string> {
  let piece = "";
  for (const [index, entry] of entries.entries()) {
    if (index > 0) piece += ",";
    for (const text of textOf(entry)) {
      piece += text;
      if (piece.length < pieceLength) continue;
      yield piece;
      piece = "";
    }
  }
  yield piece;
}
