import { fromBinary, toBinary, toJsonString } from "@bufbuild/protobuf";
import { ExportMetricsServiceRequestSchema as schema } from "@mon/proto/internal";
import { expect, it } from "vitest";
import { checkedExport } from "../src/invalid-text.ts";
import { requestFromJson } from "../src/json-request.ts";
import { gauge, requestOf, translated } from "./support/requests.ts";

// Each ~ is replaced after encoding. The long value makes the lengths around it grow by a byte.
const request = requestOf(
  [
    { "host.name": "a", command: `${"x".repeat(126)}~` },
    [gauge("m", { file: "~" }, { "~": "1" }, { file: "\ufffd😀\\ud800" }), gauge("n~", {})],
  ],
  [{ "host.name": "b", "process.executable.name": "~" }, [gauge("m", {}, { file: "1" })]],
  [{ "host.name": "c" }, [{ ...gauge("m", {}), description: "caf~" }]],
);
const inLatin1 = (bytes: Uint8Array) => bytes.map((byte) => (byte === 0x7e ? 0xe9 : byte));
const json = toJsonString(schema, request);

it.each([
  [
    "Latin-1 in Protobuf",
    () => fromBinary(schema, checkedExport(inLatin1(toBinary(schema, request)), 1_000, 8)),
  ],
  ["Latin-1 in JSON", () => requestFromJson(inLatin1(Buffer.from(json)), 1_000)],
  [
    "half an emoji in JSON",
    () =>
      requestFromJson(Buffer.from(json.replaceAll("~", "\\ud83d").replace("😀", "\\uD83D\\uDE00")), 1_000),
  ],
])("rejects only the data points whose labels need %s", (_, decode) => {
  const { samples, rejections, warnings, points } = translated(decode());
  expect(Object.keys(samples)).toEqual([
    'm{file="\ufffd😀\\ud800",instance="a"}',
    'target_info{host_name="a",instance="a"}',
    'm{instance="c"}',
    'target_info{host_name="c",instance="c"}',
  ]);
  expect(rejections).toEqual([
    ["label_value_invalid", 1, "m: the attribute file is not UTF-8"],
    ["label_value_invalid", 1, "m: the attribute \ufffd is not UTF-8"],
    ["name_invalid", 1, "n\ufffd: its name or unit is not UTF-8"],
    ["label_value_invalid", 2, "m: the attribute process.executable.name is not UTF-8"],
  ]);
  expect(warnings).toEqual(["target_info lacks the attribute command, because it is not UTF-8"]);
  expect(points[2]?.metadata.help).toBe("caf\ufffd");
});

it("still refuses a request that is also cut off, or too large", () => {
  const bytes = inLatin1(toBinary(schema, request));
  expect(() => checkedExport(bytes.subarray(0, -3), 1_000, 8)).toThrow("not UTF-8");
  expect(() => checkedExport(bytes, 15, 8)).toThrow(expect.objectContaining({ code: "MESSAGE_TOO_LARGE" }));
});
