import { isUtf8 } from "node:buffer";
import { LineSplitter } from "@mon/prometheus/formats";
import { printable } from "../text.ts";

/** A rough model of the text in a legacy encoding. The encoding whose model needs the fewest bits for a text is the most likely. */
interface EncodingModel {
  readonly name: string;
  /** Matches one character, with each byte as a code unit. The first group matches if it is a frequent character. */
  readonly character: RegExp;
  /** The cost of each byte of a frequent character. It grows with the number of such characters. */
  readonly bitsPerByte: number;
  /** A fixed cost, which ranks the encodings when a short text fits several. */
  readonly priorBits: number;
}

const simplifiedChinese = /([\xa1-\xa3\xb0-\xd7][\xa1-\xfe])|[\x81-\xfe]?./g;
const models: readonly EncodingModel[] = [
  // In Western languages, an accented letter or a symbol is usually next to an ASCII letter.
  {
    name: "windows-1252",
    character: /((?<=[A-Za-z])[\x80-\xff]|[\x80-\xff](?=[A-Za-z]))|./g,
    bitsPerByte: 6,
    priorBits: 0,
  },
  { name: "gbk", character: simplifiedChinese, bitsPerByte: 6, priorBits: 1 },
  { name: "gb18030", character: simplifiedChinese, bitsPerByte: 6, priorBits: 2 },
  { name: "big5", character: /([\xa1-\xc6].)|[\x81-\xfe]?./g, bitsPerByte: 6.2, priorBits: 4 },
  {
    name: "shift_jis",
    character: /([\x81-\x83\x88-\x98].)|[\x81-\x9f\xe0-\xfc]?./g,
    bitsPerByte: 6,
    priorBits: 4,
  },
  { name: "euc-kr", character: /([\xb0-\xc8][\xa1-\xfe])|[\x81-\xfe]?./g, bitsPerByte: 5.6, priorBits: 7 },
  {
    name: "windows-1251",
    character: /(^[\xc0-\xdf]|(?<![A-Za-z])[\xe0-\xff])|./g,
    bitsPerByte: 5.5,
    priorBits: 9,
  },
];
/** The cost of a byte that is ASCII or part of a rare character, and the lead that rules out another encoding. */
const bits = { ascii: 5, rare: 14, decisive: 8 } as const;
const limits = { lines: 1_000, words: 200, suggestions: 3 } as const;

/**
 * Suggests values of `--encoding` for content that is not UTF-8, the most likely first. Bytes cannot prove an encoding, so each
 * suggestion shows how it decodes some words of the file.
 */
export async function encodingAdvice(content: AsyncIterable<Buffer>, lineBytesMax: number): Promise<string> {
  const words = await nonAsciiWords(content, lineBytesMax);
  const ranked = models
    .map((model) => ({ name: model.name, preview: previewOf(words, model), cost: costOf(words, model) }))
    .filter(({ preview }) => preview !== "")
    .sort((a, b) => a.cost - b.cost);
  const suggestions = ranked
    .filter(({ cost }) => cost < ranked[0]!.cost + bits.decisive)
    .filter(({ preview }, index) => ranked.findIndex((other) => other.preview === preview) === index)
    .slice(0, limits.suggestions)
    .map(({ name, preview }) => `use --encoding ${name} if "${printable(preview)}" is right`);
  return [...suggestions, "save the file as UTF-8"].join(", or ");
}

/** Collects distinct words from the first lines that are not UTF-8, with each byte as a code unit. */
async function nonAsciiWords(content: AsyncIterable<Buffer>, lineBytesMax: number): Promise<string[]> {
  const splitter = new LineSplitter(lineBytesMax);
  const words = new Set<string>();
  let lines = 0;
  const add = (line: Buffer): void => {
    if (isUtf8(line)) return;
    lines++;
    // These are all bytes that a multi-byte character may contain.
    for (const [word] of line.toString("latin1").matchAll(/[\d\x40-\xff]+/g))
      if (words.size < limits.words && /[\x80-\xff]/.test(word)) words.add(word);
  };
  for await (const chunk of content) {
    for (const line of splitter.push(chunk)) add(line);
    if (lines >= limits.lines) return [...words];
  }
  for (const line of splitter.end()) add(line);
  return [...words];
}

/** Returns the start of the decoded words, or the empty string if they are invalid in the encoding. */
function previewOf(words: readonly string[], { name }: EncodingModel): string {
  try {
    return new TextDecoder(name, { fatal: true }).decode(Buffer.from(words.join(" "), "latin1")).slice(0, 24);
  } catch {
    return "";
  }
}

function costOf(words: readonly string[], { character, bitsPerByte, priorBits }: EncodingModel): number {
  let cost = priorBits;
  for (const word of words)
    for (const [bytes, frequent] of word.matchAll(character)) {
      if (frequent !== undefined) cost += bytes.length * bitsPerByte;
      else cost += bytes.length * (bytes < "\x80" ? bits.ascii : bits.rare);
    }
  return cost;
}
