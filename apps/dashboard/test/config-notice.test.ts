import { create } from "@bufbuild/protobuf";
import { ConfigOutcomeSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { outcomeNotice } from "../src/configuration/config-notice.ts";
import { messages } from "../src/configuration/messages.ts";

it("warns of what a shorter retention deletes, also in a dry run", () => {
  const outcome = create(ConfigOutcomeSchema, {
    version: { changes: [{ key: "store.retentionMs", before: "14d", after: "14h" }] },
    pendingRetentions: [{ summary: "the retention is shortened", consequence: "2 GiB will be deleted" }],
  });
  expect(outcomeNotice(outcome, true, messages.en)).toMatchObject({
    level: "warning",
    lines: ["store.retentionMs: 14d → 14h", "the retention is shortened: 2 GiB will be deleted"],
  });
});
