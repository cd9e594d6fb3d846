import { describe, expect, test } from "vitest";
import { EncodingError, pemOf, textOf } from "../src/text.ts";

const mark = "\ufeff";
const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");

describe("the text of a file", () => {
  test("is what UTF-8 says, without the byte order marks of the files that it was made of", () => {
    expect(textOf(Buffer.from(`${mark}café: 1\r\n${mark}b: ${mark}\n`))).toBe(`café: 1\r\nb: ${mark}\n`);
    expect(textOf(Buffer.alloc(0))).toBe("");
    expect(textOf(Buffer.from("a: 1\rb: 2\r"))).toBe("a: 1\nb: 2\n");
  });

  test.each([
    ["as PowerShell writes it", utf16(`${mark}-----`)],
    ["with the greater byte first", utf16(`${mark}-----`).swap16()],
    ["without a mark", utf16("-----")],
    ["without a mark, with the greater byte first", utf16("-----").swap16()],
    ["appended to UTF-8", Buffer.concat([Buffer.from("a: 1\n"), utf16("-----")])],
  ])("in UTF-16 is refused with the way to save it: %s", (_, bytes) => {
    for (const read of [textOf, pemOf])
      expect(() => read(bytes)).toThrow(/another encoding, such as UTF-16.*: save it as UTF-8/);
  });

  test("in Latin-1 is refused with the line", () => {
    const bytes = latin1("a: 1\nb: 2\nc: café\nd: 4");
    const message = "expected UTF-8, got other bytes on line 3; the file probably has another encoding";
    expect(() => textOf(bytes)).toThrow(message);
    expect(() => textOf(bytes)).toThrow(EncodingError);
    expect(() => textOf(latin1("é"), 7)).toThrow("on line 7;");
  });
});

test("PEM may have names in any encoding beside its blocks", () => {
  const block = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n";
  const bytes = Buffer.concat([Buffer.from(mark), latin1(`café\n${block}`), Buffer.from(mark + block)]);
  expect(pemOf(bytes)).toEqual(latin1(`café\n${block}${block}`));
});
