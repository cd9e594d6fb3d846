import type { Labels, VectorSample } from "@mon/promql";
import type { Histogram } from "@mon/promql/histograms";
import { execute } from "./execute.ts";
import { HistogramValue } from "./histogram-value.ts";
import { parseTemplate } from "./parse.ts";
import { prometheusFunctions } from "./prometheus-functions.ts";
import type { ParsedTemplate } from "./syntax.ts";
import { TemplateError } from "./template-error.ts";
import type { Struct } from "./value.ts";

/** Server-wide values that all rule templates can use. */
export interface TemplateSettings {
  readonly externalLabels: Labels;
  /** The URL at which users reach the server. */
  readonly externalUrl: string;
}

/** The data that is available to an alert's templates. */
export interface AlertData extends TemplateSettings {
  /** The labels of the series that the rule's query returned. */
  readonly labels: Labels;
  readonly value: number;
  /** Replaces `value`. */
  readonly histogram?: Histogram | undefined;
  /** The time of the evaluation, in milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** Implements the template function `query`. */
export type TemplateQuery = (query: string) => Promise<readonly VectorSample[]>;

const functionNames: ReadonlySet<string> = new Set(
  Object.keys(prometheusFunctions({ query: () => [], externalUrl: "", nowMs: 0 })),
);
const variables = ["$labels", "$externalLabels", "$externalURL", "$value"];

/** Maximum number of queries in one expansion of a template. */
const queriesMax = 100;

/** The template of a label or annotation of an alerting rule. */
export class AlertTemplate {
  readonly #text: string;
  readonly #parsed: ParsedTemplate | undefined;

  /** @throws {TemplateError} */
  constructor(text: string) {
    this.#text = text;
    if (text.includes("{{")) this.#parsed = parseTemplate(text, functionNames, variables);
  }

  /** Expands the template for an alert. As in Prometheus, an execution error is returned as the text. */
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

  /** Execution is synchronous but queries are not. So the template is aborted at each new query and rerun with its result. */
  async #expandWithQueries(data: AlertData, query: TemplateQuery, first: UnansweredQuery): Promise<string> {
    const answers = new Map<string, readonly Struct[]>();
    let { query: asked } = first;
    for (;;) {
      try {
        if (answers.size >= queriesMax) throw new TemplateError(`more than ${queriesMax} queries`);
        const samples = await query(asked);
        answers.set(
          asked,
          samples.map((sample) => ({ Labels: new Map(sample.labels), Value: templateValue(sample) })),
        );
        return this.#execute(data, answers);
      } catch (error) {
        if (!(error instanceof UnansweredQuery)) return textOfError(error);
        asked = error.query;
      }
    }
  }

  #execute(data: AlertData, answers: ReadonlyMap<string, readonly Struct[]>): string {
    const { externalUrl, nowMs } = data;
    const value = templateValue(data);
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

/** Thrown to abort a template execution that needs a query result which has not been fetched yet. */
class UnansweredQuery extends Error {
  readonly query: string;

  constructor(query: string) {
    super("the query has no answer yet");
    this.query = query;
  }
}

function templateValue({ value, histogram }: VectorSample): HistogramValue | number {
  return histogram === undefined ? value : new HistogramValue(histogram);
}

function textOfError(error: unknown): string {
  return `<error expanding template: ${error instanceof Error ? error.message : String(error)}>`;
}
