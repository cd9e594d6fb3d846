import { create } from "@bufbuild/protobuf";
import { CheckPointSchema, CheckStatus } from "@mon/proto";
import { expect, it } from "vitest";
import { checksText } from "../src/hosts/check-strip.tsx";

it("the strip says how many checks failed, and when the latest of them did", () => {
  const { PASSING, CRITICAL, WARNING } = CheckStatus;
  const points = [CRITICAL, CRITICAL, PASSING, WARNING].map((status, i) =>
    create(CheckPointSchema, { atMs: BigInt(i * 30_000), status }),
  );
  const said = checksText({ points, nowMs: 90_000 }).replaceAll("\u00a0", " ");
  expect(said).toBe("2 of 4 checks failed, the latest 1 min ago");
  expect(checksText({ points: points.slice(2), nowMs: 90_000 })).toBe("0 of 2 checks failed");
});
