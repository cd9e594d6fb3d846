import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { AdminService } from "@mon/proto";
import type { AccessToken } from "./access-token.ts";

/**
 * Adds the token to each request. After the broker has refused it, only status requests are sent until one succeeds, because
 * every other request would also be refused and written to the audit log.
 */
export function tokenInterceptor(token: Pick<AccessToken, "text">): Interceptor {
  let refusal: { readonly text: string | null; readonly error: ConnectError } | undefined;
  return (next) => async (request) => {
    const { text } = token;
    if (refusal?.text === text && request.method !== AdminService.method.status) throw refusal.error;
    if (text !== null) request.header.set("authorization", `Bearer ${text}`);
    try {
      const response = await next(request);
      refusal = undefined;
      return response;
    } catch (thrown) {
      const error = ConnectError.from(thrown);
      if (error.code === Code.Unauthenticated) refusal = { text, error };
      throw error;
    }
  };
}
