import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { AdminService } from "@mon/proto";
import type { Session } from "./session.ts";

/**
 * Adds the session to each request. After the broker has refused it, only status requests are sent until one succeeds, because
 * every other request would also be refused and written to the audit log.
 */
export function sessionInterceptor(session: Pick<Session, "header" | "adoption">): Interceptor {
  let refusal: { readonly credential: string; readonly error: ConnectError } | undefined;
  return (next) => async (request) => {
    const adopted = (): Promise<unknown> | undefined =>
      request.method === AdminService.method.createToken ? undefined : session.adoption;
    await adopted();
    const { header } = session;
    const credential = header?.[1] ?? "";
    if (refusal?.credential === credential && request.method !== AdminService.method.status)
      throw refusal.error;
    if (header !== undefined) request.header.set(...header);
    try {
      const response = await next(request);
      refusal = undefined;
      return response;
    } catch (thrown) {
      const error = ConnectError.from(thrown);
      if (error.code !== Code.Unauthenticated) throw error;
      await adopted();
      // The request crossed the creation of the first token. Its refusal would replace the only display of that token with the sign-in.
      if (header === undefined && session.header !== undefined && !request.stream) {
        request.header.set(...session.header);
        return await next(request);
      }
      refusal = { credential, error };
      throw error;
    }
  };
}
