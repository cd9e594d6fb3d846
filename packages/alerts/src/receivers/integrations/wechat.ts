import type { Attempt } from "../attempt.ts";
import type { IntegrationKind } from "../config-entry.ts";
import { type JsonResponse, resultCodeOf, resultOf } from "../http-post.ts";
import { RefusalError, type SendResult } from "../integration.ts";
import { basicMarkdown, taggedText } from "../markup.ts";
import { endpointOf, withoutEmpty } from "../payload.ts";
import { truncateBytes } from "../truncate.ts";

const contentBytesMax = 2_048;
const busyCode = -1;
const throttledCodes = [45_009, 45_033];
const invalidTokenCodes = [40_001, 40_014, 42_001];

/** Application messages of WeCom (WeChat Work). The limits and error codes are not verified against its official documentation. */
export const wechat: IntegrationKind = {
  sendResolved: false,
  // WeCom discards further messages to the same user.
  rateLimits: [
    { count: 30, windowMs: 60_000 },
    { count: 1_000, windowMs: 3_600_000 },
  ],
  read(entry) {
    const { section, global } = entry;
    const apiUrl = entry.url("api_url", "wechat_api_url");
    const secret = entry.secret("api_secret", "wechat_api_secret");
    const corpId = entry.parse(
      "corp_id",
      section.string("corp_id") ||
        global.wechatCorpId ||
        entry.missing("corp_id", "global.wechat_api_corp_id"),
    );
    const type = section.choice("message_type", ["text", "markdown"]) ?? "text";
    const message = entry.template("message", "wechat.default.message");
    const toUser = entry.template("to_user", "wechat.default.to_user");
    const toParty = entry.template("to_party", "wechat.default.to_party");
    const toTag = entry.template("to_tag", "wechat.default.to_tag");
    const agentId = entry.template("agent_id", "wechat.default.agent_id");
    const tokens = new TokenCache();
    return async (attempt) => {
      const { render } = attempt;
      const content = truncateBytes(
        render(message, type === "text" ? taggedText : basicMarkdown),
        contentBytesMax,
      );
      const payload = withoutEmpty({
        touser: render(toUser),
        toparty: render(toParty),
        totag: render(toTag),
        agentid: render(agentId),
        safe: "0",
        msgtype: type,
        [type]: { content },
      });
      const tokenUrl = endpointOf(apiUrl, "gettoken", {
        corpid: render(corpId),
        corpsecret: await attempt.secret(secret),
      });
      const send = async (): Promise<JsonResponse> =>
        await attempt.request(
          endpointOf(apiUrl, "message/send", { access_token: await tokens.get(tokenUrl, attempt) }),
          payload,
        );
      const response = await send();
      if (!invalidTokenCodes.includes(Number(response.json.errcode))) return checked(response);
      tokens.clear();
      return checked(await send());
    };
  },
};

/** Keeps the last access token, because WeCom limits the requests for new ones. */
class TokenCache {
  #last: { readonly href: string; readonly token: string; readonly expiresAtMs: number } | undefined;

  async get(url: URL, attempt: Attempt): Promise<string> {
    const nowMs = attempt.transport.now();
    if (this.#last?.href === url.href && nowMs < this.#last.expiresAtMs) return this.#last.token;
    const response = await attempt.request(url, undefined, { method: "GET" });
    const { access_token: token, expires_in: seconds = 7_200 } = response.json;
    const code = resultCodeOf(response.json.errcode) ?? busyCode;
    if (typeof token !== "string" || token === "")
      throw new RefusalError(
        `${response.answer}; WeCom issued no access token: check corp_id and api_secret`,
        retryOf(code),
      );
    this.#last = { href: url.href, token, expiresAtMs: nowMs + Number(seconds) * 1_000 };
    return token;
  }

  clear(): void {
    this.#last = undefined;
  }
}

function checked(response: JsonResponse): SendResult {
  const { answer } = resultOf(response, { isRetryable: true });
  const { errcode, invaliduser, invalidparty, invalidtag } = response.json;
  const code = resultCodeOf(errcode) ?? busyCode;
  if (code === 0) return { answer, partial: Boolean(invaliduser || invalidparty || invalidtag) };
  throw new RefusalError(answer, retryOf(code));
}

/** WeCom blocks an address that repeatedly sends a wrong secret, so only temporary errors are retried early. */
function retryOf(code: number): { pauseMs: number } | { isRetryable: boolean } {
  return throttledCodes.includes(code) ? { pauseMs: 60_000 } : { isRetryable: code === busyCode };
}
