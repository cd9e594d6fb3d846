import type {
  DescMessage,
  DescMethodUnary,
  DescService,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { type Client, createClient } from "@connectrpc/connect";
import { useMemo } from "preact/hooks";
import { usePageTools } from "../shell/page-context.ts";
import { type Query, type QueryOptions, useQuery } from "./use-query.ts";

/** Returns a client for any service of the broker. */
export function useClient<Service extends DescService>(service: Service): Client<Service> {
  const { transport } = usePageTools().connection;
  return useMemo(() => createClient(service, transport), [service, transport]);
}

/**
 * Calls a unary method, and keeps its response up to date.
 *
 * @param request - compared by value; null sends no request
 * @example useRpc(HostService.method.getHost, { key: hostId })
 */
export function useRpc<Input extends DescMessage, Output extends DescMessage>(
  method: DescMethodUnary<Input, Output>,
  request: NoInfer<MessageInitShape<Input>> | null,
  options?: QueryOptions,
): Query<MessageShape<Output>> {
  const { transport } = usePageTools().connection;
  const key = JSON.stringify([method.name, request], (_, value) =>
    typeof value === "bigint" ? `${value}` : value,
  );
  return useQuery(
    request === null ? null : key,
    async (signal) => (await transport.unary(method, signal, undefined, undefined, request!)).message,
    options,
  );
}
