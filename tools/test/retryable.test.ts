import fs from "node:fs";
import path from "node:path";
import { Code } from "@connectrpc/connect";
import { expect, it } from "vitest";
import { retryable } from "../chaos/cluster/workload.ts";
import { root } from "../setup.mjs";

/** Returns a code's gRPC name, such as `DEADLINE_EXCEEDED`. */
function grpcName(code: Code): string {
  if (code === Code.Canceled) return "CANCELLED";
  return Code[code].replace(/(?<=[a-z])(?=[A-Z])/g, "_").toUpperCase();
}

it("chaos lets callers see no errors but those that the API page lists as retryable", () => {
  const page = fs.readFileSync(path.join(root, "docs", "api.md"), "utf8");
  const [, section] = /^## Retryable errors$(.+?)(?:^## |(?!.))/ms.exec(page)!;
  const listed = [...section!.matchAll(/^\| (`[A-Z_`, ]+`) +\|/gm)].flatMap(([, names]) =>
    names!.split(", ").map((name) => name.slice(1, -1)),
  );
  expect(listed.sort()).toEqual([...retryable].map(grpcName).sort());
});
