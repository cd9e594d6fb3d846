import type { IntegrationKind } from "../config-entry.ts";
import { refusesContent, resultOf } from "../http-post.ts";
import { RefusalError } from "../integration.ts";
import { basicMarkdown } from "../markup.ts";
import { truncateBytes } from "../truncate.ts";

/** A message may have 28 KB. These limits leave room for the card and for JSON's escapes. */
const bytesMax = { title: 1_000, text: 20_000 };
const rateLimits = [{ count: 4, windowMs: 1_000 }];

/** Connectors of Microsoft Teams: https://learn.microsoft.com/microsoftteams/platform/webhooks-and-connectors/how-to/connectors-using */
export const msteams: IntegrationKind = {
  sendResolved: true,
  rateLimits,
  read(entry) {
    const url = entry.secretUrl("webhook_url");
    const title = entry.template("title", "msteams.default.title");
    const summary = entry.template("summary", "msteams.default.summary");
    const text = entry.template("text", "msteams.default.text");
    return async (attempt) => {
      const { render, isFiring } = attempt;
      const response = await attempt.request(await attempt.secretUrl(url), {
        "@context": "http://schema.org/extensions",
        type: "MessageCard",
        title: truncateBytes(render(title, basicMarkdown), bytesMax.title),
        summary: truncateBytes(render(summary, basicMarkdown), bytesMax.title),
        text: truncateBytes(render(text, basicMarkdown), bytesMax.text),
        themeColor: isFiring ? "8C1A1A" : "2DC72D",
      });
      // A connector reports the errors of Teams in the body of a successful response.
      const status = Number(/returned HTTP error (\d+)/.exec(response.text)?.[1]);
      if (status > 0)
        throw new RefusalError(response.answer, {
          isRetryable: status === 429 || status >= 500,
          isAboutContent: refusesContent(status),
        });
      return resultOf(response);
    };
  },
};

/** Workflows of Microsoft Teams, which take Adaptive Cards: https://learn.microsoft.com/connectors/teams/#microsoft-teams-webhook */
export const msteamsv2: IntegrationKind = {
  sendResolved: true,
  rateLimits,
  read(entry) {
    const url = entry.secretUrl("webhook_url");
    const title = entry.template("title", "msteamsv2.default.title");
    const text = entry.template("text", "msteamsv2.default.text");
    return async (attempt) => {
      const { render, isFiring } = attempt;
      const heading = {
        weight: "Bolder",
        size: "Medium",
        style: "heading",
        color: isFiring ? "Attention" : "Good",
      };
      const content = {
        $schema: "http://adaptivecards.io/schemas/adaptive-card.json",
        type: "AdaptiveCard",
        version: "1.2",
        body: [
          {
            type: "TextBlock",
            text: truncateBytes(render(title, basicMarkdown), bytesMax.title),
            wrap: true,
            ...heading,
          },
          { type: "TextBlock", text: truncateBytes(render(text, basicMarkdown), bytesMax.text), wrap: true },
        ],
        msteams: { width: "full" },
      };
      const attachments = [
        { contentType: "application/vnd.microsoft.card.adaptive", contentUrl: null, content },
      ];
      return resultOf(await attempt.request(await attempt.secretUrl(url), { type: "message", attachments }));
    };
  },
};
