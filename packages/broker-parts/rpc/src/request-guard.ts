import { Code, ConnectError } from "@connectrpc/connect";
import type { Logger } from "@mon/runtime";
import { refuseCall } from "./call-refusal.ts";
import { isCutError } from "./cut-connection.ts";
import { metadataRefusal } from "./metadata-limit.ts";
import type { NodeRequest, NodeResponse } from "./node-request.ts";

/**
 * Wraps a request handler so that no request can crash the process. An error from `handle` is logged, and the caller gets an
 * internal error.
 *
 * @param refused - called when a request gets such an error, or has too much metadata
 */
export function guardRequests<Request extends NodeRequest, Response extends NodeResponse>(
  handle: (request: Request, response: Response) => void | Promise<void>,
  logger: Pick<Logger, "debug" | "error">,
  refused?: (request: Request, status: number, message: string) => void,
): (request: Request, response: Response) => void {
  const guarded = async (request: Request, response: Response): Promise<void> => {
    // A write error only means that the caller has disconnected.
    response.on("error", () => {});
    try {
      const refusal = "stream" in request ? metadataRefusal(request) : undefined;
      if (refusal === undefined) return await handle(request, response);
      refused?.(request, 431, refusal.rawMessage);
      refuseCall(request, response, 431, refusal);
    } catch (error) {
      const line = { path: request.url, err: error };
      const isConnected = response.socket?.writable === true;
      // A `ConnectError` here means that the caller disconnected, which is routine.
      if (error instanceof ConnectError || (!isConnected && isCutError(error)))
        logger.debug(line, "a call was cut off");
      else logger.error(line, "a request failed unexpectedly");
      if (!(error instanceof ConnectError) && isConnected) refused?.(request, 500, "internal error");
      refuseCall(request, response, 500, new ConnectError("internal error", Code.Internal));
    }
  };
  return (request, response) => void guarded(request, response);
}
