import type { DescService, Message } from "@bufbuild/protobuf";
import type { ConnectRouter, HandlerContext, ServiceImpl } from "@connectrpc/connect";

/** Checks that a call comes from the broker that it names. */
export interface MemberGate {
  /** @throws {ConnectError} PERMISSION_DENIED if the caller is not that member */
  assertMember(context: HandlerContext, nodeId: string): void;
}

type Handler = (request: Message & { readonly nodeId?: string }, context: HandlerContext) => unknown;

/** Adds a service to the peer port. A handler runs only if the request's `nodeId` names the caller, and that is a member. */
export function servePeers<Service extends DescService>(
  router: ConnectRouter,
  gate: MemberGate,
  service: Service,
  handlers: ServiceImpl<Service>,
  options?: { readonly readMaxBytes: number },
): void {
  // The casts are safe, because each handler keeps its arguments and its result.
  const guarded: Record<string, Handler> = {};
  for (const [name, handler] of Object.entries(handlers as Record<string, Handler>)) {
    guarded[name] = (request, context) => {
      gate.assertMember(context, request.nodeId ?? "");
      return handler(request, context);
    };
  }
  router.service(service, guarded as ServiceImpl<Service>, options);
}
