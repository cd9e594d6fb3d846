import { getHeapStatistics } from "node:v8";
import { Code } from "@connectrpc/connect";
import { ByteBudget } from "@mon/intake";
import { createImportRoutes, createImportService, Importer } from "@mon/prometheus";
import { ImportService } from "@mon/proto";
import type { BulkLimits, Routes } from "@mon/rpc";
import { Kind } from "@mon/store";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import { foreignRules } from "./ingestion.ts";
import { createProtocolWrites, type ProtocolWrites } from "./protocol-writes.ts";

/** The APIs that import historical data: VictoriaMetrics's import API, and the service that `monctl import` calls. */
export interface Imports {
  readonly routes: Routes;
  readonly service: ReturnType<typeof createImportService>;
  readonly serviceLimits: Readonly<Record<string, BulkLimits>>;
  readonly activity: ProtocolWrites;
}

/** Maximum size of a JSON line, and of a message of the import service. */
const inputBytesMax = 33_554_432;
/** Maximum number of objects that one message of the import service may decode into. */
const elementsMax = 500_000;

export function composeImports({ inForce }: Context, { time, health, storage, ingestion }: Core): Imports {
  const { correctedClock } = time;
  const { draining } = health.lifecycle;
  // An import limits its batches by their bytes, and its readers have already converted the timestamps.
  const history = {
    rules: { ...foreignRules, samplesMax: 1_000_000, exactTimestamps: true },
    isHistory: true,
  };
  const activity = createProtocolWrites("import", ingestion.intake, history);
  const { intake, rejected } = activity;
  const bufferBytesMax = Math.min(33_554_432, getHeapStatistics().heap_size_limit / 32);
  const shared = { bufferBytesMax, clock: correctedClock, draining, haPairs: ingestion.haPairs };
  const importer = new Importer({
    intake,
    describe: ingestion.descriptions.describe,
    ...shared,
  });
  return {
    routes: createImportRoutes({
      importer,
      rejected,
      hasRetentionRules: () => storage.storeNode.retention.hasRules,
      lineBytesMax: inputBytesMax,
      now: correctedClock.now,
      draining,
    }),
    service: createImportService({
      importer,
      dryRunImporter: new Importer({
        intake: ingestion.intake.forProtocol({ ...history, isDryRun: true }),
        describe: () => {},
        ...shared,
      }),
      // A migration replaces the retention together with the store.
      get retention() {
        return storage.storeNode.retention;
      },
      aheadMs: () => inForce.config.intake.aheadMs,
      storedName: (name) => ingestion.intake.storedName(name, Kind.unspecified),
      now: correctedClock.now,
    }),
    serviceLimits: {
      [ImportService.typeName]: {
        bytesMax: inputBytesMax,
        elementsMax: () => elementsMax,
        numbersPerElement: 1,
        // Imports have their own byte budget, so that they cannot starve live reports.
        budget: new ByteBudget(bufferBytesMax),
        refused: ({ code, rawMessage: message }, address = "") =>
          rejected(code === Code.Unavailable ? "unavailable" : "malformed", 1, { address, message }),
      },
    },
    activity,
  };
}
