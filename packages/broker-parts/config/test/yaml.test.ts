import { parseYaml } from "@mon/config-file/internal";
import { expect, it } from "vitest";
import { plainValue, readYaml } from "../src/yaml-document.ts";

it.each([
  ["a:\n  b: 'x\n  y\n\nz'\n  c: 1", { a: { b: "x y\nz", c: 1 } }],
  ['a:\r\n  b: "x\r\ny"\r\n  c: |\r\n    z\r\nd: 1', { a: { b: "x y", c: "z\n" }, d: 1 }],
  ['a:\n  b: [\n  x,\n{c: "y\nz"}\n]\n  d: 1\ne: 2', { a: { b: ["x", { c: "y z" }], d: 1 }, e: 2 }],
  [String.raw`a: "it\'s \\'"#comment`, { a: String.raw`it's \'` }],
  ["---\n# header\n---\na: 1\n---\n", { a: 1 }],
])("reads %j as Go's parsers do", (text, value) => {
  const { root, faults } = readYaml(text);
  expect(faults).toEqual([]);
  expect(plainValue(root!)).toEqual(value);
});

it.each(["a: 'x\nb: 1", "a: [x\nb: 1", "a: 'x\n---\ny'", "a: 1\n---\nb: 2", String.raw`a: "\d"`])(
  "refuses %j",
  (text) => {
    expect(parseYaml(text).document.errors).not.toEqual([]);
  },
);
