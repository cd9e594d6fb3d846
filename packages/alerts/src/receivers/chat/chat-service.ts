import type { JsonRequest, JsonResponse } from "../http-post.ts";
import type { RateLimit } from "../integration.ts";

/** The settings of a configured chat receiver. */
export interface ChatBot {
  readonly url: string;
  readonly secret?: string | undefined;
  readonly keyword?: string | undefined;
}

/** What a service's error code means. */
export interface ChatError {
  /** What the operator can do about it. */
  readonly advice: string;
  /** For a rate limit error, how long to stop sending to the bot. */
  readonly pauseMs?: number;
  /** Whether the service objects to the text. Default: false. */
  readonly isAboutContent?: boolean;
}

/** The protocol of a chat service's incoming webhooks. */
export interface ChatService {
  /** The name of the receiver, and of its section under `alerts` in the configuration. */
  readonly name: "dingtalk" | "feishu" | "slack" | "wecom";
  readonly rateLimits: readonly RateLimit[];
  /** Maximum size of a message's text in bytes, when encoded as a JSON string. */
  readonly textBytesMax: number;
  readonly errors: ReadonlyMap<number | string, ChatError>;
  /** Keeps the service from reading labels and annotations as markup, such as a mention of everyone. */
  escape(text: string): string;
  /** Builds the request for a text, signed if the bot has a secret. */
  request(bot: ChatBot, text: string, nowMs: number): JsonRequest;
  /** Returns the result code: 0 for success, or undefined if the response is not in this service's format. */
  codeOf(response: JsonResponse): number | string | undefined;
}
