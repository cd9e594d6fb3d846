import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import type {
  CarryRequest,
  CarryResponseSchema,
  FlushService,
  ForwardRequest,
  ForwardResponseSchema,
  ForwardSeriesRequest,
  ForwardSeriesResponseSchema,
  WriteReplicasRequest,
  WriteReplicasResponseSchema,
} from "@mon/proto/internal";
import { FlushQueue } from "./flush-queue.ts";

/** The handlers of the service. Each throws a `ConnectError` with RESOURCE_EXHAUSTED if its memory budget is full. */
export interface FlushServiceDeps {
  readonly forward: (
    request: ForwardRequest,
    context: HandlerContext,
  ) => Promise<MessageInitShape<typeof ForwardResponseSchema>>;
  readonly series?:
    | ((
        request: ForwardSeriesRequest,
        context: HandlerContext,
      ) => Promise<MessageInitShape<typeof ForwardSeriesResponseSchema>>)
    | undefined;
  /** Undefined where brokers share a store. */
  readonly write:
    | ((
        request: WriteReplicasRequest,
        context: HandlerContext,
      ) => Promise<MessageInitShape<typeof WriteReplicasResponseSchema>>)
    | undefined;
}

type Response = MessageInitShape<typeof CarryResponseSchema>;

/**
 * `mon.v1.FlushService`. Flushes are read as they arrive, and answered in order of completion. A flush that exceeds the budget is
 * refused at once instead of being left unread, so that two brokers cannot deadlock waiting for each other.
 */
export function createFlushService(deps: FlushServiceDeps): ServiceImpl<typeof FlushService> {
  const outcomeOf = async (
    { flush }: CarryRequest,
    context: HandlerContext,
  ): Promise<Response["outcome"]> => {
    try {
      if (flush.case === "forward")
        return { case: "forwarded", value: await deps.forward(flush.value, context) };
      if (flush.case === "series" && deps.series !== undefined)
        return { case: "seriesStored", value: await deps.series(flush.value, context) };
      if (flush.case === "write" && deps.write !== undefined)
        return { case: "written", value: await deps.write(flush.value, context) };
      return { case: "failed", value: `this broker does not take flushes of the kind ${flush.case}` };
    } catch (error) {
      const { code, rawMessage } = ConnectError.from(error);
      return { case: code === Code.ResourceExhausted ? "noRoom" : "failed", value: rawMessage };
    }
  };
  return {
    async *carry(requests, context) {
      const answers = new FlushQueue<Response>();
      const read = async (): Promise<void> => {
        const underWay = new Set<Promise<void>>();
        for await (const request of requests) {
          const { sequence } = request;
          const answered: Promise<void> = outcomeOf(request, context).then((outcome) => {
            underWay.delete(answered);
            answers.put(outcome === undefined ? { sequence } : { sequence, outcome });
          });
          underWay.add(answered);
        }
        await Promise.all(underWay);
      };
      let failure: unknown;
      const reading = read()
        .catch((error: unknown) => {
          failure = error;
        })
        .finally(() => answers.end());
      yield* answers;
      await reading;
      if (failure !== undefined) throw failure;
    },
  };
}
