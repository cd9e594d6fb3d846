import { Code, ConnectError } from "@connectrpc/connect";
import { expect, it } from "vitest";
import type { Context } from "../src/context.ts";
import { deleteSamples } from "../src/deletion.ts";

/** Deletes through a broker that answers the preview, and fails the delete itself. */
function deleteFailingWith(code: Code, message = "failed"): Promise<unknown> {
  const admin = {
    async *deleteSeries({ dryRun = false }) {
      if (!dryRun) throw new ConnectError(message, code);
      yield { preview: { series: 1n, samples: 1n, missing: [], examples: [] } };
    },
  };
  const context = {
    broker: async () => ({ admin }),
    settings: { timeoutMs: 60_000 },
    stop: new AbortController().signal,
  };
  return deleteSamples(context as unknown as Context, { selectors: ["up"] }, { yes: true });
}

it.each([
  [Code.Canceled, 5],
  [Code.Unavailable, 5],
  [Code.DeadlineExceeded, 7],
])("says that a delete may have been applied when it ends with code %i", async (code, exitCode) => {
  const hint = expect.stringContaining("may have been applied");
  await expect(deleteFailingWith(code)).rejects.toMatchObject({ exitCode, hint });
});

it("does not say so if the broker says that nothing was deleted", async () => {
  await expect(deleteFailingWith(Code.Unavailable, "nothing was deleted, because…")).rejects.toMatchObject({
    exitCode: 5,
    hint: expect.not.stringContaining("may have been applied"),
  });
});

it("does not say so of a delete that was refused", async () => {
  await expect(deleteFailingWith(Code.PermissionDenied)).rejects.toMatchObject({
    exitCode: 4,
    hint: undefined,
  });
});
