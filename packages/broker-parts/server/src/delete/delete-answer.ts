import type { IncomingMessage, ServerResponse } from "node:http";
import { Code, ConnectError } from "@connectrpc/connect";
import { ApiError } from "@mon/query-node";
import type { Caller } from "@mon/rpc";
import { allTime } from "@mon/store/internal";
import { sendError } from "../prometheus-api/answer.ts";
import { Parameters } from "../prometheus-api/parameters.ts";
import type { DeleteDeps } from "./delete-deps.ts";
import { carryOut, orderOf } from "./delete-order.ts";

/** Answers `/api/v1/admin/tsdb/delete_series`. */
export async function answerDelete(
  deps: DeleteDeps,
  request: IncomingMessage,
  response: ServerResponse,
  caller: Caller,
): Promise<void> {
  await answerWithoutContent(deps, response, async () => {
    using parameters = await Parameters.of(request);
    const asked = {
      selectors: parameters.texts("match[]"),
      hosts: [],
      startMs: parameters.time("start", allTime.startMs),
      endMs: parameters.time("end", allTime.endMs),
    };
    caller.describe(asked);
    await carryOut(deps, orderOf(asked), deps.draining);
  });
}

/** Answers `/api/v1/admin/tsdb/clean_tombstones`. */
export async function answerClean(deps: DeleteDeps, response: ServerResponse): Promise<void> {
  await answerWithoutContent(deps, response, deps.freeSpace);
}

async function answerWithoutContent(
  { timeoutMs }: DeleteDeps,
  response: ServerResponse,
  work: () => Promise<void>,
): Promise<void> {
  try {
    await work();
    response.writeHead(204).end();
  } catch (error) {
    const refusal = refusalOf(error) ?? ApiError.from(error, timeoutMs);
    if (refusal === undefined) throw error;
    sendError(response, refusal);
  }
}

/** Prometheus responds with `unavailable` when it does not accept deletes. mon does the same during an upgrade or a migration. */
function refusalOf(error: unknown): ApiError | undefined {
  if (!(error instanceof ConnectError)) return undefined;
  return new ApiError(error.code === Code.InvalidArgument ? "bad_data" : "unavailable", error.rawMessage, {
    cause: error,
  });
}
