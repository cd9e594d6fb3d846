import type { MessageInitShape } from "@bufbuild/protobuf";
import type { DeleteSeriesRequest, DeleteSeriesResponseSchema } from "@mon/proto";
import type { Caller } from "@mon/rpc";
import { callError, progressMs, settlesWithin } from "../prometheus-api/long-call.ts";
import type { DeleteDeps } from "./delete-deps.ts";
import { carryOut, type DeleteOrder, orderOf } from "./delete-order.ts";
import { previewOf } from "./delete-preview.ts";

type Response = MessageInitShape<typeof DeleteSeriesResponseSchema>;

/** Answers `AdminService.DeleteSeries`. */
export async function* deleteCall(
  deps: DeleteDeps,
  { selectors, hosts, startMs, endMs, dryRun }: DeleteSeriesRequest,
  caller: Caller | undefined,
  signal: AbortSignal,
): AsyncGenerator<Response> {
  const request = {
    selectors,
    hosts,
    ...(startMs !== undefined && { startMs: Number(startMs) }),
    ...(endMs !== undefined && { endMs: Number(endMs) }),
  };
  caller?.describe({ ...request, dryRun });
  try {
    const running = (dryRun ? preview : remove)(deps, orderOf(request), signal);
    while (!(await settlesWithin(running, progressMs))) yield {};
    yield await running;
  } catch (error) {
    throw callError(error, deps.timeoutMs);
  }
}

async function preview(deps: DeleteDeps, order: DeleteOrder, signal: AbortSignal): Promise<Response> {
  const { series, samples, examples, missing } = await previewOf(deps, order, signal);
  return {
    preview: {
      series: BigInt(series),
      samples: BigInt(samples),
      examples: examples.map((one) => ({
        labels: Object.fromEntries(one.labels),
        samples: BigInt(one.samples),
        firstMs: BigInt(one.firstMs),
        lastMs: BigInt(one.lastMs),
      })),
      missing: [...missing],
    },
  };
}

async function remove(deps: DeleteDeps, order: DeleteOrder, signal: AbortSignal): Promise<Response> {
  return { result: { pendingBrokerIds: [...(await carryOut(deps, order, signal))] } };
}
