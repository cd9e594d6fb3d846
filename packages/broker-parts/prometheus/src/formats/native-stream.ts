import { isUtf8 } from "node:buffer";
import { ChunkReader } from "./chunk-reader.ts";
import { type BlockLayout, decodeNativeBlock, fromZigzag } from "./native-block.ts";
import { type LabelPair, MalformedInput, type SeriesSamples } from "./series-samples.ts";

/** VictoriaMetrics's own limit for the labels of a series, and for a block. */
const partBytesMax = 1_048_576;

/**
 * Reads the output of VictoriaMetrics's `/api/v1/export/native`: the requested time range, then blocks, each preceded by the
 * labels of its series. VictoriaMetrics exports whole blocks, so samples outside the range are dropped here.
 *
 * The format is not documented. This follows `lib/protoparser/native` and `lib/storage/block.go` of versions 1.79 and later.
 *
 * @param filtered - called with the number of samples that are dropped from a block
 * @throws {MalformedInput} that names the block
 */
export async function* readNativeStream(
  chunks: AsyncIterable<Buffer>,
  filtered?: (samples: number) => void,
): AsyncGenerator<SeriesSamples, void, void> {
  await using stream = new ChunkReader(chunks);
  const range = await stream.read(16);
  if (range.length < 16)
    throw new MalformedInput("expected the output of /api/v1/export/native, got less than its header");
  // VictoriaMetrics zigzag-encodes all signed integers, including those of fixed width.
  const startMs = Number(fromZigzag(range.readBigUInt64BE(0)));
  const endMs = Number(fromZigzag(range.readBigUInt64BE(8)));
  const layouts: BlockLayout[] = ["since 1.82", "before 1.82"];
  for (let number = 1; ; number++) {
    let series: SeriesSamples;
    try {
      const name = await readPart(stream);
      if (name === undefined) return;
      const block = await readPart(stream);
      if (block === undefined) throw new MalformedInput("it is cut off");
      series = { labels: labelsOf(name), ...decodeInAnyLayout(block, layouts) };
    } catch (error) {
      throw error instanceof MalformedInput ? new MalformedInput(`block ${number}: ${error.message}`) : error;
    }
    const { labels, timestampsMs, values } = series;
    const start = timestampsMs.findLastIndex((timestampMs) => timestampMs < startMs) + 1;
    const end = timestampsMs.findLastIndex((timestampMs) => timestampMs <= endMs) + 1;
    filtered?.(values.length - Math.max(0, end - start));
    yield { labels, timestampsMs: timestampsMs.subarray(start, end), values: values.subarray(start, end) };
  }
}

/**
 * Reads a length-prefixed part.
 *
 * @returns undefined at the end of the stream
 */
async function readPart(stream: ChunkReader): Promise<Buffer | undefined> {
  const head = await stream.read(4);
  if (head.length === 0) return undefined;
  const length = head.length === 4 ? head.readUInt32BE() : 1;
  if (length > partBytesMax)
    throw new MalformedInput(`expected at most ${partBytesMax} bytes, got ${length}`);
  const part = await stream.read(length);
  if (part.length < length) throw new MalformedInput("it is cut off");
  return part;
}

/** @param layouts - in the order in which they are tried; the one that fits becomes the first */
function decodeInAnyLayout(block: Buffer, layouts: BlockLayout[]): Omit<SeriesSamples, "labels"> {
  try {
    return decodeNativeBlock(block, layouts[0]!);
  } catch (error) {
    try {
      return decodeNativeBlock(block, layouts.reverse()[0]!);
    } catch {
      throw error;
    }
  }
}

/**
 * Parses the metric name, followed by alternating label names and values. Each string ends with the byte 1. Inside a string,
 * the bytes 0, 1 and 2 are escaped as the byte 0 followed by that digit.
 */
function labelsOf(bytes: Buffer): LabelPair[] {
  if (!isUtf8(bytes)) throw new MalformedInput("its labels are not UTF-8");
  const texts = bytes.toString().split("\x01");
  if (texts.pop() !== "" || texts.length % 2 === 0) throw new MalformedInput("its labels are cut off");
  const all = [
    "__name__",
    ...texts.map((text) => text.replace(/\0([012])/g, (_, code) => String.fromCharCode(Number(code)))),
  ];
  return Array.from({ length: all.length / 2 }, (_, i) => [all[2 * i]!, all[2 * i + 1]!]);
}
