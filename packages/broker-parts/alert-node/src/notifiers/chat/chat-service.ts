import type { HttpResponse, JsonRequest } from "../http-post.ts";
import type { RateLimit } from "../rate-limiter.ts";

/** The keys of a chat receiver that is configured. */
export interface ChatBot {
  readonly url: string;
  readonly secret?: string | undefined;
  readonly keyword?: string | undefined;
}

/** What a service's error code means. */
export interface ChatError {
  /** What the operator can do about it. */
  readonly advice: string;
  /** For rate limits: how long the bot must get no messages. */
  readonly pauseMs?: number;
}

/** The protocol of a chat service's incoming webhooks. */
export interface ChatService {
  /** The name of the receiver, and of its group of keys below `alerts`. */
  readonly name: "dingtalk" | "feishu" | "slack" | "wecom";
  readonly rateLimits: readonly RateLimit[];
  /** The most bytes that the text of a message may have as a JSON string. */
  readonly textBytesMax: number;
  readonly errors: ReadonlyMap<number | string, ChatError>;
  /** Keeps the service from reading labels and annotations as markup, such as a mention of everyone. */
  escape(text: string): string;
  /** Builds the request for a text, signed if the bot has a secret. */
  request(bot: ChatBot, text: string, nowMs: number): JsonRequest;
  /** Reads the result code: 0 for success, and undefined when the response is not one of this service. */
  codeOf(response: HttpResponse): number | string | undefined;
}
