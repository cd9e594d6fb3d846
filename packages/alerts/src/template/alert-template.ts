import type { Labels } from "@mon/promql";
import { execute } from "./execute.ts";
import { parseTemplate } from "./parse.ts";
import { prometheusFunctions } from "./prometheus-functions.ts";
import type { ParsedTemplate } from "./syntax.ts";
import { TemplateError } from "./template-error.ts";
import type { Struct } from "./value.ts";

/** What templates of all rules of a server can show. */
export interface TemplateSettings {
  readonly externalLabels: Labels;
  /** Where people reach the server. */
  readonly externalUrl: string;
}

/** What an alert's templates can show. */
export interface AlertData extends TemplateSettings {
  /** Of the series that the alert's query gave. */
  readonly labels: Labels;
  readonly value: number;
  /** The time of the evaluation, in milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** Evaluates a query of a template. */
export type TemplateQuery = (query: string) => Promise<readonly { labels: Labels; value: number }[]>;

const functionNames: ReadonlySet<string> = new Set(
  Object.keys(prometheusFunctions({ query: () => [], externalUrl: "", nowMs: 0 })),
);
const variables = ["$labels", "$externalLabels", "$externalURL", "$value"];

/** Queries of one template. */
const queriesMax = 100;

/** A label or an annotation of an alerting rule. */
export class AlertTemplate {
  readonly #text: string;
  readonly #parsed: ParsedTemplate | undefined;

  /** @throws {TemplateError} */
  constructor(text: string) {
    this.#text = text;
    if (text.includes("{{")) this.#parsed = parseTemplate(text, functionNames, variables);
  }

  /** The text for an alert; for one that does not suit the template it says so, as in Prometheus. */
  expand(data: AlertData, query: TemplateQuery): string | Promise<string> {
    if (this.#parsed === undefined) return this.#text;
    try {
      return this.#execute(data, new Map());
    } catch (error) {
      return error instanceof UnansweredQuery
        ? this.#expandWithQueries(data, query, error)
        : textOfError(error);
    }
  }

  /** Runs the template again for each query that it asks, so that all else of it need not wait. */
  async #expandWithQueries(data: AlertData, query: TemplateQuery, first: UnansweredQuery): Promise<string> {
    const answers = new Map<string, readonly Struct[]>();
    let { query: asked } = first;
    for (;;) {
      try {
        if (answers.size >= queriesMax) throw new TemplateError(`more than ${queriesMax} queries`);
        const samples = await query(asked);
        answers.set(
          asked,
          samples.map(({ labels, value }) => ({ Labels: new Map(labels), Value: value })),
        );
        return this.#execute(data, answers);
      } catch (error) {
        if (!(error instanceof UnansweredQuery)) return textOfError(error);
        asked = error.query;
      }
    }
  }

  #execute(data: AlertData, answers: ReadonlyMap<string, readonly Struct[]>): string {
    const { externalUrl, value, nowMs } = data;
    const [labels, externalLabels] = [new Map(data.labels), new Map(data.externalLabels)];
    const ask = (query: string): readonly Struct[] => {
      const answer = answers.get(query);
      if (answer === undefined) throw new UnansweredQuery(query);
      return answer;
    };
    return execute(this.#parsed!, {
      functions: prometheusFunctions({ query: ask, externalUrl, nowMs }),
      data: { Labels: labels, ExternalLabels: externalLabels, ExternalURL: externalUrl, Value: value },
      variables: [
        ["$labels", labels],
        ["$externalLabels", externalLabels],
        ["$externalURL", externalUrl],
        ["$value", value],
      ],
    });
  }
}

/** Ends a run of a template that needs the answer of a query. */
class UnansweredQuery extends Error {
  readonly query: string;

  constructor(query: string) {
    super("the query has no answer yet");
    this.query = query;
  }
}

function textOfError(error: unknown): string {
  return `<error expanding template: ${error instanceof Error ? error.message : String(error)}>`;
}
